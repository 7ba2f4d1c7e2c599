"""The plain values that calls accept and return."""
from __future__ import annotations

import enum
from typing import Any, Dict, List, Literal, NamedTuple, Optional, Tuple, Union

Data = Union[str, bytes, bytearray, memoryview, None]
"""The data of a node. Text is stored as UTF-8, and is read back as bytes."""

MemberState = Literal["up", "draining", "down"]


class Node(NamedTuple):
    """A node. `token` is the number of the transaction that created it."""

    data: Optional[bytes]
    version: int
    token: int
    stat: Dict[str, Any]


class Lease(NamedTuple):
    """A renewed lease, which can be a `guard`. `token` is the highest token of its grants."""

    token: int
    guards: List[Tuple[str, int]]


class MirrorNode(NamedTuple):
    """A node as a mirror returns it. `mzxid` is the transaction that last set its data."""

    data: Optional[bytes]
    mzxid: int


class MirrorStats(NamedTuple):
    """`problem` is the name of the error that discarded the copy, until a new copy works."""

    local_reads: int
    server_reads: int
    bytes: int
    problem: Optional[str]


class Event(NamedTuple):
    """An event of a watch.

    A watch starts with one ``node`` event for each existing node, followed by ``ready``. It then
    reports ``created``, ``changed`` and ``deleted``. After ``lagged``, events were missed: discard
    what you derived from the watch, which starts again with ``node`` events.
    """

    kind: Literal["node", "ready", "created", "changed", "deleted", "lagged"]
    path: str
    data: Optional[bytes]
    zxid: int


class Version(NamedTuple):
    """A version of a configuration value.

    A follower sets `skipped` if earlier versions were no longer retained, and `anew` if the
    version numbers have restarted because the value was deleted or restored from a backup.
    It reports a deletion as a version that is `deleted`, and whose `data` is None.
    """

    version: int
    data: bytes
    zxid: int
    skipped: bool = False
    anew: bool = False

    @property
    def deleted(self) -> bool:
        """Whether the configuration no longer exists."""
        return self.version == 0


class Leader(NamedTuple):
    """The leader of an election, with the value that it has published."""

    value: Optional[str]
    token: int
    session: int


class Member(NamedTuple):
    """A member of a service registry. `state` is ``up``, ``draining`` or ``down``."""

    id: str
    data: str
    state: MemberState
    token: int
    session: int


class DeadLetter(NamedTuple):
    """A queue item that has used up its attempts. `error` is why the last attempt failed."""

    id: str
    data: bytes
    attempts: int
    error: str


class LoopStatus(NamedTuple):
    """A running loop. `error` is the text of its last failure, or empty."""

    kind: Literal["leader", "worker", "partitions", "registration", "follower", "mirror"]
    path: str
    state: Literal["waiting", "active", "retrying"]
    error: str


class Status(NamedTuple):
    """A client's view of itself, for health checks.

    `server` is empty unless the client is connected, and `last_error` is empty while it is.
    `session` is 0 without a session. `session_remaining` is in seconds, by the local clock.
    """

    state: Literal["connecting", "connected", "expired", "closed"]
    server: str
    session: int
    session_remaining: float
    grants: int
    last_error: str
    loops: List[LoopStatus]


class State(enum.Enum):
    """The state of a client, as reported to its listeners."""

    CONNECTED = "connected"
    """A server is connected. After `EXPIRED`, this means that a new session has opened."""
    SUSPENDED = "suspended"
    """The client is reconnecting. Its grants stay held until the session's deadline."""
    EXPIRED = "expired"
    """The session has ended and its grants are lost. Reads and watches continue."""
    CLOSED = "closed"
    """The client was closed."""
