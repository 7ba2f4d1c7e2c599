"""A request, from its encoding in the caller to its one outcome."""
from __future__ import annotations

import math
import random
import struct
from typing import TYPE_CHECKING, Any, Callable, Dict, List, NamedTuple, Optional, Sequence, Tuple

from ..errors import Error, make_error, name_subject
from .codec import encode, pack, unpack
from .prefix import NO_PREFIX
from .timers import clock

if TYPE_CHECKING:
    import asyncio

    from .grants import Hold
    from .reporter import Origin
    from .timers import Timer

RETRY_HERE = ("busy", "pending")
RETRY_ELSEWHERE = ("no_quorum", "stopping", "disk_full", "closed", "not_attached")
RETRIED = RETRY_HERE + RETRY_ELSEWHERE

# A write is encoded with these placeholders as its last options, which are then cut off. Each
# copy gets the real numbers appended, so a write is encoded only once.
_PLACEHOLDERS = dict.fromkeys(("session", "seq", "ack"), (1 << 64) - 1)
_NUMBERS = struct.Struct(">9sQ5sQ5sQ")
_WAIT = struct.Struct(">Q")  # `timeout_ms` precedes these numbers, and is replaced likewise
_RESERVED = frozenset((*_PLACEHOLDERS, "abandon"))


class GrantKind(NamedTuple):
    """How to treat the grants of one function. The defaults are those of a declared grant."""

    label: str = "custom"  # for telemetry
    release: str = ""  # the function that ends a grant; "": the result names it
    outcomes: Tuple[str, ...] = ("released",)  # false in that function's result: the grant was gone
    remaining: str = ""  # the function that reads the time limit; "": FUNCTION._remaining
    is_claim: bool = False  # its release returns an item, and says whether that was used
    is_shared: bool = False  # other code of this client may get the same node, and release it
    is_patient: bool = False  # only a persistent rejection ends the retries of its acquisition


DECLARED = GrantKind()


class Guards(NamedTuple):
    """What a write depends on. The default is that of the library's own calls."""

    nodes: Sequence[Tuple[str, int]] = ()  # the option `guard`
    fence: Sequence[Hold] = ()  # like guards, except that their release fails nothing
    holding: Sequence[Hold] = ()  # of the enclosing blocks, to detect deadlocks
    outer: Sequence[Tuple[str, int, str]] = ()  # of the enclosing `tidelock lock` commands
    is_write: bool = False  # `outer` guards it; an acquisition only names those locks
    is_bare: bool = False  # nothing shows to which grant it belongs
    is_unguarded: bool = False  # the application has passed the opt-out


NO_GUARDS = Guards()


def is_temporary(error: Error) -> bool:
    """Whether a retry can succeed, on this server or on another."""
    return error.name in RETRIED and not error.details.get("persistent")


def retry_delay(error: Optional[Error] = None) -> float:
    delay_ms: float = error and error.details.get("retry_ms") or random.uniform(20, 200)
    return delay_ms / 1000


class Request:
    """A request without a sequence number, which is safe to repeat."""

    args: Sequence[Any] = ()
    deadline: Optional[float] = None  # None selects the client's default
    timer: Optional[Timer] = None
    callback: Optional[Callable[[Request], None]] = None
    future: Optional[asyncio.Future[None]] = None  # of a waiting task
    finished = False
    result: Any = None
    error: Optional[Error] = None
    offset = 0  # of its end, in the bytes of its connection
    upkeep = False
    insistent = False  # a write is sent even if its caller has left; a read outlasts the session
    uncancellable = False  # the caller waits for it even in a cancelled scope
    may_wait = False
    is_unguarded = False  # a write of the application with the opt-out
    reports_expiry = False  # see Engine.expiry_reported
    prefix = NO_PREFIX
    origin: Optional[Origin] = None  # only with a telemetry hook

    def __init__(self, method: str, args: Sequence[Any],
                 options: Optional[Dict[str, Any]] = None) -> None:
        self.method, self.args = method, args
        self.body = encode(method, [*args, options] if options else args)

    def subject(self) -> Tuple[str, Optional[str]]:
        """The method or recipe function, and its path, for error messages."""
        operation = str(self.args[0]) if self._is_recipe() else self.method
        return operation, ", ".join(self.paths()) or None

    def paths(self) -> List[str]:
        """The paths that the request names, as the application sees them."""
        target = self.args[1] if self._is_recipe() else self.args[0] if self.args else None
        if isinstance(target, dict):
            target = target.get("path") or target.get("paths")
        paths = target if isinstance(target, list) else [target]
        if not all(isinstance(path, str) and path[:1] == "/" for path in paths):
            return []
        return [self.prefix.strip(path) for path in paths]

    def _is_recipe(self) -> bool:
        return self.method in ("call", "query") and len(self.args) == 2

    def finish(self, result: Any, error: Optional[Error] = None) -> None:
        if self.finished:
            return
        if error and self.args and not self.upkeep:
            error = name_subject(error, *self.subject())
        self.result, self.error, self.finished = result, error, True
        future = self.future
        if future is not None and not future.done():
            future.set_result(None)
        if self.callback:
            self.callback(self)


class Batch(Request):
    """Several reads with one deadline. The result lists their results, or None for `no_node`."""

    reports_expiry = True

    def __init__(self, parts: List[Request]) -> None:
        self.method, self.parts, self.unanswered = "", parts, len(parts)

    def finish(self, result: Any, error: Optional[Error] = None) -> None:
        parts, self.parts = self.parts, []
        for part in parts:
            part.finished, part.callback = True, None
        super().finish(result, error)


class Upkeep(Request):
    """A request of the engine itself, which is valid on one connection only."""

    upkeep = True


class Control(Request):
    """A wait for a change of the engine's state. It is never sent."""

    def __init__(self, method: str) -> None:
        self.method = method


class Close(Control):
    """A call of `close` by a thread or a task."""

    uncancellable = True

    def __init__(self, caller: object = None) -> None:
        self.method, self.caller = "close", caller


class Pause(Request):
    """A sleep that ends with the client. It is never sent."""

    def __init__(self, until: float) -> None:
        self.method, self.deadline = "", until


class Write(Request):
    """A request with a sequence number, which must get a response even if its caller is gone."""

    function = ""  # of a recipe call
    member = ""  # the node of a shared grant
    lease = 0.0  # of a claim, in seconds
    made_at = 0.0  # of an acquisition, whose time limit counts from then
    undo: Optional[Callable[[Any], Write]] = None  # reverses a result that arrives too late
    is_nested = False  # an acquisition inside a block
    wait_until: Optional[float] = None  # when the servers must end the wait of a call
    kind: Optional[GrantKind] = None  # if this call is known to acquire something
    is_release = False  # it is never abandoned
    wants_hold = False  # the result is a Hold
    replaces: Optional[Hold] = None  # the grant that this call converts
    ends: Optional[Hold] = None  # the grant that this call releases
    guards = NO_GUARDS
    extra: Dict[str, Any] = {}  # options that were not known when it was encoded
    changes: Sequence[Sequence[Any]] = ()  # its operations, if they can create or delete a node
    opens_session = False
    session = 0
    seq = 0
    withdrawn = False
    unsure = False  # a copy without a response may still take effect
    abandoned: Optional[Error] = None  # the rejection that ended the retries
    rejected_at = math.inf  # the first rejection of a series
    last_rejected_at = -math.inf
    retry_at = 0.0
    weight = 0  # its share of the session's window of bytes
    is_filler = False
    nodes: Sequence[Tuple[str, int]] = ()  # of a release: they are deleted if it cannot run

    def __init__(self, method: str, args: Sequence[Any], options: Dict[str, Any],
                 wait: Optional[float] = None) -> None:
        if not _RESERVED.isdisjoint(options):
            raise make_error("bad_option", "do not pass the options `session`, `seq`, `ack` or "
                                           "`abandon`: the client library sets them")
        self.method, self.args = method, args
        if wait is None:
            self.body = _encode_write(method, args, options)
        else:
            self.wait_until, options = clock() + wait, {**options, "timeout_ms": (1 << 64) - 1}
            self.body = _encode_write(method, args, options)[:-_WAIT.size]

    def numbered(self, ack: int) -> bytes:
        body = self.body
        if self.wait_until is not None:
            body += _WAIT.pack(max(1, math.ceil((self.wait_until - clock()) * 1000)))
        return body + _NUMBERS.pack(b"\xa7session\xcf", self.session, b"\xa3seq\xcf", self.seq,
                                    b"\xa3ack\xcf", ack)

    def numbered_with(self, ack: int, options: Dict[str, Any]) -> bytes:
        message = unpack(b"\x92" + self.numbered(ack))[0]
        message[1][-1].update(self.extra, **options)
        return pack(message)[1:]

    def become_filler(self) -> None:
        """Turns into a write that has no effect but uses up the sequence number."""
        self.is_filler, self.method, self.wait_until, self.extra = True, "multi", None, {}
        self.body = _encode_write("multi", [[["check", "/", -1]]], {})

    def become_delete(self) -> None:
        """Turns into the deletion of the grant's first node, which needs no disk space."""
        self.method, self.body, self.nodes = "delete", cleanup_delete(self.nodes[0]).body, ()


def _encode_write(method: str, args: Sequence[Any], options: Dict[str, Any]) -> bytes:
    return encode(method, [*args, {**options, **_PLACEHOLDERS}])[:-_NUMBERS.size]


def cleanup_call(function: str, args: Dict[str, Any]) -> Write:
    """Returns a call that gives something back. It is never withdrawn."""
    write = Write("call", (function, args), {})
    write.function, write.insistent, write.uncancellable = function, True, True
    return write


def cleanup_delete(node: Tuple[str, int]) -> Write:
    """Returns the deletion of a grant's node. A recipe treats it like the end of the session."""
    write = Write("delete", node[:1], {"guard": [node]})
    write.insistent = write.is_release = True
    return write
