"""What each public method sends and returns, without I/O.

An operation is a generator that yields requests and receives their results. The blocking client
and the asyncio client run the same operations. Arguments are checked and encoded in the caller.
"""
from __future__ import annotations

import math
from typing import (Any, Callable, Dict, Generator, Iterable, List, Optional, Sequence, TypeVar,
                    Union)

from ._built_ins import describe_call, kind_of
from ._core.engine import Options
from ._core.grants import Hold
from ._core.prefix import PATH
from ._core.request import NO_GUARDS, Batch, Control, Guards, Request, Write, cleanup_call
from ._core.timers import clock
from ._guards import is_in_block, lift
from ._guards import OPTED_OUT
from .errors import Error, copy_error, make_error, name_subject
from .values import Data, DeadLetter, Leader, Lease, Member, Node, Version

T = TypeVar("T")
Operation = Generator[Request, Any, T]

# A server enforces `wait`. The local timer fires this much later, in case no server responds.
WAIT_GRACE_S = 0.5
FOREVER_S = 1e9  # longer time limits do not fit into every timer
SERVER_WAIT_S_MAX = 86400  # a longer wait is ended by the local timer
# The servers enforce these limits too, but report them in milliseconds.
SESSION_S_MIN, SESSION_S_MAX, DELAY_S_MAX = 1, 600, 60
LISTING_ATTEMPTS = 10


# --- arguments ---


def seconds(name: str, value: float, error: str = "bad_params") -> float:
    if isinstance(value, bool) or not isinstance(value, (int, float)) or value != value:
        raise make_error(error, f"{name} must be a number of seconds, not {value!r}")
    return math.inf if value >= FOREVER_S else max(value, 0)


def deadline(timeout: Optional[float]) -> Optional[float]:
    return None if timeout is None else clock() + seconds("timeout", timeout)


def client_options(session: Optional[float], reopen_session: bool, timeout: float,
                   request_timeout: Optional[float], lease: Optional[float]) -> Options:
    if lease is not None and not 1 <= seconds("lease", lease, "config") <= 30 * 86400:
        raise make_error("bad_option", f"a lease must last 1 second to 30 days, not {lease!r}")
    session_s = seconds("session", session or 0, "config")
    if session and not SESSION_S_MIN <= session_s <= SESSION_S_MAX:
        raise make_error("bad_option", f"the session timeout must be {SESSION_S_MIN} to "
                                       f"{SESSION_S_MAX} seconds, not {session!r}")
    if request_timeout is not None:
        request_timeout = seconds("request_timeout", request_timeout, "config")
    return Options(math.ceil(session_s * 1000), reopen_session is not False and session_s > 0,
                   math.inf if timeout is None else seconds("timeout", timeout, "config"),
                   request_timeout, math.ceil((lease or 0) * 1000))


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


def write_request(method: str, args: Sequence[Any], options: Dict[str, Any], guard: Guards,
                  timeout: Optional[float], wait: Optional[float] = None) -> Write:
    if guard.nodes:
        options["guard"] = guard.nodes
    request = Write(method, args, options, wait)
    request.deadline, request.guards = deadline(timeout), guard
    request.is_unguarded = guard.is_unguarded
    if method == "call" and len(args) == 2 and isinstance(args[0], str):
        request.function, request.may_wait = args[0], True
        describe_call(request, args[0], args[1] if isinstance(args[1], dict) else {})
    elif method in ("create", "delete", "delete_tree"):
        request.changes = [(method, *args, options)]
    elif method == "multi" and args and isinstance(args[0], (list, tuple)):
        request.changes = [op if op and isinstance(op, (list, tuple)) else [""] for op in args[0]]
    return request


def _waiting_call(function: str, args: Any, wait: Optional[float], guard: Guards = NO_GUARDS,
                  timeout: Optional[float] = None) -> Write:
    limit = math.inf if wait is None else seconds("wait", wait)
    request = write_request("call", (function, args), {}, guard, timeout,
                            None if limit > SERVER_WAIT_S_MAX else limit)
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


def _listing(next_request: Callable[[List[Any], Dict[str, Any]], Request]) -> Operation[List[Any]]:
    """Returns all pages of one moment. `next_request` gets the pages so far, and the options."""
    for _ in range(LISTING_ATTEMPTS):
        request = next_request([], {})
        first = yield request
        pages = [first.get("value", first)]
        while pages[-1]["more"]:
            try:
                result = yield next_request(pages, {"snapshot": first["snapshot"]})
            except Error as error:
                if error.name != "bad_option":  # the snapshot has ended
                    raise
                break
            pages.append(result.get("value", result))
        else:
            return pages
    raise name_subject(make_error("busy", "the listing's snapshot ended too often: retry"),
                       *request.subject())


def _query_pages(function: str, args: Dict[str, Any],
                 until: Optional[float]) -> Operation[List[Any]]:
    def next_request(pages: List[Any], options: Dict[str, Any]) -> Request:
        position = {"after": pages[-1]["after"]} if pages else {}
        return _query_request(function, {**args, **position}, options, until)

    return _listing(next_request)


def children(path: str, timeout: Optional[float]) -> Operation[List[str]]:
    def next_request(pages: List[Any], options: Dict[str, Any]) -> Request:
        position = {"after": pages[-1]["children"][-1]} if pages else {}
        return read_request("children", (path,), {**options, **position}, until)

    until = deadline(timeout)
    return [name for page in (yield from _listing(next_request)) for name in page["children"]]


def create(path: str, data: Data, options: Dict[str, Any], guard: Guards,
           timeout: Optional[float]) -> Operation[str]:
    created: str = (yield write_request("create", (path, data), options, guard, timeout))["path"]
    return created


def set_data(path: str, data: Data, version: int, guard: Guards,
             timeout: Optional[float]) -> Operation[int]:
    done = yield write_request("set", (path, data), {"version": version}, guard, timeout)
    new_version: int = done["stat"]["version"]
    return new_version


def put(path: str, data: Data, ttl_ms: Optional[int], guard: Guards,
        timeout: Optional[float]) -> Operation[int]:
    options = {} if ttl_ms is None else {"ttl_ms": ttl_ms}
    done = yield write_request("put", (path, data), options, guard, timeout)
    version: int = done["stat"]["version"]
    return version


def delete(path: str, version: int, guard: Guards, timeout: Optional[float]) -> Operation[None]:
    yield write_request("delete", (path,), {"version": version}, guard, timeout)


# --- recipes ---


def call(function: str, args: Any, wait: Optional[float], back: str, guard: Guards,
         timeout: Optional[float]) -> Operation[Any]:
    def give_back(value: Any) -> Write:
        write = cleanup_call(back, value)
        write.is_release = True
        return write

    request = _waiting_call(function, args, wait, guard, timeout)
    if back:
        request.kind, request.undo = kind_of(function, back), give_back
    return (yield request)["value"]


def _update(function: str, args: Dict[str, Any], guard: Guards,
            timeout: Optional[float]) -> Operation[Any]:
    """Calls a function that never waits."""
    request = write_request("call", (function, args), {}, guard, timeout)
    request.may_wait = False
    return (yield request)["value"]


def keep(ttl_ms: int, guard: Guards, timeout: Optional[float]) -> Operation[str]:
    return as_text((yield from _update("_lease.keep", {"ttl": ttl_ms}, guard, timeout))["handle"])


def renew_lease(handle: str, timeout: Optional[float]) -> Operation[Lease]:
    value = yield from _update("_lease.renew", {"handle": handle}, OPTED_OUT, timeout)
    return Lease(value["token"], [(as_text(path), token) for path, token in value["guards"]])


def release_lease(handle: str, timeout: Optional[float]) -> Operation[bool]:
    value = yield from _update("_lease.release", {"handle": handle}, OPTED_OUT, timeout)
    return bool(value["released"])


def _query_request(function: str, args: Any, options: Dict[str, Any],
                   until: Optional[float]) -> Request:
    request = Request("query", (function, args), options)
    request.deadline, request.insistent = until, until == math.inf
    return request


def query(function: str, args: Any, until: Optional[float]) -> Operation[Any]:
    """Without a deadline of its own, a follower passes infinity and outlasts every outage."""
    return (yield _query_request(function, args, {}, until))["value"]


def acquire(function: str, args: Any, wait: Optional[float], release: str = "",
            opens_session: bool = False, guard: Guards = NO_GUARDS) -> Operation[Hold]:
    request = _waiting_call(function, args, wait, guard)
    request.opens_session = opens_session
    hold = yield from _hold(request, release)
    if not hold:
        raise make_error("timeout", f"the recipe function {function} returned without "
                                    "acquiring a lock")
    return hold


def try_acquire(function: str, args: Optional[Dict[str, Any]], timeout: Optional[float],
                release: str, guard: Guards) -> Operation[Optional[Hold]]:
    if not isinstance(args, (dict, type(None))):
        raise make_error("bad_params", f"the arguments must be a dict, not {type(args).__name__}")
    request = write_request("call", (function, {**(args or {}), "try": True}), {}, guard, timeout)
    request.may_wait = False
    return _hold(request, release)


def convert(function: str, hold: Hold, wait: Optional[float], guard: Guards) -> Operation[Hold]:
    guard = guard._replace(holding=[other for other in guard.holding if other is not hold])
    request = _waiting_call(function, {"path": hold.path, "token": hold.token}, wait, guard)
    request.replaces = hold
    converted = yield from _hold(request)
    assert converted
    hold.successor = converted
    return converted


def _hold(request: Write, release: str = "") -> Operation[Optional[Hold]]:
    """Every grant is acquired here."""
    if not isinstance(release, str):
        raise make_error("bad_params", "`release` must be the name of a recipe function")
    request.kind, request.made_at = kind_of(request.function, release), clock()
    if not request.kind.release:
        request.extra = {**request.extra, "grant": True}
    request.wants_hold, request.is_nested = True, is_in_block()
    hold: Optional[Hold] = yield request
    if not hold:
        return None
    hold.is_loose = True
    if not is_held(hold):  # the process was paused after the response had arrived
        hold.lift_fence()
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
              max_hold: Optional[float] = None, label: Optional[str] = None,
              min_hold: Optional[float] = None) -> Dict[str, Any]:
    if delay is not None and seconds("delay", delay) > DELAY_S_MAX:
        raise make_error("bad_params",
                         f"the lock delay must be 0 to {DELAY_S_MAX} seconds, not {delay!r}")
    return _given(path=path, reentrant=reentrant or None, delay=_milliseconds("delay", delay),
                  max_hold=_milliseconds("max_hold", max_hold), label=label,
                  min_hold=_milliseconds("min_hold", min_hold))


def lock_all_args(paths: Iterable[str], delay: Optional[float], max_hold: Optional[float],
                  min_hold: Optional[float]) -> Dict[str, Any]:
    if isinstance(paths, (str, bytes)):
        raise make_error("bad_params", "`paths` must be a list of paths, not a single string")
    return {"paths": list(paths), **lock_args(None, False, delay, max_hold, None, min_hold)}


def semaphore_args(path: str, limit: Optional[int], weight: int) -> Dict[str, Any]:
    return _given(path=path, limit=limit, weight=weight)


def is_held(hold: Hold) -> bool:
    return not hold.ended and hold.session.is_alive() and not hold.is_overdue()


def loss(hold: Hold) -> Error:
    """The reason why a hold is no longer held."""
    error = hold.loss()
    return copy_error(error) if error else make_error("released",
                                                      "this client has already released it")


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
    yield from _update("election.proclaim", args, NO_GUARDS, timeout)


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


def config_put(path: str, data: Data, version: Optional[int], keep: Optional[int], guard: Guards,
               timeout: Optional[float]) -> Operation[int]:
    _check_data(data)
    args = _given(path=path, data=data, version=version, keep=keep)
    stored: int = (yield from _update("config.put", args, guard, timeout))["version"]
    return stored


def config_rollback(path: str, version: int, guard: Guards,
                    timeout: Optional[float]) -> Operation[int]:
    args = {"path": path, "version": version}
    stored: int = (yield from _update("config.rollback", args, guard, timeout))["version"]
    return stored


def item_args(path: str, data: Data, priority: Optional[int], max_size: Optional[int],
              delay: Optional[float], max_attempts: Optional[int],
              again: bool = False) -> Dict[str, Any]:
    _check_data(data)
    return _given(path=path, value=data, priority=priority, max=max_size,
                  delay=_milliseconds("delay", delay), max_attempts=max_attempts,
                  again=again or None)


def queue_add(args: Dict[str, Any], guard: Guards, timeout: Optional[float]) -> Operation[str]:
    added = yield from _update("queue.add", args, guard, timeout)
    return as_text(added.get("id") or added["item"])


def queue_by_id(function: str, outcome: str, args: Dict[str, Any], item_id: str, guard: Guards,
                timeout: Optional[float]) -> Operation[bool]:
    if not isinstance(item_id, str):
        raise make_error("bad_params",
                         f"the ID of a queue item must be a str, not {type(item_id).__name__}")
    return bool((yield from _update(function, {**args, "id": item_id}, guard, timeout))[outcome])


def claim_args(path: str, lease: Optional[float],
               max_attempts: Optional[int] = None) -> Dict[str, Any]:
    return _given(path=path, lease=_milliseconds("lease", lease), max_attempts=max_attempts)


def claim_extend(hold: Hold, timeout: Optional[float]) -> Operation[None]:
    args, sent = {"path": hold.path, "token": hold.token}, clock()
    require_held(hold)
    if not (yield from _update("queue.extend", args, NO_GUARDS, timeout))["extended"]:
        raise lock_lost(hold, hold.deleted())
    require_held(hold)
    if hold.lease:
        hold.deadline = max(hold.deadline, sent + hold.lease)


def claim_retry(hold: Hold, delay: Optional[float], error: Union[str, bytes, None],
                timeout: Optional[float], **how: Any) -> Operation[Dict[str, Any]]:
    args = _given(path=hold.path, token=hold.token, delay=_milliseconds("delay", delay),
                  error=error, **how)
    request = write_request("call", ("queue.retry", args), {}, NO_GUARDS, timeout)
    request.may_wait, request.replaces = False, hold
    if not is_held(hold):
        hold.lift_fence()  # the caller has finished with the claim
    require_held(hold)
    result = (yield request)["value"]
    if not result["returned"]:
        hold.lift_fence()
        raise lock_lost(hold, hold.deleted())
    hold.ended_with = "queue.give_back"
    lift(hold)
    return dict(result)


def dead_letters(path: str, until: Optional[float]) -> Operation[List[DeadLetter]]:
    pages = yield from _query_pages("queue.dead", {"path": path}, until)
    return [DeadLetter(as_text(item["id"]), as_bytes(item["value"]), item["attempts"],
                       as_text(item.get("error", ""))) for page in pages for item in page["items"]]


def queue_size(path: str, timeout: Optional[float]) -> Operation[int]:
    state = yield from query("queue.state", {"path": path}, deadline(timeout))
    return int(state["size"] + state["abandoned"]) if state else 0


def counter_get(path: str, timeout: Optional[float]) -> Operation[int]:
    value: int = (yield from query("counter.get", {"path": path}, deadline(timeout)))["value"]
    return value


def counter_update(function: str, guard: Guards, timeout: Optional[float],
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


def join(args: Dict[str, Any], timeout: Optional[float], opens_session: bool = False,
         guard: Guards = NO_GUARDS) -> Operation[Hold]:
    request = write_request("call", ("registry.join", args), {}, guard, timeout)
    request.may_wait, request.opens_session = False, opens_session
    hold = yield from _hold(request)
    assert hold
    return hold


def member_update(hold: Hold, path: str, member: str, data: Optional[str], state: Optional[str],
                  timeout: Optional[float]) -> Operation[None]:
    args = _given(path=path, id=member, data=data, state=state)
    yield from _update("registry.update", args, Guards([(hold.path, hold.token)]), timeout)


def heartbeat(hold: Hold, timeout: Optional[float]) -> Operation[None]:
    args = {"path": hold.path, "token": hold.token}
    yield from _update("registry.heartbeat", args, Guards([(hold.path, hold.token)]), timeout)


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
    pages = yield from _query_pages("registry.list", _given(path=path, state=state), until)
    return [as_member(member) for page in pages for member in page["members"]]
