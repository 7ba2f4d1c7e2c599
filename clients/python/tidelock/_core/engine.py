"""The state of a client, which outlives its connections and its sessions.

1. Every submitted request finishes exactly once.
2. A write belongs to one session and is never repeated in another.
3. What a call acquires after its caller has left is given back.
"""
from __future__ import annotations

import collections
import functools
import math
import sys
from typing import Any, Callable, Deque, Dict, List, NamedTuple, Optional

from ..errors import Error, copy_error, make_error
from ..values import State
from .backlog import Backlog
from .connection import Connection
from .grants import Grants, Hold
from .link import Link
from .request import (PLAIN_READS, RETRY_HERE, Batch, Control, Request, Write, cleanup_call,
                      is_temporary, retry_delay)
from .session import Session
from .timers import Timers, clock
from .watches import Subscription, Watches

READS_MAX = 256  # in flight; more would delay the responses to renewals
CLOSE_S = 3  # after this time, the session is left to expire
BULK_BYTES = 16 << 10  # a server that sends this much is slow rather than silent


class Options(NamedTuple):
    session_ms: int  # 0: the client has no session
    reopen_session: bool
    timeout: float
    request_timeout: Optional[float]


class Engine:
    def __init__(self, options: Options, servers: List[str], cluster: str, name: str) -> None:
        self.options = options
        self.timers = Timers()
        self.link = Link(self, servers, cluster, name)
        self.watches = Watches(self)
        self.grants = Grants(self)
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
        self.closing = False
        self.stopped = False

    # --- called by the driver ---

    def receive(self, connection: Connection, data: bytes) -> None:
        if connection is not self.link.connection:
            return
        self.check_session()
        if connection.limit and connection.ready and len(data) >= BULK_BYTES:
            self.link.expect_response(connection)
        unpacker, pending = connection.unpacker, connection.pending
        try:
            unpacker.feed(data)
            for message in unpacker:
                start, connection.consumed = connection.consumed, unpacker.tell()
                if message[0] != 1:
                    self._notification(connection, message[1], message[2])
                elif message[2] or type(pending[message[1]]) not in PLAIN_READS:
                    self._response(connection, message, connection.consumed - start)
                else:  # the most frequent case: a successful read
                    read = pending.pop(message[1])
                    connection.reads -= 1
                    if read.timer:
                        self.timers.cancel(read.timer)
                    read.finish(message[3])
                if connection is not self.link.connection:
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
        # A read needs no look at the clock here: the session is checked before the next I/O.
        is_read, session = type(request) in PLAIN_READS, self.session
        if self.closing or not session or not (is_read or session.is_alive()):
            error = self._obstacle(request)
            if error:
                request.finish(None, error)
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
            if request.replaces:
                request.replaces.converting = True
            self.backlog.add(request)
        elif isinstance(request, Control):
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
            elif request.replaces:
                request.replaces.converting = False
        self.finish(request, None, error)
        self.flush()

    def withdraw_unfinished(self, request: Request) -> None:
        """Cancels a call whose caller is still waiting, unless its result came first."""
        if not request.finished:
            self.withdraw(request)

    def release(self, hold: Hold, write: Write) -> None:
        """Ends a hold before the servers can grant it to another client, and only once."""
        self.check_session()
        if hold.ended:
            write.finish(None)
        else:
            hold.ended_with = write.function
            self.grants.end(hold, None)
            self.submit(write)

    def adopt(self, request: Request, value: Any, release: str) -> None:
        """Starts to track a grant that an untyped call has returned."""
        error = self._obstacle(cleanup_call(release, {}))
        if error or not self.session:
            request.finish(None, error or self._expiry("no new session has been opened yet"))
        else:
            hold = Hold(self.session, value, release)
            self.grants.add(hold)
            request.finish(hold)

    def watch(self, watch: Subscription) -> None:
        if self.closing:
            self.watches.end(watch, _closed())
        else:
            self.watches.add(watch)
            self.link.dial()

    def close(self, request: Request) -> None:
        if self.stopped:
            request.finish(None)
            return
        self.check_session()
        if not self.closing:
            self.closing, self.wants_session = True, False
            self.grants.end_all(None)
            self.watches.end_all(_closed())
            self._fail_waiters(_closed())
            self.timers.after(CLOSE_S, self.stop)
            self._flush_leases()
            self._close_session()
        self.waiters.append(request)
        self._stop_if_done()

    def stop(self, error: Optional[Error] = None) -> None:
        """Ends everything at once, without contacting a server."""
        if self.stopped:
            return
        self.stopped = self.closing = True
        self.link.drop("the client was closed")
        self.grants.end_all(error)
        self._fail_writes(error or _closed())
        self.session = None
        self.timers.heap.clear()
        self._report()
        self.fail_all(error or _closed())

    # --- called by the other parts ---

    def finish(self, request: Request, result: Any, error: Optional[Error] = None) -> None:
        if request.timer:
            self.timers.cancel(request.timer)
        if self.backlog.admitted and isinstance(request, Write):
            self.backlog.finished(request)
        request.finish(result, error)

    def flush(self) -> None:
        """Sends the requests for which the connection has room."""
        connection, session = self.link.ready, self.session
        if not connection:
            return
        if session:
            if session.unsent:
                session.resend(connection)
            queue = self.backlog.queue
            while queue and session.has_room():
                write = queue.popleft()
                if not write.finished or write.insistent:
                    session.start(write, connection)
        elif self.wants_session:
            self.link.open_session()
        while self.reads and connection.reads < READS_MAX:
            read = self.reads.popleft()
            if not read.finished:
                connection.reads += 1
                connection.send(read, read.body)

    def needs_connection(self) -> bool:
        return bool(self.session or self.wants_session or self.watches.all or self.reads
                    or self.waiters or not self.options.session_ms)

    def connected(self, connection: Connection) -> None:
        self.grants.connected(connection)
        self.watches.connected()
        self.flush()
        if self.closing:
            self._close_session()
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
        self._stop_if_done()

    def session_opened(self, request: Request, sent: float) -> None:
        if request.error:
            self.wants_session = False
            self.expired = self.expired or request.error
            self._fail_writes(request.error)
            self._fail_waiters(request.error)
        else:
            self.session, self.expired = Session(self, request.result), None
            self.expiry_reported = True
            self.extend_session(sent)
            self._report()
        if self.closing:
            self._close_session()
            self._stop_if_done()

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
        if self.closing:
            self.stop()
            return
        session.lapsed = True
        self.timers.cancel(session.expiry)
        self.expired = error = self._expiry(cause)
        self.wants_session = self.options.reopen_session
        self.expiry_reported = bool(self.wants_session or self.listeners or session.open)
        self.grants.end_all(error)
        self._fail_writes(error)
        self.session = None
        self._report()
        self._limit_reads(error)

    def write_answered(self, write: Write, result: Any, error: Optional[Error]) -> None:
        if error:
            if write.replaces:
                write.replaces.converting = False
            if self.closing and error.name in ("cancelled", "session_expired"):
                error = _closed()
            elif error.message == "timeout" and write.function and sys.version_info >= (3, 11):
                # A note, because programs written for 0.2.0 may compare str(error).
                error.add_note(f"{write.function} was still waiting when its time limit passed")
            self.finish(write, None, error)
            return
        if write.replaces and result["value"]:
            self.grants.end(write.replaces, None)
        elif write.replaces:
            write.replaces.converting = False
        if write.finished:
            self._undo(write, result)
        elif write.wants_hold and self.closing:
            self.finish(write, None, _closed())
        else:
            self.finish(write, self._hold(write, result) if write.wants_hold else result)

    def fail_all(self, error: Error) -> None:
        """Fails everything that waits for a connection that cannot be made."""
        self.wants_session = False
        self.watches.end_all(error)
        self._fail_writes(error)
        while self.reads:
            self.finish(self.reads.popleft(), None, copy_error(error))
        self._fail_waiters(error)

    # --- requests ---

    def _obstacle(self, request: Request) -> Optional[Error]:
        if self.closing:
            return _closed()
        self.check_session()
        if self.session:
            return None
        if isinstance(request, Write):
            if not self.options.session_ms:
                return make_error("config", "this client has no session: "
                                            "pass session=SECONDS when you create the client")
            self.wants_session |= request.opens_session or self.options.reopen_session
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
            part.deadline, part.callback = batch.deadline, answered
        self.reads.extend(batch.parts)

    def _time_out(self, request: Request) -> None:
        if isinstance(request, Control):
            self.waiters.remove(request)
            self.finish(request, None, make_error("unreachable", self.link.trouble))
        else:
            why = "" if self.link.ready else f" ({self.link.trouble})"
            self.withdraw(request, make_error("timeout", "no response arrived in time" + why))

    def _hold(self, write: Write, result: Any) -> Optional[Hold]:
        value = result["value"]
        if not _is_grant(value):
            if value is not None:
                self.finish(write, None, make_error(
                    "bad_params", f"the result of {write.function} is not a lock grant (a path and "
                                  "a token): use call() for functions that do not acquire a lock"))
            return None
        assert self.session
        hold = Hold(self.session, value, write.release)
        self.grants.add(hold)
        return hold

    def _undo(self, write: Write, result: Any) -> None:
        if not result or not self.session or self.session.id != write.session:
            return
        if write.replaces:  # the caller still believes that it has the earlier grant
            write.replaces.error = write.replaces.deleted()
        if isinstance(result, Hold):
            if self._is_held_elsewhere(write, result.value, 1):
                self.grants.end(result, None)
            else:
                self.release(result, result.release_call(unused=True))
        elif write.function == "queue.take" and result["value"]:
            item = result["value"]  # its name starts with its priority
            self.submit(cleanup_call("queue.add", {"path": write.queue, "value": item["value"],
                                                   "priority": int(item["item"][:3])}))
        elif write.release and result["value"] is not None:
            value = result["value"]
            if write.function == "registry.join":
                if self._is_held_elsewhere(write, value, 0):
                    return
                value = {"path": value["path"], "token": value["token"]}
            elif write.function == "queue.claim":  # an unused claim costs no attempt
                value = {**value, "unused": True}
            self.submit(cleanup_call(write.release, value))

    def _is_held_elsewhere(self, write: Write, value: Any, own: int) -> bool:
        """Joining twice returns the same membership, which one `leave` would end for both."""
        return write.function == "registry.join" \
            and len(self.grants.holds.get((value["path"], value["token"]), ())) > own

    def _fail_writes(self, error: Error) -> None:
        unsent = self.backlog.take_all()
        for write in [*(self.session.open.values() if self.session else ()), *unsent]:
            failure = copy_error(error)
            failure.maybe_done = write.seq > 0
            self.finish(write, None, failure)

    def _fail_waiters(self, error: Error) -> None:
        waiters, self.waiters = self.waiters, []
        for waiter in waiters:
            self.finish(waiter, None, None if waiter.method == "close" else copy_error(error))

    # --- messages ---

    def _response(self, connection: Connection, message: List[Any], size: int) -> None:
        failure, result = message[2], message[3]
        error = failure and make_error(failure["name"], failure["message"], failure.get("details"))
        request = connection.pending.pop(message[1])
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
                self.timers.after(retry_delay(error), lambda: self._retry_read(request))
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
            self.watches.lagged(params[1], connection)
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
        elif what == "session_ended" and not self.closing:
            self.end_session("the server reported the session as expired")

    # --- state ---

    def _expiry(self, cause: str) -> Error:
        return make_error("session_expired", f"the session has ended: {cause}")

    def _close_session(self) -> None:
        if self.session and self.link.ready:
            self.link.ready.upkeep("session.close", self.session.id, then=lambda _: self.stop())

    def _flush_leases(self) -> None:
        """`unwatch` releases a mirror's lease, but closing the connection could discard it."""
        def delivered(connection: Connection, _: Request) -> None:
            connection.leased = False
            self._stop_if_done()

        if self.link.ready and self.link.ready.leased:
            self.link.ready.upkeep("ping", then=functools.partial(delivered, self.link.ready))

    def _stop_if_done(self) -> None:
        if self.closing and not self.session and not self.link.opening \
                and not (self.link.ready and self.link.ready.leased):
            self.stop()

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


def _closed() -> Error:
    return make_error("closed", "this client was closed")


def _is_grant(value: Any) -> bool:
    return isinstance(value, dict) and isinstance(value.get("path"), str) \
        and isinstance(value.get("token"), int)
