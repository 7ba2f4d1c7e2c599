"""Registrations that maintain themselves, and followers of a registry."""
from typing import Any, Dict, List

from context import Context, rule
from tidelock import same, wait_for


def member(s: Context, after: int = 0) -> Dict[str, Any]:
    """Waits for a registration with a higher token."""
    def find() -> Any:
        found = s.query("registry.get", "group", id="web")
        return found and found["token"] > after and found
    return wait_for(find, "the client is registered")


def register(s: Context) -> None:
    s.driver.do("register", s.at("group"), {"id": "web", "data": "first"})


def joins(s: Context) -> List[Any]:
    return [r for r in s.requests("call") if r.args[0] == "registry.join" and r.done]


@rule
def a_registration_joins_again_after_each_loss(s: Context) -> None:
    """Open a new session if necessary, also after `busy`, and join with the latest data and state.
    Closing the registration leaves."""
    s.connect()
    register(s)
    found = member(s)
    s.driver.do("register_update", s.at("group"), "second", "draining")
    wait_for(lambda: member(s)["data"] == "second", "the member is updated")
    s.proxy.rejections += [("session.open", "persistent busy")] * 2
    for lose in (s.end_session, lambda: s.call("registry.leave", "group", id="web"), s.end_session):
        lose()
        found = member(s, found["token"])
        same([found["data"], found["state"]], ["second", "draining"], "the member")
    s.driver.do("stop", s.at("group"))
    wait_for(lambda: not s.query("registry.get", "group", id="web"), "the member leaves")


@rule
def a_registration_replaces_the_member_of_its_old_session(s: Context) -> None:
    """After a local expiry, the servers still have the old member. Remove it by its token."""
    s.connect_with_short_session()
    register(s)
    old = member(s)
    with s.proxy.outage():
        s.expect_kinds("session", "expired")
        s.proxy.client_session_ms = 60000
    assert member(s, old["token"])["session"] != old["session"], "the old session has the member"


@rule
def a_registration_never_evicts_another_client(s: Context) -> None:
    """If another client has the ID, back off and retry."""
    s.connect()
    register(s)
    member(s)
    other = s.call("registry.join", "group", id="web", data="other", take_over=True)
    wait_for(lambda: sum(bool(r.error) for r in joins(s)) >= 2, "the client retries its join")
    same(member(s)["token"], other["token"], "the token of the member")
    s.call("registry.leave", "group", id="web")
    same(member(s, other["token"])["data"], "first", "the member's data")


def follow_changes(s: Context) -> int:
    """Returns how many members the servers sent for five changes of a group of 40."""
    def expect() -> None:
        wait_for(lambda: s.next(s.at("group"))[1] == sorted(members.values()),
                 "the follower delivers the current list")

    def join(name: str, state: str = "up") -> None:
        s.call("registry.join", "group", id=name, data="at " + name, state=state)
        members[name] = [name, "at " + name, state]

    members: Dict[str, List[str]] = {}
    for i in range(40):
        join("m%02d" % i)
    s.connect()
    s.driver.do("follow_members", s.at("group"))
    expect()
    before = [r for r in s.proxy.requests if r.done]
    for name, state in (("a", "up"), ("m07", "down"), ("z", "draining")):
        join(name, state)
        expect()
    s.call("registry.leave", "group", id=members.pop("m03")[0])
    expect()
    with s.proxy.outage():
        join("b")
    expect()
    sent = sum(len((r.result.get("value") or {}).get("members") or ()) for r in s.proxy.requests
               if r.method in ("call", "query") and r.result and r not in before)
    s.other.write("delete", s.at("group/members/" + members.pop("m09")[0]))  # records no change
    expect()
    s.end_session()
    join("c")
    expect()
    s.driver.do("stop", s.at("group"))
    return sent


@rule
def a_registry_follower_receives_only_changes(s: Context) -> None:
    """Pass `cursor` to `registry.list`, and start again if `count` differs from your list."""
    sent = follow_changes(s)
    assert sent < 40, "the servers sent %d members for five changes" % sent
