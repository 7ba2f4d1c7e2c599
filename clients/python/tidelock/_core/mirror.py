"""The copy of a subtree behind a mirror. clients/WRITING.md explains the protocol.

1. A copy belongs to one registration of one watch on one connection. The next connection of the
   same user may continue with its nodes.
2. It is used only within `max_staleness` of sending a confirmation that succeeded. The confirmation
   of a linearizable mirror is a lease, which also ends with a recall.
3. A path is reported as missing only if the user is known to be allowed to read it.
4. Only the engine changes a copy. Other threads read it without a lock: see `Watches.changes`.
"""
from __future__ import annotations

import bisect
import functools
import math
import re
from typing import TYPE_CHECKING, Any, Dict, List, Optional, Set

from ..values import MirrorNode
from .connection import Connection
from .loops import Loop
from .prefix import PATH_BYTES_MAX
from .request import Request
from .timers import clock

if TYPE_CHECKING:
    from .engine import Engine

NODE_BYTES = 256  # what a node counts for in addition to its path and data
READABLE_MAX = 4096
PAUSE_S_MAX = 60.0  # before a reload
IN_USE, LAGGED, NOT_PERMITTED = -41, -21, -67  # the codes with which `watch.many` rejects a watch
# Only valid paths match: printable ASCII, and no name that is empty or starts with a dot.
PLAIN_PATH = re.compile(r"(/(?!\.)[ -.0-~]+)+")


def is_within(path: str, top: str) -> bool:
    return path.startswith(top) and (top == "/" or path[len(top):len(top) + 1] in ("", "/"))


def _size(path: str, data: Optional[bytes] = None) -> int:
    return NODE_BYTES + len(path.encode()) + len(data or b"")


class Copy:
    def __init__(self, connection: Connection, number: int) -> None:
        self.connection, self.number = connection, number
        self.nodes: Dict[str, MirrorNode] = {}
        self.children: Dict[str, List[str]] = {}  # sorted
        self.readable: Set[str] = set()  # paths for which a server has returned `no_node`
        self.bytes = self.readable_bytes = 0
        self.sees_all = False  # no permissions apply to this connection
        self.armed_zxid = 0  # the copy reflects the permissions at this zxid
        self.is_armed = False  # it has all events up to the newest zxid of its connection
        self.position = 0  # it has all events up to this zxid; 0 until the snapshot is complete
        self.saw_all: Optional[bool] = None  # `sees_all` when its nodes were last confirmed
        self.since = 0  # for the next confirmation; 0 for the first
        self.refresh_at, self.expires_at = math.inf, -math.inf
        self.confirming = True  # or waiting for the snapshot, which the first confirmation follows
        self.checking = False

    def put(self, path: str, data: Optional[bytes], mzxid: int) -> None:
        old = self.nodes.get(path)
        self.bytes += _size(path, data) - (_size(path, old.data) if old else 0)
        self.nodes[path] = MirrorNode(data, mzxid)
        parent, _, name = path.rpartition("/")
        if name and not old:
            bisect.insort(self.children.setdefault(parent or "/", []), name)

    def remove(self, path: str) -> None:
        old = self.nodes.pop(path, None)
        if old:
            self.bytes -= _size(path, old.data)
            parent, _, name = path.rpartition("/")
            siblings = self.children[parent or "/"]
            del siblings[bisect.bisect_left(siblings, name)]
            if not siblings:
                del self.children[parent or "/"]

    def is_known_readable(self, path: str) -> bool:
        return path in self.readable or self.sees_all and len(path) <= PATH_BYTES_MAX \
            and PLAIN_PATH.fullmatch(path) is not None


class Replica:
    """Loads and confirms the copies of one mirror. The engine runs all its methods."""

    def __init__(self, engine: Engine, root: str, max_staleness: Optional[float],
                 max_bytes: int) -> None:
        self.engine, self.root, self.max_bytes = engine, root, max_bytes
        self.max_staleness = max_staleness  # None: the mirror is linearizable
        self.copy: Optional[Copy] = None
        self.suspended: Optional[Copy] = None  # from a lost connection; it serves no reads
        self.loop = Loop(engine, "mirror", root)
        self.retry_at = -math.inf
        self.problem: Optional[str] = None

    def maintain(self) -> None:
        """Starts to load a copy, or to confirm it, if that is due."""
        connection = self.engine.link.ready
        if self.copy and self.copy.connection is not connection:
            self.discard("unreachable")
        if self.copy:
            if not self.copy.confirming and clock() >= self.copy.refresh_at:
                self._confirm(self.copy)
        elif connection and not self.engine.closing and clock() >= self.retry_at:
            self._load(connection)

    def suspend(self, zxid: int) -> None:
        """The connection was lost after it had delivered all events up to `zxid`."""
        copy = self.copy
        self.discard("unreachable")
        if copy and copy.saw_all is not None:
            copy.position = max(copy.position, zxid if copy.is_armed else 0)
            self.suspended = copy

    def discard(self, problem: str, pauses: bool = True) -> None:
        copy, self.copy, self.suspended, self.problem = self.copy, None, None, problem
        if copy:
            copy.expires_at = -math.inf
            del self.engine.watches.mirrors[copy.number]
            self._unwatch(copy)
        if pauses and problem not in ("unreachable", "closed"):  # reconnection has its own pauses
            self.retry_at = clock() + self.loop.failed("watch", problem, PAUSE_S_MAX)
        else:
            self.loop.wait()

    def close(self) -> None:
        self.discard("closed")
        self.loop.end()
        self.retry_at = math.inf

    def recall(self) -> None:
        """Stops the reads from memory until a new lease is granted."""
        assert self.copy
        self.copy.expires_at = self.copy.refresh_at = -math.inf

    def page(self, zxid: int, nodes: List[Any], more: bool) -> None:
        copy = self.copy
        assert copy
        for path, mzxid, data, *_ in nodes:
            copy.put(path, data, mzxid)
        self._enforce_limit(copy)
        if not more and copy is self.copy:
            copy.position = zxid
            self._confirm(copy)

    def transaction(self, zxid: int, events: List[Any]) -> None:
        copy = self.copy
        assert copy
        for numbers, kind, path, *rest in events:
            if copy.number not in (numbers if isinstance(numbers, list) else (numbers,)):
                continue
            if kind in ("created", "changed"):
                copy.put(path, rest[0], zxid)
            elif kind == "deleted":
                copy.remove(path)
        copy.position = copy.position and zxid
        self._enforce_limit(copy)

    def check(self, copy: Copy, path: str) -> None:
        """Finds out whether a missing path is valid and readable, for later reads."""
        def answered(request: Request) -> None:
            copy.checking = False
            if copy is self.copy and request.error and request.error.name == "no_node":
                copy.readable.add(path)
                copy.readable_bytes += _size(path)
                self._enforce_limit(copy)

        if copy is self.copy and copy.connection is self.engine.link.ready and not copy.checking:
            copy.checking = True
            copy.connection.upkeep("stat", path, then=answered)

    def _load(self, connection: Connection) -> None:
        old, self.suspended = self.suspended, None
        copy = Copy(connection, self.engine.watches.next_number())
        start: Dict[str, Any] = {"snapshot": True}
        if old and old.connection.origin == connection.origin:
            copy.nodes, copy.children, copy.bytes = old.nodes, old.children, old.bytes
            copy.saw_all, start = old.saw_all, {"since": old.position}
            copy.position = copy.armed_zxid = old.position
        self.copy, self.engine.watches.mirrors[copy.number] = copy, self
        connection.upkeep("watch", self.root, copy.number,
                          {"recursive": True, "value": True, **start},
                          then=functools.partial(self._registered, copy, "since" in start))

    def _enforce_limit(self, copy: Copy) -> None:
        if copy.bytes + copy.readable_bytes > self.max_bytes or len(copy.readable) > READABLE_MAX:
            copy.readable, copy.readable_bytes = set(), 0
        if copy.bytes > self.max_bytes:
            self.discard("too_large")

    def _unwatch(self, copy: Copy) -> None:
        if copy.connection is self.engine.link.ready:
            copy.connection.upkeep("unwatch", copy.number)

    def _accepts(self, copy: Copy, request: Request) -> bool:
        if copy is not self.copy:
            self._unwatch(copy)  # a retry may have followed the first `unwatch`
        elif request.error:
            self.discard(request.error.name)
        return copy is self.copy

    def _registered(self, copy: Copy, resumes: bool, request: Request) -> None:
        if resumes and copy is self.copy and request.error and request.error.name == "lagged":
            self._reload()
        elif self._accepts(copy, request):
            copy.is_armed = True
            if resumes:
                self._confirm(copy)
            else:
                copy.armed_zxid = request.result["zxid"]

    def _reload(self) -> None:
        self.discard("lagged", pauses=False)
        self.maintain()

    def _confirm(self, copy: Copy) -> None:
        copy.confirming, copy.refresh_at, sent = True, math.inf, clock()
        if self.max_staleness is None:
            copy.connection.leased = True
            copy.connection.upkeep("mirror.lease", copy.number,
                                   then=functools.partial(self._leased, copy, sent))
        else:
            copy.connection.upkeep(
                "watch.many", [[copy.number, self.root]], {"since": copy.since},
                then=functools.partial(self._confirmed, copy, sent, self.max_staleness))

    def _renew(self, copy: Copy, refresh_at: float, expires_at: float) -> None:
        if copy.saw_all not in (None, copy.sees_all):  # other nodes are visible now
            self._reload()
            return
        copy.refresh_at, copy.expires_at, copy.confirming = refresh_at, expires_at, False
        copy.saw_all, self.problem, self.loop.failures = copy.sees_all, None, 0
        self.loop.activate()

    def _leased(self, copy: Copy, sent: float, request: Request) -> None:
        if not self._accepts(copy, request):
            return
        copy.sees_all, lease = request.result["sees_all"], request.result["lease_ms"] / 1000
        if lease:
            self._renew(copy, sent + lease / 3, sent + lease)
        else:
            self._renew(copy, clock() + request.result["retry_ms"] / 1000, -math.inf)

    def _confirmed(self, copy: Copy, sent: float, bound: float, request: Request) -> None:
        if not self._accepts(copy, request):
            return
        refused = request.result["refused"]
        code = refused[0][1] if refused else 0
        if code == IN_USE:
            copy.sees_all |= copy.since == 0
            copy.since = request.result["zxid"]
            self._renew(copy, sent + bound / 3, sent + bound)
        elif code == LAGGED and not copy.since and copy.armed_zxid:
            copy.since = copy.armed_zxid  # the user has permissions, which were set at some time
            self._confirm(copy)
        else:
            self.discard("not_permitted" if code == NOT_PERMITTED else "lagged")
