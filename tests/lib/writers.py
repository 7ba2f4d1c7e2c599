"""writers.py -- threads that each set a node to 1, 2, 3, ... while a test injects faults.

A missing, duplicated or rejected number is a failure, which get_on() and stop_all() raise.
"""
import threading
import time
from typing import Any, List, Optional, Sequence

from tidelock import Session, same, wait_for


class Writer(threading.Thread):
    """Writes in a session that fails over. `done` is the last acknowledged number."""

    def __init__(self, path: str, addresses: Optional[List[str]], first: int = 0) -> None:
        super().__init__(daemon=True)
        self.path, self.done, self.longest, self.go_on = path, 0, 0.0, True
        self.failure: Optional[Exception] = None
        if addresses:
            self.session = Session(addresses, 60000, first=first, patience=60)
        self.write("create", path, b"0")
        self.start()

    def write(self, method: str, *args: Any, **options: Any) -> Any:
        return self.session.write(method, *args, **options)

    def step(self) -> None:
        wanted, began = self.done + 1, time.monotonic()
        stat = self.write("set", self.path, b"%d" % wanted)["stat"]
        same(stat["version"], wanted, "the version that write %d made" % wanted)
        self.done = wanted
        self.longest = max(self.longest, time.monotonic() - began)

    def run(self) -> None:
        try:
            while self.go_on:
                self.step()
        except Exception as e:  # pylint: disable=broad-except
            self.failure = e


def get_on(writers: Sequence[Writer], steps: int) -> None:
    """Waits until every running writer has done `steps` more steps."""
    marks = [(w, w.done + steps) for w in writers if w.go_on]

    def passed() -> bool:
        for w, _ in marks:
            if w.failure:
                raise w.failure
        return all(w.done >= mark for w, mark in marks)
    wait_for(passed, "every writer gets on", 40)


def stop_all(writers: Sequence[Writer]) -> None:
    for w in writers:
        w.go_on = False
    for w in writers:
        w.join(30)
        if w.failure:
            raise w.failure
