"""Measures the Java client in alternating runs, each against one durable server on loopback."""
import json
import statistics
import subprocess
from pathlib import Path
from typing import Callable

from examples import BIN, free_port, workspace, write
from toolchain import HERE, application_path, compiled, execute, jars, joined

NO_FILES = "-XX:-UsePerfData"
PAIRS = 3
SECONDS = 1
WARMUP_SECONDS = 5  # for the JIT compiler


class Program:
    """A running Benchmark.java."""

    def __init__(self, libraries: list[Path], *args: str) -> None:
        classes = compiled("benchmark", [HERE / "Benchmark.java"], application_path())
        path = joined([classes, *application_path(), *libraries])
        self.process = subprocess.Popen(["java", NO_FILES, "-cp", path, "Benchmark", *args],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def rate(self, operation: str, seconds: int = SECONDS) -> float:
        print(operation, seconds, file=self.process.stdin, flush=True)
        return float(self.process.stdout.readline())


def compare(title: str, ours: Callable[[], float], theirs: Callable[[], float]) -> None:
    pairs = [(ours(), theirs()) for _ in range(PAIRS)]
    print("%s: median ratio %.2f (per second: %s)" % (
        title, statistics.median(one / other for one, other in pairs),
        ", ".join("%.0f to %.0f" % pair for pair in pairs)), flush=True)


def c_rate(operation: str) -> float:
    return json.loads(execute(BIN / "tidelock", "bench", "--op", operation, "--depth", 64,
                              "--seconds", SECONDS, "--warmup", 0, "-o", "json"))["ops_per_s"]


def throughput(_: Path) -> None:
    program = Program([])
    with program.process:
        for operation in ("set", "get"):
            c_rate(operation)
            program.rate(operation, WARMUP_SECONDS)
            compare("%s at depth 64, Java to C" % operation, lambda: program.rate(operation),
                    lambda: c_rate(operation))


def lock(directory: Path) -> None:
    port = free_port()
    config = write(directory / "zoo.cfg", "dataDir=%s/zookeeper\nclientPort=%d\n"
                   "clientPortAddress=127.0.0.1\nadmin.enableServer=false\n" % (directory, port))
    with subprocess.Popen(["java", NO_FILES, "-cp", joined(jars("curator")),
                           "org.apache.zookeeper.server.ZooKeeperServerMain", config]) as server:
        try:
            program = Program(jars("curator"), "127.0.0.1:%d" % port)
            with program.process:
                program.rate("curator", 2 * WARMUP_SECONDS)  # its server must warm up too
                program.rate("lock", WARMUP_SECONDS)
                compare("lock and release, Tidelock to Curator", lambda: program.rate("lock"),
                        lambda: program.rate("curator"))
        finally:
            server.kill()


def measure(*names: str) -> None:
    for name in names or ("throughput", "lock"):
        with workspace() as directory:
            {"throughput": throughput, "lock": lock}[name](directory)
