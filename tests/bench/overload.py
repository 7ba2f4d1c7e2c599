#!/usr/bin/env python3
"""overload.py -- one user puts a secured cluster under load while another user takes locks.

    TIDELOCK_BUILD=build python3 tests/bench/overload.py
    TIDELOCK_BUILD=build python3 tests/bench/overload.py --scale 0.02 mass-expiry limits

Prints one row for each load, and exits with 1 if a row misses its goal. README.md explains both.
"""
import argparse
import os
import sys
from typing import Dict, List

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "overload"), os.path.join(HERE, "../lib")]
import floods  # noqa: E402
import limits  # noqa: E402
import ordinary  # noqa: E402
from tidelock import begin  # noqa: E402
from trial import HEADER, Goal, Trial  # noqa: E402

ORDINARY = Goal(p99_ms=25, longest_ms=100, seconds=30, must_finish=True)
LIMITS = Goal(p99_ms=1000, longest_ms=1000, seconds=5, must_finish=False)
LOADS = {**ordinary.LOADS, **limits.LOADS, **floods.LOADS}
USUAL_LIMITS = ["session-end", "resent-calls", "watch-fan-out", "value-watches", "waiting-paths",
                "recipe-compile", "slow-calls", "slow-triggers", "large-parent", "nested-quotas",
                "pipelined-locks", "connections", "sessions", "requests", "request-bytes",
                "unread-output", "costly-queries"]
GROUPS: Dict[str, List[str]] = {
    "ordinary": list(ordinary.LOADS), "limits": USUAL_LIMITS, "all": list(LOADS)}

parser = argparse.ArgumentParser(description=(__doc__ or "").split("\n", maxsplit=1)[0],
                                 epilog="loads: " + ", ".join(LOADS))
parser.add_argument("loads", nargs="*", default=["ordinary", "limits"], metavar="LOAD",
                    help="a load, or one of " + ", ".join(GROUPS) + "; default: ordinary limits")
parser.add_argument("--scale", type=float, default=1, help="multiplies each load's size")
parser.add_argument("--seconds", type=float, help="stops each load after this time")
args = parser.parse_args()
names = [name for word in args.loads for name in GROUPS.get(word, [word])]
if not set(names) <= set(LOADS):
    parser.error("unknown load; the loads are " + ", ".join(LOADS))
if args.scale <= 0:
    parser.error("--scale must be above 0")


def run(name: str) -> bool:
    goal = ORDINARY if name in ordinary.LOADS else LIMITS
    seconds = args.seconds or goal.seconds * max(args.scale, 1)
    return Trial(name, LOADS[name], args.scale, goal._replace(seconds=seconds)).run()


begin(len(names) * ((args.seconds or ORDINARY.seconds * max(args.scale, 1)) + 60))
print(HEADER, flush=True)
sys.exit(0 if all([run(name) for name in names]) else 1)
