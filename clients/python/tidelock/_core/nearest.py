"""Moves the client to a much nearer server. clients/WRITING.md has the rules."""
from __future__ import annotations

import math
import os
import random
from typing import TYPE_CHECKING, Any, Callable, Dict, List, Optional

from .connection import Connection
from .timers import Timer, clock

if TYPE_CHECKING:
    from .link import Link

PINGS = 5  # the shortest of so many round trips counts
GAIN_S = 0.002  # no server is much nearer than one that responds within this time
RETRY_S, PERIOD_S = 1, 120  # between checks, with a random factor of 1 to 2
OTHERS_MAX = 7


class Sample:
    """The measurement of one server, on a connection that carries nothing else."""

    def __init__(self, address: str) -> None:
        self.address = address
        self.hello: Dict[str, Any] = {}
        self.round_trip = math.inf

    def can_replace(self, current: Sample) -> bool:
        return self.hello.get("ready") is True and self.round_trip < math.inf and all(
            self.hello.get(name) == current.hello.get(name)
            for name in ("cluster", "founding", "recoveries"))


# Measures the servers, and calls the function when the first sample is complete.
Survey = Callable[[List[Sample], Callable[[], None]], None]


def _is_much_nearer(round_trip: float, other: float) -> bool:
    return round_trip <= other / 2 and round_trip <= other - GAIN_S


class Nearest:
    def __init__(self, link: Link) -> None:
        self.link = link
        self.survey: Optional[Survey] = None  # set by the driver
        self.is_enabled = os.environ.get("TIDELOCK_IGNORE_DISTANCE", "") in ("", "0")
        self.timer: Optional[Timer] = None
        self.wait = 0.0
        self.round_trip = math.inf  # the shortest on the current connection

    def connected(self, connection: Connection) -> None:
        self.link.timers.cancel(self.timer)
        self.round_trip = math.inf
        if self.is_enabled and connection.zone_count != 1 and len(set(self.link.configured)) > 1 \
                and not connection.address.startswith("unix:"):
            self._check_later(connection)

    def _check_later(self, connection: Connection, is_settled: bool = False) -> None:
        wait = PERIOD_S if is_settled else self.wait
        self.wait = RETRY_S if is_settled else min(max(2 * wait, RETRY_S), PERIOD_S)
        self.timer = self.link.timers.after(wait * random.uniform(1, 2),
                                            lambda: self._ping(connection, PINGS))

    def _ping(self, connection: Connection, left: int) -> None:
        def answered(_: object) -> None:
            self.round_trip = min(self.round_trip, clock() - sent)
            if self.round_trip < GAIN_S:
                self.wait = RETRY_S
            elif left > 1:
                self._ping(connection, left - 1)
            else:
                self._measure_others(connection)

        if connection is self.link.ready:
            sent = clock()
            connection.upkeep("ping", then=answered)

    def _measure_others(self, connection: Connection) -> None:
        others = [address for address in set(self.link.configured)
                  if address != connection.address and not address.startswith("unix:")]
        random.shuffle(others)
        samples = [Sample(address) for address in (connection.address, *others[:OTHERS_MAX])]
        if others and self.survey:
            self.survey(samples, lambda: self._choose(connection, samples[0], samples[1:]))

    def _choose(self, connection: Connection, current: Sample, others: List[Sample]) -> None:
        if connection is not self.link.ready:
            return
        usable = {s.address: s.round_trip for s in others if s.can_replace(current)}
        here = min(self.round_trip, current.round_trip)
        best = min(usable.values(), default=math.inf)
        nearer = [address for address, round_trip in usable.items()
                  if _is_much_nearer(round_trip, here) and not _is_much_nearer(best, round_trip)]
        if nearer and self._can_move():
            self.link.move(random.choice(nearer))
        else:
            self._check_later(connection, not nearer and len(usable) == len(others))

    def _can_move(self) -> bool:
        """A move would repeat `session.open`, and would restart an incomplete snapshot."""
        engine, session = self.link.engine, self.link.engine.session
        return not (engine.closing or self.link.opening
                    or session and session.until - clock() < session.timeout / 2
                    or any(not watch.since for watch in engine.watches.registered.values()))
