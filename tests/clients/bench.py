"""Compares the client libraries with the C client, and measures guards and new connections.

Prints the tables of "Client libraries" in docs/internals/benchmarks.md. Use a release build.

`LANGUAGE/run load` prints the command of a load program. The program reads lines of the form
"API SECONDS", uses that API for that long, and prints the number of completed operations
and the elapsed seconds.
"""
import argparse
import contextlib
import json
import os
import re
import shlex
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Dict, Iterator, List, NamedTuple, Sequence

HERE = Path(__file__).resolve().parent
BUILD = Path(os.environ.get("TIDELOCK_BUILD") or HERE.parents[1] / "build").resolve()
PAGE = HERE.parents[1] / "docs/internals/benchmarks.md"
PAGE_START, PAGE_END = "<!-- client figures -->", "<!-- end of client figures -->"
DEPTH = 64  # also in the load programs
WARMUP_S = {"go": 0.3, "java": 4, "javascript": 2, "lua": 0.3, "python": 0.3}  # for JITs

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
TITLES = {"go": "Go", "java": "Java", "javascript": "JavaScript", "lua": "Lua", "python": "Python"}


class Sample(NamedTuple):
    rate: float  # operations per second
    cpu_us: float  # of the client, per operation


def output_of(*command: object) -> str:
    done = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, text=True)
    if done.returncode != 0:
        sys.exit(f"{done.stdout}{command[0]} exited with status {done.returncode}")
    return done.stdout.strip()


def cpu_seconds(process: subprocess.Popen) -> float:
    """Leaves out a JVM's compiler threads, which would dominate a short run."""
    # This is the clock of clock_getcpuclockid(3). /proc/PID/stat counts in steps of 10 ms.
    seconds = time.clock_gettime(~process.pid << 3 | 2)
    for thread in Path(f"/proc/{process.pid}/task").iterdir():
        with contextlib.suppress(OSError):  # other threads can exit meanwhile
            if "CompilerThre" in (thread / "comm").read_text():
                seconds -= int((thread / "schedstat").read_text().split()[0]) / 1e9
    return seconds


@contextlib.contextmanager
def running(command: Sequence[object], **options) -> Iterator[subprocess.Popen]:
    with subprocess.Popen([str(word) for word in command], text=True, **options) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def server(is_secured: bool) -> Iterator[None]:
    """Runs one durable server on the disk of the build, and names it in the environment."""
    with tempfile.TemporaryDirectory(dir=BUILD) as directory:
        dev = [options.programs / "tidelock", "dev"]
        for variable in ("TIDELOCK_ACCESS", "TIDELOCK_TLS"):
            os.environ.pop(variable, None)
        try:
            os.environ["TIDELOCK_SERVERS"] = output_of(*dev, "start", "--nodes", 1, "--dir",
                                                       directory, *["--secure"] * is_secured)
            if is_secured:
                os.environ["TIDELOCK_ACCESS"] = f"{directory}/dev.access"
            yield
        finally:
            output_of(*dev, "stop", "--dir", directory)


class Load(contextlib.ExitStack):
    """The load program of one language."""

    def __init__(self, language: str) -> None:
        super().__init__()
        command = shlex.split(output_of(HERE / language / "run", "load"))
        self.process = self.enter_context(
            running(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))

    def measure(self, api: str, seconds: float = 0) -> Sample:
        before = cpu_seconds(self.process)
        print(api, seconds or options.seconds, file=self.process.stdin, flush=True)
        line = self.process.stdout.readline() or sys.exit(f"the load program failed in {api}")
        count, elapsed = map(float, line.split())
        return Sample(count / elapsed, 1e6 * (cpu_seconds(self.process) - before) / count)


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
    print_line(f"Each figure is the median of {options.rounds} rounds of {options.seconds} s, and "
               f"each ratio also shows its range.\nThe machine had {os.cpu_count()} cores"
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
        [measure_c(operation), *(loads[language].measure(api) for language, api, _ in rows)]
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
                samples[guard].append(loads[language].measure(api + guard))
        outside, explicit, automatic = samples.values()
        print_row(title, rate(outside), ratio(explicit, outside), ratio(automatic, explicit),
                  ", ".join(map(cpu, samples.values())))


def measure_connections(loads: Dict[str, Load]) -> None:
    for language, load in loads.items():
        load.measure("connect", WARMUP_S[language])
    columns = zip(*([load.measure("connect") for load in loads.values()]
                    for _ in range(options.rounds)))
    print_line()
    print_row("Connect with TLS, lock, release and close", *map(TITLES.get, loads))
    print_line("|---|" + "--:|" * len(loads))
    print_row("Client CPU (ms)", *(
        f"{statistics.median(sample.cpu_us for sample in samples) / 1000:.1f}"
        for samples in columns))


@contextlib.contextmanager
def server_and_loads(is_secured: bool) -> Iterator[Dict[str, Load]]:
    with server(is_secured), contextlib.ExitStack() as stack:
        yield {language: stack.enter_context(Load(language))
               for language in options.languages or WARMUP_S}


def main() -> None:
    print_conditions()
    if options.only != "connect":
        with server_and_loads(is_secured=False) as loads:
            for operation in PIPELINED:
                if options.only in (None, operation):
                    compare_pipelined(operation, loads)
            if options.only in (None, "guards"):
                compare_guards(loads)
    if options.only in (None, "connect"):
        with server_and_loads(is_secured=True) as loads:
            measure_connections(loads)
    if options.update:
        update_page()


parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
parser.add_argument("languages", nargs="*", metavar="LANGUAGE", help=", ".join(WARMUP_S))
parser.add_argument("--only", choices=(*PIPELINED, "guards", "connect"), help="print one table")
parser.add_argument("--rounds", type=int, default=5, help="runs for each figure")
parser.add_argument("--seconds", type=float, default=1, help="of each run; 1 for the C client")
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
