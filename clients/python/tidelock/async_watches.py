"""Watches and followers of the asyncio client."""
from __future__ import annotations

import asyncio
import collections
import math
from typing import Deque, Generic, Optional, TypeVar

from . import _operations as ops
from ._base import BaseWatch
from ._core.request import Request
from ._core.timers import clock
from ._core.watches import Item, Subscription
from ._followers import Source
from ._loop_driver import LoopDriver
from .errors import Closed, make_error
from .values import Event

T = TypeVar("T")


class _Inbox:
    def __init__(self) -> None:
        self.items: Deque[Item] = collections.deque()
        self.changed = asyncio.Event()

    def put(self, item: Item) -> None:
        self.items.append(item)
        self.changed.set()


class AsyncWatch(BaseWatch):
    """An async iterator of `Event`: the existing nodes, then every change. It needs no session.

    The iteration ends when the watch or its client is closed.
    """

    _driver: LoopDriver

    def __init__(self, driver: LoopDriver, path: str, recursive: bool,
                 followed: Optional[str] = None) -> None:
        driver.require_loop()
        self._inbox = _Inbox()
        super().__init__(driver, Subscription(path, recursive, not followed, self._inbox.put),
                         followed)

    async def next(self, timeout: Optional[float] = None) -> Optional[Event]:
        """Returns the next event, or None if there is none within `timeout` seconds."""
        self._driver.require_loop()
        until, inbox = ops.deadline(timeout) or math.inf, self._inbox
        while True:
            while inbox.items:
                event = self._accept(inbox.items.popleft())
                if event:
                    return event
            left = until - clock()
            if left <= 0:
                return None
            inbox.changed.clear()
            timer = self._driver.loop.call_later(min(left, ops.FOREVER_S), inbox.changed.set)
            try:
                await inbox.changed.wait()
            finally:
                timer.cancel()

    def __aiter__(self) -> AsyncWatch:
        return self

    async def __anext__(self) -> Event:
        try:
            event = await self.next()
        except Closed:
            raise StopAsyncIteration from None
        assert event
        return event

    async def __aenter__(self) -> AsyncWatch:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def __del__(self) -> None:
        # A loop that ends with `break` leaves no watch behind. Any thread may run a finalizer.
        if hasattr(self, "_subscription") and not self._subscription.error \
                and not self._driver.forked and not self._driver.loop.is_closed():
            self._driver.loop.call_soon_threadsafe(
                self._driver.post, self._driver.engine.watches.end, self._subscription)


class AsyncFollower(Generic[T]):
    """An async iterator of the current value and each later one. It needs no session.

    The iteration ends when the follower or its client is closed.
    """

    def __init__(self, driver: LoopDriver, source: Source[T]) -> None:
        self._driver, self._source = driver, source
        self._watch = AsyncWatch(driver, source.watched, source.recursive, source.path)
        assert self._watch._subscription.loop
        self._loop = self._watch._subscription.loop
        self._reading = asyncio.Lock()
        self._query: Optional[Request] = None
        self._closed = False

    async def next(self, timeout: Optional[float] = None) -> T:
        """Returns the next value. Raises `Timeout` if there is none within `timeout` seconds."""
        until, source = ops.deadline(timeout) or math.inf, self._source
        async with self._reading:
            while not source.items and not self._closed:
                event = await self._watch.next(0 if source.stale else until - clock())
                if event:
                    source.notice(event)
                    continue
                if source.stale:
                    await self._driver.run(source.refresh(until, self._loop), self._started)
                if not source.items and clock() >= until:
                    raise make_error("timeout", f"{source.path} did not change before the timeout")
            if self._closed:
                raise make_error("closed", "this subscription was closed")
            return source.items.popleft()

    def close(self) -> None:
        """Stops following."""
        self._closed = True
        self._watch.close()
        if self._query and not self._driver.forked:
            self._driver.post(self._driver.engine.withdraw, self._query,
                              make_error("closed", "this subscription was closed"))

    def _started(self, query: Request) -> None:
        self._query = query

    def __aiter__(self) -> AsyncFollower[T]:
        return self

    async def __anext__(self) -> T:
        try:
            return await self.next()
        except Closed:
            raise StopAsyncIteration from None

    async def __aenter__(self) -> AsyncFollower[T]:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()
