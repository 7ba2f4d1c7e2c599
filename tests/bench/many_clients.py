"""many_clients.py -- fan-out, a reconnect storm and memory with many connected clients.

    TIDELOCK_BUILD=build python3 tests/bench/many_clients.py [--clients N] [--tls]
        [--kill-leader] [--doc FILE]

Needs the build target bench-watchers. tests/bench/README.md describes the method.
The exit status is 1 if a session or an event was lost, or if there was an election
other than the one that replaces a killed leader."""
import argparse
import contextlib
import json
import math
import os
import re
import resource
import signal
import statistics
import subprocess
import sys
import time
from typing import Callable, Dict, Iterator, List, Sequence, Tuple

from measure import resident_bytes
from secured import Secured
from tidelock import BIN, Server, adopt, begin, free_port, make_folder

GENERATOR = os.path.join(BIN, "bench-watchers")
PATH = "/config"
CHANGES = 5
FILES_KEPT = 1024
Rows = List[Tuple[str, str]]


def now_us() -> int:
    return time.monotonic_ns() // 1000


def connections_per_process() -> int:
    """Nine tenths of a server's limit, because reconnecting clients do not spread evenly."""
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    return min(max(files - max(FILES_KEPT, files // 16), files // 2) * 9 // 10, 100000)


class Open(Secured):
    """A cluster without TLS or users."""

    def __init__(self, count: int) -> None:  # pylint: disable=super-init-not-called
        self.folder = make_folder()
        self.addresses, self.admin_ports, peers = (
            ["127.0.0.1:%d" % free_port() for _ in range(count)] for _ in range(3))
        members = ",".join("%d=%s" % (i + 1, peer) for i, peer in enumerate(peers))
        self.servers = [
            Server("--id", str(i + 1), "--members", members, "--client", self.addresses[i],
                   "--data", os.path.join(self.folder, str(i)), "--admin", self.admin_ports[i])
            for i in range(count)]


@contextlib.contextmanager
def generators(commands: Sequence[Sequence[object]]) -> Iterator[List["subprocess.Popen[bytes]"]]:
    processes = [subprocess.Popen([GENERATOR, *map(str, words)], stdin=subprocess.PIPE,
                                  stdout=subprocess.PIPE) for words in commands]
    for process in processes:
        adopt(process.pid)
    try:
        yield processes
    finally:
        for process in processes:
            process.kill()
        for process in processes:
            process.wait()


def prompt(processes: List["subprocess.Popen[bytes]"]) -> None:
    for process in processes:
        assert process.stdin is not None
        os.write(process.stdin.fileno(), b"\n")


class Clients:
    """All generator processes together."""

    def __init__(self, processes: List["subprocess.Popen[bytes]"], count: int) -> None:
        self.processes, self.count = processes, count

    def totals(self) -> Dict[str, int]:
        prompt(self.processes)
        reports = [json.loads(p.stdout.readline()) for p in self.processes if p.stdout]
        return {key: (max if key.endswith("_us") else sum)(r[key] for r in reports)
                for key in reports[0]}

    def wait(self, what: str, condition: Callable[[Dict[str, int]], bool]) -> Dict[str, int]:
        until = time.monotonic() + 90
        while not condition(totals := self.totals()):
            assert time.monotonic() < until, "not within 90 s: %s: %s" % (what, totals)
            time.sleep(0.1)
        return totals

    def wait_ready(self, reconnected: int = 0) -> Dict[str, int]:
        return self.wait("all clients are connected",
                         lambda t: t["ready"] + t["lost"] == self.count
                         and t["reconnected"] + t["lost"] >= reconnected)

    def fan_out_ms(self, change: Callable[[], object]) -> float:
        """From the change until the last client has read its event."""
        before, started = self.totals()["events"], now_us()
        change()
        totals = self.wait("every client has the event",
                           lambda t: t["events"] - before + t["lost"] >= self.count)
        assert totals["events"] - before <= self.count, "a client got an event twice"
        return (totals["event_us"] - started) / 1000


@contextlib.contextmanager
def clients_of(count: int, ports: Sequence[object], session_ms: int,
               credentials: Sequence[str] = ()) -> Iterator[Clients]:
    processes = max(2, math.ceil(count / connections_per_process()))
    with generators([[(count + i) // processes, i, session_ms, ",".join(map(str, ports)),
                      *credentials] for i in range(processes)]) as started:
        yield Clients(started, count)


def raw_fan_outs_ms(count: int, servers: int) -> List[float]:
    ports = [free_port() for _ in range(servers)]
    with generators([["raw", port] for port in ports]) as raw:
        with clients_of(count, ports, 0) as clients:
            clients.wait_ready()
            return [clients.fan_out_ms(lambda: prompt(raw)) for _ in range(CHANGES)]


def start_cluster(servers: int, tls: bool) -> Tuple[Secured, List[str]]:
    """The cluster, and the credentials of its clients."""
    if tls:
        cluster = Secured(servers, "--user-connections-max", "0", "--user-sessions-max", "0")
    else:
        cluster = Open(servers)
    with cluster.root(cluster.leader()) as root:
        root.call("create", PATH, b"")
    if not tls:
        return cluster, []
    cluster.add_user("app", "read " + PATH)
    return cluster, [os.path.join(cluster.folder, "ca.pem"), cluster.keys["app"]]


def spread(samples: List[float]) -> str:
    return "%.0f ms (%.0f to %.0f)" % (statistics.median(samples), min(samples), max(samples))


def measure(count: int, session_ms: int, tls: bool, kill_leader: bool) -> Tuple[Rows, bool]:
    """The table, and whether the cluster kept all sessions and had no needless election."""
    servers = max(3, math.ceil(count / connections_per_process()) + 1)
    raw = raw_fan_outs_ms(count, servers)
    cluster, credentials = start_cluster(servers, tls)
    leader = cluster.leader()
    witness = (leader + 1) % servers if kill_leader else leader  # a server that survives

    def memory() -> int:
        return sum(resident_bytes(server.pid) for server in cluster.servers)

    def elections() -> int:
        return cluster.metric("leader_changes_total", witness)

    def change() -> None:
        with cluster.root(witness) as root:
            root.call("set", PATH, b"x")

    with cluster.root(witness) as root:
        root.call("get", PATH)  # the witness has now counted the first election
    ports = [address.rsplit(":", 1)[1] for address in cluster.addresses]
    idle_bytes, started, counted = memory(), now_us(), [elections()]
    with clients_of(count, ports, session_ms, credentials) as clients:
        connected = clients.wait_ready()
        counted.append(elections())
        fan_outs = [clients.fan_out_ms(change) for _ in range(CHANGES)]
        counted.append(elections())
        client_bytes = (memory() - idle_bytes) / count

        victim = leader if kill_leader else next(
            i for i in range(servers) if i not in (leader, cluster.leader()))
        moving = cluster.status(victim)["connections"] - 1
        before, killed = clients.totals(), now_us()
        cluster.servers[victim].end(signal.SIGKILL)
        after = clients.wait_ready(before["reconnected"] + moving)
        clients.fan_out_ms(change)
        counted.append(elections())
        lost = clients.totals()["lost"]
    changes = [b - a for a, b in zip(counted, counted[1:])]
    return [
        ("Clients, servers, cores", "{:,}, {}, {}".format(count, servers, os.cpu_count())),
        ("Session timeout", "%g s" % (session_ms / 1000)),
        ("Connecting all clients", "%.1f s" % ((connected["ready_us"] - started) / 1e6)),
        ("One change reaches all watchers", spread(fan_outs)),
        ("Raw socket writes and reads, without TLS", spread(raw)),
        ("Ratio of the medians", "%.2f" % (statistics.median(fan_outs) / statistics.median(raw))),
        ("Server memory per client", "%.1f KB" % (client_bytes / 1000)),
        ("Clients of the killed " + ("leader" if kill_leader else "follower"),
         "{:,}".format(moving)),
        ("All of them have reconnected after", "%.1f s" % ((after["ready_us"] - killed) / 1e6)),
        ("Failed connection attempts", "{:,}".format(after["retries"] - before["retries"])),
        ("Elections while connecting, notifying, reconnecting", ", ".join(map(str, changes))),
        ("Lost sessions", "{:,}".format(lost)),
    ], lost == 0 and changes == [0, 0, int(kill_leader)]


def write_doc(path: str, name: str, table: str) -> None:
    with open(path, encoding="utf-8") as file:
        text, found = re.subn(r"(<!-- %s: begin -->\n).*?(<!-- %s: end -->)" % (name, name),
                              lambda m: m[1] + table + m[2], file.read(), flags=re.S)
    if found != 1:
        sys.exit("%s has no markers for the table `%s`" % (path, name))
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--clients", type=int, default=100000)
    parser.add_argument("--session-ms", type=int, default=30000)
    parser.add_argument("--tls", action="store_true", help="use TLS and access = closed")
    parser.add_argument("--kill-leader", action="store_true",
                        help="kill the leader instead of a follower")
    parser.add_argument("--doc", help="write the table into this Markdown file")
    options = parser.parse_args()
    if not 100 <= options.clients <= min(200000, 15 * connections_per_process()):
        parser.error("--clients must be from 100 to 200000, and fit on 15 servers (ulimit -Hn)")
    begin(300)
    rows, kept = measure(options.clients, options.session_ms, options.tls, options.kill_leader)
    table = "| Measurement | %s |\n|---|--:|\n" % ("TLS" if options.tls else "Plaintext")
    table += "".join("| %s | %s |\n" % row for row in rows)
    print(table, end="")
    if options.doc:
        flags = " --tls" * options.tls + " --kill-leader" * options.kill_leader
        write_doc(options.doc, "many_clients.py" + flags, table)
    return 0 if kept else 1


if __name__ == "__main__":
    sys.exit(main())
