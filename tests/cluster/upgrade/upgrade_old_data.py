"""upgrade_old_data.py -- the data directories, backups, archives and session files of releases
0.1.0 to 0.5.0 open whole, and are migrated before they are served.

Method: the files that those releases wrote, in tests/upgrade/data.
"""
import os
import random
import shutil
import signal
import struct
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import zk_client as zk  # noqa: E402
from mixed import NEW  # noqa: E402
from old_data import (ZOOKEEPER, OldCluster, check_old_entries_work, contents,  # noqa: E402
                      history_of, token_with_session_file, zookeeper_client)
from tidelock import (TIDELOCK, TIDELOCKD, Connection, Server, Session,  # noqa: E402
                      begin, free_port, rule, run, same, wait_for)

BACKED_UP = ("0.2.0-level-1", "0.2.0-level-2", "0.3.0", "0.4.0", "0.5.0")
seed = int(os.environ.get("SEED", random.randrange(1 << 32)))
print("# SEED=%d" % seed)
random.seed(seed)
begin(400)


def check_acls(cluster, node):
    ann, other = zookeeper_client(cluster, node, b"ann:secret"), zookeeper_client(cluster, node)
    for path in cluster.facts["protected"]:
        write = zk.text(path) + zk.text(b"x") + struct.pack(">i", -1)
        same([other.do(zk.GET, zk.text(path) + b"\0")[0], other.do(zk.SET, write)[0],
              ann.do(zk.SET, write)[0]], [zk.NO_AUTH, zk.NO_AUTH, zk.OK], repr(path))


def check_whole(cluster):
    cluster.leader()
    for node in cluster.nodes:
        same(list(contents(cluster.admin_socket(node))), cluster.facts["contents"], "the tree")
    same({*cluster.levels(), *cluster.levels("level_stored")}, {cluster.facts.get("level", 3)})
    check_acls(cluster, max(cluster.nodes))


def old_session(cluster):
    session = Session(cluster.addresses)
    session.drop()
    session.id, session.secret, session.seq = cluster.facts["session"]
    return session


@rule
def a_data_directory_opens_whole_and_its_sessions_go_on():
    for name in ("0.1.0", *BACKED_UP):
        cluster = OldCluster(name, *ZOOKEEPER)
        cluster.start_all(NEW)
        check_whole(cluster)
        check_old_entries_work(old_session(cluster))
        token = token_with_session_file(NEW, cluster, os.path.join(cluster.dir, "session"))
        assert token > cluster.facts["token"]  # long before the old holder's session would end
        cluster.close()


@rule
def the_migration_survives_sigkill():
    for name in ("0.1.0", "0.2.0-level-2"):
        cluster = OldCluster(name, *ZOOKEEPER)
        for field in ("leader", "level_stored", "level"):
            cluster.start_all(NEW)
            node, goal = random.choice(list(cluster.nodes)), 1 if field == "leader" else 3
            while (cluster.told(node) or {}).get(field, 0) < goal:  # no pause, to hit the middle
                pass
            cluster.close()
        cluster.start_all(NEW)
        check_whole(cluster)
        cluster.close()


@rule
def the_history_of_0_5_0_opens_whole():
    cluster = OldCluster("0.5.0")
    cluster.start_all(NEW)
    cluster.leader()
    with Connection(cluster.admin_socket(1)) as c:
        for path, changes in cluster.facts["history"].items():
            same(history_of(c, path), changes, "the history of " + path)
        created = cluster.facts["history"]["/a"][-1][0]
        same(c.call("history.get", "/a", zxid=created)["data"], b"one", "the first value")
    cluster.close()


def restore(cluster, *flags):
    """Replaces the cluster with one server that is restored from its backup."""
    shutil.rmtree(cluster.data(1))
    cluster.prepare(cluster.dir, 1, cluster.flags)
    done = subprocess.run([TIDELOCKD, "restore", "--from", os.path.join(cluster.dir, "backup"),
                           "--id", "1", "--members", cluster.members, "--data", cluster.data(1),
                           "--client", cluster.addresses[0], "--accept-loss", *flags],
                          capture_output=True)  # the backup's members had other addresses
    same(done.returncode, 0, "exit status of the restore: %r" % done.stderr)
    cluster.start_all(NEW)
    cluster.leader()


def persistent(nodes):
    return {path: node[0] for path, node in nodes.items()
            if path.split("/")[1] in ("box", "q", "c", "conf", "later", "hers", "shut", "large")}


def administer(cluster, *words):
    done = subprocess.run([TIDELOCK, "--servers", cluster.admin_socket(1), *words], text=True,
                          cwd=cluster.dir, capture_output=True, timeout=60)
    same(done.returncode, 0, done.stderr)


@rule
def a_backup_and_its_archive_restore_a_cluster_or_a_subtree_with_its_acls():
    for name in BACKED_UP:
        cluster = OldCluster(name, *ZOOKEEPER)
        expected = persistent(cluster.facts["contents"][0])
        restore(cluster, "--archive", os.path.join(cluster.dir, "archive"))
        same(persistent(contents(cluster.admin_socket(1))[0]), expected, "the restored nodes")
        check_acls(cluster, 1)
        for path in ("/box", "/conf", "/later", "/hers", "/shut"):
            administer(cluster, "delete", path, "--recursive")
            administer(cluster, "backup", "restore", "backup", path, "--archive", "archive",
                       "--yes")
        same(persistent(contents(cluster.admin_socket(1))[0]), expected, "the restored subtrees")
        check_acls(cluster, 1)
        cluster.close()


@rule
def tokens_increase_whether_a_backup_from_before_or_after_the_migration_is_restored():
    cluster, tokens = OldCluster("0.2.0-level-2"), []
    backup = os.path.join(cluster.dir, "backup")
    cluster.start_all(NEW)
    cluster.leader()
    administer(cluster, "backup", "save", "after")
    os.rename(backup, os.path.join(cluster.dir, "before"))
    for name in "after", "before", "after":
        cluster.close()
        shutil.copy(os.path.join(cluster.dir, name), backup)
        restore(cluster)
        granted = Session(cluster.addresses).write("call", "lock.acquire", {"path": "/l"})
        tokens.append(granted["value"]["token"])
    same(tokens, sorted(set(tokens)), "tokens")
    cluster.close()


@rule
def the_data_of_0_1_0_can_be_recovered_before_its_migration():
    cluster = OldCluster("0.1.0")
    subprocess.run([TIDELOCKD, "recover", "--data", cluster.data(1), "--i-lost-the-majority"],
                   check=True, capture_output=True)
    cluster.prepare(cluster.dir, 1, ())
    cluster.start_all(NEW)
    cluster.leader()
    same(persistent(contents(cluster.addresses[0])[0]), persistent(cluster.facts["contents"][0]))
    with Connection(cluster.addresses[0]) as c:
        assert c.hello["level"] == 3 and c.hello["founding"], c.hello
    cluster.close()


@rule
def a_recipe_migration_that_0_2_0_began_is_completed_or_undone_without_losing_a_write():
    for fails, expected in (False, ["two", "x+", "x+", "x+"]), (True, ["one", "x", "x", "x"]):
        cluster = OldCluster("0.2.0-migration")
        cluster.start_all(NEW)
        session = Session(cluster.addresses)
        session.write("set", "/a/1", b"client")
        for path in ["/fail"] * fails + ["/go"]:
            session.write("create", path, b"")
        version = session.write("call", "r.get", None)["value"]
        first, *others = [session.insist("get", "/a/%d" % i)["data"].decode() for i in range(1, 5)]
        same((first, [version] + others), ("client", expected))
        cluster.close()


@rule
def a_directory_and_a_backup_that_crash_0_3_0_heal():
    cluster = OldCluster("0.3.0-crashing")
    for start in (lambda: cluster.start_all(NEW)), (lambda: restore(cluster)):
        start()
        cluster.leader()
        with Connection(cluster.addresses[0], 60) as c:
            wait_for(lambda: not c.call("children", "/app")["children"], "the nodes are gone", 60)
            same(c.call("get", "/kept")["data"], b"value")
            same(c.call("status")["background_skipped"], 0, "the skipped work")
        same(cluster.running.pop(1).end(signal.SIGTERM), 0, "the exit status")


@rule
def a_configuration_of_0_1_0_keeps_its_cluster_and_its_data():
    """That release treated quotes and comments as part of a value."""
    cluster = OldCluster("0.1.0-quoted")
    at, conf = cluster.addresses[0], os.path.join(cluster.dir, "tidelockd.conf")
    os.rename(cluster.data(1), cluster.dir + "/d # ssd")
    lines = ["id = 1", "data = %s/d # ssd" % cluster.dir, 'cluster = "prod"', "client = " + at,
             "members = 1=127.0.0.1:%d" % free_port()]

    def start():
        with open(conf, "w", encoding="utf-8") as out:
            out.write("\n".join(lines) + "\n")
        return Server("--config", conf)

    server = start()
    same(server.process.wait(20), 2, "the status of a start that would begin anew")
    lines[1] = server.text().split("instead, write ")[1].splitlines()[0]
    server = start()
    server.wait_serving(at)
    same(Session([at]).insist("get", "/kept")["data"], b"x")
    server.end()


run()
