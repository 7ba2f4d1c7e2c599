"""random_grants.py -- runs random sequences of blocks, leader loops, faults and shutdowns in client
libraries, judges them by the ten rules of clients/README.md, and prints TAP.

A LIBRARY is c, lua, python, 'python --blocking', javascript, go or java. LIBRARY=COMMAND starts
another driver for it. SEED sets the first seed; each sequence has its own. Odd seeds use copies
of the built-in recipes, or all seeds with TIDELOCK_TEST_COPIES=1.
"""
import argparse
import collections
import os
import random
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Dict, Iterator, List, Optional, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
import copies  # noqa: E402
from commands import Driver, Skipped, run_script  # noqa: E402
from lifecycle import sequences  # noqa: E402
from lifecycle.model import Violation  # noqa: E402
from lifecycle.run import attempt  # noqa: E402
from lifecycle.sequences import Step  # noqa: E402
from servers import Servers  # noqa: E402
from tidelock import begin  # noqa: E402

START_S = 120  # a runtime can take long to start on a busy machine
Failure = Tuple[int, List[Step], Violation]  # with the seed


class Runner:
    """Runs sequences in one driver process, which it replaces after a violation."""

    def __init__(self, library: "Library") -> None:
        self.library = library
        self.driver: Optional[Driver] = None

    def run(self, steps: List[Step], patience_s: float) -> Optional[Violation]:
        if not self.driver:
            self.driver = Driver(self.library.command)
            self.driver.result(self.driver.begin("tasks"), START_S, "the driver's first command")
        violation = attempt(self.driver, self.library.cluster, self.library.language, steps,
                            patience_s)
        if violation:
            self.stop()
        return violation

    def stop(self) -> None:
        if self.driver:
            self.driver.kill()
        self.driver = None


class Library:
    def __init__(self, argument: str, cluster: Servers, options: argparse.Namespace) -> None:
        self.name, _, command = argument.partition("=")
        self.language, *flags = self.name.split()
        self.command = command or run_script(self.language, "driver", *flags)
        self.cluster, self.options = cluster, options
        self.failures: List[Failure] = []
        self.count, self.lock = 0, threading.Lock()

    def work(self, seeds: Iterator[int]) -> None:
        runner, options = Runner(self), self.options
        for seed in seeds:
            if self.failures and not options.keep_going or time.monotonic() > options.deadline:
                break
            steps = sequences.parse(options.steps) if options.steps \
                else sequences.generate(seed, copies.IS_ENABLED or seed % 2 == 1)
            violation = runner.run(steps, options.patience)
            with self.lock:
                self.count += 1
                self.failures += [(seed, steps, violation)] if violation else []
        runner.stop()

    def shorten(self, steps: List[Step], violation: Violation) -> List[Step]:
        def fails(shorter: List[Step], patience_s: float) -> bool:
            found = runner.run(shorter, patience_s)
            return bool(found and found.summary == violation.summary)

        runner, until = Runner(self), time.monotonic() + self.options.shorten
        shortest = sequences.shorten(steps, lambda s: time.monotonic() < until and fails(s, 2))
        if shortest != steps and not fails(shortest, self.options.patience):
            shortest = steps  # it only failed because the wait was short
        runner.stop()
        return shortest

    def check(self) -> List[str]:
        """Returns a description of each kind of violation."""
        seeds = iter(range(self.options.seed, self.options.seed + self.options.sequences))
        with ThreadPoolExecutor(self.options.drivers) as pool:
            list(pool.map(self.work, [seeds] * self.options.drivers))
        kinds: Dict[str, List[Failure]] = collections.defaultdict(list)
        for failure in sorted(self.failures, key=lambda f: len(f[1])):
            kinds[failure[2].summary].append(failure)
        lines = []
        for (seed, steps, violation), *others in kinds.values():
            lines += [*str(violation).splitlines(),
                      "  SEED=%d, and %d other sequences: %s" % (
                          seed, len(others), " ".join(str(other[0]) for other in others[:20])),
                      "  --steps '%s'" % sequences.describe(self.shorten(steps, violation))]
        return lines


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("libraries", nargs="+", metavar="LIBRARY")
    add("--sequences", type=int, default=100, help="for each library (default: 100)")
    add("--seconds", type=float, default=86400, help="start no sequence after this time")
    add("--drivers", type=int, default=4, help="concurrent processes of a library (default: 4)")
    add("--steps", help="run this sequence instead of random ones")
    add("--keep-going", action="store_true", help="list every kind of violation")
    add("--patience", type=float, default=30, help="seconds until a missing event is a violation")
    add("--shorten", type=float, default=60, help="seconds to look for a shorter sequence")
    options = parser.parse_args()
    options.seed = int(os.environ.get("SEED") or random.randrange(1 << 30))
    options.deadline = time.monotonic() + options.seconds
    return options


def main() -> int:
    options = parse()
    begin(1200 + options.sequences * len(options.libraries))
    print("1..%d\n# SEED=%d" % (len(options.libraries), options.seed), flush=True)
    failed = False
    for number, argument in enumerate(options.libraries, 1):
        with Servers(1) as cluster:
            cluster.add_copies()
            try:
                library = Library(argument, cluster, options)
            except Skipped as reason:
                print("ok %d - %s # SKIP %s" % (number, argument, reason), flush=True)
                continue
            started, lines = time.monotonic(), library.check()
        failed |= bool(lines)
        print("%sok %d - %s # %d sequences, %d s" % (
            "not " * bool(lines), number, library.name, library.count, time.monotonic() - started))
        print("".join("# %s\n" % line for line in lines), end="", flush=True)
    return int(failed)


sys.exit(main())
