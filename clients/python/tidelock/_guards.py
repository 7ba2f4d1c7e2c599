"""The guards of a write: those of the blocks around the caller, and the explicit one.

A block's fence is in a context variable, so the tasks that the block starts inherit it. Inherited
context can only fail a write. It never exempts one from the client's fence, in `_core/fence.py`.
A job of a thread pool inherits less: its submitter's fences apply only to its bare writes.
"""
from __future__ import annotations

import contextvars
import enum
import os
import re
import sys
import threading
from typing import TYPE_CHECKING, Any, List, Optional, Protocol, Sequence, Tuple, Union

from ._core.grants import Hold
from ._core.prefix import Prefix
from ._core.request import Guards
from ._pools import pass_to_jobs
from .errors import Error, make_error
from .values import Lease

if TYPE_CHECKING:
    from ._base import BaseClient, BaseGrant

IMPOSSIBLE_TOKEN = (1 << 63) - 1
_OUTER_LOCK = re.compile(r"([0-9a-f]{1,16}) ([0-9]{1,19}) (/.*)")


class HasToken(Protocol):
    @property
    def path(self) -> str:
        ...

    @property
    def token(self) -> int:
        ...


class GuardMode(enum.Enum):
    IMPLICIT = "implicit"
    UNGUARDED = "unguarded"


IMPLICIT = GuardMode.IMPLICIT
UNGUARDED = GuardMode.UNGUARDED
"""As a `guard`, this exempts a call from the client's fence and from the enclosing blocks."""

OneGuard = Union[HasToken, Lease, Tuple[str, int]]
Guard = Union[OneGuard, Sequence[OneGuard], GuardMode]
"""A grant, a lease, a ``(path, token)`` pair, a list of these, or `UNGUARDED`."""
OPTED_OUT = Guards(is_unguarded=True)


class Fence:
    """Makes a grant guard the caller's writes, until `remove`. It replaces ended blocks' fences."""

    def __init__(self, grant: Optional[BaseGrant]) -> None:
        self.owner = _caller()
        self.grant = grant  # None while an acquisition is pending
        if grant:
            grant._hold.is_loose = False
        self.is_lifted = False  # the writes fail only if the grant was taken away
        self.is_removed = False
        self._token: Optional[contextvars.Token[None]] = _origin.set(None)
        _fences.set((*(fence for fence in _fences.get() if not fence.is_removed), self))

    def hold(self) -> Optional[Hold]:
        hold = self.grant._hold if self.grant else None
        while hold and hold.successor:
            hold = hold.successor
        return hold

    def remove(self) -> None:
        """Frees the caller. The tasks that it has started keep failing after a loss."""
        self.is_lifted = self.is_removed = True
        if not self.leave_origin():
            self._leave()

    def leave_origin(self) -> bool:
        """Frees the caller if it has the very context in which the block began, and not a copy.

        `remove` cannot reach that context if another thread or task closes a generator.
        """
        token = self._token
        if not token or not self.is_removed:
            return False
        try:
            _origin.reset(token)
        except (ValueError, RuntimeError):  # another context, which may just have used the token
            return False
        self._token = None
        self._leave()
        return True

    def _leave(self) -> None:
        _fences.set(tuple(fence for fence in _fences.get() if fence is not self))


_fences: contextvars.ContextVar[Tuple[Fence, ...]] = contextvars.ContextVar(
    "tidelock_fences", default=())
_origin: contextvars.ContextVar[None] = contextvars.ContextVar("tidelock_origin")  # for its tokens
_submitters: contextvars.ContextVar[Tuple[Fence, ...]] = contextvars.ContextVar(
    "tidelock_submitters", default=())
pass_to_jobs(_submitters, lambda: _fences.get() or _submitters.get())


def is_in_block() -> bool:
    return bool(_fences.get())


def is_inside(grant: object) -> bool:
    return any(fence.grant is grant for fence in _fences.get())


def leave_all_blocks() -> None:
    _fences.set(())
    _submitters.set(())


def lift(hold: Hold) -> None:
    """The caller ends a hold. If it is outside the hold's block, that block stays fenced."""
    for fence in _fences.get():
        if fence.hold() is hold:
            fence.is_lifted = True


def remove_fences(grant: BaseGrant) -> None:
    for fence in _fences.get():
        if fence.grant is grant:
            fence.remove()


def outer_locks() -> List[Tuple[str, int, str]]:
    """Returns the grants of the `tidelock lock` commands around this process."""
    lines = filter(None, os.environ.get("TIDELOCK_GUARDS", "").split("\n"))
    matches = [_OUTER_LOCK.fullmatch(line) for line in lines]
    if not all(matches):
        raise make_error("config", "TIDELOCK_GUARDS is damaged: pass it on unchanged, or unset it")
    return [(match[3], int(match[2]), match[1]) for match in matches if match]


def running_loop() -> Any:
    try:
        return sys.modules["asyncio"].get_running_loop()
    except (KeyError, AttributeError, RuntimeError):  # asyncio is not loaded, or has no loop here
        return None


def _caller() -> object:
    loop = running_loop()
    return loop and sys.modules["asyncio"].current_task(loop) or threading.get_ident()


def enclosing(client: BaseClient, is_acquisition: bool = False, only_its_own: bool = False,
              fences: Sequence[Fence] = ()) -> Tuple[List[Hold], List[Hold]]:
    """Returns the holds of the caller's own blocks, and the inherited ones, of any client.

    It raises if one was taken away. Only a running block of this client fails an acquisition.
    """
    own: List[Hold] = []
    inherited: List[Hold] = []
    engine = client._driver.engine if client._driver else None
    cluster = engine.link.pin.founding if engine else 0  # if it is unknown, the leader decides
    for fence in fences or _fences.get():
        hold, is_lifted = fence.hold(), fence.is_lifted
        if not fence.grant or not hold or fence.grant._driver.forked:
            continue
        theirs = hold.session.engine
        is_foreign = theirs is not engine
        if is_foreign and (only_its_own or cluster not in (0, theirs.link.pin.founding)):
            continue
        if is_lifted and hold.is_released() or fence.leave_origin() \
                or is_acquisition and fence.is_removed:
            continue
        has_ended = hold.loss() or hold.ended and (hold.is_recalled or not is_lifted)
        if has_ended and cluster and not (is_acquisition and is_foreign):
            raise _fenced(hold, not is_foreign)
        is_own = cluster and not is_lifted and fence.owner == _caller()
        (own if is_own else inherited).append(hold)
    return own, inherited


def _fenced(hold: Hold, is_of_caller: bool) -> Error:
    if is_of_caller and hold.session.engine.closing:
        return make_error("closed", "this client was closed")
    loss = hold.loss()
    how = f"lost ({loss})" if loss else "handed over" if hold.is_recalled \
        else "released by a commit, or by another thread or task"
    error = make_error("guard_failed", (
        f"this code was started under the lock or other grant {hold.shown_path}, which was {how}: "
        "end its block or release its mutex first, or pass guard=tidelock.UNGUARDED"))
    error.__cause__ = loss
    return error


def of_write(client: BaseClient, guard: Guard) -> Guards:
    if guard is IMPLICIT and not client._bound and not _fences.get() and not _submitters.get():
        return client._bare
    if client._bound or guard is UNGUARDED:
        return of_acquisition(client, guard)
    nodes = [] if guard is IMPLICIT else _explicit(client._prefix, guard)
    # A grant of this client shows that the write does not belong to another client's block.
    own, inherited = enclosing(client, False, getattr(guard, "client", None) is client)
    nodes = [*((path, hold.token) for hold in own for path in hold.paths), *nodes]
    holding = [*own, *inherited]
    if not nodes and _submitters.get():
        inherited = sum(enclosing(client, fences=_submitters.get()), inherited)
    return Guards(list(dict.fromkeys(nodes)), inherited, holding, client._bare.outer, True,
                  not nodes)


def of_acquisition(client: BaseClient, guard: Guard) -> Guards:
    """The enclosing blocks do not guard it, because a block's task may wait for its lock."""
    nodes = [] if guard is IMPLICIT or guard is UNGUARDED else _explicit(client._prefix, guard)
    if client._bound:
        bound, loss = client._bound._hold, client._bound.error
        if loss or bound.ended:
            raise make_error("guard_failed", (
                f"the lock or other grant {bound.shown_path}, which guards this call, was "
                f"{f'lost ({loss})' if loss else 'released'}"))
        nodes = [*((path, bound.token) for path in bound.paths), *nodes]
    if guard is UNGUARDED:
        return OPTED_OUT._replace(nodes=nodes)
    if client._bound:  # the loss of another grant does not affect a guarded view
        held = [hold for fence in _fences.get() if not fence.is_lifted and (hold := fence.hold())]
        return Guards(nodes, (), held, client._bare.outer)
    own, inherited = enclosing(client, True) if _fences.get() else ((), ())
    return Guards(nodes, (), [*own, *inherited], client._bare.outer)


def _explicit(prefix: Prefix, guard: Any) -> List[Tuple[str, int]]:
    if hasattr(guard, "_hold"):  # it has full paths, even if its client has another prefix
        return [(path, _token(guard)) for path in guard._hold.paths]
    if isinstance(guard, Lease):
        return list(guard.guards)
    if hasattr(guard, "token"):
        return [_node(prefix, path, guard.token)
                for path in getattr(guard, "paths", None) or [guard.path]]
    if not isinstance(guard, (list, tuple)) or not guard:
        raise make_error("bad_params", "a guard must be a grant or a (path, token) pair, not "
                         f"{guard!r:.40}: test the result of a `try_` method first, omit `guard`, "
                         "or pass tidelock.UNGUARDED")
    if len(guard) == 2 and isinstance(guard[0], str):
        return [_node(prefix, guard[0], guard[1])]
    return [node for one in guard for node in _explicit(prefix, one)]


def _node(prefix: Prefix, path: object, token: object) -> Tuple[str, int]:
    """The result of `call` has a full path, and a grant's `path` does not."""
    if not isinstance(path, str) or not isinstance(token, int):
        raise make_error("bad_params", "a guard's path must be a str, and its token an int")
    return path if prefix.contains(path) else prefix.add(path), token


def _token(grant: BaseGrant) -> int:
    """The servers keep a grant for a short time after the client has reported its loss."""
    error = grant.error
    if error and error.name == "no_node":
        raise make_error("guard_failed",
                         f"the lock that guards this write is no longer held ({error})")
    # After an expiry, the write fails with `session_expired` unless it has another session.
    return IMPOSSIBLE_TOKEN if error and error.name == "session_expired" else grant.token
