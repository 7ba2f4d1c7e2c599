"""chains.py -- a long chain of large nodes on disk is read and deleted completely, although
its walks take several iterations of the event loop (core/tree/walk.h).

Method: one server, which is restarted so that the chain is not in memory.
"""
import os
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (SECURITY, Connection, Server, begin, free_port, make_folder,  # noqa: E402
                      refusal, rule, run, same)
import zk_client as zk  # noqa: E402

begin(180)
LEVELS, COUNT = 200, 104
CHAIN = ["/c" * level for level in range(1, LEVELS + 1)]
SIBLINGS = [CHAIN[LEVELS // 4] + "/z", "/c/z"]
port, address = "127.0.0.1:%d" % free_port(), "127.0.0.1:%d" % free_port()
FLAGS = "--id", "1", "--data", make_folder(), "--client", address, "--admin", "off", \
    "--zookeeper", port

server = Server(*FLAGS)
server.wait_serving(address)
with Connection(address, timeout=60) as c:
    for path in CHAIN + SIBLINGS:
        c.call("create", path, bytes(1000000))
server.end()
server = Server(*FLAGS)
server.wait_serving(address)
c = Connection(address, timeout=60)


@rule
def a_page_after_the_deepest_node_begins_with_the_next_sibling_of_an_ancestor():
    for consistency in "strong", "any":
        paths, page = [CHAIN[-1]], {"more": True}
        while page["more"]:
            page = c.call("tree", "/c", after=paths[-1], consistency=consistency)
            assert page["nodes"] or not page["more"], "an empty page cannot be continued"
            paths += [node["path"] for node in page["nodes"]]
        same(paths[1:], SIBLINGS)


@rule
def a_snapshot_has_each_node_once():
    with Connection(address, timeout=60) as watcher:
        watcher.call("watch", "/c", 1, recursive=True, snapshot=True)
        while not any(kind == "nodes" and not page[3] for kind, page in watcher.notes):
            watcher.call("stat", "/")
        same([node[0] for kind, page in watcher.notes if kind == "nodes" for node in page[2]],
             CHAIN + SIBLINGS)


@rule
def a_zookeeper_count_has_each_node_once():
    tls = SECURITY.context if SECURITY.enabled else None
    same(zk.Client([port], 40000, tls).do(COUNT, zk.text(b"/c")),
         (zk.OK, struct.pack(">i", LEVELS - 1 + len(SIBLINGS))))


@rule
def a_partial_delete_removes_the_chain():
    steps = [c.call("delete_tree", "/c", partly=True)]
    while steps[-1]["more"]:
        steps.append(c.call("delete_tree", "/c", partly=True))
    assert len(steps) > 1, "one step has deleted 200 MB"
    same(sum(step["deleted"] for step in steps), LEVELS + len(SIBLINGS))
    same(refusal(c, "stat", "/c"), "no_node")


run(server.text)
