"""The worker loop of a queue. Each slot is a thread or a task that handles one item at a time."""
from __future__ import annotations

import contextvars
import inspect
import logging
import math
import threading
from typing import TYPE_CHECKING, Callable, List, Optional, Set

from . import _guards
from . import _operations as ops
from ._base import BaseClaim, BaseClient, Driver, describe_failure
from ._core.grants import Hold
from ._core.loops import Loop
from ._core.request import Pause, Request, cleanup_call
from ._core.timers import clock
from ._operations import Operation
from ._thread_driver import would_block_loop
from .cancel import CancelScope, active_scopes
from .errors import Error, make_error
from .grants import Claim, require_plain

if TYPE_CHECKING:
    from .client import Client

RETRY_DELAY_S_MAX = 300
EXTENSIONS_PER_LEASE = 3


class _Worker:
    """The part without I/O, which both clients share."""

    def __init__(self, client: BaseClient, driver: Driver, path: str, concurrency: int,
                 lease: Optional[float], retry_delay: float) -> None:
        if isinstance(concurrency, bool) or not isinstance(concurrency, int) or concurrency < 1:
            raise make_error("bad_params", f"concurrency must be 1 or more, not {concurrency!r}")
        ops.check_path(path)
        self.owner, self.engine, self.post = client, driver.engine, driver.post
        self.args, self.concurrency = ops.claim_args(path, lease), concurrency
        self.retry_delay = ops.seconds("retry_delay", retry_delay)
        self.running: Set[Hold] = set()
        self.loop = Loop(driver.engine, "worker", path)

    def claim(self) -> Operation[Optional[Hold]]:
        """Returns the next item, or None once the client is closed."""
        next_at = 0.0
        while True:
            try:
                if next_at:
                    yield Pause(next_at)
                if not self.running:
                    self.loop.wait()
                _guards.enclosing(self.owner, True)
                return (yield from ops.acquire("queue.claim", self.args, None, opens_session=True))
            except Error as error:
                if self.engine.closing:
                    return None
                if not self.loop.survives(error) or not self.engine.options.session_ms:
                    raise
                next_at = clock() + self.loop.failed("queue.claim", str(error))

    def may_start(self, claim: BaseClaim, is_stopped: bool) -> bool:
        """Otherwise it gives the item back unused, and the next `claim` ends the slot."""
        try:
            _guards.enclosing(self.owner, True)
        except Error:
            is_stopped = True
        if is_stopped:
            claim._release_soon(unused=True)
        return not is_stopped

    def started(self, hold: Hold) -> None:
        self.running.add(hold)
        self.loop.failures = 0
        self.loop.activate()
        if hold.lease:
            self.post(self._extend_later, hold, hold.lease, hold.deadline - hold.lease)

    def retry(self, claim: BaseClaim, error: Exception) -> Operation[None]:
        """Ends a failed attempt, unless the claim has already ended."""
        if not claim.held:
            return
        delay = min(self.retry_delay * 2.0 ** min(max(claim.attempts, 1) - 1, 64),
                    max(RETRY_DELAY_S_MAX, self.retry_delay))
        cause = describe_failure(error)
        claim._hold.failure = cause  # in case the retry fails, and the item is given back
        self.engine.log(logging.WARNING, "retrying", operation="queue.work",
                        path=self.loop.status.path, cause=ops.as_text(cause),
                        delay_ms=round(min(delay, ops.FOREVER_S) * 1000))
        yield from ops.claim_retry(claim._hold, delay, cause, math.inf)

    def _extend_later(self, hold: Hold, lease: float, last: float) -> None:
        """Runs inside the engine, so a handler that blocks its thread cannot delay it."""
        def extend() -> None:
            if hold in self.running and not hold.ended_with and hold.session.is_alive():
                sent = clock()
                request = cleanup_call("queue.extend", {"path": hold.path, "token": hold.token})
                request.callback = lambda _: extended(request, sent)
                self.engine.submit(request)

        def extended(request: Request, sent: float) -> None:
            if not request.error:
                if not request.result["value"]["extended"]:
                    return
                hold.deadline = max(hold.deadline, sent + lease)
            self._extend_later(hold, lease, sent)

        self.engine.timers.at(last + lease / EXTENSIONS_PER_LEASE, extend)


class ThreadWorker(_Worker):
    def __init__(self, client: Client, path: str, handler: Callable[[Claim], object],
                 concurrency: int, lease: Optional[float], retry_delay: float) -> None:
        require_plain(handler, "the handler")
        if _guards.running_loop():
            raise would_block_loop()
        self.client, self.driver, self.handler = client, client._current(), handler
        super().__init__(client, self.driver, path, concurrency, lease, retry_delay)
        self.stop = CancelScope()
        self.errors: List[BaseException] = []
        # Each slot adds itself, because an interrupt can come while its thread is being started.
        self.begun: List[threading.Event] = []

    def run(self) -> None:
        """The caller only waits, so a KeyboardInterrupt never interrupts a handler."""
        slots = [threading.Event() for _ in range(self.concurrency)]
        try:
            for ended in slots:
                threading.Thread(target=contextvars.copy_context().run, args=(self._slot, ended),
                                 name="tidelock-worker", daemon=True).start()
            for ended in slots:
                ended.wait()
        finally:
            self.stop.cancel()
            self.loop.end()
            for ended in self.begun:
                ended.wait()
        if self.errors:
            raise self.errors[0]

    def _slot(self, ended: threading.Event) -> None:
        self.begun.append(ended)
        scopes = (*active_scopes.get(), self.stop)
        try:
            while True:
                active_scopes.set(scopes)
                hold = self.driver.run(self.claim())
                if not hold:
                    return
                active_scopes.set(())
                claim = Claim(self.client, hold)
                if self.may_start(claim, any(scope.cancelled for scope in scopes)):
                    self._handle(claim)
        except BaseException as error:
            self.errors.append(error)
            self.stop.cancel()
        finally:
            ended.set()

    def _handle(self, claim: Claim) -> None:
        result = None
        try:
            with claim:
                self.started(claim._hold)
                try:
                    result = self.handler(claim)
                except Exception as error:
                    self.driver.run(self.retry(claim, error))
                if inspect.iscoroutine(result):  # such as from a lambda
                    result.close()
                    claim.give_back(unused=True)
        except Error:  # the claim was lost, so its item is delivered again
            pass
        finally:
            self.running.discard(claim._hold)
        if inspect.iscoroutine(result):
            require_plain(result, "the handler")
