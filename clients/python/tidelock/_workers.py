"""The worker loop of a queue. Each slot is a thread or a task that handles one item at a time.

A handler that exceeds its time limit loses its item and its slot. It cannot be forced to return, so
a new thread or task takes over the slot.
"""
from __future__ import annotations

import contextlib
import contextvars
import math
import threading
from typing import TYPE_CHECKING, Any, Callable, Dict, Generic, List, Optional, Tuple, TypeVar

from . import _guards
from . import _operations as ops
from ._base import BaseClaim, BaseClient, Driver, describe_failure
from ._core.grants import Hold
from ._core.loops import Loop
from ._core.request import Pause, Request, cleanup_call
from ._core.timers import Timer, clock
from ._operations import Operation
from ._thread_driver import would_block_loop
from .cancel import CancelScope, active_scopes
from .errors import Error, make_error
from .grants import Claim, require_plain, runs_later, unfinished

if TYPE_CHECKING:
    from .client import Client

TIMEOUT_S = 300
YEAR_S = 365 * 86400  # the queue accepts no longer delay
EXTENSIONS_PER_LEASE = 3
PERIOD_S_MIN = 0.01  # of the checks for time limits and leases
S = TypeVar("S")


class _Worker(Generic[S]):
    """The part without I/O, which both clients share."""

    def __init__(self, client: BaseClient, driver: Driver, path: str, concurrency: int,
                 lease: Optional[float], retry_delay: float, timeout: Optional[float],
                 max_attempts: Optional[int]) -> None:
        if isinstance(concurrency, bool) or not isinstance(concurrency, int) or concurrency < 1:
            raise make_error("bad_params", f"concurrency must be 1 or more, not {concurrency!r}")
        self.timeout = math.inf if timeout is None else ops.seconds("timeout", timeout)
        if not self.timeout:
            raise make_error("bad_params", "timeout must be more than 0, or None for no limit")
        ops.check_path(path)
        self.owner, self.engine, self.post = client, driver.engine, driver.post
        self.args, self.concurrency = ops.claim_args(path, lease, max_attempts), concurrency
        self.backoff_ms = round(min(ops.seconds("retry_delay", retry_delay), YEAR_S) * 1000)
        self.context = contextvars.copy_context()
        # A handler's end races with its time limit. Whichever removes the entry owns the slot.
        self.running: Dict[Hold, Tuple[float, S]] = {}  # the deadline and the slot
        self.timer: Optional[Timer] = None
        self.extend_at = 0.0
        self.loop = Loop(driver.engine, "worker", path)

    def replace_slot(self, slot: S) -> None:
        raise NotImplementedError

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

    def started(self, hold: Hold, slot: S) -> None:
        self.running[hold] = clock() + self.timeout, slot
        self.loop.failures = 0
        self.loop.activate()

    def retry(self, claim: BaseClaim, error: BaseException) -> Operation[None]:
        """Reports a handler's failure, and ends the attempt unless the claim has already ended."""
        hold, result = claim._hold, {}
        if claim.error:
            return
        hold.failure = cause = describe_failure(error)  # in case the retry fails
        try:
            if claim.held:
                result = yield from ops.claim_retry(hold, None, cause, math.inf,
                                                    backoff=self.backoff_ms)
        finally:
            self.loop.report("queue.work", ops.as_text(cause), result.get("delay", 0) / 1000, error)

    def supervise(self) -> None:
        """Runs inside the engine, so a handler that blocks its thread cannot delay it."""
        now, period = clock(), self.args.get("lease", math.inf) / 1000 / EXTENSIONS_PER_LEASE
        for hold, (deadline, slot) in self.running.copy().items():
            if deadline <= now and self.running.pop(hold, None) is not None:
                self._abandon(hold)
                self.replace_slot(slot)
            elif now >= self.extend_at and hold.lease:
                self._extend(hold, now)
        if now >= self.extend_at:
            self.extend_at = now + max(period, PERIOD_S_MIN)
        due = min(self.extend_at, now + self.timeout, *(d for d, _ in self.running.copy().values()))
        if due < math.inf:
            self.timer = self.engine.timers.at(max(due, now + PERIOD_S_MIN), self.supervise)

    def stop_supervising(self) -> None:
        self.post(lambda: self.engine.timers.cancel(self.timer))

    def _abandon(self, hold: Hold) -> None:
        """Only the handler's own writes stay fenced, and `close` no longer waits for it."""
        error = make_error("no_node", f"the handler exceeded its time limit of {self.timeout:g} s: "
                                      "pass a larger `timeout` to `work` if it needs longer")
        hold.failure = str(error).encode()
        self.loop.report("queue.work", str(error), 0, TimeoutError(str(error)))
        if not hold.ended:
            self.engine.grants.end(hold, error)
            self.engine.submit(cleanup_call("queue.retry", {
                "path": hold.path, "token": hold.token, "backoff": self.backoff_ms,
                "error": hold.failure}))
            self.engine.submit(hold.release_call())  # in case the retry is rejected
        hold.lift_fence()
        for block in list(hold.blocks):
            self.engine.grants.block_ended(block)

    def _extend(self, hold: Hold, sent: float) -> None:
        def extended(_: Request) -> None:
            if not request.error and request.result["value"]["extended"]:
                hold.deadline = max(hold.deadline, sent + hold.lease)

        if hold.session.is_alive() and (not hold.ended or self.engine.closing):
            request = cleanup_call("queue.extend", {"path": hold.path, "token": hold.token})
            request.callback = extended
            self.engine.submit(request)


class ThreadWorker(_Worker[threading.Event]):
    def __init__(self, client: Client, path: str, handler: Callable[[Claim], object],
                 *options: Any) -> None:
        require_plain(handler, "the handler")
        if _guards.running_loop():
            raise would_block_loop()
        self.client, self.driver, self.handler = client, client._current(), handler
        super().__init__(client, self.driver, path, *options)
        self.stop = CancelScope()
        self.errors: List[BaseException] = []
        # Each slot adds itself, because an interrupt can come while its thread is being started.
        self.begun: List[threading.Event] = []

    def run(self) -> None:
        """The caller only waits, so a KeyboardInterrupt never interrupts a handler."""
        slots = [threading.Event() for _ in range(self.concurrency)]
        try:
            self.post(self.supervise)
            for ended in slots:
                self._start_slot(ended)
            for ended in slots:
                ended.wait()
        finally:
            self.stop.cancel()
            self.loop.end()
            for ended in self.begun:
                ended.wait()
            self.stop_supervising()
        if self.errors:
            raise self.errors[0]

    def _start_slot(self, ended: threading.Event) -> None:
        threading.Thread(target=self.context.copy().run, args=(self._slot, ended),
                         name="tidelock-worker", daemon=True).start()

    def replace_slot(self, slot: threading.Event) -> None:
        try:
            self._start_slot(slot)
        except RuntimeError as error:  # the process has no more threads
            self._fail(error)
            slot.set()

    def _fail(self, error: BaseException) -> None:
        self.errors.append(error)
        self.stop.cancel()

    def _slot(self, ended: threading.Event) -> None:
        if ended not in self.begun:
            self.begun.append(ended)
        scopes = (*active_scopes.get(), self.stop)
        try:
            while True:
                active_scopes.set(scopes)
                hold = self.driver.run(self.claim())
                if not hold:
                    break
                active_scopes.set(())
                claim = Claim(self.client, hold)
                if self.may_start(claim, any(scope.cancelled for scope in scopes)) \
                        and not self._handle(claim, ended):
                    return
        except BaseException as error:
            self._fail(error)
        ended.set()

    def _handle(self, claim: Claim, slot: threading.Event) -> bool:
        """Returns False if another thread has taken over the slot."""
        has_slot, rejection = True, None
        with contextlib.suppress(Error), claim:  # the item of a lost claim is delivered again
            self.started(claim._hold, slot)
            try:
                try:
                    result = self.handler(claim)
                finally:
                    has_slot = self.running.pop(claim._hold, None) is not None
            except BaseException as error:
                if has_slot and not isinstance(error, Exception):  # such as sys.exit()
                    raise
                if has_slot:
                    self.driver.run(self.retry(claim, error))
            else:
                if has_slot and runs_later(result):
                    rejection = unfinished("the handler", result)
                    claim.give_back(unused=True)
            if not has_slot:
                claim.lost.wait()  # or the end of the block would overtake `_abandon`
        if rejection:
            raise rejection
        return has_slot
