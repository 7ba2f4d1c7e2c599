"""slow_links.py -- large writes on slow links cost neither the leader nor a session, and distant
servers form a cluster.

Method: three servers with TLS reach each other through relays of 7 Mbit/s. The election timeouts
are long enough for a busy machine, and the large write takes longer than they do.
"""
import os
import signal
import socket
import ssl
import subprocess
import sys
import threading
from typing import Any, Dict, List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from slow_relay import Shape, SlowRelay  # noqa: E402
from tidelock import (TIDELOCK, Closed, Connection, Refused, Server, begin,  # noqa: E402
                      free_port, make_folder, rule, run, same, wait_for)

IDS = (1, 2, 3)
VALUE = bytes(950000)
SLOW = 7e6 / 8
TIMEOUTS = ("--heartbeat-ms", "100", "--election-min-ms", "1000", "--election-max-ms", "1300")
SESSION_MS = 3000  # below the large write; a follower rejects a renewal after a third of it

begin(120)
folder = make_folder()
subprocess.run([TIDELOCK, "cert", "new", "prod"], cwd=folder, check=True, stdout=subprocess.DEVNULL)
shape = Shape(one_way_seconds=0.15)
clients = {i: "127.0.0.1:%d" % free_port() for i in IDS}
relays = {i: SlowRelay(free_port(), shape) for i in IDS}
members = ",".join("%d=%s" % (i, relays[i].address) for i in IDS)
servers = {i: Server("--id", str(i), "--client", clients[i], "--peer", relays[i].target,
                     "--advertise-peer", relays[i].address, "--members", members,
                     "--data", os.path.join(folder, str(i)),
                     "--tls", os.path.join(folder, "server.pem"), "--access", "open", *TIMEOUTS)
           for i in IDS}


class TlsConnection(Connection):
    def dial(self, address: str, timeout: float) -> socket.socket:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        return context.wrap_socket(super().dial(address, timeout))


def call(node: int, method: str, *args: Any) -> Any:
    with TlsConnection(clients[node], 60) as connection:
        return connection.call(method, *args)


def status(node: int) -> Dict[str, Any]:
    try:
        return dict(call(node, "status"))
    except (Closed, Refused):
        return {}


def leader() -> int:
    def find() -> List[int]:
        return [i for i in IDS if status(i).get("role") == "leader" and status(i).get("serving")]
    return int(wait_for(find, "a server leads", 40)[0])


def followers() -> List[int]:
    return sorted(set(IDS) - {leader()})


def rounds() -> List[int]:
    """The ballot that each server follows, once all have applied everything."""
    for node in IDS:
        call(node, "get", "/")
    return [status(node)["round"] for node in IDS]


class Renewer:
    """A session that is renewed at one server until stop(), which raises if a renewal failed."""

    def __init__(self, node: int) -> None:
        self.connection = TlsConnection(clients[node], 60)
        self.session = self.connection.call("session.open", timeout_ms=SESSION_MS)["id"]
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.keep_alive, daemon=True)
        self.thread.start()

    def keep_alive(self) -> None:
        while not self.stopping.wait(0.1):
            self.connection.call("session.renew", self.session)

    def stop(self) -> None:
        assert self.thread.is_alive(), "a renewal failed"
        self.stopping.set()
        self.thread.join()
        self.connection.call("session.renew", self.session)


def copy_three_times(connection: Connection, name: str) -> int:
    """Sends a small request that becomes a batch of three values."""
    copies = [["copy", "/value", "/%s-%d" % (name, n)] for n in range(3)]
    return int(connection.send("multi", copies))


@rule
def servers_150_ms_apart_form_a_cluster() -> None:
    call(leader(), "create", "/distant", b"")
    wait_for(lambda: all(status(i).get("leader") for i in IDS), "all servers have a leader")
    shape.one_way_seconds, shape.bytes_per_second = 0.0, SLOW


@rule
def large_writes_cross_each_link_once_and_cost_no_leader_and_no_session() -> None:
    before, first, others = rounds(), leader(), followers()
    renewers = [Renewer(node) for node in IDS]
    carried = {node: relays[node].carried for node in IDS}
    call(others[0], "create", "/value", VALUE)
    with TlsConnection(clients[first], 60) as connection:
        connection.answer(copy_three_times(connection, "copy"))
    same(rounds(), before, "the ballots")
    for renewer in renewers:
        renewer.stop()
    values = {node: (relays[node].carried - carried[node]) // len(VALUE) for node in IDS}
    same(values, {first: 1, others[0]: 4, others[1]: 4}, "the values that each server received")


@rule
def a_new_leader_emerges_when_only_one_survivor_has_a_large_value() -> None:
    first, other = leader(), followers()[0]
    os.kill(servers[other].pid, signal.SIGSTOP)
    call(first, "create", "/recovered", VALUE)
    servers[first].end(signal.SIGKILL)
    os.kill(servers[other].pid, signal.SIGCONT)
    assert leader() != first
    call(leader(), "create", "/after", b"")
    same(len(call(leader(), "get", "/recovered")["data"]), len(VALUE), "the size of the value")


run()
