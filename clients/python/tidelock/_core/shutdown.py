"""Closing a client: it stops the work, then finishes the releases, then ends the session."""
from __future__ import annotations

import functools
import logging
from typing import TYPE_CHECKING, List, Optional, Set

from ..errors import Error, make_error
from .grants import Block, Hold
from .request import Close, Request
from .timers import Timer

if TYPE_CHECKING:
    from .connection import Connection
    from .engine import Engine

BLOCKS_S = 3  # `close` waits so long for running blocks; the session is kept until they end
RECHECK_S = 1  # nothing reports the end of a thread or task that has abandoned a mutex
CLOSE_S = 3  # for the servers to respond; the session is then left to expire


def closed_error() -> Error:
    return make_error("closed", "this client was closed")


class Shutdown:
    def __init__(self, engine: Engine) -> None:
        self.engine = engine
        self.callers: List[object] = []  # threads or tasks in `close`, whose blocks cannot end
        self.claims: List[Hold] = []  # of the interrupted workers
        self.grace: Optional[Timer] = None  # set until all blocks have ended
        self.is_overdue = False  # `close` no longer waits for them
        self.sent_on: Optional[Connection] = None  # `session.close`

    def begin(self) -> None:
        engine = self.engine
        engine.closing, engine.wants_session = True, False
        self.grace = engine.timers.after(BLOCKS_S, self._overdue)
        unused = [hold for hold in engine.grants.all() if not hold.is_used]
        engine.grants.end_all(closed_error())
        self.claims = [hold for hold in (*unused, *(b.hold for b in list(engine.grants.blocks)))
                       if hold.kind.is_claim and not hold.ended_with]
        engine.watches.end_all(closed_error())
        for write in engine.writes():
            if write.kind and write.may_wait and not write.finished:
                engine.withdraw(write, closed_error())
        self._flush_leases()
        engine.link.hurry()

    def advance(self) -> None:
        engine = self.engine
        if not engine.closing or engine.stopped:
            return
        if self.grace and not self._running():
            self._hand_over()
        session, connection = engine.session, engine.link.ready
        if self.grace:
            self._dismiss_callers({block.owner for block in self._running()})
            return
        if not session:
            if not engine.link.opening and not (connection and connection.leased):
                engine.stop()
        elif connection and connection is not self.sent_on and not self._is_releasing():
            self.sent_on = connection
            connection.upkeep("session.close", session.id, then=lambda _: engine.stop())

    def forget_mutexes(self, caller: object) -> None:
        """A caller that closes its client has finished its work under `mutex.acquire`."""
        for block in list(self.engine.grants.blocks):
            if block.owner == caller and block.is_abandoned:
                self.engine.grants.blocks.pop(block, None)

    def _running(self) -> List[Block]:
        return [block for block in list(self.engine.grants.blocks) if block.is_running()]

    def _dismiss_callers(self, owners: Set[object]) -> None:
        """A block that calls `close` cannot end before that call returns."""
        engine, is_stuck = self.engine, owners.issubset(self.callers)
        for waiter in list(engine.waiters):
            if isinstance(waiter, Close) \
                    and (self.is_overdue or is_stuck and waiter.caller in owners):
                engine.waiters.remove(waiter)
                engine.finish(waiter, None)

    def _is_releasing(self) -> bool:
        """A release may show a loss, or remove a queue item, so it precedes the session's end."""
        return any(write.insistent for write in self.engine.writes())

    def _overdue(self) -> None:
        for block in [] if self.is_overdue else self._running()[:1]:
            self.engine.log(logging.WARNING, "close_timeout", path=block.hold.shown_path)
        self.is_overdue = True
        self.grace = self.engine.timers.after(RECHECK_S, self._overdue)
        self.advance()

    def _hand_over(self) -> None:
        engine = self.engine
        engine.timers.cancel(self.grace)
        engine.timers.after(CLOSE_S, engine.stop)
        for claim in dict.fromkeys(self.claims):
            if claim.session is engine.session:
                engine.backlog.add(claim.release_call(unused=True))
        self.grace = None
        engine.flush()

    def _flush_leases(self) -> None:
        """`unwatch` releases a mirror's lease, but closing the connection could discard it."""
        def delivered(connection: Connection, _: Request) -> None:
            connection.leased = False

        ready = self.engine.link.ready
        if ready and ready.leased:
            ready.upkeep("ping", then=functools.partial(delivered, ready))
