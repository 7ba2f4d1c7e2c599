#!/usr/bin/env python3
"""instructions.py -- counts a server's instructions per operation, for several builds.

    TIDELOCK_BUILD=build python3 tests/bench/instructions.py OLD_BUILD build [--rows set,locks]

For each row and build, a new server runs under Valgrind's callgrind and performs a fixed number of
operations. It runs alone, because a leader that is this slow would lose its leadership. The counts
therefore omit replication messages, as well as the kernel and cache misses. The other threads
flush the state on a timer, so their count rises on a slow machine. --keep DIR saves the profiles
of the event loop. slow_clock.c keeps the server's time slices at their usual amount of work.
"""
import argparse
import glob
import itertools
import os
import re
import shutil
import subprocess
from typing import Any, Callable, Dict, List, Optional, Sequence

from measure import Pipeline, head, row
from tidelock import BIN, Cluster, begin, free_port, make_folder, wait_for

KEYS, VALUE, WAITERS = 128, b"x" * 100, 10
NUMBERS = itertools.count()


def total(profile: str) -> int:
    with open(profile, encoding="utf-8") as file:
        return sum(map(int, re.findall(r"^totals: (\d+)", file.read(), re.M)))


class Server:
    """A server of one build under callgrind."""

    def __init__(self, build: str, zookeeper: bool) -> None:
        self.dir = make_folder()
        self.address, self.port = ("127.0.0.1:%d" % free_port() for _ in range(2))
        command = ["valgrind", "-q", "--tool=callgrind", "--instr-atstart=no",
                   "--separate-threads=yes", "--callgrind-out-file=%s/profile" % self.dir,
                   os.path.join(build, "bin", "tidelockd"), "--id", "1",
                   "--data", self.dir + "/data", "--client", self.address,
                   "--log-segment-bytes", "16777216"]
        if zookeeper:
            command += ["--zookeeper", self.port]
        source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "slow_clock.c")
        clock = self.dir + "/slow_clock.so"
        subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-o", clock, source], check=True)
        self.process = subprocess.Popen(command, stderr=subprocess.DEVNULL,
                                        env=dict(os.environ, LD_PRELOAD=clock))

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()

    def serves(self) -> bool:
        return bool((Cluster.told_at(self.address) or {}).get("serving"))

    def control(self, option: str) -> None:
        subprocess.run(["callgrind_control", option, str(self.process.pid)], check=True,
                       capture_output=True)

    def profiles(self) -> List[str]:
        """The dump of each thread. The event loop comes first."""
        return sorted(glob.glob(self.dir + "/profile.1-*"))


class Client(Pipeline):
    """A connection with a session, which acknowledges each group of writes with the next."""

    def __init__(self, address: str) -> None:
        super().__init__(address)
        self.session = self.connection.call("session.open", timeout_ms=120000)["id"]
        self.seq = 0

    def send(self, requests: Sequence[List[Any]]) -> None:
        """Each request is a method, followed by its arguments."""
        ack, packed = self.seq, []
        for method, *params in requests:
            if method != "get":
                self.seq += 1
                params.append({"session": self.session, "seq": self.seq, "ack": ack})
            packed.append((method, params))
        self.connection.send_raw(self.packed(packed))


def exchange(clients: List[Client], depth: int, request: Callable[[int], List[Any]]) -> List[Any]:
    """Sends `depth` requests from each client, whose index `request` gets. Returns all results."""
    for index, client in enumerate(clients):
        client.send([request(index) for _ in range(depth)])
    return [client.answer() for client in clients for _ in range(depth)]


def key() -> str:
    return "/bench/k-%d" % (next(NUMBERS) * 37 % KEYS)


PIPELINED: Dict[str, Callable[[int], List[Any]]] = {
    "set": lambda _: ["set", key(), VALUE],
    "create": lambda _: ["create", "/bench/%016d" % next(NUMBERS), VALUE],
    "get": lambda _: ["get", key()],
}
ROWS = (*PIPELINED, "locks", "handoffs", "queues", "zookeeper-set")


def acquire(index: int) -> List[Any]:
    return ["call", "lock.acquire", {"path": "/bench/l-%d" % index}]


def lock_and_release(clients: List[Client]) -> int:
    grants = exchange(clients, 1, acquire)
    exchange(clients, 1, lambda i: ["call", "lock.release", grants[i]["value"]])
    return len(clients)


def hand_over(clients: List[Client]) -> int:
    """Each lock is held twice, and its second acquisition has to wait."""
    for index, grant in enumerate(exchange(clients, 1, acquire)):
        clients[index].send([acquire(index), ["call", "lock.release", grant["value"]]])
    results = [client.answer()["value"] for client in clients for _ in range(2)]
    grants = [result for result in results if "token" in result]
    exchange(clients, 1, lambda i: ["call", "lock.release", grants[i]])
    return 2 * len(clients)


def fill_queues(clients: List[Client]) -> Callable[[int], int]:
    """Gives each lock a holder and WAITERS waiters. In a round, each of them holds it once."""
    count = len(clients) // (WAITERS + 1)
    turns = [clients[i * count:(i + 1) * count] for i in range(WAITERS + 1)]
    grants = exchange(turns[0], 1, acquire)
    for waiters in turns[1:]:
        for index, client in enumerate(waiters):
            client.send([acquire(index), ["set", key(), VALUE]])
            client.answer()  # of the set, so the call has its place by now

    def run(rounds: int) -> int:
        for holders, successors in rounds * list(zip(turns, turns[1:] + turns[:1])):
            for index, client in enumerate(holders):
                client.send([["call", "lock.release", grants[index]["value"]], acquire(index)])
            for client in holders:
                client.answer()
            grants[:] = [client.answer() for client in successors]
        return rounds * len(turns) * count

    return run


def set_through_port(address: str, count: int) -> int:
    subprocess.run([os.path.join(BIN, "bench-load"), "zookeeper", "set", "--servers", address,
                    "--clients", "12", "--depth", "100", "--keys", "16", "--warmup", "0",
                    "--count", str(count)], check=True, capture_output=True)
    return count


def prepare(server: Server, name: str) -> Callable[[int], int]:
    """Returns a function that runs some rounds of the load, and returns their operations."""
    if name == "zookeeper-set":
        return lambda rounds: set_through_port(server.port, rounds * 1200)
    clients = [Client(server.address) for _ in range(12 if name in PIPELINED else 100)]
    exchange(clients[:1], 1, lambda _: ["create", "/bench", b""])
    exchange(clients[:1], KEYS, lambda _: ["create", key(), VALUE])
    if name == "queues":
        return fill_queues(clients)
    if name not in PIPELINED:
        one_round = lock_and_release if name == "locks" else hand_over
        return lambda rounds: sum(one_round(clients) for _ in range(rounds))
    return lambda rounds: sum(len(exchange(clients, 100, PIPELINED[name])) for _ in range(rounds))


def measure(build: str, name: str, rounds: int, keep: Optional[str]) -> str:
    """A cell of the table."""
    server = Server(build, name == "zookeeper-set")
    try:
        wait_for(server.serves, "the server serves", 120)
        load = prepare(server, name)
        server.control("--instr=on")
        load(2)  # fills the caches, and compiles the recipe
        server.control("--zero")
        operations = load(rounds)
        server.control("--dump")
    finally:
        server.stop()
    loop, *threads = server.profiles()
    if keep:
        shutil.copy(loop, "%s-%s" % (keep, name))
    return "{:,} + {:,}".format(total(loop) // operations, sum(map(total, threads)) // operations)


def main() -> None:
    parser = argparse.ArgumentParser(description="A server's instructions per operation.")
    parser.add_argument("builds", nargs="+", metavar="BUILD")
    parser.add_argument("--rows", default="set,create,locks", help="of " + ",".join(ROWS))
    parser.add_argument("--rounds", type=int, default=10, help="of 1,200 requests or 100 locks")
    parser.add_argument("--keep", metavar="DIR", help="where to save the profiles")
    args = parser.parse_args()
    if not set(args.rows.split(",")) <= set(ROWS):
        parser.error("unknown row: use " + ", ".join(ROWS))
    if args.keep:
        os.makedirs(args.keep, exist_ok=True)
    begin(3600)
    head("Event loop + other threads", *args.builds)
    for name in args.rows.split(","):
        row(name, *(measure(build, name, args.rounds, args.keep and "%s/%d" % (args.keep, number))
                    for number, build in enumerate(args.builds, 1)))


if __name__ == "__main__":
    main()
