"""tls_peers.py -- servers authenticate each other by certificate, and a running cluster can enable
and disable that.

Method: three servers whose flags the test changes one server at a time, while a client writes
and counts what fails. Certificates are made by `tidelock cert new`.
"""
import os
import shutil
import socket
import ssl
import subprocess
import sys
import threading
from typing import Dict, List, Optional

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import tidelock  # noqa: E402
from tidelock import (TIDELOCK, Cluster, Connection, Server, Session, begin,  # noqa: E402
                      free_port, make_folder, rule, run, same, wait_for)

begin(240)
folder = make_folder()


class Either(Connection):
    """A client that uses TLS if the server supports it, as during a migration."""

    def dial(self, address: str, timeout: float) -> socket.socket:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        try:
            return context.wrap_socket(super().dial(address, timeout))
        except ssl.SSLError:
            return super().dial(address, timeout)


tidelock.Connection = Either  # type: ignore[misc]
tidelock.AGAIN = (*tidelock.AGAIN, "tls_required")  # type: ignore[assignment]


def make(name: str) -> str:
    """The path of a new cluster's server.pem, which stays as it is."""
    where = os.path.join(folder, name)
    os.mkdir(where)
    subprocess.run([TIDELOCK, "cert", "new", "prod"], cwd=where, check=True,
                   stdout=subprocess.DEVNULL)
    return os.path.join(where, "server.pem")


first, second = make("first"), make("second")
used = os.path.join(folder, "used.pem")
clients = {i: "127.0.0.1:%d" % free_port() for i in (1, 2, 3)}
peers = {i: free_port() for i in (1, 2, 3)}
members = ",".join("%d=127.0.0.1:%d" % (i, peers[i]) for i in peers)
servers: Dict[int, Server] = {}


def start(node: int, *flags: str) -> None:
    servers[node] = Server("--id", str(node), "--data", os.path.join(folder, "data-%d" % node),
                           "--members", members, "--client", clients[node], *flags,
                           log=os.path.join(folder, "log-%d" % node))


def restart(node: int, *flags: str) -> None:
    same(servers[node].end(), 0, "the exit status of server %d" % node)
    start(node, *flags)
    wait_following(node)
    wait_for(lambda: is_whole(node), "server %d is among the others" % node)


def wait_following(node: int) -> None:
    wait_for(lambda: (Cluster.told_at(clients[node]) or {}).get("leader"),
             "server %d knows a leader" % node)


def is_whole(node: int) -> bool:
    """True if both other servers have connected to it since it started."""
    text = servers[node].text().rsplit("msg=\"listening\"", 1)[-1]
    return all("msg=\"peer connected\" node=%d" % i in text for i in peers if i != node)


class Writer:
    """A session that writes continuously. end() raises any failure."""

    def __init__(self) -> None:
        self.session, self.count = Session(list(clients.values())), 0
        self.name = "%x-" % self.session.id
        self.stopping, self.failure = False, None  # type: bool, Optional[Exception]
        self.thread = threading.Thread(target=self.go_on, daemon=True)
        self.thread.start()

    def go_on(self) -> None:
        try:
            while not self.stopping:
                self.session.write("create", "/" + self.name, b"", sequential=True)
                self.count += 1
        except Exception as e:  # pylint: disable=broad-except
            self.failure = e

    def end(self) -> None:
        before = self.count
        wait_for(lambda: self.failure or self.count > before + 10, "it goes on writing")
        self.stopping = True
        self.thread.join()
        if self.failure:
            raise self.failure
        names = set()  # type: set[str]
        while True:
            more = self.session.insist("children", "/", after=max(names, default=""))
            names.update(more["children"])
            if not more["more"]:
                break
        same(len([n for n in names if n.startswith(self.name)]), self.count, "the writes")


def shake(port: int, pem: Optional[str], wait_s: float = 20) -> str:
    """Connects to the peer port as a server would, and returns the error, or "ok" if there is none
    within `wait_s` after the handshake."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if pem:
        context.load_cert_chain(pem)
    try:
        with socket.create_connection(("127.0.0.1", port), 20) as plain:
            with context.wrap_socket(plain) as sealed:
                same(sealed.version(), "TLSv1.3", "what is spoken")
                sealed.settimeout(wait_s)
                return "ended" if sealed.recv(1) == b"" else "answered"
    except socket.timeout:
        return "ok"  # it waits for the hello
    except ssl.SSLError as e:
        return str(e.reason)


def said(node: int, text: str) -> None:
    wait_for(lambda: text in servers[node].text(), "server %d says: %s" % (node, text))


@rule
def a_running_cluster_moves_to_tls_while_a_client_writes() -> None:
    for node in peers:
        start(node)
    for node in peers:
        wait_following(node)
    writer = Writer()
    for node in peers:
        restart(node, "--tls", first, "--access", "permissive")
    for node in peers:
        restart(node, "--tls", first, "--access", "open")
    writer.end()
    same(shake(peers[1], first, 1), "ok", "a server of the cluster")


@rule
def who_has_no_certificate_of_the_cluster_is_told_so_and_gets_no_further() -> None:
    same(shake(peers[1], None), "TLSV13_ALERT_CERTIFICATE_REQUIRED", "nobody")
    said(1, "presented no certificate")
    same(shake(peers[2], second), "TLSV1_ALERT_UNKNOWN_CA", "a server of another cluster")
    said(2, "was issued by an untrusted CA")


@rule
def a_server_with_another_file_or_none_stays_outside_and_says_why() -> None:
    same(servers[3].end(), 0, "the exit status")
    start(3, "--tls", second, "--access", "open")
    said(3, "was issued by an untrusted CA")
    same(servers[3].end(), 0, "the exit status")
    start(3)
    said(3, "the peer accepts only TLS connections")
    same(servers[3].end(), 0, "the exit status")
    start(3, "--tls", first, "--access", "open")
    wait_following(3)


def read(path: str) -> str:
    with open(path, encoding="ascii") as file:
        return file.read()


def replace(text: str) -> None:
    """Atomically replaces the file that all servers use."""
    with open(used + ".new", "w", encoding="ascii") as file:
        file.write(text)
    os.rename(used + ".new", used)


def all_say_again(text: str, before: Dict[int, int]) -> None:
    wait_for(lambda: all(servers[i].text().count(text) > before[i] for i in before),
             "all servers say again: " + text)


@rule
def a_new_ca_takes_the_old_ones_place_without_a_restart() -> None:
    shutil.copy(first, used)
    for node in peers:
        restart(node, "--tls", used, "--access", "open")
    old, new = read(first), read(second)
    old_ca, new_ca = (text[text.rindex("-----BEGIN"):] for text in (old, new))
    writer = Writer()
    for text, answer in ((old[:len(old) // 2], "keeping the old certificate"),
                         (old + new_ca, "new certificate"),
                         (new + old_ca, "new certificate"),
                         (new, "new certificate")):
        before = {i: servers[i].text().count(answer) for i in peers}
        replace(text)
        all_say_again(answer, before)
    writer.end()
    same(shake(peers[1], second, 1), "ok", "a server with the new file")
    same(shake(peers[1], first), "TLSV1_ALERT_UNKNOWN_CA", "a server with the old file")


@rule
def the_cluster_moves_back_as_it_came() -> None:
    writer = Writer()
    for node in peers:
        restart(node, "--tls", used, "--access", "permissive")
    for node in peers:
        restart(node)
    writer.end()


def tails() -> None:
    lines: List[str] = []
    for node in servers:
        for line in servers[node].text().splitlines()[-15:]:
            lines.append("# server %d: %s" % (node, line))
    print("\n".join(lines))


run(tails)
