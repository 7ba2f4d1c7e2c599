#!/usr/bin/env python3
"""recipe_instructions.py -- counts the instructions of a put and of a call among many recipes.

    TIDELOCK_BUILD=build python3 tests/bench/recipe_instructions.py [--counts 1000,10000]

For each count, one server runs under Valgrind's callgrind and stores that many recipes, each with a
scheduled trigger. Unlike the times of timers.py, the counts do not depend on the processor's caches
or on other processes. --keep DIR saves the profiles for callgrind_annotate.
"""
import argparse
import os
import re
import subprocess
from typing import Any, Callable, Dict, List

from measure import head, row
from tidelock import TIDELOCKD, Cluster, Connection, begin, free_port, make_folder, wait_for
from timers import DAY_MS, SCHEDULED, now_ms, pipeline

SAMPLES = 500


def control(server: subprocess.Popen, option: str) -> None:
    subprocess.run(["callgrind_control", option, str(server.pid)], check=True, capture_output=True)


def run_requests(server: subprocess.Popen, c: Connection, count: int, out: str) -> Dict[str, int]:
    source = SCHEDULED % (1, DAY_MS, (now_ms() + DAY_MS // 2) % DAY_MS, "/ones")
    requests: Dict[str, Callable[[int], List[Any]]] = {
        "Put": lambda i: ["set", "/tidelock/recipes/r%d" % (i * count // SAMPLES), source],
        "Call of one recipe": lambda _: ["call", "r0.get", None],
        "Call of each recipe in turn": lambda i: ["call", "r%d.get" % (i * count // SAMPLES), None],
    }
    result = {}
    c.call("create", "/tidelock/recipes", "", parents=True)
    pipeline(c, count, lambda i: ["create", "/tidelock/recipes/r%d" % i, source])
    pipeline(c, count, lambda i: ["call", "r%d.get" % i, None])
    control(server, "--instr=on")
    for number, (name, request) in enumerate(requests.items(), 1):
        pipeline(c, SAMPLES, request)  # fills the caches of the server
        control(server, "--zero")
        pipeline(c, SAMPLES, request)
        control(server, "--dump")
        with open("%s.%d" % (out, number), encoding="utf-8") as profile:
            result[name] = int(re.findall(r"^totals: (\d+)", profile.read(), re.M)[0]) // SAMPLES
    return result


def measure(count: int, directory: str) -> Dict[str, int]:
    address, out = "127.0.0.1:%d" % free_port(), os.path.join(directory, "callgrind.%d" % count)
    command = ["valgrind", "-q", "--tool=callgrind", "--instr-atstart=no",
               "--callgrind-out-file=" + out, TIDELOCKD, "--id", "1", "--data", make_folder(),
               "--client", address, "--admin", "off"]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as server:
        try:
            wait_for(lambda: serves(address), "the server serves", 120)
            with Connection(address, 120) as c:
                return run_requests(server, c, count, out)
        finally:
            server.terminate()


def serves(address: str) -> bool:
    try:
        return (Cluster.told_at(address) or {}).get("serving", False)
    except OSError:
        return False


def main() -> None:
    parser = argparse.ArgumentParser(description="Instructions per request among many recipes.")
    parser.add_argument("--counts", default="1000,10000")
    parser.add_argument("--keep", metavar="DIR", help="where to save the profiles")
    args = parser.parse_args()
    begin(3600)
    counts = [int(count) for count in args.counts.split(",")]
    results = [measure(count, args.keep or make_folder()) for count in counts]
    head("Instructions per request, with recipes", *counts)
    for name in results[0]:
        row(name, *(result[name] for result in results))


if __name__ == "__main__":
    main()
