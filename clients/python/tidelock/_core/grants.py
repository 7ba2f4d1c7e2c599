"""The grants that a session holds, and the detection of their loss."""
from __future__ import annotations

import functools
import math
from typing import TYPE_CHECKING, Any, Callable, Dict, List, Optional, Tuple

from ..errors import Error, make_error
from .connection import Connection
from .request import Request, Write, cleanup_call
from .session import Session
from .timers import clock

if TYPE_CHECKING:
    from .engine import Engine

# One `grant.watch` subscribes a connection to all deletions in a session. Later ones only detect a
# deletion that overtook the grant's response, so they wait, and a brief hold needs none.
CHECK_DELAY_S = 0.01


class Hold:
    """One acquisition. Re-entrant acquisitions of a lock have the same path and token."""

    def __init__(self, session: Session, value: Dict[str, Any], release: str) -> None:
        self.session, self.value, self.release = session, value, release
        self.path: str = value["path"]
        self.token: int = value["token"]
        # All its nodes. Only `lock.acquire_all` returns more than one.
        self.paths: List[str] = release == "lock.release" and value.get("paths") or [self.path]
        self.deadline = math.inf  # of the maximum hold time
        self.ended = False
        self.error: Optional[Error] = None  # stays None if this client ended the hold
        self.ended_with = ""  # the function that this client called to end it
        self.failure = b""  # the exception that ended a claim's block
        self.converting = False  # an upgrade or downgrade is about to delete the node
        self.listeners: List[Callable[[], None]] = []
        self.watch = 0  # the number of its watch on a server without `grant.watch`

    def subscribe(self, listener: Callable[[], None]) -> None:
        if self.ended:
            listener()
        else:
            self.listeners.append(listener)

    def release_call(self, function: str = "", unused: bool = False) -> Write:
        args: Dict[str, Any] = {"path": self.path, "token": self.token}
        if len(self.paths) > 1:
            args["paths"] = self.paths
        if self.release == "queue.give_back":
            args["item"] = self.value["item"]  # saves the recipe a search
            if unused:  # the application never saw the claim, so it costs no attempt
                args["unused"] = True
            if self.failure:
                args["error"] = self.failure
        return cleanup_call(function or self.release, args)

    def deleted(self) -> Error:
        return make_error("no_node", f"the node {self.path} was deleted, so this client no longer "
                                     "holds the lock or other grant")

    def expired(self) -> Error:
        return make_error("no_node", f"the lock {self.path} has reached its maximum hold time")

    def is_overdue(self) -> bool:
        return self.deadline != math.inf and clock() >= self.deadline


class Grants:
    def __init__(self, engine: Engine) -> None:
        self.engine = engine
        self.holds: Dict[Tuple[str, int], List[Hold]] = {}
        self.watched: Dict[int, Hold] = {}
        self.subscribed: Optional[Session] = None  # on the current connection
        self.unchecked: List[Hold] = []

    def add(self, hold: Hold) -> None:
        for path in hold.paths:
            self.holds.setdefault((path, hold.token), []).append(hold)
        if self.subscribed is hold.session:
            if not self.unchecked:
                self.engine.timers.after(CHECK_DELAY_S, self._check_later)
            self.unchecked.append(hold)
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
        if self.watched.pop(hold.watch, None) and self.engine.link.ready:
            self.engine.link.ready.upkeep("unwatch", hold.watch)
        hold.error, hold.ended = error, True
        listeners, hold.listeners = hold.listeners, []
        for listener in listeners:
            listener()

    def limit(self, hold: Hold) -> None:
        """Starts the timer for the hold's deadline."""
        timer = self.engine.timers.at(hold.deadline, lambda: self.end(hold, hold.expired()))
        hold.subscribe(lambda: self.engine.timers.cancel(timer))

    def release(self, hold: Hold, write: Write) -> None:
        """Like `Engine.release`. After the loss of one of several locks, the others are held."""
        if hold.is_overdue():
            self.end(hold, hold.expired())
        if hold.ended and len(hold.paths) > 1 and not hold.ended_with and hold.session.is_alive():
            hold.ended_with = write.function
            self.engine.submit(write)
        else:
            self.engine.release(hold, write)

    def end_all(self, error: Optional[Error]) -> None:
        for hold in self._all():
            self.end(hold, error)

    def connected(self, connection: Connection) -> None:
        """Notifications are not repeated, so each connection checks every grant."""
        self.watched.clear()
        self.subscribed, self.unchecked = None, []
        for hold in self._all():
            self._watch(hold, connection)

    def node_deleted(self, path: str, token: int, by_owner: bool) -> None:
        for hold in list(self.holds.get((path, token), ())):
            self.end(hold, None if by_owner else hold.deleted())

    def event(self, number: int, kind: str) -> None:
        if kind == "deleted" and number in self.watched:
            self._vanished(self.watched[number])

    def lagged(self, number: int, connection: Connection) -> None:
        if number in self.watched:
            self._watch(self.watched.pop(number), connection)

    def _all(self) -> List[Hold]:
        return list(dict.fromkeys(hold for holds in self.holds.values() for hold in holds))

    def _check_later(self) -> None:
        holds, self.unchecked = self.unchecked, []
        for hold in holds:
            if not hold.ended and self.engine.link.ready:
                self._watch(hold, self.engine.link.ready)

    def _watch(self, hold: Hold, connection: Connection) -> None:
        checked = functools.partial(self._checked, hold)
        if "grant_watch" in connection.features:
            self.subscribed = hold.session
            for path in hold.paths:
                connection.upkeep("grant.watch", hold.session.id, path, hold.token, then=checked)
        else:
            hold.watch = self.engine.watches.next_number()
            self.watched[hold.watch] = hold
            connection.upkeep("watch", hold.path, hold.watch, then=checked)

    def _checked(self, hold: Hold, request: Request) -> None:
        if request.error:  # such as a missing permission to watch; the session's deadline applies
            return
        if request.method == "grant.watch":
            exists = request.result["held"]
        else:
            exists = (request.result.get("stat") or {}).get("czxid") == hold.token
        if not exists:
            self._vanished(hold)

    def _vanished(self, hold: Hold) -> None:
        self.end(hold, None if hold.converting else hold.deleted())
