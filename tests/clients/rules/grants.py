"""Locks, terms and other grants: guards, the loss signal and the leader loop."""
import time
from typing import Dict, List

from context import NEVER_MS, SHORT_SESSION_MS, Context, rule
from tidelock import same, wait_for

OPTIONS = {"lock": {}, "read": {}, "write": {}, "semaphore": {"limit": 1}, "claim": {},
           "join": {"id": "a", "data": "10.0.0.9:80"}}


def acquire_every_kind(s: Context) -> Dict[str, List]:
    """Returns [path, token] by the name of the recipe's node."""
    s.call("queue.add", "claim", value="item")
    grants = {kind: s.driver.do("acquire", kind, s.at(kind), options)[:2]
              for kind, options in OPTIONS.items()}
    return dict(grants, term=s.driver.do("lead", s.at("term"), "", None))


@rule
def a_lock_has_one_holder_and_guards_its_writes(s: Context) -> None:
    """The result of `lock.acquire` is {path, token}. Pass it to writes as `guard`: [[path, token]],
    and to `lock.release`. A wait limit is the option `timeout_ms` of `call`."""
    held = s.call("lock.acquire", "lock")
    s.write("node", b"")
    s.connect()
    s.driver.fails("timeout", "lock", s.at("lock"), 100)
    s.wait_for_waiters("lock", "lock", 0)
    waiting = s.driver.begin("lock", s.at("lock"), None)
    s.driver.do("get", s.at("node"))  # a waiting call blocks no other request
    s.other.write("call", "lock.release", held)
    _, token = s.driver.result(waiting)
    assert token > held["token"], "the token %d is not above the last holder's" % token
    s.driver.do("set", s.at("node"), b"guarded", None, s.at("lock"))
    s.driver.do("release", s.at("lock"))
    s.driver.fails("guard_failed", "set", s.at("node"), b"late", None, s.at("lock"))
    same(s.read("node")["data"], b"guarded", "the node after a write without the lock")
    same(s.holder("lock"), None, "the holder of a released lock")


@rule
def a_term_is_published_and_guards_calls(s: Context) -> None:
    """`election.campaign` waits until the client leads, and `election.resign` ends the term."""
    s.connect()
    s.driver.do("lead", s.at("term"), "10.0.0.9:80", None)
    same(s.query("election.state", "term")["value"], "10.0.0.9:80", "the published value")
    guarded = ("call", "counter.add", {"path": s.at("counter")}, s.at("term"))
    s.driver.do(*guarded)
    s.driver.do("release", s.at("term"))
    same(s.query("election.state", "term")["led"], False, "`led` after the leader has resigned")
    s.driver.fails("guard_failed", *guarded)


@rule
def a_deleted_grant_is_reported_at_once(s: Context) -> None:
    """Send `grant.watch` for each grant. On `ephemeral_deleted` with its path and token, make
    `held` false and signal the loss. Releasing a lost grant is harmless."""
    s.connect()
    grants = acquire_every_kind(s)
    s.wait_for_grant_watches(len(grants))
    for name, (path, _) in grants.items():
        same([s.driver.do("held", s.at(name)), s.driver.do("lost", s.at(name), 1)], [True, None],
             "`held` and the loss signal of the existing grant '%s'" % name)
        s.other.write("delete", path)
        s.expect_loss(name, "no_node")
        s.driver.do("release", s.at(name))


@rule
def a_grant_is_not_held_once_its_release_starts(s: Context) -> None:
    """Make `held` false before you send the release, because another client may acquire the grant
    before the response arrives. A release is not a loss, and a second release is harmless."""
    s.connect(["ephemeral_deleted"])
    for name, (path, _) in acquire_every_kind(s).items():
        with s.proxy.delaying("responses"):
            release = s.driver.begin("release", s.at(name))
            wait_for(lambda: not s.exists(path), "the grant '%s' is released" % name)
            same(s.driver.do("held", s.at(name)), False, "`held` of '%s' in its release" % name)
        s.driver.result(release)
        s.driver.do("release", s.at(name))
        same(s.driver.do("lost", s.at(name), 1), None, "the loss cause of a released grant")


@rule
def grants_are_checked_on_each_connection(s: Context) -> None:
    """Notifications are not repeated, so send `grant.watch` again after each `session.attach`."""
    s.connect(["ephemeral_deleted"])
    missed, _ = s.driver.do("lock", s.at("missed"), None)
    later, _ = s.driver.do("lock", s.at("later"), None)
    s.wait_for_grant_watches(2)
    s.other.write("delete", missed)
    s.proxy.cut()
    s.expect_loss("missed", "no_node")
    same(s.driver.do("held", s.at("later")), True, "`held` of a grant that exists")
    s.proxy.hidden.clear()
    s.other.write("delete", later)
    s.expect_loss("later", "no_node")


@rule
def an_ended_session_is_reported_at_once(s: Context) -> None:
    """On the notification `session_ended`, end the session and signal the loss of its grants."""
    s.connect(["ephemeral_deleted"], session_ms=NEVER_MS)  # a renewal would show the end too
    grants = acquire_every_kind(s)
    s.wait_for_grant_watches(len(grants))
    s.end_session()
    for name in grants:
        s.expect_loss(name, "session_expired")
        s.driver.do("release", s.at(name))


@rule
def a_paused_client_neither_holds_nor_receives_a_stale_grant(s: Context) -> None:
    """Compare the clock with the session's deadline in `held`, and before you return a grant. The
    process may have been paused, and its timers may not have run yet."""
    held = s.call("lock.acquire", "awaited")
    s.connect_with_short_session()
    s.driver.do("lock", s.at("held"), None)
    waiting = s.driver.begin("lock", s.at("awaited"), None)
    s.wait_for_waiters("lock", "awaited", 1)
    with s.driver.paused():
        s.other.write("call", "lock.release", held)
        asked = s.driver.begin("held", s.at("held"))
        time.sleep(SHORT_SESSION_MS / 1000 + 0.1)
    same(s.driver.result(asked), False, "`held` after the pause")
    same(s.driver.error(waiting, what="the acquisition").name, "session_expired", "its error")


def expect_elected(s: Context, after: int) -> int:
    """Returns the token of the new term."""
    kind, _, token = s.next(s.at("term"))
    same(kind, "elected", "the next event of the leader loop")
    assert token > after, "the token %d is not above the previous term's" % token
    state = s.query("election.state", "term")
    same([state["token"], state["value"]], [token, "me"], "the leader that others see")
    s.driver.do("set", s.path, b"", None, s.at("term"))
    return token


@rule
def a_leader_loop_campaigns_again_after_a_loss(s: Context) -> None:
    """Signal the loss to the task, and campaign again, in a new session if necessary. Stopping the
    loop resigns."""
    s.connect()
    s.driver.do("while_leading", s.at("term"), "me")
    token = expect_elected(s, 0)
    s.call("election.resign", "term", token=token)
    same(s.next(s.at("term")), ["deposed", s.at("term"), "no_node"], "the end of the term")
    token = expect_elected(s, token)
    s.end_session()
    s.expect_kinds(s.at("term"), "deposed")
    expect_elected(s, token)
    s.driver.do("stop", s.at("term"))
    wait_for(lambda: not s.query("election.state", "term")["led"], "the stopped loop resigns")


@rule
def a_standby_keeps_its_candidacy_until_it_is_stopped(s: Context) -> None:
    """A leader loop that is still waiting also campaigns again in a new session. Stopping the loop
    leaves the queue."""
    s.call("election.campaign", "term")
    s.connect()
    s.driver.do("while_leading", s.at("term"), "me")
    first = wait_for(lambda: s.query("election.candidates", "term"), "the loop campaigns")[0]
    s.end_session()
    wait_for(lambda: [c for c in s.query("election.candidates", "term")
                      if c["session"] != first["session"]], "the loop campaigns in a new session")
    same(s.driver.do("next", s.at("term"), 1), None, "the next event of a standby")
    s.driver.do("stop", s.at("term"))
    s.wait_for_waiters("election", "term", 0)


@rule
def a_leader_loop_survives_an_outage(s: Context) -> None:
    """End the term at the local deadline, and keep trying to open a new session."""
    s.connect_with_short_session()
    s.driver.do("while_leading", s.at("term"), "me")
    token = expect_elected(s, 0)
    with s.proxy.outage():
        same(s.next(s.at("term")), ["deposed", s.at("term"), "session_expired"], "the term's end")
        s.end_session()  # instead of waiting for its expiry on the servers
        s.proxy.refused = 0
        wait_for(lambda: s.proxy.refused > 3, "the client keeps trying to reconnect")
    expect_elected(s, token)
