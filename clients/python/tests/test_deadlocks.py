"""A call fails with `Deadlock` only if its own blocks keep it from ever being granted."""
import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import tidelock

PAST_DETECTION_S = 2


def test_one_of_two_threads_with_opposite_orders_is_failed(client, path):
    both = threading.Barrier(2)

    def nest(first, second):
        with client.lock(path + first):
            both.wait()
            client.lock(path + second).release()

    with ThreadPoolExecutor() as pool:
        errors = [each.exception(30) for each in (pool.submit(nest, "a", "b"),
                                                  pool.submit(nest, "b", "a"))]
    [error] = filter(None, errors)
    assert isinstance(error, tidelock.Deadlock)
    assert path + "a" in error.message and path + "b" in error.message


def test_a_task_is_failed_only_in_its_own_block(server, path):
    async def own_block(client):
        async with client.lock(path + "a"):
            with pytest.raises(tidelock.Deadlock):
                await client.lock(path + "a")

    async def started_task(client):
        async with client.lock(path + "b"):
            task = asyncio.ensure_future(client.lock(path + "b"))
            await asyncio.sleep(PAST_DETECTION_S)
        await (await task).release()

    async def cancel_later(work):  # `wait_for` would be a time limit
        await asyncio.sleep(30)
        work.cancel()

    async def main():
        async with tidelock.AsyncClient(server.address) as client:
            work = asyncio.gather(own_block(client), started_task(client))
            watchdog = asyncio.ensure_future(cancel_later(work))
            await work
            watchdog.cancel()

    asyncio.run(main())


def test_a_task_is_not_failed_if_a_timer_can_reach_it(server, path):
    async def nest(client, name):
        async with client.lock(path + name):
            await client.lock(path + name)

    async def main():
        async with tidelock.AsyncClient(server.address) as client:
            tasks = [asyncio.ensure_future(nest(client, name)) for name in "ab"]
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(asyncio.gather(*tasks), PAST_DETECTION_S)

    asyncio.run(main())
