"""mixed.py -- a cluster whose servers run this build or a released version, and clients that
detect errors while servers are replaced.

tests/upgrade/released.sh builds the released versions.
"""
import os
import signal
import subprocess
import threading
import time
from pathlib import Path
from typing import Callable, Dict, List, Optional, Sequence

from tidelock import (BIN, Closed, Connection, Refused, Server, Session, Skip, free_port,
                      make_folder, same, wait_for, wait_reads)

HERE = os.path.dirname(os.path.abspath(__file__))
NEW = BIN


def released(version: str = "0.5.0") -> str:
    """The directory with the programs of a release. Builds them on first use."""
    script = os.path.join(HERE, "../upgrade/released.sh")
    done = subprocess.run(["sh", script, version], capture_output=True, text=True, check=False)
    if done.returncode == 77:
        raise Skip("it needs the Git history, to build release " + version)
    assert done.returncode == 0, done.stderr
    return os.path.join(done.stdout.strip(), "bin")


def share_caches(build: Path) -> None:
    """Gives another build directory this build's downloads and compiled dependencies."""
    for name in ("go/cache", "go/path", "java/repository", "javascript/npm-cache"):
        shared, link = Path(NEW).resolve().parent / "clients" / name, build / "clients" / name
        shared.mkdir(parents=True, exist_ok=True)
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(shared)


class Node(Server):
    """One server process; `programs` is the folder that its tidelockd is in."""

    def __init__(self, programs: str, flags: List[str], log: str) -> None:
        self.programs = programs
        super().__init__(*flags, log=log, program=os.path.join(programs, "tidelockd"))


class Mixed:
    """Servers 1 to n, each of which runs the given version."""

    def __init__(self, programs: List[str], *flags: str) -> None:
        self.prepare(make_folder(), len(programs), flags)
        for i, build in enumerate(programs, 1):
            self.start(i, build)
        self.leader()
        wait_for(lambda: all((self.told(i) or {}).get("leader") for i in self.nodes),
                 "all have a leader")

    def prepare(self, folder: str, count: int, flags: Sequence[str]) -> None:
        self.dir, self.flags = folder, list(flags)
        self.nodes = {i: "127.0.0.1:%d" % free_port() for i in range(1, count + 1)}
        self.members = ",".join("%d=127.0.0.1:%d" % (i, free_port()) for i in self.nodes)
        self.addresses = list(self.nodes.values())
        self.servers = ",".join(self.addresses)
        self.running: Dict[int, Node] = {}

    def log(self, node: int) -> str:
        return os.path.join(self.dir, "node-%d.log" % node)

    def data(self, node: int) -> str:
        return os.path.join(self.dir, "node-%d" % node)

    def start(self, node: int, programs: str) -> Node:
        flags = ["--id", str(node), "--members", self.members, "--data", self.data(node),
                 "--client", self.nodes[node], *self.flags]
        self.running[node] = Node(programs, flags, self.log(node))
        return self.running[node]

    def stop(self, node: int, signo: int = signal.SIGTERM) -> None:
        self.running.pop(node).end(signo)

    def restart(self, node: int, programs: str, signo: int = signal.SIGTERM) -> None:
        self.stop(node, signo)
        self.start(node, programs)
        self.leader()

    def roll(self, node: int, programs: str) -> None:
        """Restarts a server with another version, and waits until it has caught up."""
        self.stop(node)
        self.start(node, programs)
        goal = max(t["applied"] for t in map(self.told, self.nodes) if t)
        wait_for(lambda: (self.told(node) or {"applied": 0})["applied"] >= goal,
                 "server %d has caught up" % node, 30)
        wait_reads(self.admin_socket(node))

    def admin_socket(self, node: int) -> str:
        return "unix:" + os.path.join(self.data(node), "admin.sock")

    def told(self, node: int) -> Optional[dict]:
        address = self.admin_socket(node) if "--tls" in self.flags else self.nodes[node]
        try:
            with Connection(address, 2) as c:
                return c.call("status")
        except (Closed, Refused):
            return None

    def leader(self) -> int:
        def find() -> int:
            return next((i for i in self.running if (self.told(i) or {}).get("serving")), 0)
        return wait_for(find, "a server leads", 30)

    def follower(self) -> int:
        leader = self.leader()
        return next(i for i in self.running if i != leader)

    def wait_equal(self) -> List[dict]:
        """Waits until all servers have applied the same log, and returns their statuses."""
        def equal() -> Optional[List[dict]]:
            told = [t for t in map(self.told, self.running) if t]
            places = {(t["applied"], t["zxid"], t["digest"]) for t in told}
            return told if len(told) == len(self.running) and len(places) == 1 else None
        return wait_for(equal, "all servers have applied the same", 30)

    def command(self, programs: str, *words: str) -> subprocess.CompletedProcess:
        """Runs `tidelock` from the directory `programs` against this cluster."""
        return subprocess.run([os.path.join(programs, "tidelock"), *words], cwd=self.dir,
                              env=dict(os.environ, TIDELOCK_SERVERS=self.servers), text=True,
                              capture_output=True, check=False, timeout=60)

    def succeed(self, programs: str, *words: str) -> str:
        done = self.command(programs, *words)
        same(done.returncode, 0, "exit status of %s (%s)" % (" ".join(words), done.stderr))
        return done.stdout

    def levels(self, field: str = "level") -> List[int]:
        """The format level of each server, once all have applied the same transactions."""
        return [t.get(field, 1) for t in self.wait_equal()]

    def close(self) -> None:
        for node in list(self.running):
            self.stop(node, signal.SIGKILL)

    def text(self, node: int) -> str:
        with open(self.log(node), encoding="utf-8", errors="replace") as file:
            return file.read()

    def log_tails(self) -> None:
        for node in self.nodes:
            for line in self.text(node)[-2500:].splitlines():
                print("# server %d: %s" % (node, line))


class Client(threading.Thread):
    """Runs and times steps until it is stopped. `failure` is the exception of a failed step."""

    slowest = 0.0

    def __init__(self, cluster: Mixed, number: int) -> None:
        super().__init__(daemon=True)
        self.number, self.steps, self.go_on = number, 0, True
        self.failure: Optional[Exception] = None
        self.session = Session(cluster.addresses, 60000, first=number, patience=60)

    def step(self) -> None:
        raise NotImplementedError

    def timed(self, action: Callable[..., dict], *args: object, **options: object) -> dict:
        before = time.monotonic()
        result = action(*args, **options)
        self.slowest = max(self.slowest, time.monotonic() - before)
        return result

    def run(self) -> None:
        try:
            while self.go_on:
                self.step()
                self.steps += 1
        except Exception as e:  # pylint: disable=broad-except
            self.failure = e


class Writer(Client):
    """Sets a node of its own to 1, 2, 3, ...: each version is made once."""

    def __init__(self, cluster: Mixed, number: int) -> None:
        super().__init__(cluster, number)
        self.path = "/w%d" % number
        self.session.write("create", self.path, b"0")

    def step(self) -> None:
        wanted = self.steps + 1
        made = self.timed(self.session.write, "set", self.path, b"%d" % wanted)
        same(made["stat"]["version"], wanted, "version of " + self.path)
        got = self.timed(self.session.insist, "get", self.path)
        same(got["data"], b"%d" % wanted, "what is read of " + self.path)


class Locker(Client):
    """Increments a ledger under a contended lock, which exercises waiting calls and guarded
    writes."""

    tokens: List[int] = []

    def step(self) -> None:
        def call(function: str, **args: object) -> dict:
            return self.session.write("call", function, args)["value"]
        grant = call("lock.acquire", path="/l")  # waiting for the lock is not timed
        count = int(self.timed(self.session.insist, "get", "/ledger")["data"])
        self.timed(self.session.write, "set", "/ledger", b"%d" % (count + 1),
                   guard=[[grant["path"], grant["token"]]])
        self.tokens.append(grant["token"])
        same(self.timed(call, "lock.release", **grant), {"released": True}, "a release")


class Watcher(Client):
    """Watches a node through one server after another, and must miss no change."""

    def __init__(self, cluster: Mixed, number: int, path: str) -> None:
        super().__init__(cluster, number)
        self.cluster, self.path, self.seen, self.since = cluster, path, 0, 0

    def step(self) -> None:
        address = self.cluster.addresses[(self.number + self.steps) % len(self.cluster.addresses)]
        try:
            with Connection(address, 2) as c:
                options = {"since": self.since} if self.since else {}
                armed = c.call("watch", self.path, 1, data=True, value=True, **options)
                self.since = self.since or armed["zxid"]
                for _ in range(50):
                    self.take(c.notes.pop(0) if c.notes else c.receive()[1:])
        except (Closed, Refused):
            time.sleep(0.01)  # that server is restarting

    def take(self, note: list) -> None:
        method, params = note
        assert method != "lagged", "the log is long enough"
        if method == "progress":
            self.since = params[0]
        if method != "events":
            return
        for event in params[1]:
            value = int(event[3])
            assert self.seen == 0 or value == self.seen + 1, (self.seen, value)
            self.seen = value
        self.since = params[0]


class Load:
    """Runs clients of all kinds, and checks their guarantees."""

    def __init__(self, cluster: Mixed, writers: int = 3, lockers: int = 3) -> None:
        self.cluster = cluster
        Session(cluster.addresses).write("create", "/ledger", b"0")
        Locker.tokens = []
        self.writers = [Writer(cluster, i) for i in range(writers)]
        self.lockers = [Locker(cluster, i) for i in range(lockers)]
        self.watcher = Watcher(cluster, 0, self.writers[0].path)
        self.all: List[Client] = [*self.writers, *self.lockers, self.watcher]
        for client in self.all:
            client.start()
        self.get_on()

    def raise_failure(self) -> None:
        for client in self.all:
            if client.failure:
                raise client.failure

    def get_on(self, steps: int = 20) -> None:
        """Waits until all clients have done `steps` more steps."""
        marks = [(c, c.steps + steps) for c in [*self.writers, *self.lockers]]

        def passed() -> bool:
            self.raise_failure()
            return all(c.steps >= mark for c, mark in marks)
        wait_for(passed, "every client gets on", 60)

    def slowest(self) -> float:
        """Returns the slowest step since the previous call."""
        worst = max(c.slowest for c in self.all)
        for client in self.all:
            client.slowest = 0.0
        return worst

    def end(self) -> None:
        """Checks that each acknowledged write applied once, and that the lock never had two
        holders."""
        for client in [*self.lockers, *self.writers]:
            client.go_on = False
        for client in [*self.lockers, *self.writers]:
            client.join(60)
        self.raise_failure()
        self.cluster.wait_equal()
        wait_for(lambda: self.watcher.seen >= self.writers[0].steps, "the watcher heard all", 30)
        self.watcher.go_on = False
        self.raise_failure()
        for address in self.cluster.addresses:
            with Connection(address) as c:
                for w in self.writers:
                    same(int(c.call("get", w.path)["data"]), w.steps, w.path)
                same(int(c.call("get", "/ledger")["data"]), len(Locker.tokens), "the ledger")
        same(Locker.tokens, sorted(set(Locker.tokens)), "tokens in the order of their use")
