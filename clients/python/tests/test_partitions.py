"""What tests/clients/rules/partitions.py leaves out."""
import asyncio

import pytest
from test_asyncio import in_loop
from test_blocks import SLOW_THREAD_START, run_program

import tidelock


@pytest.mark.parametrize("prelude", ["", SLOW_THREAD_START], ids=["plain", "while_starting"])
def test_ctrl_c_stops_the_tasks_and_waits_for_their_last_writes(server, other, path, prelude):
    assert run_program(server, path, prelude + """
        import os, signal, sys, tidelock
        signal.signal(signal.SIGINT, signal.default_int_handler)
        client = tidelock.Client(sys.argv[1])

        def task(partition):
            os.kill(os.getpid(), signal.SIGINT)
            partition.stopping.wait()
            client.counter(sys.argv[2] + "-last").add()

        try:
            client.run_partitions(sys.argv[2], 1, task)
        except KeyboardInterrupt:
            print(client.counter(sys.argv[2] + "-last").get())
    """) == "1\n"
    assert other.query("partitions.state", {"path": path}) is None


@in_loop
async def test_a_cancelled_task_writes_and_a_stray_cancellation_restarts_it(client, server, path):
    runs, running = [], asyncio.Event()

    async def task(partition):
        runs.append(partition.number)
        if len(runs) == 1:
            raise asyncio.CancelledError  # as when it awaits a future that other code has cancelled
        try:
            running.set()
            await asyncio.Event().wait()
        finally:
            await client.counter(path + "-last").add()

    loop = asyncio.ensure_future(client.run_partitions(path, 1, task))
    await asyncio.wait_for(running.wait(), 20)
    loop.cancel()
    await asyncio.wait([loop])
    assert loop.cancelled() and runs == [0, 0] and await client.counter(path + "-last").get() == 1


@in_loop
async def test_a_task_of_the_wrong_kind_ends_the_loop(client, server, other, path):
    with pytest.raises(tidelock.BadArgument, match="async function"):
        await client.run_partitions(path, 2, lambda _: None)
    with pytest.raises(tidelock.BadArgument, match="AsyncClient"):
        await asyncio.get_running_loop().run_in_executor(
            None, other.run_partitions, path + "-blocking", 2, lambda _: asyncio.sleep(0))
    assert not client.status().loops and not other.status().loops
