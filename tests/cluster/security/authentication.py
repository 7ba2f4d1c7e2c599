"""authentication.py -- users get keys, and a connection's key determines its user.

Method: three servers with TLS. The test's user runs the servers, so it may start on admin.sock.
Clients then connect with valid and invalid keys. At the end, all server files are searched for
every secret that was issued.
"""
import base64
import os
import socket
import ssl
import subprocess
import sys
import time
from typing import List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, Closed, Cluster, Connection, Refused, begin,  # noqa: E402
                      make_folder, refusal, rule, run, same, wait_for)

begin(60)
folder = make_folder()
subprocess.run([TIDELOCK, "cert", "new", "prod"], cwd=folder, check=True, stdout=subprocess.DEVNULL)
CA = os.path.join(folder, "ca.pem")
plain = Cluster(1)
os.environ["TIDELOCK_TLS"] = CA
cluster = Cluster(3, "--tls", os.path.join(folder, "server.pem"), "--access", "permissive",
                  "--election-min-ms", "1500", "--election-max-ms", "2000")
told: List[str] = []


class Named(Connection):
    """A TLS connection that authenticates with a key."""

    def __init__(self, address: str, key: str = "") -> None:
        super().__init__(address, 10, hello=False)
        self.hello = self.call("hello", 1, key=key) if key else self.call("hello", 1)

    def dial(self, address: str, timeout: float) -> socket.socket:
        context = ssl.create_default_context(cafile=CA)
        context.check_hostname = False
        return context.wrap_socket(super().dial(address, timeout))


def admin(node: int = 1) -> Connection:
    """As root on that server's machine."""
    return Connection("unix:" + os.path.join(cluster.dir, "node-%d" % node, "admin.sock"))


def add(name: str, **options: object) -> str:
    with admin() as root:
        key = root.call("user.add", name, **options)["key"]
    told.append(key)
    return str(key)


def greeting(node: int, key: str) -> str:
    """Returns the result of a handshake with this key."""
    try:
        Named(cluster.nodes[node], key).close()
    except Refused as e:
        return str(e.name)
    return "ok"


@rule
def a_new_cluster_accepts_users_without_an_upgrade() -> None:
    with admin() as root:
        same(refusal(root, "user.add", "first"), "ok")
        root.call("user.remove", "first")


@rule
def a_key_opens_every_server() -> None:
    key = add("web", note="a laptop")
    same(key.split(".")[0], "web")
    same([greeting(node, key) for node in cluster.nodes], ["ok"] * 3)


@rule
def a_wrong_key_is_answered_after_a_second_and_ends_the_connection() -> None:
    key = add("web")
    name, number, secret = key.split(".")
    wrong = ("ann.%s.%s" % (number, secret), "%s.1.%s" % (name, secret), "x",
             "%s.%s.%s" % (name, number, ("B" if secret[0] == "A" else "A") + secret[1:]))
    clients = []
    began = time.monotonic()
    for line in wrong:
        client = Named.__new__(Named)
        Connection.__init__(client, cluster.nodes[1], 10, hello=False)
        # A request after the hello must wait, and never run.
        clients.append((client, client.send("hello", 1, key=line),
                        client.send("create", "/never", b"")))
    for client, hello, behind in clients:
        try:
            client.answer(hello)
            raise AssertionError("a wrong key was taken")
        except Refused as e:
            same(e.name, "bad_key")
        assert time.monotonic() - began >= 1, "it was told at once"
        try:
            client.answer(behind)
            raise AssertionError("the connection goes on")
        except Closed:
            pass
    with admin() as root:
        same(refusal(root, "get", "/never"), "no_node")


@rule
def a_key_in_the_clear_is_refused() -> None:
    with Connection(plain.addresses[0], hello=False) as c:
        same(refusal(c, "hello", 1, key=told[0]), "tls_required")


@rule
def an_answer_that_was_lost_costs_no_key() -> None:
    with admin(1) as one, admin(2) as two:
        session = one.call("session.open")
        first = one.call("user.add", "job", session=session["id"], seq=1)
        two.call("session.attach", session["id"], session["secret"])
        second = two.call("user.add", "job", session=session["id"], seq=1)
    told.extend([first["key"], second["key"]])
    same(first["number"], second["number"])
    same([greeting(3, first["key"]), greeting(3, second["key"])], ["ok", "ok"])


@rule
def a_session_is_for_the_name_that_opened_it() -> None:
    web, further, ann = add("web"), add("web"), add("ann")
    with Named(cluster.nodes[1], web) as owner, Named(cluster.nodes[2], ann) as other, \
            Named(cluster.nodes[2], further) as same_user:
        session = owner.call("session.open")
        same(refusal(other, "session.attach", session["id"], session["secret"]), "not_permitted")
        same(refusal(same_user, "session.attach", session["id"], session["secret"]), "ok")


@rule
def a_deleted_key_ends_its_connections_and_no_other() -> None:
    gone, stays = add("web"), add("web")
    with Named(cluster.nodes[2], gone) as deleted, Named(cluster.nodes[2], stays) as kept:
        with admin(3) as root:
            root.call("user.remove", "web", key=int(gone.split(".")[1]))

        def ended() -> bool:
            try:
                deleted.call("ping")
            except Closed:
                return True
            return False
        wait_for(ended, "the connection ends")
        kept.call("ping")
    same(greeting(2, gone), "bad_key")
    wait_for(lambda: greeting(1, gone) == "bad_key", "server 1 has applied the removal")


@rule
def a_list_tells_all_but_secrets() -> None:
    with admin() as root:
        users = {u["name"]: u for u in root.call("user.list")["users"]}
        one = root.call("user.list", user="ann")["users"]
    same(sorted(users), ["ann", "job", "web"])
    same([u["name"] for u in one], ["ann"])
    notes = [k.get("note") for k in users["web"]["keys"]]
    assert "a laptop" in notes, notes
    same(len(users["job"]["keys"]), 1)


@rule
def a_closed_server_lets_root_in_and_strangers_do_nothing() -> None:
    closed = Cluster(1, "--tls", os.path.join(folder, "server.pem"), "--access", "closed")
    socket_of_root = "unix:" + os.path.join(closed.dir, "node-1", "admin.sock")
    with Named(closed.addresses[0]) as stranger, Connection(socket_of_root) as root:
        same(refusal(stranger, "create", "/a", b""), "not_permitted")
        ann = root.call("user.add", "ann", admin=True)["key"]
        web = root.call("user.add", "web")["key"]
        root.call("create", "/a", b"")
        with Named(closed.addresses[0], ann) as one, Named(closed.addresses[0], web) as other:
            same(refusal(one, "set", "/a", b"ann"), "ok")
            same(refusal(other, "set", "/a", b"web"), "not_permitted")
            same(refusal(other, "user.add", "eve"), "not_permitted")
            same(refusal(other, "get", "/a"), "not_permitted")
            told = root.call("user.refused")["refused"]
            rows = {(r["user"], r["do"], r["path"]): r for r in told}
            write = rows["web", "write", "/a"]
            same((write["count"], write["needs"]), (1, "allow write /a"))
            assert abs(write["time_ms"] / 1000 - time.time()) < 30, "it was another day"
            assert ("web", "read", "/a") in rows, rows
        for method, args in (("create", ("/b", b"")), ("get", ("/a",)), ("session.open", ()),
                             ("user.list", ()), ("user.add", ("eve",)), ("call", ("x.y", None))):
            same(refusal(stranger, method, *args), "not_permitted", method)


@rule
def no_secret_stands_in_anything_that_was_written() -> None:
    wanted = []
    for key in told:
        secret = key.split(".")[2]
        raw = base64.urlsafe_b64decode(secret + "=")
        wanted += [secret.encode(), raw, raw.hex().encode(), raw.hex().upper().encode()]
    files = [os.path.join(at, name) for at, _, names in os.walk(cluster.dir) for name in names]
    assert len(files) > 10
    for path in files:
        if not os.path.isfile(path):
            continue
        with open(path, "rb") as file:
            data = file.read().rstrip(b"\0")  # strips a log's preallocated space
        assert not any(secret in data for secret in wanted), "a secret stands in " + path


run(cluster.log_tails)
