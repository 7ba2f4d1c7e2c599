#!/usr/bin/env python3
"""waits.py -- measures how long one client's large operation delays other clients, at a typical
size and at ten times that size, on a large tree with a cold cache.

    export TIDELOCK_BUILD=...
    python3 tests/bench/waits.py                 every row, on 1,000,000 nodes
    python3 tests/bench/waits.py delete copy     these
    python3 tests/bench/waits.py --size 1000 --nodes 20000

The tree is created once. Before each row, the servers are restarted and their files are evicted
from the page cache. "Others" is the longest wait of a separate process that writes a small value
every 10 ms. "Alone" is the same for the two preceding idle seconds, and shows the machine's own
delays. CPU is the total of all servers, and growth is the maximum of any server. It is a benchmark
and never fails.
"""
import argparse
import multiprocessing
import os
import subprocess
import time
from multiprocessing.connection import Connection as Pipe
from typing import Any, Callable, Dict, List, Tuple

from measure import Pipeline, cpu_s, head, resident_bytes, row
from tidelock import (TIDELOCK, Closed, Cluster, Connection, Refused, Session, begin,
                      wait_for)

OPS = 500         # of one transaction
UNDER_WAY = 8     # transactions
EVERY_S = 0.01
COPIED_MAX = 9900  # near the largest copy
LARGE = 1000000   # bytes of a configuration
ALIVE_MS = 10000
FLUSHED_S = 11  # the longest time between flushes of the state
KEEP_BYTES = 16 << 20  # of the log: a server that misses more needs a snapshot
READ = """
local read = {}
function read.all(tx, args)
  local bytes = 0
  for _, data in tx:each(args.path) do bytes = bytes + #data end
  return bytes
end
read.on = { { path = "/bell", react = "_rung" } }
function read._rung(tx) read.all(tx, { path = tx:get("/bell") }) end
return read
"""

cluster: Cluster
Work = Callable[[], Any]


def write_every_10_ms(addresses: List[str], pipe: Pipe) -> None:
    """Answers each message with the longest wait since the last one."""
    session, longest = Session(addresses, timeout_ms=60000, patience=300), 0.0
    while True:
        began = time.monotonic()
        session.write("set", "/others", b"x")
        waited = time.monotonic() - began
        longest = max(longest, waited)
        if pipe.poll(max(0.0, EVERY_S - waited)):
            pipe.recv()
            pipe.send(longest)
            longest = 0.0


def leader() -> Connection:
    return cluster.connect(cluster.leader(), 600)


# --- the tree: /<row>/<size>/<a hundred directories and more>/<99 nodes each> ---


def plant(paths: Any, **options: Any) -> None:
    """Creates the paths in order, so parents must come first."""
    pipeline = Pipeline(cluster.nodes[cluster.leader()])
    waiting, ops, seq = 0, [], 0

    def send() -> None:
        pipeline.connection.send_raw(pipeline.packed([("multi", [ops, {**options, **(
            {"seq": seq, "ack": max(0, seq - UNDER_WAY - 1)} if options else {})}])]))

    creation = [{"ephemeral": True}] if options else []
    for path in paths:
        ops.append(["create", path, b"x" * 100, *creation])
        if len(ops) == OPS:
            seq, waiting = seq + 1, waiting + 1
            send()
            ops = []
        if waiting == UNDER_WAY:
            pipeline.answer()
            waiting -= 1
    seq += 1
    send()
    for _ in range(waiting + 1):
        pipeline.answer()
    pipeline.close()


def below(top: str, count: int) -> Any:
    """Yields `count` paths including `top`, a hundred per directory."""
    yield top
    for i in range(count - 1):
        yield "%s/%05d" % (top, i // 100) + ("/%02d" % (i % 100) if i % 100 else "")


def flat(top: str, count: int) -> Any:
    yield top
    for i in range(count - 1):
        yield "%s/%07d" % (top, i)


def start_cold() -> None:
    cluster.dev("stop")
    for folder, _, files in os.walk(cluster.dir):
        for name in files:
            with open(os.path.join(folder, name), "rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    cluster.dev("start")
    cluster.leader()


# --- the rows: each returns the work to measure, with its nodes below `top` ---


def nothing(_top: str, _size: int) -> Work:
    return lambda: time.sleep(2)


def delete(top: str, _size: int) -> Work:
    client = leader()

    def run() -> None:
        while client.call("delete_tree", top, partly=True)["more"]:
            pass
    return run


def quota(top: str, size: int) -> Work:
    client = leader()
    return lambda: client.call("quota.set", top, nodes=2 * size)


def copy(top: str, _size: int) -> Work:
    client = leader()
    return lambda: client.call("copy", top, top + "-copied")


def listing(top: str, _size: int) -> Work:
    client = leader()

    def run() -> None:
        after, names = "", [""]
        while names:
            names = client.call("children", top, after=after)["children"]
            after = names[-1] if names else ""
    return run


def recipe(ask_one: Callable[[Connection, str], int]) -> Callable[[str, int], Work]:
    def prepare(top: str, size: int) -> Work:
        client = leader()
        directories = ["%s/%05d" % (top, i) for i in range((size - 2) // 100 + 1)]

        def run() -> None:
            for msgid in [ask_one(client, path) for path in directories]:
                client.answer(msgid)
        return run
    return prepare


def snapshot(top: str, _size: int) -> Work:
    client = leader()

    def run() -> None:
        client.call("watch", top, 1, recursive=True, snapshot=True)
        more = True
        while more:
            _, kind, told = client.receive()
            more = kind != "nodes" or told[3]
    return run


def close(top: str, size: int) -> Work:
    client = leader()
    mine = client.call("session.open", timeout_ms=600000)["id"]
    plant_owned(client, mine, top, size)
    return lambda: client.call("session.close", mine)


def die(top: str, size: int) -> Work:
    """Measures until all of the session's nodes are deleted."""
    client, look = leader(), leader()
    mine = client.call("session.open", timeout_ms=ALIVE_MS)["id"]
    plant_owned(client, mine, top, size)

    def run() -> None:
        client.close()
        wait_for(lambda: look.call("stat", top)["stat"]["numChildren"] == 0, "it ends", 600)
    return run


def plant_owned(client: Connection, mine: int, top: str, size: int) -> None:
    client.call("create", top, None, parents=True)
    for first in range(0, size, OPS):
        client.call("multi", [["create", "%s/%07d" % (top, i), b"", {"ephemeral": True}]
                              for i in range(first, min(size, first + OPS))],
                    session=mine, seq=first // OPS + 1, ack=first // OPS)


def waiting(top: str, size: int) -> Work:
    """size / 100 calls wait for one lock, which is released. Their sessions are then closed."""
    client, holder = leader(), leader()
    held = holder.call("session.open", timeout_ms=60000)["id"]
    holder.call("call", "lock.acquire", {"path": top}, session=held, seq=1)
    mine = client.call("session.open", timeout_ms=60000)["id"]

    def run() -> None:
        for i in range(size // 100):
            client.send("call", "lock.acquire", {"path": top}, session=mine, seq=i + 1)
        holder.call("session.close", held)
        client.call("session.close", mine)
    return run


def configuration(top: str, size: int) -> Work:
    """A configuration of 1 MB changes, and size / 100 clients read it."""
    clients = [leader() for _ in range(size // 100)]

    def run() -> None:
        clients[0].call("call", "config.put", {"path": top, "data": "x" * LARGE})
        asked = [client.send("query", "config.get", {"path": top}) for client in clients]
        for client, msgid in zip(clients, asked):
            client.answer(msgid)
    return run


def peer(_top: str, _size: int) -> Work:
    """A server was down for so long that it needs a snapshot."""
    servers = cluster
    away = servers.follower()
    servers.kill(away)
    with leader() as client:
        for _ in range(3):  # the log is truncated only after a flush
            for _ in range(2 * KEEP_BYTES // LARGE):
                client.call("set", "/others", bytes(LARGE))
            time.sleep(FLUSHED_S)

    def is_there() -> bool:
        told = [servers.told(node) for node in (away, servers.leader())]
        return None not in told and told[0]["applied"] + 1000 > told[1]["applied"]

    def run() -> None:
        servers.restart(away)
        wait_for(is_there, "it has the state", 600)
        with open(os.path.join(servers.dir, "node-%d.log" % away), encoding="utf-8") as log:
            assert "lags too far" in log.read(), "it found all in the log"
    return run


def backup(_top: str, _size: int) -> Work:
    """Saves the whole state, regardless of `size`."""
    save = [TIDELOCK, "backup", "save", os.path.join(cluster.dir, "backup"), "--servers",
            cluster.servers]
    return lambda: subprocess.run(save, check=True, capture_output=True)


# The description, the nodes that the row needs for `size`, and the work.
Row = Tuple[str, Any, Callable[[str, int], Work]]
ROWS: Dict[str, Row] = {
    "nothing": ("nothing", None, nothing),
    "delete": ("delete a tree", below, delete),
    "quota": ("a quota on a tree", below, quota),
    "copy": ("copy a tree", below, copy),
    "listing": ("list a directory", flat, listing),
    "recipe": ("calls that read a tree", below,
               recipe(lambda c, path: c.send("call", "read.all", {"path": path}))),
    "query": ("queries that read a tree", below,
              recipe(lambda c, path: c.send("query", "read.all", {"path": path}))),
    "event": ("event functions that read a tree", below,
              recipe(lambda c, path: c.send("set", "/bell", path))),
    "snapshot": ("watch a tree, with a snapshot", below, snapshot),
    "close": ("close a session with ephemerals", None, close),
    "die": ("a session with ephemerals expires", None, die),
    "waiting": ("calls that wait, a hundredth", None, waiting),
    "config": ("1 MB, read by a hundredth", None, configuration),
    "backup": ("a backup of the whole tree", None, backup),
    "peer": ("a server gets a copy of the state", None, peer),
}


def size_of(name: str, size: int) -> int:
    return min(size, COPIED_MAX) if name == "copy" else size


def rounds() -> int:
    told = cluster.told(cluster.leader())
    return int(told["round"]) if told else 0


def pids() -> Dict[int, int]:
    return {n["id"]: n["pid"] for n in cluster.status() if n["pid"]}


def ask(others: Pipe) -> float:
    others.send(None)
    return float(others.recv()) * 1000


def measure(name: str, size: int, others: Pipe) -> None:
    text, _, prepare = ROWS[name]
    top, size = "/%s/%d" % (name, size), size_of(name, size)
    start_cold()
    work = prepare(top, size)
    ask(others)
    time.sleep(2)
    alone = ask(others)
    before = {p: (cpu_s(p), resident_bytes(p)) for p in pids().values()}
    round_before, began = rounds(), time.monotonic()
    work()
    took = time.monotonic() - began
    longest = ask(others)
    used = [(cpu_s(p) - before.get(p, (0, 0))[0], resident_bytes(p) - before.get(p, (0, 0))[1])
            for p in pids().values()]
    row(text, "{:,}".format(size), "%.2f" % took, "%.2f" % sum(u[0] for u in used),
        "%.0f" % (max(u[1] for u in used) / 1e6), "%.0f" % longest, "%.0f" % alone,
        rounds() - round_before)


def plant_all(names: List[str], sizes: List[int], nodes: int) -> None:
    with leader() as client:
        client.call("create", "/others", b"")
        client.call("create", "/bell", b"")
        client.call("create", "/tidelock/recipes/read", READ, parents=True)
        for name in names:
            client.call("create", "/" + name, b"")
    left = nodes
    for name in names:
        for size in sizes if ROWS[name][1] else []:
            plant(ROWS[name][1]("/%s/%d" % (name, size), size_of(name, size)))
            left -= size_of(name, size)
    if left > 1:
        plant(below("/rest", left))


def main() -> None:
    global cluster  # pylint: disable=global-statement
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("rows", nargs="*", help="of: " + ", ".join(ROWS))
    parser.add_argument("--size", type=int, default=10000, help="the usual one [10000]")
    parser.add_argument("--nodes", type=int, default=1000000, help="in the whole tree")
    args = parser.parse_args()
    begin(3600)
    cluster = Cluster(3, "--log-keep-bytes", str(KEEP_BYTES))
    names, sizes = args.rows or list(ROWS), [args.size, 10 * args.size]
    plant_all(names, sizes, args.nodes)
    ours, theirs = multiprocessing.Pipe()
    process = multiprocessing.Process(target=write_every_10_ms, daemon=True,
                                      args=(cluster.addresses, theirs))
    process.start()
    head("work", "nodes", "took, s", "CPU, s", "grown, MB", "others' longest wait, ms", "alone, ms",
         "leader changes")
    for name in names:
        for size in sizes:
            try:
                measure(name, size, ours)
            except (AssertionError, Closed, Refused) as e:
                row(name, size, "failed: %s" % e)
    process.terminate()


if __name__ == "__main__":
    main()
