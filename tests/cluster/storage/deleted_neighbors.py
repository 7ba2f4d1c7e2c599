"""deleted_neighbors.py -- every kind of read and walk is complete behind many large deleted nodes.

Method: passing the deleted nodes takes several slices of a seek (core/kv/pause.h). The server is
restarted before each request, so that it does not remember them.
"""
import json
import os
import signal
import struct
import sys
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import zk_client as zk  # noqa: E402
from tidelock import (Connection, Server, begin, free_port, make_folder, rule, run,  # noqa: E402
                      same, wait_for)
from watcher import Map, Watcher  # noqa: E402

DELETED, MULTI_READ, COUNT = 200, 22, 104
NAMES = ["a", "z"]
PATHS = ["/d", "/d/a", "/d/z"]
RECIPE = b"return { list = function(tx) return tx:children('/d') end }"

begin(120)
address, zookeeper, admin = ("127.0.0.1:%d" % free_port() for _ in range(3))
FLAGS = ["--dev", "--client", address, "--zookeeper", zookeeper, "--admin", admin,
         "--data", make_folder() + "/data"]
servers = [Server(*FLAGS)]


def restart(signo=signal.SIGKILL):
    servers.pop().end(signo)
    servers.append(Server(*FLAGS))
    servers[0].wait_serving(address)


def ask(method, *args, **options):
    restart()
    with Connection(address) as c:
        return c.call(method, *args, **options)


def ask_zookeeper(kind, body):
    restart()
    error, reply = zk.Client([zookeeper]).do(kind, body)
    same(error, zk.OK)
    return reply


@rule
def the_nodes_are_deleted_after_they_have_reached_the_disk():
    servers[0].wait_serving(address)
    with Connection(address) as c:
        c.call("create", "/tidelock/recipes/r", RECIPE, parents=True)
        for name in NAMES:
            c.call("create", "/d/" + name, b"", parents=True)
        for i in range(DELETED):
            c.call("create", "/d/m%03d" % i, bytes(1000000))
    restart(signal.SIGTERM)
    with Connection(address) as c:
        for i in range(DELETED):
            c.call("delete", "/d/m%03d" % i)
        same(c.call("children", "/d")["children"], NAMES)
    restart(signal.SIGTERM)


@rule
def listings_and_recipes_see_all_children():
    same(ask("children", "/d")["children"], NAMES)
    same([node["path"] for node in ask("tree", "/d")["nodes"]], PATHS)
    same(ask("query", "r.list", {})["value"], NAMES)
    same(ask("call", "r.list", {})["value"], NAMES)


@rule
def a_snapshot_has_all_nodes():
    restart()
    with Watcher(address) as w:
        w.call("watch", "/d", 1, recursive=True, snapshot=True, value=True)
        found = Map(w, 1)
        while found.follow() is None:
            w.receive()
    same(sorted(found.nodes), PATHS)


@rule
def zookeeper_clients_see_all_children():
    names = struct.pack(">i", 2) + zk.text(b"a") + zk.text(b"z")
    end = struct.pack(">i?i", -1, True, -1)
    same(ask_zookeeper(zk.CHILDREN, zk.seen("/d")), names)
    same(ask_zookeeper(COUNT, zk.text(b"/d")), struct.pack(">i", 2))
    listing = struct.pack(">i?i", zk.CHILDREN, False, -1) + zk.seen("/d")
    same(ask_zookeeper(MULTI_READ, listing * 2 + end),
         (struct.pack(">i?i", zk.CHILDREN, False, 0) + names) * 2 + end)


@rule
def the_admin_page_lists_all_children_or_says_that_it_does_not():
    def is_complete():
        with urllib.request.urlopen("http://%s/api/tree?path=/d" % admin, timeout=10) as response:
            page = json.load(response)
        is_whole = "truncated" not in page and "next" not in page
        if is_whole:
            same([child["name"] for child in page["list"]], NAMES)
        return is_whole
    restart()
    wait_for(is_complete, "the page is complete")


@rule
def a_subtree_is_copied_and_deleted_whole():
    ask("copy", "/d", "/e")
    ask("delete_tree", "/d")
    same([node["path"] for node in ask("tree", "/e")["nodes"]], ["/e", "/e/a", "/e/z"])
    assert "d" not in ask("children", "/")["children"]


run()
