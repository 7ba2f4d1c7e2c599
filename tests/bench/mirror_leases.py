"""mirror_leases.py -- what linearizable mirrors cost a writer, and what a read from one costs.

usage: TIDELOCK_BUILD=build python3 tests/bench/mirror_leases.py

Three servers are 40 ms apart, and each has a client that holds a lease and acknowledges its recall
at once. The script reports the median time of a write with and without these leases, in round
trips. It then runs bench-mirror on three servers without a delay. It exits with status 1 if the
leases cost more than 1.25 round trips, or if bench-mirror fails.
"""
import os
import statistics
import subprocess
import sys
import threading
import time
from typing import Dict, List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from lease_holder import LeaseHolder  # noqa: E402
from slow_relay import Shape, SlowRelay  # noqa: E402
from tidelock import (BIN, Cluster, Connection, Server, begin, free_port,  # noqa: E402
                      make_folder, wait_for)

ROUND_TRIP, SAMPLES, NODES = 0.040, 15, (1, 2, 3)


def start_distant(servers: List[Server]) -> Dict[int, str]:
    """Returns the client addresses."""
    folder, shape = make_folder(), Shape(one_way_seconds=ROUND_TRIP / 2)
    clients = {i: "127.0.0.1:%d" % free_port() for i in NODES}
    ports = {i: free_port() for i in NODES}
    members = ",".join("%d=%s" % (i, SlowRelay(ports[i], shape).address) for i in NODES)
    for i in NODES:
        servers.append(Server("--id", str(i), "--members", members, "--client", clients[i],
                              "--peer", "127.0.0.1:%d" % ports[i],
                              "--data", os.path.join(folder, str(i))))
    return clients


def acknowledge(holder: LeaseHolder) -> None:
    method, params = holder.next_change()
    while method != "recall":
        method, params = holder.next_change()
    holder.release(params)


def time_write(writer: Connection, path: str, holders: List[LeaseHolder]) -> float:
    for holder in holders:
        holder.lease()
    threads = [threading.Thread(target=acknowledge, args=(holder,)) for holder in holders]
    for thread in threads:
        thread.start()
    time.sleep(2 * ROUND_TRIP)  # the previous write has reached every server
    start = time.monotonic()
    writer.call("set", path, b"x")
    took = time.monotonic() - start
    for thread in threads:
        thread.join()
    return took / ROUND_TRIP


def measure_writes() -> bool:
    servers: List[Server] = []
    clients = start_distant(servers)
    leader = wait_for(lambda: next((i for i in NODES
                                    if (Cluster.told_at(clients[i]) or {}).get("serving")), None),
                      "a server leads")
    with Connection(clients[leader]) as c:
        c.call("multi", [["create", "/plain", b""], ["create", "/mirrored", b""]])
        c.call("mirror.enable", "/mirrored")
    time.sleep(1)  # a server acknowledges no recall within one lease of its start
    holders = [LeaseHolder(clients[i], "/mirrored") for i in NODES]
    extras = []
    for name, node in (("leader", leader), ("follower", leader % len(NODES) + 1)):
        with Connection(clients[node]) as c:
            plain = statistics.median(time_write(c, "/plain", []) for _ in range(SAMPLES))
            leased = statistics.median(time_write(c, "/mirrored", holders) for _ in range(SAMPLES))
        extras.append(leased - plain)
        print("write at the %s: %.2f round trips, and %.2f with leases (%+.2f)"
              % (name, plain, leased, leased - plain), flush=True)
    for server in servers:
        server.end()
    return max(extras) <= 1.25


def measure_reads() -> bool:
    cluster = Cluster(3)
    with cluster.connect(cluster.leader()) as c:
        c.call("create", "/mirrored", b"")
        c.call("mirror.enable", "/mirrored")
    return subprocess.run([os.path.join(BIN, "bench-mirror"), cluster.servers, "/mirrored"],
                          check=False).returncode == 0


begin(120)
sys.exit(0 if all([measure_writes(), measure_reads()]) else 1)
