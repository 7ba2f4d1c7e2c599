"""What each public method sends and returns, without I/O.

An operation is a generator that yields requests and receives their results. The blocking client
and the asyncio client run the same operations. Arguments are checked and encoded in the caller.
"""
from __future__ import annotations

import math
from typing import (Any, Dict, Generator, Iterable, List, Optional, Protocol, Sequence, Tuple,
                    TypeVar, Union)

from ._core.engine import Options
from ._core.grants import Hold
from ._core.prefix import PATH
from ._core.request import Batch, Control, Request, Write
from ._core.timers import clock
from .errors import Error, copy_error, make_error, name_subject
from .values import Data, DeadLetter, Leader, Member, Node, Version

T = TypeVar("T")
Operation = Generator[Request, Any, T]

# A server enforces `wait`. The local timer fires this much later, in case no server responds.
WAIT_GRACE_S = 0.5
FOREVER_S = 1e9  # longer time limits do not fit into every timer
SERVER_WAIT_S_MAX = 86400  # a longer wait is ended by the local timer
# The servers enforce these limits too, but report them in milliseconds.
SESSION_S_MIN, SESSION_S_MAX, DELAY_S_MAX = 1, 600, 60
# `lock.remaining` is called if an acquisition took more than this share of the maximum hold time.
HOLD_REFRESH_SHARE = 0.05
IMPOSSIBLE_TOKEN = (1 << 63) - 1

RELEASES = {
    "lock.acquire": "lock.release",
    "lock.acquire_all": "lock.release",
    "rwlock.read": "rwlock.release",
    "rwlock.write": "rwlock.release",
    "rwlock.upgrade": "rwlock.release",
    "rwlock.downgrade": "rwlock.release",
    "semaphore.acquire": "semaphore.release",
    "election.campaign": "election.resign",
    "queue.claim": "queue.give_back",
    "registry.join": "registry.leave",
    "id.lease": "id.release",
}


class HasToken(Protocol):
    @property
    def path(self) -> str:
        ...

    @property
    def token(self) -> int:
        ...


OneGuard = Union[HasToken, Tuple[str, int]]
HeldGuard = Union[OneGuard, Sequence[OneGuard]]
"""A grant, a ``(path, token)`` pair, or a list of these."""
Guard = Optional[HeldGuard]


class _NoGuard(Tuple[OneGuard, ...]):
    """The default of `guard`, which differs from the None of a failed `try_lock`."""


NO_GUARD: HeldGuard = _NoGuard()


# --- arguments ---


def seconds(name: str, value: float, error: str = "bad_params") -> float:
    if isinstance(value, bool) or not isinstance(value, (int, float)) or value != value:
        raise make_error(error, f"{name} must be a number of seconds, not {value!r}")
    return math.inf if value >= FOREVER_S else max(value, 0)


def deadline(timeout: Optional[float]) -> Optional[float]:
    return None if timeout is None else clock() + seconds("timeout", timeout)


def client_options(session: Optional[float], reopen_session: bool, timeout: float,
                   request_timeout: Optional[float]) -> Options:
    session_s = seconds("session", session or 0, "config")
    if session and not SESSION_S_MIN <= session_s <= SESSION_S_MAX:
        raise make_error("bad_option", f"the session timeout must be {SESSION_S_MIN} to "
                                       f"{SESSION_S_MAX} seconds, not {session!r}")
    if request_timeout is not None:
        request_timeout = seconds("request_timeout", request_timeout, "config")
    return Options(math.ceil(session_s * 1000), reopen_session and session_s > 0,
                   math.inf if timeout is None else seconds("timeout", timeout, "config"),
                   request_timeout)


def _guard_token(grant: Any) -> Any:
    """The servers keep a grant for a short time after the client has reported its loss."""
    error = getattr(grant, "error", None)
    cause = error.name if isinstance(error, Error) else ""
    if cause == "no_node":
        raise make_error("guard_failed",
                         f"the lock that guards this write is no longer held ({error})")
    # After an expiry, the write fails with `session_expired` unless it has another session.
    return IMPOSSIBLE_TOKEN if cause == "session_expired" else grant.token


def _guards(guard: Any) -> List[List[Any]]:
    if hasattr(guard, "token"):
        token = _guard_token(guard)
        nodes = getattr(guard, "_hold", guard)  # a hold's paths include the prefix
        return [[path, token] for path in getattr(nodes, "paths", None) or [nodes.path]]
    if not isinstance(guard, (list, tuple)):
        raise make_error("bad_params", "a guard must be a Grant (such as a held lock) or a (path, "
                                       f"token) pair, not {type(guard).__name__}")
    if len(guard) == 2 and isinstance(guard[0], str):
        return [list(guard)]
    return [pair for one in guard for pair in _guards(one)]


def _check_data(data: object) -> None:
    if not isinstance(data, (str, bytes, bytearray, memoryview)):
        raise make_error("bad_params", f"the data must be str or bytes, not {type(data).__name__}")


def _given(**args: Any) -> Dict[str, Any]:
    return {name: value for name, value in args.items() if value is not None}


def as_bytes(value: Union[str, bytes, None]) -> bytes:
    """A recipe returns a string as text or as bytes, depending on its content."""
    return value.encode("utf-8", "surrogateescape") if isinstance(value, str) else value or b""


def as_text(value: Union[str, bytes]) -> str:
    return value if isinstance(value, str) else value.decode("utf-8", "surrogateescape")


# --- requests ---


def read_request(method: str, args: Sequence[Any], options: Dict[str, Any],
                 until: Optional[float]) -> Request:
    request = Request(method, args, options)
    request.deadline, request.reports_expiry = until, True
    return request


def write_request(method: str, args: Sequence[Any], options: Dict[str, Any], guard: Guard,
                  timeout: Optional[float]) -> Write:
    if guard:  # in 0.2.0, every false value means that there is no guard
        options["guard"] = _guards(guard)
    request = Write(method, args, options)
    request.is_unguarded = not guard and guard is not NO_GUARD
    request.deadline = deadline(timeout)
    if method == "call" and len(args) == 2 and isinstance(args[0], str):
        request.function, request.may_wait = args[0], True
        request.release = RELEASES.get(args[0], "")
        named = args[1] if isinstance(args[1], dict) else {}
        if args[0] == "queue.take":
            request.queue = named.get("path", "")
        elif args[0] == "registry.join":
            request.member = f"{named.get('path')}/members/{named.get('id')}"
        elif args[0] == "queue.claim" and type(named.get("lease")) is int:
            request.lease = clock(), named["lease"] / 1000
    return request


def _waiting_call(function: str, args: Any, wait: Optional[float], guard: Guard = NO_GUARD,
                  timeout: Optional[float] = None) -> Write:
    limit = math.inf if wait is None else seconds("wait", wait)
    options = {} if limit > SERVER_WAIT_S_MAX else {"timeout_ms": max(1, int(limit * 1000))}
    request = write_request("call", (function, args), options, guard, timeout)
    request.deadline = min(request.deadline or math.inf, clock() + limit + WAIT_GRACE_S)
    return request


def connect(timeout: float) -> Operation[None]:
    request = Control("connect")
    request.deadline = deadline(timeout)
    yield request


# --- nodes ---


def get_request(path: str, options: Dict[str, Any], timeout: Optional[float]) -> Request:
    """`get` is not an operation, because a generator would cost a tenth of its throughput."""
    return read_request("get", (path,), options, deadline(timeout))


def as_node(got: Dict[str, Any]) -> Node:
    stat = got["stat"]
    return tuple.__new__(Node, (got["data"], stat["version"], stat["czxid"], stat))


def get_many(paths: Iterable[str], options: Dict[str, Any],
             timeout: Optional[float]) -> Operation[List[Optional[Node]]]:
    if isinstance(paths, (str, bytes)):
        raise make_error("bad_params", "`paths` must be a list: use get() to read a single path")
    batch = Batch([get_request(path, options, None) for path in paths])
    batch.deadline = deadline(timeout)
    results = (yield batch) if batch.parts else []
    return [got and as_node(got) for got in results]


def exists(path: str, timeout: Optional[float]) -> Operation[bool]:
    try:
        yield read_request("stat", (path,), {}, deadline(timeout))
    except Error as error:
        if error.name != "no_node":
            raise
        return False
    return True


def children(path: str, timeout: Optional[float]) -> Operation[List[str]]:
    names: List[str] = []
    until = deadline(timeout)
    while True:
        page = yield read_request("children", (path,), {"after": names[-1]} if names else {}, until)
        names += page["children"]
        if not page["more"]:
            return names


def create(path: str, data: Data, options: Dict[str, Any], guard: Guard,
           timeout: Optional[float]) -> Operation[str]:
    created: str = (yield write_request("create", (path, data), options, guard, timeout))["path"]
    return created


def set_data(path: str, data: Data, version: int, guard: Guard,
             timeout: Optional[float]) -> Operation[int]:
    done = yield write_request("set", (path, data), {"version": version}, guard, timeout)
    new_version: int = done["stat"]["version"]
    return new_version


def delete(path: str, version: int, guard: Guard, timeout: Optional[float]) -> Operation[None]:
    yield write_request("delete", (path,), {"version": version}, guard, timeout)


# --- recipes ---


def call(function: str, args: Any, wait: Optional[float], back: str, guard: Guard,
         timeout: Optional[float]) -> Operation[Any]:
    # Generated clients pass None if their caller has given no guard.
    request = _waiting_call(function, args, wait, NO_GUARD if guard is None else guard, timeout)
    request.release = back or request.release
    return (yield request)["value"]


def _update(function: str, args: Dict[str, Any], guard: Guard,
            timeout: Optional[float]) -> Operation[Any]:
    """Calls a function that never waits."""
    request = write_request("call", (function, args), {}, guard, timeout)
    request.may_wait = False
    return (yield request)["value"]


def query(function: str, args: Any, until: Optional[float]) -> Operation[Any]:
    """Without a deadline of its own, a follower passes infinity and outlasts every outage."""
    request = Request("query", (function, args))
    request.deadline, request.insistent = until, until == math.inf
    return (yield request)["value"]


def acquire(function: str, args: Any, wait: Optional[float], release: str = "",
            opens_session: bool = False) -> Operation[Hold]:
    request = _waiting_call(function, args, wait)
    request.release, request.opens_session = release or request.release, opens_session
    if not request.release:
        raise make_error("bad_params", f"{function} has no known release function: pass "
                                       "release=FUNCTION_NAME to specify the recipe function that "
                                       "releases the lock")
    hold = yield from _hold(request)
    if not hold:
        raise make_error("timeout", f"the recipe function {function} returned without "
                                    "acquiring a lock")
    return hold


def try_acquire(function: str, args: Dict[str, Any],
                timeout: Optional[float]) -> Operation[Optional[Hold]]:
    request = write_request("call", (function, {**args, "try": True}), {}, NO_GUARD, timeout)
    request.may_wait = False
    return _hold(request)


def convert(function: str, hold: Hold, wait: Optional[float]) -> Operation[Hold]:
    request = _waiting_call(function, {"path": hold.path, "token": hold.token}, wait)
    request.replaces = hold
    converted = yield from _hold(request)
    assert converted
    return converted


def _hold(request: Write) -> Operation[Optional[Hold]]:
    request.wants_hold = True
    hold: Optional[Hold] = yield request
    if hold and not is_held(hold):  # the process was paused after the response had arrived
        cause = loss(hold)
        if cause.name != "no_node":
            raise name_subject(cause, *request.subject())
        if len(hold.paths) > 1:  # the other locks are still held
            yield hold.release_call()
        raise lock_lost(hold, cause)
    return hold


def _milliseconds(name: str, value: Optional[float]) -> Optional[int]:
    if value is None:
        return None
    return math.ceil(round(min(seconds(name, value), FOREVER_S) * 1000, 6))


def lock_args(path: Optional[str], reentrant: bool, delay: Optional[float] = None,
              max_hold: Optional[float] = None) -> Dict[str, Any]:
    if delay is not None and seconds("delay", delay) > DELAY_S_MAX:
        raise make_error("bad_params",
                         f"the lock delay must be 0 to {DELAY_S_MAX} seconds, not {delay!r}")
    return _given(path=path, reentrant=reentrant or None, delay=_milliseconds("delay", delay),
                  max_hold=_milliseconds("max_hold", max_hold))


def lock_all_args(paths: Iterable[str], delay: Optional[float],
                  max_hold: Optional[float]) -> Dict[str, Any]:
    if isinstance(paths, (str, bytes)):
        raise make_error("bad_params", "`paths` must be a list of paths, not a single string")
    return {"paths": list(paths), **lock_args(None, False, delay, max_hold)}


def set_deadline(hold: Hold, sent: float) -> Operation[None]:
    """`remaining` counts from when the call was `sent`, so after a wait it is read again."""
    remaining, now = hold.value["remaining"] / 1000, clock()
    if now - sent > remaining * HOLD_REFRESH_SHARE:
        args = {"path": hold.path, "token": hold.token}
        current = yield from _update("lock.remaining", args, NO_GUARD, remaining)
        sent, remaining = now, current["remaining"] / 1000
    hold.deadline = sent + remaining


def semaphore_args(path: str, limit: Optional[int], weight: int) -> Dict[str, Any]:
    return _given(path=path, limit=limit, weight=weight)


def is_held(hold: Hold) -> bool:
    return not hold.ended and hold.session.is_alive() and not hold.is_overdue()


def loss(hold: Hold) -> Error:
    """The reason why a hold is no longer held."""
    if hold.ended and not hold.error:
        return make_error("released", "this client has already released it")
    if not hold.error and hold.is_overdue():
        return hold.expired()
    return copy_error(hold.error) if hold.error else make_error(
        "session_expired", "the session has ended: the client could not renew it in time")


def require_held(hold: Hold) -> None:
    if not is_held(hold):
        raise lock_lost(hold, loss(hold))


def lock_lost(hold: Hold, cause: Error) -> Error:
    what = "is not held" if cause.name == "released" else "was lost while in use"
    error = make_error("lock_lost", f"the lock or other grant {hold.shown_path} {what} ({cause})")
    error.__cause__, error.path = cause, hold.shown_path
    return error


def loss_before_release(hold: Hold, release: Write) -> Optional[Error]:
    """Interprets a finished release. Raises errors that say nothing about the grant."""
    error = release.error
    if error and error.name not in ("session_expired", "guard_failed", "closed"):
        raise error
    return lock_lost(hold, loss(hold)) if hold.error else None


def proclaim(hold: Hold, value: str, timeout: Optional[float]) -> Operation[None]:
    args = {"path": hold.path, "token": hold.token, "value": value}
    yield from _update("election.proclaim", args, NO_GUARD, timeout)


def leader(path: str, until: Optional[float]) -> Operation[Optional[Leader]]:
    seen = yield from query("election.observe", {"path": path}, until)
    if not seen or "token" not in seen:
        return None
    value = seen.get("value")
    return Leader(None if value is None else as_text(value), seen["token"], seen["session"])


def config_query(function: str, args: Dict[str, Any], until: Optional[float]) -> Operation[Any]:
    try:
        return (yield from query(function, args, until))
    except Error as error:
        if error.name != "read_only":
            raise
    # The recipe must turn a plain write of the node into a version. That is safe to repeat.
    request = Request("call", (function, args))
    request.deadline, request.insistent = until, until == math.inf
    return (yield request)["value"]


def as_version(found: Dict[str, Any]) -> Version:
    return Version(found["version"], as_bytes(found.get("data")), found["zxid"])


def config_get(path: str, version: Optional[int],
               timeout: Optional[float]) -> Operation[Optional[Version]]:
    args = _given(path=path, version=version)
    found = yield from config_query("config.get", args, deadline(timeout))
    return as_version(found) if found else None


def config_put(path: str, data: Data, version: Optional[int], keep: Optional[int], guard: Guard,
               timeout: Optional[float]) -> Operation[int]:
    _check_data(data)
    args = _given(path=path, data=data, version=version, keep=keep)
    stored: int = (yield from _update("config.put", args, guard, timeout))["version"]
    return stored


def config_rollback(path: str, version: int, guard: Guard,
                    timeout: Optional[float]) -> Operation[int]:
    args = {"path": path, "version": version}
    stored: int = (yield from _update("config.rollback", args, guard, timeout))["version"]
    return stored


def item_args(path: str, data: Data, priority: Optional[int], max_size: Optional[int],
              delay: Optional[float], max_attempts: Optional[int]) -> Dict[str, Any]:
    _check_data(data)
    return _given(path=path, value=data, priority=priority, max=max_size,
                  delay=_milliseconds("delay", delay), max_attempts=max_attempts)


def queue_add(args: Dict[str, Any], guard: Guard, timeout: Optional[float]) -> Operation[str]:
    added = yield from _update("queue.add", args, guard, timeout)
    return as_text(added.get("id") or added["item"])


def queue_by_id(function: str, outcome: str, args: Dict[str, Any], item_id: str, guard: Guard,
                timeout: Optional[float]) -> Operation[bool]:
    if not isinstance(item_id, str):
        raise make_error("bad_params",
                         f"the ID of a queue item must be a str, not {type(item_id).__name__}")
    return bool((yield from _update(function, {**args, "id": item_id}, guard, timeout))[outcome])


def claim_args(path: str, lease: Optional[float]) -> Dict[str, Any]:
    return _given(path=path, lease=_milliseconds("lease", lease))


def claim_extend(hold: Hold, timeout: Optional[float]) -> Operation[None]:
    args, sent = {"path": hold.path, "token": hold.token}, clock()
    require_held(hold)
    if not (yield from _update("queue.extend", args, NO_GUARD, timeout))["extended"]:
        raise lock_lost(hold, hold.deleted())
    require_held(hold)
    if hold.lease:
        hold.deadline = max(hold.deadline, sent + hold.lease)


def claim_retry(hold: Hold, delay: float, error: Optional[str],
                timeout: Optional[float]) -> Operation[bool]:
    args = _given(path=hold.path, token=hold.token, delay=_milliseconds("delay", delay),
                  error=error)
    request = write_request("call", ("queue.retry", args), {}, NO_GUARD, timeout)
    request.may_wait, request.replaces = False, hold
    require_held(hold)
    result = (yield request)["value"]
    if not result["returned"]:
        raise lock_lost(hold, hold.deleted())
    hold.ended_with = "queue.give_back"
    return bool(result["dead"])


def dead_letters(path: str, until: Optional[float]) -> Operation[List[DeadLetter]]:
    found: List[DeadLetter] = []
    after = None
    while True:
        page = yield from query("queue.dead", _given(path=path, after=after), until)
        found += [DeadLetter(as_text(item["id"]), as_bytes(item["value"]), item["attempts"],
                             as_text(item.get("error", ""))) for item in page["items"]]
        if not page["more"]:
            return found
        after = page["after"]


def queue_size(path: str, timeout: Optional[float]) -> Operation[int]:
    state = yield from query("queue.state", {"path": path}, deadline(timeout))
    return int(state["size"] + state["abandoned"]) if state else 0


def counter_get(path: str, timeout: Optional[float]) -> Operation[int]:
    value: int = (yield from query("counter.get", {"path": path}, deadline(timeout)))["value"]
    return value


def counter_update(function: str, guard: Guard, timeout: Optional[float],
                   **args: Any) -> Operation[int]:
    value: int = (yield from _update(function, _given(**args), guard, timeout))["value"]
    return value


def counter_wait(path: str, at_least: int, wait: Optional[float]) -> Operation[int]:
    request = _waiting_call("counter.wait", {"path": path, "at_least": at_least}, wait)
    value: int = (yield request)["value"]["value"]
    return value


def join_args(path: str, member: str, data: str, state: str, take_over: bool,
              health_timeout: Optional[float]) -> Dict[str, Any]:
    return {"path": path, "id": member, "data": data, "state": state, "take_over": take_over,
            **_given(health_timeout=_milliseconds("health_timeout", health_timeout))}


def join(args: Dict[str, Any], timeout: Optional[float],
         opens_session: bool = False) -> Operation[Hold]:
    request = write_request("call", ("registry.join", args), {}, NO_GUARD, timeout)
    request.may_wait, request.opens_session = False, opens_session
    hold = yield from _hold(request)
    assert hold
    return hold


def member_update(hold: Hold, path: str, member: str, data: Optional[str], state: Optional[str],
                  timeout: Optional[float]) -> Operation[None]:
    args = _given(path=path, id=member, data=data, state=state)
    yield from _update("registry.update", args, (hold.path, hold.token), timeout)


def heartbeat(hold: Hold, timeout: Optional[float]) -> Operation[None]:
    args = {"path": hold.path, "token": hold.token}
    yield from _update("registry.heartbeat", args, (hold.path, hold.token), timeout)


def as_member(found: Dict[str, Any]) -> Member:
    return Member(found["id"], as_text(found.get("data", "")), found["state"], found["token"],
                  found["session"])


def check_path(path: object) -> None:
    if not isinstance(path, str) or not PATH.fullmatch(path):
        raise make_error("bad_path", "the path must be a string that starts with a slash. It "
                         "must not contain control characters, empty components, or the "
                         'components "." and ".."')


def check_member_state(state: Optional[str]) -> None:
    if state not in (None, "up", "draining", "down"):
        raise make_error("bad_params", f"the state must be up, draining or down, not {state!r}")


def members(path: str, state: Optional[str], until: Optional[float]) -> Operation[List[Member]]:
    found: List[Member] = []
    after = None
    while True:
        page = yield from query("registry.list", _given(path=path, state=state, after=after), until)
        found += map(as_member, page["members"])
        if not page["more"]:
            return found
        after = page["after"]
