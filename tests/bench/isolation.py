#!/usr/bin/env python3
"""isolation.py -- one user multiplies quantities at their limits while another takes locks.

    python3 tests/bench/isolation.py BUILD
    python3 tests/bench/isolation.py BUILD --scale 0.02 --loads watch-fan-out,large-parent

Each load of isolation_loads.py gets three new secured servers with the default settings, so that
a crash or a peak belongs to one load. User `locker` has one lock worker on each server. The load
generator runs at the lowest priority, because a real one would be on another machine.

A load is stopped, and its servers are killed, as soon as a server crashes or exceeds the memory
cap. The exit status is 1 after that, and after an error of `locker`, a wait above 100 ms, an
election, or a load that did not finish. Run it on a quiet machine. The load `idle-directory` waits
for more than a minute.

The three servers share this machine's cores and disk, which adds to each wait. The column
"loop CPU" has the most CPU time that one server's event loop used during one lock call.

The host of a virtual machine can pause its cores, above all while they are busy. Such a pause can
count as CPU time, and cause an election. The column "stolen" has the pauses during the longest
wait, summed over the cores. "longest unpaused" is the longest wait during which there was none.
"""
import argparse
import multiprocessing
import os
import shutil
import signal
import sys
import time
from typing import Any, Callable, List

parser = argparse.ArgumentParser(description=(__doc__ or "").split("\n", maxsplit=1)[0])
parser.add_argument("build")
parser.add_argument("--scale", type=float, default=1, help="1 is the documented limits")
parser.add_argument("--loads", help="with commas between them; default: all")
parser.add_argument("--without", default="", help="loads to leave out")
parser.add_argument("--memory-cap-mib", type=int, default=1024,
                    help="of each server; default: the bound in docs/operations/capacity.md")
args = parser.parse_args()
os.environ["TIDELOCK_BUILD"] = os.path.abspath(args.build)

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from isolation_loads import LOADS, Greedy, prepare  # noqa: E402
from secured import Secured  # noqa: E402
from tidelock import begin, wait_for  # noqa: E402
from two_users import SERVERS, WAIT_MS_MAX, Tally, lock_worker, spawn  # noqa: E402

LOAD_SECONDS_MAX = 240  # the TLS handshakes of `many-pings` can take the load generator 100 s
AFTERMATH_SECONDS = 1  # in which the servers clean up after the load's connections


def peak_mib(pid: int) -> int:
    """0 if the process has ended."""
    try:
        with open("/proc/%d/status" % pid, encoding="ascii") as file:
            return sum(int(line.split()[1]) for line in file if line.startswith("VmHWM")) // 1024
    except OSError:
        return 0


def loop_cpu_ms(pid: int) -> float:
    """0 if the process has ended."""
    try:
        with open("/proc/%d/schedstat" % pid, encoding="ascii") as file:
            return int(file.read().split()[0]) / 1e6
    except OSError:
        return 0


def stolen_ms() -> float:
    with open("/proc/stat", encoding="ascii") as file:
        return int(file.readline().split()[8]) * 1000 / os.sysconf("SC_CLK_TCK")


class LoopTally(Tally):
    """Also keeps what explains the waits: an event loop's CPU time, and pauses of the machine."""
    CPU, LONGEST, STOLEN, UNPAUSED = range(4)

    def __init__(self, cluster: Secured) -> None:
        super().__init__()
        self.pids = [server.pid for server in cluster.servers]
        self.ms = multiprocessing.Array("d", 4)

    def measure(self, request: Callable[[], Any]) -> Any:
        before = [loop_cpu_ms(pid) for pid in self.pids]
        stolen, start = stolen_ms(), time.monotonic()
        result = super().measure(request)
        wait, stolen = (time.monotonic() - start) * 1000, stolen_ms() - stolen
        used = [loop_cpu_ms(pid) - began for pid, began in zip(self.pids, before)]
        with self.ms.get_lock():
            self.ms[self.CPU] = max(self.ms[self.CPU], *used)
            if wait > self.ms[self.LONGEST]:
                self.ms[self.LONGEST], self.ms[self.STOLEN] = wait, stolen
            if stolen == 0:
                self.ms[self.UNPAUSED] = max(self.ms[self.UNPAUSED], wait)
        return result

    def take_ms(self) -> List[float]:
        with self.ms.get_lock():
            taken, self.ms[:] = list(self.ms[:]), [0] * 4
        return taken


class Trial:
    """One load on its own cluster."""

    def __init__(self, name: str) -> None:
        self.name, self.cluster = name, Secured(len(SERVERS))
        self.locks = LoopTally(self.cluster)
        self.peaks = [0 for _ in SERVERS]
        prepare(self.cluster)
        self.cluster.add_user("locker", "read,lock /locks")
        with self.cluster.root() as root:
            root.call("create", "/locks", b"")

    def crashes(self) -> int:
        return sum(server.process.poll() is not None for server in self.cluster.servers)

    def election_round(self) -> int:
        return max(int(self.cluster.status(server)["round"]) for server in SERVERS)

    def watch(self, seconds: float, greedy: Any = None) -> str:
        """Returns why the load must stop, or "" when `greedy` has ended or the time is over."""
        until = time.monotonic() + seconds
        while time.monotonic() < until and (greedy is None or greedy.is_alive()):
            self.peaks = [max(peak, peak_mib(server.pid))
                          for peak, server in zip(self.peaks, self.cluster.servers)]
            if max(self.peaks) > args.memory_cap_mib:
                return "stopped at the memory cap"
            if self.crashes():
                return "stopped by a crash"
            time.sleep(0.02)
        return ""

    def run_greedy(self) -> None:
        os.nice(19)
        greedy = Greedy(self.cluster, args.scale)
        LOADS[self.name](greedy)
        print("# %s: %s" % (self.name, greedy.summary()), file=sys.stderr, flush=True)

    def run_load(self) -> str:
        """Returns why the load did not finish, or ""."""
        greedy = spawn(self.run_greedy)
        problem = self.watch(LOAD_SECONDS_MAX, greedy)
        if not problem and greedy.exitcode != 0:
            problem = "did not finish in time" if greedy.is_alive() else "the load failed"
        greedy.kill()
        greedy.join()
        return problem if problem.startswith("stop") else self.watch(AFTERMATH_SECONDS) or problem

    def run(self) -> bool:
        workers = [spawn(lock_worker, self.cluster, server, self.locks) for server in SERVERS]
        wait_for(lambda: self.locks.values[0] >= 30, "the lock workers run")
        self.locks.take()
        self.locks.take_ms()
        first_round, began = self.election_round(), time.monotonic()
        problem = self.run_load()
        seconds, crashes = time.monotonic() - began, self.crashes()
        is_stopped = problem.startswith("stop")
        elections = "?" if is_stopped else str(self.election_round() - first_round)
        if not is_stopped:
            self.watch(0.2)  # a call that was still waiting is counted when it returns
        calls, errors, wait_ms = self.locks.take()
        cpu_ms, _, stolen, unpaused = self.locks.take_ms()
        errors += sum(not worker.is_alive() for worker in workers)
        self.end(workers)
        print("| %s | %.0f | %d | %d | %.0f | %.0f | %.0f | %.0f | %s | %d | %s | %s |" % (
            self.name, seconds, calls, errors, wait_ms, stolen, unpaused, cpu_ms, elections,
            crashes, ", ".join(map(str, self.peaks)), problem), flush=True)
        return (not problem and calls > 0 and errors == 0 and wait_ms <= WAIT_MS_MAX and
                elections == "0")

    def end(self, workers: List[Any]) -> None:
        for worker in workers:
            worker.kill()
            worker.join()
        for server in self.cluster.servers:
            server.end(signal.SIGKILL)
        shutil.rmtree(self.cluster.folder)
        os.sync()  # or the file system frees that space while the next load is measured


names = args.loads.split(",") if args.loads else list(LOADS)
left_out = args.without.split(",") if args.without else []
if not set(names + left_out) <= set(LOADS):
    parser.error("unknown load; the loads are " + ", ".join(LOADS))
names = [name for name in names if name not in left_out]
if not 0 < args.scale <= 1:
    parser.error("--scale must be above 0 and at most 1")
begin(len(names) * (LOAD_SECONDS_MAX + 60))
print("| load | seconds | lock calls | errors | longest, ms | stolen, ms | longest unpaused, ms "
      "| loop CPU, ms | elections | crashes | peak memory, MiB | note |")
print("|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|---|", flush=True)
sys.exit(0 if all([Trial(name).run() for name in names]) else 1)
