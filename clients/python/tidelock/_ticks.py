"""The decorators of `once_per_tick`. An outage raises, so it cannot pass for another's run."""
from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, Callable, Optional

from . import _operations as ops
from .errors import make_error
from .mutexes import _check_plain, _finished

if TYPE_CHECKING:
    from .async_client import AsyncClient
    from .client import Client

Job = Callable[..., Any]
Decorator = Callable[[Job], Job]


def _check(path: str, min_hold: float, max_hold: Optional[float]) -> None:
    ops.check_path(path)
    if not ops.lock_args(path, False, None, max_hold, None, min_hold).get("min_hold"):
        raise make_error("bad_params", "min_hold must be more than 0 seconds, and less than the "
                                       "time between two ticks")


def blocking(client: Client, path: str, min_hold: float, max_hold: Optional[float]) -> Decorator:
    def decorate(job: Job) -> Job:
        @functools.wraps(job)
        def once(*args: Any, **named: Any) -> Any:
            lock = client.try_lock(path, min_hold=min_hold, max_hold=max_hold)
            if lock is None:
                return None
            with lock:
                return _finished(job, job(*args, **named))

        _check_plain(job)
        return once

    _check(path, min_hold, max_hold)
    return decorate


def awaiting(client: AsyncClient, path: str, min_hold: float,
             max_hold: Optional[float]) -> Decorator:
    from .async_mutexes import _check_async  # loads asyncio, which the blocking client must not

    def decorate(job: Job) -> Job:
        @functools.wraps(job)
        async def once(*args: Any, **named: Any) -> Any:
            lock = await client.try_lock(path, min_hold=min_hold, max_hold=max_hold)
            if lock is None:
                return None
            async with lock:
                return _finished(job, await job(*args, **named))

        _check_async(job)
        return once

    _check(path, min_hold, max_hold)
    return decorate
