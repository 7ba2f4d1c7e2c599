"""Watches and configuration followers."""
from typing import List

from context import Context, rule
from tidelock import same, wait_for


@rule
def a_watch_delivers_each_change_once_across_connections(s: Context) -> None:
    """Register a watch with `snapshot`, and track the zxid up to which all events have arrived. On
    the next connection, register it with that zxid as `since`."""
    s.write("node", b"0")
    s.connect()
    s.driver.do("watch", s.at("node"), False)
    same(s.next(s.at("node")), ["node", s.at("node"), b"0"], "the first event")
    s.expect_kinds(s.at("node"), "ready")
    written = [b"%d" % i for i in range(1, 31)]
    for data in written:
        s.other.write("set", s.at("node"), data)
        if data in (b"5", b"15", b"25"):
            s.proxy.cut()
    s.expect_changes("node", written)
    same(s.driver.do("next", s.at("node"), 50), None, "the next event, although nothing changed")


@rule
def a_lagging_watch_resumes_or_reports_the_gap(s: Context) -> None:
    """After the notification `lagged`, register the listed watches again with `since`. After the
    error `lagged`, report the gap to the application and register the watch with `snapshot`."""
    s.connect()
    s.watch("node")
    s.proxy.drop_watches(s.read("node")["zxid"], s.proxy.unwatch(s.at("node")))
    s.write("node", b"1")
    s.expect_changes("node", [b"1"])
    s.proxy.rejections.append(("watch", "lagged"))
    s.proxy.cut()
    s.expect_kinds(s.at("node"), "lagged", "node", "ready")


@rule
def another_watch_does_not_hide_missed_events(s: Context) -> None:
    """After the notification `lagged`, events of other watches must not advance `since` for the
    dropped watches, even if those events are already in the read buffer."""
    s.connect()
    s.watch("dropped")
    s.watch("other")
    zxid = s.read("other")["zxid"]
    s.proxy.hold()
    numbers = s.proxy.unwatch(s.at("dropped"))
    s.write("dropped", b"1")
    s.write("other", b"1")
    wait_for(lambda: s.at("other").encode() in (s.proxy.connections[-1].held or b""),
             "the server sends the event")
    s.proxy.drop_watches(zxid, numbers)
    s.expect_changes("dropped", [b"1"])
    s.expect_changes("other", [b"1"])


@rule
def watches_can_be_created_concurrently(s: Context) -> None:
    """Each watch gets its own number, whichever thread creates it."""
    s.connect()
    paths = [s.at(str(i)) for i in range(20)]
    for number in [s.driver.begin("watch", path, True) for path in paths]:
        s.driver.result(number)
    for path in paths:
        s.expect_kinds(path, "ready")
        s.other.write("create", path, b"x")
        same(s.next(path), ["created", path, b"x"], "the next event")


def expect_version(s: Context, data: bytes, version: int, flags: List[bool]) -> None:
    same(s.next(s.at("config")), ["version", s.at("config"), data, version, *flags],
         "the next version, with `skipped` and `anew`")


@rule
def a_follower_delivers_every_version_without_a_session(s: Context) -> None:
    """Watch the node. Query `config.get` first, and `config.history` after each event. If the query
    fails with `read_only`, repeat it as a `call` without a session. The data is always bytes."""
    for data in (b"old", b"text"):
        s.call("config.put", "config", data=data)
    s.connect(session_ms=0)
    s.driver.do("follow", s.at("config"))
    expect_version(s, b"text", 2, [False, False])
    with s.proxy.outage():
        for data in (b"\xff", b""):
            s.call("config.put", "config", data=data)
    expect_version(s, b"\xff", 3, [False, False])
    expect_version(s, b"", 4, [False, False])
    s.write("config", b"plain write")
    expect_version(s, b"plain write", 5, [False, False])
    same(s.driver.do("next", s.at("config"), 50), None, "the next version, although there is none")
    same(s.requests("session.open"), [], "the sessions that it opened")


@rule
def a_follower_reports_gaps_and_outlives_the_session(s: Context) -> None:
    """Pass `after` and `zxid` to `config.history`, and deliver its `skipped` and `anew` with the
    first version of the result."""
    s.connect()
    s.driver.do("follow", s.at("config"))
    s.call("config.put", "config", data="1", keep=1)
    expect_version(s, b"1", 1, [False, False])
    s.end_session()
    with s.proxy.outage():
        for data in ("2", "3"):
            s.call("config.put", "config", data=data)
    expect_version(s, b"3", 3, [True, False])
    with s.proxy.outage():
        s.other.write("delete_tree", s.at("config"))
        s.call("config.put", "config", data="again")
    expect_version(s, b"again", 1, [False, True])
