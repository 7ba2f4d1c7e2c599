"""lease_holder.py -- a connection that holds the lease of a linearizable mirror, step by step."""
import time

from tidelock import Connection, wait_for

WATCH = 1


class LeaseHolder:
    """It acknowledges a recall only when its caller tells it to."""

    def __init__(self, address: str, path: str) -> None:
        self.connection = Connection(address, timeout=30)
        self.connection.call("watch", path, WATCH, recursive=True)
        self.until = 0.0

    def lease(self) -> None:
        """Waits until a lease is granted."""
        def is_granted() -> bool:
            sent = time.monotonic()
            lease_ms = self.connection.call("mirror.lease", WATCH)["lease_ms"]
            self.until = sent + lease_ms / 1000
            return lease_ms > 0
        self.connection.notes.clear()
        wait_for(is_granted, "a lease is granted")

    def is_valid(self) -> bool:
        return time.monotonic() < self.until

    def next_change(self) -> list:
        """The next recall or event, as [method, params]."""
        while True:
            notes = self.connection.notes
            note = notes.pop(0) if notes else self.connection.receive()[1:]
            if note[0] in ("recall", "events"):
                return note

    def release(self, recall: list) -> None:
        self.connection.send("mirror.release", *recall)
