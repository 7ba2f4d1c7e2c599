"""The program behind tests/bench/compare.sh: options, the order of things, what is kept."""
import argparse
import contextlib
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
from rows import (ALL, FULL, GROUPS, IDLE, IDLE_CPU, LOADS, ONE, OUTAGE, SECURED,  # noqa: E402
                  loads_of, stages)
from secured_systems import SECURED_SYSTEMS  # noqa: E402
from systems import SERVERS, SYSTEMS, Missing, end_children  # noqa: E402

KEPT = ("systems", "rows", "rounds", "seconds", "warmup", "jvm_warmup", "outages", "nodes")
ATTEMPTS = 3
SETTLE_S = 3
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
    parser.add_argument("--seconds", type=int, default=2, help="that a load is measured")
    parser.add_argument("--warmup", type=int, default=1, metavar="SECONDS", help="before each load")
    parser.add_argument("--jvm-warmup", type=int, default=90, metavar="SECONDS",
                        help="limits how long a ZooKeeper cluster's JIT compilers are waited for")
    parser.add_argument("--outages", type=int, default=3)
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


def label(row, variant):
    return "%s%s, %s" % ("secured " if row in SECURED else "", variant, row.title)


class Run:
    def __init__(self, args, folder, versions):
        self.args, self.folder, self.versions = args, folder, versions
        self.results, self.limits, self.begun = {}, [], time.monotonic()
        self.warmups, self.failures = [], []
        self.jvms = None  # the ZooKeeper cluster that is warmed up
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
        self.say("%s: %s" % (label(row, variant), shown or "no figure"))

    def attempt(self, what, work, attempts=ATTEMPTS):
        """The result of the first attempt that has one, or None."""
        for _ in range(attempts):
            try:
                return work()
            except Exception as error:  # one figure less, but not all that was measured before
                self.say("%s: %s: %s" % (what, type(error).__name__, error))
                self.failures.append(what)
        return None

    def turn(self, number, kinds=SYSTEMS):
        """The systems of a round, each time beginning with another, so that whatever else
        the machine does falls on all of them."""
        names = self.args.systems
        return [kinds[names[(number + i) % len(names)]] for i in range(len(names))]

    @contextlib.contextmanager
    def running(self, kind):
        system = kind(self.folder)
        try:
            system.start()
            yield system
        finally:
            system.stop()

    def started(self, kind, work):
        with self.running(kind) as system:
            return work(system)

    def loads(self, kinds, all_rows):
        rows = [row for row in all_rows if row.group in self.args.rows]
        if rows and not self.limits:
            self.limits.append(measure.machine(self.folder))
            self.say("the machine: %s" % self.limits[-1])
        for stage in stages(rows):
            for number in range(self.args.rounds):
                for kind in self.turn(number, kinds):
                    self.load_turn(kind, stage, rows)
                self.round_ended()
        self.stop_jvms()

    def load_turn(self, kind, rows, warmup_rows):
        """Each attempt measures the loads that have no result yet."""
        found = dict.fromkeys(loads_of(kind.name, rows, self.args.systems))

        def work():
            if kind.name == "zookeeper":
                self.load_rows(self.warm_jvms(kind, warmup_rows), found)
            else:
                self.started(kind, lambda system: self.load_rows(system, found))
        for _ in range(ATTEMPTS):
            if None in found.values():
                self.attempt(kind.name + ", servers", work, 1)
        for (row, variant), result in found.items():
            self.keep(row, variant, result)

    def load_rows(self, system, found):
        for row, variant in [key for key, result in found.items() if result is None]:
            found[row, variant] = self.attempt(
                label(row, variant), lambda v=variant, r=row:
                measure.load(system, v, r.load, self.args.seconds, self.args.warmup), 1)
            if found[row, variant] is None:
                system.await_leader()  # raises if the other loads would fail too

    def warm_jvms(self, kind, rows):
        """A warm-up takes over a minute, so its cluster is kept
        unless a server exits. It idles during the other systems' turns."""
        if self.jvms and len(self.jvms.pids) == SERVERS:
            return self.jvms
        self.stop_jvms()
        self.jvms = kind(self.folder)
        try:
            self.jvms.start()
            warmup = measure.warm_up(self.jvms, [row.warmup_load for row in rows],
                                     self.args.jvm_warmup)
        except Exception:
            self.stop_jvms()
            raise
        self.warmups.append(dict(warmup, cluster=kind.__name__))
        self.say("the JVMs' warm-up: %s" % self.warmups[-1])
        return self.jvms

    def stop_jvms(self):
        if self.jvms:
            self.jvms.stop()
        self.jvms = None

    def outages(self):
        for number in range(self.args.outages if OUTAGE.group in self.args.rows else 0):
            for kind in self.turn(number):
                result = self.attempt(
                    kind.name + ", outage", lambda k=kind: self.started(k, measure.outage))
                self.keep(OUTAGE, kind.name, result)
            self.round_ended()

    def idle(self):
        def work():
            with contextlib.ExitStack() as stack:
                systems = [stack.enter_context(self.running(kind)) for kind in self.turn(0)]
                return measure.idle(systems, SETTLE_S)
        if IDLE.group not in self.args.rows:
            return
        found = self.attempt("idle servers", work) or {}
        for name in self.args.systems:
            for row in (IDLE, IDLE_CPU):
                self.keep(row, name, found.get(name, {}).get(row.key))
        self.round_ended()

    def nodes(self):
        """Each system's rows are saved at once, because a peer takes over a minute."""
        for kind in self.turn(0) if FULL.group in self.args.rows else ():
            found = self.attempt(kind.name + ", nodes", lambda k=kind: self.started(
                k, lambda system: measure.nodes(system, self.args.nodes, SETTLE_S)), 2)
            for row in (FULL, ONE, ALL):
                self.keep(row, kind.name, (found or {}).get(row.key))
            self.round_ended()

    def all(self):
        """The exit status. An interruption loses the round that it falls into."""
        try:
            self.loads(SYSTEMS, LOADS)
            self.loads(SECURED_SYSTEMS, SECURED)
            self.outages()
            self.idle()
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
