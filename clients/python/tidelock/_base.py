"""The parts of the public classes that are the same with and without asyncio."""
from __future__ import annotations

import inspect
import logging
import traceback
from typing import TYPE_CHECKING, Any, Dict, List, Optional, Sequence, Tuple, TypeVar, Union

from . import _guards
from . import _operations as ops
from ._access import Access, Credentials, File, Servers, process_name
from ._core.engine import Engine
from ._core.grants import Block, Hold
from ._core.loops import Loop
from ._core.prefix import NO_PREFIX, Prefix
from ._core.reporter import Reporter
from ._core.request import Guards, Request, Write
from ._core.timers import clock
from ._core.watches import Item, Subscription, event_size
from ._guards import IMPLICIT, Fence, Guard
from ._log import log_later
from ._thread_driver import ThreadDriver
from .errors import Error, copy_error, make_error
from .telemetry import TelemetryHook
from .values import Event, State, Status

if TYPE_CHECKING:
    from ._loop_driver import LoopDriver

C = TypeVar("C", bound="BaseClient")
Driver = Union[ThreadDriver, "LoopDriver"]
Operations = Sequence[Sequence[Any]]

_FAILURE_LENGTH_MAX = 1024  # the queue keeps no more


def describe_failure(error: BaseException) -> bytes:
    """The text that a dead letter keeps."""
    text = "".join(traceback.format_exception_only(type(error), error)).strip()
    return text[:_FAILURE_LENGTH_MAX].encode(errors="replace")


class BaseClient:
    # A guarded view shares the client's `__dict__`, and has its own slot.
    __slots__ = "_bound", "__dict__", "__weakref__"
    _bound: Optional[BaseGrant]
    _driver: Optional[Driver]

    def __init__(self, servers: Servers, access: File, cluster: str, session: Optional[float],
                 timeout: float, request_timeout: Optional[float], reopen_session: bool,
                 name: str, ignore_distance: bool, lazy: bool, prefix: str,
                 credentials: Credentials, telemetry: Optional[TelemetryHook],
                 lease: Optional[float]) -> None:
        self._options = ops.client_options(session, reopen_session, timeout, request_timeout, lease)
        self._bound = None
        self._bare = Guards(outer=_guards.outer_locks(), is_write=True, is_bare=True)
        self._given = servers, access, credentials
        self._lazy, self._access = lazy, Access(*self._given)
        self._prefix, self._telemetry = Prefix(prefix), telemetry
        self._full, self._checked = self._prefix.add, self._prefix.checked
        self._cluster, self._name, self._ignore_distance = cluster, name, ignore_distance
        if not isinstance(cluster or "", str):
            raise make_error("config", "the option `cluster` must be a str")
        if telemetry is not None and (not callable(telemetry) or inspect.isclass(telemetry)
                                      or inspect.iscoroutinefunction(telemetry)):
            raise make_error("config", "the option `telemetry` must be a plain function of one "
                                       "event, or an object such as OpenTelemetry()")

    def full_path(self, path: str) -> str:
        """Returns a path with the client's prefix, for `call`, `query` and `acquire`."""
        return self._full(path)

    def _view(self: C, grant: BaseGrant) -> C:
        view = object.__new__(type(self))
        view.__dict__, view._bound = self.__dict__, grant
        return view

    def _root(self: C) -> C:
        return self._bound.client if self._bound else self  # type: ignore[return-value]

    def _guard(self, guard: Guard = IMPLICIT) -> Guards:
        return _guards.of_write(self, guard)

    def _holding(self, guard: Guard = IMPLICIT) -> Guards:
        return _guards.of_acquisition(self, guard)

    def _waiting(self, function: str, args: Any, wait: Optional[float], guard: Guard = IMPLICIT,
                 release: str = "") -> ops.Operation[Hold]:
        """The operation starts in the thread or task that waits for it."""
        return (yield from ops.acquire(function, args, wait, release, guard=self._holding(guard)))

    def _trying(self, function: str, args: Any, timeout: Optional[float], release: str = "",
                guard: Guard = IMPLICIT) -> ops.Operation[Optional[Hold]]:
        return ops.try_acquire(function, args, timeout, release, self._holding(guard))

    def _read_request(self, method: str, args: Sequence[Any], options: Dict[str, Any],
                      timeout: Optional[float]) -> Request:
        args = self._prefix.arguments(method, args, options)
        return ops.read_request(method, args, options, ops.deadline(timeout))

    def _write_request(self, method: str, args: Sequence[Any], options: Dict[str, Any],
                       guard: Guard, timeout: Optional[float]) -> Write:
        args = self._prefix.arguments(method, args, options)
        return ops.write_request(method, args, options, self._guard(guard), timeout)

    def _check_release(self, grant: object) -> None:
        if not isinstance(grant, BaseGrant) or grant.client is not self._root():
            raise make_error("bad_params", "`release` must be a grant of this client, not "
                                           f"{grant!r:.60}")
        if grant._hold.kind.is_claim:
            raise make_error("bad_params", "releasing a claim would give its item back: write "
                                           "first, and then call done()")
        grant._driver.require_owner()

    def _last_write(self, operations: Operations, grant: BaseGrant, guard: Guard,
                    timeout: Optional[float]) -> Tuple[Write, Optional[Error]]:
        """Also returns why the write cannot be sent, because the grant is released even then."""
        own = [(path, grant.token) for path in grant._hold.paths]
        try:
            guards = self._guard(guard)
            nodes = list(dict.fromkeys([*own, *guards.nodes]))
            guards = guards._replace(nodes=nodes, is_bare=False)
            args = self._prefix.arguments("multi", (operations,), {})
            return ops.write_request("multi", args, {}, guards, timeout), None
        except Error as error:
            return ops.write_request("multi", ([],), {}, Guards(own), None), error

    def _results(self, transaction: Write) -> List[Dict[str, Any]]:
        if transaction.error:
            raise transaction.error
        results: List[Dict[str, Any]] = self._prefix.result("multi", transaction.result)["results"]
        return results

    def _new_engine(self) -> Engine:
        if self._lazy:  # the environment may have been set after the import
            self._access = Access(*self._given)
        engine = Engine(self._options, self._access.servers(), self._cluster,
                        process_name(self._name), self._prefix,
                        None if self._telemetry is None else Reporter(self._telemetry))
        engine.link.nearest.is_enabled &= not self._ignore_distance
        return engine

    def _own_engine(self) -> Optional[Engine]:
        raise NotImplementedError

    @property
    def state(self) -> State:
        """The current state. A client that only the parent process can use is `State.CLOSED`."""
        engine = self._own_engine()
        return engine.state if engine else State.CLOSED

    @property
    def session_id(self) -> Optional[int]:
        """The ID of the current session, or None if there is none."""
        engine = self._own_engine()
        session = engine.session if engine else None
        return session.id if session and session.is_alive() else None

    def status(self) -> Status:
        """Returns the client's view of itself, for health checks. It sends no request."""
        engine = self._own_engine()
        if not engine or engine.closing:
            return Status("closed", "", 0, 0.0, 0, "", [])
        connection, session = engine.link.ready, engine.session
        remaining = session.until - clock() if session and session.is_alive() else 0.0
        is_expired = engine.state is State.EXPIRED or session and not remaining
        return Status(
            "expired" if is_expired else "connected" if engine.state is State.CONNECTED
            else "connecting",
            connection.address if connection else "", session.id if session and remaining else 0,
            remaining, engine.grants.count if remaining else 0,
            "" if connection else engine.link.trouble, [loop.status for loop in list(engine.loops)])

    def __repr__(self) -> str:
        if not self._driver or self._driver.forked:  # `state` could start to connect
            return f"<{type(self).__name__} not connected>"
        return f"<{type(self).__name__} {self.state.value}, session {self.session_id}>"


class BaseRecipe:
    def __init__(self, client: BaseClient, path: str) -> None:
        self.path, self._full_path, self._guard = path, client.full_path(path), client._guard


class BaseGrant:
    client: BaseClient
    _driver: Driver
    _hold: Hold
    _keeps = False  # a mutex has further acquisitions, so the end of a block releases nothing
    _reentries = 0  # of a mutex, whose acquisitions share one grant

    @property
    def path(self) -> str:
        """The path of the grant's node."""
        return self._hold.shown_path

    @property
    def paths(self) -> List[str]:
        """All nodes of the grant, such as those of `lock_all`. Most grants have only `path`."""
        return [self._driver.engine.prefix.strip(path) for path in self._hold.paths]

    @property
    def token(self) -> int:
        """The fencing token, which is higher than the token of every earlier holder."""
        return self._hold.token

    @property
    def result(self) -> Dict[str, Any]:
        """The complete result of the recipe function that returned the grant."""
        self._hold.is_used = True
        return self._hold.value

    @property
    def held(self) -> bool:
        """False once the grant is released or lost, or the session's local deadline has passed."""
        return not self._driver.forked and ops.is_held(self._hold)

    @property
    def error(self) -> Optional[Error]:
        """Why the grant was lost. It is None while the grant is held, and after a release."""
        if self._driver.forked:
            return make_error("forked", "after fork(), only the parent process holds this lock")
        return self._hold.loss()

    def check(self) -> None:
        """Raises `LockLost` unless the grant is held."""
        if not self.held:
            raise ops.lock_lost(self._hold, self.error or ops.loss(self._hold))

    def _enter(self, block: Block) -> Fence:
        """Registers the block first, so that a concurrent `close` is noticed by one side."""
        hold = self._hold
        try:
            hold.blocks.append(block)
            self._driver.engine.grants.blocks[block] = None
            self.check()
            if hold.blocks[0].owner != block.owner:
                raise make_error("lock_lost", f"{self.path} is in use by the block of another "
                                 "thread or task, and a grant serves only one: share "
                                 "client.mutex(path) instead")
        except BaseException:
            if self.error and len(hold.blocks) == 1:  # the other locks of `lock_all` are held
                self._release_soon()
            self._exited(block)
            raise
        hold.is_used = True
        return Fence(self)

    def _exited(self, block: Block) -> None:
        self._hold.blocks.remove(block)
        engine = self._driver.engine
        engine.grants.blocks.pop(block, None)
        if engine.closing and not self._driver.forked:
            self._driver.post(engine.shutdown.advance)

    def _is_nested(self, block: Block) -> bool:
        """Only the outermost block releases the grant."""
        return self._keeps or self._hold.blocks[0] is not block

    def _loss(self) -> Optional[Error]:
        error = None if self._driver.forked else self.error
        return error and ops.lock_lost(self._hold, error)

    def _release_call(self, timeout: Optional[float], function: str, unused: bool) -> Write:
        write = self._hold.release_call(function, unused)
        write.deadline = ops.deadline(timeout)
        _guards.lift(self._hold)
        return write

    def _last_release(self, timeout: Optional[float]) -> Optional[Write]:
        """The release of a commit. It lifts no guard, so the block's later writes fail."""
        if self._reentries:
            return None
        write = self._hold.release_call()
        write.deadline = ops.deadline(timeout)
        return write

    def _release_soon(self, function: str = "", unused: bool = False) -> None:
        if not self._driver.forked:
            _guards.lift(self._hold)
            self._hold.is_loose = False
            self._driver.post(self._driver.engine.grants.release, self._hold,
                              self._hold.release_call(function, unused))

    def _require_done(self) -> None:
        """Raises an error if a claim has ended in a way that leaves its item in the queue."""
        self._driver.require_owner()
        if self._hold.ended_with != "queue.done":
            cause = make_error("released",
                               "the queue item was not marked as done, because this client no "
                               "longer had a claim on it")
            raise ops.lock_lost(self._hold, cause)

    def _needs_done(self) -> bool:
        """Whether a claim's block must still remove the item when it ends normally."""
        return not self._driver.forked and self._hold.ended_with != "queue.give_back"

    def _ends_term(self, error: Optional[BaseException]) -> bool:
        """Whether a leader loop ignores the exception. Work fails in many ways after a loss."""
        if not isinstance(error, Exception) or self.error is None or self._driver.forked:
            return False
        if not isinstance(error, Error):
            self._driver.engine.log(logging.WARNING, "retrying", operation="election.campaign",
                                    path=self.path.rpartition("/")[0], cause=repr(error),
                                    delay_ms=0)
        return True

    def __del__(self) -> None:
        """It keeps the grant, because a program may mean to hold it until it exits."""
        if hasattr(self, "_hold") and self._hold.is_loose and self.held:
            log_later(lambda log: log(), logging.WARNING, "grant_abandoned", {
                "server": self._driver.engine.link.address, "path": self.path, "token": self.token,
                "cause": "it was discarded without a release, and is held until the client closes"})

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.path} token={self.token} held={self.held}>"


class BaseWatch:
    def __init__(self, driver: Driver, subscription: Subscription, followed: Optional[str]) -> None:
        driver.require_owner()
        if followed is not None:
            subscription.loop = Loop(driver.engine, "follower", followed)
        self._driver, self._subscription = driver, subscription
        self._prefix = driver.engine.prefix if followed is None else NO_PREFIX
        self.path = self._prefix.strip(subscription.path)
        self.recursive = subscription.options["recursive"]
        driver.post(driver.engine.watch, subscription)

    def _accept(self, item: Item) -> Optional[Event]:
        if isinstance(item, Event):
            self._subscription.read_bytes += event_size(item)
            return item._replace(path=self._prefix.strip(item.path)) if self._prefix.root else item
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
            self._hold.failure = describe_failure(error)

    def _take(self) -> bytes:
        """Removes the item in the background."""
        self._release_soon("queue.done")
        return self.data
