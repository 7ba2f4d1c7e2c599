"""The writes that have no sequence number yet."""
from __future__ import annotations

import collections
from typing import Deque, Dict, List

from .request import Write

# A server lets a session keep 4,096 calls waiting. Identical acquisitions beyond this number stay
# in the client, so that a crowd at one lock leaves room for other calls.
IDENTICAL_MAX = 1024


class Backlog:
    def __init__(self) -> None:
        self.queue: Deque[Write] = collections.deque()
        self.admitted: Dict[Write, bytes] = {}
        self.counts: Dict[bytes, int] = {}
        self.parked: Dict[bytes, Deque[Write]] = {}

    def add(self, write: Write) -> None:
        if write.release and write.may_wait:
            count = self.counts.get(write.body, 0)
            if count >= IDENTICAL_MAX:
                self.parked.setdefault(write.body, collections.deque()).append(write)
                return
            self.counts[write.body] = count + 1
            self.admitted[write] = write.body
        self.queue.append(write)

    def finished(self, write: Write) -> None:
        """Admits the next identical acquisition, if this write was one."""
        key = self.admitted.pop(write, None)
        if key is None:
            return
        self.counts[key] -= 1
        parked = self.parked.get(key)
        while parked and self.counts[key] < IDENTICAL_MAX:
            successor = parked.popleft()
            if not successor.finished:
                self.add(successor)
        if not self.counts[key]:
            del self.counts[key]
        if not parked:
            self.parked.pop(key, None)

    def prune(self) -> None:
        """Drops the writes that timed out while no server was connected."""
        self.queue = collections.deque(w for w in self.queue if not w.finished or w.insistent)

    def take_all(self) -> List[Write]:
        writes = [*self.queue, *(write for parked in self.parked.values() for write in parked)]
        self.queue.clear()
        self.admitted, self.counts, self.parked = {}, {}, {}
        return writes
