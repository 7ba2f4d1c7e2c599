"""supervised_workers.py -- each library's worker loop survives items that throw, hang or kill it.

usage: TIDELOCK_BUILD=build python3 tests/clients/supervised_workers.py ITEMS TIMEOUT_MS WORKER...

WORKER is python, asyncio, javascript, go, java or lua. The workers have default options, except for
the time limit unless TIMEOUT_MS is 0. One item in a hundred is bad, so ITEMS is at least 300.
"""
import concurrent.futures
import contextlib
import itertools
import os
import shutil
import subprocess
import sys
import threading
import time
from typing import List, Optional, Set

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from commands import HERE, Skipped, run_script  # noqa: E402
from servers import Servers  # noqa: E402
from tidelock import (PATIENT, Skip, begin, make_folder, adopt, rule, run,  # noqa: E402
                      same, wait_for)

ITEMS, TIMEOUT_MS = int(sys.argv[1]), int(sys.argv[2])
LIMIT_S = 120 + ITEMS // 20 + (0 if TIMEOUT_MS else 3 * ITEMS)
SOURCES = {"python": "supervised.py", "javascript": "supervised.js", "go": "supervised/main.go",
           "java": "Supervised.java"}
PADDING, PADDED_ITEMS = b" " * 100_000, 150


def command_of(worker: str) -> str:
    if worker == "asyncio":
        return "env ASYNCIO=1 " + command_of("python")
    try:
        if worker == "lua":
            return run_script("lua", "supervised")
        return run_script(worker, "compat", shutil.copy(
            os.path.join(HERE, worker, SOURCES[worker]), make_folder()))
    except Skipped as reason:
        raise Skip(str(reason)) from None


class Supervisor:
    """Keeps worker processes running, and collects their output."""

    def __init__(self, command: str, count: int) -> None:
        self.command, self.folder = command, make_folder()
        self.processes: List[Optional["subprocess.Popen[bytes]"]] = [None] * count

    def read(self, name: str) -> str:
        """Restarts the workers that have exited, and returns `out` or `err`."""
        time.sleep(0.1)  # the callers poll
        with open(self.folder + "/out", "ab") as out, open(self.folder + "/err", "ab") as err:
            for slot, process in enumerate(self.processes):
                if not process or process.poll() is not None:
                    process = self.processes[slot] = subprocess.Popen(
                        ["sh", "-c", "exec " + self.command], stdin=subprocess.DEVNULL, stdout=out,
                        stderr=err, env={**os.environ, "TIDELOCK_SERVERS": cluster.servers})
                    adopt(process.pid)
        with open(self.folder + "/" + name, encoding="utf-8") as file:
            return file.read()

    def close(self) -> None:
        for process in filter(None, self.processes):
            process.kill()
            process.wait()


class Root(threading.local):
    """Each thread has its own session."""

    def __init__(self) -> None:
        session = cluster.root()
        self.write, self.insist = session.write, session.insist


def add(path: str, value: bytes) -> None:
    root.write("call", "queue.add", {"path": path, "value": value})


def check_memory(command: str, path: str) -> None:
    """The first round warms the worker up."""
    def live_bytes() -> List[int]:
        lines = workers.read("out").split("\n")[:-1]
        return [int(line.split()[1]) for line in lines if line.startswith("memory")]

    with contextlib.closing(Supervisor("%s %s" % (command, path), 1)) as workers:
        for rounds, count in enumerate((PADDED_ITEMS // 5, PADDED_ITEMS), 1):
            for value in [b"padded" + PADDING] * count + [b"memory"]:
                add(path, value)
            wait_for(lambda: len(live_bytes()) >= rounds, "the worker reports its memory", LIMIT_S)
        first, *_, last = live_bytes()
    print("# %s: %d, then %d bytes" % (path, first, last))
    assert last - first < PADDED_ITEMS * len(PADDING) // 2, "the worker keeps finished items"


def listed(path: str) -> List[str]:
    """The items with an error among those that `tidelock queue status` lists."""
    page, found = {"more": True}, []
    while page["more"]:
        page = root.insist("query", "queue.inspect",
                           {"path": path, "after": page.get("after")})["value"]
        found += [os.fsdecode(item["value"]) for item in page["items"] if item.get("error")]
    return sorted(found)


def check_bad_items(command: str, path: str) -> None:
    kinds = itertools.cycle(("throw", "hang", "kill"))
    values = ["%s %d" % (next(kinds), n) if n % 100 == 0 else str(n) for n in range(ITEMS)]
    healthy: Set[str] = set(filter(str.isdigit, values))
    for value in values:
        add(path, value.encode())
    command = "%s %s %s" % (command, path, TIMEOUT_MS or "")
    with contextlib.closing(Supervisor(command, 2)) as workers:
        wait_for(lambda: healthy <= set(workers.read("out").split()), "the healthy items finish",
                 LIMIT_S)
        wait_for(lambda: all(text in workers.read("err") for text in ("bad ", "time limit")),
                 "standard error shows an exception and a time limit", LIMIT_S)
        assert "\x1b" not in workers.read("err"), "an error's text can control a terminal"
        bad = sorted(set(values) - healthy)
        wait_for(lambda: workers.read("err") and listed(path) == bad,
                 "only the bad items are left, each with its error", LIMIT_S)
    same(root.insist("query", "queue.state", {"path": path})["value"]["dead"], 0, "dead letters")


def check(worker: str, future: "concurrent.futures.Future[None]") -> None:
    try:
        command = command_of(worker)
        check_memory(command, "/memory-" + worker)
        check_bad_items(command, "/" + worker)
        future.set_result(None)
    except Exception as error:
        future.set_exception(error)


def add_rule(worker: str) -> None:
    """The checks run concurrently, because they mostly wait for killed sessions to expire."""
    def outcome() -> None:
        future.result()

    future: "concurrent.futures.Future[None]" = concurrent.futures.Future()
    threading.Thread(target=check, args=(worker, future), daemon=True).start()
    outcome.__name__ = worker + "_finishes_healthy_items_reports_bad_ones_and_keeps_none"
    rule(outcome)


begin(2 * LIMIT_S)
cluster = Servers(1, *PATIENT)
root = Root()
for name in sys.argv[3:]:
    add_rule(name)
run()
