"""The clock, and a heap of timers."""
from __future__ import annotations

import functools
import heapq
import math
import time
from typing import Any, Callable, List, Optional

clock: Callable[[], float] = time.monotonic
if hasattr(time, "CLOCK_BOOTTIME"):  # a session also expires while the machine is suspended
    clock = functools.partial(time.clock_gettime, time.CLOCK_BOOTTIME)

Timer = List[Any]  # due time, serial number, callback or None


class Timers:
    def __init__(self) -> None:
        self.heap: List[Timer] = []
        self.serial = 0
        self.cancelled = 0

    @property
    def due(self) -> float:
        return float(self.heap[0][0]) if self.heap else math.inf

    def at(self, when: float, callback: Callable[[], None]) -> Timer:
        self.serial += 1
        timer = [when, self.serial, callback]
        heapq.heappush(self.heap, timer)
        return timer

    def after(self, seconds: float, callback: Callable[[], None]) -> Timer:
        return self.at(clock() + seconds, callback)

    def cancel(self, timer: Optional[Timer]) -> None:
        if timer is None or timer[2] is None:
            return
        timer[2] = None
        self.cancelled += 1
        if self.cancelled > 64 + len(self.heap) // 2:
            self.heap = [other for other in self.heap if other[2] is not None]
            heapq.heapify(self.heap)
            self.cancelled = 0

    def run(self) -> None:
        """Also drops the first timers if they were cancelled, so that they wake no driver."""
        now = clock()
        while self.heap and (self.heap[0][0] <= now or self.heap[0][2] is None):
            timer = heapq.heappop(self.heap)
            callback, timer[2] = timer[2], None
            if callback is None:
                self.cancelled -= 1
            else:
                callback()
