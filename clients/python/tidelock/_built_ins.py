"""What is particular to the built-in recipes. The engine gets it as parameters of its requests."""
from __future__ import annotations

from typing import Any, Dict, Optional

from ._core.request import DECLARED, GrantKind, Write, cleanup_call

_LOCK = GrantKind("lock", "lock.release", remaining="lock.remaining")
_READ_LOCK = GrantKind("read_lock", "rwlock.release")
_WRITE_LOCK = GrantKind("write_lock", "rwlock.release")
_CLAIM = GrantKind("claim", "queue.give_back", ("returned", "done"), is_claim=True)
_MEMBER = GrantKind("member", "registry.leave", ("left",), is_shared=True)
_KINDS = {
    "lock.acquire": _LOCK,
    "lock.acquire_all": _LOCK,
    "rwlock.read": _READ_LOCK,
    "rwlock.downgrade": _READ_LOCK,
    "rwlock.write": _WRITE_LOCK,
    "rwlock.upgrade": _WRITE_LOCK,
    "semaphore.acquire": GrantKind("semaphore", "semaphore.release"),
    "election.campaign": GrantKind("election", "election.resign", ("resigned",), is_patient=True),
    "queue.claim": _CLAIM,
    "registry.join": _MEMBER,
    "id.lease": GrantKind("custom", "id.release"),
}
_KINDS_BY_RELEASE = {kind.release: kind for kind in _KINDS.values()}
_RELEASES = (".release", ".resign", "queue.done", *_KINDS_BY_RELEASE)


def kind_of(function: str, release: str) -> GrantKind:
    """The kind of a function's grants. The application's `release` function takes precedence."""
    kind = _KINDS.get(function, DECLARED)
    if release in ("", kind.release):
        return kind
    return _KINDS_BY_RELEASE.get(release, kind)._replace(label=kind.label, release=release)


def describe_call(request: Write, function: str, args: Dict[str, Any]) -> None:
    """Applies to the dedicated methods and to the generic `call` alike."""
    request.kind, request.is_release = _KINDS.get(function), function.endswith(_RELEASES)
    if request.kind is _MEMBER:
        request.member = f"{args.get('path')}/members/{args.get('id')}"
    elif request.kind is _CLAIM and type(args.get("lease")) is int:
        request.lease = args["lease"] / 1000
    elif function == "queue.take":
        request.undo = lambda item: _put_back(args.get("path"), item)


def _put_back(queue: Optional[str], item: Dict[str, Any]) -> Write:
    priority = int(item["item"][:3])  # an item's name starts with it
    return cleanup_call("queue.add", {"path": queue, "value": item["value"], "priority": priority})
