"""Renewing, losing, replacing and closing a session."""
import time

from context import Context, rule
from tidelock import same, wait_for


@rule
def a_client_without_a_session_leaves_a_silent_server(s: Context) -> None:
    """Without a session, send `ping` on an idle connection, and switch to another server if there
    is no response. Otherwise a watch would wait forever for a suspended server."""
    s.connect(session_ms=0)
    s.watch("node")
    s.proxy.freeze_server()
    s.write("node", b"1")
    s.expect_changes("node", [b"1"])


@rule
def an_idle_client_keeps_its_session(s: Context) -> None:
    """Send `session.renew` after each third of the session timeout, regardless of other traffic."""
    s.connect(session_ms=6000)
    s.driver.do("create", s.at("mine"), b"", {"ephemeral": True})
    time.sleep(7.4)
    same(s.exists(s.at("mine")), True, "whether its ephemeral node exists after 7.4 idle seconds")
    sent = len(s.requests("session.renew") + s.requests("session.attach"))
    assert sent >= 2, "it renewed the session %d times in 7.4 idle seconds" % sent
    s.driver.do("set", s.at("mine"), b"x", None, None)


@rule
def a_silent_server_is_left_before_the_session_expires(s: Context) -> None:
    """A server may stop without closing the connection. Leave it when the response to
    `session.renew` is overdue, while there is time to attach the session elsewhere."""
    s.connect(session_ms=15000)  # a third of it is left to reconnect, also on a busy machine
    s.driver.do("create", s.at("kept"), b"", {"ephemeral": True})
    s.proxy.freeze_server()
    wait_for(lambda: any(r.done for r in s.requests("session.attach")),
             "the client attaches its session at another server")
    s.driver.do("set", s.at("kept"), b"moved", None, None)
    same(len(s.requests("session.open")), 1, "the number of sessions that it opened")


@rule
def writes_fail_after_the_session_has_expired(s: Context) -> None:
    """By default, do not open a new session: the application must learn that its grants are lost.
    The error `session_expired` ends the session even without a notification."""
    s.connect(["session_ended"])
    s.end_session()
    for _ in range(2):
        s.driver.fails("session_expired", "set", s.path, b"x", None, None)
    s.driver.fails("session_expired", "lock", s.at("lock"), None)
    same(len(s.requests("session.open")), 1, "the number of sessions that it opened")


@rule
def reads_and_watches_outlive_the_session(s: Context) -> None:
    """Stay connected after the session has ended, and report its end to the application."""
    s.connect()
    s.watch("node")
    s.end_session()
    s.expect_kinds("session", "expired")
    s.write("node", b"1")
    s.proxy.cut()
    s.write("node", b"2")
    s.expect_changes("node", [b"1", b"2"])
    same(s.driver.do("get", s.at("node")), [b"2", 2], "a read without a session")
    s.watch("later")


@rule
def a_client_can_open_a_new_session(s: Context) -> None:
    """With the option to reopen sessions, open a new session after an expiry and report both. The
    pending calls of the old session fail. They are never resent in the new session."""
    s.call("lock.acquire", "taken")
    s.connect(reopen=True)
    for _ in range(2):
        s.driver.do("acquire", "lock", s.at("lock"), {"delay_ms": 0})
        waiting = s.driver.begin("lock", s.at("taken"), None)
        s.wait_for_waiters("lock", "taken", 1)
        s.end_session()
        same(s.driver.error(waiting).name, "session_expired", "the error of the waiting call")
        s.expect_loss("lock", "session_expired")
        s.expect_kinds("session", "expired")
        s.driver.do("release", s.at("lock"))
        s.driver.do("set", s.path, b"x", None, None)
        same(s.requests("set")[-1].options["seq"], 1, "`seq` of the new session's first write")
        s.expect_kinds("session", "opened")
        same(s.driver.do("held", s.at("lock")), False, "`held` of a grant of the old session")
        s.wait_for_waiters("lock", "taken", 0)
    same(len(s.requests("session.open")), 3, "the number of sessions that it opened")


@rule
def an_outage_expires_the_session_but_not_the_watches(s: Context) -> None:
    """At the local deadline, signal the loss of all grants and fail the pending writes. When a
    server is reachable again, resume the watches."""
    s.connect_with_short_session()
    s.driver.do("lock", s.at("lock"), None)
    s.watch("node")
    with s.proxy.outage():
        pending = s.driver.begin("create", s.at("unsent"), b"", {})
        s.write("node", b"1")
        s.expect_loss("lock", "session_expired")
        same(s.driver.error(pending).name, "session_expired", "the error of a pending write")
        s.write("node", b"2")
    s.expect_changes("node", [b"1", b"2"])
    same(s.exists(s.at("unsent")), False, "whether the write of the expired session was applied")


@rule
def a_locally_expired_session_keeps_its_lock_delay(s: Context) -> None:
    """Leave a session that has expired on the local clock to expire on the servers. Closing it or
    releasing its locks would skip the lock delay while the application may still be working."""
    s.connect_with_short_session(reopen=True)
    s.driver.do("lock", s.at("lock"), None)
    old = s.holder("lock")
    with s.proxy.outage():
        s.expect_loss("lock", "session_expired")
        before = len(s.proxy.requests)
    s.expect_kinds("session", "expired", "opened")
    s.driver.do("release", s.at("lock"))
    s.driver.do("set", s.path, b"", None, None)
    s.disconnect()
    same(s.holder("lock"), old, "the holder, whose session the servers still have")
    same([r.method for r in s.proxy.requests[before:] if r.args[:1] == [old["session"]]], [],
         "the requests for the expired session")


@rule
def a_client_needs_no_session_to_read_and_watch(s: Context) -> None:
    """A client that is opened without a session sends no `session.open` for these. In C and Lua,
    its first write opens one."""
    s.connect(session_ms=0)
    s.watch("node")
    s.proxy.cut()
    s.write("node", b"1")
    s.expect_changes("node", [b"1"])
    same(s.driver.do("get", s.at("node")), [b"1", 1], "data and version")
    same(s.requests("session.open"), [], "the sessions that it opened")
    if s.language in ("c", "lua"):
        s.driver.do("set", s.at("node"), b"2", None, None)
        assert s.requests("set")[-1].options.get("session"), "the write has no session"
    else:
        s.driver.fails("config", "lock", s.at("lock"), None)


@rule
def closing_a_client_frees_its_nodes_and_ends_its_calls(s: Context) -> None:
    """Send `session.close`, and wait for its response before you close the connection."""
    s.call("lock.acquire", "taken")
    s.connect()
    s.driver.do("create", s.at("mine"), b"", {"ephemeral": True})
    waiting = s.driver.begin("lock", s.at("taken"), None)
    s.wait_for_waiters("lock", "taken", 1)
    s.disconnect()
    same(s.exists(s.at("mine")), False, "whether its ephemeral node exists")
    error = s.driver.error(waiting)
    assert error.name in ("closed", "cancelled", "session_expired"), str(error)
