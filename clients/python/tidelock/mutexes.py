"""Reusable locks, with the methods of `threading.Lock` and of kazoo's and redis-py's locks."""
from __future__ import annotations

import concurrent.futures
import contextlib
import functools
import inspect
import threading
from typing import TYPE_CHECKING, Any, Callable, Dict, Generic, Iterator, List, Optional, TypeVar

from . import _operations as ops
from ._core.grants import Block
from ._guards import Fence
from .errors import Error, Timeout, make_error
from .grants import Grant, is_generator_function, require_plain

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
    if inspect.iscoroutine(result):
        result.close()
    if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result) \
            or isinstance(result, (concurrent.futures.Future, map, filter)) \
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


class _BaseMutex(Generic[G]):
    """Each thread or task has its own grants, so a former holder cannot release its successor's."""

    def __init__(self, client: Any, path: str, wait: Optional[float], reentrant: bool,
                 delay: Optional[float], max_hold: Optional[float]) -> None:
        ops.check_path(path)
        ops.lock_args(path, reentrant, delay, max_hold)
        if wait is not None:
            ops.seconds("wait", wait)
        self._client, self.path, self._wait, self._reentrant = client, path, wait, reentrant
        self._full_path = client.full_path(path)
        self._options: Dict[str, Any] = {"delay": delay, "max_hold": max_hold}
        self._grants: Dict[object, List[G]] = {}  # once for each acquisition of the owner
        self._entered: Dict[object, List[G]] = {}  # those of the owner's running blocks
        self._plain: Dict[G, Block] = {}  # makes `close` wait for the release after an `acquire`
        self._fences: Dict[G, Fence] = {}  # guards the writes until that release

    def _owner(self) -> object:
        raise NotImplementedError

    @property
    def grant(self) -> G:
        """The caller's grant, for its token, its loss signal, or to pass it to another thread."""
        return self._grants[self._acquirer()][-1]

    def owned(self) -> bool:
        """Whether the calling thread or task holds the lock."""
        return self._owner() in self._grants and self.grant.held

    @property
    def is_acquired(self) -> bool:
        """kazoo's name for `owned()`."""
        return self.owned()

    def _has(self, owner: object) -> bool:
        """A child process competes with its parent, whose grants it has only inherited."""
        return owner in self._grants and not self._grants[owner][-1]._driver.forked

    def _acquirer(self) -> object:
        if self._owner() not in self._grants:
            raise make_error("lock_lost", f"this thread or task has not acquired {self.path}: "
                                          "if it works for the holder, pass the grant to it")
        return self._owner()

    def _is_held_by(self, owner: object) -> bool:
        """Forgets a lost lock that its owner has not released, as after `if mutex.owned()`."""
        if self._has(owner) and not self._reentrant and not self._entered.get(owner) \
                and not self._grants[owner][-1].held:
            self._pop(owner)._release_soon()
        return self._has(owner)

    def _reenter(self, owner: object) -> bool:
        grants = self._grants[owner] if self._is_held_by(owner) else None
        if grants and not self._reentrant:
            raise make_error("bad_params", f"this thread or task already has {self.path}, and "
                                           "would wait for itself: pass reentrant=True")
        if grants:
            grants[-1].check()
            grants.append(grants[-1])
            grants[-1]._reentries += 1
        return bool(grants)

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

    def _track(self, owner: object, caller: object, fence: Fence,
               has_ended: Callable[[], bool]) -> None:
        """Registers the code after an `acquire` like a block. `close` may already have begun."""
        grant = self._grants[owner][-1]
        if grant not in self._plain:
            fence.grant, self._fences[grant] = grant, fence
            grant._hold.is_loose = False
            self._plain[grant] = block = Block(grant._hold, caller, has_ended)
            grant._driver.engine.grants.blocks[block] = None
        if not grant.held:
            self._pop(owner)
            grant.check()

    def _block_began(self, grant: G) -> G:
        self._entered.setdefault(self._owner(), []).append(grant)
        return grant

    def _block_ended(self) -> G:
        """The block may have released its grant and acquired another, as `Condition.wait` does."""
        owner = self._owner()
        if owner not in self._entered:
            return self._pop(self._acquirer())
        grant = self._entered[owner].pop()
        if not self._entered[owner]:
            del self._entered[owner]
        if grant in self._grants.get(owner, ()):
            self._pop(owner)
        return grant

    def _has_replaced(self, grant: G) -> bool:
        return grant not in self._grants.get(self._owner(), (grant,))

    def _pop(self, owner: object) -> G:
        """Unless the grant `_keeps` its lock for another acquisition, the caller releases it."""
        grants = self._grants[owner]
        grant = grants.pop()
        grant._keeps = grant in grants
        grant._reentries -= grant._keeps
        if not grants:
            del self._grants[owner]
        block = None if grant._keeps else self._plain.pop(grant, None)
        if block:
            self._fences.pop(grant).remove()
        if block and not grant._driver.forked:
            grant._driver.post(grant._driver.engine.grants.block_ended, block)
        return grant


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
        if _only_tries(blocking) and not self._reentrant and self._is_held_by(thread):
            return False
        with _pending(Fence(None)) as fence:
            try:
                self._acquire(wait)
            except Timeout:
                if _only_tries(blocking):
                    return False
                raise
            self._track(thread, threading.get_ident(), fence, lambda: not thread.is_alive())
        return True

    def release(self) -> None:
        """Raises `LockLost` if the lock was lost, or this thread has not acquired it."""
        grant = self._pop(self._acquirer())
        lost = grant._loss() if grant._keeps else grant._end(None)
        if lost:
            raise lost

    def locked(self) -> bool:
        """Asks a server whether any client holds the lock."""
        return bool(self._client.query("lock.holder", {"path": self._full_path}))

    def _acquire(self, wait: Optional[float]) -> None:
        if self._reenter(self._owner()):
            return
        if self._must_connect(wait):
            self._client.connect()
        grant = self._client.lock(self.path, wait, **self._options)
        self._grants.setdefault(self._owner(), []).append(grant)

    def __enter__(self) -> Grant:
        self._acquire(self._wait)
        try:
            return self._block_began(self.grant.__enter__())
        except BaseException:
            self._pop(self._owner())
            raise

    def __exit__(self, kind: object, error: Optional[BaseException], trace: object) -> None:
        grant = self._block_ended()
        try:
            grant.__exit__(kind, error, trace)
        finally:
            if self._has_replaced(grant):
                self.release()

    def __call__(self, function: F) -> F:
        if is_generator_function(function):
            raise _runs_later("a generator")
        require_plain(function, "a function under a lock")

        @functools.wraps(function)
        def locked(*args: Any, **named: Any) -> Any:
            with self:
                return _finished(function, function(*args, **named))

        return locked  # type: ignore[return-value]
