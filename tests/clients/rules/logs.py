"""Log events, the status method and the text of errors."""
from typing import Any, Dict

from context import Context, rule
from tidelock import same, wait_for


def logged(s: Context, event: str, *fields: str) -> Dict[str, Any]:
    """Waits for an event that has these fields and names a server, and forgets it."""
    found = wait_for(lambda: [e for e in s.driver.events if e[:2] == ["log", event]],
                     "the client logs '%s'" % event)[0]
    s.driver.events.remove(found)
    assert all(found[2].get(name) for name in fields), "%s lacks one of %s" % (found, fields)
    assert found[2].get("server") in s.proxy.servers.split(","), "%s names no server" % found
    return found[2]


@rule
def connections_sessions_and_losses_are_logged(s: Context) -> None:
    """clients/README.md lists the events and their fields."""
    s.connect(log=True)
    logged(s, "connected")
    session = logged(s, "session_opened", "session")["session"]
    path, token = s.driver.do("lock", s.at("lock"), None)
    s.other.write("delete", path)
    lost = logged(s, "grant_lost", "cause")
    same([lost["path"], lost["token"], lost["cause"][:7]], [path, token, "no_node"], "the loss")
    s.driver.do("release", s.at("lock"))
    with s.proxy.outage():
        logged(s, "disconnected", "cause")
        logged(s, "connect_failed", "cause")
    logged(s, "connected")
    s.proxy.rejections.append(("set", "busy"))
    s.driver.do("set", s.path, b"private", None, None)
    retried = logged(s, "retrying", "cause")
    same([retried["operation"], retried["path"], retried["cause"][:4]], ["set", s.path, "busy"],
         "the retry")
    s.end_session()
    same(logged(s, "session_expired", "cause")["session"], session, "the expired session")
    assert "private" not in repr(s.driver.events), "the log contains a node's data"


@rule
def the_status_serves_a_health_check(s: Context) -> None:
    """The status needs no server, and works in every state."""
    def status(state: str) -> Dict[str, Any]:
        return wait_for(lambda: (found := s.driver.do("status"))["state"] == state and found,
                        "the state is " + state)

    s.connect()
    s.driver.do("lock", s.at("lock"), None)
    now = status("connected")
    same([now["session"], now["grants"], now["last_error"] or "", list(now["loops"])],
         [s.holder("lock")["session"], 1, "", []], "session, grants, last_error and loops")
    assert now["server"] in s.proxy.servers.split(","), "the server is %r" % now["server"]
    assert 0 < now["session_remaining_ms"] <= 60000, "the remaining time is wrong: %s" % now
    with s.proxy.outage():
        now = status("connecting")
        assert now["last_error"] and not now["server"], "the status in an outage is %s" % now
    s.end_session()
    now = status("expired")
    same([now["session"], now["grants"]], [0, 0], "session and grants after the expiry")
    s.disconnect()
    status("closed")


@rule
def the_status_lists_every_loop(s: Context) -> None:
    """Each loop has a kind, a path and a state."""
    s.call("election.campaign", "term")
    s.call("config.put", "config", data="x")
    s.connect()
    s.driver.do("while_leading", s.at("term"), "me")
    s.driver.do("register", s.at("group"), {"id": "web", "data": ""})
    s.driver.do("follow", s.at("config"))
    s.driver.do("mirror", s.at("config"), 600000, None, False)
    s.next(s.at("config"))
    want = [["follower", s.at("config"), "active"], ["leader", s.at("term"), "waiting"],
            ["mirror", s.at("config"), "active"], ["registration", s.at("group"), "active"]]

    def loops() -> Any:
        s.driver.do("mirror_exists", s.at("config"))
        return sorted([e["kind"], e["path"], e["state"]] for e in s.driver.do("status")["loops"])

    try:
        wait_for(lambda: loops() == want, "the status lists the loops")
    except AssertionError:
        same(loops(), want, "the loops")
    for key in ("term", "group", "config"):
        s.driver.do("stop", s.at(key))


@rule
def errors_name_the_operation_and_the_path(s: Context) -> None:
    """Add both to the server's message, and to errors that the client raises itself."""
    def expect(name: str, operation: str, path: str, *command: Any) -> None:
        text = s.driver.fails(name, *command).text
        assert operation in text and path in text, "'%s' lacks %s or %s" % (text, operation, path)

    missing, taken, config = s.at("missing"), s.at("taken"), s.at("config")
    s.call("lock.acquire", "taken")
    s.connect()
    expect("no_node", "get", missing, "get", missing)
    expect("bad_version", "set", s.path, "set", s.path, b"", 7, None)
    expect("timeout", "lock.acquire", taken, "lock", taken, 50)
    expect("refused", "config.put", config, "config_put", config, b"", 7)
    if s.driver.name != "go":  # it returns the context's own error, which programs compare with ==
        with s.proxy.delaying("responses"):
            expect("timeout", "get", s.path, "within", 50, "get", s.path)
    s.end_session()
    expect("session_expired", "delete", missing, "delete", missing)
