"""A module-level client and mutex, as users of threading, kazoo and redis-py write them."""
import asyncio
import contextlib
import contextvars
import multiprocessing
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import tidelock


def test_the_arguments_of_other_libraries(client, other, path):
    mutex, held = client.mutex(path), other.lock(path)
    with pytest.raises(tidelock.Timeout):
        mutex.acquire(blocking_timeout=0.01)
    assert not mutex.is_acquired
    threading.Timer(0.05, held.release).start()
    assert mutex.acquire(blocking=None) and mutex.is_acquired  # redis-py's default waits
    mutex.release()
    with pytest.raises(tidelock.BadArgument, match="wait must be a number"):
        client.mutex(path, "kazoo's identifier")
    with pytest.raises(tidelock.BadArgument, match="starts with a slash"):
        client.mutex("redis-name")


def test_a_timeout_raises_and_only_a_try_returns_false(server, client, other, path):
    async def main():
        async with server.async_client() as async_client:
            with pytest.raises(tidelock.Timeout):
                assert await async_client.mutex(path).acquire(timeout=0.01)
            assert await async_client.mutex(path).acquire(blocking=False) is False

    other.lock(path)
    for timeout in (0, 0.01):
        with pytest.raises(tidelock.Timeout):
            assert client.mutex(path).acquire(timeout=timeout)
    assert client.mutex(path).acquire(False) is False
    asyncio.run(main())


@pytest.mark.parametrize("lazy", [map, filter])
def test_a_decorated_function_may_not_return_work_for_later(client, path, lazy):
    with pytest.raises(tidelock.Error, match="before its work is done"):
        client.mutex(path)(lambda: lazy(print, [1]))()


def test_a_block_may_release_and_acquire_again(server, client, path):
    async def main():
        async with server.async_client() as async_client:
            mutex = async_client.mutex(path)
            async with mutex:
                await mutex.release()
                await mutex.acquire()
            assert not await mutex.locked()

    mutex = client.mutex(path)
    condition = threading.Condition(mutex)
    with condition:
        token = mutex.grant.token
        condition.wait(0.01)
        assert mutex.grant.token > token
    assert not mutex.owned() and not mutex.locked()
    asyncio.run(main())


def test_a_block_ends_on_any_thread_and_releases_its_own_grant(client, other, path):
    """FastAPI runs each step of a generator on any thread of its pool, in a new context."""
    def step(pool, *call):
        return pool.submit(contextvars.Context().run, *call).result(20)

    @contextlib.contextmanager
    def dependency():
        with mutex as lock:
            yield lock

    mutex = client.mutex(path, reentrant=True, delay=0)
    with ThreadPoolExecutor(1) as entering, ThreadPoolExecutor(1) as leaving:
        blocks = [dependency() for _ in range(3)]
        for block in blocks[:2]:
            lost = step(entering, block.__enter__)
            other.delete(lost.path)
        lock = step(entering, blocks[2].__enter__)
        with pytest.raises(tidelock.LockLost):
            step(leaving, blocks[0].__exit__, None, None, None)
        assert lock.held
        step(leaving, blocks[2].__exit__, None, None, None)
        assert not mutex.locked()
        with pytest.raises(tidelock.LockLost):
            step(leaving, blocks[1].__exit__, None, None, None)


def test_the_end_of_its_thread_releases_a_mutex(client, other, path):
    thread = threading.Thread(target=client.mutex(path).acquire)
    thread.start()
    thread.join()
    other.lock(path, wait=20).release()


def test_a_lost_lock_that_was_not_released_can_be_acquired_again(client, other, path):
    mutex = client.mutex(path, delay=0)
    mutex.acquire()
    other.delete(mutex.grant.path)
    assert mutex.grant.wait(20) and not mutex.owned()
    assert mutex.acquire(timeout=20) and mutex.owned()
    mutex.release()
    assert not mutex.locked()


@pytest.mark.parametrize("reentrant", [False, True])
def test_a_child_competes_with_its_parent(server, path, reentrant):
    def child():
        assert not mutex.owned() and not mutex.acquire(blocking=False)
        tried.set()
        with mutex as lock:
            assert lock.token > token
        assert not mutex.locked()

    fork = multiprocessing.get_context("fork")
    with server.client(lazy=True, reopen_after_fork=True) as client:
        mutex, tried = client.mutex(path, reentrant=reentrant), fork.Event()
        with mutex as lock:
            token, process = lock.token, fork.Process(target=child, daemon=True)
            process.start()
            assert tried.wait(60)
        process.join(60)
    assert process.exitcode == 0


@pytest.mark.parametrize("wait", [None, 0])
def test_a_lazy_client_without_a_server_fails_instead_of_waiting_or_skipping(wait):
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        options = dict(servers="127.0.0.1:%d" % unused.getsockname()[1], lazy=True, timeout=0.1)

        async def main():
            await tidelock.AsyncClient(**options).mutex("/lock", wait).acquire()

        with tidelock.Client(**options) as client, pytest.raises(tidelock.Unavailable):
            assert repr(client) == "<Client not connected>"
            client.mutex("/lock", wait).acquire()
        with pytest.raises(tidelock.Unavailable):
            asyncio.run(main())


def test_close_signals_the_code_after_acquire_and_waits_for_its_release(server, other, path,
                                                                        monkeypatch):
    monkeypatch.setattr("tidelock._core.shutdown.BLOCKS_S", 600)
    client = server.client()
    mutex, plain = client.mutex(path), client.lock(path + "-plain")
    assert mutex.acquire()
    closer = threading.Thread(target=client.close)
    closer.start()
    assert mutex.grant.wait(20) and not mutex.owned() and plain.wait(20)
    assert plain.error.name == "closed"
    with pytest.raises(tidelock.Timeout):
        other.lock(path, wait=0.2)
    with pytest.raises(tidelock.LockLost, match="closed"):
        mutex.release()
    other.lock(path, wait=20)
    closer.join()


def test_close_waits_for_the_release_of_another_task(server, other, path, monkeypatch):
    async def main():
        async with server.async_client() as client:
            mutex = client.mutex(path)
            assert await mutex.acquire()
            closing = asyncio.ensure_future(client.close())
            assert await mutex.grant.wait(20)
            assert not (await asyncio.wait([closing], timeout=0.2))[0]
            with pytest.raises(tidelock.LockLost, match="closed"):
                await mutex.release()
            await asyncio.wait_for(closing, 20)

    monkeypatch.setattr("tidelock._core.shutdown.BLOCKS_S", 600)
    asyncio.run(main())
    other.lock(path, wait=20)
