"""Typed interfaces of the blocking client to configuration values, queues, counters, registries."""
from __future__ import annotations

from typing import TYPE_CHECKING, Callable, List, Optional, Union

from . import _operations as ops
from ._base import BaseRecipe
from ._followers import ConfigSource, MemberSource
from ._guards import IMPLICIT, Guard
from ._workers import TIMEOUT_S, ThreadWorker
from .grants import Claim, Membership
from .registrations import Registration
from .values import DeadLetter, Member, MemberState, Version
from .watches import Follower

if TYPE_CHECKING:
    from .client import Client


class _Recipe(BaseRecipe):
    def __init__(self, client: Client, path: str) -> None:
        super().__init__(client, path)
        self.client = client


class Config(_Recipe):
    """A versioned configuration value."""

    def get(self, version: Optional[int] = None, *,
            timeout: Optional[float] = None) -> Optional[Version]:
        """Returns the latest or the given version, or None if nothing was ever stored."""
        return self.client._run(ops.config_get(self._full_path, version, timeout))

    def put(self, data: Union[str, bytes], *, version: Optional[int] = None,
            keep: Optional[int] = None, guard: Guard = IMPLICIT,
            timeout: Optional[float] = None) -> int:
        """Stores a new version and returns its number. `keep` versions are retained.

        If `version` is not the latest one, it raises `Refused` with the code ``conflict``.
        """
        return self.client._run(
            ops.config_put(self._full_path, data, version, keep, self._guard(guard), timeout))

    def rollback(self, version: int, *, guard: Guard = IMPLICIT,
                 timeout: Optional[float] = None) -> int:
        """Stores the data of an old version as a new version, and returns its number."""
        return self.client._run(
            ops.config_rollback(self._full_path, version, self._guard(guard), timeout))

    def follow(self, after: Optional[Version] = None) -> Follower[Version]:
        """Delivers the latest version, or the one that follows `after`, then each later one."""
        return Follower(self.client._current(), ConfigSource(self._full_path, after))


class Queue(_Recipe):
    """A priority queue."""

    def add(self, data: Union[str, bytes], *, priority: Optional[int] = None,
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
        return self.client._run(ops.queue_add(args, self._guard(guard), timeout))

    def add_once(self, id: str, data: Union[str, bytes], *,
                 priority: Optional[int] = None, max_size: Optional[int] = None,
                 delay: Optional[float] = None, max_attempts: Optional[int] = None,
                 again: bool = False, guard: Guard = IMPLICIT,
                 timeout: Optional[float] = None) -> bool:
        """Like `add`, but adds nothing and returns False if this ID is already in the queue.

        With `again`, `data` replaces a waiting item's data, or runs after a running item.
        """
        args = ops.item_args(self._full_path, data, priority, max_size, delay, max_attempts, again)
        return self.client._run(
            ops.queue_by_id("queue.add", "added", args, id, self._guard(guard), timeout))

    def dead_letters(self, *, timeout: Optional[float] = None) -> List[DeadLetter]:
        """Returns the items that have used up their attempts, sorted by ID."""
        return self.client._run(ops.dead_letters(self._full_path, ops.deadline(timeout)))

    def requeue(self, id: str, *, guard: Guard = IMPLICIT,
                timeout: Optional[float] = None) -> bool:
        """Queues a dead letter again. Returns False if there is none with this ID."""
        return self.client._run(
            ops.queue_by_id("queue.requeue", "requeued", {"path": self._full_path}, id,
                            self._guard(guard), timeout))

    def remove(self, id: str, *, guard: Guard = IMPLICIT,
               timeout: Optional[float] = None) -> bool:
        """Deletes a queued, delayed or dead item. Returns False if there is none with this ID."""
        return self.client._run(
            ops.queue_by_id("queue.remove", "removed", {"path": self._full_path}, id,
                            self._guard(guard), timeout))

    def claim(self, wait: Optional[float] = None, *,
              lease: Optional[float] = None) -> Claim:
        """Waits for the next item, which is delivered again unless the claim is marked done.

        With a `lease`, the claim is lost after that many seconds unless it is extended.
        """
        args = ops.claim_args(self._full_path, lease)
        hold = self.client._run(self.client._waiting("queue.claim", args, wait))
        return Claim(self.client, hold)

    def try_claim(self, *, lease: Optional[float] = None,
                  timeout: Optional[float] = None) -> Optional[Claim]:
        """Like `claim`, but returns None if the queue is empty."""
        args = ops.claim_args(self._full_path, lease)
        hold = self.client._run(self.client._trying("queue.claim", args, timeout))
        return Claim(self.client, hold) if hold else None

    def take(self, wait: Optional[float] = None) -> bytes:
        """Waits for the next item and removes it. A cancelled call leaves the item in the queue.

        The item is lost if the caller then crashes, so prefer `work`. The removal follows in the
        background. If the session ends first, the item is delivered again.
        """
        claim = ops.acquire("queue.claim", {"path": self._full_path}, wait, guard=self._guard())
        return Claim(self.client, self.client._run(claim))._take()

    def work(self, handler: Callable[[Claim], object], concurrency: int = 1, *,
             lease: Optional[float] = None, retry_delay: float = 1,
             timeout: Optional[float] = TIMEOUT_S,
             max_attempts: Optional[int] = None) -> None:
        """Calls `handler` for each item, on `concurrency` threads, until the client is closed.

        An item is removed when its handler returns. After an exception, it is delivered again in
        `retry_delay` seconds, which double with each attempt, up to five minutes. A `lease` is
        extended while the handler runs. A handler that exceeds `timeout` seconds has failed, and a
        new thread takes its place. After `max_attempts` failures, an item is a dead letter. A
        `CancelScope` or a KeyboardInterrupt ends the loop once the running handlers have finished.
        """
        ThreadWorker(self.client, self._full_path, handler, concurrency, lease, retry_delay,
                     timeout, max_attempts).run()

    def size(self, *, timeout: Optional[float] = None) -> int:
        """Returns the number of items that await delivery."""
        return self.client._run(ops.queue_size(self._full_path, timeout))


class Counter(_Recipe):
    """An atomic 64-bit counter that starts at 0."""

    def get(self, *, timeout: Optional[float] = None) -> int:
        """Returns the value."""
        return self.client._run(ops.counter_get(self._full_path, timeout))

    def add(self, by: int = 1, *, min: Optional[int] = None, max: Optional[int] = None,
            guard: Guard = IMPLICIT, timeout: Optional[float] = None) -> int:
        """Returns the new value, or raises `Refused` with the code ``out_of_bounds``."""
        return self.client._run(ops.counter_update("counter.add", self._guard(guard), timeout,
                                                   path=self._full_path, by=by, min=min, max=max))

    def set(self, value: int, *, if_is: Optional[int] = None, guard: Guard = IMPLICIT,
            timeout: Optional[float] = None) -> None:
        """Sets the value. Unless it is `if_is`, it raises `Refused` with the code ``conflict``."""
        self.client._run(ops.counter_update("counter.set", self._guard(guard), timeout,
                                            path=self._full_path, value=value, if_is=if_is))

    def wait_for(self, at_least: int, wait: Optional[float] = None) -> int:
        """Waits until the value reaches `at_least`, and returns it."""
        return self.client._run(ops.counter_wait(self._full_path, at_least, wait))


class Registry(_Recipe):
    """A group of service instances, each of which is registered for as long as its session."""

    def join(self, id: str, data: str = "", *, state: MemberState = "up",
             take_over: bool = False, health_timeout: Optional[float] = None,
             timeout: Optional[float] = None) -> Membership:
        """Registers a member.

        If another session has the ID, it raises `Refused` with the code ``taken``, unless
        `take_over` is true. With a `health_timeout`, the member is marked down whenever that many
        seconds pass without a heartbeat.
        """
        args = ops.join_args(self._full_path, id, data, state, take_over, health_timeout)
        hold = self.client._run(ops.join(args, timeout, guard=self.client._holding()))
        return Membership(self.client, hold, self._full_path, id)

    def register(self, id: str, data: str = "", *, state: MemberState = "up",
                 take_over: bool = False,
                 health_timeout: Optional[float] = None) -> Registration:
        """Joins in the background, and again after every loss, in a new session if necessary.

        The options are those of `join`. `take_over` applies only to the first join.
        """
        args = ops.join_args(self._full_path, id, data, state, take_over, health_timeout)
        return Registration(self.client._current(), args)

    def members(self, state: Optional[MemberState] = None, *,
                timeout: Optional[float] = None) -> List[Member]:
        """Returns all members, or those in one state, sorted by ID."""
        return self.client._run(ops.members(self._full_path, state, ops.deadline(timeout)))

    def follow(self, state: Optional[MemberState] = None) -> Follower[List[Member]]:
        """Delivers the result of `members` now, and whenever it has changed."""
        return Follower(self.client._current(), MemberSource(self._full_path, state))
