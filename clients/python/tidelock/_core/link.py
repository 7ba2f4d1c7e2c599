"""Keeps one server connected: choosing it, the handshake, renewals, and leaving a silent one."""
from __future__ import annotations

import functools
import logging
import random
from typing import TYPE_CHECKING, Any, Dict, List, Optional

from ..errors import Error, make_error
from .connection import Connection
from .lifeline import Lifeline
from .nearest import Nearest
from .pin import Pin
from .request import RETRY_HERE, Request, is_temporary, retry_delay
from .session import Session
from .timers import Timer, Timers, clock

if TYPE_CHECKING:
    from .engine import Engine

PATIENCE_S = 3  # for each server if there is no session; rejecting a key takes one second
PING_INTERVAL_S = 3
UPLOAD_RATE_MIN = 16 << 10  # bytes per second; a slower link counts as dead
RECHECK_S = 0.1
FAILOVER_S = 5  # the pauses between attempts grow only in a longer outage
PAUSE_S_MAX, URGENT_PAUSE_S_MAX = 5, 1


class Link:
    def __init__(self, engine: Engine, servers: List[str], cluster: str, name: str) -> None:
        self.engine, self.cluster, self.name = engine, cluster, name
        self.timers: Timers = engine.timers
        self.configured: List[str] = servers
        self.discovered: List[str] = []
        self.attempts = random.randrange(1000)
        self.rejections = 0  # consecutive handshakes that failed with a permanent error
        self.was_ready: bool = False
        self.trouble = "no server has responded yet"
        self.connection: Optional[Connection] = None
        self.ready: Optional[Connection] = None
        self.pause: Optional[Timer] = None
        self.opening: bool = False  # `session.open` is in flight
        self.nearest = Nearest(self)
        self.lifeline = Lifeline(self)
        self.pin: Pin = Pin()
        self.address = ""  # of the current or last connection
        self.down_since = 0.0  # the start of the outage; 0 if there is none
        self.has_failed = False  # an attempt in this outage
        self.has_met_stranger = False  # a server of another cluster, in this outage
        self.destination = ""  # of a move, until it is dialled
        self.moving = False  # the application is not notified of a move that succeeds

    @property
    def patience(self) -> float:
        session = self.engine.session
        return session.timeout / 6 + 0.2 if session else PATIENCE_S

    def connections(self) -> List[Connection]:
        """The connections that the driver must keep open."""
        if self.connection and self.lifeline.connection:
            return [self.connection, self.lifeline.connection]
        return [self.connection] if self.connection else []

    def hurry(self) -> None:
        """Shortens a long pause, because a call with a time limit is waiting."""
        if self.pause and self.pause[0] > clock() + URGENT_PAUSE_S_MAX:
            self.timers.cancel(self.pause)
            self.pause = self.timers.after(retry_delay(), self._redial)

    def dial(self) -> None:
        """Requests a connection from the driver, unless one exists or is about to be requested."""
        if self.connection or self.pause or self.engine.stopped:
            return
        servers = self._servers()
        self.attempts += 1
        if servers[self.attempts % len(servers)] == self.address:  # the list may have changed
            self.attempts += 1
        self.connection = Connection(self.destination or servers[self.attempts % len(servers)])
        self.address, self.destination = self.connection.address, ""
        self.expect_response(self.connection)

    def established(self, connection: Connection, key: str, servers: List[str],
                    identity: object) -> None:
        """The driver has connected. The arguments come from the current access file."""
        options: Dict[str, Any] = {"cluster": self.cluster} if self.cluster else {}
        if key:
            options["key"] = key
        if connection is self.lifeline.connection:
            self.lifeline.greet(connection, options)
        elif connection is self.connection:
            self.configured, connection.origin = servers, identity
            connection.upkeep("hello", 2, {"members": True, "packed_stat": True, **options},
                              then=functools.partial(self._greeted, connection))

    def failed(self, connection: Connection, cause: BaseException) -> None:
        """The driver has lost the connection. An `Error` means that the server is unacceptable."""
        if connection is self.lifeline.connection:
            self.lifeline.close()
        if connection is not self.connection:
            return
        if isinstance(cause, Error):
            self._rejected(cause)
        else:
            self.drop(connection.close_reason or str(cause) or type(cause).__name__)

    def drop(self, reason: str) -> None:
        connection = self.connection
        if not connection:
            return
        self.trouble = f"{connection.address}: {reason}"
        self.connection = self.ready = None
        self.opening = False
        self.timers.cancel(connection.limit)
        self.timers.cancel(connection.heartbeat)
        self.lifeline.reset()
        self.moving = bool(self.destination)
        self.down_since = self.down_since or clock()
        self.pause = self.timers.after(0 if self.moving else self._pause(), self._redial)
        self._log_drop(connection, reason)
        self.engine.disconnected(connection)

    def move(self, address: str) -> None:
        self.destination = address
        self.drop("the client is moving to a nearer server")

    def discover(self, members: List[Dict[str, Any]]) -> None:
        addresses = [member["client"] for member in members]
        self.discovered = [a for a in addresses if a and not a.startswith(("0.0.0.0:", "[::]:"))]

    def expect_response(self, connection: Connection) -> None:
        self.timers.cancel(connection.limit)
        connection.heard = clock()
        connection.limit = self.timers.after(self.patience, lambda: self._check_silence(connection))

    def upkeep_answered(self, request: Request, connection: Connection, error: Optional[Error],
                        result: Any) -> None:
        """Retries the client's own requests. Only those that an application awaits can fail."""
        may_fail = request.method in ("hello", "session.open", "watch")
        if error and connection is self.lifeline.connection \
                and error.name not in ("no_quorum", "stopping"):
            request.finish(None, error)
        elif error and (is_temporary(error) or error.details.get("persistent") and not may_fail):
            if is_temporary(error) and (error.name not in RETRY_HERE or request.method == "hello"):
                self.drop(str(error))
            else:
                self.timers.after(retry_delay(error), lambda: self._repeat(request, connection))
        else:
            request.finish(result, error)

    def open_session(self) -> None:
        connection = self.ready
        if not connection or self.opening:
            return
        self.opening = True
        self.timers.cancel(connection.heartbeat)
        self.expect_response(connection)
        options = self.engine.options
        lease = {"lease_ms": options.lease_ms} if options.lease_ms else {}
        connection.upkeep("session.open", {"timeout_ms": options.session_ms, **lease},
                          then=functools.partial(self._opened, connection, clock()))

    def _servers(self) -> List[str]:
        return self.configured + [a for a in self.discovered if a not in self.configured]

    def _redial(self) -> None:
        self.pause = None
        if self.engine.needs_connection():
            self.dial()
        else:
            self.down_since = 0

    def _pause(self) -> float:
        """In a long outage, each round through the servers ends with a growing pause."""
        now, session = clock(), self.engine.session
        outage = now - self.down_since
        if outage < FAILOVER_S or self.attempts % len(self._servers()):
            return retry_delay()
        longest = min(outage / 4, URGENT_PAUSE_S_MAX if self.engine.is_urgent() else PAUSE_S_MAX)
        if session:
            longest = min(longest, (session.until - now) / 4)
        return max(retry_delay(), longest * random.uniform(0.5, 1))

    def _log_drop(self, connection: Connection, reason: str) -> None:
        if self.engine.stopped:
            return
        if connection.ready:
            self.engine.log(logging.INFO if self.moving else logging.WARNING, "disconnected",
                            cause=reason)
        else:
            self.engine.log(logging.DEBUG if self.has_failed else logging.WARNING,
                            "connect_failed", cause=reason)
            self.has_failed = True

    def _upload_allowance(self, connection: Connection) -> float:
        """With a session, only the lifeline shows that the server is not frozen."""
        session = self.engine.session
        if not connection.is_uploading:
            return 0
        allowance = (connection.written - connection.delivered) / UPLOAD_RATE_MIN
        if not session or self.lifeline.connection:
            return allowance
        return min(allowance, session.timeout / 3) if self.lifeline.is_rejected else 0

    def _check_silence(self, connection: Connection) -> None:
        """A response may be behind other data, in either direction."""
        until = connection.heard + self.patience + self._upload_allowance(connection)
        if connection.ready and clock() < until:
            connection.limit = self.timers.after(RECHECK_S, lambda: self._check_silence(connection))
        else:
            self.drop("the server did not respond in time")

    def _repeat(self, request: Request, connection: Connection) -> None:
        if connection is self.connection:
            connection.send(request, request.body)

    def _rejected(self, error: Error) -> None:
        self.drop(str(error))
        self.rejections += 1
        if error.name == "config" and self.was_ready:  # the access file is being replaced
            return
        if self.engine.closing:
            return
        if not self.was_ready or self.rejections > len(self._servers()) and not self.engine.session:
            self.engine.fail_all(make_error(error.name, self.trouble, error.details))

    def _greeted(self, connection: Connection, hello: Request) -> None:
        if hello.error:
            self._rejected(hello.error)
            return
        mismatch = self.pin.mismatch(hello.result)
        if mismatch:  # never fatal, because the client's own cluster may come back
            self.has_failed &= self.has_met_stranger
            self.has_met_stranger = True
            self.drop(f"wrong_cluster: {mismatch}")
            return
        self.pin.update(hello.result)
        self.rejections = 0
        self.cluster = hello.result["cluster"]  # detects an address that moves to another cluster
        connection.origin = connection.origin, *map(hello.result.get, ("founding", "recoveries"))
        connection.zone_count = hello.result.get("zone_count", 1)
        self.discover(hello.result["members"])
        session = self.engine.session
        if session:
            connection.upkeep("session.attach", session.id, session.secret,
                              then=functools.partial(self._renewed, connection, session, clock()))
        else:
            self._responded(connection)
        connection.upkeep("client.name", self.name)

    def _responded(self, connection: Connection) -> None:
        if connection is not self.connection:
            return
        if not self.opening:
            self.timers.cancel(connection.limit)
            connection.limit = None
            self._schedule_heartbeat(connection)
        if not connection.ready:
            connection.ready = self.was_ready = True
            self.ready, self.moving = connection, False
            self.down_since, self.has_failed, self.has_met_stranger = 0, False, False
            self.engine.log(logging.INFO, "connected")
            self.nearest.connected(connection)
            self.engine.connected(connection)

    def _schedule_heartbeat(self, connection: Connection) -> None:
        session = self.engine.session
        when = session.until - session.timeout * 2 / 3 if session else clock() + PING_INTERVAL_S
        self.timers.cancel(connection.heartbeat)
        connection.heartbeat = self.timers.at(when, lambda: self._beat(connection))

    def _beat(self, connection: Connection) -> None:
        session = self.engine.session
        self.expect_response(connection)
        if session:
            self.lifeline.renewal_sent(connection, session)
            connection.upkeep("session.renew", session.id,
                              then=functools.partial(self._renewed, connection, session, clock()))
        else:
            connection.upkeep("ping", then=lambda _: self._responded(connection))

    def _renewed(self, connection: Connection, session: Session, sent: float,
                 request: Request) -> None:
        error = request.error
        if session is self.engine.session:
            self.lifeline.renewal_answered()
            if not error:
                self.engine.extend_session(sent)
            elif error.name in ("session_expired", "bad_secret"):
                self.engine.end_session(error.message)
            else:
                self.drop(str(error))
        self._responded(connection)

    def _opened(self, connection: Connection, sent: float, request: Request) -> None:
        self.opening = False
        self.engine.session_opened(request, sent)
        self._responded(connection)
