"""conformance.py -- checks client libraries against the rules in rules/, and prints TAP.

usage: TIDELOCK_BUILD=build python3 tests/clients/conformance.py [OPTION...] DRIVER...

DRIVER is c, lua, python, javascript, go, java, or the command that starts any other driver (see
README.md). "python --blocking" selects the blocking client. All drivers run concurrently.

  --secured        use a cluster with TLS and `access = closed` for every rule
  --part WORD,...  for the following drivers, run only the modules of rules/ with these names and
                   the rules whose names contain one of the other words

With TIDELOCK_TEST_COPIES=1, the plain grants come from copies of the built-in recipes.
"""
import os
import queue
import shlex
import sys
import threading
import time
import traceback
from typing import List, Optional, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
import copies  # noqa: E402
import rules  # noqa: E402,F401  (registers the rules)
from commands import LANGUAGES, START_S, Driver, Failed, Skipped, run_script  # noqa: E402
from context import EXEMPT, RULES, Context, Rule  # noqa: E402
from servers import SecuredServers, Servers  # noqa: E402
from tidelock import PATIENT, Closed, Refused, begin  # noqa: E402

PROCESSES = 2  # per driver, because many rules mostly wait for timers
# C has explicit guards and no worker loop. Neither C nor Lua has a partitions loop.
OMITTED = {"c": ("rules.guards", "rules.workers", "rules.partitions"), "lua": ("rules.partitions",)}


class Report:
    """TAP output from several threads."""

    def __init__(self, count: int) -> None:
        self.lock, self.count, self.number, self.passed = threading.Lock(), count, 0, 0
        print("1..%d" % count, flush=True)

    def add(self, name: str, note: str, faults: List[str]) -> None:
        with self.lock:
            self.number += 1
            self.passed += not faults
            print("%sok %d - %s # %s" % ("not " if faults else "", self.number, name, note))
            for line in faults:
                print("# " + line)
            sys.stdout.flush()


class Worker:
    """Runs rules in one driver process, which it replaces after a failure."""

    def __init__(self, name: str, command: str, cluster: Servers, report: Report) -> None:
        self.name, self.command, self.cluster, self.report = name, command, cluster, report
        self.driver: Optional[Driver] = None

    def run(self, pending: "queue.SimpleQueue[Optional[Rule]]") -> None:
        for function in iter(pending.get, None):
            self.check(function)
        if self.driver:
            self.driver.kill()

    def check(self, function: Rule) -> None:
        driver = self.driver = self.driver or Driver(self.command, self.name)
        driver.uses_copies = copies.IS_ENABLED
        started, note, faults = time.monotonic(), "", []
        try:
            driver.result(driver.begin("tasks"), START_S, "the driver's first command")
            with Context(driver, self.cluster) as context:
                function(context)
                context.disconnect()
        except Skipped as e:
            note = "SKIP %s" % e
        except (AssertionError, Failed, Closed, Refused) as e:
            frame = next((f for f in traceback.extract_tb(e.__traceback__)
                          if f.name == function.__name__), None)
            faults = [str(e), "at %s:%d: %s" % (os.path.relpath(frame.filename), frame.lineno,
                                                frame.line) if frame else "outside the rule",
                      "The rule: " + " ".join((function.__doc__ or "").split())]
        except Exception:  # pylint: disable=broad-except
            faults = traceback.format_exc().splitlines()
        stderr = driver.new_stderr().splitlines()
        if stderr:
            faults += ["A library must not write to stderr, but the driver wrote:", *stderr[:60]]
        note = note or "%d ms" % ((time.monotonic() - started) * 1000)
        self.report.add("%s: %s" % (self.name, function.__name__), note, faults)
        if faults:
            driver.kill()
            self.driver = None


def matches(function: Rule, word: str) -> bool:
    if "rules." + word in sys.modules:
        return function.__module__ == "rules." + word
    return word in function.__name__


def parse(args: List[str]) -> List[Tuple[str, List[Rule]]]:
    """Each driver with its rules."""
    drivers, selected = [], RULES
    while args:
        arg = args.pop(0)
        if arg == "--part" and args:
            words = args.pop(0).split(",")
            selected = [r for r in RULES if any(matches(r, word) for word in words)]
            if not selected:
                sys.exit("no rule matches --part " + ",".join(words))
        elif not arg.startswith("-"):
            omitted = OMITTED.get(arg, ())
            drivers.append((arg, [r for r in selected if r.__module__ not in omitted
                                  and arg.partition(" ")[0] not in EXEMPT.get(r.__name__, ())]))
        elif arg != "--secured":
            sys.exit(__doc__)
    return drivers or sys.exit(__doc__)


def workers(number: int, driver: str, selected: List[Rule], cluster: Servers,
            report: Report) -> List[threading.Thread]:
    name = "%d-%s" % (number, os.path.basename(shlex.split(driver)[-1]))
    language, *flags = driver.split()
    if language in LANGUAGES:
        try:
            name, driver = driver, run_script(language, "driver", *flags)
        except Skipped as e:
            for function in selected:
                report.add("%s: %s" % (driver, function.__name__), "SKIP %s" % e, [])
            return []
    pending: "queue.SimpleQueue[Optional[Rule]]" = queue.SimpleQueue()
    for item in [*selected, *[None] * PROCESSES]:
        pending.put(item)
    return [threading.Thread(target=Worker(name, driver, cluster, report).run, args=(pending,),
                             daemon=True) for _ in range(PROCESSES)]


def main() -> None:
    drivers = parse(sys.argv[1:])
    begin(1200)
    cluster = (SecuredServers if "--secured" in sys.argv else Servers)(3, *PATIENT)
    cluster.add_echo_recipe()
    if copies.IS_ENABLED:
        cluster.add_copies()
    report = Report(sum(len(selected) for _, selected in drivers))
    threads = [thread for number, (driver, selected) in enumerate(drivers, 1)
               for thread in workers(number, driver, selected, cluster, report)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    sys.exit(0 if report.passed == report.count else 1)


main()
