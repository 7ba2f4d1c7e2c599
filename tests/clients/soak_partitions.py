"""soak_partitions.py -- workers in different languages share 32 partitions under random faults.

usage: TIDELOCK_BUILD=build [SEED=N] python3 tests/clients/soak_partitions.py SECONDS [DRIVER...]

The default drivers are python, go and java. Each round has one to three faults. The checks use
neither the `partitions` recipe nor a library's idea of what it holds. The test fails if:

- a task starts while another worker's task of that partition runs. The one excuse is a worker that
  was paused past its session, and its `held` must then be false;
- a task's write, which names no guard, is applied after a write of its successor;
- after a round, some partition gets no owner that can write, or the shares stay uneven;
- a loop ends by itself, or a library writes to stderr.
"""
import collections
import math
import os
import random
import signal
import sys
import time
from dataclasses import dataclass
from typing import Callable, Counter, Dict, List, Optional

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from commands import Driver, Failed, run_script  # noqa: E402
from proxy import Proxy  # noqa: E402
from servers import Servers  # noqa: E402
from tidelock import begin, same  # noqa: E402

SEED = int(os.environ.get("SEED") or random.SystemRandom().randrange(1 << 32))
COUNT, SESSION_S, LOCK_DELAY_S = 32, 3, 5
RECOVERY_S = 60  # far longer than a session and a lock delay
WRITE_INTERVAL_S, STOP_S_MAX = 1, 0.3
LEDGER = """return { mark = function(tx, args)
  local path = "/ledger/" .. args.partition
  local last = tonumber(tx:get(path) or 0)
  if args.token < last then
    tx:create("/late/", args.partition .. ": " .. args.token .. " after " .. last,
              { sequential = true })
  else
    tx:set(path, tostring(args.token))
  end
end }"""


@dataclass
class Task:
    """It runs from its event `entered` until this test tells it to return."""
    number: int
    token: int
    write: Optional[int] = None  # the command in flight
    sent_at: float = 0
    wrote_at: float = 0  # when the last successful write was sent
    end_at: float = math.inf
    end_with: str = "return"
    is_superseded: bool = False


class Worker:
    def __init__(self, name: str, cluster: Servers) -> None:
        language, *flags = name.split()
        self.name, self.command = name, run_script(language, "driver", *flags)
        self.proxy = Proxy(cluster.addresses)
        self.proxy.without_lock_delay = ()
        self.is_paused, self.excused_until = False, 0.0
        self.launch()

    def launch(self) -> None:
        self.driver, self.is_stopping = Driver(self.command, self.name), False
        self.tasks: Dict[int, Task] = {}
        self.driver.result(self.driver.begin("connect", {
            "servers": self.proxy.servers, "session_ms": SESSION_S * 1000, "timeout_ms": 60000}),
            120, "the connection of " + self.name)
        self.start_loop()

    def start_loop(self) -> None:
        self.is_stopping = False
        self.loop = self.driver.begin("partitions", "/shards", {"count": COUNT})

    def write(self, task: Task) -> None:
        task.sent_at = time.monotonic()
        task.write = self.driver.begin("inside", task.number, "call", "ledger.mark",
                                       {"partition": task.number, "token": task.token})


class Soak:
    def __init__(self, names: List[str]) -> None:
        self.rng, self.cluster = random.Random(SEED), Servers(3)
        self.counts: Counter[str] = collections.Counter()
        self.root = self.cluster.root()
        self.root.write("create", "/tidelock/recipes/ledger", LEDGER.encode(), parents=True)
        for path in ("/late", *("/ledger/%d" % number for number in range(COUNT))):
            self.root.write("create", path, b"0", parents=True)
        self.workers = [Worker(name, self.cluster) for name in names]

    # --- the tasks, and the checks ---

    def serve(self, seconds: float, until: Callable[[], bool] = lambda: False) -> bool:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for worker in self.workers:
                self.read_events(worker)
                for task in [] if worker.is_paused else list(worker.tasks.values()):
                    self.advance(worker, task)
            if until():
                return True
            time.sleep(0.05)
        return False

    def read_events(self, worker: Worker) -> None:
        driver = worker.driver
        same([driver.exited, driver.new_stderr()], ["", ""], "exit and stderr of " + worker.name)
        if driver.is_done(worker.loop):
            assert worker.is_stopping, "the loop of %s ended: %r" % (
                worker.name, driver.responses[worker.loop])
            same(worker.tasks, {}, "the tasks of a loop that has ended")
            worker.start_loop()
        while driver.events:
            event, number, *token = driver.events.pop(0)
            if event == "entered":
                self.entered(worker, Task(number, token[0]))
            elif event == "interrupted" and number in worker.tasks:
                worker.tasks[number].end_at = time.monotonic() + self.rng.uniform(0, STOP_S_MAX)
                worker.tasks[number].sent_at = 0  # it writes once more

    def entered(self, worker: Worker, task: Task) -> None:
        for other in self.workers:
            old = other.tasks.get(task.number)
            if old:
                assert other is not worker and time.monotonic() < other.excused_until, \
                    "two owners: %s runs %s, and %s runs %s" % (other.name, old, worker.name, task)
                old.is_superseded = True
        worker.tasks[task.number] = task
        self.counts["tasks"] += 1

    def advance(self, worker: Worker, task: Task) -> None:
        driver, now = worker.driver, time.monotonic()
        if task.write:
            if not driver.is_done(task.write):
                return
            try:
                driver.result(task.write)
                task.wrote_at = task.sent_at
                self.counts["writes"] += 1
            except Failed as error:
                self.counts["writes that failed with " + error.name] += 1
            task.write = None
        if task.is_superseded:
            same(driver.do("held", "partition-%d" % task.number), False, "`held` of %s" % task)
            self.counts["tasks superseded in a pause"] += 1
            task.is_superseded = False
        if now - task.sent_at > WRITE_INTERVAL_S:
            worker.write(task)
        elif now >= task.end_at:
            del worker.tasks[task.number]
            driver.do("tell", task.number, task.end_with)

    def recover(self) -> float:
        """Waits until every partition has an owner that can write, and returns the seconds."""
        def shares() -> List[List[int]]:
            return [sorted(t.number for t in worker.tasks.values()
                           if t.wrote_at > began and t.end_at == math.inf)
                    for worker in self.workers]

        def is_stable() -> bool:
            sizes = [len(share) for share in shares()]
            return sorted(sum(shares(), [])) == list(range(COUNT)) and max(sizes) - min(sizes) <= 1

        began = time.monotonic()
        assert self.serve(RECOVERY_S, is_stable), "partitions without an owner: %s of %s" % (
            set(range(COUNT)).difference(*shares()), shares())
        late = self.root.insist("children", "/late")["children"]
        same([self.root.insist("get", "/late/" + name)["data"] for name in late], [],
             "the writes after a successor's")
        return time.monotonic() - began

    # --- faults ---

    def kill_leader(self, _: Worker) -> None:
        leader = self.cluster.leader()
        self.cluster.kill(leader)
        self.serve(self.rng.uniform(0, 2))
        self.cluster.restart(leader)

    def pause_leader(self, _: Worker) -> None:
        process = self.cluster.processes[self.cluster.leader()].process
        process.send_signal(signal.SIGSTOP)
        try:
            self.serve(self.rng.uniform(0.5, SESSION_S + 1))
        finally:
            process.send_signal(signal.SIGCONT)

    def pause_worker(self, worker: Worker) -> None:
        """The writes that its tasks start in the pause run when it continues."""
        worker.is_paused, worker.excused_until = True, math.inf
        with worker.driver.paused():
            self.serve(0.1)
            for task in worker.tasks.values():
                if not task.write:
                    worker.write(task)
            self.serve(self.rng.choice((1, SESSION_S + 1, SESSION_S + LOCK_DELAY_S + 2)))
        worker.is_paused, worker.excused_until = False, time.monotonic() + 2

    def time_out(self, worker: Worker) -> None:
        with worker.proxy.delaying(self.rng.choice(("requests", "responses"))):
            self.serve(self.rng.choice((1, SESSION_S + 1, SESSION_S + LOCK_DELAY_S + 2)))

    def kill_worker(self, worker: Worker) -> None:
        worker.driver.kill()
        worker.launch()

    def restart_loop(self, worker: Worker) -> None:
        worker.is_stopping = True
        worker.driver.begin("cancel", worker.loop)

    def fail_tasks(self, worker: Worker) -> None:
        for task in list(worker.tasks.values())[::3]:
            task.end_at, task.end_with = 0, self.rng.choice(("return", "throw"))

    def run(self, seconds: float) -> None:
        faults = [self.kill_leader, self.pause_leader, self.pause_worker, self.time_out,
                  self.kill_worker, self.restart_loop, self.fail_tasks]
        pending: List[Callable[[Worker], None]] = []
        slowest, end = self.recover(), time.monotonic() + seconds
        while time.monotonic() < end:
            for _ in range(self.rng.randint(1, 3)):
                pending = pending or self.rng.sample(faults, len(faults))
                fault, worker = pending.pop(), self.rng.choice(self.workers)
                print("#", time.strftime("%X"), fault.__name__, worker.name, flush=True)
                self.counts[fault.__name__] += 1
                fault(worker)
                self.serve(self.rng.uniform(0, 0.5))
            slowest = max(slowest, self.recover())
            for worker in self.workers:
                worker.proxy.requests.clear()
        print("# %s\n# the slowest recovery took %.1f s" % (dict(self.counts), slowest))


def main() -> None:
    if len(sys.argv) < 2 or not sys.argv[1].isdigit():
        sys.exit(__doc__)
    seconds = int(sys.argv[1])
    begin(seconds + 600)
    print("1..1\n# SEED=%d" % SEED, flush=True)
    Soak(sys.argv[2:] or ["python", "go", "java"]).run(seconds)
    print("ok 1 - every partition had one owner")


main()
