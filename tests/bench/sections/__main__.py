"""Measures a whole critical section through each language's libraries: acquire, write, release."""
import argparse
import contextlib
import os
import signal
import sys
import tempfile
import time
from pathlib import Path
from typing import Dict, List, Sequence

import servers  # first, because it makes the modules of ../compare importable
import document
from measure import jvm_cpu_us
from report import OURS, REPLICATED, SINGLE, Cell, Results, tables
from workers import Sample, Workers

DOC_BEGIN, DOC_END = "<!-- sections.sh: begin -->", "<!-- sections.sh: end -->"
LANGUAGES = ("python", "go", "java")
LOADS = {"1 client": ["alone"],
         "4 clients, one lock": ["shared"] * 4,
         "4 clients, a lock each": [f"own-{i}" for i in range(4)]}
# The lock of python-etcd3 0.12 raises TypeError when it has to wait.
UNSUPPORTED = {Cell("python", "4 clients, one lock", "etcd")}
# The shares of --jvm-warmup. Curator's share also warms up the ZooKeeper servers.
WARMUP_SHARES = {"zookeeper": 0.55, "etcd": 0.25, "tidelock": 0.1, "combined": 0.1}
WARMUP_STEP_S = 0.2


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="sections.sh", description=__doc__)
    parser.add_argument("--languages", nargs="+", choices=LANGUAGES, default=LANGUAGES)
    parser.add_argument("--rounds", type=int, default=5, help="default: %(default)s")
    parser.add_argument("--seconds", type=float, default=0.5,
                        help="for each figure in each round; default: %(default)s")
    parser.add_argument("--jvm-warmup", type=float, default=110, metavar="SECONDS",
                        help="for all JVMs together; default: %(default)s")
    parser.add_argument("--dir", help="for the servers' data; default: the temporary directory")
    parser.add_argument("--doc", type=Path, help="write the tables into this document")
    options = parser.parse_args()
    if options.rounds < 1 or options.seconds <= 0:
        parser.error("--rounds and --seconds must be positive")
    return options


def system_of(variant: str) -> str:
    return "tidelock" if variant in OURS else variant


def row(language: str, load: str) -> List[Cell]:
    variants = OURS + REPLICATED + (SINGLE if language == "python" else ())
    cells = [Cell(language, load, variant) for variant in variants]
    return [cell for cell in cells if cell not in UNSUPPORTED]


class Bench(contextlib.ExitStack):
    """All servers and workers. They run throughout, so that the JVMs stay warm."""

    def __init__(self, options: argparse.Namespace) -> None:
        super().__init__()
        self.options = options
        self.rows = [row(language, load) for language in options.languages for load in LOADS]
        self.cells = [cell for cells in self.rows for cell in cells]
        self.versions = {name: servers.version(name)
                         for name in dict.fromkeys(system_of(cell.variant) for cell in self.cells)}
        self.services: Dict[str, servers.Service] = {}
        self.workers = {language: Workers(language) for language in options.languages}

    def start(self) -> None:
        folder = self.enter_context(
            tempfile.TemporaryDirectory(prefix="tidelock-sections-", dir=self.options.dir))
        nodes = sorted({f"/{name}" for names in LOADS.values() for name in names})
        for name in self.versions:
            self.services[name] = self.enter_context(servers.STARTERS[name](folder, nodes))
        for workers in self.workers.values():
            self.enter_context(workers)

    def measure(self, cell: Cell, seconds: float) -> Sample:
        address = self.services[system_of(cell.variant)].address
        return self.workers[cell.language].measure(cell.variant, address, seconds, LOADS[cell.load])

    def warm_up(self) -> None:
        for cell in self.cells:
            self.measure(cell, WARMUP_STEP_S)  # opens the connections
        for variant, share in WARMUP_SHARES.items():
            cells = [cell for cell in self.cells if cell.variant == variant
                     and (cell.language == "java" or variant == "zookeeper")]
            end = time.monotonic() + share * self.options.jvm_warmup
            while cells and time.monotonic() < end:
                for cell in cells:
                    self.measure(cell, WARMUP_STEP_S * (4 if cell.language == "java" else 1))

    def run_rounds(self) -> Results:
        """The cells of a row are measured one after another, and their order rotates."""
        results: Results = {cell: [] for cell in self.cells}
        for number in range(self.options.rounds):
            for cells in self.rows:
                first = number % len(cells)
                for cell in cells[first:] + cells[:first]:
                    results[cell].append(self.measure(cell, self.options.seconds))
        return results

    def jvm_times(self) -> Dict[str, Sequence[int]]:
        jvms = {"ZooKeeper": self.services["zookeeper"],
                "the Java worker": self.workers.get("java")}
        return {title: jvm_cpu_us(jvm) for title, jvm in jvms.items() if jvm}


def compiler_shares(before: Dict[str, Sequence[int]], after: Dict[str, Sequence[int]]) -> str:
    return " and ".join(
        f"{(compilers - before[title][0]) / max(total - before[title][1], 1):.0%} in {title}"
        for title, (compilers, total) in after.items())


def run(options: argparse.Namespace) -> str:
    with Bench(options) as bench:
        bench.start()
        bench.warm_up()
        before = bench.jvm_times()
        results = bench.run_rounds()
        shares = compiler_shares(before, bench.jvm_times())
    caption = (f"Medians of {options.rounds} rounds of {options.seconds} s, on {os.cpu_count()} "
               f"cores. Versions: {', '.join(bench.versions.values())}.\n"
               f"The JIT compilers' share of the CPU time was {shares}.\n")
    return "\n".join([caption, *tables(results)])


def main() -> None:
    options = parse_options()
    for variable in ("TIDELOCK_ACCESS", "TIDELOCK_TLS"):
        os.environ.pop(variable, None)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    try:
        content = run(options)
    except servers.Missing as missing:
        sys.exit(f"sections.sh: {missing}")
    print(content, end="")
    if options.doc:
        document.replace(str(options.doc), document.replace_between(
            options.doc.read_text(encoding="utf-8"), DOC_BEGIN, DOC_END, content))


main()
