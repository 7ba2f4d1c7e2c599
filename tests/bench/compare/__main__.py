"""The program behind tests/bench/compare.sh: options, the order of things, what is kept."""
import argparse
import copy
import json
import os
import platform
import shutil
import signal
import sys
import tempfile
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import document  # noqa: E402
import figures   # noqa: E402
import measure   # noqa: E402
from rows import GROUPS, LOADS, OUTAGE, BIG, loads_of  # noqa: E402
from systems import SYSTEMS, Missing, end_children  # noqa: E402

KEPT = ("systems", "rows", "rounds", "seconds", "warmup", "jvm_warmup", "outages", "nodes")
ATTEMPTS = 3
ENDS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class Interrupted(KeyboardInterrupt):
    """By the signal that is its argument."""


def words(allowed):
    def read(text):
        chosen = text.split(",")
        for word in chosen:
            if word not in allowed:
                raise argparse.ArgumentTypeError("%s: use %s" % (word, ", ".join(allowed)))
        return chosen
    return read


def options(argv):
    parser = argparse.ArgumentParser(prog="compare.sh", description=__doc__)
    parser.add_argument("--systems", type=words(SYSTEMS), default=list(SYSTEMS))
    parser.add_argument("--rows", type=words(GROUPS), default=list(GROUPS))
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=4, help="that a load is measured")
    parser.add_argument("--warmup", type=int, default=2)
    parser.add_argument("--jvm-warmup", type=int, default=90, metavar="SECONDS",
                        help="limits how long ZooKeeper's JIT compilers are waited for in a round")
    parser.add_argument("--outages", type=int, default=5)
    parser.add_argument("--nodes", type=int, default=1000000)
    parser.add_argument("--dir", default=None, help="where the servers' data goes: a disk")
    parser.add_argument("--out", default=None,
                        help="where results.json, table.md and chart.svg go")
    parser.add_argument("--doc", default=None,
                        help="a document whose tables, chart and figures are made anew")
    parser.add_argument("--from", dest="sources", nargs="+", default=None,
                        help="measure nothing: read these results.json, each row from the "
                        "last that has it")
    return parser.parse_args(argv)


class Run:
    def __init__(self, args, folder, versions):
        self.args, self.folder, self.versions = args, folder, versions
        self.results, self.limits, self.begun = {}, [], time.monotonic()
        self.warmups, self.failures = [], []
        self.whole = None  # what was known after the last round that came to its end

    def say(self, text):
        since = time.monotonic() - self.begun
        print("[%4d s] %s" % (since, text), file=sys.stderr, flush=True)

    def round_ended(self):
        self.whole = copy.deepcopy({
            "machine": machine(), "options": {k: vars(self.args)[k] for k in KEPT},
            "versions": self.versions, "limits": self.limits, "results": self.results,
            "jvm_warmups": self.warmups, "failures": self.failures})
        if self.args.out:
            document.write(self.args.out, self.whole)

    def keep(self, row, variant, result):
        """A figure that could not be had is a gap in the table, said here, and no end."""
        self.results.setdefault(row.key, {}).setdefault(variant, []).append(result or {})
        shown = figures.show(row.figure, (result or {}).get(row.figure))
        self.say("%s, %s: %s" % (variant, row.title, shown or "no figure"))

    def attempt(self, what, work):
        """The result of the first attempt that has one, or None."""
        for _ in range(ATTEMPTS):
            try:
                return work()
            except Exception as error:  # one figure less, but not all that was measured before
                self.say("%s: %s: %s" % (what, type(error).__name__, error))
                self.failures.append(what)
        return None

    def turn(self, number):
        """The systems of a round, each time beginning with another, so that whatever else
        the machine does falls on all of them."""
        names = self.args.systems
        return [SYSTEMS[names[(number + i) % len(names)]] for i in range(len(names))]

    def started(self, kind, work):
        system = kind(self.folder)
        try:
            system.start()
            return work(system)
        finally:
            system.stop()

    def loads(self, number):
        rows = [row for row in LOADS if row.group in self.args.rows]
        if not rows:
            return
        self.limits.append(measure.machine(self.folder))
        self.say("round %d: the machine: %s" % (number + 1, self.limits[-1]))
        for kind in self.turn(number):
            found = dict.fromkeys(loads_of(kind.name, rows, self.args.systems))
            self.attempt(kind.name + ", new servers", lambda k=kind, f=found: self.started(
                k, lambda system: self.load_rows(system, f)))
            for (row, variant), result in found.items():
                self.keep(row, variant, result)
        self.round_ended()

    def load_rows(self, system, found):
        """Measures the loads that have no result yet. Raises if one is still left."""
        missing = [key for key, result in found.items() if result is None]
        if system.name == "zookeeper":
            self.warmups.append(measure.warm_up(
                system, [row.warmup_load for row, _ in missing], self.args.jvm_warmup))
            self.say("the JVMs' warm-up: %s" % self.warmups[-1])
        for row, variant in missing:
            found[row, variant] = self.attempt(
                "%s, %s" % (variant, row.title), lambda v=variant, r=row:
                measure.load(system, v, r.load, self.args.seconds, self.args.warmup))
            if found[row, variant] is None:
                system.await_leader()  # raises if the other loads would fail too
        if None in found.values():
            raise RuntimeError("a load failed %d times" % ATTEMPTS)

    def outages(self):
        for number in range(self.args.outages if OUTAGE.group in self.args.rows else 0):
            for kind in self.turn(number):
                result = self.attempt(
                    kind.name + ", outage", lambda k=kind: self.started(k, measure.outage))
                self.keep(OUTAGE, kind.name, result)
            self.round_ended()

    def nodes(self):
        if BIG[0].group not in self.args.rows:
            return
        for kind in self.turn(0):
            found = self.attempt(kind.name + ", nodes", lambda k=kind: self.started(
                k, lambda system: measure.nodes(system, self.args.nodes, 3)))
            for row in BIG:
                self.keep(row, kind.name, (found or {}).get(row.key))
        self.round_ended()

    def all(self):
        """The exit status. An interruption loses the round that it falls into."""
        try:
            for number in range(self.args.rounds):
                self.loads(number)
            self.outages()
            self.nodes()
        except Interrupted as interruption:
            self.say("interrupted: the rounds before this one are kept")
            return 128 + interruption.args[0]
        return 0


def machine():
    with open("/proc/cpuinfo", encoding="ascii", errors="replace") as file:
        models = [line.split(":", 1)[1].strip()
                  for line in file if line.startswith("model name")]
    return {"processor": models[0] if models else "?", "cores": os.cpu_count(),
            "kernel": platform.release(), "load_average": os.getloadavg()[0]}


def read_kept(paths):
    data = {"results": {}, "limits": []}
    for path in paths:
        with open(path, encoding="utf-8") as file:
            more = json.load(file)
        data = dict(more, results={**data["results"], **more["results"]},
                    limits=data["limits"] + more["limits"])
    return data


def measured(args):
    """The data, None if no round came to its end, and the exit status."""
    try:
        versions = {name: SYSTEMS[name].version() for name in args.systems}
    except Missing as missing:
        sys.exit("compare.sh: %s, or leave it out by --systems" % missing)
    folder = tempfile.mkdtemp(prefix="tidelock-compare-", dir=args.dir)
    run = Run(args, folder, versions)
    try:
        status = run.all()
    finally:
        end_children()
        shutil.rmtree(folder, ignore_errors=True)
    return run.whole, status


def interrupted(number, _):
    """What is done about it is not interrupted in its turn."""
    for signo in ENDS:
        signal.signal(signo, signal.SIG_IGN)
    raise Interrupted(number)


def heed_signals():
    """A shell's background job ignores SIGINT, but whoever sends it means it. SIGHUP is
    left ignored: that is what nohup is for."""
    for signo in ENDS:
        if signo != signal.SIGHUP or signal.getsignal(signo) != signal.SIG_IGN:
            signal.signal(signo, interrupted)


def main():
    args = options(sys.argv[1:])
    data, status = (read_kept(args.sources), 0) if args.sources else measured(args)
    if data is None:
        sys.exit(status)
    if args.out:
        document.write(args.out, data)
    if args.doc and status == 0:
        document.write_doc(args.doc, data)
    print(document.tables(data, figures.plain))
    sys.exit(status)


if __name__ == "__main__":
    heed_signals()
    try:
        main()
    except Interrupted as before_or_behind_the_rounds:
        end_children()
        sys.exit(128 + before_or_behind_the_rounds.args[0])
