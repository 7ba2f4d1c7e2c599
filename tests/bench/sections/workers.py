"""Builds and drives the workers, which run critical sections in one language, and checks them.

A worker reads lines of the form "VARIANT ADDRESS SECONDS NAME...". Each name is one client with its
own connection, which repeatedly acquires the lock /locks/NAME, writes /NAME and releases the lock.
The worker then prints one line for each client, with three numbers for each section: the monotonic
times in nanoseconds after the acquisition and before the release, and the version that the write
returned. A worker keeps its connections for later lines, and exits on any error.
"""
import contextlib
import os
import shlex
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Dict, List, NamedTuple, Sequence

from servers import BUILD, running

HERE = Path(__file__).resolve().parent
CLIENT_TESTS = HERE.parents[1] / "clients"
STALL_S = 60


class Section(NamedTuple):
    entered: int
    left: int
    version: int


class Sample(NamedTuple):
    rate: float  # sections per second
    cpu_us: float  # of the workers, per section


def printed_command(*command: object) -> List[str]:
    done = subprocess.run(list(map(str, command)), stdout=subprocess.PIPE, text=True, check=True)
    return shlex.split(done.stdout)


def build(language: str) -> List[str]:
    """Returns the command of a worker."""
    if language == "python":
        return printed_command(CLIENT_TESTS / "python/run", "compat", HERE / "python_worker.py")
    if language == "java":
        return printed_command(CLIENT_TESTS / "java/run", "sections")
    program = str(BUILD / "bin/bench-sections-go")
    subprocess.run(["go", "build", "-buildvcs=false", "-o", program], cwd=HERE / "go", check=True,
                   env=dict(os.environ, CGO_ENABLED="0"))
    return [program]


def check_exclusion(what: str, sections: Sequence[Section]) -> None:
    """Each holder of a lock must enter after the previous holder left, and write after it."""
    ordered = sorted(sections)
    for earlier, later in zip(ordered, ordered[1:]):
        if later.entered < earlier.left or later.version <= earlier.version:
            sys.exit(f"{what}: two clients held the lock at once: {earlier} and {later}")


def cpu_seconds(process: subprocess.Popen) -> float:
    """Reads the clock of clock_getcpuclockid(3), because /proc counts in steps of 10 ms."""
    return time.clock_gettime(~process.pid << 3 | 2)


class Workers(contextlib.ExitStack):
    """The workers of one language. Each Python client has a process, and so an interpreter lock."""

    def __init__(self, language: str) -> None:
        super().__init__()
        self.language = language
        self.command = build(language)
        self.processes: List[subprocess.Popen] = []

    @property
    def pids(self) -> List[int]:
        return [process.pid for process in self.processes]

    def measure(self, variant: str, address: str, seconds: float, names: Sequence[str]) -> Sample:
        what = f"{self.language}, {variant}"
        shares = [[name] for name in names] if self.language == "python" else [names]
        while len(self.processes) < len(shares):
            self.processes.append(self.enter_context(
                running(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)))
        used = self.processes[:len(shares)]
        before = sum(map(cpu_seconds, used))
        signal.signal(signal.SIGALRM, lambda *_: sys.exit(f"{what}: the worker did not finish"))
        signal.alarm(int(seconds) + STALL_S)
        for process, share in zip(used, shares):
            print(variant, address, seconds, *share, file=process.stdin, flush=True)
        lines = [process.stdout.readline() or sys.exit(f"{what}: the worker failed")
                 for process, share in zip(used, shares) for _ in share]
        signal.alarm(0)
        cpu = sum(map(cpu_seconds, used)) - before
        entries = checked_entries(what, names, lines)
        # Clients that are still waiting at the end finish later, and do not count for the rate.
        end = min(entries) + seconds * 1e9
        return Sample(sum(entry < end for entry in entries) / seconds, 1e6 * cpu / len(entries))


def checked_entries(what: str, names: Sequence[str], lines: Sequence[str]) -> List[int]:
    """Returns the times at which the clients acquired their locks."""
    locks: Dict[str, List[Section]] = {name: [] for name in names}
    for name, line in zip(names, lines):
        numbers = list(map(int, line.split()))
        locks[name] += map(Section, numbers[0::3], numbers[1::3], numbers[2::3])
    for sections in locks.values():
        check_exclusion(what, sections)
    return [section.entered for sections in locks.values() for section in sections]
