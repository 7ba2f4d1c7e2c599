"""What tests/clients/rules/workers.py leaves out."""
import asyncio
import concurrent.futures
import contextlib
import gc
import weakref

import pytest
from test_asyncio import in_loop
from test_blocks import SLOW_THREAD_START, run_program

import tidelock


@pytest.mark.parametrize("prelude", ["", SLOW_THREAD_START], ids=["plain", "while_starting"])
def test_ctrl_c_lets_the_running_handler_finish(server, other, path, prelude):
    other.queue(path).add("first")
    assert run_program(server, path, prelude + """
        import os, signal, sys, time, tidelock
        signal.signal(signal.SIGINT, signal.default_int_handler)
        client = tidelock.Client(sys.argv[1])

        def handle(job):
            os.kill(os.getpid(), signal.SIGINT)
            while client.status().loops:
                time.sleep(0.01)
            client.queue(sys.argv[2]).add("second")

        try:
            client.queue(sys.argv[2]).work(handle)
        except KeyboardInterrupt:
            print("stopped")
    """) == "stopped\n"
    assert other.queue(path).size() == 1 and other.queue(path).take(0) == b"second"


def test_a_worker_in_a_lost_block_ends_and_uses_no_attempt(client, other, path):
    def depose(job):
        job.done()
        other.delete(lock.path)
        assert lock.wait(20)

    for data in ("first", "second"):
        other.queue(path).add(data, max_attempts=1)
    with pytest.raises(tidelock.GuardFailed), client.lock(path + "-lock") as lock:
        client.queue(path).work(depose)
    assert other.queue(path).claim(20).data == b"second"


def test_a_handler_of_the_wrong_kind_loses_no_item(server, client, path):
    async def main():
        async with server.async_client() as async_client:
            await async_client.queue(path).work(lambda job: None)

    client.queue(path).add("item", max_attempts=1)
    for wrong in (lambda job: asyncio.sleep(0), lambda job: concurrent.futures.Future()):
        with pytest.raises(tidelock.BadArgument):
            client.queue(path).work(wrong)
    with pytest.raises(tidelock.BadArgument):
        asyncio.run(main())
    assert client.queue(path).claim(20).attempts == 1


@in_loop
async def test_a_second_cancellation_interrupts_the_handlers(client, server, path):
    async def handle(_):
        started.set()
        await asyncio.Event().wait()

    started = asyncio.Event()
    await client.queue(path).add("item")
    worker = asyncio.ensure_future(client.queue(path).work(handle, 2))
    await started.wait()
    worker.cancel()
    assert not (await asyncio.wait([worker], timeout=0.05))[0]
    worker.cancel()
    await asyncio.wait([worker])
    assert worker.cancelled() and await client.queue(path).take(20) == b"item"


@pytest.mark.parametrize("returns", [False, True], ids=["raises", "returns"])
@pytest.mark.parametrize("cancels_all", [False, True], ids=["second_cancellation", "all_tasks"])
def test_a_cancelled_handler_gives_its_item_back_unused(server, other, path, cancels_all, returns):
    async def main():
        async def handle(_):
            started.set_result(asyncio.current_task())
            with contextlib.suppress(asyncio.CancelledError if returns else ()):
                await asyncio.Event().wait()

        started = asyncio.get_running_loop().create_future()
        async with server.async_client() as client:
            earlier = asyncio.all_tasks()
            worker = asyncio.ensure_future(client.queue(path).work(handle))
            slot = await started
            if cancels_all:  # as at the end of asyncio.run, where the handler may resume first
                for task in [slot, *(asyncio.all_tasks() - earlier - {slot})]:
                    task.cancel()
            else:
                worker.cancel()
                while client.status().loops:
                    await asyncio.sleep(0.01)
                worker.cancel()
            await asyncio.wait([worker])

    other.queue(path).add("item", max_attempts=1)
    asyncio.run(main())
    assert other.queue(path).claim(20).attempts == 1


def test_a_claim_whose_task_never_started_uses_no_attempt(server, other, path):
    other.queue(path).add("item", max_attempts=1)
    with server.client() as client:
        client.queue(path).claim()
    assert other.queue(path).claim(20).attempts == 1


def test_ctrl_c_in_a_claims_block_uses_no_attempt(client, path):
    client.queue(path).add("item", max_attempts=1)
    with pytest.raises(KeyboardInterrupt), client.queue(path).claim():
        raise KeyboardInterrupt
    assert client.queue(path).claim(20).attempts == 1


@in_loop
async def test_a_stray_cancellation_is_a_failed_item(client, server, path):
    async def handle(job):
        if job.data == b"self":
            asyncio.current_task().cancel()
        elif job.data == b"future":
            raise asyncio.CancelledError
        else:
            worker.cancel()

    for data in ("future", "self", "last"):
        await client.queue(path).add(data, max_attempts=1)
    worker = asyncio.ensure_future(client.queue(path).work(handle))
    await asyncio.wait([worker])
    letter, = await client.queue(path).dead_letters()
    assert worker.cancelled() and letter.data == b"future" and "CancelledError" in letter.error


@pytest.mark.parametrize("method, args", [("give_up", ["no"]), ("retry", []), ("give_back", [])])
@in_loop
async def test_a_refusal_without_await_keeps_the_item(client, server, path, method, args):
    await client.queue(path).add("item", max_attempts=1)
    async with await client.queue(path).claim() as job:
        getattr(job, method)(*args).close()
    letter, = await client.queue(path).dead_letters()
    assert method in letter.error


def test_a_lease_keeps_no_finished_item(client, path):
    def handle(job):
        holds.append(weakref.ref(job._hold))
        if len(holds) == 3:
            gc.collect()
            kept.append(holds[0]())
            client.close()

    holds, kept = [], []
    for _ in range(3):
        client.queue(path).add("item")
    client.queue(path).work(handle, lease=3600)
    assert kept == [None]
