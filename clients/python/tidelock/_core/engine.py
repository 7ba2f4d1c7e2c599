"""The state of a client, which outlives its connections and its sessions.

1. Every submitted request finishes exactly once.
2. A write belongs to one session and is never repeated in another.
3. What a call acquires after its caller has left is given back, unless a later call has it too.
"""
from __future__ import annotations

import collections
import logging
import math
from typing import Any, Callable, Deque, Dict, List, NamedTuple, Optional

from ..errors import Error, copy_error, make_error
from ..values import State
from .backlog import Backlog
from .codec import named_stat
from .connection import Connection
from .fence import ClientFence
from .grants import Grants, Hold, is_grant, kind_with_release
from .link import Link
from .loops import TRANSIENT, Loop
from .prefix import NO_PREFIX, Prefix
from .reporter import Reporter
from .request import (RETRY_HERE, Batch, Control, Pause, Request, Write, is_temporary,
                      retry_delay)
from .session import Session
from .shutdown import Shutdown, closed_error
from .timers import Timers, clock
from .watches import Subscription, Watches

READS_MAX = 256  # in flight; more would delay the responses to renewals
SESSIONS_REMEMBERED = 64


class Options(NamedTuple):
    session_ms: int  # 0: the client has no session
    reopen_session: bool
    timeout: float
    request_timeout: Optional[float]
    lease_ms: int = 0  # 0: the session cannot become a lease


class Engine:
    def __init__(self, options: Options, servers: List[str], cluster: str, name: str,
                 prefix: Prefix = NO_PREFIX, reporter: Optional[Reporter] = None) -> None:
        self.options, self.prefix, self.reporter = options, prefix, reporter
        self.timers = Timers()
        self.link = Link(self, servers, cluster, name)
        if reporter:
            reporter.server = lambda: self.link.address
        self.watches = Watches(self)
        self.grants = Grants(self)
        self.fence = ClientFence(self)
        self.backlog = Backlog()
        self.reads: Deque[Request] = collections.deque()
        self.session: Optional[Session] = None
        self.wants_session = options.session_ms > 0
        self.expired: Optional[Error] = None
        # An application that only reads must also learn of an expiry, so one read fails with it.
        self.expiry_reported = True
        self.state = State.SUSPENDED
        self.listeners: Dict[Callable[[State], None], None] = {}
        self.waiters: List[Request] = []  # for a connection with a session, or for the close
        self.pauses: Dict[Request, None] = {}
        self.loops: Dict[Loop, None] = {}
        self.session_ids: Deque[int] = collections.deque(maxlen=SESSIONS_REMEMBERED)
        # The memberships of abandoned joins, by their node, while later joins are in flight.
        self.orphans: Dict[str, Hold] = {}
        self.emit: Callable[..., None] = lambda *_: None  # set by the driver
        self.shutdown = Shutdown(self)
        self.closing = False
        self.stopped = False

    # --- called by the driver ---

    def receive(self, connection: Connection, data: bytes) -> None:
        self.check_session()
        link, lifeline = self.link, self.link.lifeline
        if connection is not link.connection and connection is not lifeline.connection:
            return
        connection.heard = clock()
        connection.received += len(data)
        unpacker, pending = connection.unpacker, connection.pending
        try:
            unpacker.feed(data)
            for message in unpacker:
                start, connection.consumed = connection.consumed, unpacker.tell()
                if message[0] != 1:
                    self._notification(connection, message[1], message[2])
                    continue
                result = message[3]
                if type(result) is dict and type(result.get("stat")) is list:
                    result["stat"] = named_stat(result["stat"])
                if message[2] or type(pending[message[1]]) is not Request:
                    self._response(connection, message, connection.consumed - start)
                else:  # the most frequent case: a successful read
                    read = pending.pop(message[1])
                    connection.reads -= 1
                    if read.offset > connection.delivered:
                        connection.delivered = read.offset
                    if read.timer:
                        self.timers.cancel(read.timer)
                    read.finish(result)
                if connection is not link.connection and connection is not lifeline.connection:
                    break
        except (ValueError, TypeError, LookupError, AttributeError) as cause:
            self.link.drop(f"the server sent an invalid message ({type(cause).__name__})")
        self.flush()

    def poll(self) -> None:
        self.check_session()
        self.timers.run()
        self.flush()

    # --- called for the application ---

    def submit(self, request: Request) -> None:
        if request.finished:
            return
        if self.prefix.root:
            request.prefix = self.prefix
        # A read needs no look at the clock here: the session is checked before the next I/O.
        is_read, session = type(request) is Request, self.session
        if self.closing or not session or not (is_read or session.is_alive()):
            error = self._obstacle(request)
            if error:
                request.finish(None, error)
                return
        # This follows the look at the clock, which may have ended the session.
        if (self.fence.grants or self.fence.lost_nodes) and isinstance(request, Write) \
                and request.guards.is_bare and (error := self.fence.admit(request)):
            request.finish(None, error)
            return
        if isinstance(request, Pause):
            self.pauses[request] = None
            request.timer = self.timers.at(request.deadline or 0, lambda: self.wake(request))
            return
        if request.deadline is None:
            limit = self.options.request_timeout
            if limit is None and self.session:
                request.deadline = math.inf
            else:
                request.deadline = clock() + (self.options.timeout if limit is None else limit)
        if request.deadline != math.inf:
            self._start_timer(request, request.deadline)
        connection = self.link.ready
        if is_read and connection and not self.reads and self.session \
                and connection.reads < READS_MAX:  # nothing else can have become sendable
            connection.reads += 1
            connection.send(request, request.body)
            return
        if isinstance(request, Write):
            self._add_write(request)
        elif isinstance(request, Control):
            self.fence.lost_nodes.clear()
            self.waiters.append(request)
            self._report()
        elif isinstance(request, Batch):
            self._add_parts(request)
        else:
            self.reads.append(request)
        if self.link.ready:
            self.flush()
        else:
            self.link.dial()
            if request.timer:
                self.link.hurry()

    def withdraw(self, request: Request, error: Optional[Error] = None) -> None:
        """The caller has stopped waiting and will not use the result, even if it has arrived."""
        error = error or make_error("cancelled", "the call was cancelled")
        if isinstance(request, Write) and not request.insistent and not request.withdrawn:
            request.withdrawn = True
            if request.finished and not request.error:
                self._undo(request, request.result)
            elif request.seq and not request.finished:
                error.maybe_done = True
                if self.session and self.link.ready:
                    self.session.cancel(request, self.link.ready)
            if request.replaces:
                self.grants.converted(request, False)
        self.pauses.pop(request, None)
        self.finish(request, None, error)
        self.flush()

    def withdraw_unfinished(self, request: Request) -> None:
        """Cancels a call whose caller is still waiting, unless its result came first."""
        if not request.finished:
            self.withdraw(request)

    def watch(self, watch: Subscription) -> None:
        if self.closing:
            self.watches.end(watch, closed_error())
        else:
            self.watches.add(watch)
            self.link.dial()

    def close(self, request: Request) -> None:
        self.check_session()
        if not self.closing:
            self.shutdown.begin()
            self._fail_waiters(closed_error())
        if self.stopped:
            request.finish(None)
        else:
            self.waiters.append(request)
            self.shutdown.advance()

    def stop(self, error: Optional[Error] = None) -> None:
        """Ends everything at once, without contacting a server."""
        if self.stopped:
            return
        self.stopped = self.closing = True
        self.link.drop("the client was closed")
        self.grants.end_all(error or closed_error())
        self._fail_writes(error or closed_error())
        self.session = None
        self.timers.heap.clear()
        self._report()
        self.fail_all(error or closed_error())

    # --- called by the other parts ---

    def log(self, level: int, event: str, error: Optional[BaseException] = None,
            **fields: Any) -> None:
        self.emit(level, event, {"server": self.link.address, **fields}, error)

    def log_retry(self, request: Request, error: Error, pause: float) -> None:
        operation, path = request.subject()
        self.log(logging.DEBUG, "retrying", operation=operation, path=path or "", cause=str(error),
                 delay_ms=round(pause * 1000))

    def writes(self) -> List[Write]:
        """The writes that have no final response yet."""
        parked = (write for writes in self.backlog.parked.values() for write in writes)
        unsent = (w for w in (*parked, *self.backlog.queue) if not w.finished or w.insistent)
        return [*unsent, *(self.session.open.values() if self.session else ())]

    def is_urgent(self) -> bool:
        """Whether a call with a time limit is waiting for a server."""
        return self.closing or any(request.timer and not request.finished
                                   for request in (*self.reads, *self.waiters, *self.writes()))

    def finish(self, request: Request, result: Any, error: Optional[Error] = None) -> None:
        if request.timer:
            self.timers.cancel(request.timer)
        if self.backlog.admitted and isinstance(request, Write):
            self.backlog.finished(request)
        request.finish(result, error)

    def wake(self, pause: Request, error: Optional[Error] = None) -> None:
        self.pauses.pop(pause, None)
        self.finish(pause, None, error)

    def flush(self) -> None:
        """Sends the requests for which the connection has room."""
        connection, session = self.link.ready, self.session
        if not connection:
            return
        if self.orphans:
            self._remove_orphans()
        if session:
            if session.unsent:
                session.resend(connection)
            queue = self.backlog.queue
            while queue and session.has_room():
                write = queue[0]
                guards = write.guards
                if (guards.fence or guards.holding or guards.outer) and not write.finished \
                        and not self.fence.prepare(write):
                    break
                queue.popleft()
                if not write.finished or write.insistent:
                    session.start(write, connection)
        elif self.wants_session:
            self.link.open_session()
        while self.reads and connection.reads < READS_MAX:
            read = self.reads.popleft()
            if not read.finished:
                connection.reads += 1
                connection.send(read, read.body)
        if self.closing:
            self.shutdown.advance()

    def needs_connection(self) -> bool:
        return bool(self.session or self.wants_session or self.watches.all or self.reads
                    or self.waiters or not self.options.session_ms)

    def connected(self, connection: Connection) -> None:
        self.grants.connected(connection)
        self.watches.connected()
        self.flush()
        self._report()

    def disconnected(self, connection: Connection) -> None:
        self.watches.disconnected()
        if self.session:
            self.session.disconnected(connection)
        unanswered = [request for request in connection.pending.values()
                      if not request.upkeep and not isinstance(request, Write)]
        self.reads = collections.deque(r for r in (*unanswered, *self.reads) if not r.finished)
        self.backlog.prune()
        self._report()
        self.shutdown.advance()

    def session_opened(self, request: Request, sent: float) -> None:
        if request.error:
            self.wants_session = False
            self.expired = self.expired or request.error
            self._fail_writes(request.error)
            self._fail_waiters(request.error)
        else:
            self.session, self.expired = Session(self, request.result), None
            self.expiry_reported = True
            self.session_ids.append(self.session.id)
            self.log(logging.INFO, "session_opened", session=self.session.id)
            self.extend_session(sent)
            self._report()
        self.shutdown.advance()

    def extend_session(self, sent: float) -> None:
        """Moves the local deadline to one timeout after the renewal was sent."""
        session = self.session
        assert session
        session.until = max(session.until, sent + session.timeout)
        self.timers.cancel(session.expiry)
        session.expiry = self.timers.at(session.until, self.check_session)

    def check_session(self) -> None:
        """Leaves the session to expire on the servers: closing it would skip the lock delay."""
        session = self.session
        if session and not session.is_alive():
            why = "the process was paused or blocked" if self.link.ready else self.link.trouble
            self.end_session(f"the client could not renew the session in time ({why})")

    def end_session(self, cause: str) -> None:
        session = self.session
        if not session:
            return
        session.lapsed = True
        if self.closing and not self.shutdown.grace:
            self.stop()
            return
        self.timers.cancel(session.expiry)
        self.expired = error = self._expiry(cause)
        self.log(logging.WARNING, "session_expired", session=session.id, cause=str(error))
        self.link.lifeline.reset()
        self.wants_session = self.options.reopen_session and not self.closing
        self.expiry_reported = bool(self.wants_session or self.listeners or session.open)
        self.fence.session_ended()
        self.grants.end_all(error)
        self._fail_writes(error)
        self.session = None
        self._report()
        self._limit_reads(error)

    def write_answered(self, write: Write, result: Any, error: Optional[Error]) -> None:
        if write.ends:
            self.grants.released(write.ends, result, error)
        if write.replaces:
            value = None if error else result["value"]
            outcome = write.replaces.kind.outcomes[0]
            self.grants.converted(write, bool(value and value.get(outcome, True)))
        if error:
            if self.closing and error.name in ("cancelled", "session_expired"):
                error = closed_error()
            self.finish(write, None, error)
        elif write.finished or write.wants_hold and self.closing:
            self._undo(write, result)
            self.finish(write, None, closed_error())
        else:
            self.orphans.pop(write.member, None)
            if write.changes:
                self.fence.applied(write, result)
            if write.wants_hold:
                self.grants.granted(write, result["value"])
            else:
                self.finish(write, result)

    def fail_all(self, error: Error) -> None:
        """Fails everything that waits for a connection that cannot be made, except the loops."""
        spares_loops = error.name in TRANSIENT and self.link.was_ready
        self.wants_session = False
        self.watches.end_all(error, spares_loops)
        self._fail_writes(error)
        reads, self.reads = self.reads, collections.deque()
        for read in reads:
            self.finish(read, None, copy_error(error))
        self._fail_waiters(error)

    # --- requests ---

    def _obstacle(self, request: Request) -> Optional[Error]:
        self.check_session()
        if self.closing:
            is_cleanup = isinstance(request, Write) and request.insistent
            return None if is_cleanup and self.session else closed_error()
        if self.session or isinstance(request, Pause):
            return None
        if isinstance(request, Write):
            if not self.options.session_ms:
                return make_error("config", "this client has no session: "
                                            "pass session=SECONDS when you create the client")
            self.wants_session |= request.opens_session or self.options.reopen_session \
                or not self.session_ids
            if self.wants_session:
                return None
        elif isinstance(request, Control):
            self.wants_session = self.options.session_ms > 0
            return None
        elif self.expiry_reported or not request.reports_expiry:
            return None
        self.expiry_reported = True
        return copy_error(self.expired) if self.expired else self._expiry(
            "no new session has been opened yet")

    def _add_write(self, write: Write) -> None:
        if write.replaces:
            write.replaces.conversion = write
            write.replaces.ending = None if write.may_wait else write
        self.backlog.add(write)

    def _limit_reads(self, error: Error) -> None:
        """Reads without a deadline were limited by the session, which has ended."""
        connection = self.link.connection
        for read in [*self.reads, *(connection.pending.values() if connection else ())]:
            if read.finished or read.upkeep or isinstance(read, Write):
                continue
            if read.reports_expiry and not self.expiry_reported:
                self.expiry_reported = True
                self.finish(read, None, copy_error(error))
            elif read.deadline == math.inf and not read.insistent:
                self._limit(read)

    def _limit(self, read: Request) -> None:
        read.deadline = clock() + self.options.timeout
        self._start_timer(read, read.deadline)

    def _start_timer(self, request: Request, deadline: float) -> None:
        request.timer = self.timers.at(deadline, lambda: self._time_out(request))

    def _add_parts(self, batch: Batch) -> None:
        def answered(part: Request) -> None:
            batch.unanswered -= 1
            if part.error and part.error.name != "no_node":
                self.finish(batch, None, part.error)
            elif not batch.unanswered:
                self.finish(batch, [part.result for part in batch.parts])

        for part in batch.parts:
            part.deadline, part.callback, part.prefix = batch.deadline, answered, batch.prefix
        self.reads.extend(batch.parts)

    def _time_out(self, request: Request) -> None:
        if isinstance(request, Control):
            self.waiters.remove(request)
            self.finish(request, None, make_error("unreachable", self.link.trouble))
        else:
            why = "" if self.link.ready else f" ({self.link.trouble})"
            self.withdraw(request, make_error("timeout", "no response arrived in time" + why))

    def _undo(self, write: Write, result: Any) -> None:
        if not result or not self.session or self.session.id != write.session:
            return
        if write.replaces:  # the caller still believes that it has the earlier grant
            self.grants.lose(write.replaces, write.replaces.deleted())
        if not write.function:
            return
        hold = result if isinstance(result, Hold) else None
        value = hold.value if hold else result.get("value")
        if not hold and write.undo and value is not None:
            self.submit(write.undo(value))
            return
        kind = kind_with_release(write.kind, value) if is_grant(value) else None
        if not kind:
            return
        if write.member:  # the joins of a session share one grant, which a release ends for all
            if hold:
                self.grants.end(hold, None)
            if write.wants_hold or value["token"] == value["version"]:
                self.orphans[write.member] = Hold(self.session, value, kind)
        elif hold:
            self.grants.release(hold, hold.release_call(unused=True))
        else:
            self.submit(Hold(self.session, value, kind).release_call(unused=True))

    def _remove_orphans(self) -> None:
        joining = {write.member for write in self.writes()}
        for member in self.orphans.keys() - joining:
            hold = self.orphans.pop(member)
            if hold.session is self.session and (hold.path, hold.token) not in self.grants.holds:
                self.backlog.add(hold.release_call())

    def _fail_writes(self, error: Error) -> None:
        unsent = self.backlog.take_all()
        for write in [*(self.session.open.values() if self.session else ()), *unsent]:
            failure = copy_error(error)
            failure.maybe_done = write.seq > 0
            if write.ends:
                self.grants.released(write.ends, None, error)
            if write.replaces:
                self.grants.converted(write, False)
            self.finish(write, None, failure)

    def _fail_waiters(self, error: Error) -> None:
        waiters, self.waiters = self.waiters, []
        if self.closing:
            waiters, self.pauses = [*waiters, *self.pauses], {}
        for waiter in waiters:
            self.finish(waiter, None, None if waiter.method == "close" else copy_error(error))

    # --- messages ---

    def _response(self, connection: Connection, message: List[Any], size: int) -> None:
        failure, result = message[2], message[3]
        error = failure and make_error(failure["name"], failure["message"], failure.get("details"))
        request = connection.pending.pop(message[1])
        connection.delivered = max(connection.delivered, request.offset)
        if isinstance(request, Write):
            session = self.session
            if not session or session.id != request.session:
                return
            if error and error.name == "session_expired":
                self.end_session("the server reported the session as expired")
            else:
                session.answered(request, connection, error, result, size)
        elif request.upkeep:
            self.link.upkeep_answered(request, connection, error, result)
        else:
            connection.reads -= 1
            if not error or not is_temporary(error):
                self.finish(request, result, error)
            elif error.name in RETRY_HERE:
                pause = retry_delay(error)
                self.log_retry(request, error, pause)
                self.timers.after(pause, lambda: self._retry_read(request))
            else:
                self.reads.append(request)
                self.link.drop(str(error))

    def _retry_read(self, read: Request) -> None:
        self.reads.append(read)
        self.link.dial()

    def _notification(self, connection: Connection, what: str, params: List[Any]) -> None:
        if what == "events":
            self.watches.events(params[0], params[1])
        elif what == "nodes":
            self.watches.nodes(*params[:4])
        elif what == "progress":
            self.watches.progress(params[0])
        elif what == "lagged":
            self.watches.lagged(params[1])
        elif what == "recall":
            self.watches.recall(params[0], params[1], connection)
        elif what == "members":
            self.link.discover(params[0])
        elif what == "closing":  # the error for a rejected `hello` may still follow
            connection.close_reason = params[0]
        elif not self.session or not params or params[0] != self.session.id:
            return
        elif what == "ephemeral_deleted":
            self.grants.node_deleted(*params[1:4])
            self.fence.node_deleted(*params[1:3])
        elif what == "grant_stopping":
            self.grants.recall(*params[1:3])
        elif what == "session_ended" and not self.shutdown.sent_on:
            self.end_session("the server reported the session as expired")

    # --- state ---

    def _expiry(self, cause: str) -> Error:
        return make_error("session_expired", f"the session has ended: {cause}")

    def _report(self) -> None:
        if self.stopped:
            state = State.CLOSED
        elif self.expired:
            state = State.EXPIRED
        elif (self.link.ready or self.link.moving) \
                and (self.session or not self.options.session_ms):
            state = State.CONNECTED
        else:
            state = State.SUSPENDED
        if state is not self.state:
            self.state = state
            for listener in list(self.listeners):
                listener(state)
        if state is State.CONNECTED and not self.closing:
            waiters, self.waiters = self.waiters, []
            for waiter in waiters:
                self.finish(waiter, None)
