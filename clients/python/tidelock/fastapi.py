"""Locks a whole request of FastAPI 0.118 or later.

    @app.post("/accounts/{name}", dependencies=[locked(client, "/locks/{name}", wait=5)])
"""
import contextlib
from typing import Any, AsyncIterator, Optional

from fastapi import Depends, HTTPException, Request

from ._web import UNAVAILABLE, UNAVAILABLE_TEXT, LockPath, lock_path
from .async_client import AsyncClient
from .async_grants import AsyncGrant
from .errors import make_error


def locked(client: AsyncClient, path: LockPath, wait: Optional[float] = None, *,
           delay: Optional[float] = None, max_hold: Optional[float] = None) -> Any:
    """Returns a dependency that holds a lock until the response has been sent.

    Its value is the grant. If the lock is unavailable, the response has the status 503.
    """
    if not isinstance(client, AsyncClient):  # the holder would need a thread of the same pool
        raise make_error("bad_params", "locked() needs an AsyncClient, so that waiting requests "
                                       "use no threads. A `def` endpoint can still use a Client")

    async def hold(request: Request) -> AsyncIterator[AsyncGrant]:
        name = lock_path(path, request, request.path_params)
        async with contextlib.AsyncExitStack() as block:
            try:
                lock = await block.enter_async_context(
                    client.lock(name, wait, delay=delay, max_hold=max_hold))
            except UNAVAILABLE as error:
                raise HTTPException(503, UNAVAILABLE_TEXT) from error
            yield lock

    return Depends(hold)
