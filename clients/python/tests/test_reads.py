import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest

import tidelock
from tidelock.testing import Server


def test_get_many_returns_a_node_or_none_for_each_path(client, server, path):
    client.create(path, "data")
    paths, nodes = [path, path + "/missing"] * 300, [client.get(path), None] * 300
    assert client.get_many(iter(paths)) == nodes
    assert client.get_many([]) == []

    async def with_asyncio():
        async with server.async_client(session=None) as reader:
            return await reader.get_many(paths)

    assert asyncio.run(with_asyncio()) == nodes


def test_get_many_fails_as_a_whole(client, path):
    for paths, name in [(path, "bad_params"), ([path, object()], "bad_params"),
                        ([path, "no/slash", path], "bad_path")]:
        with pytest.raises(tidelock.Error) as raised:
            client.get_many(paths)
        assert raised.value.name == name


def test_get_many_times_out_and_continues_after_a_restart():
    with Server() as server:
        client = server.client(session=60)
        server.pause()
        with pytest.raises(tidelock.Timeout):
            client.get_many(["/"] * 300, timeout=0.02)
        server.stop()
        with ThreadPoolExecutor() as pool:
            reading = pool.submit(client.get_many, ["/"] * 300)
            server.start()
            assert reading.result() == [client.get("/")] * 300


@pytest.mark.parametrize("kind", [{"ephemeral": True}, {"container": True}, {"ttl_ms": 600000}])
def test_a_packed_stat_equals_the_map_in_a_multi(other, path, kind):
    other.write("create", path, "", **kind)
    for child in () if "ephemeral" in kind else "abc":
        other.create(f"{path}/{child}")
    if "ephemeral" not in kind:
        other.delete(path + "/a")
    written = other.write("set", path, "seven b")["stat"]
    want = other.write("multi", [["stat", path]])["results"][0]["stat"]
    assert [written, other.get(path).stat, other.read("children", path)["stat"]] == [want] * 3
