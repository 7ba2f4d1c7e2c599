"""Reusable locks, with the methods of `threading.Lock` and of kazoo's and redis-py's locks."""
from __future__ import annotations

import contextlib
import functools
import inspect
import sys
import threading
from typing import TYPE_CHECKING, Any, Callable, Dict, Generic, Iterator, List, Optional, TypeVar

from . import _operations as ops
from ._core.grants import Block
from ._guards import Fence, Guard, is_inside
from .errors import Error, Timeout, make_error
from .grants import Grant, is_generator_function, require_plain, runs_later

if TYPE_CHECKING:
    from .async_grants import AsyncGrant
    from .client import Client

G = TypeVar("G", Grant, "AsyncGrant")
F = TypeVar("F", bound=Callable[..., Any])
_CONTEXTS = (contextlib.AbstractContextManager, contextlib.AbstractAsyncContextManager)


def _runs_later(name: str) -> Error:
    return make_error("bad_params", f"{name} returns before its work is done, so the lock would "
                                    "not cover that work: use the mutex in a block inside it")


def _only_tries(blocking: Optional[bool]) -> bool:
    return not blocking and blocking is not None  # None is redis-py's default


def _finished(function: Callable[..., object], result: object) -> object:
    """Only the result shows whether another decorator has run the body or deferred it."""
    if runs_later(result) \
            or isinstance(result, _CONTEXTS) and is_generator_function(inspect.unwrap(function)):
        raise _runs_later(getattr(function, "__name__", "the function"))
    return result


@contextlib.contextmanager
def _pending(fence: Fence) -> Iterator[Fence]:
    """Removes the fence of an acquisition that has not given it a grant."""
    try:
        yield fence
    finally:
        if not fence.grant:
            fence.remove()


class _Use(Generic[G]):
    """One acquisition: a block, which has the frame of its ``with`` statement, or `acquire`."""

    def __init__(self, owner: object, grant: G, frame: object) -> None:
        self.owner, self.frame = owner, frame
        self.grant: G = grant


class _BaseMutex(Generic[G]):
    """Each thread or task has its own grants, so a former holder cannot release its successor's."""

    def __init__(self, client: Any, path: str, wait: Optional[float], reentrant: bool,
                 delay: Optional[float], max_hold: Optional[float], guard: Guard,
                 min_hold: Optional[float] = None) -> None:
        ops.check_path(path)
        ops.lock_args(path, reentrant, delay, max_hold, None, min_hold)
        if wait is not None:
            ops.seconds("wait", wait)
        self._client, self.path, self._wait, self._reentrant = client, path, wait, reentrant
        self._full_path = client.full_path(path)
        self._options: Dict[str, Any] = {"delay": delay, "max_hold": max_hold,
                                         "min_hold": min_hold, "guard": guard}
        self._uses: List[_Use[G]] = []  # that have not been released
        self._entered: List[_Use[G]] = []  # of the running blocks
        self._plain: Dict[G, Block] = {}  # makes `close` wait for the release after an `acquire`
        self._fences: Dict[G, Fence] = {}  # guards the writes until that release

    def _owner(self) -> object:
        raise NotImplementedError

    @property
    def grant(self) -> G:
        """The caller's grant, for its token, its loss signal, or to pass it to another thread."""
        return self._latest().grant

    def owned(self) -> bool:
        """Whether the calling thread or task holds the lock."""
        return any(use.grant.held for use in self._uses_of(self._owner()))

    @property
    def is_acquired(self) -> bool:
        """kazoo's name for `owned()`."""
        return self.owned()

    def _uses_of(self, owner: object) -> List[_Use[G]]:
        """A pool's thread may have entered a block for other code, which has another context."""
        return [use for use in list(self._uses)
                if use.owner is owner and (not use.frame or is_inside(use.grant))]

    def _latest(self) -> _Use[G]:
        uses = self._uses_of(self._owner())
        if not uses:
            raise make_error("lock_lost", f"this thread or task has not acquired {self.path}: "
                                          "if it works for the holder, pass the grant to it")
        return uses[-1]

    def _held_by(self, owner: object) -> Optional[G]:
        """Forgets a lost lock that its owner has not released, as after `if mutex.owned()`."""
        uses = self._uses_of(owner)
        if not uses or uses[-1].grant._driver.forked:  # a child process competes with its parent
            return None
        if not self._reentrant and not uses[-1].frame and not uses[-1].grant.held:
            self._pop(uses[-1])._release_soon()
            return None
        return uses[-1].grant

    def _reenter(self, owner: object) -> Optional[G]:
        grant = self._held_by(owner)
        if grant and not self._reentrant:
            raise make_error("bad_params", f"this thread or task already has {self.path}, and "
                                           "would wait for itself: pass reentrant=True")
        if grant:
            grant.check()
            grant._reentries += 1
        return grant

    def _add(self, owner: object, grant: G, frame: object) -> _Use[G]:
        self._uses.append(use := _Use(owner, grant, frame))
        return use

    def _limit(self, blocking: Optional[bool], timeout: Optional[float],
               blocking_timeout: Optional[float]) -> Optional[float]:
        if _only_tries(blocking):
            return 0
        timeout = blocking_timeout if timeout is None else timeout
        return self._wait if timeout is None else None if timeout == -1 else timeout

    def _must_connect(self, wait: Optional[float]) -> bool:
        """A lazy client's first connection has its own limit, so that a free lock is not reported
        as taken, and a wrong address does not block forever."""
        return self._client._lazy and not wait and not self._client._current().engine.session_ids

    def _track(self, use: _Use[G], caller: object, fence: Fence,
               has_ended: Callable[[], bool]) -> None:
        """Registers the code after an `acquire` like a block. `close` may already have begun."""
        grant = use.grant
        if grant not in self._plain:
            fence.grant, self._fences[grant] = grant, fence
            grant._hold.is_loose = False
            self._plain[grant] = block = Block(grant._hold, caller, has_ended)
            grant._driver.engine.grants.blocks[block] = None
            grant._driver.post(grant._driver.engine.grants.watch_owner, block)
        if not grant.held:
            if not self._pop(use)._keeps:
                grant._release_soon()
            grant.check()

    def _block_ended(self, frame: object) -> G:
        """A generator's block can end on any thread, while a former holder's is still running.

        The block may have released its grant and acquired another, as `Condition.wait` does.
        """
        blocks, owner = list(self._entered), self._owner()
        found = [use for use in blocks if use.frame is frame] \
            or [use for use in blocks if use.owner is owner and is_inside(use.grant)] or blocks[:1]
        if not found:
            return self._pop(self._latest())
        self._entered.remove(use := found[-1])
        same = [other for other in list(self._uses) if other.grant is use.grant]
        return self._pop(use if use in same else same[-1]) if same else use.grant

    def _has_replaced(self, grant: G) -> bool:
        uses = self._uses_of(self._owner())
        return bool(uses) and all(use.grant is not grant and not use.frame for use in uses)

    def _pop(self, use: _Use[G]) -> G:
        """Unless the grant `_keeps` its lock for another acquisition, the caller releases it."""
        self._uses.remove(use)
        grant = use.grant
        grant._keeps = any(other.grant is grant for other in list(self._uses))
        grant._reentries -= grant._keeps
        block = None if grant._keeps else self._plain.pop(grant, None)
        if block:
            self._fences.pop(grant).remove()
        if block and not grant._driver.forked:
            grant._driver.post(grant._driver.engine.grants.block_ended, block)
        return grant


def _check_plain(function: object) -> None:
    if is_generator_function(function):
        raise _runs_later("a generator")
    require_plain(function, "a function under a lock")


class Mutex(_BaseMutex[Grant]):
    """A reusable lock that threads can share. It is a context manager and a decorator."""

    _client: Client

    def _owner(self) -> object:
        return threading.current_thread()

    def acquire(self, blocking: Optional[bool] = True, timeout: Optional[float] = None, *,
                blocking_timeout: Optional[float] = None) -> bool:
        """Raises `Timeout` if the lock is not free in time. With `blocking=False`, it returns
        False instead. `blocking_timeout` is redis-py's name for `timeout`.

        The lock guards the thread's writes until `release`, which must follow even after a loss.
        """
        thread, wait = threading.current_thread(), self._limit(blocking, timeout, blocking_timeout)
        if _only_tries(blocking) and not self._reentrant and self._held_by(thread):
            return False
        with _pending(Fence(None)) as fence:
            try:
                use = self._acquire(wait)
            except Timeout:
                if _only_tries(blocking):
                    return False
                raise
            self._track(use, threading.get_ident(), fence, lambda: not thread.is_alive())
        return True

    def release(self) -> None:
        """Raises `LockLost` if the lock was lost, or this thread has not acquired it."""
        grant = self._pop(self._latest())
        lost = grant._loss() if grant._keeps else grant._end(None)
        if lost:
            raise lost

    def locked(self) -> bool:
        """Asks a server whether any client holds the lock."""
        return bool(self._client.query("lock.holder", {"path": self._full_path}))

    def _acquire(self, wait: Optional[float], frame: object = None) -> _Use[Grant]:
        grant = self._reenter(self._owner())
        if not grant and self._must_connect(wait):
            self._client.connect()
        return self._add(self._owner(),
                         grant or self._client.lock(self.path, wait, **self._options), frame)

    def __enter__(self) -> Grant:
        use = self._acquire(self._wait, sys._getframe(1))
        try:
            use.grant.__enter__()
        except BaseException:
            self._pop(use)
            raise
        self._entered.append(use)
        return use.grant

    def __exit__(self, kind: object, error: Optional[BaseException], trace: object) -> None:
        grant = self._block_ended(sys._getframe(1))
        try:
            grant.__exit__(kind, error, trace)
        finally:
            if self._has_replaced(grant):
                self.release()

    def __call__(self, function: F) -> F:
        _check_plain(function)

        @functools.wraps(function)
        def locked(*args: Any, **named: Any) -> Any:
            with self:
                return _finished(function, function(*args, **named))

        return locked  # type: ignore[return-value]
