#!/usr/bin/env python3
"""instructions.py -- counts the instructions per operation on three servers, for several builds.

    TIDELOCK_BUILD=build python3 tests/bench/instructions.py build OTHER_BUILD [--rows set,locks]

The servers of each build run under Valgrind's callgrind, and the load generators come from
TIDELOCK_BUILD. A count covers the user-space instructions of all threads, so it hardly depends on
other processes, but it omits the kernel and cache misses. --keep DIR saves the profiles for
callgrind_annotate. tests/bench/README.md explains how to compare with a release.
"""
import argparse
import json
import os
import re
import subprocess
from typing import Dict, List, NamedTuple, Optional, Sequence

from measure import TIDELOCK, head, row
from tidelock import BIN, Cluster, Connection, begin, free_port, make_folder, wait_for


class Load(NamedTuple):
    """The operation of a load generator, and its flags."""

    op: str
    flags: str
    transactions: int = 1  # per operation
    zookeeper: bool = False


LOADS = {
    "set": Load("set", "--clients 12 --depth 100 --keys 128"),
    "create": Load("create", "--clients 12 --depth 100"),
    "get": Load("get", "--clients 12 --depth 100 --keys 128", transactions=0),
    "locks": Load("lock", "--clients 100 --locks 100", transactions=2),
    "zookeeper-set": Load("set", "--clients 12 --depth 100 --keys 128", zookeeper=True),
}
# Callgrind slows a server down about 50 times, which must not cause an election.
SLOW_TIMERS = "--heartbeat-ms 1000 --election-min-ms 4000 --election-max-ms 5000".split()
IDS = (1, 2, 3)


def addresses() -> Dict[int, str]:
    return {node: "127.0.0.1:%d" % free_port() for node in IDS}


class Servers:
    """Three servers of one build under callgrind."""

    def __init__(self, build: str, zookeeper: bool) -> None:
        self.dir = make_folder()
        self.clients, self.ports, peers = addresses(), addresses(), addresses()
        self.processes = {}
        for node in IDS:
            command = ["valgrind", "-q", "--tool=callgrind", "--instr-atstart=no",
                       "--callgrind-out-file=%s/profile-%d" % (self.dir, node),
                       os.path.join(build, "bin", "tidelockd"), "--id", str(node),
                       "--data", "%s/%d" % (self.dir, node), "--client", self.clients[node],
                       "--peer", peers[node], *SLOW_TIMERS,
                       "--members", ",".join("%d=%s" % peer for peer in peers.items())]
            if zookeeper:
                command += ["--zookeeper", self.ports[node]]
            self.processes[node] = subprocess.Popen(command, stderr=subprocess.DEVNULL)
        self.dumps = 0

    def stop(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()

    def leader(self) -> Optional[int]:
        for node, address in self.clients.items():
            try:
                status = Cluster.told_at(address)
            except OSError:
                continue
            if status and status["role"] == "leader" and status["serving"]:
                return node
        return None

    def zxid(self, node: int) -> int:
        """The last zxid, once the requests in flight have been applied."""
        with Connection(self.clients[node], 60) as connection:
            before, now = -1, 0
            while now != before:
                connection.call("create", "/instructions-", "", sequential=True)
                before, now = now + 1, connection.call("status")["zxid"]
            return now

    def control(self, option: str) -> None:
        pids = [str(process.pid) for process in self.processes.values()]
        subprocess.run(["callgrind_control", option, *pids], check=True, capture_output=True)

    def dump(self) -> Dict[int, str]:
        """The profile of each server since the counters were zeroed."""
        self.control("--dump")
        self.dumps += 1
        profiles = {}
        for node in IDS:
            with open("%s/profile-%d.%d" % (self.dir, node, self.dumps), encoding="utf-8") as file:
                profiles[node] = file.read()
        return profiles


def run_load(servers: Servers, leader: int, load: Load, seconds: int) -> float:
    """Zeroes the counters, and returns the number of operations that the servers performed."""
    if load.zookeeper:
        command = [os.path.join(BIN, "bench-load"), "zookeeper", load.op,
                   "--servers", servers.ports[leader]]
    else:
        command = [TIDELOCK, "bench", "--op", load.op, "--servers", servers.clients[leader],
                   "-o", "json", "--timeout", "60s"]
    command += [*load.flags.split(), "--warmup", "0", "--seconds", str(seconds)]
    first_zxid = servers.zxid(leader)
    servers.control("--zero")
    done = subprocess.run(command, check=False, capture_output=True, text=True)
    result = json.loads(done.stdout or "{}")
    if result.get("errors") != 0:
        raise RuntimeError("the load failed: " + done.stdout + done.stderr)
    if load.transactions == 0:
        return float(result["count"])
    # The generator does not count the operations that are in flight when it stops.
    return (servers.zxid(leader) - first_zxid) / load.transactions


def measure(servers: Servers, name: str, seconds: int, keep: Optional[str]) -> str:
    """A cell of the table: the sum, then the leader and the mean of the followers."""
    leader = wait_for(servers.leader, "a server leads", 120)
    run_load(servers, leader, LOADS[name], 2)  # creates the nodes and compiles the recipes
    operations = run_load(servers, leader, LOADS[name], seconds)
    counts = {}
    for node, profile in servers.dump().items():
        counts[node] = int(re.findall(r"^totals: (\d+)", profile, re.M)[0]) / operations
        if keep:
            role = "leader" if node == leader else "follower"
            with open("%s-%s-%s" % (keep, name, role), "w", encoding="utf-8") as file:
                file.write(profile)
    total = sum(counts.values())
    return "{:,.0f} ({:,.0f} + 2 x {:,.0f})".format(total, counts[leader],
                                                    (total - counts[leader]) / 2)


def measure_build(build: str, names: Sequence[str], seconds: int, keep: Optional[str]) -> List[str]:
    servers = Servers(build, any(LOADS[name].zookeeper for name in names))
    try:
        wait_for(servers.leader, "a server leads", 120)
        servers.control("--instr=on")
        return [measure(servers, name, seconds, keep) for name in names]
    finally:
        servers.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description="Instructions per operation on three servers.")
    parser.add_argument("builds", nargs="+", metavar="BUILD")
    parser.add_argument("--rows", default="set,create,locks", help="of " + ",".join(LOADS))
    parser.add_argument("--seconds", type=int, default=10, help="for each row and build")
    parser.add_argument("--keep", metavar="DIR", help="where to save the profiles")
    args = parser.parse_args()
    names = args.rows.split(",")
    if not set(names) <= set(LOADS):
        parser.error("unknown row: use " + ", ".join(LOADS))
    begin(3600)
    columns = [measure_build(build, names, args.seconds,
                             args.keep and os.path.join(args.keep, str(number)))
               for number, build in enumerate(args.builds, 1)]
    head("Instructions per operation (leader + followers)", *args.builds)
    for name, *cells in zip(names, *columns):
        row(name, *cells)


if __name__ == "__main__":
    main()
