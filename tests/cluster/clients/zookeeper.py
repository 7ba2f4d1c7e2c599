"""zookeeper.py -- ZooKeeper's clients on three real servers, and a leader that is killed.

Method: clients of tests/lib/zk_client.py, which move to the next server when a connection closes,
like all ZooKeeper libraries. Writers increment a node conditionally on its version, so acknowledged
and applied writes can be compared.
"""
import os
import re
import socket
import ssl
import subprocess
import sys
import threading
from typing import Any, List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (PATIENT, TIDELOCK, Cluster, Server, begin, make_folder, rule,  # noqa: E402
                      run, same, wait_for)
import zk_client as zk  # noqa: E402

WRITERS, STEPS = 4, 20

begin(60)
cluster = Cluster(3, "--zookeeper", "127.0.0.1:0", *PATIENT)


def port_of(of: Cluster, node: int) -> str:
    """Returns the ZooKeeper address that the server logged at its latest start."""
    with open(os.path.join(of.dir, "node-%d.log" % node), encoding="utf-8") as log:
        return re.findall(r" zookeeper=(\S+)", log.read())[-1]


def servers() -> List[str]:
    return [port_of(cluster, node) for node in sorted(cluster.nodes)]


class Writer(threading.Thread):
    """Sets its own node to 1, 2, 3, ..., each time conditional on the previous version."""

    def __init__(self, number: int) -> None:
        super().__init__(daemon=True)
        self.path, self.done, self.failure, self.go_on = "/w%d" % number, 0, "", True
        self.client = zk.Client(servers())
        same(self.client.do(zk.CREATE, zk.create(self.path, flags=zk.EPHEMERAL))[0], zk.OK)
        self.start()

    def step(self) -> None:
        wanted = self.done + 1
        body = zk.text(self.path.encode()) + zk.text(b"%d" % wanted)
        try:
            error = self.client.do(zk.SET, body + self.done.to_bytes(4, "big"))[0]
        except zk.Lost:
            self.client.connect()
            self.client.do(zk.SYNC, zk.text(b"/"))
            data = self.client.get(self.path)
            assert data in (b"%d" % wanted, b"%d" % self.done if self.done else b""), data
            error = zk.OK if data == b"%d" % wanted else zk.BAD_VERSION
            if error != zk.OK:
                return
        assert error == zk.OK, "error %d at %d" % (error, wanted)
        self.done = wanted

    def run(self) -> None:
        try:
            while self.go_on:
                self.step()
        except Exception as why:  # pylint: disable=broad-except
            self.failure = repr(why)


def wait_for_steps(writers: List[Writer]) -> None:
    """Waits until each writer has made progress or failed."""
    before = [w.done for w in writers]
    wait_for(lambda: all(w.failure or w.done >= n + STEPS for w, n in zip(writers, before)),
             "all writers get on", 30)


@rule
def sessions_live_on_and_no_write_is_lost_when_the_leader_is_killed() -> None:
    writers = [Writer(i) for i in range(WRITERS)]
    wait_for_steps(writers)
    leader = cluster.leader()
    cluster.kill(leader)
    wait_for_steps(writers)
    for w in writers:
        w.go_on = False
        w.join(30)
        same(w.failure, "")
    cluster.bring_back(leader)


@rule
def both_kinds_of_clients_see_one_tree() -> None:
    client = zk.Client(servers())
    with cluster.connect(cluster.leader()) as native:
        native.call("create", "/shared", b"native")
        client.do(zk.SYNC, zk.text(b"/shared"))
        same(client.get("/shared", watch=True), b"native")
        native.call("set", "/shared", b"changed")
        client.do(zk.SYNC, zk.text(b"/shared"))
        same(client.events, [(3, "/shared")])
        same(client.do(zk.DELETE, zk.at("/shared"))[0], zk.OK)
        same(native.call("children", "/")["children"].count("shared"), 0)


@rule
def where_clients_have_to_encrypt_these_do_too() -> None:
    folder = make_folder()
    subprocess.run([TIDELOCK, "cert", "new", "tidelock"], cwd=folder, check=True,
                   stdout=subprocess.DEVNULL)
    server = Server("--dev", "--client", "127.0.0.1:0", "--admin", "off", "--zookeeper",
                    "127.0.0.1:0", "--tls", os.path.join(folder, "server.pem"), "--access", "open")
    address = wait_for(lambda: re.findall(r" zookeeper=(\S+)", server.text()), "it listens")[-1]
    context = ssl.create_default_context(cafile=os.path.join(folder, "ca.pem"))
    context.check_hostname = False
    host, port = address.rsplit(":", 1)

    def ruok(encrypted: bool) -> Any:
        with socket.create_connection((host, int(port)), 10) as plain:
            with (context.wrap_socket(plain) if encrypted else plain) as s:
                s.sendall(b"ruok")
                return s.recv(100)
    same(ruok(True), b"imok")
    same(ruok(False), b"")
    server.end()


run(cluster.log_tails)
