"""upgrade_large_data.py -- format level 4 gives large data its own cell, and no reader notices.

Method: the previous release writes large nodes at level 3. The cluster is upgraded, and the nodes
are changed at both levels, with kill -9 in between. The rules build on each other.
"""
import os
import random
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, released  # noqa: E402
from old_data import OldCluster  # noqa: E402
from tidelock import Connection, Session, begin, rule, run, same, wait_reads  # noqa: E402

begin(300)
SEED = int(os.environ.get("SEED", "1"))
print("# seed", SEED)
rng = random.Random(SEED)
cluster = OldCluster("0.4.0")
cluster.start_all(released())
session = Session(cluster.addresses, 60000, patience=60)
nodes, at_level_3 = {}, {}


def put(path, size):
    data = rng.randbytes(size // 2 + 1).hex()[:size].encode()
    session.write("set" if path in nodes else "create", path, data)
    nodes[path] = data


def delete(path):
    session.write("delete", path)
    del nodes[path]


def check():
    wait_reads(*cluster.addresses)
    cluster.wait_equal()
    for address in cluster.addresses:
        with Connection(address) as c:
            listed = c.call("tree", "/x", data=True)["nodes"]
            assert {n["path"]: n["data"] for n in listed} == nodes, "the listing differs"
            lengths = {n["path"]: n["stat"]["dataLength"] for n in c.call("tree", "/x")["nodes"]}
            same(lengths, {path: len(data) for path, data in nodes.items()}, "lengths")
            for path, data in nodes.items():
                assert c.call("get", path)["data"] == data, path


def tidelock(*words):
    return cluster.succeed(NEW, "--servers", cluster.admin_socket(1), *words)


@rule
def both_releases_store_large_data_alike_until_the_upgrade_is_finished():
    for name in ("", "/kept", "/grown", "/shrunk", "/gone", "/replaced"):
        put("/x" + name, 100 if name == "/grown" else 50000)
    cluster.roll(1, NEW)
    put("/x/replaced", 50000)
    put("/x/mixed", 50000)
    check()
    cluster.roll(2, NEW)
    cluster.roll(3, NEW)
    tidelock("backup", "save", "level-3")


@rule
def changes_at_level_4_survive_a_kill_of_all_servers():
    at_level_3.update(nodes)
    tidelock("upgrade", "finish")
    for path, size in (("/x/new", 4097), ("/x/grown", 50000), ("/x/replaced", 50000),
                       ("/x/shrunk", 60000), ("/x/shrunk", 4096), ("/x/gone", 60000)):
        put(path, size)
    delete("/x/gone")
    for node in cluster.nodes:
        cluster.stop(node, signal.SIGKILL)
    for node in cluster.nodes:
        cluster.start(node, NEW)
    check()
    same(cluster.levels(), [4] * 3, "levels")


@rule
def backups_of_both_levels_are_read_and_compared_by_their_data():
    """/x has only moved its data, because it got a child."""
    tidelock("backup", "save", "level-4")
    tidelock("backup", "verify", "level-4")
    for path, data in nodes.items():
        assert tidelock("backup", "get", "level-4", path) == data.decode(), path
    same(tidelock("backup", "diff", "level-3", "level-4", "/x").splitlines(),
         ["- /x/gone", "~ /x/grown", "+ /x/new", "~ /x/shrunk", "~ /x/replaced"])
    put("/x/grown", 50000)
    session.write("set", "/x/replaced", nodes["/x/replaced"])
    tidelock("backup", "save", "later")
    same(tidelock("backup", "diff", "level-4", "later", "/x"), "~ /x/grown\n")


@rule
def history_has_the_old_data_of_a_changed_and_a_deleted_node():
    old = dict(nodes)
    zxid = str(session.write("create", "/mark", b"")["zxid"])
    put("/x/grown", 10)
    delete("/x/replaced")
    for path in "/x/grown", "/x/replaced":
        assert tidelock("get", path, "--at", zxid) == old[path].decode(), path


@rule
def a_subtree_is_restored_from_a_backup_of_either_level():
    for name in "level-4", "level-3":
        tidelock("backup", "restore", name, "/x", "--mirror", "--yes")
        for path in at_level_3.keys() - {"/x/gone"}:
            assert tidelock("get", path) == tidelock("backup", "get", name, path), path
    nodes.clear()
    nodes.update(at_level_3)
    check()


run(cluster.log_tails)
