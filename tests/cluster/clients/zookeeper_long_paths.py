"""zookeeper_long_paths.py -- nodes whose paths are longer than native clients can create.

Method: a ZooKeeper client creates them on a follower of three servers. The rules then use them
through both ports, with quotas, triggers and watches, and across kills, a snapshot and a backup.
"""
import os
import re
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import cli  # noqa: E402
from tidelock import (TIDELOCKD, Cluster, Connection, Server, begin, free_port,  # noqa: E402
                      make_folder, refusal, rule, run, same, wait_for)
import zk_client as zk  # noqa: E402

begin(180)
BAD_ARGUMENTS, NODE_DELETED = -8, 2
cluster = Cluster(3, "--zookeeper", "127.0.0.1:0", "--election-min-ms", "1500",
                  "--election-max-ms", "3000")
os.environ["TIDELOCK_SERVERS"] = cluster.servers


def zookeeper_client():
    with open("%s/node-%d.log" % (cluster.dir, cluster.follower()), encoding="utf-8") as log:
        return zk.Client(re.findall(r" zookeeper=(\S+)", log.read())[-1:], 40000)


def path_of(parent, length, letter="n"):
    return (parent + "/").ljust(length, letter)


def create(path, flags=0, by=None):
    return (by or client).do(zk.CREATE, zk.create(path, b"x", flags))[0]


client, native = zookeeper_client(), cluster.connect(cluster.follower(), 30)
LONGEST = path_of("/kept", 4096)


@rule
def the_zookeeper_port_creates_paths_up_to_the_limit():
    same([create("/kept"), create("/limit")], [zk.OK] * 2)
    same([create(path_of("/limit", n)) for n in (1025, 4095, 4096, 4097)],
         [zk.OK, zk.OK, zk.OK, BAD_ARGUMENTS])
    same([create(path_of("/limit", n, "s"), zk.SEQUENTIAL) for n in (4086, 4087)],
         [zk.OK, BAD_ARGUMENTS])
    same(create(path_of("/missing", 2000)), zk.NO_NODE)
    same(create(LONGEST), zk.OK)
    same(create(LONGEST), zk.NODE_EXISTS)
    same(client.get(LONGEST), b"x")


@rule
def native_clients_use_existing_nodes_but_create_none():
    there, absent = path_of("/limit", 1025), path_of("/limit", 1026)
    native.call("set", there, b"y")
    same(native.call("get", there)["data"], b"y")
    first = native.call("children", "/limit", limit=2)["children"]
    same(len(native.call("children", "/limit", after=first[-1])["children"]), 2)
    for request in (("create", absent, b""), ("get", absent), ("set", absent, b""),
                    ("delete", absent), ("multi", [["get", absent]]),
                    ("create", there + "/child", b""), ("copy", "/limit", "/other")):
        same(refusal(native, *request), "too_large", request[0])
    native.call("delete", there)
    same(native.call("delete_tree", "/limit")["deleted"], 4)


@rule
def quotas_triggers_and_watches_see_the_whole_path():
    recipe = os.path.join(make_folder(), "lengths.lua")
    with open(recipe, "w", encoding="utf-8") as file:
        file.write('return { on = { { path = "/seen/*", react = "_note" } },\n'
                   '  _note = function(tx, event) tx:set("/length", tostring(#event.path)) end }')
    same([create("/seen"), create("/length")], [zk.OK] * 2)
    for words in ("recipe", "put", recipe), ("quota", "/seen", "--nodes", "2"):
        status, _, err = cli(*words)
        same(status, 0, err)
    path, owner = path_of("/seen", 4096), zookeeper_client()
    native.call("watch", "/seen", 1, recursive=True)
    same(create(path, zk.EPHEMERAL, owner), zk.OK)
    same(create(path_of("/seen", 4095)), zk.QUOTA_EXCEEDED)
    same(native.call("get", "/length")["data"], b"4096")
    assert path in str(native.notes), "the native watch reports it"
    client.get(path, watch=True)
    owner.do(zk.CLOSE)
    wait_for(lambda: client.do(zk.SYNC, zk.text(b"/")) and client.events, "the node is deleted")
    same(client.events, [(NODE_DELETED, path)])


@rule
def they_survive_a_snapshot_and_kills():
    joined = cluster.add()

    def has_it(node):
        if not (cluster.told(node) or {}).get("leader"):
            return False
        with cluster.connect(node) as connection:
            return refusal(connection, "get", LONGEST) == "ok"
    wait_for(lambda: has_it(joined), "the new server has the node", 60)
    for action in cluster.kill, cluster.restart:
        for node in cluster.nodes:
            action(node)
    wait_for(lambda: all(map(has_it, cluster.nodes)), "every server has the node", 60)


@rule
def they_survive_a_backup():
    folder, address = make_folder(), "127.0.0.1:%d" % free_port()
    status, _, err = cli("backup", "save", folder + "/backup")
    same(status, 0, err)
    flags = ["--id", "1", "--data", folder + "/data", "--client", address]
    subprocess.run([TIDELOCKD, "restore", "--from", folder + "/backup", *flags], check=True,
                   capture_output=True)
    Server(*flags, "--admin", "off").wait_serving(address)
    with Connection(address) as restored:
        same(restored.call("get", LONGEST)["data"], b"x")


run(cluster.log_tails)
