"""tls_clients.py -- clients connect to the servers of their CA, and each error names the remedy.

Method: three servers with TLS and one without. The clients are the command line, the Lua module, a
joining server, and raw sockets that send invalid data.
"""
import os
import random
import socket
import ssl
import subprocess
import sys
import threading
import time
from typing import Dict, List, Optional

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, Cluster, Connection, Refused, Server, begin,  # noqa: E402
                      free_port, make_folder, rule, run, same, wait_for)

begin(60)
folder = make_folder()


def make(name: str) -> str:
    """The folder of a new cluster's files."""
    where = os.path.join(folder, name)
    os.mkdir(where)
    subprocess.run([TIDELOCK, "cert", "new", name], cwd=where, check=True,
                   stdout=subprocess.DEVNULL)
    return where


prod, other = make("prod"), make("other")
SERVER, CA = os.path.join(prod, "server.pem"), os.path.join(prod, "ca.pem")
plain = Cluster(1)
os.environ["TIDELOCK_TLS"] = CA
# Long election timeouts keep a busy machine from causing a leader change.
cluster = Cluster(3, "--tls", SERVER, "--access", "open",
                  "--election-min-ms", "1500", "--election-max-ms", "2000")


class Sealed(Connection):
    """A TLS connection through Python's own ssl module."""

    def dial(self, address: str, timeout: float) -> socket.socket:
        context = ssl.create_default_context(cafile=CA)
        context.check_hostname = False
        return context.wrap_socket(super().dial(address, timeout))


def ask(servers: str, *args: str, tls: Optional[str] = CA) -> subprocess.CompletedProcess[str]:
    env: Dict[str, str] = dict(os.environ, TIDELOCK_SERVERS=servers, TIDELOCK_TLS=tls or "")
    return subprocess.run([TIDELOCK, *args], env=env, capture_output=True, text=True, timeout=30,
                          check=False)


def fails(servers: str, tls: Optional[str], text: str) -> None:
    done = ask(servers, "get", "/", "--timeout", "3s", tls=tls)
    assert done.returncode != 0 and text in done.stderr, done.stderr


@rule
def the_command_line_needs_the_ca_alone() -> None:
    same(ask(cluster.servers, "create", "/a", "x").stderr, "", "what it complains of")
    same(ask(cluster.servers, "get", "/a").stdout, "x", "the node")


@rule
def close_notify_is_answered() -> None:
    with Sealed(cluster.addresses[0]) as c:
        c.call("ping")
        assert isinstance(c.socket, ssl.SSLSocket)
        same(c.socket.unwrap().recv(1), b"", "what follows the server's close_notify")


@rule
def each_thing_that_does_not_fit_is_named() -> None:
    fails(cluster.servers, None, "tls_required: this server accepts only TLS connections")
    fails(cluster.servers, None, "--access FILE")
    fails(cluster.servers, os.path.join(other, "ca.pem"), "was issued by an untrusted CA")
    fails(cluster.servers, os.path.join(folder, "nothing.pem"), "No such file")
    fails(plain.servers, CA, "does not use TLS")


@rule
def a_program_has_it_as_an_option() -> None:
    text = """local tidelock <const> = require "tidelock"
    local c <close> = assert(tidelock.connect { servers = arg[1], tls = arg[2], session = true })
    assert(c:create("/from-lua", "x"))"""
    done = subprocess.run(["lua5.4", "-", cluster.servers, CA], input=text, text=True,
                          env={"LUA_CPATH": os.environ["TIDELOCK_BUILD"] + "/lua/?.so",
                               "PATH": os.environ["PATH"]}, capture_output=True, timeout=20,
                          check=False)
    same((done.returncode, done.stderr), (0, ""), "the program")


@rule
def who_speaks_plainly_is_told_so_and_gets_nothing_done() -> None:
    with Connection(cluster.addresses[0], hello=False) as c:
        for method in ("hello", "status", "get"):
            try:
                c.call(method, *{"hello": [1], "get": ["/"]}.get(method, []))
                raise AssertionError(method + " was answered")
            except Refused as e:
                same(e.name, "tls_required" if method == "hello" else "no_hello", method)


@rule
def whatever_comes_before_within_or_behind_a_handshake_costs_one_connection() -> None:
    draw = random.Random(7)
    context = ssl.create_default_context(cafile=CA)
    context.check_hostname = False
    with Sealed(cluster.addresses[0]) as witness:
        boot = witness.call("status")["boot"]
        for _ in range(60):
            hello, answer = ssl.MemoryBIO(), ssl.MemoryBIO()
            seal = context.wrap_bio(answer, hello)
            try:
                seal.do_handshake()
            except ssl.SSLWantReadError:
                pass
            data = bytearray(hello.read())
            for _ in range(draw.randrange(3)):
                data[draw.randrange(len(data))] = draw.randrange(256)
            data = data[:draw.randrange(1, len(data) + 1)] + draw.randbytes(draw.randrange(400))
            with socket.create_connection(host_of(cluster.addresses[0]), 5) as s:
                s.sendall(data)
        same(witness.call("status")["boot"], boot, "the server's start")


def host_of(address: str) -> tuple[str, int]:
    host, port = address.rsplit(":", 1)
    return host, int(port)


@rule
def a_herd_of_handshakes_makes_no_new_leader_and_leaves_others_their_turn() -> None:
    leader = cluster.nodes[cluster.leader()]
    stopping = threading.Event()
    came: List[int] = []

    def come() -> None:
        while not stopping.is_set():
            try:
                Sealed(leader, timeout=10).close()
                came.append(1)
            except Exception:  # pylint: disable=broad-except
                pass

    with Sealed(leader) as reader:
        round_before = reader.call("status")["round"]
        herd = [threading.Thread(target=come, daemon=True) for _ in range(30)]
        for t in herd:
            t.start()
        longest, until = 0.0, time.monotonic() + 2
        while time.monotonic() < until or len(came) < 30:
            begun = time.monotonic()
            reader.call("get", "/a")
            longest = max(longest, time.monotonic() - begun)
        stopping.set()
        print("# %d handshakes, the longest read took %d ms" % (len(came), longest * 1000))
        same(reader.call("status")["round"], round_before, "the round")
    for t in herd:
        t.join()


def join(tls: str) -> Server:
    return Server("--data", os.path.join(make_folder(), "data"), "--join", cluster.servers,
                  "--peer", "127.0.0.1:%d" % free_port(), "--tls", tls, "--access", "open",
                  "--client", "127.0.0.1:%d" % free_port())


@rule
def only_who_shows_the_servers_certificate_becomes_a_server() -> None:
    with Sealed(cluster.addresses[0]) as c:
        try:
            c.call("member.join", "127.0.0.1:1", "127.0.0.1:2", 7)
            raise AssertionError("a client has joined")
        except Refused as e:
            same(e.name, "not_permitted", "the refusal")
    server = join(SERVER)
    wait_for(lambda: "listening" in server.text(), "it has joined")
    same(len(Sealed(cluster.addresses[0]).call("member.list")["members"]), 4, "the members")


@rule
def no_key_stands_anywhere_but_in_its_file() -> None:
    with open(SERVER, "rb") as file:
        secret = file.read().splitlines()[1]  # a line of the key, which comes first
    for where, _, names in os.walk(cluster.dir):
        for name in filter(lambda n: not n.endswith(".sock"), names):
            with open(os.path.join(where, name), "rb") as file:
                assert secret not in file.read(), name
    for node in cluster.status():
        with open("/proc/%d/cmdline" % node["pid"], "rb") as file:
            assert secret not in file.read(), node


run(cluster.log_tails)
