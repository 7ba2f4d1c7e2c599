"""zookeeper_users.py -- a certificate makes a ZooKeeper client a user, whom ACLs can name.

Method: one server with `access = closed`, and certificates that openssl issues from its CA.
"""
import os
import select
import socket
import ssl
import struct
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import begin, rule, run, same, wait_for  # noqa: E402
import zk_client as zk  # noqa: E402

begin(90)
GET_ACL, ADD_WATCH, WHO_AM_I, ALL, RECURSIVE = 6, 106, 107, 31, 1
CHECK_WATCHES, PERSISTENT, DATA_WATCH = 17, 0, 2
cluster = Secured(1)
root = cluster.root()
HOST, PORT = cluster.zookeeper[0].split(":")
os.chdir(cluster.folder)
with open("empty.cnf", "w", encoding="utf-8") as config:
    config.write("[req]\ndistinguished_name=dn\n[dn]\n")


def tls_with(*files):
    tls = ssl.create_default_context(cafile="ca.pem")
    tls.check_hostname = False
    tls.load_cert_chain(*files)
    return tls


def add_user(name):
    """Returns the TLS settings of the user's clients."""
    subprocess.run(["openssl", "req", "-config", "empty.cnf", "-x509", "-newkey", "ed25519",
                    "-nodes", "-subj", "/CN=" + name, "-keyout", name + ".key", "-out",
                    name + ".crt", "-CA", "ca.pem", "-CAkey", "ca.key", "-addext",
                    "subjectAltName=URI:spiffe://prod/" + name], check=True, capture_output=True)
    root.call("user.add", name, cert="spiffe://prod/" + name)
    return tls_with(name + ".crt", name + ".key")


def pack(*values):
    return b"".join(struct.pack(">i", v) if isinstance(v, int) else zk.text(v.encode())
                    for v in values)


def first_bytes(message, tls=None):
    """What the server sends in response to the first message of a connection."""
    connection = socket.create_connection((HOST, int(PORT)), 20)
    with tls.wrap_socket(connection) if tls else connection as stream:
        stream.sendall(message)
        return stream.recv(4096)


USERS = {"ann": add_user("ann"), "bob": add_user("bob"), "server": tls_with("server.pem")}
root.call("create", "/apps", b"")
for user in ("ann", "bob"):
    root.call("user.allow", user, "read,write,create,delete /apps")
ann, bob, server = (zk.Client(cluster.zookeeper[:], 30000, tls) for tls in USERS.values())


@rule
def who_am_i_names_the_user():
    same(ann.do(WHO_AM_I), (zk.OK, pack(2, "ip", "127.0.0.1", "x509", "ann")))


@rule
def an_entry_for_a_user_admits_that_user_and_the_servers_certificate():
    for scheme, name in (("x509", "ann"), ("sasl", "ann"), ("auth", "")):
        path = "/apps/" + scheme
        same(ann.do(zk.CREATE, pack(path, "", 1, ALL, scheme, name, 0))[0], zk.OK)
        same([client.do(zk.GET, zk.seen(path))[0] for client in (ann, bob, server)],
             [zk.OK, zk.NO_AUTH, zk.OK], scheme)
    same(ann.do(GET_ACL, pack("/apps/auth"))[1][:-68], pack(1, ALL, "x509", "ann"))


@rule
def a_path_outside_the_rules_is_denied_before_it_is_validated():
    for path, error in (("/other/.", zk.NO_AUTH), ("/apps/missing/.", zk.NO_NODE), ("/apps/.", -8)):
        same(bob.do(zk.CREATE, zk.create(path))[0], error, path)
    same(bob.do(zk.GET, zk.seen("/zookeeper/config"))[0], zk.OK)


@rule
def a_user_gets_only_the_commands_that_report_the_state_of_the_port():
    for word, answer in ((b"ruok", b"imok"), (b"isro", b"rw"),
                         (b"wchs", b"wchs needs the permission `monitor` on /\n")):
        same(first_bytes(word, USERS["ann"]), answer)
    assert b"connections watching" in first_bytes(b"wchs", USERS["server"])


@rule
def rejected_clients_are_logged_once_for_each_reason():
    hello = zk.text(struct.pack(">iqiq", 0, 0, 30000, 0) + zk.text(bytes(16)))
    for tls, line in ((None, "a ZooKeeper client without TLS was refused"),
                      (cluster.tls, "the client's certificate is missing")):
        assert line not in cluster.servers[0].text()
        started = time.monotonic()
        for _ in range(3):
            same(first_bytes(hello, tls), b"")
        wait_for(lambda line=line: line in cluster.servers[0].text(), "the log line")
        assert cluster.servers[0].text().count(line) <= 1 + (time.monotonic() - started) // 10


def children_of(client, path):
    """The error of a listing, and the number of names if it has none."""
    error, body = client.do(zk.CHILDREN, zk.seen(path))
    return error, struct.unpack_from(">i", body)[0] if body else None


@rule
def a_denied_child_is_missing_from_listings_also_at_the_root():
    for path in ("/apps/some", "/apps/some/a", "/apps/some/b", "/apps/some/c", "/private"):
        root.call("create", path, b"")
    root.call("user.allow", "bob", "read /")
    for path in ("/apps/some/b", "/private", "/zookeeper"):
        root.call("user.deny", "bob", "read " + path)
    same(bob.do(zk.CHILDREN, zk.seen("/apps/some")), (zk.OK, pack(2, "a", "c")))
    error, body = bob.do(zk.CHILDREN, zk.seen("/"))
    same((error, [pack(name) in body for name in ("apps", "private", "zookeeper")]),
         (zk.OK, [True, False, True]))


@rule
def losing_the_permission_denies_a_cached_listing_but_keeps_the_connection():
    for client in (ann, bob):
        client.sock.settimeout(30)
    root.call("create", "/apps/many", b"")
    for first in range(0, 2100, 700):
        root.call("multi", [["create", "/apps/many/%d" % (first + i), b""] for i in range(700)])
    same(children_of(ann, "/apps/many"), (zk.OK, 2100))
    root.call("user.deny", "ann", "read /apps/many")
    root.call("create", "/apps/many/new", b"")
    same(children_of(bob, "/apps/many"), (zk.OK, 2101))
    same(children_of(ann, "/apps/many"), (zk.NO_AUTH, None))


@rule
def losing_the_permission_for_a_watched_node_ends_the_connection():
    client = zk.Client(cluster.zookeeper[:], 30000, USERS["ann"])
    client.sock.settimeout(30)
    client.get("/apps/some/a", watch=True)
    root.call("user.deny", "ann", "read /apps/some/a")
    same(client.sock.recv(1), b"")


@rule
def adding_a_user_does_not_close_a_connection_with_a_recursive_watch():
    """The server checks connections in order, so it has checked `kept` when it closes `lost`."""
    root.call("create", "/apps/tree", b"")
    kept, lost = (zk.Client(cluster.zookeeper[:], 30000, USERS[name]) for name in ("bob", "ann"))
    same(kept.do(ADD_WATCH, pack("/apps/tree", RECURSIVE))[0], zk.OK)
    lost.sock.settimeout(30)
    lost.get("/apps/tree", watch=True)
    root.call("user.add", "carol")
    root.call("user.deny", "ann", "read /apps/tree")
    same(lost.sock.recv(1), b"")
    root.call("set", "/apps/tree", b"new")
    same(kept.get("/apps/tree"), b"new")
    same([path for _, path in kept.events], ["/apps/tree"])


@rule
def events_that_a_watcher_may_not_see_never_count_as_unread():
    root.call("create", "/apps/mixed/secret", b"", parents=True)
    root.call("user.deny", "bob", "read /apps/mixed/secret")
    client = zk.Client(cluster.zookeeper[:], 30000, USERS["bob"])
    client.sock.settimeout(30)
    same(client.do(ADD_WATCH, pack("/apps/mixed", RECURSIVE))[0], zk.OK)
    for first in range(0, 20000, 1000):
        root.call("multi", [["create", "/apps/mixed/secret/%d" % (first + i), b""]
                            for i in range(1000)])
    root.call("set", "/apps/mixed", b"new")
    same(client.get("/apps/mixed"), b"new")
    same([path for _, path in client.events], ["/apps/mixed"])


@rule
def a_watch_does_not_reveal_changes_of_a_denied_node():
    root.call("create", "/denied", b"")
    root.call("user.deny", "bob", "read /denied")
    client = zk.Client(cluster.zookeeper[:], 30000, USERS["bob"])
    client.sock.settimeout(30)
    same(client.do(ADD_WATCH, pack("/denied", PERSISTENT))[0], zk.OK)
    same(client.do(zk.SET_WATCHES, bytes(8) + pack(1, "/denied", 0, 0))[0], zk.OK)
    before = client.do(CHECK_WATCHES, pack("/denied", DATA_WATCH))
    root.call("set", "/denied", b"new")
    same(client.do(CHECK_WATCHES, pack("/denied", DATA_WATCH)), before)
    same((before[0], client.events), (zk.OK, []))


@rule
def a_denied_node_does_not_use_up_a_native_watch():
    root.call("create", "/apps/once/secret", b"", parents=True)
    cluster.add_user("dave", "read /apps/once")
    root.call("user.deny", "dave", "read /apps/once/secret")
    client = cluster.connect("dave")
    client.call("watch", "/apps/once", 1, recursive=True, once=True)
    root.call("set", "/apps/once/secret", b"new")
    root.call("multi", [["set", "/apps/once/secret", b""], ["set", "/apps/once", b""]])
    client.call("get", "/apps/once")
    same([(kind, args[1]) for kind, args in client.notes if kind != "progress"],
         [("events", [[1, "changed", "/apps/once"]])])


@rule
def each_event_is_checked_for_each_user():
    paths = ["/apps/split/ann", "/apps/split/bob"]
    root.call("create", "/apps/split", b"")
    root.call("user.deny", "ann", "read " + paths[1])
    root.call("user.deny", "bob", "read " + paths[0])
    names = ["ann", "ann", "bob", "ann"]
    clients = [zk.Client(cluster.zookeeper[:], 30000, USERS[name]) for name in names]
    for client in clients:
        client.sock.settimeout(30)
        same(client.do(ADD_WATCH, pack("/apps/split", RECURSIVE))[0], zk.OK)
    root.call("multi", [["create", path, b""] for path in paths])
    for path in paths:
        root.call("set", path, b"new")
    for name, client in zip(names, clients):
        client.get("/apps/split")
        same([path for _, path in client.events], ["/apps/split/" + name] * 2)


@rule
def the_socket_stays_readable_until_the_last_message_as_kazoo_needs():
    paths = ["/apps/burst%d" % i for i in range(5)]
    client = zk.Client(cluster.zookeeper[:], 30000, USERS["server"])
    for path in paths:
        same(client.do(zk.EXISTS, zk.seen(path, True))[0], zk.NO_NODE)
    root.call("multi", [["create", path, b""] for path in paths])
    for path in paths:
        assert select.select([client.sock], [], [], 10)[0], "nothing to read for " + path
        assert client.frame().endswith(path.encode())


run(cluster.log_tails)
