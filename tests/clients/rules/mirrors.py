"""Mirrors of subtrees."""
import itertools
import random
import time
from typing import Any, Dict, List, Set

from commands import Failed
from context import Context, rule
from servers import SecuredServers, Servers
from tidelock import Refused, same, wait_for

LONG_MS = 600000  # no rule lasts this long, so only the order of messages keeps a mirror current
SHORT_MS = 400
CHILDREN = 150  # a reader has time to overtake a transaction that replaces so many


def open_mirror(s: Context, staleness_ms: int, max_bytes: Any = None) -> None:
    s.connect()
    s.driver.do("mirror", s.path, staleness_ms, max_bytes, False)


def enable(s: Context, lease_ms: int) -> None:
    """Enables linearizable mirrors of the rule's subtree."""
    s.other.write("mirror.enable", s.path, lease_ms=lease_ms)


def stats(s: Context) -> Dict[str, Any]:
    return dict(zip(("local", "server", "bytes", "problem"), s.driver.do("mirror_stats")))


def ask(s: Context, kind: str, path: str) -> Any:
    """The mirror's answer, or the name of its error."""
    try:
        return s.driver.do("mirror_" + kind, path)
    except Failed as e:
        return e.name


def on_server(s: Context, kind: str, path: str) -> Any:
    try:
        found = s.other.insist("get", path)
    except Refused as e:
        return False if (kind, e.name) == ("exists", "no_node") else e.name
    if kind == "get":
        return [found["data"], found["stat"]["mzxid"]]
    return kind == "exists" or s.children(path)


def expect(s: Context, kind: str, path: str) -> None:
    same(ask(s, kind, path), on_server(s, kind, path), "the mirror's %s of %s" % (kind, path))


def expect_local(s: Context, kind: str, path: str) -> None:
    """Every answer is the server's, and one of them comes from memory."""
    def is_local() -> bool:
        before = stats(s)["local"]
        expect(s, kind, path)
        return bool(stats(s)["local"] > before)
    wait_for(is_local, "the mirror serves %s of %s from memory" % (kind, path))


def catch_up(s: Context) -> None:
    """Afterwards, the client has received the events of all earlier writes."""
    s.driver.do("get", s.path)


@rule
def a_mirror_answers_from_memory_as_the_server_would(s: Context) -> None:
    """Load the subtree with a recursive watch, and apply its events. List children in the order of
    their UTF-8 bytes. Leave invalid paths and paths outside the subtree to the server."""
    s.use(s.enter_context(Servers(1)))
    names = ["b", "a", "\uff21", "\U0001f600", ".dot", "a/x"]
    for name, data in zip(names, (b"\x00\xff", b"", None, b"1", b"2", b"3")):
        s.other.write("create", s.at(name), data)
    s.other.write("create", s.path + "-sibling", b"outside")
    open_mirror(s, LONG_MS)
    expect_local(s, "children", s.path)
    before = len(s.proxy.requests)
    same(ask(s, "exists", s.at("never-read")), False, "the first answer for a missing node")
    same([r.method for r in s.proxy.requests[before:] if r.method in ("get", "stat")], [],
         "the requests for a missing node on an open cluster")
    for ops in ([["set", s.at("b"), b"1"], ["set", s.at("b"), None], ["delete", s.at("a/x")]],
                [["delete", s.at("a")], ["create", s.at("a"), b"2"], ["set", s.at("a"), b"3"],
                 ["create", s.at("0"), b""], ["touch", s.at("b")]]):
        for name in [*names, "0"]:
            for kind in ("get", "exists", "children"):
                expect_local(s, kind, s.at(name))
        s.other.write("multi", ops)
        catch_up(s)
        expect_local(s, "children", s.path)
    for name in ("a", "b", "0"):
        expect_local(s, "get", s.at(name))
    for path in (s.path + "-sibling", s.at(""), s.at("/a"), s.at(".."), s.at("a\x01"), s.at("a\n")):
        expect(s, "get", path)
    s.driver.do("mirror_close")
    wait_for(lambda: s.requests("unwatch"), "the client removes the mirror's watch")
    s.driver.fails("bad_option", "mirror", s.path, 0, None, False)
    for path in ("relative", s.at(""), s.at("/a"), s.at("."), s.at("../a"), s.at("a\n")):
        s.driver.fails("bad_path", "mirror", path, LONG_MS, None, False)
    enable(s, SHORT_MS)
    s.driver.do("mirror", s.path, None, None, True)
    unread = (s.at("unread-%d" % i) for i in itertools.count())
    wait_for(lambda: not s.driver.do("mirror_exists", next(unread)) and stats(s)["local"],
             "a linearizable mirror gives the first answer for a missing node from memory")


@rule
def a_mirror_keeps_its_children_in_order(s: Context) -> None:
    """That holds after few or many changes between two listings, and after an empty list."""
    s.use(s.enter_context(Servers(1)))
    names = [a + b for a in "ab\uff21\U0001f600" for b in ("", *map(str, range(20)))]
    random.Random(0).shuffle(names)
    present: Set[str] = set()
    open_mirror(s, LONG_MS)
    for changed in (names[:1], names[:1], names[:9], names[5:40], names[::3], names, names[1::2]):
        expect_local(s, "children", s.path)
        s.other.write("multi", [["delete", s.at(name)] if name in present
                                else ["create", s.at(name), b""] for name in changed])
        present.symmetric_difference_update(changed)
        catch_up(s)
    expect_local(s, "children", s.path)


@rule
def a_mirror_shows_own_writes_and_whole_transactions(s: Context) -> None:
    """Apply all events of a notification at once, before handling the next message."""
    def ops(kind: str, turn: int, *data: bytes) -> List[Any]:
        return [[kind, s.at("%d-%d" % (turn, i)), *data] for i in range(CHILDREN)]

    s.other.write("multi", ops("create", 0, b""))
    open_mirror(s, LONG_MS)
    expect_local(s, "children", s.path)
    before, sizes = stats(s)["local"], s.driver.begin("mirror_sizes", s.path)
    wait_for(lambda: stats(s)["local"] > before, "the driver starts to read")
    for turn in range(3):
        s.other.write("multi", ops("create", turn + 1, b"") + ops("delete", turn))
        s.driver.do("set", s.path, b"%d" % turn, None, None)
        same(ask(s, "get", s.path)[0], b"%d" % turn, "the client's own write")
    s.other.write("multi", ops("delete", 3))
    same(s.driver.result(sizes), [CHILDREN, CHILDREN], "the numbers of children that reads saw")


@rule
def a_mirror_measures_staleness_from_sending_its_confirmation(s: Context) -> None:
    """A response can be delayed for any time, and so can the process that receives it."""
    s.write("node", b"old")
    open_mirror(s, SHORT_MS)
    expect_local(s, "get", s.at("node"))
    catch_up(s)
    confirmations = len(s.requests("watch.many"))
    time.sleep(SHORT_MS / 2000)
    s.proxy.hold()
    pending = s.driver.begin("mirror_exists", s.path)
    wait_for(lambda: any(r.done for r in s.requests("watch.many")[confirmations:]),
             "the server confirms the mirror")
    with s.driver.paused():
        s.proxy.hidden.append("events")  # as if they were still on their way
        s.proxy.rejections.append(("watch.many", "lagged"))  # no later confirmation passes them
        s.write("node", b"new")
        time.sleep(SHORT_MS / 1000)
        s.proxy.drop_watches(0, [])
    s.driver.result(pending)
    catch_up(s)
    expect(s, "get", s.at("node"))


@rule
def a_mirror_discards_its_copy_with_its_watch(s: Context) -> None:
    """After `lagged`, load a new snapshot. After `lagged` or a lost connection, read from a server
    until the copy is confirmed again."""
    s.write("node", b"0")
    open_mirror(s, LONG_MS)
    expect_local(s, "get", s.at("node"))
    s.proxy.hidden.append("events")  # a resumed watch would be slow to catch up
    zxid, numbers = s.read("node")["zxid"], s.proxy.unwatch(s.path)
    s.driver.do("set", s.at("node"), b"1", None, None)
    s.proxy.drop_watches(zxid, numbers)
    catch_up(s)
    expect_local(s, "get", s.at("node"))
    s.proxy.hidden.clear()
    with s.proxy.outage():
        s.other.write("delete", s.at("node"))
    catch_up(s)
    expect_local(s, "get", s.at("node"))
    expect_local(s, "children", s.path)


@rule
def a_mirror_keeps_to_its_memory_limit(s: Context) -> None:
    """A node counts for its path, its data and 256 bytes. Discard a copy that exceeds the limit,
    and load it again after a pause."""
    open_mirror(s, LONG_MS, 2000)
    s.driver.do("create", s.at("node"), b"small", {})
    expect_local(s, "get", s.at("node"))
    same(stats(s)["bytes"], 512 + len(s.path + s.at("node") + "small"), "the mirror's size")
    s.driver.do("set", s.at("node"), bytes(2000), None, None)
    same((stats(s)["bytes"], stats(s)["problem"]), (0, "too_large"), "the size and the problem")
    expect(s, "get", s.at("node"))
    s.driver.do("set", s.at("node"), b"small again", None, None)
    expect_local(s, "get", s.at("node"))
    same(stats(s)["problem"], None, "the problem")


def check_permissions_of_linearizable_mirror(s: Context) -> None:
    """A change of permissions takes effect at once."""
    s.write("revoked", b"x")
    enable(s, SHORT_MS)
    s.connect()
    s.driver.do("mirror", s.path, None, None, True)
    expect_local(s, "get", s.at("revoked"))
    same(ask(s, "exists", s.at("secret")), "not_permitted", "the answer for an unreadable node")
    s.cluster.cli("user", "deny", "reader", "read", s.at("revoked"))
    same(ask(s, "get", s.at("revoked")), "not_permitted", "the answer after the change")
    expect_local(s, "get", s.at("open"))
    same(ask(s, "get", s.at("revoked")), "not_permitted", "the answer of the next copy")


@rule
def a_mirror_follows_the_permissions_of_its_user(s: Context) -> None:
    """A snapshot omits unreadable nodes, so a missing node may exist. A change of permissions
    causes no event, but the confirmation then fails with `lagged`."""
    cluster = s.enter_context(SecuredServers(1))
    s.use(cluster)
    for name in ("open", "secret", "secret/shared"):
        s.write(name, b"x")

    def change(verb: str, path: str) -> None:
        cluster.cli("user", verb, "reader", "read", path)
        time.sleep(SHORT_MS / 1000)

    cluster.cli("user", "add", "reader")
    cluster.cli("user", "allow", "reader", "read", s.path)
    cluster.cli("user", "deny", "reader", "read", s.at("secret"))
    s.options["access"] = cluster.path("reader.access")
    check_permissions_of_linearizable_mirror(s)
    open_mirror(s, SHORT_MS)
    expect_local(s, "exists", s.at("missing"))
    for name in ("secret", "secret/missing") * 2:
        same(ask(s, "exists", s.at(name)), "not_permitted", "the answer for " + name)
    same(ask(s, "children", s.path), ["open"], "the children")
    change("deny", s.at("open"))
    for _ in range(3):
        same(ask(s, "get", s.at("open")), "not_permitted", "the answer after the change")
    wait_for(lambda: ask(s, "children", s.path) == [] and stats(s)["bytes"] and
             not stats(s)["problem"], "the mirror is loaded again")
    change("deny", s.path)
    for _ in range(3):
        same(ask(s, "children", s.path), "not_permitted", "the answer for the mirror's root")
    s.driver.do("mirror_close")
    cluster.cli("user", "allow", "reader", "read", "/")
    s.driver.do("mirror", "/", LONG_MS, None, False)
    expect_local(s, "exists", "/")
    same(ask(s, "children", "/"), s.driver.do("children", "/"), "the children of the root")
