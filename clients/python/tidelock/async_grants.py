"""Grants of the asyncio client: locks, terms, partitions, claims and memberships."""
from __future__ import annotations

import asyncio
import collections
import contextlib
import functools
import inspect
import math
from typing import (TYPE_CHECKING, Any, Callable, Coroutine, Counter, Generator, List, Optional,
                    Tuple, TypeVar, cast)

from . import _operations as ops
from ._base import BaseClaim, BaseGrant
from ._core.grants import Block, Hold
from ._core.request import NO_GUARDS, Write
from ._guards import Fence, remove_fences
from ._loop_driver import LoopDriver
from .errors import Error, make_error
from .values import MemberState

if TYPE_CHECKING:
    from .async_client import AsyncClient

G = TypeVar("G", bound="AsyncGrant")
T = TypeVar("T")
F = TypeVar("F", bound=Callable[..., Coroutine[Any, Any, Any]])
# A cancellation can be absorbed, so it is repeated. While a client closes, its grants are still
# safe, so a block gets more time for its cleanup.
CANCEL_AGAIN_S, CLOSING_CANCEL_AGAIN_S = 0.25, 1

_interruptions: Counter[object] = collections.Counter()  # the interrupted blocks of each task


class AsyncGrant(BaseGrant):
    """Something that a session holds, such as a lock. It guards the writes in its block.

    Leaving an ``async with`` block releases the grant. A loss cancels the block, which then raises
    `LockLost`. A grant serves one block: `AsyncClient.mutex` returns a reusable lock.
    """

    client: AsyncClient
    _driver: LoopDriver

    def __init__(self, client: AsyncClient, hold: Hold) -> None:
        self.client, self._driver, self._hold = client._root(), client._current(), hold
        self._lost: Optional[asyncio.Event] = None
        self._stopping: Optional[asyncio.Event] = None
        self._blocks: List[Tuple[_Block, Fence]] = []

    @property
    def guarded(self) -> AsyncClient:
        """A view of the client whose writes and recipe calls fail unless this grant is held.

        It works in any thread or task, and the loss of another grant does not affect it.
        """
        return self.client._view(self)

    @property
    def lost(self) -> asyncio.Event:
        """An event that is set when the grant ends, by a loss or by its release."""
        if not self._lost:
            self._lost = asyncio.Event()
            self._hold.subscribe(self._lost.set)
        if not self.held:
            self._lost.set()
        return self._lost

    @property
    def stopping(self) -> asyncio.Event:
        """Like `lost`, but also set when the holder is asked to stop. It can then still write."""
        if not self._stopping:
            self._stopping = asyncio.Event()
            self._hold.on_stop(self._stopping.set)
        if not self.held:
            self._stopping.set()
        return self._stopping

    async def wait(self, timeout: Optional[float] = None) -> bool:
        """Waits for `stopping`, or for `timeout` seconds. Returns whether that event is set."""
        limit = math.inf if timeout is None else ops.seconds("timeout", timeout)
        ended = asyncio.ensure_future(self.stopping.wait())
        try:
            await asyncio.wait([ended], timeout=None if limit == math.inf else limit)
        finally:
            ended.cancel()
        return self.stopping.is_set()

    def on_lost(self, callback: Callable[[Error], object]) -> None:
        """Schedules `callback`, which may be async, with the reason if the grant is or was lost."""
        self._driver.require_owner()
        self._hold.on_loss(lambda error: self._driver.call_back(functools.partial(callback, error)))

    async def release(self, *, timeout: Optional[float] = None) -> None:
        """Releases the grant. It is not an error if the grant was already released or lost.

        After a cancellation or a `Timeout`, the release continues in the background.
        """
        await self._end(timeout)

    async def close(self) -> None:
        """The same as `release`."""
        await self._end(None)

    async def _end(self, timeout: Optional[float], function: str = "",
                   unused: bool = False) -> Optional[Error]:
        """Returns `LockLost` if the grant was lost before this release."""
        if self._driver.forked:
            return None
        write = self._release_call(timeout, function, unused)
        await self._driver.start(write, self._driver.engine.grants.release, self._hold, write)
        return ops.loss_before_release(self._hold, write)

    async def _commit(self, transaction: Write, rejection: Optional[Error],
                      timeout: Optional[float]) -> None:
        """Returns when the transaction and the release have finished, in any way."""
        driver = self._driver
        decided = driver.latch(transaction)
        release = self._last_release(timeout)
        released = release and driver.latch(release)
        driver.post(driver.engine.grants.commit, self._hold, transaction, rejection, release)
        try:
            await decided
        except asyncio.CancelledError:
            driver.post(driver.engine.withdraw, transaction)
            raise
        if released:
            await released

    async def _finish(self, error: Optional[BaseException]) -> Optional[Error]:
        """Ends the outermost block, and returns the error that replaces a success."""
        if not error:
            return await self._end(None)
        if isinstance(error, Exception):
            with contextlib.suppress(Error):
                await self._end(None)
        else:  # a cancelled task must not wait for a server
            self._release_soon()
        return None

    async def _leave(self, error: Optional[BaseException]) -> Optional[Error]:
        """Ends a block. Returns the `LockLost` that takes the place of the block's outcome."""
        block, fence = self._blocks.pop()
        fence.remove()
        is_interrupted = block.end() and isinstance(error, asyncio.CancelledError)
        block.is_interrupted = is_interrupted
        try:
            if self._is_nested(block):
                lost = None if error else self._loss()
            else:
                lost = await self._finish(error)
            return self._loss() if is_interrupted else lost
        finally:
            self._exited(block)

    async def __aenter__(self: G) -> G:
        block = _Block(self._hold, self._driver)
        self._blocks.append((block, self._enter(block)))
        self._hold.on_loss(block.interrupt)
        return self

    async def __aexit__(self, kind: object, error: Optional[BaseException], trace: object) -> None:
        lost = await self._leave(error)
        if lost:
            raise lost


class _Block(Block):
    """The task inside an ``async with`` block."""

    def __init__(self, hold: Hold, driver: LoopDriver) -> None:
        super().__init__(hold, asyncio.current_task())
        self.driver = driver
        self.task: Any = self.owner
        self.earlier = getattr(self.task, "cancelling", lambda: 0)()
        self.cancellations = 0
        self.is_interrupted = False  # the block has ended by these cancellations alone
        self.timer: Optional[asyncio.Handle] = None

    def interrupt(self, error: Optional[Error]) -> None:
        """Cancels before the task's calls fail, because `wait_for` would prefer their errors.

        Without an error, the grant is still held, so a second cancellation would spoil the cleanup.
        """
        task, loop = self.task, self.driver.loop
        if not task or task.done() or loop.is_closed():
            return
        if task is asyncio.current_task(loop):  # it might leave the block without an `await`
            self.timer = loop.call_soon(self.interrupt, error)
            return
        if task not in self.driver.engine.shutdown.callers:
            _interruptions[task] += not self.cancellations
            self.cancellations += 1
            task.cancel()
        if not error:
            return
        is_safe = self.cancellations and error.name == "closed"
        self.timer = loop.call_later(CLOSING_CANCEL_AGAIN_S if is_safe else CANCEL_AGAIN_S,
                                     self.interrupt, error)

    def end(self) -> bool:
        """Returns whether this block's loss, and nothing else, has cancelled the task."""
        task, self.task = self.task, None
        if self.timer:
            self.timer.cancel()
        if not self.cancellations:
            return False
        _interruptions[task] -= 1
        is_last = not _interruptions[task]
        if is_last:
            del _interruptions[task]
        if hasattr(task, "uncancel"):  # Python 3.11 counts cancellations
            others = min(task.uncancel() for _ in range(self.cancellations))
            return is_last and bool(others <= self.earlier)
        return is_last


class Pending(Coroutine[Any, Any, T]):
    """A coroutine without a truth value, so that a missing ``await`` cannot pass for a lock."""

    def __init__(self, coroutine: Coroutine[Any, Any, T]) -> None:
        self._coroutine = coroutine

    def __bool__(self) -> bool:
        raise TypeError("this call has not run yet: put `await` before it")

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *args: Any, **named: Any) -> Any:
        return self._coroutine.throw(*args, **named)

    def close(self) -> None:
        self._coroutine.close()

    def __await__(self) -> Generator[Any, None, T]:
        return self._coroutine.__await__()


def must_be_awaited(method: F) -> F:
    """Makes an async method return `Pending`. Mocks still recognize the method as async."""
    @functools.wraps(method)
    def start(*args: Any, **named: Any) -> Pending[Any]:
        return Pending(method(*args, **named))

    if hasattr(inspect, "markcoroutinefunction"):  # Python 3.12
        inspect.markcoroutinefunction(start)
    else:
        vars(start)["_is_coroutine"] = vars(asyncio.coroutines)["_is_coroutine"]
    return start  # type: ignore[return-value]


class Acquisition(Pending[G]):
    """A pending grant. Use it with ``await`` or with ``async with``."""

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
                           ops.convert("rwlock.upgrade", self._hold, wait, self.client._holding()))


class AsyncWriteLock(AsyncGrant):
    """Exclusive access to a read-write lock."""

    def downgrade(self, wait: Optional[float] = None) -> Acquisition[AsyncReadLock]:
        """Replaces this grant with shared access, without letting another writer in."""
        return acquisition(self.client, AsyncReadLock,
                           ops.convert("rwlock.downgrade", self._hold, wait, NO_GUARDS))


class AsyncTerm(AsyncGrant):
    """The leadership of an election. Releasing it resigns."""

    async def proclaim(self, value: str, *, timeout: Optional[float] = None) -> None:
        """Changes the value that observers see."""
        await self._driver.run(ops.proclaim(self._hold, value, timeout))


class AsyncLoopTerm(AsyncTerm):
    """A term from `AsyncClient.terms`. Its loss ends the block without an exception.

    So does a request to stop, which cancels the block once.
    """

    async def __aenter__(self) -> AsyncLoopTerm:
        await super().__aenter__()
        block, hold = self._blocks[-1][0], self._hold
        hold.on_stop(lambda: None if hold.ended else block.interrupt(None))
        return self

    async def __aexit__(self, kind: object,  # type: ignore[override]
                        error: Optional[BaseException], trace: object) -> bool:
        block = self._blocks[-1][0]
        self._hold.is_recalled |= isinstance(error, asyncio.CancelledError)
        if len(self._blocks) == 1:  # the rest of the loop's body is for cleanup
            remove_fences(self)
        return self._ends_term(await self._leave(error) or error) or block.is_interrupted


class AsyncPartition(AsyncGrant):
    """A partition that `AsyncClient.run_partitions` has given to its task. `number` counts from 0.

    A cancellation tells the task to return. Unless the grant was lost, the task's writes succeed
    until it does.
    """

    def __init__(self, client: AsyncClient, hold: Hold, number: int) -> None:
        super().__init__(client, hold)
        self.number = number


def _refusing(method: F) -> F:
    """The call alone keeps a block from removing its item, in case `await` was forgotten."""
    @functools.wraps(method)
    def call(claim: AsyncClaim, *args: Any, **options: Any) -> Any:
        claim._refusal = method.__name__
        return method(claim, *args, **options)
    return cast(F, call)


class AsyncClaim(AsyncGrant, BaseClaim):
    """A queue item that is delivered again unless `done` is called. Releasing it gives it back.

    An ``async with`` block calls `done` if it ends normally, and `give_back` otherwise.
    """

    _refusal = ""

    async def done(self, *, timeout: Optional[float] = None) -> None:
        """Removes the item permanently. Raises `LockLost` if another worker may get it."""
        lost = await self._end(timeout, "queue.done")
        if lost:
            raise lost
        self._require_done()

    @_refusing
    async def give_back(self, *, unused: bool = False, timeout: Optional[float] = None) -> None:
        """Returns the item to the queue. Unless it is `unused`, this is a failed attempt."""
        await self._end(timeout, unused=unused)

    async def extend(self, *, timeout: Optional[float] = None) -> None:
        """Restarts the lease. Raises `LockLost` if the claim has ended."""
        await self._driver.run(ops.claim_extend(self._hold, timeout))

    @_refusing
    async def retry(self, delay: Optional[float] = None, error: Optional[str] = None, *,
                    timeout: Optional[float] = None) -> bool:
        """Ends the claim as a failed attempt. The item keeps `error`, and is queued again.

        `delay` seconds replace the queue's backoff. Returns True if the item has become a dead
        letter instead. Raises `LockLost` if the claim has ended.
        """
        result = await self._driver.run(ops.claim_retry(self._hold, delay, error, timeout))
        return bool(result["dead"])

    @_refusing
    async def give_up(self, error: str, *, timeout: Optional[float] = None) -> None:
        """Makes the item a dead letter that keeps `error`. Raises `LockLost` like `retry`."""
        await self._driver.run(ops.claim_retry(self._hold, None, error, timeout, give_up=True))

    async def _finish(self, error: Optional[BaseException]) -> Optional[Error]:
        if self._refusal and not error and self.held:
            error = make_error("bad_params", f"`{self._refusal}` has failed, or was not awaited")
        self._note_failure(error)
        if error or not self._needs_done():
            return await super()._finish(error)
        await self.done()
        return None


class AsyncMembership(AsyncGrant):
    """An entry in a service registry. Releasing it leaves the registry."""

    def __init__(self, client: AsyncClient, hold: Hold, registry: str, id: str) -> None:
        super().__init__(client, hold)
        self._registry, self.id = registry, id

    async def update(self, *, data: Optional[str] = None, state: Optional[MemberState] = None,
                     timeout: Optional[float] = None) -> None:
        """Changes the member's data, or its state: ``up``, ``draining`` or ``down``."""
        await self._driver.run(
            ops.member_update(self._hold, self._registry, self.id, data, state, timeout))

    async def heartbeat(self, *, timeout: Optional[float] = None) -> None:
        """Reports that the member is healthy. Raises `GuardFailed` if the membership has ended."""
        await self._driver.run(ops.heartbeat(self._hold, timeout))
