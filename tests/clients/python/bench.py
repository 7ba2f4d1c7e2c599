"""Compares the Python library with the C client, and with kazoo on ZooKeeper, in alternating runs.

    run bench [--only pipelined|locks] [--zookeeper HOST:PORT] [--rounds N] [--seconds S]

The script starts one Tidelock server. For the comparison of locks, start one ZooKeeper server whose
data directory is on the same disk as the temporary directory.
"""
import argparse
import asyncio
import collections
import json
import statistics
import subprocess
import time

from tidelock.testing import Server

DEPTH, KEYS, VALUE = 64, 1024, bytes(100)
PATHS = [f"/python/k-{i}" for i in range(KEYS)]


def c_client(op):
    output = subprocess.check_output(
        ["tidelock", "bench", "--servers", server.address, "-o", "json", "--op", op, "--depth",
         str(DEPTH), "--seconds", str(options.seconds), "--warmup", "0"])
    return json.loads(output)["ops_per_s"]


def async_client(op):
    async def work(client, start, end):
        count = 0
        while time.monotonic() < end:
            path = PATHS[(start + count) % KEYS]
            await (client.set(path, VALUE) if op == "set" else client.get(path))
            count += 1
        return count

    async def main():
        async with server.async_client() as client:
            end = time.monotonic() + options.seconds
            return sum(await asyncio.gather(*(work(client, i * 16, end) for i in range(DEPTH))))

    return asyncio.run(main()) / options.seconds


def blocking_client(op):
    pending, count, end = collections.deque(), 0, time.monotonic() + options.seconds
    while time.monotonic() < end:
        path = PATHS[count % KEYS]
        pending.append(client.start_write("set", path, VALUE) if op == "set"
                       else client.start_read("get", path))
        if len(pending) == DEPTH:
            pending.popleft().result()
        count += 1
    pending.pop().result()
    return count / options.seconds


def lock_and_release(lock):
    count, end = 0, time.monotonic() + options.seconds
    while time.monotonic() < end:
        with lock():
            count += 1
    return count / options.seconds


def compare(title, contenders):
    """Prints medians. Each ratio is to the first contender's run in the same round."""
    rounds = [[run() for run in contenders.values()] for _ in range(options.rounds)]
    for column, name in enumerate(contenders):
        ratios = [rates[column] / rates[0] for rates in rounds]
        print(f"{title}, {name}: {statistics.median(r[column] for r in rounds):.0f}/s, ratio "
              f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})")


def compare_pipelined():
    for pending in [client.start_write("create", path, VALUE, parents=True) for path in PATHS]:
        pending.result()
    for op in ("set", "get"):
        compare(f"{op}, {DEPTH} in flight", {"C": lambda: c_client(op),
                                             "AsyncClient": lambda: async_client(op),
                                             "Client": lambda: blocking_client(op)})


def compare_locks():
    contenders = {"Client": lambda: lock_and_release(lambda: client.lock("/lock"))}
    if options.zookeeper:
        from kazoo.client import KazooClient
        kazoo = KazooClient(options.zookeeper)
        kazoo.start()
        lock = kazoo.Lock("/lock")  # reusing the object is kazoo's fastest form
        for _ in range(5):  # warms up the JVM
            lock_and_release(lambda: lock)
        contenders = {"kazoo": lambda: lock_and_release(lambda: lock), **contenders}
    compare("lock and release", contenders)


parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
parser.add_argument("--only", choices=("pipelined", "locks"))
parser.add_argument("--zookeeper", metavar="HOST:PORT")
parser.add_argument("--rounds", type=int, default=3)
parser.add_argument("--seconds", type=int, default=1)
options = parser.parse_args()
with Server() as server:
    client = server.client()
    if options.only != "locks":
        compare_pipelined()
    if options.only != "pipelined":
        compare_locks()
