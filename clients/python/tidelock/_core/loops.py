"""The state and the backoff of a loop, such as a leader loop, a registration or a follower."""
from __future__ import annotations

import logging
import math
import random
from typing import TYPE_CHECKING, Any, Optional

from ..errors import Error
from ..values import LoopStatus
from .timers import clock

if TYPE_CHECKING:
    from .engine import Engine

PAUSE_S_MIN, PAUSE_S_MAX = 0.1, 5.0
STABLE_S = 5  # a loop that was active for this long starts again with the shortest pause
TRANSIENT = frozenset(("session_expired", "lock_lost", "busy", "disk_full", "no_quorum", "stale",
                       "timeout", "resting", "bad_key", "unreachable", "config"))


def backoff(failures: int, longest: float) -> float:
    return min(PAUSE_S_MIN * 2.0 ** min(failures - 1, 30), longest) * random.uniform(0.5, 1)


class Loop:
    """Any thread may use it. It is listed in the client's status until `end`."""

    def __init__(self, engine: Engine, kind: Any, path: str, is_listed: bool = True) -> None:
        self.engine = engine
        self.status = LoopStatus(kind, engine.prefix.strip(path), "waiting", "")
        self.failures, self.active_since = 0, math.inf
        if is_listed:
            engine.loops[self] = None

    def end(self) -> None:
        self.engine.loops.pop(self, None)

    def survives(self, error: Error) -> bool:
        """Whether the error can pass without a change to the application."""
        return error.name in TRANSIENT and self.engine.link.was_ready and not self.engine.closing

    def activate(self) -> None:
        self.active_since = min(self.active_since, clock())
        self.status = self.status._replace(state="active", error="")

    def wait(self) -> None:
        if clock() - self.active_since >= STABLE_S:
            self.failures = 0
        self.active_since = math.inf
        self.status = self.status._replace(state="waiting")

    def failed(self, operation: str, cause: str, longest: float = PAUSE_S_MAX,
               error: Optional[BaseException] = None) -> float:
        """Reports a failure, and returns the seconds to pause before the next attempt."""
        self.wait()
        self.failures += 1
        pause = backoff(self.failures, longest)
        self.status = self.status._replace(state="retrying", error=cause)
        self.report(operation, cause, pause, error)
        return pause

    def report(self, operation: str, cause: str, pause: float,
               error: Optional[BaseException]) -> None:
        """`error` is the exception of the application's task, which is never left unreported."""
        self.engine.log(logging.WARNING, "retrying", error, operation=operation,
                        path=self.status.path, cause=cause, delay_ms=round(pause * 1000))
