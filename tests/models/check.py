#!/usr/bin/env python3
"""Checks the Promela models with Spin. See README.md.

usage: check.py ci|nightly                  run that part of checks.txt; nightly includes ci
       check.py paxos|mirrors [NAME=VALUE]  run one search, and print any counterexample
"""
import os
import re
import shutil
import subprocess
import sys
import tempfile
from typing import List, Tuple

HERE = os.path.dirname(os.path.abspath(__file__))
DEFAULTS = {
    "paxos": "SERVERS=3 VOTERS=3 TERMS=2 SLOTS=2 CHANGES=0 EARLY=0 READS=0 LEASES=0 WIPE=0 "
             "OWNERS=0 MUTED=0 WITHOUT=NOTHING",
    "mirrors": "LEASE=2 WRITES=2 FAULTS=1 LIVENESS=0 WITHOUT=NOTHING",
}
LIMITS = {"SERVERS": 4, "VOTERS": 4, "TERMS": 4, "SLOTS": 3}  # of paxos.pml's macros
MEMORY_MB = 6000


def execute(work: str, *command: str) -> str:
    done = subprocess.run(command, cwd=work, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False)
    if done.returncode != 0:
        sys.exit("%s failed:\n%s" % (command[0], done.stdout))
    return done.stdout


def defines_of(model: str, settings: List[str]) -> List[str]:
    values = dict(word.split("=") for word in DEFAULTS[model].split())
    for name, _, value in (word.partition("=") for word in settings):
        if name not in values or not value or name in LIMITS and int(value) > LIMITS[name]:
            sys.exit("invalid setting %s=%s: the defaults are %s, and the limits are %s"
                     % (name, value, DEFAULTS[model], LIMITS))
        values[name] = value
    return ["-D%s=%s" % item for item in values.items()]


def removes_a_rule(settings: List[str]) -> bool:
    return any(word.startswith("WITHOUT=") for word in settings)


def search(model: str, settings: List[str], shows_trail: bool) -> Tuple[bool, str]:
    """Returns whether the model has a counterexample, and a summary. An incomplete search exits."""
    defines, source = defines_of(model, settings), model + ".pml"
    liveness = "LIVENESS=1" in settings
    optimization = "-O0" if removes_a_rule(settings) else "-O1"  # Those searches are short.
    with tempfile.TemporaryDirectory() as work:
        shutil.copy(os.path.join(HERE, source), work)
        execute(work, "spin", *defines, "-a", source)
        execute(work, "cc", optimization, "-w", "-o", "pan", "pan.c", "-DNOREDUCE",
                "-DMEMLIM=%d" % MEMORY_MB, "-DNFAIR=3" if liveness else "-DSAFETY")
        report = execute(work, "./pan", "-E", "-n", "-m1000000", "-w22",
                         *(["-a", "-f"] if liveness else []))
        error = re.search(r"^pan:1: (assertion violated(?! *- invalid)|acceptance cycle).*",
                          report, re.MULTILINE)
        if error and shows_trail:
            print(execute(work, "spin", *defines, "-t", "-p", "-g", source))
    if not error and ("errors: 0" not in report or
                      re.search("not completed|too small|out of memory|MEMLIM", report)):
        sys.exit("the search is incomplete:\n" + report)
    states = int(float(re.findall(r"(\S+) states, stored", report)[0]))
    return bool(error), "%s, %d states" % (error[0][7:70] if error else "no counterexample", states)


def run_part(part: str) -> int:
    with open(os.path.join(HERE, "checks.txt"), encoding="utf-8") as file:
        lines = [words[1:] for words in map(str.split, file) if words[:1] in (["ci"], [part])]
    print("1..%d" % len(lines), flush=True)
    failures = 0
    for number, (model, *settings) in enumerate(lines, 1):
        found, summary = search(model, settings, False)
        ok = found == removes_a_rule(settings)
        failures += not ok
        print("%s %d - %s: %s" % ("ok" if ok else "not ok", number, " ".join([model, *settings]),
                                  summary), flush=True)
    return 1 if failures else 0


def main() -> int:
    if not shutil.which("spin"):
        print("1..0 # SKIP spin is not installed: run sh .ci/packages ci")
        return 0
    if sys.argv[1:] in (["ci"], ["nightly"]):
        return run_part(sys.argv[1])
    if len(sys.argv) < 2 or sys.argv[1] not in DEFAULTS:
        sys.exit(__doc__)
    found, summary = search(sys.argv[1], sys.argv[2:], True)
    print(summary)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
