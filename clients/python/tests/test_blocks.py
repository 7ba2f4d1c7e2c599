"""Code under a grant runs only while the grant is held."""
import asyncio
import contextlib
import functools
import signal
import subprocess
import sys
import textwrap
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor
from unittest import mock

import pytest
from test_asyncio import in_loop

import tidelock

# Precedes a program, so that its interrupt comes while a loop is still starting the thread.
SLOW_THREAD_START = """
        import threading, time
        def start_slowly(thread, start=threading.Thread.start):
            start(thread)
            while thread.name in ("tidelock-worker", "tidelock-partition-0"):
                time.sleep(0.01)
        threading.Thread.start = start_slowly
"""


def run_program(server, path, program):
    done = subprocess.run([sys.executable, "-c", textwrap.dedent(program), server.address, path],
                          capture_output=True, text=True, timeout=60)
    assert (done.stderr, done.returncode) == ("", 0)
    return done.stdout


def test_a_released_grant_cannot_be_entered(client, path):
    with client.lock(path) as lock:
        pass
    with pytest.raises(tidelock.LockLost) as caught, lock:
        pytest.fail("the block ran")
    assert caught.value.__cause__.name == "released"


def test_a_grant_serves_one_thread_and_only_its_outermost_block_releases(client, path):
    with client.lock(path) as lock, ThreadPoolExecutor() as pool:
        with pytest.raises(tidelock.LockLost, match="another thread"):
            pool.submit(lock.__enter__).result()
        with lock:
            pass
        assert lock.held
    assert not lock.held


def test_a_deletion_by_the_same_client_is_a_loss_for_a_block(client, path):
    with pytest.raises(tidelock.LockLost), client.lock(path) as lock:
        client.delete(lock.path)


def test_close_waits_for_the_block_of_another_thread(client, other, path):
    entered = threading.Event()

    def work():
        with client.lock(path) as lock:
            entered.set()
            assert lock.wait(20) and lock.error.name == "closed"
            assert other.try_lock(path) is None

    with ThreadPoolExecutor() as pool:
        outcome = pool.submit(work)
        assert entered.wait(20)
        client.close()
        assert other.try_lock(path)
        assert isinstance(outcome.exception(), tidelock.LockLost)


def test_close_returns_on_the_thread_of_the_client(client, eventually):
    client._driver.post(client.close)  # as a finalizer would
    eventually(lambda: client.state is tidelock.State.CLOSED)


def test_close_returns_in_a_signal_handler_that_interrupts_any_line(server, path):
    assert run_program(server, path, """
        import sys, tidelock
        def stop_at(client, line):
            lines = iter(range(line))
            def trace(frame, event, _):
                if event == "line" and next(lines, None) is None:
                    sys.settrace(None)
                    client.close()
                    assert client._driver.ended
                    return None
                return trace
            sys.settrace(trace)
            try:
                while True:
                    client.exists("/")
            except tidelock.Closed:
                pass
        for line in range(0, 120, 2):
            stop_at(tidelock.Client(sys.argv[1]), line)
        print("done")
    """) == "done\n"


@pytest.mark.parametrize("program", ["""
    import sys, threading, tidelock
    client = tidelock.Client(sys.argv[1], session=60)
    threading.Thread(target=list, args=[client.watch("/idle")], daemon=True).start()
    client.lock(sys.argv[2] + "-lock")
    client.queue(sys.argv[2]).take()
""", """
    import asyncio, sys, tidelock
    client = tidelock.AsyncClient(sys.argv[1], session=60, lazy=True)
    async def main():
        await client.lock(sys.argv[2] + "-lock")
        await client.queue(sys.argv[2]).take()
    asyncio.run(main())
"""], ids=["blocking", "asyncio"])
def test_a_normal_exit_finishes_the_releases(server, other, path, program):
    other.queue(path).add("item")
    run_program(server, path, program)
    assert other.try_lock(path + "-lock") and other.queue(path).try_claim() is None


def test_an_extension_moves_the_local_deadline_of_a_claim(client, path):
    client.queue(path).add("item")
    with client.queue(path).claim(lease=60) as claim:
        deadline = claim._hold.deadline
        claim.extend()
        assert claim._hold.deadline > deadline


@in_loop
async def test_a_cancellation_is_repeated_until_the_block_ends(client, server, path):
    absorbed = 0
    with pytest.raises(tidelock.LockLost):
        async with client.lock(path):
            server.expire_session(client)
            while absorbed < 2:
                try:
                    await asyncio.sleep(20)
                    pytest.fail("the block was not cancelled again")
                except asyncio.CancelledError:
                    absorbed += 1
    await asyncio.sleep(0.3)  # no further cancellation follows the block


@in_loop
async def test_an_inner_block_does_not_absorb_the_loss_of_an_outer_one(client, server, path):
    with pytest.raises(tidelock.LockLost, match="outer"):
        async with client.lock(path + "-outer"):
            try:
                async with client.lock(path + "-inner"):
                    server.expire_session(client)
                    await asyncio.Event().wait()
            except tidelock.LockLost:
                pytest.fail("the outer block went on")


@in_loop
async def test_the_leader_loop_survives_any_error_after_a_loss(client, server, path):
    terms = []

    async def lead(term):
        terms.append(term)
        if len(terms) == 2:
            await client.close()
        try:
            await (asyncio.Event().wait() if len(terms) == 2 else client.delete(term.path))
        finally:
            raise KeyError

    await client.while_leading(path, "a", lead)
    assert [term.error.name for term in terms] == ["no_node", "closed"]


def test_threads_share_a_mutex(client, other, path):
    mutex, inside = client.mutex(path), []

    @mutex
    def work(number):
        inside.append(number)
        client.counter(path + "-count").add(guard=mutex.grant)
        assert inside.pop() == number and not inside

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(12)))
        assert mutex.acquire() and mutex.owned() and other.mutex(path).locked()
        assert not mutex.acquire(blocking=False)
        assert isinstance(pool.submit(mutex.acquire, timeout=0.01).exception(), tidelock.Timeout)
        assert isinstance(pool.submit(mutex.release).exception(), tidelock.LockLost)
    with pytest.raises(tidelock.BadArgument, match="wait for itself"):
        mutex.acquire()
    other.delete(mutex.grant.path)
    with pytest.raises(tidelock.LockLost):
        mutex.release()
    for wrong in (asyncio.sleep, lambda: (yield)):
        with pytest.raises(tidelock.BadArgument):
            mutex(wrong)


def test_a_reentrant_mutex_belongs_to_one_thread(client, path):
    mutex = client.mutex(path, reentrant=True)
    mutex.acquire()
    with mutex, mutex, ThreadPoolExecutor() as pool:
        assert not pool.submit(mutex.acquire, False).result()
    assert mutex.locked()
    with mutex:
        mutex.release()
    assert not mutex.locked()


@in_loop
async def test_tasks_share_a_mutex(client, server, path):
    mutex, inside = client.mutex(path), []

    @mutex
    async def work(number):
        inside.append(number)
        await client.counter(path + "-count").add(guard=mutex.grant)
        assert inside.pop() == number and not inside

    await asyncio.gather(*map(work, range(8)))
    assert await asyncio.wait_for(mutex.acquire(), 20) and await mutex.locked()
    await mutex.release()
    with pytest.raises(tidelock.LockLost):
        async with mutex:
            server.expire_session(client)
            await asyncio.Event().wait()
    assert not mutex.owned()


def test_a_lazy_client_reads_the_environment_on_first_use(server, path, monkeypatch):
    monkeypatch.delenv("TIDELOCK_SERVERS", raising=False)
    blocking, unused = tidelock.Client(lazy=True), tidelock.Client(lazy=True)
    asynchronous = tidelock.AsyncClient(lazy=True)
    monkeypatch.setenv("TIDELOCK_SERVERS", server.address)
    with blocking:
        blocking.create(path)
    for _ in range(2):  # each event loop gets its own session
        asyncio.run(asynchronous.set(path, ""))
    unused.close()
    with pytest.raises(tidelock.Closed):
        unused.get(path)


def test_a_registration_reports_errors_and_keeps_valid_values(server, client, other, path,
                                                              eventually):
    with pytest.raises(tidelock.BadArgument):
        client.registry("no-slash").register("a")
    with client.registry(path).register("a", "x" * 5000) as broken, pytest.raises(tidelock.Error):
        broken.wait(20)
    with client.registry(path).register("a", "first") as registration:
        assert registration.wait(20)
        with pytest.raises(tidelock.Refused):
            registration.update(data="x" * 5000)
        first = other.registry(path).members()[0].session
        server.expire_session(client)
        eventually(lambda: [(m.data, m.session != first) for m in other.registry(path).members()]
                   == [("first", True)])
        eventually(lambda: [(loop.state, loop.error) for loop in client.status().loops]
                   == [("active", "")])
    assert other.registry(path).members() == []


def test_a_follower_sees_a_member_that_was_changed_without_the_recipe(client, path):
    member = client.registry(path).join("a", "old")
    with client.registry(path).follow() as follower:
        assert follower.next(20)[0].data == "old"
        client.set(member.path, "up new")
        assert follower.next(20)[0].data == "new"


def test_close_in_a_signal_handler_keeps_the_lock_of_the_block(client, other, path):
    previous = signal.signal(signal.SIGUSR1, lambda *_: client.close())
    try:
        with pytest.raises(tidelock.LockLost), client.mutex(path) as lock:
            began = time.monotonic()
            signal.raise_signal(signal.SIGUSR1)
            assert lock.wait(20) and lock.error.name == "closed"
            assert other.mutex(path).locked() or time.monotonic() - began > 3
    finally:
        signal.signal(signal.SIGUSR1, previous)
    assert other.lock(path, wait=20)


def test_a_mutex_rejects_a_function_whose_work_runs_later(client, path):
    def generator():
        yield

    async def async_generator():
        yield

    mutex = client.mutex(path)
    for late in (generator, contextlib.contextmanager(generator), lambda: generator(),
                 contextlib.asynccontextmanager(async_generator), lambda: async_generator(),
                 lambda: asyncio.sleep(0), Future):
        with pytest.raises(tidelock.BadArgument, match="before its work is done"):
            mutex(late)()
    assert mutex(functools.wraps(generator)(lambda: list(generator())))() == [None]
    assert not mutex.locked()


@in_loop
async def test_a_missing_await_does_not_pass_for_a_lock(client, server, path):
    mutex = client.mutex(path)
    for call in (mutex.acquire(False), mutex.locked(), client.lock(path), client.try_lock(path),
                 client.try_lock_all([path]), client.try_read_lock(path), client.try_lead(path),
                 client.try_write_lock(path), client.try_semaphore(path, 1),
                 client.queue(path).try_claim()):
        with contextlib.closing(call), pytest.raises(TypeError, match="await"):
            bool(call)
    assert await asyncio.create_task(client.try_lock(path))
    assert await asyncio.gather(client.try_lock(path), mutex.acquire(False)) == [None, False]
    await mock.create_autospec(tidelock.AsyncClient, instance=True).try_lock(path)
