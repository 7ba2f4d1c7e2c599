import threading

import pytest

import tidelock
from tidelock._core.mirror import Copy


def is_local(mirror, path):
    before = mirror.stats.local_reads
    mirror.get(path)
    return mirror.stats.local_reads > before


@pytest.mark.parametrize("roots", [("", ""), ("/a", "/b")])
def test_no_thread_reads_from_memory_during_a_transaction(client, other, path, eventually,
                                                          monkeypatch, roots):
    nodes = [path + "/a", path + "/b"]
    other.write("multi", [["create", node, b"old"] for node in (path, *nodes)])
    mirrors = {root: client.mirror(path + root, max_staleness=600) for root in roots}
    reads = [(mirrors[root], node) for root, node in zip(roots, nodes)]
    eventually(lambda: all([is_local(*read) for read in reads]))
    put, halfway, proceed, seen = Copy.put, threading.Event(), threading.Event(), []

    def slow_put(*args):
        put(*args)
        halfway.set()
        proceed.wait(20)

    def counted():
        return sum(m.stats.local_reads + m.stats.server_reads for m in mirrors.values())

    monkeypatch.setattr(Copy, "put", slow_put)
    other.write("multi", [["set", node, b"new"] for node in nodes])
    assert halfway.wait(20)
    before = counted()
    for mirror, node in reads:
        threading.Thread(target=lambda m=mirror, n=node: seen.append(m.get(n).data)).start()
        before += 1
        eventually(lambda: counted() == before)
    proceed.set()
    eventually(lambda: len(seen) == 2)
    assert seen == [b"new", b"new"]


def test_closing_the_client_frees_its_mirrors(server, path, eventually):
    with server.client() as client:
        client.create(path)
        mirror = client.mirror(path, max_staleness=600)
        eventually(lambda: is_local(mirror, path))
    assert mirror.stats.bytes == 0
    with pytest.raises(tidelock.Closed):
        mirror.get(path)


@pytest.mark.parametrize("options", [
    {"linearizable": "no"}, {"linearizable": 1}, {"max_staleness": "1"}, {"max_staleness": True},
    {"linearizable": True, "max_bytes": "1"}])
def test_options_of_the_wrong_type_are_rejected(client, path, options):
    with pytest.raises(tidelock.Error) as raised:
        client.mirror(path, **options)
    assert raised.value.name == "bad_option"
