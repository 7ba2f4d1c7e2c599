"""locker.py -- the user whose lock calls are measured. It has a worker for each server."""
import itertools
import multiprocessing
import sys
import time
from typing import Any, List

from greedy import SERVERS
from secured import Client, Secured
from tidelock import Closed, Refused, refusal

CALLS_MAX = 1 << 20
SESSION_MS = 4000
PAUSE_SECONDS = 0.005  # between two uses of the lock


class Waits:
    """What the workers have measured, in shared memory."""

    def __init__(self) -> None:
        self.count, self.errors, self.lost_sessions = (multiprocessing.Value("q") for _ in range(3))
        self.ms = multiprocessing.RawArray("f", CALLS_MAX)
        self.began = multiprocessing.RawArray("d", len(SERVERS))  # of the running calls, or 0

    def restart(self) -> None:
        self.count.value = 0

    def end_call(self, server: int) -> None:
        with self.count.get_lock():
            self.ms[self.count.value % CALLS_MAX] = (time.monotonic() - self.began[server]) * 1000
            self.began[server] = 0
            self.count.value += 1

    def add(self, counter: Any) -> None:
        with self.count.get_lock():
            counter.value += 1

    def sorted_ms(self) -> List[float]:
        """A call that has not returned yet counts too."""
        with self.count.get_lock():
            running = [(time.monotonic() - began) * 1000 for began in self.began[:] if began]
            return sorted(self.ms[:self.count.value] + running)


def take_locks(client: Client, session: int, server: int, waits: Waits) -> None:
    """The workers of the first two servers compete for one lock."""
    seqs, renewed = itertools.count(1), time.monotonic()

    def call(function: str, **arguments: Any) -> Any:
        seq = next(seqs)
        waits.began[server] = time.monotonic()
        try:
            return client.call("call", function, dict(arguments, path="/locks/%d" % (server // 2)),
                               session=session, seq=seq, ack=seq - 1)["value"]
        finally:
            waits.end_call(server)
    while True:
        call("lock.release", token=call("lock.acquire")["token"])
        if time.monotonic() - renewed > SESSION_MS / 4000:
            renewed = time.monotonic()
            client.call("session.renew", session)
        time.sleep(PAUSE_SECONDS)


def lock_worker(cluster: Secured, server: int, waits: Waits) -> None:
    """After an error, it finds out whether its session has survived, and begins a new one."""
    session: Any = None
    while True:
        try:
            with cluster.connect("locker", server) as client:
                if session and refusal(client, "session.attach", session["id"],
                                       session["secret"]) == "session_expired":
                    waits.add(waits.lost_sessions)
                elif session:
                    client.call("session.close", session["id"])
                session = None
                session = client.call("session.open", timeout_ms=SESSION_MS)
                take_locks(client, session["id"], server, waits)
        except (Closed, Refused) as error:
            print("# locker: %s" % error, file=sys.stderr, flush=True)
            waits.add(waits.errors)
            time.sleep(0.1)
