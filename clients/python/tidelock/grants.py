"""Grants of the blocking client: locks, terms, partitions, claims and memberships."""
from __future__ import annotations

import concurrent.futures
import contextlib
import functools
import inspect
import math
import threading
from typing import TYPE_CHECKING, Callable, Dict, List, Optional, Tuple, TypeVar

from . import _operations as ops
from ._base import BaseClaim, BaseGrant
from ._core.grants import Block, Hold
from ._core.request import NO_GUARDS, Write
from ._guards import Fence, lift, remove_fences
from ._thread_driver import ThreadDriver
from .cancel import CancelScope, active_scopes, wait_slices
from .errors import Cancelled, Error, make_error
from .values import MemberState

if TYPE_CHECKING:
    from .client import Client

G = TypeVar("G", bound="Grant")
INTERRUPTED_RELEASE_S = 1  # after Ctrl-C, a release continues in the background


def is_generator_function(function: object) -> bool:
    return inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)


def require_plain(function: object, what: str) -> None:
    """The body of an async function or a generator would never run, or would run too late."""
    if is_generator_function(function):
        raise make_error("bad_params", f"{what} must not be a generator, whose body runs later")
    if not callable(function) or inspect.iscoroutinefunction(function):
        raise make_error("bad_params", f"{what} must be a plain function: use AsyncClient for an "
                                       "async function")


def runs_later(result: object) -> bool:
    """Whether a function has only prepared or started its work. A coroutine is discarded."""
    if inspect.iscoroutine(result):
        result.close()
    return inspect.isawaitable(result) or inspect.isgenerator(result) \
        or inspect.isasyncgen(result) \
        or isinstance(result, (concurrent.futures.Future, map, filter))


def unfinished(what: str, result: object) -> Error:
    return make_error("bad_params", (
        f"{what} returned a {type(result).__name__} before its work was done: wait for the result "
        "in it, or use AsyncClient for an async function"))


class Grant(BaseGrant):
    """Something that a session holds, such as a lock. It guards the writes in its block.

    Leaving a ``with`` block releases the grant, and raises `LockLost` if it was lost before.
    A grant serves one block: `Client.mutex` returns a reusable lock.
    `Client.acquire` returns the grants of custom recipes.
    """

    client: Client
    _driver: ThreadDriver

    def __init__(self, client: Client, hold: Hold) -> None:
        self.client, self._driver, self._hold = client._root(), client._current(), hold
        self._events: Dict[int, threading.Event] = {}
        self._blocks: List[Tuple[Block, Fence]] = []

    @property
    def guarded(self) -> Client:
        """A view of the client whose writes and recipe calls fail unless this grant is held.

        It works in any thread or task, and the loss of another grant does not affect it.
        """
        return self.client._view(self)

    @property
    def lost(self) -> threading.Event:
        """An event that is set when the grant ends, by a loss or by its release."""
        return self._event(0, self._hold.subscribe)

    @property
    def stopping(self) -> threading.Event:
        """Like `lost`, but also set when the holder is asked to stop. It can then still write."""
        event = self._event(1, self._hold.on_stop)
        if self._hold.is_recalled:
            event.set()
        return event

    def _event(self, key: int, subscribe: Callable[[Callable[[], None]], None]) -> threading.Event:
        event = threading.Event()
        if self._driver.forked:
            event.set()
            return event
        if self._events.setdefault(key, event) is event:
            self._driver.post(subscribe, event.set)
        if not self.held:
            self._events[key].set()
        return self._events[key]

    def wait(self, timeout: Optional[float] = None) -> bool:
        """Like ``stopping.wait(timeout)``, but a `CancelScope` can interrupt it."""
        until = ops.deadline(timeout) or math.inf
        try:
            return any(self.stopping.wait(seconds) for seconds in wait_slices(until))
        except Cancelled:
            if self.error is None:
                raise
            return True  # the loss of a term also cancels the scope of its block

    def on_lost(self, callback: Callable[[Error], object]) -> None:
        """Calls `callback` with the reason if the grant is lost, or already was.

        The callback runs on the client's callback thread. A release does not call it.
        """
        require_plain(callback, "the callback")
        self._driver.require_owner()
        self._driver.post(self._hold.on_loss,
                          lambda error: self._driver.call_back(functools.partial(callback, error)))

    def release(self, *, timeout: Optional[float] = None) -> None:
        """Releases the grant. It is not an error if the grant was already released or lost.

        If one lock of `lock_all` was lost, it frees the others. After a `Timeout`,
        the release continues in the background.
        """
        self._end(timeout)

    def close(self) -> None:
        """The same as `release`."""
        self._end(None)

    def _end(self, timeout: Optional[float], function: str = "",
             unused: bool = False) -> Optional[Error]:
        """Returns `LockLost` if the grant was lost before this release."""
        if self._driver.forked:
            return None
        if self._hold.ended and self._hold.ended_with:  # a second release need not wake the engine
            lift(self._hold)
            return self._loss()
        write = self._release_call(timeout, function, unused)
        try:
            self._driver.perform(write, self._driver.engine.grants.release, self._hold, write)
        except Error:
            if not write.finished:
                raise
        return ops.loss_before_release(self._hold, write)

    def _commit(self, transaction: Write, rejection: Optional[Error],
                timeout: Optional[float]) -> None:
        """Returns when the transaction and the release have finished, in any way."""
        driver = self._driver
        release = self._last_release(timeout)
        released = release and driver.latch(release)
        try:
            driver.perform(transaction, driver.engine.grants.commit, self._hold, transaction,
                           rejection, release)
        except Error as error:
            if error is not transaction.error:  # it comes from a signal handler
                raise
        if released:
            released.acquire()

    def _finish(self, error: Optional[BaseException]) -> Optional[Error]:
        """Ends the outermost block, and returns the error that replaces a success."""
        if not error:
            return self._end(None)
        with contextlib.suppress(Error):
            self._end(None if isinstance(error, Exception) else INTERRUPTED_RELEASE_S)
        return None

    def _leave(self, error: Optional[BaseException]) -> Optional[Error]:
        block, fence = self._blocks.pop()
        try:
            fence.remove()
            if self._is_nested(block):
                return None if error else self._loss()
            return self._finish(error)
        except BaseException:  # such as from a signal handler, before the release was posted
            if not self._is_nested(block):
                self._release_soon()
            raise
        finally:
            self._exited(block)

    def __enter__(self: G) -> G:
        block = Block(self._hold, threading.get_ident())
        self._blocks.append((block, self._enter(block)))
        return self

    def __exit__(self, kind: object, error: Optional[BaseException], trace: object) -> None:
        lost = self._leave(error)
        if lost:
            raise lost


class ReadLock(Grant):
    """Shared access to a read-write lock."""

    def upgrade(self, wait: Optional[float] = None) -> WriteLock:
        """Waits for the other readers to leave, and replaces this grant with exclusive access."""
        operation = ops.convert("rwlock.upgrade", self._hold, wait, self.client._holding())
        return WriteLock(self.client, self._driver.run(operation))


class WriteLock(Grant):
    """Exclusive access to a read-write lock."""

    def downgrade(self, wait: Optional[float] = None) -> ReadLock:
        """Replaces this grant with shared access, without letting another writer in."""
        operation = ops.convert("rwlock.downgrade", self._hold, wait, NO_GUARDS)
        return ReadLock(self.client, self._driver.run(operation))


class Term(Grant):
    """The leadership of an election. Releasing it resigns."""

    def proclaim(self, value: str, *, timeout: Optional[float] = None) -> None:
        """Changes the value that observers see."""
        self._driver.run(ops.proclaim(self._hold, value, timeout))


class LoopTerm(Term):
    """A term from `Client.terms`. Its loss ends the ``with`` block without an exception.

    The loss cancels the current and later blocking calls in the block, like a `CancelScope`,
    except for writes with ``guard=UNGUARDED``.
    """

    def __init__(self, client: Client, hold: Hold) -> None:
        super().__init__(client, hold)
        scope = self._scope = CancelScope()
        scope._spares_unguarded = True
        self._driver.post(hold.on_loss, lambda _: scope.cancel())

    def __enter__(self) -> LoopTerm:
        super().__enter__()
        self._scope.__enter__()
        return self

    def __exit__(self, kind: object, error: Optional[BaseException],  # type: ignore[override]
                 trace: object) -> bool:
        self._scope.__exit__()
        self._hold.is_recalled |= isinstance(error, (Cancelled, KeyboardInterrupt))
        with contextlib.suppress(Error):
            self._leave(error)
        if not self._blocks:  # the rest of the loop's body is for cleanup
            remove_fences(self)
        if isinstance(error, Cancelled) and any(s.cancelled for s in active_scopes.get()):
            return False
        return self._ends_term(error)


class Partition(Grant):
    """A partition that `Client.run_partitions` has given to its task.

    `number` counts from 0. The event `stopping` tells the task to return.
    """

    def __init__(self, client: Client, hold: Hold, number: int) -> None:
        super().__init__(client, hold)
        self.number = number


class Claim(Grant, BaseClaim):
    """A queue item that is delivered again unless `done` is called. Releasing it gives it back.

    A ``with`` block calls `done` if it ends normally, and `give_back` if it raises an exception.
    """

    def done(self, *, timeout: Optional[float] = None) -> None:
        """Removes the item permanently. Raises `LockLost` if another worker may get it."""
        lost = self._end(timeout, "queue.done")
        if lost:
            raise lost
        self._require_done()

    def give_back(self, *, unused: bool = False, timeout: Optional[float] = None) -> None:
        """Returns the item to the queue. Unless it is `unused`, this is a failed attempt."""
        self._end(timeout, unused=unused)

    def extend(self, *, timeout: Optional[float] = None) -> None:
        """Restarts the lease. Raises `LockLost` if the claim has ended."""
        self._driver.run(ops.claim_extend(self._hold, timeout))

    def retry(self, delay: Optional[float] = None, error: Optional[str] = None, *,
              timeout: Optional[float] = None) -> bool:
        """Ends the claim as a failed attempt. The item keeps `error`, and is queued again.

        `delay` seconds replace the queue's backoff. Returns True if the item has become a dead
        letter instead. Raises `LockLost` if the claim has ended.
        """
        result = self._driver.run(ops.claim_retry(self._hold, delay, error, timeout))
        return bool(result["dead"])

    def give_up(self, error: str, *, timeout: Optional[float] = None) -> None:
        """Makes the item a dead letter that keeps `error`. Raises `LockLost` like `retry`."""
        self._driver.run(ops.claim_retry(self._hold, None, error, timeout, give_up=True))

    def _finish(self, error: Optional[BaseException]) -> Optional[Error]:
        self._note_failure(error)
        if isinstance(error, KeyboardInterrupt):  # a shutdown is not the item's fault
            self._release_soon(unused=True)
        if error or not self._needs_done():
            return super()._finish(error)
        self.done()
        return None


class Membership(Grant):
    """An entry in a service registry. Releasing it leaves the registry."""

    def __init__(self, client: Client, hold: Hold, registry: str, id: str) -> None:
        super().__init__(client, hold)
        self._registry, self.id = registry, id

    def update(self, *, data: Optional[str] = None, state: Optional[MemberState] = None,
               timeout: Optional[float] = None) -> None:
        """Changes the member's data, or its state: ``up``, ``draining`` or ``down``."""
        self._driver.run(
            ops.member_update(self._hold, self._registry, self.id, data, state, timeout))

    def heartbeat(self, *, timeout: Optional[float] = None) -> None:
        """Reports that the member is healthy. Raises `GuardFailed` if the membership has ended."""
        self._driver.run(ops.heartbeat(self._hold, timeout))
