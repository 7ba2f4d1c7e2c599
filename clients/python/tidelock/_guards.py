"""The guards of a write: those of the blocks around the caller, and the explicit one.

A block's fence is in a context variable, so the tasks that the block starts inherit it.
"""
from __future__ import annotations

import contextvars
import enum
import sys
import threading
from typing import TYPE_CHECKING, Any, Dict, List, Optional, Protocol, Sequence, Tuple, Union

from ._core.grants import Hold
from ._core.prefix import Prefix
from ._fork import Inheritable
from .cancel import active_scopes
from .errors import Error, make_error

if TYPE_CHECKING:
    from ._base import BaseGrant

IMPOSSIBLE_TOKEN = (1 << 63) - 1
BLOCKED = ("/", 0)  # as a guard: the caller cannot release the grants of the guards after it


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
"""As a `guard`, this exempts a write from the guards of the enclosing blocks."""

OneGuard = Union[HasToken, Tuple[str, int]]
Guard = Union[OneGuard, Sequence[OneGuard], GuardMode]
"""A grant, a ``(path, token)`` pair, a list of these, or `UNGUARDED`."""
Nodes = Sequence[Tuple[str, int]]  # guards as they are sent
BARE: Nodes = []  # recognized by identity: the application has given no guard, and no opt-out
OPTED_OUT: Nodes = []  # recognized likewise


class Fence:
    """Makes a grant guard the caller's writes, until `remove`."""

    def __init__(self, grant: Optional[BaseGrant], owner: object = None) -> None:
        self.owner = owner  # the thread or task of a block
        self.grant = grant  # None while an acquisition is pending
        if grant:
            grant._hold.is_loose = False
        self.is_lifted = False  # only a loss or a failure still fails the writes
        self.is_removed = False
        self.failure = ""  # the class of the exception that has ended the block
        self._token: Optional[contextvars.Token[None]] = _origin.set(None)
        _fences.set((*(f for f in _fences.get() if not f.is_lifted or f.failure or f.loss()), self))

    def hold(self) -> Optional[Hold]:
        hold = self.grant._hold if self.grant else None
        while hold and hold.successor:
            hold = hold.successor
        return hold

    def loss(self) -> Optional[Error]:
        hold = self.hold()
        return hold.loss() if hold else None

    def fail(self, error: Optional[BaseException]) -> None:
        if error is not None and not isinstance(error, GeneratorExit):  # that is only a `break`
            self.failure = type(error).__name__

    def remove(self, error: Optional[BaseException] = None) -> None:
        """Frees the caller. The tasks that it has started keep failing after a loss or an error."""
        self.fail(error)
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


def is_in_block() -> bool:
    return bool(_fences.get())


def leave_all_blocks() -> None:
    _fences.set(())


def lift(hold: Hold) -> None:
    """The caller ends a hold. If it is outside the hold's block, that block stays fenced."""
    for fence in _fences.get():
        if fence.hold() is hold:
            fence.is_lifted = True


def fail(grant: object, error: BaseException) -> None:
    """The code of the caller's block has failed, although the block will not see the exception."""
    for fence in _fences.get():
        if fence.grant is grant:
            fence.fail(error)


def remove_fences(grant: BaseGrant, error: Optional[BaseException]) -> None:
    for fence in _fences.get():
        if fence.grant is grant:
            fence.remove(error)


def enclosing(client: object) -> List[Hold]:
    """Returns the holds that guard the caller's writes, or raises if one of them has ended."""
    holds = []
    for fence in _fences.get():
        grant, hold = fence.grant, fence.hold()
        if not grant or not hold or grant.client is not client or grant._driver.forked:
            continue
        is_lifted = fence.is_lifted  # read first, because another thread sets it after `failure`
        loss = hold.loss()
        if loss or fence.failure or hold.ended and not is_lifted:
            if not fence.leave_origin():
                raise _fenced(hold, loss, fence.failure)
        elif not is_lifted:
            holds.append(hold)
    return holds


def of_blocked_caller(client: object) -> Nodes:
    """Returns the guards that tell the leader which grants stay held during an unlimited wait."""
    if not _fences.get() or active_scopes.get():
        return ()
    task = _current_task()
    owners = (threading.get_ident(), task) if task else (threading.get_ident(),)
    held = enclosing(client)
    nodes = [(path, hold.token) for fence in _fences.get() if fence.owner in owners
             for hold in held if hold is fence.hold() for path in hold.paths]
    if not nodes or task and _may_time_out(task):
        return ()
    return [BLOCKED, *dict.fromkeys(nodes)]


def _may_time_out(task: Any) -> bool:
    """Whether the loop has a timer other than a sleep or a client's. There is no public way to ask.

    Any such timer may end the task, because a cancellation passes through `gather` and `wait_for`.
    """
    timers = getattr(task.get_loop(), "_scheduled", None)
    if timers is None:
        return True
    callbacks = (getattr(timer, "_callback", None) for timer in timers if not timer.cancelled())
    return any(getattr(callback, "__name__", "") != "_set_result_unless_cancelled"
               and not isinstance(getattr(callback, "__self__", None), Inheritable)
               for callback in callbacks)


def _current_task() -> object:
    try:
        return sys.modules["asyncio"].current_task()
    except (KeyError, AttributeError, RuntimeError):  # asyncio is not loaded, or has no loop here
        return None


def _fenced(hold: Hold, loss: Optional[Error], failure: str) -> Error:
    if hold.session.engine.closing:
        return make_error("closed", "this client was closed")
    if failure and not loss:
        return make_error("guard_failed", (
            f"this code was started under the lock or other grant {hold.shown_path}, by a block "
            f"that has failed with {failure}: start it outside the block, or pass "
            "guard=tidelock.UNGUARDED"))
    error = make_error("guard_failed", (
        f"this code runs under the lock or other grant {hold.shown_path}, which was "
        f"{f'lost ({loss})' if loss else 'released by a commit, or by another thread or task'}: "
        "end its block or release its mutex first, or pass guard=tidelock.UNGUARDED"))
    error.__cause__ = loss
    return error


def resolve(client: object, prefix: Prefix, guard: Guard) -> Nodes:
    """Returns all nodes that guard a write of the caller."""
    if guard is UNGUARDED:
        return OPTED_OUT
    if not _fences.get():
        return BARE if guard is IMPLICIT else _explicit(prefix, guard)
    nodes: Dict[Tuple[str, int], None] = {}
    for hold in enclosing(client):
        for path in hold.paths:
            nodes[path, hold.token] = None
    if guard is IMPLICIT:
        return list(nodes) or BARE
    return [*nodes, *(node for node in _explicit(prefix, guard) if node not in nodes)]


def _explicit(prefix: Prefix, guard: Any) -> List[Tuple[str, int]]:
    if hasattr(guard, "_hold"):  # it has full paths, even if its client has another prefix
        return [(path, _token(guard)) for path in guard._hold.paths]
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
