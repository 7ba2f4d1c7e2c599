#!/usr/bin/env python3
"""lock_names.py -- many distinct lock names leave no nodes behind.

    TIDELOCK_BUILD=build python3 tests/bench/lock_names.py [--names 1000000] [--servers 3]

Acquires and releases each name once, and then waits until the tree has its initial size. Exits
with 1 if nodes are left. tests/recipes/cleanup_test.lua checks the same rule in virtual time.
"""
import argparse
import os
import sys
import time
from typing import Any, Dict, List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from tidelock import Cluster, Session, begin  # noqa: E402

WINDOW = 500  # calls in flight
PATIENCE_S = 300  # after the last release


def call_all(session: Session, function: str, arguments: List[Dict[str, Any]]) -> List[Any]:
    ack, connection = session.seq, session.connection
    session.seq += len(arguments)
    sent = [connection.send("call", function, args, session=session.id, seq=ack + 1 + i, ack=ack)
            for i, args in enumerate(arguments)]
    return [connection.answer(one)["value"] for one in sent]


def main() -> int:
    parser = argparse.ArgumentParser(description="Many lock names leave no nodes behind.")
    parser.add_argument("--names", type=int, default=1000000)
    parser.add_argument("--servers", type=int, default=3)
    args = parser.parse_args()
    begin(3600)
    cluster = Cluster(args.servers)
    session = Session([cluster.nodes[cluster.leader()]], timeout_ms=600000)
    session.connection.socket.settimeout(60)

    def count() -> int:
        return int(session.insist("quota.list")["nodes"])

    before, most, started = count(), 0, time.monotonic()
    for first in range(0, args.names, WINDOW):
        names = range(first, min(first + WINDOW, args.names))
        paths = [{"path": "/locks/%d/order-%d" % (i % 100, i)} for i in names]
        call_all(session, "lock.release", call_all(session, "lock.acquire", paths))
        most = max(most, count() - before)
    released = time.monotonic()
    while count() > before and time.monotonic() < released + PATIENCE_S:
        time.sleep(0.5)
    left = count() - before
    print("%d names in %.0f s, at most %d nodes at once; %d left %.0f s after the last release"
          % (args.names, released - started, most, left, time.monotonic() - released))
    return 1 if left else 0


if __name__ == "__main__":
    sys.exit(main())
