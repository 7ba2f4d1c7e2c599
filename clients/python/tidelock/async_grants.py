"""Grants of the asyncio client: locks, terms, claims and memberships."""
from __future__ import annotations

import asyncio
import contextlib
from typing import TYPE_CHECKING, Any, Callable, Coroutine, Generator, List, Optional, TypeVar

from . import _operations as ops
from ._base import BaseClaim, BaseGrant
from ._core.grants import Hold
from ._loop_driver import LoopDriver
from .errors import Error

if TYPE_CHECKING:
    from .async_client import AsyncClient

G = TypeVar("G", bound="AsyncGrant")


class AsyncGrant(BaseGrant):
    """Something that a session holds, such as a lock. Pass it as the `guard` of a write.

    Leaving an ``async with`` block releases the grant. A loss cancels the block, which then raises
    `LockLost`.
    """

    _driver: LoopDriver

    def __init__(self, client: AsyncClient, hold: Hold) -> None:
        self.client, self._driver, self._hold = client, client._current(), hold
        self._lost: Optional[asyncio.Event] = None
        self._blocks: List[_Block] = []

    @property
    def lost(self) -> asyncio.Event:
        """An event that is set when the grant ends, by a loss or by its release."""
        if not self._lost:
            self._lost = asyncio.Event()
            self._hold.subscribe(self._lost.set)
        if not self.held:
            self._lost.set()
        return self._lost

    def on_lost(self, callback: Callable[[Error], object]) -> None:
        """Schedules `callback` with the reason if the grant is lost, or already was."""
        def ended() -> None:
            if self._hold.error:
                self._driver.loop.call_soon(callback, self._hold.error)

        self._driver.require_owner()
        self._hold.subscribe(ended)

    async def release(self, *, timeout: Optional[float] = None) -> None:
        """Releases the grant. It is not an error if the grant was already released or lost.

        After a cancellation or a `Timeout`, the release continues in the background.
        """
        await self._end(timeout)

    async def close(self) -> None:
        """The same as `release`."""
        await self._end(None)

    async def _end(self, timeout: Optional[float], function: str = "") -> Optional[Error]:
        """Returns `LockLost` if the grant was lost before this release."""
        if self._driver.forked:
            return None
        write = self._release_call(timeout, function)
        await self._driver.start(write, self._driver.engine.grants.release, self._hold, write)
        return ops.loss_before_release(self._hold, write)

    async def _leave(self, error: Optional[BaseException],
                     function: str = "") -> Optional[Error]:
        """Ends a block. Returns the `LockLost` that takes the place of the block's outcome."""
        interrupted = self._blocks.pop().end()
        if isinstance(error, asyncio.CancelledError) and interrupted:
            self._release_soon()  # after the loss of one of several locks, the others are held
            return ops.lock_lost(self._hold, ops.loss(self._hold))
        if not error:
            return await self._end(None, function)
        if not isinstance(error, Exception):  # a cancelled task must not wait for a server
            self._release_soon()
            return None
        with contextlib.suppress(Error):
            await self._end(None)
        return None

    async def __aenter__(self: G) -> G:
        block = _Block()
        self.on_lost(block.interrupt)
        self._blocks.append(block)
        return self

    async def __aexit__(self, kind: object, error: Optional[BaseException], trace: object) -> None:
        lost = await self._leave(error)
        if lost:
            raise lost


class _Block:
    """The task inside an ``async with`` block."""

    def __init__(self) -> None:
        self.task: Any = asyncio.current_task()
        self.cancellations = getattr(self.task, "cancelling", lambda: 0)()
        self.interrupted = False

    def interrupt(self, _: Error) -> None:
        if self.task:
            self.interrupted = self.task.cancel()

    def end(self) -> bool:
        """Returns whether the loss, and nothing else, has cancelled the task."""
        task, self.task = self.task, None
        if self.interrupted and hasattr(task, "uncancel"):  # Python 3.11 counts cancellations
            return bool(task.uncancel() <= self.cancellations)
        return self.interrupted


class Acquisition(Coroutine[Any, Any, G]):
    """A pending grant. Use it with ``await`` or with ``async with``."""

    def __init__(self, coroutine: Coroutine[Any, Any, G]) -> None:
        self._coroutine = coroutine

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *args: Any, **named: Any) -> Any:
        return self._coroutine.throw(*args, **named)

    def close(self) -> None:
        self._coroutine.close()

    def __await__(self) -> Generator[Any, None, G]:
        return self._coroutine.__await__()

    async def __aenter__(self) -> G:
        self._grant = await self._coroutine
        return await self._grant.__aenter__()

    async def __aexit__(self, kind: object, error: Optional[BaseException], trace: object) -> None:
        await self._grant.__aexit__(kind, error, trace)


def acquisition(client: AsyncClient, kind: Callable[[AsyncClient, Hold], G],
                operation: ops.Operation[Hold]) -> Acquisition[G]:
    async def acquire() -> G:
        return kind(client, await client._current().run(operation))

    return Acquisition(acquire())


class AsyncReadLock(AsyncGrant):
    """Shared access to a read-write lock."""

    def upgrade(self, wait: Optional[float] = None) -> Acquisition[AsyncWriteLock]:
        """Waits for the other readers to leave, and replaces this grant with exclusive access."""
        return acquisition(self.client, AsyncWriteLock,
                           ops.convert("rwlock.upgrade", self._hold, wait))


class AsyncWriteLock(AsyncGrant):
    """Exclusive access to a read-write lock."""

    def downgrade(self, wait: Optional[float] = None) -> Acquisition[AsyncReadLock]:
        """Replaces this grant with shared access, without letting another writer in."""
        return acquisition(self.client, AsyncReadLock,
                           ops.convert("rwlock.downgrade", self._hold, wait))


class AsyncTerm(AsyncGrant):
    """The leadership of an election. Releasing it resigns."""

    async def proclaim(self, value: str, *, timeout: Optional[float] = None) -> None:
        """Changes the value that observers see."""
        await self._driver.run(ops.proclaim(self._hold, value, timeout))


class AsyncLoopTerm(AsyncTerm):
    """A term from `AsyncClient.terms`. Its loss ends the block without an exception."""

    async def __aexit__(self, kind: object,  # type: ignore[override]
                        error: Optional[BaseException], trace: object) -> bool:
        return self._ends_term(await self._leave(error) or error)


class AsyncClaim(AsyncGrant, BaseClaim):
    """A queue item that is delivered again unless `done` is called. Releasing it gives it back.

    An ``async with`` block calls `done` if it ends normally, and `give_back` otherwise.
    """

    async def done(self, *, timeout: Optional[float] = None) -> None:
        """Removes the item permanently. Raises `LockLost` if another worker may get it."""
        lost = await self._end(timeout, "queue.done")
        if lost:
            raise lost
        self._require_done()

    async def give_back(self, *, timeout: Optional[float] = None) -> None:
        """Returns the item to the queue. For a tracked item, this is a failed attempt."""
        await self._end(timeout)

    async def extend(self, *, timeout: Optional[float] = None) -> None:
        """Restarts the lease. Raises `LockLost` if the claim has ended."""
        await self._driver.run(ops.claim_extend(self._hold, timeout))

    async def retry(self, delay: float = 0, error: Optional[str] = None, *,
                    timeout: Optional[float] = None) -> bool:
        """Ends the claim as a failed attempt. The item is queued again after `delay` seconds.

        Returns True if it has become a dead letter instead, which keeps `error`. Raises `LockLost`
        if the claim has ended.
        """
        dead = await self._driver.run(ops.claim_retry(self._hold, delay, error, timeout))
        await self._driver.start(*self._retried())
        return dead

    async def __aexit__(self, kind: object, error: Optional[BaseException], trace: object) -> None:
        self._note_failure(error)
        lost = await self._leave(error, "queue.done")
        if lost:
            raise lost
        if not error and self._needs_done():
            self._require_done()


class AsyncMembership(AsyncGrant):
    """An entry in a service registry. Releasing it leaves the registry."""

    def __init__(self, client: AsyncClient, hold: Hold, registry: str, id: str) -> None:
        super().__init__(client, hold)
        self._registry, self.id = registry, id

    async def update(self, *, data: Optional[str] = None, state: Optional[str] = None,
                     timeout: Optional[float] = None) -> None:
        """Changes the member's data, or its state: ``up``, ``draining`` or ``down``."""
        await self._driver.run(
            ops.member_update(self._hold, self._registry, self.id, data, state, timeout))

    async def heartbeat(self, *, timeout: Optional[float] = None) -> None:
        """Reports that the member is healthy. Raises `GuardFailed` if the membership has ended."""
        await self._driver.run(ops.heartbeat(self._hold, timeout))
