"""Closing a client: it stops the work, then finishes the releases, then ends the session."""
from __future__ import annotations

import functools
import logging
from typing import TYPE_CHECKING, List, Optional

from ..errors import Error, make_error
from .grants import Block, Hold
from .request import Request
from .timers import Timer

if TYPE_CHECKING:
    from .connection import Connection
    from .engine import Engine

BLOCKS_S = 3  # for running blocks to end
CLOSE_S = 3  # for the servers to respond; the session is then left to expire


def closed_error() -> Error:
    return make_error("closed", "this client was closed")


class Shutdown:
    def __init__(self, engine: Engine) -> None:
        self.engine = engine
        self.callers: List[object] = []  # threads or tasks in `close`, whose blocks cannot end
        self.claims: List[Hold] = []  # of the interrupted workers
        self.grace: Optional[Timer] = None  # runs while blocks may still end
        self.sent_on: Optional[Connection] = None  # `session.close`

    def begin(self) -> None:
        engine = self.engine
        engine.closing, engine.wants_session = True, False
        self.grace = engine.timers.after(BLOCKS_S, self._give_up)
        engine.grants.end_all(closed_error())
        self.claims = [block.hold for block in list(engine.grants.blocks)
                       if block.hold.release == "queue.give_back" and not block.hold.ended_with]
        engine.watches.end_all(closed_error())
        for write in engine.writes():
            if write.release and write.may_wait and not write.finished:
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
            return
        if not session:
            if not engine.link.opening and not (connection and connection.leased):
                engine.stop()
        elif connection and connection is not self.sent_on and not self._is_releasing():
            self.sent_on = connection
            connection.upkeep("session.close", session.id, then=lambda _: engine.stop())

    def _running(self) -> Optional[Block]:
        return next((block for block in list(self.engine.grants.blocks)
                     if block.owner not in self.callers and not block.hold.ended_with), None)

    def _is_releasing(self) -> bool:
        """A release may show a loss, or remove a queue item, so it precedes the session's end."""
        return any(write.insistent for write in self.engine.writes())

    def _give_up(self) -> None:
        block = self._running()
        if block:
            self.engine.log(logging.WARNING, "close_timeout", path=block.hold.shown_path)
        self._hand_over()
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
