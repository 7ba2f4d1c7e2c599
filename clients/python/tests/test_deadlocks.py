"""A call fails with `Deadlock` if it waits in a cycle of blocks that has no known time limit."""
import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from test_asyncio import in_loop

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


@in_loop
async def test_a_wait_for_an_enclosing_block_fails_despite_timers(client, server, path):
    async with client.lock(path):
        with pytest.raises(tidelock.Deadlock):
            await asyncio.wait_for(client.lock(path), 20)


@in_loop
async def test_the_opt_out_and_a_time_limit_exempt_a_wait(client, server, path):
    async with client.lock(path + "a"), client.lock(path + "b"):
        tasks = [asyncio.ensure_future(client.lock(path + "a", guard=tidelock.UNGUARDED)),
                 asyncio.ensure_future(client.lock(path + "b", wait=20))]
        await asyncio.sleep(PAST_DETECTION_S)
    for task in tasks:
        await (await task).release()
