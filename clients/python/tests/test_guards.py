"""What tests/clients/rules/guards.py leaves out: the scopes and the methods of Python."""
import asyncio
import concurrent.futures
import contextvars
import threading
from pathlib import Path

import pytest
from test_asyncio import in_loop
from test_blocks import run_program

import tidelock


def lose(other, grant):
    other.delete(grant.path, guard=tidelock.UNGUARDED)
    assert grant.wait(20)


def test_every_kind_of_write_fails_in_a_lost_block(client, other, path, tmp_path):
    (tmp_path / "mine.lua").write_text("return {}")
    client.create(path)
    with pytest.raises(tidelock.LockLost), client.lock(path + "-lock") as lock:
        lose(other, lock)
        for write in (lambda: client.create(path + "/a"), lambda: client.delete(path),
                      lambda: client.write("multi", [["set", path, ""]]),
                      lambda: client.start_write("set", path, "").result(),
                      lambda: client.config(path).put(""), lambda: client.counter(path).add(),
                      lambda: client.queue(path).add(""), lambda: client.queue(path).take(0),
                      lambda: client.try_lock(path), lambda: client.put_recipes(tmp_path),
                      lambda: other.set(path, "by another client")):
            with pytest.raises(tidelock.GuardFailed, match="UNGUARDED"):
                write()
        client.set(path, "cleanup", guard=tidelock.UNGUARDED)
    assert client.set(path, "after the block") == 2


@pytest.mark.parametrize("guard", [None, False, [], (), [None], ("/a", None), [tidelock.UNGUARDED]])
def test_a_false_guard_is_an_error(client, path, guard):
    with pytest.raises(tidelock.BadArgument, match="guard"):
        client.create(path, guard=guard)
    assert not client.exists(path)


def test_the_thread_of_an_inner_block_is_guarded_by_the_outer_one(client, other, path):
    with pytest.raises(tidelock.LockLost), client.lock(path + "-outer") as outer:
        with client.lock(path + "-inner"):
            other.delete(outer.path)
            with pytest.raises(tidelock.GuardFailed):
                client.create(path)


def test_a_mutex_guards_its_thread_until_the_release(client, other, path):
    mutex = client.mutex(path + "-lock")
    mutex.acquire()
    lose(other, mutex.grant)
    with pytest.raises(tidelock.GuardFailed):
        client.create(path)
    with pytest.raises(tidelock.LockLost):
        mutex.release()
    client.create(path)


@in_loop
async def test_a_mutex_guards_its_task_even_through_wait_for(client, server, other, path):
    mutex = client.mutex(path + "-lock", delay=0)
    for _ in range(2):  # the second acquisition replaces the lost one
        await asyncio.wait_for(mutex.acquire(), 20)
        await client.counter(path).add()
        other.delete(mutex.grant.path)
        with pytest.raises(tidelock.GuardFailed):
            await client.counter(path).add()
        await mutex.grant.wait()


def test_an_upgrade_guards_in_place_of_its_read_lock(client, other, path):
    with client.read_lock(path + "-lock") as reader:
        writer = reader.upgrade()
        client.create(path)
        other.delete(writer.path)
        with pytest.raises(tidelock.GuardFailed):
            client.set(path, "")


def test_a_term_guards_the_loop_body_until_its_block_ends(client, other, path):
    for term in client.terms(path + "-a"):
        lose(other, term)
        with pytest.raises(tidelock.GuardFailed):
            client.create(path)
        break
    for term in client.terms(path + "-b"):
        with term:
            lose(other, term)
        client.create(path)  # the cleanup
        break


@in_loop
async def test_the_code_after_a_lost_leader_loop_is_not_guarded(client, server, other, path):
    terms = client.terms(path + "-term")
    async for term in terms:
        other.delete(term.path)
        await term.wait()
        break
    await asyncio.ensure_future(terms.aclose())  # as the event loop does
    await client.create(path)


@pytest.mark.parametrize("error", [ValueError, asyncio.CancelledError])
@pytest.mark.parametrize("kind", ["lock", "mutex"])
@in_loop
async def test_a_failed_block_disables_none_of_its_tasks(client, server, path, kind, error):
    with pytest.raises(error):
        async with getattr(client, kind)(path + "-lock"):
            sibling = asyncio.ensure_future(client.create(path))  # it starts during the release
            raise error
    assert await sibling == path


@pytest.mark.parametrize("is_foreign", [False, True])
@in_loop
async def test_a_task_is_fenced_if_only_the_release_shows_the_loss(client, server, other, path,
                                                                   is_foreign):
    async with server.async_client() as second:
        with pytest.raises(tidelock.LockLost):
            async with client.lock(path + "-lock") as lock:
                other.delete(lock.path)  # the event loop reads no notification meanwhile
                late = asyncio.ensure_future((second if is_foreign else client).create(path))
        with pytest.raises(tidelock.GuardFailed):
            await late


def test_a_block_guards_only_clients_of_its_cluster(client, other, server, tidelock_server, path):
    with server.client(lazy=True) as near, tidelock_server.client(lazy=True) as far:
        with pytest.raises(tidelock.LockLost), client.lock(path + "-lock") as lock:
            lose(other, lock)
            for _ in range(2):  # before and after the clients have learned their cluster's ID
                far.counter(path).add()
                with pytest.raises(tidelock.GuardFailed):
                    near.counter(path).add()


def test_a_guarded_view_guards_recipes_and_acquisitions(client, other, path):
    lock = client.lock(path + "-lock")
    counter = lock.guarded.counter(path)
    with lock.guarded.lock(path + "-inner") as inner:
        assert inner.client is client and counter.add() == 1
    other.delete(lock.path)
    for call in (counter.add, lambda: counter.add(guard=tidelock.UNGUARDED),
                 lambda: lock.guarded.try_lock(path + "-inner")):
        with pytest.raises(tidelock.GuardFailed):
            call()


@in_loop
async def test_a_blocking_call_does_not_wait_on_an_event_loop(client, server, other, path):
    await client.lock(path)
    for call in (lambda: other.lock(path), other.mutex(path, 20).acquire,
                 other.queue(path + "-queue").take, lambda: other.queue(path).work(print),
                 lambda: other.call("lock.acquire", {"path": path})):
        with pytest.raises(tidelock.BadArgument, match="event loop"):
            call()
    assert other.mutex(path).acquire(blocking=False) is False
    other.lock(path + "-free").release()


def test_a_discarded_grant_is_reported(client, path, caplog):
    client.lock(path + "-released").release()
    client.lock(path)
    assert [record.tidelock_fields["path"] for record in caplog.records
            if record.tidelock_event == "grant_abandoned"] == [path + "/holder"]


def test_a_generator_that_another_thread_closes_frees_its_consumer(client, other, path):
    def rows():
        with client.lock(path + "-lock") as lock:
            yield lock

    generator = rows()
    lose(other, next(generator))
    task = contextvars.copy_context()
    with pytest.raises(tidelock.GuardFailed):
        client.create(path)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        pool.submit(generator.close).result()
    for _ in range(2):
        with pytest.raises(tidelock.GuardFailed):
            task.run(client.counter(path).add)
        client.counter(path).add()


def test_a_lost_term_cancels_every_call_except_an_unguarded_write(client, other, path):
    cleanup, lock = {"guard": tidelock.UNGUARDED}, client.lock(path + "-lock")
    for term in client.terms(path + "-term"):
        with term:  # it hides exceptions after the loss
            contextvars.Context().run(other.delete, term.path)
            with pytest.raises(tidelock.Cancelled):
                other.queue(path + "-idle").claim()
            client.create(path, **cleanup)
            client.start_write("set", path, "", **cleanup).result()
            client.commit([["set", path, ""]], release=lock, **cleanup)
            with pytest.raises(tidelock.Cancelled), tidelock.CancelScope() as own:
                own.cancel()
                client.set(path, "", **cleanup)
            client.set(path, "finished", **cleanup)
        break
    node = client.get(path)
    assert (node.data, node.version) == (b"finished", 3)


@in_loop
async def test_a_task_of_a_block_can_wait_for_the_same_lock(client, server, path):
    async def second():
        async with client.lock(path + "-lock"):
            await client.create(path)

    async with client.lock(path + "-lock"):
        task = asyncio.ensure_future(second())
        while not (await client.query("lock.state", {"path": path + "-lock"}))["waiting"]:
            pass
    await task


@in_loop
async def test_a_loss_callback_runs_outside_the_block(client, server, other, path):
    async def clean_up(_):
        written.set_result(await client.create(path))

    written = asyncio.get_running_loop().create_future()
    with pytest.raises(tidelock.LockLost):
        async with client.lock(path + "-lock") as lock:
            other.delete(lock.path)
            try:
                await lock.wait()
            finally:
                lock.on_lost(clean_up)
    assert await written == path


def test_take_is_a_write_that_a_lost_grant_fences(client, other, path):
    other.queue(path).add("item")
    lock = client.lock(path + "-lock")
    lose(other, lock)
    with pytest.raises(tidelock.GuardFailed):
        client.queue(path).take()
    lock.release()
    assert client.queue(path).take() == b"item"


def test_take_returns_an_item_that_arrives_after_the_loss(client, other, path, eventually):
    def depose():
        eventually(lambda: (other.query("queue.state", {"path": path}) or {}).get("waiting"))
        lose(other, lock)
        other.queue(path).add("item", max_attempts=1)

    with pytest.raises(tidelock.GuardFailed), client.lock(path + "-lock") as lock:
        threading.Thread(target=depose).start()
        client.queue(path).take()
    assert other.queue(path).claim(20).attempts == 1


def test_a_process_that_exits_during_a_block_leaves_its_session_to_expire(server, other, path):
    run_program(server, path, """
        import sys, threading, tidelock
        tidelock._core.shutdown.BLOCKS_S = 0.1
        client, entered = tidelock.Client(sys.argv[1], session=60), threading.Event()

        def work():
            with client.lock(sys.argv[2]):
                entered.set()
                threading.Event().wait()

        threading.Thread(target=work, daemon=True).start()
        entered.wait()
    """)
    assert other.try_lock(path) is None


def test_close_frees_the_mutex_of_a_thread_that_has_ended(server, other, path):
    with server.client() as client:
        thread = threading.Thread(target=client.mutex(path).acquire)
        thread.start()
        thread.join()
    assert other.try_lock(path)


def test_the_version_is_that_of_the_package():
    project = (Path(__file__).parents[1] / "pyproject.toml").read_text()
    assert f'version = "{tidelock.__version__}"' in project
