"""The parts of the public classes that are the same with and without asyncio."""
from __future__ import annotations

import contextlib
import traceback
from typing import Any, Callable, Dict, Iterator, List, Optional, Tuple, Union

from . import _operations as ops
from ._access import Access, File, Servers, process_name
from ._core.engine import Engine
from ._core.grants import Hold
from ._core.request import Control, Write
from ._core.watches import Item, Subscription, event_size
from ._loop_driver import LoopDriver
from ._thread_driver import ThreadDriver
from .errors import Error, copy_error, make_error
from .values import Event, State

Driver = Union[ThreadDriver, LoopDriver]

_FAILURE_LENGTH_MAX = 1024  # the queue keeps no more


class BaseClient:
    def __init__(self, servers: Servers, access: File, cluster: str, session: Optional[float],
                 timeout: float, request_timeout: Optional[float], reopen_session: bool,
                 name: str, ignore_distance: bool) -> None:
        self._options = ops.client_options(session, reopen_session, timeout, request_timeout)
        self._access = Access(servers, access)
        self._cluster, self._name, self._ignore_distance = cluster, name, ignore_distance
        if not isinstance(cluster or "", str):
            raise make_error("config", "the option `cluster` must be a str")

    def _new_engine(self) -> Engine:
        engine = Engine(self._options, self._access.servers(), self._cluster,
                        process_name(self._name))
        engine.link.nearest.is_enabled &= not self._ignore_distance
        return engine

    def _own_engine(self) -> Optional[Engine]:
        raise NotImplementedError

    @property
    def state(self) -> State:
        """The current state. A client that belongs to the parent process is `State.CLOSED`."""
        engine = self._own_engine()
        return engine.state if engine else State.CLOSED

    @property
    def session_id(self) -> Optional[int]:
        """The ID of the current session, or None if there is none."""
        engine = self._own_engine()
        session = engine.session if engine else None
        return session.id if session and session.is_alive() else None

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.state.value}, session {self.session_id}>"


class BaseGrant:
    _driver: Driver
    _hold: Hold

    @property
    def path(self) -> str:
        """The path of the grant's node."""
        return self._hold.path

    @property
    def paths(self) -> List[str]:
        """The nodes of all locks of a grant from `lock_all`. For other grants, only `path`."""
        return list(self._hold.paths)

    @property
    def token(self) -> int:
        """The fencing token, which is higher than the token of every earlier holder."""
        return self._hold.token

    @property
    def result(self) -> Dict[str, Any]:
        """The complete result of the recipe function that returned the grant."""
        return self._hold.value

    @property
    def held(self) -> bool:
        """False once the grant is released or lost, or the session's local deadline has passed."""
        return not self._driver.forked and ops.is_held(self._hold)

    @property
    def error(self) -> Optional[Error]:
        """Why the grant was lost. It is None while the grant is held, and after a release."""
        hold = self._hold
        if self._driver.forked:
            return make_error("forked", "after fork(), only the parent process holds this lock")
        if hold.ended:
            return hold.error
        return None if ops.is_held(hold) else ops.loss(hold)

    def check(self) -> None:
        """Raises `LockLost` unless the grant is held."""
        if not self.held:
            raise ops.lock_lost(self._hold, self.error or make_error(
                "closed", "this client has already released the lock"))

    def _release_call(self, timeout: Optional[float], function: str = "") -> Write:
        write = self._hold.release_call(function)
        write.deadline = ops.deadline(timeout)
        return write

    def _release_soon(self, function: str = "") -> None:
        if not self._driver.forked:
            self._driver.post(self._driver.engine.grants.release, self._hold,
                              self._hold.release_call(function))

    @contextlib.contextmanager
    def _limiting(self) -> Iterator[None]:
        """The block sets the deadline of a maximum hold time. A failure releases the grant."""
        try:
            yield
            self._driver.post(self._driver.engine.grants.limit, self._hold)
            self.check()
        except BaseException:
            self._release_soon()
            raise

    def _require_done(self) -> None:
        """Raises an error if a claim has ended in a way that leaves its item in the queue."""
        self._driver.require_owner()
        if self._hold.ended_with != "queue.done":
            cause = make_error("closed",
                               "the queue item was not marked as done, because this client no "
                               "longer had a claim on it")
            raise ops.lock_lost(self._hold, cause)

    def _needs_done(self) -> bool:
        """Whether a claim's block must still remove the item when it ends normally."""
        return not self._driver.forked and self._hold.ended_with != "queue.give_back"

    def _ends_term(self, error: Optional[BaseException]) -> bool:
        """Whether an exception merely reports that this grant was lost."""
        return isinstance(error, Error) and self.error is not None \
            and error.name in ("lock_lost", "guard_failed", "session_expired")

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.path} token={self.token} held={self.held}>"


class BaseWatch:
    def __init__(self, driver: Driver, subscription: Subscription) -> None:
        driver.require_owner()
        self._driver, self._subscription = driver, subscription
        self.path, self.recursive = subscription.path, subscription.options["recursive"]
        driver.post(driver.engine.watch, subscription)

    def _accept(self, item: Item) -> Optional[Event]:
        if isinstance(item, Event):
            self._subscription.read_bytes += event_size(item)
            return item
        if item is None:
            self._driver.post(self._driver.engine.watches.resume, self._subscription)
            return None
        self._subscription.deliver(item)  # for the next reader
        raise copy_error(item)

    def close(self) -> None:
        """Stops the watch. Readers get the events that have already arrived, then `Closed`."""
        if not self._driver.forked:
            self._driver.post(self._driver.engine.watches.end, self._subscription)


class BaseClaim(BaseGrant):
    @property
    def data(self) -> bytes:
        """The item's value."""
        return ops.as_bytes(self.result["value"])

    @property
    def id(self) -> Optional[str]:
        """The ID of a tracked item, or None."""
        return ops.as_text(self.result["id"]) if "id" in self.result else None

    @property
    def attempts(self) -> int:
        """The deliveries of a tracked item, including this one. It is 0 for other items."""
        return int(self.result.get("attempts", 0))

    def _note_failure(self, error: Optional[BaseException]) -> None:
        """Makes the release record the exception, which a dead letter keeps."""
        if error:
            text = "".join(traceback.format_exception_only(type(error), error)).strip()
            self._hold.failure = text[:_FAILURE_LENGTH_MAX].encode(errors="replace")

    def _retried(self) -> Tuple[Control, Callable[[], None]]:
        """A command that ends the claim locally, after `queue.retry` has deleted its node."""
        request = Control("retried")
        request.uncancellable = True

        def command() -> None:
            self._hold.ended_with = "queue.give_back"
            self._driver.engine.grants.end(self._hold, None)
            request.finish(None)

        return request, command
