"""`commit` sends a last transaction together with a release. Each test runs with both clients."""
import asyncio
import contextlib
import functools
import inspect
import socket

import pytest
from test_grants import waiting

import tidelock
from tidelock._core.connection import Connection

RECIPE = """
local mine = { about = { acquire = { grant = {}, args = { path = "path" } } } }
function mine.acquire(tx, args) return tx:grant(args.path .. "/holder", nil, args) end
return mine
"""


async def call(result):
    return await result if inspect.isawaitable(result) else result


@contextlib.asynccontextmanager
async def block(manager):
    async with contextlib.AsyncExitStack() as stack:
        if hasattr(manager, "__aenter__"):
            yield await stack.enter_async_context(manager)
        else:
            yield stack.enter_context(manager)


def with_both_clients(test):
    @functools.wraps(test)
    def run(kind, server, **fixtures):
        async def main():
            async with block(getattr(server, kind)()) as client:
                await test(client, server, **fixtures)
        asyncio.run(main())

    _, *rest = inspect.signature(test).parameters.values()
    run.__signature__ = inspect.Signature([rest[0].replace(name="kind"), *rest])
    return pytest.mark.parametrize("kind", ["client", "async_client"])(run)


def is_free(other, path):
    return not other.query("lock.holder", {"path": path})


@with_both_clients
async def test_the_write_and_the_release_share_a_packet(client, server, other, path, monkeypatch):
    packets, take = [], Connection.take_output
    monkeypatch.setattr(Connection, "take_output", lambda c: packets.append(take(c)) or packets[-1])
    async with block(client.lock(path)) as lock:
        results = await call(client.commit([["create", path + "-data", "a"]], release=lock))
        assert is_free(other, path) and (lock.held, lock.error) == (False, None)
    await call(client.create(path + "-after"))
    assert [result["path"] for result in results] == [path + "-data"]
    assert other.get(path + "-data").data == b"a"
    assert [b"multi" in packet for packet in packets if b"lock.release" in packet] == [True]


@pytest.mark.parametrize("operation, error", [
    (["delete", "/missing"], tidelock.NoNode), (["nonsense"], tidelock.BadArgument),
    (["set", "relative", ""], tidelock.BadArgument), (["set", "/", object], tidelock.BadArgument)])
@with_both_clients
async def test_a_failed_transaction_releases(client, server, other, path, operation, error):
    lock = await call(client.lock(path))
    with pytest.raises(error):
        await call(client.commit([["create", path + "-data", ""], operation], release=lock))
    assert is_free(other, path) and not other.exists(path + "-data")


@pytest.mark.parametrize("operation", [["stat", "/"], ["delete", "/missing"], ["set", "/", object]])
@with_both_clients
async def test_the_block_cannot_write_afterwards(client, server, other, path, operation):
    async with block(client.lock(path)) as lock:
        with contextlib.suppress(tidelock.NoNode, tidelock.BadArgument):
            await call(client.commit([operation], release=lock))
        with pytest.raises(tidelock.GuardFailed):
            await call(client.create(path + "-after"))
    await call(client.create(path + "-after"))


@pytest.mark.parametrize("is_noticed", [True, False])
@with_both_clients
async def test_nothing_is_written_after_a_loss(client, server, other, path, monkeypatch,
                                               is_noticed):
    if not is_noticed:
        monkeypatch.setattr(client._driver.engine.grants, "node_deleted", lambda *_: None)
        monkeypatch.setattr(client._driver.engine.grants, "_checked", lambda *_: None)
    lock = await call(client.lock(path))
    other.delete(lock.path)
    assert not is_noticed or await call(lock.wait(20))
    with pytest.raises(tidelock.GuardFailed):
        await call(client.commit([["create", path + "-data", ""]], release=lock,
                                 guard=tidelock.UNGUARDED))
    assert not other.exists(path + "-data") and lock.error.name == "no_node"


@with_both_clients
async def test_a_failed_further_guard_releases(client, server, other, path):
    lock = await call(client.lock(path))
    with pytest.raises(tidelock.GuardFailed):
        await call(client.commit([["create", path + "-data", ""]], release=lock, guard=("/no", 1)))
    assert is_free(other, path) and not other.exists(path + "-data") and not lock.error


@with_both_clients
async def test_a_reentrant_lock_loses_one_hold(client, server, other, path):
    async with block(client.lock(path, reentrant=True)) as outer:
        async with block(client.lock(path, reentrant=True)) as inner:
            await call(client.commit([["create", path + "-data", "a"]], release=inner))
            with pytest.raises(tidelock.GuardFailed, match="released"):
                await call(client.commit([["set", path + "-data", "b"]], release=inner))
        assert outer.held and not is_free(other, path)
    assert is_free(other, path) and other.get(path + "-data").data == b"a"


@with_both_clients
async def test_only_the_outermost_block_of_a_mutex_releases(client, server, other, path):
    mutex = client.mutex(path, reentrant=True)
    async with block(mutex) as outer:
        async with block(mutex) as inner:
            await call(client.commit([["create", path + "-data", "a"]], release=inner))
            with pytest.raises(tidelock.BadArgument):
                await call(client.commit(object, release=inner))
        assert outer.held and not is_free(other, path)
        await call(client.commit([["set", path + "-data", "b"]], release=outer))
        assert is_free(other, path)


@with_both_clients
async def test_a_declared_grant_is_released(client, server, other, path, tmp_path):
    (tmp_path / "mine.lua").write_text(RECIPE)
    other.put_recipes(tmp_path)
    grant = await call(client.acquire("mine.acquire", {"path": path}))
    await call(client.commit([["create", path + "-data", ""]], release=grant))
    assert other.exists(path + "-data") and not other.exists(grant.path)


@with_both_clients
async def test_only_a_plain_grant_of_this_client_is_accepted(client, server, other, path):
    other.queue(path + "-queue").add("item")
    foreign, claim = other.lock(path), await call(client.queue(path + "-queue").claim())
    for release in (foreign, claim, None):
        with pytest.raises(tidelock.BadArgument):
            await call(client.commit([["create", path + "-data", ""]], release=release))
    assert foreign.held and claim.held and not other.exists(path + "-data")


@pytest.mark.parametrize("fault", ["none", "disconnect", "timeout"])
@with_both_clients
async def test_the_next_holder_sees_the_write(client, server, other, path, eventually, monkeypatch,
                                              fault):
    def cut(connection):
        data = take(connection)
        if b"multi" in data:
            monkeypatch.undo()
            client._driver.channels[connection].socket.shutdown(socket.SHUT_RDWR)
        return data

    lock, take = await call(client.lock(path)), Connection.take_output
    successor = other.start_write("call", "lock.acquire", {"path": path})
    eventually(lambda: waiting(other, path))
    commit = functools.partial(client.commit, [["create", path + "-data", ""]], release=lock)
    if fault == "disconnect":
        monkeypatch.setattr(Connection, "take_output", cut)
    if fault == "timeout":
        server.pause()
        try:
            with pytest.raises(tidelock.Timeout) as caught:
                await call(commit(timeout=0.05))
        finally:
            server.resume()
        assert caught.value.maybe_done
    else:
        await call(commit())
    granted = await asyncio.get_running_loop().run_in_executor(None, successor.result, 20)
    assert other.get(path + "-data").token < granted["value"]["token"]


def test_the_prefix_applies_to_the_operations_and_results(server, other, path):
    other.create(path)
    with server.client(prefix=path) as client, client.lock("/lock") as lock:
        assert client.commit([["create", "/data", ""]], release=lock)[0]["path"] == "/data"
    assert other.exists(path + "/data")
