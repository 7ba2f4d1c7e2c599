#!/usr/bin/env python3
"""Checks the histories of a real cluster under faults with Porcupine. See README.md."""
import argparse
import collections
import json
import os
import random
import subprocess
import sys
import time
from typing import Any, Counter, Dict

HERE = os.path.dirname(os.path.abspath(__file__))
BUILD = os.environ.setdefault("TIDELOCK_BUILD", os.path.join(HERE, "../../build"))
sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(HERE, "../lib"))
from faults import FaultyCluster  # noqa: E402
from tidelock import begin  # noqa: E402

FAULTS = ("kill", "pause", "partition", "membership")
# A run continues until it has seen each of these, so that it cannot pass without evidence.
REQUIRED = ("read", "write", "compare and set", "mirror read from memory", "guarded write")
OVERTIME_S = 900


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--seconds", type=float, default=60, help="start rounds for this long (default: 60)")
    add("--seed", type=int, default=int(os.environ.get("SEED", random.randrange(1 << 31))),
        help="selects the faults and operations, but not their timing")
    add("--fault-seconds", type=float, default=3, help="the longest fault (default: 3)")
    add("--pause-ms", type=int, default=20,
        help="the mean pause between a worker's operations (default: 20)")
    add("--bounded", action="store_true", help="use bounded mirrors, which must fail the check")
    add("--output", default=os.path.join(BUILD, "porcupine"),
        help="the directory for visualizations (default: build/porcupine)")
    return parser.parse_args()


def build_program() -> str:
    program = os.path.abspath(os.path.join(BUILD, "clients/go/porcupine"))
    built = subprocess.run([os.path.join(HERE, "../clients/go/run"), "exec", "go", "build", "-o",
                            program, "."], cwd=HERE, check=False,
                           env={**os.environ, "TIDELOCK_BUILD": os.path.abspath(BUILD)})
    if built.returncode != 0:
        sys.exit(built.returncode)
    return program


def run_round(program: str, cluster: FaultyCluster, number: int,
              options: argparse.Namespace) -> Dict[str, Any]:
    """Injects each kind of fault once, and returns the program's report."""
    with subprocess.Popen([program, "-servers", cluster.addresses(), "-round", str(number),
                           "-seed", str(options.seed + 100 * number),
                           "-pause", "%dms" % options.pause_ms, "-bounded=%s" % options.bounded,
                           "-output", os.path.abspath(options.output)],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as workers:
        try:
            assert workers.stdout and workers.stdout.readline() == "ready\n", "no round started"
            for fault in cluster.random.sample(FAULTS, len(FAULTS)):
                cluster.linger()
                cluster.inject(fault)
            report = workers.communicate()[0]
        finally:
            workers.kill()
    assert workers.returncode == 0, "the round ended with status %d" % workers.returncode
    return json.loads(report)


def main() -> int:
    options = parse_arguments()
    program = build_program()
    begin(options.seconds + OVERTIME_S)
    print("seed %d" % options.seed, flush=True)
    cluster = FaultyCluster(options.seed, options.fault_seconds)
    cluster.wait(lambda: cluster.command("mirror", "enable", "/mirrored").wait() == 0,
                 "mirror leases are enabled")
    counts: Counter[str] = collections.Counter()
    start, rounds, failures = time.monotonic(), 0, None
    while not failures and (time.monotonic() - start < options.seconds or
                            not all(counts[name] for name in REQUIRED)):
        rounds += 1
        report = run_round(program, cluster, rounds, options)
        counts.update(report["counts"])
        failures = report["failures"]
        print("round %d: %d operations" % (rounds, report["counts"]["operations"]), flush=True)
    for name, count in sorted(counts.items()) + sorted(cluster.counts.items()):
        print("%9d %s" % (count, name))
    print("\n".join(failures) if failures else
          "linearizable: %d operations and %d faults in %d seconds" %
          (counts["operations"], sum(cluster.counts.values()), time.monotonic() - start))
    return 1 if failures else 0


sys.exit(main())
