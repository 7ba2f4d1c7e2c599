"""The fence of a client: a write lists the grants that it may rely on, and the leader checks them.

1. A grant is listed from its arrival until its release is queued, even if it was lost before.
2. A write's list is fixed when the write gets its number, so a release never fails a write.
3. Ephemeral nodes that ended with their session fail bare writes until they are acknowledged.
4. Beyond `LISTED_MAX` grants, a write lists none: its session and the known losses fence it.
"""
from __future__ import annotations

import math
from typing import TYPE_CHECKING, Any, Dict, List, Optional, Sequence, Tuple

from ..errors import Error, make_error
from .codec import MESSAGE_BYTES_MAX, pack
from .request import Write
from .timers import Timer, clock

if TYPE_CHECKING:
    from .engine import Engine
    from .grants import Hold

LISTED_MAX = 1000
RECHECK_S = 0.005  # of a release that another client has sent


class ClientFence:
    def __init__(self, engine: Engine) -> None:
        self.engine = engine
        self.grants: Dict[Hold, None] = {}  # any thread may remove one
        # For each ephemeral node: its token, and the requested path, which lacks a sequence number.
        self.nodes: Dict[str, Tuple[int, str]] = {}
        self.lost_nodes: Dict[str, str] = {}  # by the requested path
        self.recheck: Optional[Timer] = None
        self.next_loss = math.inf  # before this time, no grant is known to be lost

    def admit(self, write: Write) -> Optional[Error]:
        """Makes a bare write depend on all grants, or returns the error for a known loss."""
        if clock() >= self.next_loss:
            holds = list(self.grants)
            for hold in holds:
                if loss := hold.loss():
                    is_expiry = hold.is_loose and loss.name == "session_expired"
                    return make_error("session_expired" if is_expiry else "guard_failed", (
                        f"the lock or other grant {hold.shown_path} was lost ({loss}), and this "
                        "write may rely on it: release that grant first, write through `guarded` "
                        "of another grant, or pass guard=tidelock.UNGUARDED"))
            self.next_loss = min((hold.deadline for hold in holds), default=math.inf)
        if self.lost_nodes and not any(map(_is_ephemeral, write.changes)):
            path = self.engine.prefix.strip(next(iter(self.lost_nodes.values())))
            return make_error("session_expired", (
                f"the ephemeral node {path} was lost with its session, and this write may rely on "
                "it: create the node again, or call connect() to continue without it"))
        if len(self.grants) <= LISTED_MAX:
            holds = [hold for hold in list(self.grants) if not hold.conversion]
            write.guards = write.guards._replace(fence=[*write.guards.fence, *holds])
        return None

    def prepare(self, write: Write) -> bool:
        """Adds the options of a write that is next in line. Returns False if it has to wait.

        Only the response to a release shows whether its grant was lost before.
        """
        guards = write.guards
        if not (guards.fence or guards.outer or write.may_wait):
            return True
        holds = [hold for hold in guards.fence if not hold.is_released()]
        if any(self._is_ending(hold) for hold in holds):
            self.engine.timers.cancel(self.recheck)
            self.recheck = self.engine.timers.after(RECHECK_S, self.engine.flush)
            return False
        lists = {"fence": self._entries(holds, guards.outer if guards.is_write else ())}
        if write.may_wait:
            lists["holding"] = self._entries(guards.holding, guards.outer)
        write.extra = {**write.extra, **{name: found for name, found in lists.items() if found}}
        if len(write.body) + len(pack(write.extra)) > MESSAGE_BYTES_MAX - 64:
            self.engine.finish(write, None, make_error("too_large", (
                "the request exceeds 1 MiB with the list of this client's grants: write through "
                "`guarded` of one grant, or pass guard=tidelock.UNGUARDED")))
        return True

    def applied(self, write: Write, result: Any) -> None:
        """Notes the ephemeral nodes that a write has created or deleted."""
        for change, done in zip(write.changes, result.get("results") or [result]):
            if _is_ephemeral(change):
                stat = done["stat"]
                token = stat[0] if isinstance(stat, list) else stat["czxid"]
                self.nodes[done["path"]] = token, change[1]
                self.lost_nodes.pop(change[1], None)
                self.engine.grants.subscribe(done["path"], token)
            elif change[0] == "delete":
                self.nodes.pop(change[1], None)
            elif change[0] == "delete_tree":
                self.nodes = {path: node for path, node in self.nodes.items()
                              if not (path + "/").startswith(change[1].rstrip("/") + "/")}

    def node_deleted(self, path: str, token: int) -> None:
        if path in self.nodes and self.nodes[path][0] == token:
            del self.nodes[path]

    def session_ended(self) -> None:
        self.lost_nodes.update((requested, path) for path, (_, requested) in self.nodes.items())
        self.nodes = {}

    def _is_ending(self, hold: Hold) -> bool:
        """A release of this client that has no number yet follows the write."""
        ending = hold.ending
        return bool(ending and not hold.error
                    and (ending.seq or hold.session.engine is not self.engine))

    def _entries(self, holds: Sequence[Hold], outer: Sequence[Any]) -> List[Any]:
        entries = list(outer)
        for hold in dict.fromkeys(holds):
            engine = hold.session.engine
            cluster = () if engine is self.engine else (f"{engine.link.pin.founding:x}",)
            entries += ((path, hold.token, *cluster) for path in hold.paths)
        return entries


def _is_ephemeral(change: Sequence[Any]) -> bool:
    return change[0] == "create" and isinstance(change[-1], dict) \
        and bool(change[-1].get("ephemeral"))
