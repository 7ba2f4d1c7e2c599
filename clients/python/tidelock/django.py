"""Locks a whole request of Django 4.2 or later.

    @locked(client, "/locks/{name}", wait=5)
    def deposit(request, name): ...
"""
from __future__ import annotations

import contextlib
import copy
import functools
from typing import Any, AsyncGenerator, Callable, Generator, List, Optional, TypeVar, Union

from asgiref.sync import iscoroutinefunction, sync_to_async
from django.conf import settings
from django.db import transaction
from django.http import HttpResponse

from ._web import UNAVAILABLE, UNAVAILABLE_TEXT, LockPath, lock_path
from .async_client import AsyncClient
from .client import Client
from .errors import make_error

V = TypeVar("V", bound=Callable[..., Any])


def locked(client: Union[Client, AsyncClient], path: LockPath, wait: Optional[float] = None, *,
           delay: Optional[float] = None, max_hold: Optional[float] = None) -> Callable[[V], V]:
    """Makes a view hold a lock, ``request.lock``, until it has produced its whole response.

    That includes a streamed body, a template and the commit of ``ATOMIC_REQUESTS``. If the lock is
    unavailable, the response has the status 503. An async view needs an `AsyncClient`.
    """
    def acquire(request: Any) -> Any:
        parameters = request.resolver_match.kwargs if request.resolver_match else {}
        return client.lock(lock_path(path, request, parameters), wait, delay=delay,
                           max_hold=max_hold)

    def decorate(view: Any) -> Any:
        if iscoroutinefunction(view) != isinstance(client, AsyncClient):
            raise make_error("bad_params", "locked() needs an AsyncClient for an async view, and "
                                           "a Client for any other view")
        return (_lock_async if iscoroutinefunction(view) else _lock_blocking)(acquire, view)

    return decorate


def _lock_blocking(acquire: Callable[[Any], Any], view: Any) -> Any:
    # Django would commit after the release, so the transactions move inside the block.
    aliases = [alias for alias, database in settings.DATABASES.items()
               if database.get("ATOMIC_REQUESTS")
               and alias not in getattr(view, "_non_atomic_requests", ())]

    def serve(out: List[Any], request: Any, args: Any, named: Any) -> Generator[bytes, None, None]:
        """Pauses when the response is in `out`, and then yields the body of a streamed one."""
        with acquire(request) as request.lock:
            out.clear()
            with contextlib.ExitStack() as transactions:
                for alias in aliases:
                    transactions.enter_context(transaction.atomic(alias))
                out.append(_rendered(view(request, *args, **named)))
                if request.lock.error:
                    request.lock.check()
            body = _body(out[0])
            yield b""
            yield from body or ()

    @functools.wraps(view)
    def locked_view(request: Any, *args: Any, **named: Any) -> Any:
        out = [None]
        steps = serve(out, request, args, named)
        try:
            next(steps)
        except UNAVAILABLE:
            if out != [None]:  # the view has run
                raise
            return HttpResponse(UNAVAILABLE_TEXT, status=503)
        response: Any = out.pop()
        if getattr(response, "streaming", False):
            response.streaming_content = steps  # Django closes it with the response
        else:
            next(steps, None)
        return response

    for alias in aliases:
        transaction.non_atomic_requests(alias)(locked_view)
    return locked_view


def _lock_async(acquire: Callable[[Any], Any], view: Any) -> Any:
    async def serve(out: List[Any], request: Any, args: Any,
                    named: Any) -> AsyncGenerator[bytes, None]:
        async with acquire(request) as request.lock:
            out.clear()
            out.append(await sync_to_async(_rendered)(await view(request, *args, **named)))
            body = _body(out[0])
            yield b""
            if body:
                async for part in body:
                    yield part

    @functools.wraps(view)
    async def locked_view(request: Any, *args: Any, **named: Any) -> Any:
        out = [None]
        steps = serve(out, request, args, named)
        try:
            await steps.__anext__()
        except UNAVAILABLE:
            if out != [None]:  # the view has run
                raise
            return HttpResponse(UNAVAILABLE_TEXT, status=503)
        response: Any = out.pop()
        if getattr(response, "streaming", False):
            response.streaming_content = steps  # the event loop closes it if it is discarded
        else:
            async for _ in steps:
                pass
        return response

    return locked_view


def _rendered(response: Any) -> Any:
    return response.render() if callable(getattr(response, "render", None)) else response


def _body(response: Any) -> Any:
    """A copy keeps the original content, and iterates over both blocking and async content."""
    return copy.copy(response) if getattr(response, "streaming", False) else None
