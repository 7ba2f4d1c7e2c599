"""The Python load program of ../bench.py, which describes its input and output."""
import asyncio
import collections
import sys
import time

import tidelock

DEPTH, KEYS, VALUE = 64, 1024, bytes(100)
PATHS = [f"/bench/k-{i}" for i in range(KEYS)]  # `tidelock bench` creates them


def with_tasks(method, args, end):
    async def work(call, first):
        count = 0
        while time.monotonic() < end:
            path = PATHS[(first + count) % KEYS]
            await (call(path, *args) if args else call(path))
            count += 1
        return count

    async def main():
        async with tidelock.AsyncClient() as client:
            call = getattr(client, method)
            return sum(await asyncio.gather(*(work(call, i * 16) for i in range(DEPTH))))

    return asyncio.run(main())


def with_lock(is_explicit, end):
    async def work(client, options, first):
        count = 0
        while time.monotonic() < end:
            await client.set(PATHS[(first + count) % KEYS], VALUE, **options)
            count += 1
        return count

    async def run(client, **options):
        return sum(await asyncio.gather(*(work(client, options, i * 16) for i in range(DEPTH))))

    async def main():
        async with tidelock.AsyncClient() as client:
            lock = await client.lock("/bench/guard")
            if is_explicit:
                return await run(client, guard=lock)
            async with lock:
                return await run(client)

    return asyncio.run(main())


def with_async_batches(end):
    async def work(client, size):
        count = 0
        while time.monotonic() < end:
            first = count % KEYS
            count += len(await client.get_many(PATHS[first:first + size]))
        return count

    async def main():
        async with tidelock.AsyncClient() as client:
            return sum(await asyncio.gather(work(client, DEPTH // 2), work(client, DEPTH // 2)))

    return asyncio.run(main())


def with_batches(end):
    count = 0
    while time.monotonic() < end:
        first = count % KEYS
        count += len(client.get_many(PATHS[first:first + DEPTH]))
    return count


def with_pending(start, end):
    pending, count = collections.deque(), 0
    while time.monotonic() < end:
        pending.append(start(PATHS[count % KEYS]))
        if len(pending) == DEPTH:
            pending.popleft().result()
        count += 1
    for request in pending:
        request.result()
    return count


def with_new_clients(end):
    count = 0
    while time.monotonic() < end:
        with tidelock.Client() as new, new.lock("/bench/connect"):
            count += 1
    return count


APIS = {
    "async_get": lambda end: with_tasks("get", (), end),
    "async_set": lambda end: with_tasks("set", (VALUE,), end),
    "async_set_explicit": lambda end: with_lock(True, end),
    "async_set_implicit": lambda end: with_lock(False, end),
    "async_get_many": with_async_batches,
    "get_many": with_batches,
    "start_get": lambda end: with_pending(lambda path: client.start_read("get", path), end),
    "start_set": lambda end: with_pending(lambda path: client.start_write("set", path, VALUE), end),
    "connect": with_new_clients,
}

with tidelock.Client() as client:
    for line in sys.stdin:
        api, seconds = line.split()
        began = time.monotonic()
        print(APIS[api](began + float(seconds)), time.monotonic() - began, flush=True)
