"""Mirrors of subtrees, for the blocking client and for the asyncio client."""
from __future__ import annotations

import math
from typing import TYPE_CHECKING, Any, Generic, List, Optional, TypeVar

from . import _operations as ops
from ._core.codec import encode
from ._core.mirror import Replica, is_within
from ._core.prefix import PATH_BYTES_MAX
from ._core.timers import clock
from ._operations import Operation
from ._thread_driver import ThreadDriver
from .errors import make_error, name_subject
from .values import MirrorNode, MirrorStats

if TYPE_CHECKING:
    from ._loop_driver import LoopDriver

D = TypeVar("D", ThreadDriver, "LoopDriver")
_ASK_SERVER = object()


def _is_positive(number: object) -> bool:
    return isinstance(number, (int, float)) and not isinstance(number, bool) and number > 0


class _BaseMirror(Generic[D]):
    def __init__(self, driver: D, path: str, max_staleness: Optional[float], linearizable: bool,
                 max_bytes: Optional[int]) -> None:
        max_bytes = 64 << 20 if max_bytes is None else max_bytes
        if not isinstance(linearizable, bool):
            raise make_error("bad_option", "the option `linearizable` must be True or False")
        if linearizable == (max_staleness is not None):
            raise make_error("bad_option", "a mirror needs either max_staleness or "
                                           "linearizable=True, but not both")
        if not (linearizable or _is_positive(max_staleness)) or max_staleness == math.inf \
                or not _is_positive(max_bytes):
            raise make_error("bad_option", "max_staleness and max_bytes must be positive numbers")
        ops.check_path(path)
        encode("watch.many", [[[1 << 32, path]], {"since": 1 << 32}])
        self._driver: D = driver
        self._replica = Replica(driver.engine, path, max_staleness, max_bytes)
        self._local_reads = self._server_reads = 0
        self._closed, self._full_path = False, driver.engine.prefix.add
        driver.post(self._replica.maintain)

    @property
    def stats(self) -> MirrorStats:
        """How the reads were served, and why the mirror has no copy."""
        copy = self._replica.copy or self._replica.suspended
        return MirrorStats(self._local_reads, self._server_reads,
                           copy.bytes + copy.readable_bytes if copy else 0, self._replica.problem)

    def close(self) -> None:
        """Frees the copy. Later reads raise `Closed`."""
        if not self._closed and not self._driver.forked:
            self._driver.post(self._replica.close)
        self._closed = True

    def _read(self, path: str, lists: bool) -> Any:
        """Returns a node or a list of names, None for a missing node, or _ASK_SERVER."""
        self._driver.require_owner()
        if self._closed:
            raise make_error("closed", "this mirror was closed")
        found = self._find(path, lists)
        if found is _ASK_SERVER:
            self._server_reads += 1
        else:
            self._local_reads += 1
        return found

    def _find(self, path: str, lists: bool) -> Any:
        replica, engine = self._replica, self._driver.engine
        copy, now = replica.copy, clock()
        if not copy or copy.connection is not engine.link.ready or engine.closing:
            self._driver.post(replica.maintain)
            return _ASK_SERVER
        if now >= copy.refresh_at:
            self._driver.post(replica.maintain)
        if now >= copy.expires_at or not isinstance(path, str) or not is_within(path, replica.root):
            return _ASK_SERVER
        if lists and not copy.sees_all and (path == "/" or is_within(path, "/tidelock")):
            return _ASK_SERVER  # here, a server lists nodes that the user may not read
        changes = engine.watches.changes
        node = copy.nodes.get(path)
        found = list(copy.children.get(path, ())) if node and lists else node
        if changes % 2 or changes != engine.watches.changes:
            return _ASK_SERVER
        if node or copy.is_known_readable(path):
            return found
        if len(path) <= PATH_BYTES_MAX and path.isprintable():
            self._driver.post(replica.check, copy, path)
        return _ASK_SERVER

    def _existing(self, found: Any, path: str, operation: str = "get") -> Any:
        if found is None:
            raise name_subject(make_error("no_node", f"no_node: {path}"), operation,
                               self._driver.engine.prefix.strip(path))
        return found


def _get(path: str, timeout: Optional[float]) -> Operation[MirrorNode]:
    node = ops.as_node((yield ops.get_request(path, {}, timeout)))
    return MirrorNode(node.data, node.stat["mzxid"])


class Mirror(_BaseMirror[ThreadDriver]):
    """Reads a subtree from memory, or from a server if memory could be too stale.

    Any thread may use it. `timeout` applies to reads from a server.
    """

    def get(self, path: str, *, timeout: Optional[float] = None) -> MirrorNode:
        """Returns a node, or raises `NoNode`."""
        path = self._full_path(path)
        found = self._read(path, False)
        node: MirrorNode = self._driver.run(_get(path, timeout)) if found is _ASK_SERVER \
            else self._existing(found, path)
        return node

    def exists(self, path: str, *, timeout: Optional[float] = None) -> bool:
        """Returns whether the node exists."""
        path = self._full_path(path)
        found = self._read(path, False)
        return self._driver.run(ops.exists(path, timeout)) if found is _ASK_SERVER \
            else found is not None

    def children(self, path: str, *, timeout: Optional[float] = None) -> List[str]:
        """Returns the names of a node's children, in byte order."""
        path = self._full_path(path)
        found = self._read(path, True)
        names: List[str] = self._driver.run(ops.children(path, timeout)) if found is _ASK_SERVER \
            else self._existing(found, path, "children")
        return names

    def __enter__(self) -> Mirror:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncMirror(_BaseMirror["LoopDriver"]):
    """The `Mirror` of an `AsyncClient`. A read from memory does not yield to the event loop.

    While the event loop is blocked, a linearizable mirror delays writers until its lease expires.
    """

    async def get(self, path: str, *, timeout: Optional[float] = None) -> MirrorNode:
        """Returns a node, or raises `NoNode`."""
        path = self._full_path(path)
        found = self._read(path, False)
        node: MirrorNode = await self._driver.run(_get(path, timeout)) if found is _ASK_SERVER \
            else self._existing(found, path)
        return node

    async def exists(self, path: str, *, timeout: Optional[float] = None) -> bool:
        """Returns whether the node exists."""
        path = self._full_path(path)
        found = self._read(path, False)
        return await self._driver.run(ops.exists(path, timeout)) if found is _ASK_SERVER \
            else found is not None

    async def children(self, path: str, *, timeout: Optional[float] = None) -> List[str]:
        """Returns the names of a node's children, in byte order."""
        path = self._full_path(path)
        found = self._read(path, True)
        names: List[str] = await self._driver.run(ops.children(path, timeout)) \
            if found is _ASK_SERVER else self._existing(found, path, "children")
        return names

    async def __aenter__(self) -> AsyncMirror:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def _read(self, path: str, lists: bool) -> Any:
        self._driver.require_loop()
        return super()._read(path, lists)
