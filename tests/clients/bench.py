"""Compares the client libraries with the C client, and their locks with Curator and kazoo.

Prints the tables of "Client libraries" in docs/internals/benchmarks.md. Use a release build.

`LANGUAGE/run load` prints the command of a load program. The program reads lines of the form
"API SECONDS [PATH...]", uses that API for that long, and prints the number of completed operations
and the elapsed seconds. For a lock API, each path stands for one client with its own session.
"""
import argparse
import contextlib
import json
import os
import re
import shlex
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Callable, Dict, Iterator, List, NamedTuple, Sequence

HERE = Path(__file__).resolve().parent
BUILD = Path(os.environ.get("TIDELOCK_BUILD") or HERE.parents[1] / "build").resolve()
PAGE = HERE.parents[1] / "docs/internals/benchmarks.md"
PAGE_START, PAGE_END = "<!-- client figures -->", "<!-- end of client figures -->"
DEPTH = 64  # also in the load programs
WARMUP_S = {"go": 0.3, "java": 4, "javascript": 2, "lua": 0.3, "python": 0.3}  # for JITs
# A JVM optimizes code after a number of calls, so a fixed time would favour the faster side.
LOCK_WARMUP_CYCLES = 10_000  # for each lock load

PIPELINED = {  # operation: language, API in the load program, title
    "get": [("go", "get", "Go, `Get`"),
            ("go", "get_data", "Go, `GetData`"),
            ("go", "get_many", "Go, `GetMany`"),
            ("java", "get", "Java, `async().get`"),
            ("javascript", "get", "JavaScript, `get`"),
            ("python", "async_get", "Python, `AsyncClient.get`"),
            ("python", "async_get_many", "Python, `AsyncClient.get_many`"),
            ("python", "start_get", "Python, `Client.start_read`"),
            ("python", "get_many", "Python, `Client.get_many`")],
    "set": [("go", "set", "Go, `Set`"),
            ("java", "set", "Java, `async().set`"),
            ("javascript", "set", "JavaScript, `set`"),
            ("python", "async_set", "Python, `AsyncClient.set`"),
            ("python", "start_set", "Python, `Client.start_write`")],
}
GUARDED = [("go", "set", "Go"), ("java", "set", "Java"), ("javascript", "set", "JavaScript"),
           ("lua", "set", "Lua, one call at a time"),
           ("python", "async_set", "Python, `AsyncClient`")]
# Suffixes of the API: no block, the guard of a lock without a block, and that lock's block.
GUARDS = ("", "_explicit", "_implicit")
RIVALS = {"java": "Curator", "python": "kazoo"}
CLIENTS = 4
LOCK_LOADS = {"1 client": ["/locks/alone"],
              f"{CLIENTS} clients, one lock": ["/locks/shared"] * CLIENTS,
              f"{CLIENTS} clients, a lock each": [f"/locks/own-{i}" for i in range(CLIENTS)]}


class Sample(NamedTuple):
    rate: float  # operations per second
    cpu_us: float  # of the client, per operation


def output_of(*command: object) -> str:
    done = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, text=True)
    if done.returncode != 0:
        sys.exit(f"{done.stdout}{command[0]} exited with status {done.returncode}")
    return done.stdout.strip()


def cpu_seconds(process: subprocess.Popen) -> float:
    fields = Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


@contextlib.contextmanager
def running(command: Sequence[object], **options) -> Iterator[subprocess.Popen]:
    with subprocess.Popen([str(word) for word in command], text=True, **options) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def server(name: str, command: Callable[[str, int], Sequence[object]]) -> Iterator[str]:
    """Yields the address of a server. All servers keep their data on the disk of the build."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    with tempfile.TemporaryDirectory(dir=BUILD) as directory, \
            open(f"{directory}/log", "w") as log, \
            running(command(directory, port), stdout=log, stderr=log) as process:
        deadline = time.monotonic() + 60
        while not is_listening(port):
            if process.poll() is not None or time.monotonic() > deadline:
                sys.exit(f"{name} did not start:\n{Path(log.name).read_text()}")
            time.sleep(0.05)
        yield f"127.0.0.1:{port}"


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def tidelockd(directory: str, port: int) -> Sequence[object]:
    return [options.programs / "tidelockd", "--id", 1, "--data", f"{directory}/data",
            "--admin", "off", "--client", f"127.0.0.1:{port}"]


def zookeeper(directory: str, port: int) -> Sequence[object]:
    config = Path(directory, "zoo.cfg")
    config.write_text(f"dataDir={directory}/data\nclientPort={port}\n"
                      "clientPortAddress=127.0.0.1\nadmin.enableServer=false\n")
    return [*shlex.split(output_of(HERE / "java/run", "zookeeper")), config]


class Load(contextlib.ExitStack):
    """The load programs of one language."""

    def __init__(self, language: str) -> None:
        super().__init__()
        self.command = shlex.split(output_of(HERE / language / "run", "load"))
        # Python clients that shared a process would wait for its interpreter lock.
        self.process_per_client = language == "python"
        self.processes: List[subprocess.Popen] = []

    def measure(self, api: str, seconds: float, paths: Sequence[str] = ()) -> Sample:
        shares = [[path] for path in paths] if paths and self.process_per_client else [paths]
        while len(self.processes) < len(shares):
            self.processes.append(self.enter_context(
                running(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)))
        used = self.processes[:len(shares)]
        cpu = -sum(map(cpu_seconds, used))
        for process, share in zip(used, shares):
            print(api, seconds, *share, file=process.stdin, flush=True)
        lines = [process.stdout.readline() or sys.exit(f"the load program failed in {api}")
                 for process in used]
        cpu += sum(map(cpu_seconds, used))
        counts, elapsed = zip(*(map(float, line.split()) for line in lines))
        return Sample(sum(counts) / max(elapsed), 1e6 * cpu / sum(counts))


def measure_c(operation: str) -> Sample:
    before = os.times()
    rate = json.loads(output_of(options.programs / "tidelock", "bench", "--op", operation,
                                "--depth", DEPTH, "--seconds", 1, "--warmup", 0,
                                "-o", "json"))["ops_per_s"]
    after = os.times()
    cpu = after.children_user + after.children_system \
        - before.children_user - before.children_system
    return Sample(rate, 1e6 * cpu / rate)


def rate(samples: Sequence[Sample]) -> str:
    return f"{float('%.3g' % statistics.median(sample.rate for sample in samples)):,.0f}"


def cpu(samples: Sequence[Sample]) -> str:
    return f"{statistics.median(sample.cpu_us for sample in samples):.1f}"


def ratio(ours: Sequence[Sample], theirs: Sequence[Sample]) -> str:
    ratios = [one.rate / other.rate for one, other in zip(ours, theirs)]
    return f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"


def print_line(line: str = "") -> None:
    report.append(line)
    print(line, flush=True)


def print_row(*cells: str) -> None:
    print_line(f"| {' | '.join(cells)} |")


def print_conditions() -> None:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    print_line(f"Each figure is the median of {options.rounds} rounds, and each ratio also shows "
               f"its range.\nThe machine had {os.cpu_count()} cores"
               f"{f' ({model[1]})' if model else ''} and a load average of "
               f"{os.getloadavg()[0]:.1f} before the first round.")


def update_page() -> None:
    before, _, rest = PAGE.read_text().partition(PAGE_START)
    PAGE.write_text("\n".join([before + PAGE_START, "", *report, "", rest[rest.index(PAGE_END):]]))


def compare_pipelined(operation: str, loads: Dict[str, Load]) -> None:
    rows = [row for row in PIPELINED[operation] if row[0] in loads]
    measure_c(operation)  # creates the nodes that all programs use
    for language, api, _ in rows:
        loads[language].measure(api, WARMUP_S[language])
    reference, *columns = zip(*(
        [measure_c(operation), *(loads[language].measure(api, 1) for language, api, _ in rows)]
        for _ in range(options.rounds)))
    print_line()
    print_row(f"`{operation}`", "Requests per second", "Relative to C", "Client CPU (µs)")
    print_line("|---|--:|--:|--:|")
    print_row("C", rate(reference), "", cpu(reference))
    for row, samples in zip(rows, columns):
        print_row(row[2], rate(samples), ratio(samples, reference), cpu(samples))


def compare_guards(loads: Dict[str, Load]) -> None:
    """Each round starts with another form, so that each of them also follows a block."""
    measure_c("set")
    print_line()
    print_row("`set` with guards", "Outside a block, per second", "Explicit, relative to outside",
              "Automatic, relative to explicit", "Client CPU (µs): outside, explicit, automatic")
    print_line("|---|--:|--:|--:|--:|")
    for language, api, title in [row for row in GUARDED if row[0] in loads]:
        samples: Dict[str, List[Sample]] = {guard: [] for guard in GUARDS}
        for guard in GUARDS:
            loads[language].measure(api + guard, WARMUP_S[language] / 2)
        for number in range(options.rounds):
            for guard in (GUARDS * 2)[number % len(GUARDS):][:len(GUARDS)]:
                samples[guard].append(loads[language].measure(api + guard, 1))
        outside, explicit, automatic = samples.values()
        print_row(title, rate(outside), ratio(explicit, outside), ratio(automatic, explicit),
                  ", ".join(map(cpu, samples.values())))


def warm_up_locks(load: Load, api: str, involves_cold_jvm: bool) -> None:
    for paths in LOCK_LOADS.values():
        cycles = load.measure(api, 1, paths).rate
        while involves_cold_jvm and cycles < LOCK_WARMUP_CYCLES:
            cycles += load.measure(api, 1, paths).rate


def compare_locks(loads: Dict[str, Load]) -> None:
    print_line()
    print_row("Lock and release", "Tidelock, per second", "ZooKeeper, per second", "Ratio",
              "Client CPU (µs), Tidelock", "Client CPU (µs), ZooKeeper")
    print_line("|---|--:|--:|--:|--:|--:|")
    for number, (language, load) in enumerate(loads.items()):
        warm_up_locks(load, "lock", language == "java")
        warm_up_locks(load, "zookeeper_lock", language == "java" or number == 0)
        for title, paths in LOCK_LOADS.items():
            ours, theirs = zip(*([load.measure(api, 1, paths) for api in ("lock", "zookeeper_lock")]
                                 for _ in range(options.rounds)))
            print_row(f"{language.title()} and {RIVALS[language]}, {title}", rate(ours),
                      rate(theirs), ratio(ours, theirs), cpu(ours), cpu(theirs))


def main() -> None:
    for variable in ("TIDELOCK_ACCESS", "TIDELOCK_TLS"):
        os.environ.pop(variable, None)
    print_conditions()
    with contextlib.ExitStack() as stack:
        languages = options.languages or list(WARMUP_S)
        with_locks = options.only in (None, "locks") and not RIVALS.keys().isdisjoint(languages)
        os.environ["TIDELOCK_SERVERS"] = stack.enter_context(server("tidelockd", tidelockd))
        if with_locks:
            os.environ["ZOOKEEPER"] = stack.enter_context(server("ZooKeeper", zookeeper))
        loads = {language: stack.enter_context(Load(language)) for language in languages}
        for operation in PIPELINED:
            if options.only in (None, operation):
                compare_pipelined(operation, loads)
        if options.only in (None, "guards"):
            compare_guards(loads)
        if with_locks:
            compare_locks({language: loads[language] for language in RIVALS if language in loads})
    if options.update:
        update_page()


parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
parser.add_argument("languages", nargs="*", metavar="LANGUAGE", help=", ".join(WARMUP_S))
parser.add_argument("--only", choices=(*PIPELINED, "guards", "locks"), help="print only this table")
parser.add_argument("--rounds", type=int, default=5, help="runs of one second for each figure")
parser.add_argument("--programs", type=Path, default=BUILD / "bin", metavar="DIR",
                    help="the directory of tidelockd and tidelock")
parser.add_argument("--update", action="store_true", help="replace the tables in benchmarks.md")
options = parser.parse_args()
report: List[str] = []
if options.update and (options.languages or options.only):
    parser.error("--update replaces all tables: omit the languages and --only")
if not set(options.languages) <= set(WARMUP_S) or options.rounds < 1:
    parser.error(f"the languages are {', '.join(WARMUP_S)}, and --rounds must be at least 1")
main()
