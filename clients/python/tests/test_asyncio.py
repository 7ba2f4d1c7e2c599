import asyncio
import functools
import inspect
import sys

import pytest

import tidelock

BLOCKING_ONLY = ("start_read", "start_write")


def in_loop(test):
    """Runs a coroutine whose first parameter is a connected AsyncClient."""
    @functools.wraps(test)
    def run(server, **fixtures):
        async def main():
            async with server.async_client() as client:
                await asyncio.wait_for(test(client, server, **fixtures), 30)
            assert asyncio.all_tasks() == {asyncio.current_task()}
        asyncio.run(main())

    run.__signature__ = inspect.Signature(list(inspect.signature(test).parameters.values())[1:])
    return run


@pytest.mark.parametrize("name", ["Client", "Grant", "ReadLock", "WriteLock", "Term", "Claim",
                                  "Membership", "Config", "Queue", "Counter", "Registry", "Watch",
                                  "Follower", "Mutex", "Registration"])
def test_both_clients_have_the_same_methods(name):
    def methods(kind):
        return {method: [(p.name, p.kind, p.default)
                         for p in inspect.signature(function).parameters.values()]
                for method, function in inspect.getmembers(kind, inspect.isfunction)
                if method[0] != "_" and method not in BLOCKING_ONLY}

    assert methods(getattr(tidelock, name)) == methods(getattr(tidelock, "Async" + name))


@in_loop
async def test_tasks_take_turns_at_one_lock(client, server, path):
    inside = []

    async def work():
        async with client.lock(path) as lock:
            inside.append(lock.token)
            await asyncio.sleep(0)
            assert inside[-1] == lock.token

    await asyncio.gather(*(work() for _ in range(40)))
    assert len(set(inside)) == 40


@in_loop
async def test_a_loss_cancels_the_block_and_raises_lock_lost(client, server, path):
    with pytest.raises(tidelock.LockLost):
        async with client.lock(path):
            server.expire_session(client)
            await asyncio.Event().wait()
    await asyncio.sleep(0)
    assert sys.version_info < (3, 11) or not asyncio.current_task().cancelling()


@in_loop
async def test_a_cancelled_holder_stays_cancelled_and_releases(client, server, path):
    entered = asyncio.Event()

    async def hold():
        async with client.lock(path):
            entered.set()
            await asyncio.Event().wait()

    task = asyncio.create_task(hold())
    await entered.wait()
    task.cancel()
    await asyncio.wait([task])
    assert task.cancelled() and await client.try_lock(path)


@in_loop
async def test_a_result_that_races_with_a_cancellation_is_given_back(client, server, path):
    await client.queue(path + "-queue").add("item")
    for acquire in (lambda: client.lock(path), client.queue(path + "-queue").take):
        task = asyncio.create_task(acquire())
        await asyncio.sleep(0)
        write, = client._driver.engine.session.open.values()
        write.callback = lambda _: task.cancel()  # runs after the task's future has its result
        await asyncio.wait([task])
        assert task.cancelled() and write.result
        assert await acquire()


@in_loop
async def test_the_leader_loop_continues_after_a_loss(client, server, path):
    tokens = []
    async for term in client.terms(path):
        async with term:
            tokens.append(term.token)
            if len(tokens) == 2:
                break
            server.expire_session(client)
            await asyncio.Event().wait()
    assert tokens[0] < tokens[1] and await client.leader(path) is None


@in_loop
async def test_a_cancelled_reader_loses_no_version(client, server, path):
    async with client.config(path).follow() as follower:
        for number in range(1, 9):
            await client.config(path).put(str(number))
            reader = asyncio.create_task(follower.next())
            for _ in range(number):
                await asyncio.sleep(0)
            reader.cancel()
            await asyncio.wait([reader])
            version = await follower.next() if reader.cancelled() else reader.result()
            assert version.version == number
    assert [version async for version in follower] == []


def test_a_client_can_be_reopened_in_another_loop(server):
    client = server.async_client()

    async def use():
        async with client:
            return client.session_id

    assert asyncio.run(use()) != asyncio.run(use())


@in_loop
async def test_the_leader_loop_rejects_a_blocking_task(client, server, path):
    for wrong in (lambda term: None, None):
        with pytest.raises(tidelock.BadArgument, match="async function"):
            await client.while_leading(path, "a", wrong)
        assert await client.leader(path) is None


@in_loop
async def test_done_fails_after_the_item_was_given_back(client, server, path):
    await client.queue(path).add("item")
    async with client.queue(path).claim() as claim:
        await claim.give_back()
    with pytest.raises(tidelock.LockLost):
        await claim.done()
    with pytest.raises(tidelock.LockLost):
        async with client.queue(path).claim() as claim:
            await client.delete(claim.path)


@in_loop
async def test_a_block_that_loses_one_of_its_locks_frees_the_others(client, server, path):
    async with server.async_client() as other:
        with pytest.raises(tidelock.LockLost):
            async with client.lock_all([path + "/a", path + "/b"]):
                await other.delete(path + "/b/holder")
                await asyncio.sleep(30)
        await other.lock(path + "/a", wait=20)


@in_loop
async def test_a_dead_letter_keeps_the_exception_of_the_block(client, server, path):
    queue = client.queue(path)
    await queue.add("x", max_attempts=1)
    with pytest.raises(ValueError):
        async with queue.claim():
            raise ValueError("no such address")
    assert [d.error for d in await queue.dead_letters()] == ["ValueError: no such address"]
