"""The leader loop without I/O, shared by the blocking client and the asyncio client."""
from __future__ import annotations

import contextlib
from typing import Any, Dict, Iterator, Optional

from . import _operations as ops
from ._base import BaseGrant, Driver, describe_failure
from ._core.grants import Block, Hold
from ._core.loops import Loop, backoff
from ._core.request import Pause
from ._core.timers import clock
from ._guards import Fence, enclosing
from ._operations import Operation
from .errors import Error, make_error

CAMPAIGN = "election.campaign"
BRIEF_TERM_S = 0.5  # a task that returns sooner is followed by a pause of up to this length


class Candidate:
    def __init__(self, driver: Driver, path: str, value: Optional[str], call: str,
                 args: Optional[Dict[str, Any]]) -> None:
        if not isinstance(args, (dict, type(None))):
            raise make_error("bad_params", f"`args` must be a dict, not {type(args).__name__}")
        self.driver, self.call, self.args = driver, call, {**(args or {}), "path": path}
        if value is not None:
            self.args["value"] = value
        self.loop = Loop(driver.engine, "leader", path)
        self.brief_terms, self.next_at = 0, 0.0

    def campaign(self) -> Operation[Optional[Hold]]:
        """Returns the next term, or None once the client is closed."""
        engine = self.driver.engine
        while True:
            try:
                if clock() < self.next_at:
                    yield Pause(self.next_at)
                self.loop.wait()
                return (yield from ops.acquire(self.call, self.args, None, opens_session=True))
            except Error as error:
                if engine.closing:
                    return None
                if not self.loop.survives(error) or not engine.options.session_ms:
                    raise
                self.next_at = clock() + self.loop.failed(self.call, str(error))

    @contextlib.contextmanager
    def serving(self, term: BaseGrant, owner: object) -> Iterator[None]:
        """Guards the body of the loop, makes `close` wait for it, and resigns after it."""
        hold, fence = term._hold, Fence(term)
        grants, block, began = self.driver.engine.grants, Block(hold, owner), clock()
        try:
            grants.blocks[block] = None
            self.loop.activate()
            yield
        finally:
            fence.remove()
            if not self.driver.forked:
                self.driver.post(grants.release, hold, hold.release_call())
                self.driver.post(grants.block_ended, block)
        is_brief = not hold.error and clock() - began < BRIEF_TERM_S
        self.brief_terms = self.brief_terms + 1 if is_brief else 0
        self.next_at = clock() + backoff(self.brief_terms, BRIEF_TERM_S) if is_brief else 0

    def task_failed(self, term: BaseGrant, error: BaseException) -> None:
        """Reports the failure and delays the next campaign, unless the term was lost first."""
        if not term.error:
            enclosing(term.client, True)  # after the loss of such a grant, every task would fail
            cause = ops.as_text(describe_failure(error))
            self.next_at = clock() + self.loop.failed("election.run", cause, error=error)
