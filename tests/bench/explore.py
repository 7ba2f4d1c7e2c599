#!/usr/bin/env python3
"""explore.py -- measures how many interleavings `tidelock recipe explore` checks in a second of
CPU time.

    TIDELOCK_BUILD=build python3 tests/bench/explore.py [--depth 7]

An interleaving is one distinct sequence of steps whose last step was executed and checked.
Steps that are not enabled, and sequences that are skipped because they extend a known state, do
not count. The time includes everything: starting the program, returning to each state, the
invariants, and the final checks of each new state, which close all sessions and let time pass.
"""
import argparse
import os
import re
import resource
import subprocess
from typing import List

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.environ.get("TIDELOCK_BUILD", os.path.join(ROOT, "build"))
TIDELOCK = os.path.join(BUILD, "bin", "tidelock")
LOCK = os.path.join(ROOT, "recipes", "lock.lua")


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(title: str, arguments: List[str]) -> None:
    began = cpu_seconds()
    report = subprocess.run([TIDELOCK, "recipe", "explore", LOCK, *arguments, "--seeds", "0"],
                            check=True, capture_output=True, text=True).stdout
    took = cpu_seconds() - began
    found = re.search(r"(\d+) interleavings \(all up to depth (\d+)\), (\d+) states", report)
    assert found, report
    count, depth, states = map(int, found.groups())
    print(f"| {title} | {depth} | {count:,} | {states:,} | {took:.2f} | {count / took:,.0f} |")


def main() -> None:
    parser = argparse.ArgumentParser(description="Measure the speed of the recipe explorer.")
    parser.add_argument("--depth", type=int, default=7)
    depth = str(parser.parse_args().depth)
    print("| Exploration of `lock` | Depth | Interleavings | States | CPU (s) | Per second |")
    print("|---|--:|--:|--:|--:|--:|")
    for name in ("one holder at a time, with rising tokens",
                 "calls get the lock in order, and not during its delay"):
        measure(name.capitalize(), ["--only", name, "--depth", depth])
    measure("Generated steps", [os.devnull, "--depth", "3"])


if __name__ == "__main__":
    main()
