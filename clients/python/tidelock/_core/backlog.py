"""The writes that have no sequence number yet.

A server lets a session keep 4,096 calls waiting, so further acquisitions stay in the client. Room
is left for locks that have few waiters, and for blocks that need a second lock to finish.
"""
from __future__ import annotations

import collections
from typing import Deque, Dict, List

from .request import Write

IDENTICAL_MAX = 2048  # beyond so many acquisitions, one waits here behind an identical one
OUTERMOST_MAX = 3584  # and beyond so many, all wait here unless they are inside a block


class Backlog:
    def __init__(self) -> None:
        self.queue: Deque[Write] = collections.deque()
        self.admitted: Dict[Write, bytes] = {}
        self.counts: Dict[bytes, int] = {}
        self.parked: Dict[bytes, Deque[Write]] = {}
        self.stalled: Deque[bytes] = collections.deque()  # parked without an identical admission

    def add(self, write: Write) -> None:
        key = write.body
        if not write.kind or not write.may_wait:
            self.queue.append(write)
        elif self._has_room(key) and key not in self.parked \
                or write.is_nested and key not in self.counts:
            self._admit(write)
        else:
            if key not in self.parked and key not in self.counts:
                self.stalled.append(key)
            self.parked.setdefault(key, collections.deque()).append(write)

    def finished(self, write: Write) -> None:
        """Admits the next acquisitions, if this write was one."""
        key = self.admitted.pop(write, None)
        if key is None:
            return
        self.counts[key] -= 1
        if not self.counts[key]:
            del self.counts[key]
        self._advance(key)
        while self.stalled and len(self.admitted) < OUTERMOST_MAX:
            self._advance(self.stalled.popleft())

    def prune(self) -> None:
        """Drops the writes that timed out while no server was connected."""
        self.queue = collections.deque(w for w in self.queue if not w.finished or w.insistent)

    def take_all(self) -> List[Write]:
        writes = [*self.queue, *(write for parked in self.parked.values() for write in parked)]
        self.queue.clear()
        self.stalled.clear()
        self.admitted, self.counts, self.parked = {}, {}, {}
        return writes

    def _has_room(self, key: bytes) -> bool:
        return len(self.admitted) < (IDENTICAL_MAX if key in self.counts else OUTERMOST_MAX)

    def _admit(self, write: Write) -> None:
        self.counts[write.body] = self.counts.get(write.body, 0) + 1
        self.admitted[write] = write.body
        self.queue.append(write)

    def _advance(self, key: bytes) -> None:
        parked = self.parked.get(key)
        while parked and (key not in self.counts or self._has_room(key)):
            successor = parked.popleft()
            if not successor.finished:
                self._admit(successor)
        if not parked:
            self.parked.pop(key, None)
