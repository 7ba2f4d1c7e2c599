"""Typed interfaces of the asyncio client to configuration values, queues, counters, registries."""
from __future__ import annotations

from typing import TYPE_CHECKING, Awaitable, Callable, List, Optional, Union

from . import _operations as ops
from ._async_workers import TaskWorker
from ._base import BaseRecipe
from ._followers import ConfigSource, MemberSource
from ._guards import IMPLICIT, Guard
from ._workers import TIMEOUT_S
from .async_grants import Acquisition, AsyncClaim, AsyncMembership, acquisition, must_be_awaited
from .async_watches import AsyncFollower
from .registrations import AsyncRegistration
from .values import DeadLetter, Member, MemberState, Version

if TYPE_CHECKING:
    from .async_client import AsyncClient


class _Recipe(BaseRecipe):
    def __init__(self, client: AsyncClient, path: str) -> None:
        super().__init__(client, path)
        self.client = client


class AsyncConfig(_Recipe):
    """A versioned configuration value."""

    async def get(self, version: Optional[int] = None, *,
                  timeout: Optional[float] = None) -> Optional[Version]:
        """Returns the latest or the given version, or None if nothing was ever stored."""
        return await self.client._run(ops.config_get(self._full_path, version, timeout))

    async def put(self, data: Union[str, bytes], *, version: Optional[int] = None,
                  keep: Optional[int] = None, guard: Guard = IMPLICIT,
                  timeout: Optional[float] = None) -> int:
        """Stores a new version and returns its number. `keep` versions are retained.

        If `version` is not the latest one, it raises `Refused` with the code ``conflict``.
        """
        return await self.client._run(
            ops.config_put(self._full_path, data, version, keep, self._guard(guard), timeout))

    async def rollback(self, version: int, *, guard: Guard = IMPLICIT,
                       timeout: Optional[float] = None) -> int:
        """Stores the data of an old version as a new version, and returns its number."""
        return await self.client._run(
            ops.config_rollback(self._full_path, version, self._guard(guard), timeout))

    def follow(self, after: Optional[Version] = None) -> AsyncFollower[Version]:
        """Delivers the latest version, or the one that follows `after`, then each later one."""
        return AsyncFollower(self.client._current(), ConfigSource(self._full_path, after))


class AsyncQueue(_Recipe):
    """A priority queue."""

    async def add(self, data: Union[str, bytes], *, priority: Optional[int] = None,
                  max_size: Optional[int] = None, delay: Optional[float] = None,
                  max_attempts: Optional[int] = None, guard: Guard = IMPLICIT,
                  timeout: Optional[float] = None) -> str:
        """Adds an item. Lower priorities (0 to 999, default 500) come first.

        It is first delivered after `delay` seconds, and becomes a dead letter when `max_attempts`
        deliveries have failed. If the queue already has `max_size` items, it raises `Refused` with
        the code ``full``. With `delay` or `max_attempts`, it returns the item's ID, for `remove`
        and `requeue`. Otherwise it returns the item's name.
        """
        args = ops.item_args(self._full_path, data, priority, max_size, delay, max_attempts)
        return await self.client._run(ops.queue_add(args, self._guard(guard), timeout))

    async def add_once(self, id: str, data: Union[str, bytes], *,
                       priority: Optional[int] = None, max_size: Optional[int] = None,
                       delay: Optional[float] = None, max_attempts: Optional[int] = None,
                       again: bool = False, guard: Guard = IMPLICIT,
                       timeout: Optional[float] = None) -> bool:
        """Like `add`, but adds nothing and returns False if this ID is already in the queue.

        With `again`, `data` replaces a waiting item's data, or runs after a running item.
        """
        args = ops.item_args(self._full_path, data, priority, max_size, delay, max_attempts, again)
        return await self.client._run(
            ops.queue_by_id("queue.add", "added", args, id, self._guard(guard), timeout))

    async def dead_letters(self, *, timeout: Optional[float] = None) -> List[DeadLetter]:
        """Returns the items that have used up their attempts, sorted by ID."""
        return await self.client._run(ops.dead_letters(self._full_path, ops.deadline(timeout)))

    async def requeue(self, id: str, *, guard: Guard = IMPLICIT,
                      timeout: Optional[float] = None) -> bool:
        """Queues a dead letter again. Returns False if there is none with this ID."""
        return await self.client._run(
            ops.queue_by_id("queue.requeue", "requeued", {"path": self._full_path}, id,
                            self._guard(guard), timeout))

    async def remove(self, id: str, *, guard: Guard = IMPLICIT,
                     timeout: Optional[float] = None) -> bool:
        """Deletes a queued, delayed or dead item. Returns False if there is none with this ID."""
        return await self.client._run(
            ops.queue_by_id("queue.remove", "removed", {"path": self._full_path}, id,
                            self._guard(guard), timeout))

    def claim(self, wait: Optional[float] = None, *,
              lease: Optional[float] = None) -> Acquisition[AsyncClaim]:
        """Waits for the next item, which is delivered again unless the claim is marked done.

        With a `lease`, the claim is lost after that many seconds unless it is extended.
        """
        args = ops.claim_args(self._full_path, lease)
        return acquisition(self.client, AsyncClaim, self.client._waiting("queue.claim", args, wait))

    @must_be_awaited
    async def try_claim(self, *, lease: Optional[float] = None,
                        timeout: Optional[float] = None) -> Optional[AsyncClaim]:
        """Like `claim`, but returns None if the queue is empty."""
        args = ops.claim_args(self._full_path, lease)
        hold = await self.client._run(self.client._trying("queue.claim", args, timeout))
        return AsyncClaim(self.client, hold) if hold else None

    async def take(self, wait: Optional[float] = None) -> bytes:
        """Waits for the next item and removes it. A cancelled call leaves the item in the queue.

        The item is lost if the caller then crashes, so prefer `work`. The removal follows in the
        background. If the session ends first, the item is delivered again.
        """
        claim = ops.acquire("queue.claim", {"path": self._full_path}, wait, guard=self._guard())
        return AsyncClaim(self.client, await self.client._run(claim))._take()

    async def work(self, handler: Callable[[AsyncClaim], Awaitable[object]], concurrency: int = 1,
                   *, lease: Optional[float] = None, retry_delay: float = 1,
                   timeout: Optional[float] = TIMEOUT_S,
                   max_attempts: Optional[int] = None) -> None:
        """Like `Queue.work`, with `concurrency` tasks. The `timeout` cancels a handler.

        A cancellation ends the loop once the running handlers have finished. A second one cancels
        them, and their items are given back unused.
        """
        await TaskWorker(self.client, self._full_path, handler, concurrency, lease,
                         retry_delay, timeout, max_attempts).run()

    async def size(self, *, timeout: Optional[float] = None) -> int:
        """Returns the number of items that await delivery."""
        return await self.client._run(ops.queue_size(self._full_path, timeout))


class AsyncCounter(_Recipe):
    """An atomic 64-bit counter that starts at 0."""

    async def get(self, *, timeout: Optional[float] = None) -> int:
        """Returns the value."""
        return await self.client._run(ops.counter_get(self._full_path, timeout))

    async def add(self, by: int = 1, *, min: Optional[int] = None, max: Optional[int] = None,
                  guard: Guard = IMPLICIT, timeout: Optional[float] = None) -> int:
        """Returns the new value, or raises `Refused` with the code ``out_of_bounds``."""
        return await self.client._run(ops.counter_update("counter.add", self._guard(guard), timeout,
                                                         path=self._full_path, by=by,
                                                         min=min, max=max))

    async def set(self, value: int, *, if_is: Optional[int] = None, guard: Guard = IMPLICIT,
                  timeout: Optional[float] = None) -> None:
        """Sets the value. Unless it is `if_is`, it raises `Refused` with the code ``conflict``."""
        await self.client._run(ops.counter_update("counter.set", self._guard(guard), timeout,
                                                  path=self._full_path, value=value, if_is=if_is))

    async def wait_for(self, at_least: int, wait: Optional[float] = None) -> int:
        """Waits until the value reaches `at_least`, and returns it."""
        return await self.client._run(ops.counter_wait(self._full_path, at_least, wait))


class AsyncRegistry(_Recipe):
    """A group of service instances, each of which is registered for as long as its session."""

    def join(self, id: str, data: str = "", *, state: MemberState = "up",
             take_over: bool = False, health_timeout: Optional[float] = None,
             timeout: Optional[float] = None) -> Acquisition[AsyncMembership]:
        """Registers a member.

        If another session has the ID, it raises `Refused` with the code ``taken``, unless
        `take_over` is true. With a `health_timeout`, the member is marked down whenever that many
        seconds pass without a heartbeat.
        """
        args = ops.join_args(self._full_path, id, data, state, take_over, health_timeout)
        return acquisition(self.client,
                           lambda client, hold: AsyncMembership(client, hold, self._full_path, id),
                           ops.join(args, timeout, guard=self.client._holding()))

    def register(self, id: str, data: str = "", *, state: MemberState = "up",
                 take_over: bool = False,
                 health_timeout: Optional[float] = None) -> AsyncRegistration:
        """Joins in the background, and again after every loss, in a new session if necessary.

        The options are those of `join`. `take_over` applies only to the first join.
        """
        args = ops.join_args(self._full_path, id, data, state, take_over, health_timeout)
        return AsyncRegistration(self.client._current(), args)

    async def members(self, state: Optional[MemberState] = None, *,
                      timeout: Optional[float] = None) -> List[Member]:
        """Returns all members, or those in one state, sorted by ID."""
        return await self.client._run(ops.members(self._full_path, state, ops.deadline(timeout)))

    def follow(self, state: Optional[MemberState] = None) -> AsyncFollower[List[Member]]:
        """Delivers the result of `members` now, and whenever it has changed."""
        return AsyncFollower(self.client._current(), MemberSource(self._full_path, state))
