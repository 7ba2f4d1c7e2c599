#!/usr/bin/env python3
"""secure.py -- measures the cost of TLS and authentication, with the same load on an open and on a
secured cluster.

    python3 tests/bench/secure.py BUILD                   all rows, 5 rounds, 5 minutes
    python3 tests/bench/secure.py BUILD --rounds 9 --rows set-12x100

Each round runs every row on both clusters, alternating which goes first. The script prints the
median of the rounds' ratios. The metric is the CPU time per operation in all processes. The targets
are 10% more for pipelined sets and 20% for any load. Run it on a quiet machine. It is a benchmark
and never fails.
"""
import argparse
import os
import statistics
import subprocess
import sys
from typing import Dict, List

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from cost import Cluster, measure  # noqa: E402

ROWS = {"set-12x100": ("set", 12, 100), "get-12x100": ("get", 12, 100),
        "set-64x1": ("set", 64, 1), "get-64x1": ("get", 64, 1),
        "set-1x1": ("set", 1, 1), "get-1x1": ("get", 1, 1)}


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=(__doc__ or "").split("\n", maxsplit=1)[0])
    parser.add_argument("build")
    parser.add_argument("--rows", default=",".join(ROWS), help="with commas between them")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=4)
    args = parser.parse_args()
    args.rows = args.rows.split(",")
    for row in args.rows:
        if row not in ROWS:
            parser.error("there is no row %s; there are %s" % (row, ", ".join(ROWS)))
    return args


def one_round(clusters: List[Cluster], row: str, seconds: int) -> List[Dict[str, float]]:
    op, clients, depth = ROWS[row]
    return [measure(cluster, op, clients, depth, seconds, 1, []) for cluster in clusters]


def main() -> None:
    args = parse()
    plain, secured = Cluster(args.build), Cluster(args.build, "--secure")
    found: Dict[str, List[List[Dict[str, float]]]] = {row: [] for row in args.rows}
    try:
        for number in range(args.rounds):
            for row in args.rows:
                order = [plain, secured] if number % 2 == 0 else [secured, plain]
                pair = one_round(order, row, args.seconds)
                found[row].append(pair if number % 2 == 0 else pair[::-1])
                print("# %s: %s" % (row, " and ".join("%.2f us" % r["cpu_us"] for r in pair)),
                      file=sys.stderr, flush=True)
    except subprocess.CalledProcessError as e:
        sys.exit(str(e))
    finally:
        plain.end()
        secured.end()
    print("| load | open, CPU us an operation | secured | CPU | operations a second | p50 |")
    print("|---|---|---|---|---|---|")
    for row in args.rows:
        cells = [statistics.median(r[i]["cpu_us"] for r in found[row]) for i in (0, 1)]
        ratios = [statistics.median(r[1][what] / r[0][what] for r in found[row])
                  for what in ("cpu_us", "ops_per_s", "p50_us")]
        print("| %s | %.2f | %.2f | %s |" % (row, *cells, " | ".join("x %.2f" % r for r in ratios)))


if __name__ == "__main__":
    main()
