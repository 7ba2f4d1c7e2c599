#!/usr/bin/env python3
"""shares.py -- one user exhausts each resource in turn while another user takes locks.

    python3 tests/bench/shares.py BUILD                  all phases, 5 minutes
    python3 tests/bench/shares.py BUILD --seconds 30 --phases sessions,watches

Three secured servers run on this machine with the default limits. User `locker` has one lock
worker on each server, two of which compete for a lock, and a newcomer that connects, opens a
session, arms a watch and runs a query twice a second. User `greedy` runs one load per phase. A
phase includes its cleanup, in which an administrator ends the sessions of `greedy`. The load
generator runs at the lowest priority, because a real one would be on another machine.

Each row has the errors of `locker`, the longest acquire or release, the longest visit of the
newcomer, and the limits that `greedy` reached. The exit status is 1 after an error, a leader
change, or an acquire or release above 100 ms. Run it on a quiet machine.

Two columns describe the machine and do not affect the exit status: the longest sync of a one-byte
file on the servers' disk, and the largest part of the phase in which a server's event loop was
runnable but had no CPU.
"""
import argparse
import itertools
import os
import resource
import socket
import sys
import threading
import time
from typing import Any, Callable, Dict, List

parser = argparse.ArgumentParser(description=(__doc__ or "").split("\n", maxsplit=1)[0])
parser.add_argument("build")
parser.add_argument("--seconds", type=int, default=300, help="of all phases together")
parser.add_argument("--phases", help="with commas between them; default: all")
args = parser.parse_args()
os.environ["TIDELOCK_BUILD"] = os.path.abspath(args.build)

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from secured import Client, Secured  # noqa: E402
from tidelock import Closed, Refused, begin  # noqa: E402
from two_users import (SERVERS, WAIT_MS_MAX, Request, Tally, counters,  # noqa: E402
                       end_greedy_sessions, exchange, lock_worker, packed, spawn)

LARGE = bytes(900000)
RECIPE = b"""
local m = {}
function m.sum(tx, n) local s = 0 for i = 1, n do s = s + i end return s end
function m.block(tx) return tx:wait("/greedy/bell") end
return m
"""


# --- the greedy user; its process is killed at the end of the phase ---

def on_connections(each: int, load: Callable[[Client], None]) -> None:
    """Runs the load on this many connections to every server, and reconnects when it ends."""
    def repeat(server: int) -> None:
        while True:
            try:
                with cluster.connect("greedy", server) as client:
                    load(client)
            except (Closed, Refused):
                time.sleep(0.05)
    for server in list(SERVERS) * each:
        threading.Thread(target=repeat, args=(server,)).start()


def flood(each: int, count: int, *request: Any) -> Callable[[], None]:
    def start() -> None:
        batch = packed([request] * count)

        def load(client: Client) -> None:
            while True:
                exchange(client, batch)
        on_connections(each, load)
    return start


def unauthenticated() -> None:
    host, port = cluster.addresses[0].rsplit(":", 1)
    held: List[socket.socket] = []
    while True:
        held.append(socket.create_connection((host, int(port)), 20, ("127.0.0.2", 0)))
        if len(held) > 4000:
            held.pop(0).close()
            time.sleep(0.001)


def connections() -> None:
    held = []

    def connect(source: str) -> None:
        while True:
            try:
                held.append(cluster.connect("greedy", 0, source))
            except (Closed, Refused):
                time.sleep(0.01)
    for source in "127.0.0.2", "127.0.0.3":
        threading.Thread(target=connect, args=(source,)).start()


def sessions() -> None:
    batch = packed([("session.open", {"timeout_ms": 600000})] * 1000)
    on_connections(1, lambda client: exchange(client, batch))


def watches() -> None:
    def load(client: Client) -> None:
        for first in itertools.count(0, 1000):
            many = [[i, "/greedy/%d" % i] for i in range(first, first + 1000)]
            exchange(client, packed([("watch.many", many)]))
    on_connections(3, load)


def waiting(argument: bytes, count: int) -> Callable[[], None]:
    """Calls wait in one session after the other, and a write wakes them all again and again."""
    def load(client: Client) -> None:
        while True:
            session = client.call("session.open", timeout_ms=600000)["id"]
            calls: List[Request] = [("call", "load.block", argument, {"session": session, "seq": i})
                                    for i in range(1, count + 1)]
            client.send_raw(packed(calls))
            client.answers.clear()
            client.call("set", "/greedy/bell", b"")
            time.sleep(0.2)
    return lambda: on_connections(1, load)


def stored_results() -> None:
    def load(client: Client) -> None:
        session = client.call("session.open", timeout_ms=600000)["id"]
        for seq in range(1, 41):
            options = {"session": session, "seq": seq}  # never acknowledged
            exchange(client, packed([("multi", [["get", "/greedy/large"]], options)]))
    on_connections(1, load)


def unread_output() -> None:
    def load(client: Client) -> None:
        client.send_raw(packed([("get", "/greedy/large")] * 100))
        time.sleep(5)
    on_connections(100, load)


PHASES: Dict[str, Callable[[], None]] = {
    "idle": lambda: None,
    "unauthenticated": unauthenticated,
    "connections": connections,
    "sessions": sessions,
    "watches": watches,
    "waiting-calls": waiting(b"", 2000),
    "waiting-bytes": waiting(LARGE, 4),
    "stored-results": stored_results,
    "requests": flood(4, 4000, "set", "/greedy/small", b"x"),
    "request-bytes": flood(2, 8, "set", "/greedy/large", LARGE),
    "unread-output": unread_output,
    "request-rate": flood(2, 4000, "stat", "/greedy", {"consistency": "any"}),
    "over-budget": flood(1, 1000, "call", "load.sum", 10**9),
    "costly-queries": flood(1, 100, "query", "load.sum", 10**9),
    "costly-calls": flood(2, 4000, "call", "load.sum", 20000),
}


# --- the other user ---

def newcomer() -> None:
    def visit(server: int) -> Any:
        with cluster.connect("locker", server) as client:
            session = client.call("session.open")["id"]
            client.call("watch", "/locks/none", 1)
            client.call("query", "lock.state", {"path": "/locks/0"})
            return client.call("session.close", session)
    for server in itertools.cycle(SERVERS):
        visits.measure(lambda: visit(server))
        time.sleep(0.5)


# --- the machine ---

def sync_probe() -> None:
    file = os.open(os.path.join(cluster.folder, "probe"), os.O_WRONLY | os.O_CREAT)
    while True:
        os.pwrite(file, b"x", 0)
        syncs.measure(lambda: os.fdatasync(file))
        time.sleep(0.01)


def cpu_waits() -> List[float]:
    """How many seconds the event loop of each server has spent on a run queue."""
    def of(pid: int) -> float:
        with open("/proc/%d/schedstat" % pid, encoding="ascii") as file:
            return int(file.read().split()[1]) / 1e9
    return [of(server.process.pid) for server in cluster.servers]


# --- the run ---

def run_greedy(name: str) -> None:
    os.nice(19)
    PHASES[name]()


def run_phase(name: str, seconds: float) -> bool:
    before = counters(cluster)
    began, waits = time.monotonic(), cpu_waits()
    greedy = spawn(run_greedy, name)
    time.sleep(seconds)
    greedy.kill()
    greedy.join()
    end_greedy_sessions(cluster)
    time.sleep(0.5)
    calls, errors, wait_ms = locks.take()
    _, visit_errors, visit_ms = visits.take()
    reached = {key: n - before[key] for key, n in counters(cluster).items() if n > before[key]}
    no_cpu = max(b - a for a, b in zip(waits, cpu_waits())) / (time.monotonic() - began)
    print("| %s | %d | %d | %.0f | %.0f | %.0f | %.0f | %s |" % (
        name, calls, errors + visit_errors, wait_ms, visit_ms, syncs.take()[2], 100 * no_cpu,
        ", ".join("%s %d" % item for item in reached.items())), flush=True)
    return (calls > 0 and errors + visit_errors == 0 and wait_ms <= WAIT_MS_MAX and
            "leader_changes" not in reached)


phases = args.phases.split(",") if args.phases else list(PHASES)
if not set(phases) <= set(PHASES):
    parser.error("unknown phase; the phases are " + ", ".join(PHASES))
begin(2 * args.seconds + 300)
files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
cluster = Secured(len(SERVERS))
with cluster.root() as setup:
    for node, data in (("/greedy/large", LARGE), ("/greedy/small", b""), ("/greedy/bell", b""),
                       ("/locks", b""), ("/tidelock/recipes/load", RECIPE)):
        setup.call("create", node, data, parents=True)
cluster.add_user("greedy", "read,write /greedy")
cluster.add_user("locker", "read,lock /locks")
locks, visits, syncs = Tally(), Tally(), Tally()
workers = [spawn(lock_worker, cluster, number, locks) for number in SERVERS]
workers += [spawn(newcomer), spawn(sync_probe)]
print("| phase | lock calls | errors | longest, ms | newcomer, ms | disk sync, ms | no CPU, % "
      "| limits reached |")
print("|---|--:|--:|--:|--:|--:|--:|---|")
passed = [run_phase(phase, args.seconds / len(phases)) for phase in phases]
sys.exit(0 if all(passed) and all(worker.is_alive() for worker in workers) else 1)
