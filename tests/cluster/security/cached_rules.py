"""cached_rules.py -- compiled rules and reviewed watches outlast only changes of other users.

Method: three secured servers with short logs, and a permissive server, which counts
each check of a forbidden path.
"""
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import (PATIENT, Connection, Server, begin, free_port, make_folder,  # noqa: E402
                      refusal, rule, run, same, wait_for)

begin(120)
USERS = "/tidelock/access/users/"
cluster = Secured(3, "--log-segment-bytes", "262144", "--log-keep-bytes", "1048576", *PATIENT)
root = cluster.root(cluster.leader())
root.call("multi", [["create", path, b""] for path in ("/a", "/b")])


def add_heir(name):
    root.call("create", USERS + name + "_role", b"allow read /a\nallow read /b", parents=True)
    added = root.call("user.add", name)
    root.call("set", USERS + name, b"like %s_role" % name.encode())
    cluster.keys[name] = added["key"]
    cluster.wait_current()
    return "/tidelock/access/keys/%d" % added["number"]


def lagged(client):
    client.call("stat", "/b")
    notes, client.notes = client.notes, []
    return [watch for name, params in notes if name == "lagged" for watch in params[1]]


@rule
def a_watch_is_checked_again_only_if_its_users_rules_change():
    folder, address = make_folder(), "127.0.0.1:%d" % free_port()
    socket = "unix:%s/admin.sock" % folder
    Server("--id", "1", "--data", folder, "--client", address, "--admin", "off",
           "--tls", os.path.join(cluster.folder, "server.pem"), "--cluster", "prod",
           "--access", "permissive").wait_serving(socket)
    with Connection(socket) as admin, Connection(socket, hello=False) as ann:
        def checks():
            ann.call("stat", "/")
            return sum(row["count"] for row in admin.call("user.refused")["refused"]
                       if row["path"] == "/a")

        ann.call("hello", 1, key=admin.call("user.add", "ann")["key"])
        ann.call("watch", "/a", 1)
        before = checks()
        admin.call("user.add", "bob")
        same(checks(), before)
        admin.call("set", USERS + "ann", b"allow read /b")
        same(checks(), before + 1)


@rule
def a_watch_ends_when_a_role_loses_the_permission():
    add_heir("ann")
    with cluster.connect("ann", cluster.leader()) as ann:
        ann.call("watch", "/a", 1)
        ann.call("watch", "/b", 2)
        ann.call("watch", "/b", 3, recursive=True)
        root.call("user.add", "other")
        same(lagged(ann), [])
        root.call("set", USERS + "ann_role", b"allow read /b")
        same(lagged(ann), [1, 3])


@rule
def a_new_user_ends_only_the_recursive_watches_of_rules_that_depend_on_all_users():
    add_heir("web")
    root.call("user.allow", "web_role", "own ${user}_* /a")
    with cluster.connect("web", cluster.leader()) as web:
        web.call("watch", "/b", 1)
        web.call("watch", "/b", 2, recursive=True)
        root.call("user.add", "unrelated")
        same(lagged(web), [2])


@rule
def a_snapshot_brings_the_changes_of_roles_and_keys():
    behind = (cluster.leader() + 1) % 3
    server = cluster.servers[behind]
    add_heir("bob")
    key = add_heir("eve")
    with cluster.connect("bob", behind) as bob, cluster.connect("eve", behind) as eve:
        same([refusal(client, "get", "/a") for client in (bob, eve)], ["ok", "ok"])
    os.kill(server.pid, signal.SIGSTOP)
    try:
        for i in range(120):
            root.call("create", "/b/%d" % i, bytes(500000))
            if i == 80:  # the earlier writes may still reach the server through its socket
                root.call("set", USERS + "bob_role", b"allow read /b")
                root.call("delete", key)
    finally:
        os.kill(server.pid, signal.SIGCONT)
    wait_for(lambda: "installed a peer's snapshot" in server.text(), "a snapshot is installed")
    cluster.wait_current()
    with cluster.connect("bob", behind) as bob:
        same([refusal(bob, "get", path) for path in ("/a", "/b")], ["not_permitted", "ok"])
    with Connection(cluster.socket_of(behind), hello=False) as eve:
        assert refusal(eve, "hello", 1, key=cluster.keys["eve"]) != "ok"


run(cluster.log_tails)
