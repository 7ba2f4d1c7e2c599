"""The reusable lock of the asyncio client."""
from __future__ import annotations

import asyncio
import functools
import inspect
import sys
from typing import TYPE_CHECKING, Any, Awaitable, Callable, Optional, TypeVar

from . import _operations as ops
from ._guards import Fence
from .async_grants import AsyncGrant, Pending, must_be_awaited
from .errors import Timeout, make_error
from .grants import is_generator_function
from .mutexes import _BaseMutex, _finished, _only_tries, _pending, _runs_later, _Use

if TYPE_CHECKING:
    from .async_client import AsyncClient

A = TypeVar("A", bound=Callable[..., Awaitable[Any]])


def _check_async(function: Callable[..., object]) -> None:
    if not inspect.iscoroutinefunction(function):
        if is_generator_function(inspect.unwrap(function)):
            raise _runs_later("a generator")
        raise make_error("bad_params", "a function under a lock must be an async function: "
                                       "use Client for a blocking function")


class AsyncMutex(_BaseMutex[AsyncGrant]):
    """A reusable lock that tasks can share. It is an async context manager and a decorator."""

    _client: AsyncClient

    def _owner(self) -> object:
        return asyncio.current_task()

    def acquire(self, blocking: Optional[bool] = True, timeout: Optional[float] = None, *,
                blocking_timeout: Optional[float] = None) -> Awaitable[bool]:
        """Like `Mutex.acquire`. A loss cancels only a block."""
        # `wait_for` may run the coroutine in another task, whose context the caller never sees.
        task, wait = asyncio.current_task(), self._limit(blocking, timeout, blocking_timeout)
        self._held_by(task)
        fence = Fence(None)

        async def acquire() -> bool:
            with _pending(fence):
                if _only_tries(blocking) and not self._reentrant and self._held_by(task):
                    return False
                try:
                    use = await self._acquire(task, wait)
                except Timeout:
                    if _only_tries(blocking):
                        return False
                    raise
                self._track(use, task, fence, lambda: bool(task and task.done()))
            return True

        return Pending(acquire())

    def release(self) -> Awaitable[None]:
        """Starts the release. Awaiting the result raises `LockLost` if the lock was lost."""
        grant = self._pop(self._latest())

        async def release(is_last: bool) -> None:
            lost = await grant._end(None) if is_last else grant._loss()
            if lost:
                raise lost

        return asyncio.ensure_future(release(not grant._keeps))

    @must_be_awaited
    async def locked(self) -> bool:
        """Asks a server whether any client holds the lock."""
        return bool(await self._client.query("lock.holder", {"path": self._full_path}))

    async def _acquire(self, owner: object, wait: Optional[float],
                       frame: object = None) -> _Use[AsyncGrant]:
        grant = self._reenter(owner)
        if not grant and self._must_connect(wait):
            await self._client._run(ops.connect(self._client._options.timeout))
        return self._add(owner, grant or await self._client.lock(self.path, wait, **self._options),
                         frame)

    async def __aenter__(self) -> AsyncGrant:
        use = await self._acquire(self._owner(), self._wait, sys._getframe(1))
        try:
            await use.grant.__aenter__()
        except BaseException:
            self._pop(use)
            raise
        self._entered.append(use)
        return use.grant

    async def __aexit__(self, kind: object, error: Optional[BaseException], trace: object) -> None:
        grant = self._block_ended(sys._getframe(1))
        try:
            await grant.__aexit__(kind, error, trace)
        finally:
            if self._has_replaced(grant):
                await self.release()

    def __call__(self, function: A) -> A:
        _check_async(function)

        @functools.wraps(function)
        async def locked(*args: Any, **named: Any) -> Any:
            async with self:
                return _finished(function, await function(*args, **named))

        return locked  # type: ignore[return-value]
