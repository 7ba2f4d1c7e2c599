"""Cancellation of blocking calls from another thread or a signal handler."""
from __future__ import annotations

import contextvars
from typing import Callable, Iterator, Set, Tuple

from ._core.timers import clock
from .errors import make_error

POLL_S = 0.05  # how often a wait without a request checks its scopes
SLICE_S = 3600

active_scopes: contextvars.ContextVar[Tuple[CancelScope, ...]] = contextvars.ContextVar(
    "tidelock_cancel_scopes", default=())


class CancelScope:
    """Makes the blocking calls inside a ``with`` block cancellable.

    After `cancel`, current and later calls in the block raise `Cancelled`. Releases and
    `Client.close` still complete. Several threads can enter the same scope.
    """

    _spares_unguarded = False  # the scope of a term lets the cleanup after its loss through

    def __init__(self) -> None:
        self._cancelled = False
        self._waiters: Set[Callable[[], None]] = set()

    @property
    def cancelled(self) -> bool:
        """Whether `cancel` was called."""
        return self._cancelled

    def cancel(self) -> None:
        """Cancels the scope. This is safe in any thread and in a signal handler."""
        self._cancelled = True
        for waiter in self._waiters.copy():
            waiter()

    def __enter__(self) -> CancelScope:
        active_scopes.set((*active_scopes.get(), self))
        return self

    def __exit__(self, *_: object) -> None:
        active_scopes.set(active_scopes.get()[:-1])


def scopes_of(is_unguarded: bool) -> Tuple[CancelScope, ...]:
    """Returns the scopes that can cancel a call."""
    scopes = active_scopes.get()
    return tuple(s for s in scopes if not s._spares_unguarded) if is_unguarded else scopes


def wait_slices(until: float, is_unguarded: bool = False) -> Iterator[float]:
    """Divides a wait into durations, and raises `Cancelled` between them if a scope requires it."""
    scopes = scopes_of(is_unguarded)
    while True:
        if any(scope.cancelled for scope in scopes):
            raise make_error("cancelled", "the call was cancelled")
        left = max(until - clock(), 0)
        yield min(left, POLL_S if scopes else SLICE_S)
        if not left:
            return
