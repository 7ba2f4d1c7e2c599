"""The grants that a session holds, and the detection of their loss."""
from __future__ import annotations

import functools
import logging
import math
from typing import TYPE_CHECKING, Any, Callable, Dict, List, Optional, Tuple

from ..errors import Error, make_error
from .connection import Connection
from .reporter import Origin
from .request import DECLARED, GrantKind, Request, Write, cleanup_call
from .session import Session
from .timers import Timer, clock

if TYPE_CHECKING:
    from .engine import Engine

# One `grant.watch` subscribes a connection to all deletions in a session. Later ones only detect a
# deletion that overtook the grant's response, so they wait, and a brief hold needs none.
CHECK_DELAY_S = 0.01
# An acquisition that took more than this share of its time limit has probably waited.
WAIT_SHARE = 0.05
OWNER_CHECK_S = 1  # nothing reports the end of a thread


def is_grant(value: Any) -> bool:
    return isinstance(value, dict) and isinstance(value.get("path"), str) \
        and isinstance(value.get("token"), int)


def kind_with_release(kind: Optional[GrantKind], value: Dict[str, Any]) -> Optional[GrantKind]:
    """The server names the release function in the result of a declared grant."""
    if kind and kind.release:
        return kind
    release = value.get("release_with")
    return (kind or DECLARED)._replace(release=release) if isinstance(release, str) else None


class Hold:
    """One acquisition. Re-entrant acquisitions of a lock have the same path and token."""

    origin: Optional[Origin] = None  # only with a telemetry hook

    def __init__(self, session: Session, value: Dict[str, Any], kind: GrantKind) -> None:
        self.session, self.value, self.kind = session, value, kind
        self.path: str = value["path"]
        self.token: int = value["token"]
        paths = value.get("paths")  # an undeclared function may use this field for something else
        self.paths: List[str] = paths if isinstance(paths, list) and self.path in paths \
            else [self.path]
        self.deadline = math.inf  # of the maximum hold time, or of a claim's lease
        self.timer: Optional[Timer] = None
        self.check: Optional[Timer] = None  # see CHECK_DELAY_S
        self.lease = 0.0  # seconds
        self.lapsed = False  # some thread has seen the deadline pass
        self.ended = False
        self.error: Optional[Error] = None  # stays None if this client ended the hold
        self.ended_with = ""  # the function that this client called to end it
        self.failure = b""  # the exception that ended a claim's block
        self.conversion: Optional[Write] = None  # a call that is about to delete the node
        self.ending: Optional[Write] = None  # a release without a response, which may show a loss
        self.is_recalled = False  # its holder was asked to hand it over
        self.blocks: List[Block] = []  # the running `with` blocks, outermost first
        self.listeners: List[Callable[[], None]] = []
        self.stop_listeners: List[Callable[[], None]] = []
        self.loss_listeners: List[Callable[[Error], object]] = []
        self.successor: Optional[Hold] = None  # after an upgrade or a downgrade
        self.is_used = False  # the application has entered its block, or has read a claim's item
        self.is_loose = False  # the application has it, and no block, mutex or loop looks after it

    @property
    def shown_path(self) -> str:
        """The path as the application sees it."""
        return self.session.engine.prefix.strip(self.path)

    def subscribe(self, listener: Callable[[], None]) -> None:
        if self.ended:
            listener()
        else:
            self.listeners.append(listener)

    def on_stop(self, listener: Callable[[], None]) -> None:
        """Calls `listener` once, when the holder is asked to stop or the hold ends."""
        if self.ended or self.is_recalled:
            listener()
        else:
            self.stop_listeners.append(listener)

    def signal_stop(self) -> None:
        listeners, self.stop_listeners = self.stop_listeners, []
        for listener in listeners:
            listener()

    def on_loss(self, listener: Callable[[Error], object]) -> None:
        if self.error:
            listener(self.error)
        else:
            self.loss_listeners.append(listener)

    def release_call(self, function: str = "", unused: bool = False) -> Write:
        args: Dict[str, Any] = {"path": self.path, "token": self.token}
        if self.paths is self.value.get("paths"):
            args["paths"] = self.paths
        if self.kind.is_claim:
            args["item"] = self.value["item"]  # saves the recipe a search
            if unused:  # the delivery costs no attempt
                args["unused"] = True
            if self.failure:
                args["error"] = self.failure
        write = cleanup_call(function or self.kind.release, args)
        write.is_release = True
        if not function:
            write.nodes = [(path, self.token) for path in self.paths]
        return write

    def deleted(self) -> Error:
        return make_error("no_node", f"the node {self.path} was deleted, so this client no longer "
                                     "holds the lock or other grant")

    def expired(self) -> Error:
        if self.lease:
            return make_error("no_node", f"the lease of the claim {self.path} has expired")
        return make_error("no_node", f"the lock {self.path} has reached its maximum hold time")

    def loss(self) -> Optional[Error]:
        """Why the hold was lost, even if only the clock shows that yet. Any thread may call it."""
        if self.ended:
            return self.error
        if self.is_overdue():
            return self.expired()
        return None if self.session.is_alive() else make_error(
            "session_expired", "the session has ended: the client could not renew it in time")

    def is_released(self) -> bool:
        """Whether its holder is known to have ended it voluntarily. Any thread may call this."""
        return self.ended and not (self.ending or self.error or self.is_recalled)

    def lift_fence(self) -> None:
        """No code of the application relies on the hold any longer. Any thread may call this."""
        self.is_loose = False
        self.session.engine.fence.grants.pop(self, None)

    def is_overdue(self) -> bool:
        """Any thread may call this. Once it is true, a late extension cannot make it false."""
        if self.deadline != math.inf and clock() >= self.deadline:
            self.lapsed = True
        return self.lapsed


class Block:
    """Application code that runs under a hold. Its owner is a thread or a task."""

    def __init__(self, hold: Hold, owner: object,
                 is_abandoned: Optional[Callable[[], bool]] = None) -> None:
        self.hold, self.owner = hold, owner
        # Only for the code after a mutex's `acquire`, whose owner may end without a release.
        self.is_abandoned = is_abandoned

    def is_running(self) -> bool:
        return not self.hold.ended_with and not (self.is_abandoned and self.is_abandoned())


class Grants:
    def __init__(self, engine: Engine) -> None:
        self.engine = engine
        self.holds: Dict[Tuple[str, int], List[Hold]] = {}
        self.subscribed: Optional[Session] = None  # on the current connection
        self.count = 0
        # Application threads add a block before they check that its hold has not ended.
        self.blocks: Dict[Block, None] = {}

    def granted(self, write: Write, value: Any) -> None:
        """Finishes an acquisition with its hold, or with None if it has not been granted."""
        engine = self.engine
        kind = kind_with_release(write.kind, value) if is_grant(value) else None
        if not kind:
            engine.finish(write, None, None if value is None else _not_a_grant(write, value))
            return
        assert engine.session
        hold = Hold(engine.session, value, kind)
        if engine.reporter:
            engine.reporter.held(hold, write)
        self.add(hold)
        now, remaining = clock(), value.get("remaining")
        if write.lease:
            has_waited, hold.lease = now - write.made_at > write.lease * WAIT_SHARE, write.lease
            self._limit(hold, (now if has_waited else write.made_at) + hold.lease)
        elif type(remaining) in (int, float):
            is_declared = "release_with" in value
            function = kind.remaining or (is_declared and write.function + "._remaining")
            if function and now - write.made_at > remaining / 1000 * WAIT_SHARE:
                self._refresh(write, hold, function, now + remaining / 1000)
                return
            self._limit(hold, write.made_at + remaining / 1000)
        engine.finish(write, hold)

    def add(self, hold: Hold) -> None:
        for path in hold.paths:
            self.holds.setdefault((path, hold.token), []).append(hold)
        self.count += 1
        self.engine.fence.grants[hold] = None
        if self.engine.link.lifeline.ready:
            self._check(hold, self.engine.link.lifeline.ready)
        if self.subscribed is hold.session:
            hold.check = self.engine.timers.after(CHECK_DELAY_S, lambda: self._check_later(hold))
        elif self.engine.link.ready:
            self._watch(hold, self.engine.link.ready)

    def end(self, hold: Hold, error: Optional[Error]) -> None:
        if hold.ended:
            return
        for path in hold.paths:
            key = path, hold.token
            self.holds[key].remove(hold)
            if not self.holds[key]:
                del self.holds[key]
        self.count -= 1
        self.engine.timers.cancel(hold.timer)
        self.engine.timers.cancel(hold.check)
        hold.error, hold.ended = error, True
        if self.engine.reporter and hold.origin:
            self.engine.reporter.ended(hold.origin)
        if error:
            self._report_loss(hold, error)
        else:
            hold.lift_fence()
        listeners, hold.listeners = hold.listeners, []
        for listener in listeners:
            listener()
        hold.signal_stop()

    def recall(self, path: str, token: int) -> None:
        for hold in list(self.holds.get((path, token), ())):
            hold.is_recalled = True
            hold.signal_stop()

    def lose(self, hold: Hold, error: Error) -> None:
        """Also corrects an end that seemed to be the holder's own."""
        if not hold.ended:
            self.end(hold, error)
        elif not hold.error:
            hold.error = error
            self._report_loss(hold, error)

    def release(self, hold: Hold, write: Write) -> None:
        """Ends a hold before the servers can grant it to another client, and only once."""
        self.engine.check_session()
        hold.lift_fence()
        if hold.is_overdue():
            self.end(hold, hold.expired())
        if not hold.ended:
            hold.ended_with, hold.ending, write.ends = write.function, write, hold
            self.end(hold, None)
            self.engine.submit(write)
            return
        if not hold.ended_with and hold.session.is_alive():
            if len(hold.paths) > 1:  # after the loss of one of several locks, the others are held
                hold.ended_with = write.function
                self.engine.submit(write)
                return
            if hold.lease and hold.lapsed:  # the servers may still have the claim
                hold.lease = 0
                self.engine.submit(hold.release_call())
        write.finish(None)

    def commit(self, hold: Hold, write: Write, rejection: Optional[Error],
               release: Optional[Write]) -> None:
        """Sends a last write and the release together. Their numbers keep them in order."""
        # The servers would accept the guard while another hold of a re-entrant lock remains.
        loss = hold.loss()
        if rejection:
            write.finish(None, rejection)
        elif not self.engine.closing and (loss or hold.ended):
            write.finish(None, make_error("guard_failed", (
                f"the lock or other grant {hold.shown_path} was "
                f"{f'lost ({loss})' if loss else 'already released'}, so nothing was written")))
        self.engine.submit(write)
        if release:
            self.release(hold, release)

    def released(self, hold: Hold, result: Any, error: Optional[Error]) -> None:
        """The outcome of a release may be the first sign of a loss."""
        value = result and result.get("value")
        if error and error.name in ("session_expired", "closed"):
            self.lose(hold, error)
        elif error and error.name == "guard_failed" or value is False \
                or isinstance(value, dict) and any(value.get(name) is False
                                                   for name in hold.kind.outcomes):
            self.lose(hold, hold.deleted())
        hold.ending = None

    def converted(self, write: Write, is_replaced: bool) -> None:
        """An upgrade, a downgrade or the retry of a claim is over, or its caller has left."""
        hold = write.replaces
        assert hold
        if is_replaced and not write.withdrawn:
            self.end(hold, None)
        elif is_replaced or hold.conversion is write and hold.ended and not hold.ended_with:
            self.lose(hold, hold.deleted())
        if hold.conversion is write and (write.finished or not write.withdrawn or not write.seq):
            hold.conversion = hold.ending = None

    def watch_owner(self, block: Block) -> None:
        """Releases a mutex whose thread or task has ended, because no other code can."""
        hold = block.hold
        if block in self.blocks and block.is_running():
            self.engine.timers.after(OWNER_CHECK_S, lambda: self.watch_owner(block))
        elif block in self.blocks and not hold.ended_with and not self.engine.closing:
            self.engine.log(logging.WARNING, "grant_abandoned", path=hold.shown_path,
                            token=hold.token, cause="its thread or task has ended: releasing it")
            self.release(hold, hold.release_call())
            self.block_ended(block)

    def block_ended(self, block: Block) -> None:
        self.blocks.pop(block, None)
        self.engine.shutdown.advance()

    def end_all(self, error: Optional[Error]) -> None:
        for hold in self.all():
            self.end(hold, error)

    def connected(self, connection: Connection) -> None:
        """Notifications are not repeated, so each connection checks every grant."""
        self.subscribed = None
        for hold in self.all():
            self._watch(hold, connection)

    def subscribe(self, path: str, token: int) -> None:
        """Makes the server report the deletions of the session's ephemeral nodes."""
        session, connection = self.engine.session, self.engine.link.ready
        if session and connection and self.subscribed is not session:
            self.subscribed = session
            connection.upkeep("grant.watch", session.id, path, token)

    def watch_all(self, lifeline: Connection) -> None:
        for hold in self.all():
            self._check(hold, lifeline)

    def node_deleted(self, path: str, token: int, by_owner: bool) -> None:
        for hold in list(self.holds.get((path, token), ())):
            if hold.conversion:
                is_own = by_owner and not hold.conversion.withdrawn
            else:  # other code of this client must not end a block or a membership unnoticed
                is_own = by_owner and not hold.blocks and not hold.kind.is_shared
            self.end(hold, None if is_own else hold.deleted())

    def all(self) -> List[Hold]:
        return list(dict.fromkeys(hold for holds in self.holds.values() for hold in holds))

    def _refresh(self, write: Write, hold: Hold, function: str, until: float) -> None:
        """`remaining` counts from the sending of a call, so after a wait it is read again."""
        def answered(_: Request) -> None:
            if not request.error and not write.finished:
                self._limit(hold, sent + request.result["value"].get("remaining", math.inf) / 1000)
                self.engine.finish(write, hold)
                return
            if not self.engine.stopped:
                self.release(hold, hold.release_call(unused=True))
            self.engine.finish(write, None, request.error)

        request = Write("call", (function, {"path": hold.path, "token": hold.token}), {})
        request.deadline, request.callback, sent = until, answered, clock()
        self.engine.submit(request)

    def _limit(self, hold: Hold, deadline: float) -> None:
        """Starts the timer for the hold's deadline, which an extension may move."""
        def check() -> None:
            if hold.is_overdue():
                self.end(hold, hold.expired())
            else:
                hold.timer = self.engine.timers.at(hold.deadline, check)

        hold.deadline = deadline
        self.engine.fence.next_loss = min(self.engine.fence.next_loss, deadline)
        if not hold.ended and deadline != math.inf:
            hold.timer = self.engine.timers.at(deadline, check)

    def _check_later(self, hold: Hold) -> None:
        if self.engine.link.ready:
            self._watch(hold, self.engine.link.ready)

    def _report_loss(self, hold: Hold, error: Error) -> None:
        self.engine.fence.next_loss = -math.inf
        self.engine.log(logging.INFO if error.name == "closed" else logging.WARNING, "grant_lost",
                        path=hold.shown_path, token=hold.token, cause=str(error))
        if self.engine.reporter and hold.origin:
            self.engine.reporter.lost(hold.origin, error)
        listeners, hold.loss_listeners = hold.loss_listeners, []
        for listener in listeners:
            listener(error)

    def _watch(self, hold: Hold, connection: Connection) -> None:
        self.subscribed = hold.session
        self._check(hold, connection)

    def _check(self, hold: Hold, connection: Connection) -> None:
        for path in hold.paths:
            connection.upkeep("grant.watch", hold.session.id, path, hold.token,
                              then=functools.partial(self._checked, hold))

    def _checked(self, hold: Hold, request: Request) -> None:
        # After an error, such as a missing permission to watch, the session's deadline applies.
        if not request.error and not request.result["held"]:
            is_own = hold.conversion and not hold.conversion.withdrawn
            self.end(hold, None if is_own else hold.deleted())


def _not_a_grant(write: Write, value: Any) -> Error:
    if not is_grant(value):
        return make_error("bad_params", f"the result of {write.function} is not a grant (a path "
                                        "and a token): use call() for other functions")
    return make_error("bad_params", (
        f"{write.function} does not declare a grant, so this client cannot release {value['path']} "
        "before its session ends: add `grant = {}` to the function's declaration, or pass "
        "release=FUNCTION_NAME"))
