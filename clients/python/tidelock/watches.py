"""Watches and followers of the blocking client."""
from __future__ import annotations

import contextlib
import math
import queue
from typing import Generic, Iterator, Optional, TypeVar

from . import _operations as ops
from ._base import BaseWatch
from ._core.timers import clock
from ._core.watches import Item, Subscription
from ._followers import Source
from ._thread_driver import ThreadDriver
from .cancel import CancelScope, wait_slices
from .errors import Cancelled, Closed, make_error
from .values import Event

T = TypeVar("T")


class Watch(BaseWatch):
    """An iterator of `Event`: the existing nodes, then every change. It needs no session."""

    def __init__(self, driver: ThreadDriver, path: str, recursive: bool,
                 followed: Optional[str] = None) -> None:
        self._items: queue.SimpleQueue[Item] = queue.SimpleQueue()
        super().__init__(driver, Subscription(path, recursive, not followed, self._items.put),
                         followed)

    def next(self, timeout: Optional[float] = None) -> Optional[Event]:
        """Returns the next event, or None if there is none within `timeout` seconds."""
        self._driver.require_owner()
        for seconds in wait_slices(ops.deadline(timeout) or math.inf):
            with contextlib.suppress(queue.Empty):
                event = self._accept(self._items.get(timeout=seconds))
                if event:
                    return event
        return None

    def __iter__(self) -> Iterator[Event]:
        return iter(self.next, None)

    def __enter__(self) -> Watch:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __del__(self) -> None:
        # A loop that ends with `break` leaves no watch behind.
        if hasattr(self, "_subscription") and not self._subscription.error:
            self.close()


class Follower(Generic[T]):
    """An iterator of the current value and each later one. It needs no session.

    The iteration ends when the follower or its client is closed. Only one thread may read from a
    follower, but any thread may close it.
    """

    def __init__(self, driver: ThreadDriver, source: Source[T]) -> None:
        self._driver, self._source = driver, source
        self._watch = Watch(driver, source.watched, source.recursive, source.path)
        assert self._watch._subscription.loop
        self._loop = self._watch._subscription.loop
        self._closing = CancelScope()

    def next(self, timeout: Optional[float] = None) -> T:
        """Returns the next value. Raises `Timeout` if there is none within `timeout` seconds."""
        until, source = ops.deadline(timeout) or math.inf, self._source
        while not source.items and not self._closing.cancelled:
            event = self._watch.next(0 if source.stale else until - clock())
            if event:
                source.notice(event)
                continue
            if source.stale:
                self._refresh(until)
            if not source.items and clock() >= until:
                raise make_error("timeout", f"{source.path} did not change before the timeout")
        if self._closing.cancelled:
            raise make_error("closed", "this subscription was closed")
        return source.items.popleft()

    def close(self) -> None:
        """Stops following."""
        if not self._driver.forked:
            self._closing.cancel()
            self._watch.close()

    def _refresh(self, until: float) -> None:
        try:
            with self._closing:
                self._driver.run(self._source.refresh(until, self._loop))
        except Cancelled:
            if not self._closing.cancelled:
                raise

    def __iter__(self) -> Follower[T]:
        return self

    def __next__(self) -> T:
        try:
            return self.next()
        except Closed:
            raise StopIteration from None

    def __enter__(self) -> Follower[T]:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
