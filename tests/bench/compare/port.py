"""port.py -- the program behind tests/bench/compare_zookeeper.sh.

bench-load speaks ZooKeeper's protocol by hand, so both systems are asked by exactly the same
client. All of it goes to the leader. A ratio is taken within each round, then the median over
the rounds, as compare.sh does.
"""
import argparse
import os
import signal
import statistics
import sys
import tempfile
from typing import Any, Dict, List, Optional, Tuple

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import measure  # noqa: E402
from systems import Missing, Tidelock, ZooKeeper, end_children  # noqa: E402

# title, operation, connections, requests outstanding on each, figure, how many times better it
# must be than ZooKeeper's
ROWS: Tuple[Tuple[str, str, int, int, str, float], ...] = (
    ("latency of set, 1 client", "set", 1, 1, "p50_us", 1),
    ("latency of get, 1 client", "get", 1, 1, "p50_us", 1),
    ("set, 64 clients", "set", 64, 1, "ops_per_s", 1),
    ("get, 64 clients", "get", 64, 1, "ops_per_s", 1),
    ("set, 12 pipelining clients", "set", 12, 100, "ops_per_s", 10),
    ("create, 12 pipelining clients", "create", 12, 100, "ops_per_s", 5),
    ("get, 12 pipelining clients", "get", 12, 100, "ops_per_s", 10),
)


class Port(Tidelock):  # type: ignore[misc]
    """Our servers; the port that loads use is the one for ZooKeeper's clients."""

    ports_each = 3

    def command(self, server: int) -> List[str]:
        """As it is started, with that port."""
        return list(super().command(server)) + ["--zookeeper", self.asked(server), "--admin", "off"]

    def asked(self, server: int) -> str:
        """Where ZooKeeper's clients connect."""
        return "127.0.0.1:%d" % self.port(server, 2)


def load(system: Any, row: Tuple[Any, ...], seconds: int, warmup: int) -> Dict[str, float]:
    """The figures of one row."""
    _, op, clients, depth, _, _ = row
    leader = system.await_leader()
    address = system.asked(leader) if isinstance(system, Port) else system.address(leader)
    return dict(measure.run_load(
        [measure.LOAD, "zookeeper", op, "--servers", address, "--clients", str(clients),
         "--depth", str(depth), "--seconds", str(seconds), "--warmup", str(warmup)],
        system, seconds))


def round_of(kind: Any, folder: str, args: argparse.Namespace) -> List[Optional[float]]:
    """The figure of each row; None: it could not be had."""
    system, figures = kind(folder), []  # type: Any, List[Optional[float]]
    try:
        system.start()
        for row in ROWS:
            try:
                figures.append(load(system, row, args.seconds, args.warmup)[row[4]])
            except (RuntimeError, KeyError, OSError) as error:
                print("%s, %s: %s" % (kind.name, row[0], error), file=sys.stderr)
                figures.append(None)
            print("%s, %s: %s" % (kind.name, row[0], figures[-1]), file=sys.stderr)
    finally:
        system.stop()
    return figures


def show(row: Tuple[Any, ...], ours: List[Any], theirs: List[Any]) -> str:
    """A line of the table, from the rounds that have both figures."""
    pairs = [(a, b) for a, b in zip(ours, theirs) if a and b]
    if not pairs:
        return "%-30s no figure" % row[0]
    rates = row[4] == "ops_per_s"
    ratio = statistics.median(a / b if rates else b / a for a, b in pairs)
    unit = "/s" if rates else " us"
    return "%-30s %12s %12s %7.1f times  %s" % (
        row[0], format(round(statistics.median(a for a, _ in pairs)), ",") + unit,
        format(round(statistics.median(b for _, b in pairs)), ",") + unit, ratio,
        "reached" if ratio >= row[5] else "must be %g times" % row[5])


def main() -> int:
    """1: a row falls short."""
    parser = argparse.ArgumentParser(prog="compare_zookeeper.sh")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=4, help="that a load is measured")
    parser.add_argument("--warmup", type=int, default=2)
    parser.add_argument("--dir", default=None, help="where the servers' data goes: a disk")
    args = parser.parse_args()
    found: Dict[Any, List[List[Optional[float]]]] = {Port: [], ZooKeeper: []}
    try:
        ZooKeeper.version()
    except Missing as missing:
        sys.exit("compare_zookeeper.sh: %s" % missing)
    with tempfile.TemporaryDirectory(prefix="tidelock-compare-", dir=args.dir) as folder:
        try:
            for number in range(args.rounds):
                kinds = [Port, ZooKeeper]
                for kind in kinds if number % 2 == 0 else reversed(kinds):
                    found[kind].append(round_of(kind, folder, args))
        finally:
            end_children()
    print("%-30s %12s %12s" % ("", "this port", "ZooKeeper"))
    lines = [show(row, [r[i] for r in found[Port]], [r[i] for r in found[ZooKeeper]])
             for i, row in enumerate(ROWS)]
    print("\n".join(lines))
    return 0 if all(line.endswith("reached") for line in lines) else 1


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    sys.exit(main())
