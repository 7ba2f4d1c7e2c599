"""mirror_faults.py -- under random faults, every mirror read equals a recent state of the tree.

usage: TIDELOCK_BUILD=build [SEED=N] python3 tests/clients/mirror_faults.py [STEPS [DRIVER]]

One writer changes a subtree, and the test records the server's state after each write. A read must
match a state that is no older than the staleness bound, the client's own last write and its last
read. A linearizable mirror has a bound of zero. The seed fixes the writes and faults, but not the
timing.
"""
import contextlib
import os
import random
import shutil
import signal
import sys
import time
from typing import Any, Dict, Iterator, List, NamedTuple, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from commands import Driver, Failed, run_script  # noqa: E402
from context import Context  # noqa: E402
from servers import Servers, execute  # noqa: E402
from tidelock import TIDELOCKD, Session, begin, rule, run, wait_for  # noqa: E402

STEPS = int(sys.argv[1]) if len(sys.argv) > 1 else 24
LANGUAGE = sys.argv[2] if len(sys.argv) > 2 else "c"
SEED = int(os.environ.get("SEED") or random.randrange(1 << 32))
BOUND_S = 0.15
LEASE_MS = 250
NAMES = ["a", "b", "c", "a/x", "a/y", "b/x", "a/x/z"]


class State(NamedTuple):
    acknowledged: float  # no earlier than the write's acknowledgement
    nodes: Dict[str, List[Any]]  # data and mzxid, by path

    def answer(self, kind: str, path: str) -> Any:
        if kind == "exists":
            return path in self.nodes
        if path not in self.nodes:
            return "no_node"
        if kind == "get":
            return self.nodes[path]
        return sorted(p[len(path) + 1:] for p in self.nodes if p.rpartition("/")[0] == path)


class Run:
    def __init__(self, s: Context, linearizable: bool) -> None:
        self.s, self.random = s, random.Random(SEED)
        self.bound_s = 0 if linearizable else BOUND_S
        self.states: List[State] = []
        self.seen = 0  # the client has seen this state
        self.record()
        s.connect(timeout_ms=60000)
        if linearizable:
            s.other.write("mirror.enable", s.path, lease_ms=LEASE_MS)
        s.driver.do("mirror", s.path, int(self.bound_s * 1000) or None, None, linearizable)

    def record(self) -> None:
        now = time.monotonic()
        nodes = self.s.other.insist("tree", self.s.path, data=True)["nodes"]
        self.states.append(State(now, {n["path"]: [n["data"], n["stat"]["mzxid"]] for n in nodes}))

    def write(self) -> None:
        """The root changes in each transaction, so that a read of it identifies the state."""
        ops = [["set", self.s.path, b"%d" % len(self.states)]]
        present = set(self.states[-1].nodes)
        for _ in range(self.random.randrange(5)):
            path = self.s.at(self.random.choice(NAMES))
            data = self.random.choice([None, b"", self.random.randbytes(8)])
            if path not in present and path.rpartition("/")[0] in present:
                ops.append(["create", path, data])
                present.add(path)
            elif path in present and self.random.random() < 0.6:
                ops.append(["set", path, data])
            elif path in present:
                ops.append(["delete_tree", path])
                present = {p for p in present if not (p + "/").startswith(path + "/")}
        self.s.other.write("multi", ops)
        self.record()

    def own_write(self) -> None:
        self.s.driver.do("set", self.s.path, b"own", None, None)
        self.record()
        self.seen = len(self.states) - 1

    def begin_read(self, root: bool = False) -> Tuple[int, str, str, int]:
        kind = "get" if root else self.random.choice(["get", "exists", "children"])
        path = self.s.path if root else self.random.choice([self.s.path, *map(self.s.at, NAMES)])
        limit = time.monotonic() - self.bound_s
        oldest = max([self.seen] + [i for i, s in enumerate(self.states) if s.acknowledged < limit])
        return self.s.driver.begin("mirror_" + kind, path), kind, path, oldest

    def check(self, number: int, kind: str, path: str, oldest: int) -> None:
        try:
            got = self.s.driver.result(number, 70)
        except Failed as e:
            got = e.name
        allowed = [state.answer(kind, path) for state in self.states[oldest:]]
        assert got in allowed, "%s of %s returned %r, not one of %r" % (kind, path, got, allowed)
        self.seen = max(self.seen, oldest + allowed.index(got))

    def settle(self) -> None:
        def is_local() -> bool:
            before = self.s.driver.do("mirror_stats")[0]
            self.check(*self.begin_read(root=True))
            return bool(self.s.driver.do("mirror_stats")[0] > before)
        wait_for(is_local, "the mirror serves reads from memory", 60)

    @contextlib.contextmanager
    def fault(self, name: str) -> Iterator[None]:
        s = self.s
        server = s.cluster.addresses.index(s.proxy.connections[-1].server)
        if name in ("frozen server", "killed server"):  # the writer must not wait for that server
            s.other.drop()
            others = [a for i, a in enumerate(s.cluster.sockets) if i != server]
            s.other = Session(others, timeout_ms=600000)
        with contextlib.ExitStack() as undo:
            if name == "partition":
                undo.enter_context(s.proxy.delaying("requests", "responses"))
            elif name == "slow responses":
                undo.enter_context(s.proxy.delaying("responses"))
            elif name == "outage":
                undo.enter_context(s.proxy.outage())
            elif name == "frozen client":
                undo.enter_context(s.driver.paused())
            elif name == "frozen server":
                os.kill(s.cluster.processes[server].pid, signal.SIGSTOP)
                undo.callback(os.kill, s.cluster.processes[server].pid, signal.SIGCONT)
            elif name == "killed server":
                s.cluster.kill(server)
                undo.callback(s.cluster.restart, server)
            elif name == "lagged":
                s.proxy.drop_watches(0, s.proxy.unwatch(s.path))
            yield

    def step(self, fault: str) -> None:
        self.settle()
        with self.fault(fault):
            self.write()
            reads = [self.begin_read()]
            time.sleep(self.random.choice([0.4, 1.1]) * BOUND_S)
            reads += [self.begin_read(root=True), self.begin_read()]
            self.write()
        for read in reads:
            self.check(*read)
        for turn in range(10):
            if turn == 5:
                self.settle()  # so that the next write must recall a lease
            self.random.choice([self.write, self.write, self.own_write])()
            self.check(*self.begin_read(root=self.random.random() < 0.3))
            self.check(*self.begin_read())


begin(600 + 5 * STEPS)
driver = Driver(run_script(LANGUAGE, "driver"))


def read_under_faults(steps: int, linearizable: bool) -> None:
    print("# SEED=%d" % SEED)
    faults = ["none", "partition", "slow responses", "outage", "frozen client", "frozen server",
              "killed server", "lagged"]
    with Servers(3) as cluster, Context(driver, cluster) as s:
        test = Run(s, linearizable)
        for _ in range(0, steps, len(faults)):
            for fault in test.random.sample(faults, len(faults)):
                test.step(fault)
        print("# %d reads from memory, %d from a server" % tuple(driver.do("mirror_stats")[:2]))
        s.disconnect()


@rule
def reads_match_a_recent_state_under_faults() -> None:
    read_under_faults(STEPS, False)


@rule
def linearizable_reads_match_the_current_state_under_faults() -> None:
    read_under_faults(STEPS // 3, True)


@rule
def a_mirror_returns_the_restored_state_after_a_restore() -> None:
    with Servers(1) as cluster, Context(driver, cluster) as s:
        s.write("node", b"saved")
        cluster.cli("backup", "save", cluster.path("backup"))
        s.write("node", b"lost")
        s.write("later", b"lost")
        s.connect(session_ms=0)
        driver.do("mirror", s.path, 600000, None, False)
        wait_for(lambda: driver.do("mirror_exists", s.path) and driver.do("mirror_stats")[0],
                 "the mirror is loaded")
        cluster.kill(0)
        shutil.rmtree(cluster.data(0))
        execute(cluster.directory, TIDELOCKD, "restore", "--from", cluster.path("backup"),
                *cluster.arguments(0))
        cluster.restart(0)
        cluster.leader()
        local = driver.do("mirror_stats")[0]

        def is_local() -> bool:
            got = driver.do("mirror_get", s.at("node"))[0], driver.do("mirror_children", s.path)
            assert got == (b"saved", ["node"]), got
            return bool(driver.do("mirror_stats")[0] > local + 1)
        wait_for(is_local, "the mirror is loaded again")
        s.disconnect()


run()
