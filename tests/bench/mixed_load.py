#!/usr/bin/env python3
"""mixed_load.py -- runs constant small writes and reads on three servers during a series of
operational events: large trees are created and deleted, disks fill up, log readers stall, servers
move, a server loses its volume, and a backup is restored.

    export TIDELOCK_BUILD=...
    python3 tests/bench/mixed_load.py                     one minute
    python3 tests/bench/mixed_load.py --seconds 600       as every night

It fails if an acknowledged write is lost or duplicated, if a server exits unexpectedly, or if a
client waits longer than `--limit-ms` (300). A majority is always available. Pauses of the machine
itself are measured separately and excluded. Full disks need root to mount a tmpfs, and are skipped
for other users.
"""
import argparse
import json
import multiprocessing
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
from multiprocessing.connection import Connection as Pipe
from typing import Any, Callable, Dict, List, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from tidelock import (TIDELOCK, TIDELOCKD, Closed, Connection, Refused, Session,  # noqa: E402
                      adopt, begin, free_port, make_folder, wait_for)

IDS = (1, 2, 3)
CLIENTS = 4
EVERY_S = 0.005
DISK_BYTES = 1 << 30
PAUSE_S = 0.05  # a wake-up this late counts as a pause of the machine

Waits = List[Tuple[float, float, str]]  # end time, duration, description


# --- the clients, each in its own process so that they do not delay each other ---


def watch_machine(pauses: List[Tuple[float, float]], over: threading.Event) -> None:
    """Records the periods in which this process was runnable but did not run."""
    while not over.is_set():
        began = time.monotonic()
        time.sleep(EVERY_S)
        late = time.monotonic() - began - EVERY_S
        if late > PAUSE_S:
            pauses.append((began, began + EVERY_S + late))


def set_node(session: Session, path: str, data: bytes) -> int:
    """Returns the node's new version. Retries if a server with a full disk disconnects it."""
    session.seq += 1
    while True:
        try:
            return int(session.insist("set", path, data, session=session.id, seq=session.seq,
                                      ack=session.seq - 1)["stat"]["version"])
        except Refused as e:
            if e.name != "disk_full":
                raise
            session.drop()


def use(number: int, addresses: List[str], limit_s: float, pipe: Pipe) -> None:
    """Sets a node of its own to 1, 2, 3, ... and reads it, until the pipe says stop."""
    pauses: List[Tuple[float, float]] = []
    over = threading.Event()
    threading.Thread(target=watch_machine, args=(pauses, over), daemon=True).start()
    session = Session(addresses, 60000, first=number)
    path, done, waits, mistakes = "/use/%d" % number, 0, [], []
    session.write("create", path, b"0")
    while not pipe.poll(EVERY_S):
        began = time.monotonic()
        version = set_node(session, path, b"%d" % (done + 1))
        wrote = time.monotonic()
        done += 1
        if version != done:
            mistakes.append("write %d gave version %d" % (done, version))
        got = int(session.insist("get", path)["data"])
        if got != done:
            mistakes.append("%d was read behind %d" % (got, done))
        for what, start, end in (("set", began, wrote), ("get", wrote, time.monotonic())):
            held = sum(min(end, b) - max(start, a) for a, b in pauses if a < end and b > start)
            if end - start - held > limit_s:
                waits.append((time.time(), end - start, what))
    over.set()
    pipe.send((done, waits, mistakes, sum(b - a for a, b in pauses)))


# --- the servers ---


class Member:
    """A server with an initial member's flags, of which only its own address changes."""

    def __init__(self, node: int, world: "World") -> None:
        self.node, self.world = node, world
        self.client = "127.0.0.1:%d" % free_port()
        self.peer = "127.0.0.1:%d" % free_port()
        self.disk = os.path.join(world.folder, "disk-%d" % node)
        self.data = os.path.join(self.disk, "data")
        self.reads = threading.Event()
        self.process: Any = None
        os.mkdir(self.disk)
        if world.mounts:
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=%d" % DISK_BYTES, "none",
                            self.disk], check=True)

    def start(self) -> None:
        self.reads.set()
        self.process = subprocess.Popen(
            [TIDELOCKD, "--id", str(self.node), "--client", self.client, "--peer", self.peer,
             "--data", self.data, "--members", self.world.members, "--bootstrap", "auto"],
            stdin=subprocess.DEVNULL, stderr=subprocess.PIPE)
        adopt(self.process.pid)
        threading.Thread(target=self.read_log, args=(self.process.stderr,), daemon=True).start()

    def read_log(self, pipe: Any) -> None:
        with open(os.path.join(self.world.folder, "log-%d" % self.node), "ab") as log:
            while self.reads.wait():
                line = pipe.readline()
                if not line:
                    return
                log.write(line)
                log.flush()

    def end(self, signo: int = signal.SIGTERM) -> None:
        assert self.process.poll() is None, "server %d has ended by itself" % self.node
        self.process.send_signal(signo)
        code = self.process.wait(30)
        assert code == (0 if signo == signal.SIGTERM else -signo), "status %d" % code

    def told(self) -> Dict[str, Any]:
        try:
            with Connection(self.client, 3) as c:
                return dict(c.call("status"))
        except (Closed, Refused):
            return {}


class World:
    def __init__(self, nodes: int) -> None:
        self.nodes, self.folder, self.mounts = nodes, make_folder(), os.getuid() == 0
        self.members = ""
        self.servers = {i: Member(i, self) for i in IDS}
        self.members = ",".join("%d=%s" % (i, s.peer) for i, s in self.servers.items())

    def clients(self) -> List[str]:
        return [s.client for s in self.servers.values()]

    def tidelock(self, *words: str) -> str:
        done = subprocess.run([TIDELOCK, *words, "--servers", ",".join(self.clients())],
                              capture_output=True, text=True, timeout=300, check=False)
        assert done.returncode == 0, " ".join(words) + ": " + done.stderr
        return done.stdout

    def wait_whole(self) -> None:
        """Waits until all servers vote and have caught up, so that another may be stopped."""
        def whole() -> bool:
            for s in self.servers.values():
                assert s.process.poll() is None, "server %d has ended by itself" % s.node
            told = [s.told() for s in self.servers.values()]
            return (all(t.get("leader") for t in told) and
                    all(len(t["members"]) == 3 and
                        all(m["kind"] == "voter" for m in t["members"].values()) for t in told) and
                    max(t["applied"] for t in told) - min(t["applied"] for t in told) < 1000)
        wait_for(whole, "all three vote", 60)

    def follower(self) -> Member:
        leader = next(t["leader"] for t in (s.told() for s in self.servers.values()) if t)
        return next(s for i, s in self.servers.items() if i != leader)

    def unmount(self) -> None:
        for s in self.servers.values() if self.mounts else ():
            subprocess.run(["umount", "-l", s.disk], check=False)


# --- what happens ---


def trees(w: World) -> None:
    """Creates the configured number of nodes, copies some, and deletes them."""
    with Connection(w.servers[1].client, 120) as c:
        c.call("create", "/big", b"", parents=True)
        for first in range(0, w.nodes, 500):
            top = "/big/%d" % (first // 5000)
            if first % 5000 == 0:
                c.call("create", top, b"")
            c.call("multi", [["create", "%s/%d" % (top, i), b"x" * 100]
                             for i in range(first, first + 500)])
        c.call("copy", "/big/0", "/copied")
    w.tidelock("delete", "--recursive", "/big", "--timeout", "5m")
    w.tidelock("delete", "--recursive", "/copied", "--timeout", "5m")


def full_disk(w: World) -> None:
    s = w.follower()
    filler = os.path.join(s.disk, "filler")
    try:
        with open(filler, "wb") as file:
            while True:
                file.write(bytes(1 << 20))
    except OSError:
        time.sleep(2)
    os.remove(filler)


def log_reader_stops(w: World) -> None:
    s = w.follower()
    s.reads.clear()
    time.sleep(2)
    s.reads.set()


def server_moves(w: World) -> None:
    """The leader, too."""
    s = w.servers[next(t["leader"] for t in (s.told() for s in w.servers.values()) if t)]
    s.end()
    s.peer = "127.0.0.1:%d" % free_port()
    s.start()


def volume_is_lost(w: World) -> None:
    s = w.follower()
    s.end(signal.SIGKILL)
    shutil.rmtree(s.data)
    s.start()


def backup_is_restored(w: World) -> None:
    """Restores a backup as a second cluster."""
    s = w.follower()
    copy, data = os.path.join(w.folder, "copy"), os.path.join(w.folder, "restored")
    s.end()
    shutil.copytree(s.data, copy)
    s.start()
    subprocess.run([TIDELOCKD, "recover", "--data", data, "--from", copy, "--i-lost-the-majority"],
                   check=True, capture_output=True)
    client = "127.0.0.1:%d" % free_port()
    other = subprocess.Popen([TIDELOCKD, "--id", str(s.node), "--data", data, "--client", client,
                              "--peer", "127.0.0.1:%d" % free_port()], stderr=subprocess.DEVNULL)
    adopt(other.pid)
    session = Session([client], 60000)
    assert len(session.insist("children", "/use")["children"]) == CLIENTS, "what was restored"
    session.drop()
    other.terminate()
    other.wait(30)
    shutil.rmtree(copy)
    shutil.rmtree(data)


DEEDS: List[Callable[[World], None]] = [server_moves, trees, volume_is_lost, log_reader_stops,
                                        backup_is_restored, full_disk]


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").split("\n\n", maxsplit=1)[0])
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--nodes", type=int, default=100000, help="of a large tree")
    parser.add_argument("--limit-ms", type=float, default=300)
    parser.add_argument("--only", help="one of: " + ", ".join(d.__name__ for d in DEEDS))
    o = parser.parse_args()
    begin(int(o.seconds * 3 + 300))
    w = World(o.nodes)
    deeds = [d for d in DEEDS if (o.only or d.__name__) == d.__name__ and
             (w.mounts or d is not full_disk)]
    times: List[Tuple[float, float, str]] = []
    users = []
    failed = ""
    try:
        for s in w.servers.values():
            s.start()
        w.wait_whole()
        setup = Session(w.clients(), 60000)
        setup.write("create", "/use", b"")
        setup.drop()
        for number in range(CLIENTS):
            near, far = multiprocessing.Pipe()
            process = multiprocessing.Process(
                target=use, args=(number, w.clients(), o.limit_ms / 1000, far), daemon=True)
            process.start()
            users.append((process, near))
        until, turn = time.monotonic() + o.seconds, 0
        while time.monotonic() < until:
            began, deed = time.time(), deeds[turn % len(deeds)]
            deed(w)
            w.wait_whole()
            times.append((began, time.time(), deed.__name__))
            print("# %5.1f s  %s" % (time.time() - began, deed.__name__), flush=True)
            turn += 1
    except Exception as e:  # pylint: disable=broad-except
        failed = "%s: %s" % (type(e).__name__, e)
    try:
        return report(w, users, times, failed)
    finally:
        w.unmount()


def report(w: World, users: List[Any], times: Waits, failed: str) -> int:
    writes, long_waits, held = 0, 0, 0.0
    for number, (process, near) in enumerate(users):
        try:
            near.send("stop")
            done, waits, mistakes, pauses = near.recv()
        except (OSError, EOFError):
            failed = failed or "client %d has ended by itself: see above" % number
            continue
        process.join(10)
        writes, long_waits, held = writes + done, long_waits + len(waits), max(held, pauses)
        failed = failed or "; ".join(mistakes[:3])
        for at, took, what in waits:
            beside = [name for began, end, name in times if began <= at and end >= at - took]
            print("# a %s waited %.2f s beside %s" % (what, took, " ".join(beside) or "nothing"))
    for s in w.servers.values():
        if s.process.poll() is None:
            s.end()
        elif not failed:
            failed = "server %d has ended by itself" % s.node
    if failed:
        for node in IDS:
            with open(os.path.join(w.folder, "log-%d" % node), errors="replace") as file:
                print("".join("# server %d: %s\n" % (node, line)
                              for line in file.read()[-2000:].splitlines()), end="")
    print(json.dumps({"writes": writes, "long_waits": long_waits, "deeds": len(times),
                      "machine_paused_s": round(held, 1), "failed": failed}))
    return 1 if failed or long_waits else 0


if __name__ == "__main__":
    sys.exit(main())
