"""Turns requests and grants into the events of `telemetry.py`. It exists only if there is a hook.

The hook is application code, so the driver runs it outside the engine, in the order of the events.
"""
from __future__ import annotations

import contextvars
import functools
import logging
import time
from typing import TYPE_CHECKING, Callable, NamedTuple, Optional

from .._log import log_later, logger
from ..errors import Error
from ..telemetry import (HoldEvent, LossEvent, RequestEvent, TelemetryEvent, TelemetryHook,
                         WaitEvent)
from .request import Batch, Control, Pause, Request, Write
from .timers import clock

if TYPE_CHECKING:
    from .grants import Hold

BACKLOG_MAX = 100_000  # events; a hook that is stuck must not exhaust the memory


class Origin(NamedTuple):
    """Where and when a request or a hold began."""

    context: contextvars.Context
    kind: str
    path: Optional[str]
    started: float
    began: float  # by the monotonic clock


class Reporter:
    schedule: Callable[[Callable[[], None]], object]  # set by the driver
    server: Callable[[], str]  # set by the engine

    def __init__(self, hook: TelemetryHook) -> None:
        self.hook = hook
        self.emitted = self.delivered = 0  # each has one writer
        self.has_failed = self.has_dropped = False

    def observe(self, request: Request) -> None:
        """Runs in the caller, before the request is submitted."""
        if isinstance(request, (Control, Pause)):
            return
        kind = request.kind.label if isinstance(request, Write) and request.kind else "custom"
        origin = request.origin = Origin(contextvars.copy_context(), kind, None, time.time(),
                                         clock())
        request.callback = functools.partial(self._finished, origin, request.callback)

    def held(self, hold: Hold, request: Request) -> None:
        context = request.origin.context if request.origin else contextvars.Context()
        path = _first_path(request) or hold.shown_path
        hold.origin = Origin(context, hold.kind.label, path, time.time(), clock())

    def ended(self, origin: Origin) -> None:
        self._emit(origin, HoldEvent(origin.kind, origin.path, origin.started,
                                     clock() - origin.began))

    def lost(self, origin: Origin, error: Error) -> None:
        self._emit(origin, LossEvent(origin.kind, origin.path, error.name))

    def _finished(self, origin: Origin, then: Optional[Callable[[Request], None]],
                  request: Request) -> None:
        duration, error = clock() - origin.began, request.error.name if request.error else None
        method = "get" if isinstance(request, Batch) else request.subject()[0]
        path = _first_path(request)
        # The release of a grant that has already ended sends nothing.
        if error or not isinstance(request, Write) or request.seq:
            self._emit(origin, RequestEvent(method, path, origin.started, duration, error,
                                            self.server()))
        if isinstance(request, Write) and request.wants_hold:
            outcome = error or ("acquired" if request.result else "taken")
            self._emit(origin, WaitEvent(origin.kind, path, origin.started, duration, outcome))
        if then:
            then(request)

    def _emit(self, origin: Origin, event: TelemetryEvent) -> None:
        if self.emitted - self.delivered < BACKLOG_MAX:
            self.emitted += 1
            self.schedule(lambda: origin.context.run(self._deliver, event))
        elif not self.has_dropped:
            self.has_dropped = True
            self.schedule(functools.partial(
                logger.warning, "the telemetry hook is too slow: events are dropped while %d are "
                "waiting for it", BACKLOG_MAX))

    def _deliver(self, event: TelemetryEvent) -> None:
        self.delivered += 1
        try:
            self.hook(event)
        except Exception as cause:
            if not self.has_failed:
                self.has_failed = True
                log_later(lambda log: log(), logging.WARNING, "hook_failed", {"cause": repr(cause)})


def _first_path(request: Request) -> Optional[str]:
    """The path that the caller has given. A conversion names only the node of its grant."""
    source = request.ends or request.replaces if isinstance(request, Write) else None
    if source and source.origin:
        return source.origin.path
    paths = request.paths()
    return paths[0] if paths else None
