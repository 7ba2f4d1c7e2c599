"""A session: its local deadline, and the numbering, retrying and acknowledging of its writes.

1. Every sequence number is sent until it gets a final response, or the session ends.
2. On each connection, writes are sent in the order of their sequence numbers.
3. A write gets its number when it is first sent, so one that is withdrawn earlier has no effect.
"""
from __future__ import annotations

import heapq
import math
from typing import TYPE_CHECKING, Any, Dict, List, Optional, Sequence, Tuple

from ..errors import Error
from .connection import Connection
from .request import RETRIED, RETRY_HERE, Write, cleanup_delete, is_temporary, retry_delay
from .timers import Timer, clock

if TYPE_CHECKING:
    from .engine import Engine

RETRY_S = {"busy": 10, "disk_full": 5}  # how long a write is retried after these rejections
# After this long without a rejection, a call has been waiting, and its retry period restarts.
REJECTION_GAP_S = 10
RECIPE_ERRORS = ("refused", "script_failed", "no_recipe", "no_function")
MALFORMED = ("bad_params", "bad_option", "unknown_method", "bad_path", "too_large")
# Limits for the results that no write has acknowledged. The overhead also limits their number.
ACK_SOON_BYTES, ACK_NOW_BYTES, RESULT_OVERHEAD_BYTES = 8 << 10, 1 << 20, 128
ACK_EXCEPT_MAX = 8192
# The window of unanswered writes. A longer backlog would delay renewals. Calls that may wait
# count only towards OPEN_MAX, which is twice what a server lets one session keep waiting.
WINDOW_BYTES, WRITE_OVERHEAD_BYTES, OPEN_MAX = 4 << 20, 2048, 8192


class Session:
    def __init__(self, engine: Engine, opened: Dict[str, Any]) -> None:
        self.engine = engine
        self.id: int = opened["id"]
        self.secret: bytes = opened["secret"]
        self.timeout: float = opened["timeout_ms"] / 1000
        self.until = 0.0
        self.lapsed = False
        self.expiry: Optional[Timer] = None
        self.seq = 0
        self.ack = 0  # all writes up to this number have their final response
        self.open: Dict[int, Write] = {}
        self.unsent: List[int] = []  # a heap of the open numbers to send on this connection
        self.weight = 0
        self.newest = 0  # the highest number with a final response
        self.unacked_bytes = 0
        self.ack_timer: Optional[Timer] = None

    def is_alive(self) -> bool:
        """Any thread may call this. Once it is false, a late renewal cannot make it true."""
        if clock() >= self.until:
            self.lapsed = True
        return not self.lapsed

    def has_room(self) -> bool:
        return not self.unsent and self.weight < WINDOW_BYTES and len(self.open) < OPEN_MAX

    def start(self, write: Write, connection: Connection) -> None:
        self.seq += 1
        write.session, write.seq = self.id, self.seq
        self.open[write.seq] = write
        if not write.may_wait:
            write.weight = len(write.body) + WRITE_OVERHEAD_BYTES
            self.weight += write.weight
        self._send(write, connection)

    def resend(self, connection: Connection) -> None:
        while self.unsent and self.open[self.unsent[0]].retry_at <= clock():
            self._send(self.open[heapq.heappop(self.unsent)], connection)

    def disconnected(self, connection: Connection) -> None:
        for request in connection.pending.values():
            if isinstance(request, Write):
                request.unsure = True
        self.unsent = list(self.open)

    def cancel(self, write: Write, connection: Connection) -> None:
        """Must follow each copy of a withdrawn call, since a server ignores an early one."""
        if write.method == "call" and write.seq in self.open:
            connection.upkeep("call.cancel", self.id, write.seq)

    def _send(self, write: Write, connection: Connection) -> None:
        if self.ack >= self.newest:
            self.unacked_bytes = 0
        if write.abandoned:
            body = write.numbered_with(self.ack, {"abandon": True})
        elif write.extra:
            body = write.numbered_with(self.ack, {})
        else:
            body = write.numbered(self.ack)
        connection.send(write, body)
        if write.withdrawn:
            self.cancel(write, connection)

    def answered(self, write: Write, connection: Connection, error: Optional[Error], result: Any,
                 size: int) -> None:
        if error and error.name in RETRIED:
            self._retry(write, connection, error)
            return
        if error and error.name in RECIPE_ERRORS:
            self._delete(write.nodes)
        if not write.is_filler and _may_be_unnumbered(error, result):
            self.engine.write_answered(write, result, error)
            write.become_filler()
            heapq.heappush(self.unsent, write.seq)
            return
        self._close_number(write, size)
        if error and write.abandoned and error.name == "cancelled":
            error = write.abandoned
        if not write.is_filler:
            self.engine.write_answered(write, result, error)

    def _retry(self, write: Write, connection: Connection, error: Error) -> None:
        heapq.heappush(self.unsent, write.seq)
        if error.name not in RETRY_S:
            write.unsure = True
        elif write.nodes and error.name == "disk_full" and not is_temporary(error):
            self._delete(write.nodes[1:])
            write.become_delete()
            return
        elif _should_abandon(write, error):
            write.abandoned = error
            if not write.unsure:  # otherwise only the final response shows what happened
                self.engine.finish(write, None, error)
            return
        if error.name in RETRY_HERE or not is_temporary(error):
            write.retry_at = clock() + retry_delay(error)
            self.engine.timers.at(write.retry_at, self.engine.flush)
            self.engine.log_retry(write, error, write.retry_at - clock())
        else:
            self.engine.link.drop(str(error))

    def _delete(self, nodes: Sequence[Tuple[str, int]]) -> None:
        """Gives a grant back although its release function cannot run."""
        for node in nodes:
            self.engine.backlog.add(cleanup_delete(node))

    def _close_number(self, write: Write, size: int) -> None:
        del self.open[write.seq]
        self.weight -= write.weight
        while self.ack < self.seq and self.ack + 1 not in self.open:
            self.ack += 1
        if write.seq > self.newest:
            self.newest = write.seq
        self.unacked_bytes += RESULT_OVERHEAD_BYTES + size
        if self.unacked_bytes >= ACK_NOW_BYTES:
            self._acknowledge()
        elif self.unacked_bytes >= ACK_SOON_BYTES and not self.ack_timer:
            # The next write usually makes a separate request unnecessary.
            self.ack_timer = self.engine.timers.after(0.1, self._acknowledge)

    def _acknowledge(self) -> None:
        """Lets the servers drop the results that follow a waiting call or the last write."""
        self.engine.timers.cancel(self.ack_timer)
        self.ack_timer = None
        connection = self.engine.link.ready
        if self.unacked_bytes < ACK_SOON_BYTES or self.engine.session is not self or not connection:
            return
        self.unacked_bytes = 0
        through, waiting = self.newest, [seq for seq in self.open if seq < self.newest]
        if len(waiting) > ACK_EXCEPT_MAX:
            through, waiting = waiting[ACK_EXCEPT_MAX] - 1, waiting[:ACK_EXCEPT_MAX]
        connection.upkeep("session.ack", self.id, through, waiting)


def _may_be_unnumbered(error: Optional[Error], result: Any) -> bool:
    """Whether the server may have responded without reading the sequence number."""
    if error:
        return error.name in MALFORMED and "zxid" not in error.details
    return not isinstance(result, dict) or "zxid" not in result


def _should_abandon(write: Write, error: Error) -> bool:
    now = clock()
    if now - write.last_rejected_at >= REJECTION_GAP_S:
        write.rejected_at = now
    write.last_rejected_at = now
    if write.abandoned or write.is_release \
            or write.method.startswith("user."):  # these methods lack the option
        return False
    deadline = min(write.deadline or math.inf, write.wait_until or math.inf)
    if error.details.get("persistent") or write.withdrawn or now + 0.2 >= deadline:
        return True
    is_patient = write.kind and write.kind.is_patient
    return not is_patient and now - write.rejected_at >= RETRY_S[error.name]
