"""long_paths.py -- permissions, exports and list limits for paths of up to 4,096 bytes.

Method: one server with `access = closed`. ZooKeeper clients create the nodes.
"""
import json
import os
import ssl
import struct
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import begin, refusal, rule, run, same  # noqa: E402
import zk_client as zk  # noqa: E402

begin(240)
MULTI_READ, GET_EPHEMERALS, SYSTEM_ERROR, MARSHALLING_ERROR = 22, 103, -1, -5
END = struct.pack(">i?i", -1, True, -1)
cluster = Secured(1)
root = cluster.root()
os.chdir(cluster.folder)


def connect(*files):
    tls = ssl.create_default_context(cafile="ca.pem")
    tls.check_hostname = False
    tls.load_cert_chain(*files)
    client = zk.Client(cluster.zookeeper[:], 120000, tls)
    client.sock.settimeout(120)
    return client


def connect_as_new_user(name):
    with open("empty.cnf", "w", encoding="utf-8") as config:
        config.write("[req]\ndistinguished_name=dn\n[dn]\n")
    subprocess.run(["openssl", "req", "-config", "empty.cnf", "-x509", "-newkey", "ed25519",
                    "-nodes", "-subj", "/CN=" + name, "-keyout", "user.key", "-out", "user.crt",
                    "-CA", "ca.pem", "-CAkey", "ca.key", "-addext",
                    "subjectAltName=URI:spiffe://prod/" + name], check=True, capture_output=True)
    root.call("user.add", name, cert="spiffe://prod/" + name)
    return connect("user.crt", "user.key")


def long(prefix, length=4096):
    return prefix.ljust(length, "n")


def multi(kind, bodies):
    return b"".join(struct.pack(">i?i", kind, False, -1) + body for body in bodies) + END


def exported(path):
    tree = json.loads(cluster.cli("export", "json", path, check=True)[1])
    return tree["nodes"], tree.get("sequences")


server, ann = connect("server.pem"), connect_as_new_user("ann")
for top in "/apps", "/apps/secret", "/other":
    root.call("create", top, b"")


@rule
def permissions_apply_to_long_paths_on_both_ports():
    root.call("user.allow", "ann", "read,write,create,delete /apps")
    root.call("user.deny", "ann", "read,write,create,delete /apps/secret")
    cluster.add_user("bob", "read,write /apps")
    root.call("user.deny", "bob", "read,write /apps/secret")
    with cluster.connect("bob") as bob:
        for parent in "/apps/", "/apps/secret/", "/other/":
            error = zk.OK if parent == "/apps/" else zk.NO_AUTH
            path = long(parent)
            same(ann.do(zk.CREATE, zk.create(path))[0], error, parent)
            server.do(zk.CREATE, zk.create(path))
            same([refusal(bob, "get", path), refusal(bob, "set", path, b"x")],
                 ["not_permitted" if error else "ok"] * 2, parent)
            same(refusal(bob, "delete", path), "not_permitted", parent)
            same(ann.do(zk.GET, zk.seen(path))[0], error, parent)
            same(ann.do(zk.DELETE, zk.at(path))[0], error, parent)
        assert "secret" not in repr(bob.call("tree", "/apps"))


@rule
def an_export_with_long_paths_can_be_imported():
    parent = long("/tree/", 1025)
    for path in "/tree", long("/tree/a"), parent, parent + "/gone", long(parent + "/"), "/tree/z":
        same(server.do(zk.CREATE, zk.create(path, b"data"))[0], zk.OK)
    root.call("delete", parent + "/gone")
    for top in "/tree", parent:
        before = exported(top)
        with open("tree.json", "w", encoding="utf-8") as file:
            file.write(cluster.cli("export", "json", top, check=True)[1])
        root.call("delete_tree", top)
        cluster.cli("import", "json", "tree.json", check=True)
        assert exported(top) == before, "the imported tree differs"
    assert root.call("get", parent)["stat"]["ctime"] > 0


@rule
def importing_a_long_path_needs_admin_and_keeps_the_limit():
    root.call("user.allow", "bob", "create /apps")
    for user, length, error in ("bob", 1024, ""), ("bob", 1025, "admin"), (None, 4097, "too_large"):
        node = {"path": long("/apps/", length), "data": ""}
        with open("one.json", "w", encoding="utf-8") as file:
            json.dump({"path": "/apps", "nodes": [node]}, file)
        status, text = cluster.cli("import", "json", "one.json", user=user)
        assert error in text and (status != 0) == bool(error), text


@rule
def a_list_of_long_names_is_limited_to_32_mib():
    """Each name takes 4,092 bytes in a list of children, and 4,095 with its parent."""
    root.call("create", "/l", b"")

    def create(numbers):
        bodies = [zk.create(long("/l/%d" % i, 4091), b"", zk.EPHEMERAL) for i in numbers]
        same(server.do(zk.MULTI, multi(zk.CREATE, bodies))[0], zk.OK)

    def count(kind, body, at=0):
        error, reply = server.do(kind, body)
        return error or struct.unpack_from(">i", reply, at)[0]

    def counts():
        return [count(GET_EPHEMERALS, zk.text(b"/l")), count(zk.CHILDREN, zk.seen("/l")),
                count(MULTI_READ, multi(zk.CHILDREN, [zk.seen("/l")]), 9)]

    for first in range(0, 8192, 64):
        create(range(first, first + 64))
    create([8192])
    same(counts(), [8193] * 3)
    create([8193])
    same(count(GET_EPHEMERALS, zk.text(b"/l")), SYSTEM_ERROR)
    create(range(8194, 8200))
    same(counts(), [SYSTEM_ERROR, 8200, MARSHALLING_ERROR])  # the headers of a multi count too
    create([8200])  # while the server caches the list
    same(counts(), [SYSTEM_ERROR] * 3)
    root.call("delete", long("/l/0", 4091))
    same(count(zk.CHILDREN, zk.seen("/l")), 8200)


run(cluster.log_tails)
