"""read_after_flush.py -- data reads the same after it is flushed and evicted from memory, and after
a restart.

Method: nodes of every kind are created in every possible way, and changed. Each server is then read
repeatedly for longer than the flush interval of 10 seconds, and again after it is killed. The
caches have their minimum size.
"""
import os
import sys
import time
from typing import Any, Dict

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import PATIENT, Cluster, Connection, Session, begin, rule, run, same  # noqa: E402

NODES = 100
LATER_S = 13  # the state is flushed every 10 s

begin(100)
cluster = Cluster(3, "--cache-bytes", str(1 << 20), *PATIENT)
Tree = Dict[str, Any]


def tree_at(address: str) -> Tree:
    """Reads every node with its stat and data, both in pages and singly. The two must agree."""
    tree: Tree = {}
    with Connection(address) as c:
        more = True
        while more:
            after = list(tree)[-1] if tree else ""
            page = c.call("tree", "/", data=True, after=after)
            tree.update((n["path"], (n["stat"], n["data"])) for n in page["nodes"])
            more = page["more"]
        asked = [c.send("get", path, consistency="any") for path in tree]
        for msgid, path in zip(asked, tree):
            got = c.answer(msgid)
            same((got["stat"], got["data"]), tree[path], path)
    return tree


def make_all(session: Session) -> None:
    session.write("create", "/one", b"")
    for i in range(NODES):
        session.write("create", "/one/%04d" % i, b"first %d" % i)
        session.write("create", "/many/%d/%d/x" % (i % 7, i), b"", parents=True)
    session.write("multi", [["create", "/multi", b""]] +
                  [["create", "/multi/%d" % i, b"m%d" % i] for i in range(NODES)])
    session.write("copy", "/multi", "/copied")
    for i in range(0, NODES, 3):
        session.write("set", "/one/%04d" % i, b"second %d" % i)
    for i in range(1, NODES, 3):
        session.write("delete", "/one/%04d" % i)
    for i in range(1, NODES, 6):  # recreated as new nodes
        session.write("create", "/one/%04d" % i, b"third %d" % i)
    session.write("create", "/mine", b"e", ephemeral=True)
    session.write("create", "/slow", b"t", ttl_ms=3600000)
    session.write("create", "/box", b"", container=True)
    session.write("create", "/box/one-", b"", sequential=True)
    session.write("quota.set", "/multi", nodes=NODES + 5)
    for i in range(20):
        session.write("call", "counter.add", {"path": "/counters/%d" % (i % 3)})
        session.write("call", "queue.add", {"path": "/queue", "value": str(i)})


@rule
def what_was_written_reads_the_same_until_it_has_left_the_memory_and_after_a_start() -> None:
    once = Session(cluster.addresses, 60000)
    numbered = {"session": once.id, "seq": 1, "sequential": True}
    created = once.connection.call("create", "/first-", b"", **numbered)
    make_all(Session(cluster.addresses, 60000))
    first = tree_at(cluster.addresses[0])
    assert len(first) > 4 * NODES, len(first)
    until = time.monotonic() + LATER_S
    while time.monotonic() < until:
        for address in cluster.addresses:
            same(tree_at(address), first, "the tree at " + address)
        time.sleep(1)
    node = cluster.follower()
    cluster.kill(node)
    cluster.bring_back(node)
    same(tree_at(cluster.nodes[node]), first, "the tree after a start")
    cluster.wait_equal()
    with cluster.connect(node) as other:  # no write has acknowledged its result
        other.call("session.attach", once.id, once.secret)
        same(other.call("create", "/first-", b"", **numbered), created, "a repeated write")
    same(tree_at(cluster.nodes[node]), first, "the tree after that")


run(cluster.log_tails)
