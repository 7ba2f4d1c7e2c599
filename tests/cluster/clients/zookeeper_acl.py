"""zookeeper_acl.py -- the rules of a closed server hold for ZooKeeper's clients, too.

Method: one server with `access = closed`, and unauthenticated clients, which have the permissions
of the user `anybody`.
"""
import os
import re
import socket
import ssl
import struct
import subprocess
import sys
from typing import List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, Cluster, Connection, begin, make_folder,  # noqa: E402
                      refusal, rule, run, same, wait_for)
import zk_client as zk  # noqa: E402

begin(60)
folder = make_folder()
subprocess.run([TIDELOCK, "cert", "new", "prod"], cwd=folder, check=True, stdout=subprocess.DEVNULL)
os.environ["TIDELOCK_TLS"] = os.path.join(folder, "ca.pem")
cluster = Cluster(1, "--tls", os.path.join(folder, "server.pem"), "--access", "closed",
                  "--zookeeper", "127.0.0.1:0")
root = Connection("unix:" + os.path.join(cluster.dir, "node-1", "admin.sock"))
context = ssl.create_default_context(cafile=os.environ["TIDELOCK_TLS"])
context.check_hostname = False
for path in "/apps", "/apps/web", "/apps/web/secret", "/hidden":
    root.call("create", path, b"x")


with open(os.path.join(cluster.dir, "node-1.log"), encoding="utf-8") as log:
    zookeeper = re.findall(r" zookeeper=(\S+)", log.read())[-1]


def client(patience: float = 20) -> zk.Client:
    """Returns an unauthenticated client."""
    return zk.Client([zookeeper], tls=context, patience=patience)


class Anonymous(Connection):
    """A native client without a name."""

    def dial(self, address: str, timeout: float) -> socket.socket:
        host, port = address.rsplit(":", 1)
        return context.wrap_socket(socket.create_connection((host, int(port)), timeout))


def names(body: bytes) -> List[bytes]:
    """Decodes a list of children."""
    count, at, found = struct.unpack_from(">i", body)[0], 4, []
    for _ in range(count):
        size = struct.unpack_from(">i", body, at)[0]
        found.append(body[at + 4:at + 4 + size])
        at += 4 + size
    return sorted(found)


@rule
def nobody_without_rights_is_served() -> None:
    try:
        client(patience=0.5)  # the server keeps closing its connection
        assert False, "it has a session"
    except zk.Lost:
        pass

    def is_logged() -> bool:
        with open(os.path.join(cluster.dir, "node-1.log"), encoding="utf-8") as file:
            return "tidelock user allow anybody" in file.read()

    wait_for(is_logged, "the log names the remedy")


def word(four: bytes) -> bytes:
    host, port = zookeeper.rsplit(":", 1)
    with socket.create_connection((host, int(port)), 5) as plain:
        with context.wrap_socket(plain) as s:
            s.sendall(four)
            said = b""
            while True:
                part = s.recv(65536)
                if not part:
                    return said
                said += part


@rule
def words_tell_a_stranger_nothing_about_others() -> None:
    same(word(b"ruok"), b"imok")
    for four in b"cons", b"conf", b"mntr", b"stat", b"srvr", b"wchs":
        same(word(four), four + b" needs the permission `monitor` on /\n")


@rule
def a_monitor_gets_the_figures_but_no_paths() -> None:
    root.call("create", "/tidelock/access/users/anybody", b"allow @monitor /\n", {"parents": True})
    assert b"zk_server_state" in word(b"mntr"), word(b"mntr")
    for four in b"dump", b"wchp", b"wchc", b"envi":
        same(word(four), four + b" needs the permission `admin` on /\n")
    root.call("delete", "/tidelock/access/users/anybody")


@rule
def rules_say_what_is_read_written_and_seen() -> None:
    root.call("create", "/tidelock/access/users/anybody",
              b"allow read write /apps\ndeny read /apps/web/secret\n", {"parents": True})
    c = client()
    same(c.get("/apps/web"), b"x")
    for kind in zk.GET, zk.EXISTS, zk.CHILDREN:
        same(c.do(kind, zk.seen("/hidden"))[0], zk.NO_AUTH)
        same(c.do(kind, zk.seen("/none", True))[0], zk.NO_AUTH)
        same(c.do(kind, zk.seen("/apps/web/secret"))[0], zk.NO_AUTH)
    same(names(c.do(zk.CHILDREN, zk.seen("/apps/web"))[1]), [])
    same(names(c.do(zk.CHILDREN, zk.seen("/apps"))[1]), [b"web"])
    same(c.do(zk.SET, zk.text(b"/apps/web") + zk.text(b"y") + b"\xff\xff\xff\xff")[0], zk.OK)
    same(c.do(zk.SET, zk.text(b"/hidden") + zk.text(b"y") + b"\xff\xff\xff\xff")[0], zk.NO_AUTH)
    same(c.do(zk.CREATE, zk.create("/apps/new"))[0], zk.NO_AUTH)
    same(c.do(zk.DELETE, zk.at("/apps/web/secret"))[0], zk.NO_AUTH)
    same(root.call("get", "/hidden")["data"], b"x")


@rule
def a_user_with_few_permissions_resumes_its_session_and_writes() -> None:
    c = client()
    c.connect()
    same(c.do(zk.SET, zk.text(b"/apps/web") + zk.text(b"y") + b"\xff\xff\xff\xff")[0], zk.OK)


@rule
def acls_need_no_permission_on_their_storage() -> None:
    c, any_version = client(), b"\xff\xff\xff\xff"
    read_only = struct.pack(">ii", 1, 1) + zk.text(b"world") + zk.text(b"anyone")
    same([c.do(7, zk.text(path) + read_only + any_version)[0] for path in (b"/hidden", b"/apps")],
         [zk.NO_AUTH, zk.OK], "setACL")
    same(c.do(zk.SET, zk.text(b"/apps") + zk.text(b"y") + any_version)[0], zk.NO_AUTH)


@rule
def only_an_administrator_overrides_acls_through_the_native_port() -> None:
    root.call("set", "/tidelock/access/users/anybody", b"allow read create write delete /\n")
    for op in (["create", "/zookeeper/.super", b"me:hash", {"parents": True}],
               ["create", "/zookeeper/.acl/0000000000", b"", {"parents": True}],
               ["restore", "/apps", {}], ["acl", "/apps"]):
        with Anonymous(cluster.addresses[0]) as anybody:
            anybody.call("get", "/apps")
            same(refusal(anybody, "multi", [op]), "not_permitted", op[1])


@rule
def the_certificate_of_the_servers_may_everything() -> None:
    context.load_cert_chain(os.path.join(folder, "server.pem"))
    same(client().get("/hidden"), b"x")
    assert b"Sessions with Ephemerals" in word(b"dump"), word(b"dump")


run(cluster.log_tails)
