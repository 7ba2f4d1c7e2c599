"""Followers without I/O: a watch signals a change, and a query finds out what it was."""
from __future__ import annotations

import collections
import math
from typing import Any, Deque, Generic, List, Optional, Tuple, TypeVar

from . import _operations as ops
from ._core.timers import clock
from ._operations import Operation
from .errors import Error
from .values import Event, Leader, Member, Version

T = TypeVar("T")


class Source(Generic[T]):
    """`refresh` changes the position only after its last request, so it can be cancelled."""

    recursive = False

    def __init__(self, path: str, below: str = "") -> None:
        self.path = path
        self.watched = f"{path}{below}" if isinstance(path, str) else path
        self.items: Deque[T] = collections.deque()
        self.stale = False

    def notice(self, event: Event) -> None:
        if event.kind not in ("node", "lagged"):  # `ready` follows these
            self.stale = True

    def refresh(self, until: float) -> Operation[None]:
        """Queries the state. After the deadline, it returns and leaves the source stale."""
        try:
            # Even a poll without a wait needs time for one round trip.
            self.stale = yield from self._fetch(max(until, clock() + ops.WAIT_GRACE_S))
        except Error as error:
            if error.name != "timeout" or until == math.inf:
                raise

    def _fetch(self, until: float) -> Operation[bool]:
        """Appends the new items, and returns whether there are more."""
        raise NotImplementedError


class ConfigSource(Source[Version]):
    def __init__(self, path: str, after: Optional[Version]) -> None:
        super().__init__(path)
        self.started = after is not None
        self.last = after

    def _fetch(self, until: float) -> Operation[bool]:
        if not self.started:
            latest = yield from ops.config_query("config.get", {"path": self.path}, until)
            page = {"versions": [latest] if latest else []}
        else:
            position = {"after": self.last.version, "zxid": self.last.zxid} if self.last \
                else {"after": 0}
            page = yield from ops.config_query("config.history", {"path": self.path, **position},
                                               until)
        self.started = True
        versions = [ops.as_version(found) for found in page["versions"]]
        if not versions:
            return False
        versions[0] = versions[0]._replace(skipped=bool(page.get("skipped")),
                                           anew=bool(page.get("anew")))
        self.items.extend(versions)
        self.last = versions[-1]
        return bool(page.get("more"))


class _StateSource(Source[T]):
    """Delivers the current state whenever it differs from the previous one."""

    last: Tuple[Any, ...] = ()

    def _deliver(self, state: T, frozen: object) -> bool:
        if self.last != (frozen,):
            self.last = (frozen,)
            self.items.append(state)
        return False


class LeaderSource(_StateSource[Optional[Leader]]):
    def __init__(self, path: str) -> None:
        super().__init__(path, "/leader")

    def _fetch(self, until: float) -> Operation[bool]:
        leader = yield from ops.leader(self.path, until)
        return self._deliver(leader, leader)


class MemberSource(_StateSource[List[Member]]):
    recursive = True

    def __init__(self, path: str, state: Optional[str]) -> None:
        super().__init__(path, "/members")
        self.state = state

    def _fetch(self, until: float) -> Operation[bool]:
        members = yield from ops.members(self.path, self.state, until)
        return self._deliver(members, tuple(members))
