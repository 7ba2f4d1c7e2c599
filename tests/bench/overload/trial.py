"""trial.py -- runs one load on a cluster of its own, so that a crash or a peak belongs to it."""
import os
import resource
import shutil
import signal
import time
from typing import Any, Callable, List, NamedTuple

from greedy import SERVERS, Greedy, Progress, prepare, spawn
from locker import Waits, lock_worker
from secured import Secured
from tidelock import wait_for

MEMORY_MIB_MAX = 1024
AFTERMATH_SECONDS = 1  # in which the servers clean up after the load's connections
HEADER = ("| load | seconds | lock calls | p99, ms | longest, ms | the load's rate | errors "
          "| elections | lost sessions | peak, MiB | result |\n"
          "|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|---|")


class Goal(NamedTuple):
    p99_ms: float
    longest_ms: float
    seconds: float  # after which the load is stopped
    must_finish: bool  # and without a rejected request


def peak_mib(pid: int) -> int:
    """0 if the process has ended."""
    try:
        with open("/proc/%d/status" % pid, encoding="ascii") as file:
            return sum(int(line.split()[1]) for line in file if line.startswith("VmHWM")) // 1024
    except OSError:
        return 0


class Trial:
    def __init__(self, name: str, load: Callable[[Greedy], None], scale: float, goal: Goal) -> None:
        self.name, self.load, self.scale, self.goal = name, load, scale, goal
        files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
        self.cluster = Secured(len(SERVERS))
        self.waits, self.progress, self.peak = Waits(), Progress(), 0
        self.problems: List[str] = []
        self.is_broken = False  # a server has crashed, or takes too much memory
        prepare(self.cluster)
        self.cluster.add_user("locker", "read,lock /locks")
        with self.cluster.root() as root:
            root.call("create", "/locks", b"")

    def election_round(self) -> int:
        return max(int(self.cluster.status(server)["round"]) for server in SERVERS)

    def watch(self, seconds: float, goes_on: Callable[[], bool] = lambda: True) -> None:
        until = time.monotonic() + seconds
        while not self.is_broken and time.monotonic() < until and goes_on():
            time.sleep(0.02)
            self.peak = max(self.peak, *(peak_mib(server.pid) for server in self.cluster.servers))
            self.require(self.peak <= MEMORY_MIB_MAX, "memory")
            self.require(all(s.process.poll() is None for s in self.cluster.servers), "crash")
            self.is_broken = "memory" in self.problems or "crash" in self.problems

    def require(self, holds: bool, problem: str) -> None:
        if not holds:
            self.problems.append(problem)

    def generate(self) -> None:
        os.setpgid(0, 0)  # so that its commands end with it
        os.nice(19)  # a real client would be on another machine
        self.load(Greedy(self.cluster, self.scale, self.progress))

    def run_load(self) -> str:
        """Returns the load's rate."""
        greedy = spawn(self.generate)
        self.watch(self.goal.seconds, greedy.is_alive)
        rate = self.progress.rate()
        if greedy.is_alive():
            rate += ", stopped"
            self.require(self.is_broken or not self.goal.must_finish, "did not finish")
            os.killpg(greedy.pid, signal.SIGKILL)
        else:
            self.require(greedy.exitcode == 0, "the load failed")
        greedy.join()
        return rate

    def run(self) -> bool:
        workers = [spawn(lock_worker, self.cluster, server, self.waits) for server in SERVERS]
        wait_for(lambda: len(self.waits.sorted_ms()) >= 30, "the lock workers run")
        self.waits.restart()
        first_round, began = self.election_round(), time.monotonic()
        rate = self.run_load()
        seconds = time.monotonic() - began
        self.watch(AFTERMATH_SECONDS)
        elections = 0 if self.is_broken else self.election_round() - first_round
        ms = self.waits.sorted_ms()
        errors = self.waits.errors.value + sum(not worker.is_alive() for worker in workers)
        errors += self.progress.errors.value if self.goal.must_finish else 0
        lost = self.waits.lost_sessions.value
        self.end(workers)
        p99 = ms[len(ms) * 99 // 100]
        self.require(p99 < self.goal.p99_ms and ms[-1] <= self.goal.longest_ms, "slow locks")
        self.require(errors + elections + lost == 0, "errors")
        print("| %s | %.1f | %d | %.1f | %.0f | %s | %d | %s | %d | %d | %s |" % (
            self.name, seconds, len(ms), p99, ms[-1], rate, errors,
            "?" if self.is_broken else elections, lost, self.peak,
            ", ".join(self.problems) or "ok"), flush=True)
        return not self.problems

    def end(self, workers: List[Any]) -> None:
        for worker in workers:
            worker.kill()
            worker.join()
        for server in self.cluster.servers:
            server.end(signal.SIGKILL)
        shutil.rmtree(self.cluster.folder)
