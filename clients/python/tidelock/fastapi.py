"""Locks a whole request of FastAPI 0.118 or later.

    @app.post("/accounts/{name}", dependencies=[locked(client, "/locks/{name}", wait=5)])
"""
import contextlib
import enum
import functools
import inspect
from typing import Any, AsyncIterator, Dict, Optional, get_type_hints

from fastapi import Depends, HTTPException, Request
from pydantic import TypeAdapter

from ._web import UNAVAILABLE, UNAVAILABLE_TEXT, LockPath, lock_path
from .async_client import AsyncClient
from .async_grants import AsyncGrant
from .errors import make_error


@functools.lru_cache(maxsize=None)
def _parser(endpoint: Any, name: str) -> Any:
    parameter = inspect.signature(endpoint).parameters.get(name)
    if parameter is None or parameter.annotation is parameter.empty:
        return str
    kind = parameter.annotation
    if isinstance(kind, str):
        kind = get_type_hints(endpoint)[name]
    return TypeAdapter(kind).validate_python


def _parameters(request: Request) -> Dict[str, object]:
    """As the endpoint gets them: /accounts/7 and /accounts/07 must name one lock."""
    parameters = dict(request.path_params)
    for name, text in parameters.items():
        with contextlib.suppress(ValueError):  # FastAPI rejects the request
            value = _parser(request.scope["endpoint"], name)(text)
            parameters[name] = value.value if isinstance(value, enum.Enum) else value
    return parameters


def locked(client: AsyncClient, path: LockPath, wait: Optional[float] = None, *,
           delay: Optional[float] = None, max_hold: Optional[float] = None) -> Any:
    """Returns a dependency that holds a lock until the response has been sent.

    Its value is the grant. If the lock is unavailable, the response has the status 503.
    """
    if not isinstance(client, AsyncClient):  # the holder would need a thread of the same pool
        raise make_error("bad_params", "locked() needs an AsyncClient, so that waiting requests "
                                       "use no threads. A `def` endpoint can still use a Client")

    async def hold(request: Request) -> AsyncIterator[AsyncGrant]:
        name = lock_path(path, request, _parameters(request))
        async with contextlib.AsyncExitStack() as block:
            try:
                lock = await block.enter_async_context(
                    client.lock(name, wait, delay=delay, max_hold=max_hold))
            except UNAVAILABLE as error:
                raise HTTPException(503, UNAVAILABLE_TEXT) from error
            yield lock

    return Depends(hold)
