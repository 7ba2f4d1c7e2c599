"""port.py -- the program behind tests/bench/compare_zookeeper.sh.

bench-load implements ZooKeeper's protocol itself, so both systems get exactly the same client. All
requests go to the leader. As in compare.sh, the result is the median of each round's ratio.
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
from rows import PORT  # noqa: E402
from systems import Missing, Tidelock, ZooKeeper, end_children  # noqa: E402

# title, operation, connections, outstanding requests per connection, metric, required factor over
# ZooKeeper
ROWS: Tuple[Tuple[str, str, int, int, str, float], ...] = (
    ("latency of set, 1 client", "set", 1, 1, "p50_us", 1),
    ("latency of get, 1 client", "get", 1, 1, "p50_us", 1),
    ("set, 64 clients", "set", 64, 1, "ops_per_s", 1),
    ("get, 64 clients", "get", 64, 1, "ops_per_s", 1),
    ("set, 12 pipelining clients", "set", 12, 100, "ops_per_s", 10),
    ("get, 12 pipelining clients", "get", 12, 100, "ops_per_s", 10),
    ("create, 12 pipelining clients", "create", 12, 100, "ops_per_s", 5),
)


def load_of(row: Tuple[Any, ...]) -> Dict[str, Any]:
    return dict(zip(("op", "clients", "depth"), row[1:4]))


def figure(system: Any, row: Tuple[Any, ...], args: argparse.Namespace) -> Optional[float]:
    """The row's result, or None if three attempts had none."""
    variant = PORT if system.name == "tidelock" else system.name
    for _ in range(3):
        try:
            result = measure.load(system, variant, load_of(row), args.seconds, args.warmup)[row[4]]
            print("%s, %s: %s" % (system.name, row[0], result), file=sys.stderr)
            return float(result)
        except (RuntimeError, OSError) as error:
            print("%s, %s: %s" % (system.name, row[0], error), file=sys.stderr)
    return None


def round_of(kind: Any, folder: str, args: argparse.Namespace) -> List[Optional[float]]:
    system = kind(folder)
    try:
        system.start()
        if kind is ZooKeeper:
            loads = [load_of(row) for row in ROWS if row[1] != "create"]
            measure.warm_up(system, loads + [{"op": "queue", "clients": 12}], args.jvm_warmup)
        return [figure(system, row, args) for row in ROWS]
    finally:
        system.stop()


def show(row: Tuple[Any, ...], ours: List[Any], theirs: List[Any]) -> str:
    """Formats one row from the rounds that have results for both systems."""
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
    """Returns 1 if a row misses its target."""
    parser = argparse.ArgumentParser(prog="compare_zookeeper.sh")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=4, help="that a load is measured")
    parser.add_argument("--warmup", type=int, default=2)
    parser.add_argument("--jvm-warmup", type=int, default=90, metavar="SECONDS", help="at most")
    parser.add_argument("--dir", default=None, help="where the servers' data goes: a disk")
    args = parser.parse_args()
    found: Dict[Any, List[List[Optional[float]]]] = {Tidelock: [], ZooKeeper: []}
    try:
        print("%s, %s" % (Tidelock.version(), ZooKeeper.version()))
    except Missing as missing:
        sys.exit("compare_zookeeper.sh: %s" % missing)
    with tempfile.TemporaryDirectory(prefix="tidelock-compare-", dir=args.dir) as folder:
        try:
            for number in range(args.rounds):
                kinds = [Tidelock, ZooKeeper]
                for kind in kinds if number % 2 == 0 else reversed(kinds):
                    found[kind].append(round_of(kind, folder, args))
        finally:
            end_children()
    print("%-30s %12s %12s" % ("", "this port", "ZooKeeper"))
    lines = [show(row, [r[i] for r in found[Tidelock]], [r[i] for r in found[ZooKeeper]])
             for i, row in enumerate(ROWS)]
    print("\n".join(lines))
    return 0 if all(line.endswith("reached") for line in lines) else 1


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    sys.exit(main())
