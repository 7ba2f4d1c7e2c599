"""Registrations, which keep a member in a registry across lost sessions."""
from __future__ import annotations

import math
from typing import TYPE_CHECKING, Any, Dict, Generic, Optional, TypeVar

from . import _operations as ops
from ._core.codec import encode
from ._core.engine import Engine
from ._core.grants import Hold
from ._core.loops import Loop
from ._core.request import NO_GUARDS, Control, Pause, Request, Write
from ._core.timers import clock
from ._operations import Operation
from ._thread_driver import ThreadDriver
from .errors import Error, Refused, copy_error, make_error
from .values import MemberState

if TYPE_CHECKING:
    from ._loop_driver import LoopDriver

D = TypeVar("D", ThreadDriver, "LoopDriver")
POLL_S = 0.02
_ENDED = ("guard_failed", "session_expired")  # the next join makes up for such a call


class _Registrar:
    """Runs inside the engine, so it needs no thread or task."""

    def __init__(self, engine: Engine, args: Dict[str, Any]) -> None:
        self.engine, self.args = engine, args  # the application replaces `args` as a whole
        self.loop = Loop(engine, "registration", args["path"])
        self.hold: Optional[Hold] = None
        self.error: Optional[Error] = None
        self.request: Optional[Request] = None
        self.operation = self._maintain()
        self.is_stopped = False

    def resume(self) -> None:
        """Passes the last request's outcome to the operation, and starts its next request."""
        done, engine = self.request, self.engine
        if self.is_stopped or engine.closing:
            return
        request = self.request = self.operation.throw(done.error) if done and done.error \
            else self.operation.send(done and done.result)
        request.callback = self._finished
        engine.submit(request)

    def stop(self, request: Request) -> None:
        """Leaves the registry, and then finishes the request."""
        pending, self.request, self.is_stopped = self.request, None, True
        self.loop.end()
        if request.deadline is not None and request.deadline != math.inf:
            request.timer = self.engine.timers.at(request.deadline, lambda: request.finish(
                None, make_error("timeout", "the member has not left the registry yet")))
        if isinstance(pending, Write) and pending.member:  # a join may already have been applied
            pending.callback = lambda join: self._leave(join.result, request)
            if pending.finished:
                self._leave(pending.result, request)
            return
        if pending:
            self.engine.withdraw(pending)
        self._leave(self.hold, request)

    def _leave(self, hold: Optional[Hold], request: Request) -> None:
        if hold:
            leave = hold.release_call()
            leave.callback = lambda _: self.engine.finish(request, None)
            self.engine.grants.release(hold, leave)
        else:
            self.engine.finish(request, None)

    def _finished(self, _: Request) -> None:
        self.engine.timers.after(0, self.resume)

    def _maintain(self) -> Operation[None]:
        take_over = self.args["take_over"]
        while True:
            try:
                args = self.args
                hold = yield from self._join({**args, "take_over": take_over})
                self.hold, self.error, take_over = hold, None, False
                hold.lift_fence()
                yield from self._serve(hold, args)
            except Error as error:
                self.error = error
                if self.hold and not self.hold.ended:
                    self.engine.grants.release(self.hold, self.hold.release_call())
                yield Pause(clock() + self.loop.failed("registry.join", str(error)))

    def _serve(self, hold: Hold, joined_with: Dict[str, Any]) -> Operation[None]:
        args = self.args
        if args is not joined_with:
            yield from ops.member_update(hold, args["path"], args["id"], args["data"],
                                         args["state"], math.inf)
        self.loop.activate()
        if not hold.ended:
            ended = Pause(math.inf)
            hold.subscribe(lambda: self.engine.wake(ended))
            yield ended
        raise ops.loss(hold)

    def _join(self, args: Dict[str, Any]) -> Operation[Hold]:
        try:
            return (yield from ops.join(args, math.inf, opens_session=True))
        except Refused as error:
            if error.code != "taken" \
                    or error.details["value"].get("session") not in self.engine.session_ids:
                raise
        # The servers keep a session for some time after this client has given it up.
        member = {"path": args["path"], "id": args["id"]}
        old = yield from ops.query("registry.get", member, None)
        if old and old["session"] in self.engine.session_ids:
            yield from ops.call("registry.leave", {**member, "token": old["token"]}, None, "",
                                NO_GUARDS, None)
        return (yield from ops.join(args, math.inf))


class _BaseRegistration(Generic[D]):
    def __init__(self, driver: D, args: Dict[str, Any]) -> None:
        ops.check_path(args["path"])
        ops.check_member_state(args["state"])
        encode("call", ("registry.join", args))
        if not driver.engine.options.session_ms:
            raise make_error("config", "a registration needs a session: pass session=SECONDS when "
                                       "you create the client")
        self.path = driver.engine.prefix.strip(args["path"])
        self.id: str = args["id"]
        self._driver: D = driver
        self._registrar = _Registrar(driver.engine, args)
        self._require_open()
        driver.post(self._registrar.resume)

    @property
    def registered(self) -> bool:
        """Whether the member is in the registry now."""
        return self._hold() is not None

    @property
    def error(self) -> Optional[Error]:
        """The last failure, or None while the member is registered."""
        return self._registrar.error

    def _hold(self) -> Optional[Hold]:
        hold = self._registrar.hold
        return hold if hold and ops.is_held(hold) and not self._driver.forked else None

    def _require_open(self) -> None:
        if self._registrar.is_stopped or self._driver.engine.closing:
            raise make_error("closed", f"the registration of {self.id} in {self.path} or its "
                                       "client was closed")

    def _wait(self, timeout: Optional[float]) -> Operation[bool]:
        until = ops.deadline(timeout) or math.inf
        while not self.registered and clock() < until:
            self._require_open()
            error = self.error
            if error and not self._registrar.loop.survives(error) and error.name != "no_node" \
                    and getattr(error, "code", None) != "taken":
                raise copy_error(error)
            yield Pause(min(clock() + POLL_S, until))
        return self.registered

    def _update(self, data: Optional[str], state: Optional[str],
                timeout: Optional[float]) -> Operation[None]:
        self._require_open()
        ops.check_member_state(state)
        registrar, old = self._registrar, self._registrar.args
        new = {**old, "data": old["data"] if data is None else data, "state": state or old["state"]}
        encode("call", ("registry.join", new))
        registrar.args = new
        hold = self._hold()
        try:
            if hold:
                yield from ops.member_update(hold, new["path"], self.id, data, state, timeout)
        except Error as error:
            if isinstance(error, Refused) and registrar.args is new:
                registrar.args = old  # a join would be refused too
            if error.name not in _ENDED:
                raise

    def _heartbeat(self, timeout: Optional[float]) -> Operation[None]:
        self._require_open()
        hold = self._hold()
        try:
            if hold:
                yield from ops.heartbeat(hold, timeout)
        except Error as error:
            if error.name not in _ENDED:
                raise

    def _stop_request(self, timeout: Optional[float]) -> Request:
        request = Control("stop")
        request.deadline, request.uncancellable = ops.deadline(timeout), True
        return request


class Registration(_BaseRegistration[ThreadDriver]):
    """A member that joins again after every loss. It is not a grant, so it never ends a block."""

    def wait(self, timeout: Optional[float] = None) -> bool:
        """Waits until the member is registered. Raises errors that a retry is unlikely to fix."""
        return self._driver.run(self._wait(timeout))

    def update(self, *, data: Optional[str] = None, state: Optional[MemberState] = None,
               timeout: Optional[float] = None) -> None:
        """Changes the member's data or state, now if it is registered, and for later joins."""
        self._driver.run(self._update(data, state, timeout))

    def heartbeat(self, *, timeout: Optional[float] = None) -> None:
        """Reports that the member is healthy. It does nothing while the member is absent."""
        self._driver.run(self._heartbeat(timeout))

    def close(self, *, timeout: Optional[float] = None) -> None:
        """Leaves the registry. After a `Timeout`, that continues in the background."""
        if not self._driver.forked:
            request = self._stop_request(timeout)
            self._driver.perform(request, self._registrar.stop, request)

    def __enter__(self) -> Registration:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncRegistration(_BaseRegistration["LoopDriver"]):
    """The `Registration` of an `AsyncClient`."""

    async def wait(self, timeout: Optional[float] = None) -> bool:
        """Waits until the member is registered. Raises errors that a retry is unlikely to fix."""
        return await self._driver.run(self._wait(timeout))

    async def update(self, *, data: Optional[str] = None, state: Optional[MemberState] = None,
                     timeout: Optional[float] = None) -> None:
        """Changes the member's data or state, now if it is registered, and for later joins."""
        await self._driver.run(self._update(data, state, timeout))

    async def heartbeat(self, *, timeout: Optional[float] = None) -> None:
        """Reports that the member is healthy. It does nothing while the member is absent."""
        await self._driver.run(self._heartbeat(timeout))

    async def close(self, *, timeout: Optional[float] = None) -> None:
        """Leaves the registry. After a `Timeout`, that continues in the background."""
        if not self._driver.forked:
            request = self._stop_request(timeout)
            await self._driver.start(request, self._registrar.stop, request)
            if request.error:
                raise request.error

    async def __aenter__(self) -> AsyncRegistration:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
