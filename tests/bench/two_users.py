"""two_users.py -- what shares.py and isolation.py have in common.

User `greedy` sends batches of requests, and user `locker` measures its lock calls.
"""
import itertools
import multiprocessing
import re
import sys
import time
from typing import Any, Callable, Dict, List, Tuple

from secured import Client, Secured
from tidelock import Closed, Refused, pack

WAIT_MS_MAX = 100
SERVERS = range(3)
LAST = 0x7EADBEEF  # the id of a batch's last request, which is easy to find in the responses
Request = Tuple[Any, ...]  # the method, then its parameters


def packed(requests: List[Request]) -> bytes:
    ids = range(LAST - len(requests) + 1, LAST + 1)
    return b"".join(pack([0, id_, r[0], list(r[1:])]) for id_, r in zip(ids, requests))


def exchange(client: Client, batch: bytes) -> None:
    """Decodes nothing, so that the load costs this machine little more than the servers' work."""
    client.send_raw(batch)
    while LAST.to_bytes(4, "big") not in client.buffer:
        del client.buffer[:-3]
        client.fill()
    client.buffer.clear()


class Tally:
    """What the workers measured in the current phase. They run in their own processes."""

    def __init__(self) -> None:
        self.values = multiprocessing.Array("d", 3)

    def measure(self, request: Callable[[], Any]) -> Any:
        began, result = time.monotonic(), None
        try:
            result = request()
        except (Closed, Refused) as error:
            print("# error: %s" % error, file=sys.stderr, flush=True)
            time.sleep(0.1)
        with self.values.get_lock():
            self.values[0] += 1
            self.values[1] += result is None
            self.values[2] = max(self.values[2], (time.monotonic() - began) * 1000)
        return result

    def take(self) -> List[float]:
        """The number of requests, the number of errors, and the longest wait in milliseconds."""
        with self.values.get_lock():
            taken = [float(self.values[i]) for i in range(3)]
            for i in range(3):
                self.values[i] = 0
        return taken


def lock_worker(cluster: Secured, server: int, locks: Tally) -> None:
    client = cluster.connect("locker", server)
    session, seqs = client.call("session.open", timeout_ms=60000)["id"], itertools.count(1)
    path = "/locks/%d" % (server // 2)

    def call(function: str, **arguments: Any) -> Any:
        """After an error it resends the call, so that one error does not cause more."""
        seq, result = next(seqs), None
        while result is None:
            result = locks.measure(lambda: client.call(
                "call", function, dict(arguments, path=path), session=session, seq=seq,
                ack=seq - 1))
        return result
    while True:
        call("lock.release", token=call("lock.acquire")["value"]["token"])
        time.sleep(0.005)


def spawn(function: Callable[..., None], *arguments: Any) -> Any:
    process = multiprocessing.get_context("fork").Process(target=function, args=arguments,
                                                          daemon=True)
    process.start()
    return process


def end_greedy_sessions(cluster: Secured) -> None:
    with cluster.root() as root:
        root.call("stat", "/")
        page = {"next": 0, "sessions": []}  # type: Any
        while "next" in page:
            page = root.call("session.list", all=True, after=page["next"])
            ids = [s["id"] for s in page["sessions"] if s["user"] == "greedy"]
            for number in [root.send("session.end", id_) for id_ in ids]:
                root.answer(number)


def counters(cluster: Secured) -> Dict[str, int]:
    found: Dict[str, int] = {}
    pattern = (r'^tidelock_(?:user_limit_hits_total\{limit="(\S+)"\}|'
               r"(connections_evicted|leader_changes)_total) (\d+)$")
    for server in SERVERS:
        for key, name, value in re.findall(pattern, cluster.metrics(server), re.M):
            found[key or name] = found.get(key or name, 0) + int(value)
    return found
