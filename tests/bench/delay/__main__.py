"""Counts the round trips that Tidelock, ZooKeeper and etcd need between distant servers."""
import argparse
import os
import signal
import subprocess
import sys
import tempfile
from typing import Dict, Iterator, List

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[1:1] = [os.path.join(HERE, "../compare"), os.path.join(HERE, "../../lib")]
import distant  # noqa: E402
import document  # noqa: E402
import figures  # noqa: E402
from costs import ROWS, Row  # noqa: E402
from systems import SYSTEMS, Missing, end_children  # noqa: E402

DOC_BEGIN, DOC_END = "<!-- delay.sh: begin -->", "<!-- delay.sh: end -->"

Results = Dict[str, Dict[str, float]]  # by system, and then by the row's title


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="delay.sh", description=__doc__)
    parser.add_argument("--systems", default=",".join(SYSTEMS), help="default: %(default)s")
    parser.add_argument("--round-trip-ms", type=int, default=40, choices=range(1, 301),
                        metavar="MS", help="between two servers, up to 300; default: 40")
    parser.add_argument("--samples", type=int, default=7, choices=range(1, 16), metavar="N",
                        help="for each latency, up to 15; default: 7")
    parser.add_argument("--no-throughput", action="store_true", help="measure only latencies")
    parser.add_argument("--dir", help="for the servers' data; default: a temporary directory")
    parser.add_argument("--doc", help="a document whose tables are replaced with the results")
    options = parser.parse_args()
    options.systems = options.systems.split(",")
    if not set(options.systems) <= set(SYSTEMS):
        parser.error("unknown name in --systems: use " + ", ".join(SYSTEMS))
    if options.doc and DOC_BEGIN not in read_text(options.doc):
        parser.error("%s has no line %s" % (options.doc, DOC_BEGIN))
    return options


def read_text(path: str) -> str:
    try:
        with open(path, encoding="utf-8") as file:
            return file.read()
    except OSError as error:
        sys.exit("delay.sh: cannot read %s: %s" % (path, error.strerror))


def measure_row(row: Row, cluster: distant.DistantCluster, samples: int) -> float:
    """Measures again after a failure, and after a leader change, because the roles were wrong."""
    for _ in range(3):
        try:
            result = row.measure(cluster, samples)
            if cluster.has_same_leader():
                return float(result)
            problem = "the leader has changed"
        except (RuntimeError, OSError, subprocess.TimeoutExpired) as error:
            problem = str(error)
        print("%s, %s: %s" % (cluster.name, row.title, problem), file=sys.stderr)
        cluster.leader = cluster.system.await_leader()
    sys.exit("delay.sh: %s gave no result in three attempts; use a quiet machine" % cluster.name)


def measure_system(name: str, folder: str, options: argparse.Namespace) -> Dict[str, float]:
    results = {}
    with distant.running(name, folder, options.round_trip_ms) as cluster:
        for row in ROWS:
            if not (row.is_throughput and options.no_throughput):
                results[row.title] = measure_row(row, cluster, options.samples)
                print("%s, %s: %.2f" % (name, row.title, results[row.title]), file=sys.stderr)
    return results


def tables(results: Results) -> Iterator[List[List[str]]]:
    for is_throughput, heading, form in ((False, "round trips", "{:.2f}"),
                                         (True, "writes per round trip", "{:,.0f}")):
        lines = [[row.title] + [form.format(column[row.title]) for column in results.values()]
                 for row in ROWS if row.is_throughput == is_throughput
                 and all(row.title in column for column in results.values())]
        if lines:
            yield [[heading, *results], *lines]


def write_doc(options: argparse.Namespace, versions: Dict[str, str], results: Results) -> None:
    caption = "Round trip: %d ms. Cores: %d. Versions: %s.\n" % (
        options.round_trip_ms, os.cpu_count() or 0,
        ", ".join(versions.values()))
    content = "\n".join([caption, *map(figures.markdown, tables(results))])
    document.replace(options.doc, document.replace_between(
        read_text(options.doc), DOC_BEGIN, DOC_END, content))


def main() -> None:
    options = parse_options()
    try:
        versions = {name: SYSTEMS[name].version() for name in options.systems}
    except Missing as missing:
        sys.exit("delay.sh: %s, or omit it with --systems" % missing)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    with tempfile.TemporaryDirectory(prefix="tidelock-delay-", dir=options.dir) as folder:
        try:
            results = {name: measure_system(name, folder, options) for name in options.systems}
        finally:
            end_children()
    print("\n".join(map(figures.plain, tables(results))), end="")
    if options.doc:
        write_doc(options, versions, results)


main()
