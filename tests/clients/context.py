"""story.py -- what a client has to do, part by part; conformance.py takes clients through it."""
import threading
import time
from typing import Any, Callable, Dict, List, Sequence

from orders import ANSWER_S, Driver, Failed
from wire import CAUSE, Asked, Wire
from sealed import Pipe, Sealed
from tidelock import Cluster, Refused, Session, same, wait_for

SESSION_MS = 3000


class Stage:
    """What the stories of all drivers share."""

    def __init__(self, cluster: Cluster, sealed: Sealed, drivers: int) -> None:
        self.cluster, self.sealed = cluster, sealed
        self.missing, self.lock, self.killed = drivers, threading.Lock(), threading.Event()

    def arrive(self) -> None:
        """One driver more is in the middle of its writes, or will never be: with the last one the
        leader dies."""
        with self.lock:
            self.missing -= 1
            if self.missing == 0:
                self.cluster.kill(self.cluster.leader())
                self.killed.set()


class Story:
    """One driver's way through all parts; what it does stands below a path of its own."""

    def __init__(self, command: str, path: str, stage: Stage) -> None:
        self.path, self.stage, self.cluster = path, stage, stage.cluster
        self.driver, self.arrived = Driver(command), False
        cluster = stage.cluster
        self.wire = Wire(cluster.addresses)
        # Somebody else, who speaks to the servers directly.
        self.other = Session(cluster.addresses, timeout_ms=120000)
        self.other.write("create", path, None)
        self.connected = False

    def connect(self, session_ms: int = SESSION_MS, hidden: Sequence[str] = (),
                **more: Any) -> None:
        if self.connected:
            self.driver.do("close")
        self.wire = Wire(self.cluster.addresses)
        self.wire.hidden += hidden
        self.connected = False
        self.driver.do("connect", {"servers": self.wire.servers, "session_ms": session_ms,
                                   "timeout_ms": 15000, **more})
        self.connected = True

    def recover(self) -> None:
        """After a part that failed: the next one gets a new connection."""
        self.wire.silent = None
        try:
            self.connect()
        except (AssertionError, Failed):
            self.connected = False

    def at(self, name: str) -> str:
        return self.path + "/" + name

    def read(self, name: str) -> Dict[str, Any]:
        """A node as others see it."""
        return self.other.insist("get", self.at(name))

    def write(self, name: str, data: bytes) -> None:
        """Somebody else writes the node, which may be new."""
        try:
            self.other.write("create", self.at(name), data)
        except Refused:
            self.other.write("set", self.at(name), data)

    def arrive(self) -> None:
        if not self.arrived:
            self.arrived = True
            self.stage.arrive()

    def exists(self, name: str) -> bool:
        try:
            return bool(self.read(name))
        except Refused:
            return False

    def asked(self, method: str) -> List[Asked]:
        return [a for a in self.wire.asked if a.method == method]

    def holder(self, name: str) -> Any:
        return self.other.insist("query", "lock.holder", {"path": self.at(name)})["value"]

    def watched_grants(self) -> int:
        return sum(a.answered for a in self.asked("grant.watch"))


PARTS: List[Callable[[Story], None]] = []


def part(function: Callable[[Story], None]) -> Callable[[Story], None]:
    """Its name is the rule, its text what a client has to do about it."""
    PARTS.append(function)
    return function


@part
def it_says_hello_and_opens_a_session(s: Story) -> None:
    """The first request of a connection is `hello` with protocol 2, the second `session.open`.
    Servers tell the other servers' addresses in the answer to `hello`."""
    s.connect(60000)
    same([(a.method, a.args) for a in s.wire.asked[:1]], [("hello", [2])], "the first request")
    same(len(s.asked("session.open")), 1, "the number of sessions that it opened")


@part
def it_creates_reads_and_sets_nodes_by_version(s: Story) -> None:
    """Data travels as bin or str, and comes back as bin. Errors keep the server's names."""
    same(s.driver.do("create", s.at("node"), b"\x00\xff", {}), s.at("node"), "the path created")
    same(s.driver.do("get", s.at("node")), [b"\x00\xff", 0], "data and version")
    same(s.driver.do("set", s.at("node"), b"two", 0, None), 1, "the version after a set")
    s.driver.fails("bad_version", "set", s.at("node"), b"three", 0, None)
    s.driver.fails("node_exists", "create", s.at("node"), b"", {})
    s.driver.fails("no_node", "get", s.at("nothing"))
    s.driver.fails("not_empty", "delete", s.path)
    large = bytes(range(256)) * 2000
    s.driver.do("create", s.at("large"), large, {})
    same(s.driver.do("get", s.at("large"))[0], large, "half a megabyte")
    same(s.driver.do("children", s.path), ["large", "node"], "the children")
    s.driver.do("delete", s.at("large"))
    same(s.exists("large"), False, "whether a deleted node is there")


@part
def a_recipe_gets_and_answers_structured_values(s: Story) -> None:
    """Arguments and results of `call` are any MessagePack values. What a recipe refuses has the
    error `refused`, and a code in details.value."""
    value = {"text": "gr\u00fc\u00df", "list": [1, -1, 2.5, True, {"deep": [[]]}], "many": 2 ** 40}
    same(s.driver.do("call", "echo.back", value), value, "what came back")
    put = s.driver.do("call", "config.put", {"path": s.at("config"), "data": "a"})
    same(put["version"], 1, "the version of a configuration")
    s.driver.fails("refused", "call", "config.put",
                   {"path": s.at("config"), "data": "b", "version": 7})
    s.driver.fails("no_function", "call", "config.nonsense", {})


@part
def a_write_whose_answer_was_lost_is_done_once(s: Story) -> None:
    """When the connection ends before the answer came, send the write again after
    `session.attach` on the next one, with the same `seq`: the server then answers with the first
    result."""
    s.driver.do("create", s.at("lost"), b"", {})
    s.wire.losing = "set"
    same(s.driver.do("set", s.at("lost"), b"x", 0, None), 1, "the version that the client was told")
    same(s.read("lost")["stat"]["version"], 1, "the version that the node has")
    sent = [a.options.get("seq") for a in s.asked("set")[-2:]]
    same(sent[0], sent[1], "the `seq` of the repeated write")


@part
def what_a_server_refuses_for_now_is_asked_again(s: Story) -> None:
    """`busy` is asked again on the same connection after `retry_ms`; `no_quorum`, `stopping`
    and `disk_full` on another server. A write keeps its `seq`. The program hears nothing of it."""
    for name in ("busy", "no_quorum", "stopping", "disk_full"):
        s.wire.refusals += [("create", name), ("get", name)]
        s.driver.do("create", s.at(name), name.encode(), {})
        same(s.driver.do("get", s.at(name))[0], name.encode(), "a node after " + name)
    same(len(s.asked("session.open")), 1, "the number of sessions that it opened")


@part
def writes_are_numbered_and_acknowledged(s: Story) -> None:
    """`seq` counts the session's writes 1, 2, 3, ...; `ack` is the highest number up to which all
    answers have come, so it stays below a call that waits."""
    s.other.write("call", "lock.acquire", {"path": s.at("ack")})
    waits = s.driver.begin("lock", s.at("ack"), None)
    wait_for(lambda: s.asked("call") and s.asked("call")[-1].args[0] == "lock.acquire",
             "the client sends the call lock.acquire")
    seq = s.asked("call")[-1].options["seq"]
    for _ in range(3):
        s.driver.do("set", s.at("node"), b"ack", None, None)
    sent = s.asked("set")[-3:]
    same([a.options["seq"] for a in sent], [seq + 1, seq + 2, seq + 3], "the next writes' `seq`")
    same({a.options["ack"] for a in sent}, {seq - 1}, "their `ack` while number %d waits" % seq)
    state = s.other.insist("query", "lock.state", {"path": s.at("ack")})["value"]
    s.other.write("call", "lock.release", {"path": state["path"], "token": state["token"]})
    s.driver.answer(waits)
    s.driver.do("release", s.at("ack"))
    s.driver.do("set", s.at("node"), b"ack", None, None)
    last = s.asked("set")[-1].options
    same(last["ack"], last["seq"] - 1, "`ack` when nothing else is open")


@part
def a_lock_has_one_holder_and_guards_its_writes(s: Story) -> None:
    """Locks are the recipe `lock`. Its answer {path, token} goes into writes as `guard`: [[path,
    token]], and back to `lock.release`. A time limit is the option `timeout_ms` of `call`."""
    def waiting() -> int:
        state = s.other.insist("query", "lock.state", {"path": s.at("lock")})["value"]
        return state["waiting"]

    held = s.other.write("call", "lock.acquire", {"path": s.at("lock")})["value"]
    s.driver.fails("timeout", "lock", s.at("lock"), 100)
    wait_for(lambda: waiting() == 0, "who gives up leaves the queue (timeout_ms, call.cancel)")
    waits = s.driver.begin("lock", s.at("lock"), None)
    s.driver.do("get", s.at("node"))  # a call that waits holds nothing up
    s.other.write("call", "lock.release", held)
    path, token = s.driver.answer(waits)
    assert token > held["token"], "the token %d is not above the last holder's" % token
    s.driver.do("set", s.at("node"), b"guarded", None, s.at("lock"))
    s.driver.do("release", s.at("lock"))
    s.driver.fails("guard_failed", "set", s.at("node"), b"late", None, s.at("lock"))
    same(s.read("node")["data"], b"guarded", "the node after a write without the lock")
    same(s.other.insist("query", "lock.holder", {"path": path.rsplit("/", 1)[0]})["value"], None,
         "the holder of a lock that was released")


@part
def it_leads_after_an_election(s: Story) -> None:
    """Elections are the recipe `election`: `campaign` waits until this client leads, `resign`
    ends it."""
    s.driver.do("lead", s.at("leader"), "10.0.0.9:80", None)
    seen = s.other.insist("query", "election.state", {"path": s.at("leader")})["value"]
    same(seen["value"], "10.0.0.9:80", "what others see of the leader")
    s.driver.do("release", s.at("leader"))
    seen = s.other.insist("query", "election.state", {"path": s.at("leader")})["value"]
    assert not seen or not seen["led"], "it still leads after it has resigned"


@part
def results_behind_a_waiting_call_are_released(s: Story) -> None:
    """Send `session.ack` about 100 ms after 8 KiB of results that no write has acknowledged. It
    covers the newest result, and lists the calls that still wait as exceptions."""
    def acked(through: int, waiting: List[int]) -> bool:
        return any(a.args[1:] == [through, waiting] and a.result for a in s.asked("session.ack"))

    s.connect(60000)
    s.driver.do("call", "echo.back", "x" * 20000)
    wait_for(lambda: acked(1, []), "an idle client acknowledges a large result")
    held = s.other.write("call", "lock.acquire", {"path": s.at("standby")})["value"]
    waits = s.driver.begin("lock", s.at("standby"), None)
    wait_for(lambda: len(s.asked("call")) == 2, "the client sends the call lock.acquire")
    s.driver.do("call", "echo.back", "x" * 20000)
    wait_for(lambda: acked(3, [2]), "the client acknowledges all results but the waiting call's")
    for number in [s.driver.begin("set", s.at("node"), b"ack", None, None) for _ in range(64)]:
        s.driver.answer(number)
    wait_for(lambda: any(a.args[1] > 3 for a in s.asked("session.ack")),
             "the client acknowledges many small results")
    s.other.write("call", "lock.release", held)
    s.driver.answer(waits)


@part
def a_persistent_rejection_reaches_the_application(s: Story) -> None:
    """Return `busy` and `disk_full` at once if details.persistent is true. Send the write again
    with the option `abandon`, before any later write, because later writes wait for its `seq`."""
    s.connect(60000)
    for name in ("busy", "disk_full"):
        s.driver.do("lock", s.at("full"), None)
        s.wire.refusals += [("create", "persistent " + name), ("get", "persistent " + name)]
        text = s.driver.fails(name, "create", s.at("rejected"), b"", {})
        assert CAUSE in text, "the error does not include the server's message: " + text
        s.driver.do("release", s.at("full"))
        same(s.holder("full"), None, "the holder after a release that followed " + name)
        sent = [a.options for a in s.wire.asked if "seq" in a.options][-3:]
        same([(o["seq"] - sent[0]["seq"], o.get("abandon")) for o in sent],
             [(0, None), (0, True), (1, None)], "`seq` and `abandon` of the last three writes")
        same(s.exists("rejected"), False, "whether the rejected write was applied")
        s.driver.fails(name, "get", s.at("node"))
    s.wire.refusals.append(("watch", "persistent busy"))
    s.driver.do("watch", s.at("node"), False)
    s.driver.fails("busy", "next", s.at("node"), ANSWER_S * 1000)


@part
def a_write_that_stays_rejected_is_abandoned(s: Story) -> None:
    """Without details.persistent, retry `disk_full` for 5 seconds and `busy` for 10, but no longer
    than the call's time limit. Then abandon the write and return the error."""
    s.connect(60000)
    s.wire.refusals += [("call", "busy")] * 1000
    try:
        s.driver.do("lock", s.at("late"), 500)
        raise AssertionError("a lock was granted although every request was rejected")
    except Failed as e:  # a local timer may fire first
        assert e.name in ("busy", "timeout"), str(e)
    wait_for(lambda: s.asked("call")[-1].options.get("abandon"), "the call is abandoned", 5)
    s.wire.refusals = [("create", "disk_full")] * 1000
    s.driver.fails("disk_full", "create", s.at("rejected"), b"", {})
    s.driver.do("set", s.at("node"), b"after", None, None)
    same([s.holder("late"), s.exists("rejected")], [None, False], "the abandoned writes' effects")


@part
def a_release_is_never_abandoned(s: Story) -> None:
    """Retry calls of functions named `release` or `resign`, and the requests that maintain the
    session, even after a persistent rejection."""
    s.connect(60000)
    s.wire.refusals += [("grant.watch", "persistent busy"), ("session.close", "persistent busy")]
    for order, *args in (["lock", s.at("insist")], ["lead", s.at("insist-lead"), ""]):
        before = s.watched_grants()
        path, _ = s.driver.do(order, *args, None)
        wait_for(lambda: s.watched_grants() > before, "the client sends grant.watch")
        s.wire.refusals += [("call", "persistent disk_full"), ("call", "persistent busy")]
        s.driver.do("release", args[0])
        same(s.exists(path[len(s.path) + 1:]), False, "whether the released grant exists")
    s.driver.do("lock", s.at("insist"), None)
    s.connect()
    same(s.holder("insist"), None, "the holder after the client was closed")


@part
def a_rejection_after_a_lost_copy_is_confirmed_first(s: Story) -> None:
    """If an earlier copy of a rejected write got no response, wait for the response to `abandon`.
    Only `cancelled` and `guard_failed` mean that the write failed; any other is its result."""
    s.connect(60000)
    s.driver.do("create", s.at("unsure"), b"", {})
    s.wire.after_loss, s.wire.losing = [("set", "persistent disk_full")], "set"
    same(s.driver.do("set", s.at("unsure"), b"x", 0, None), 1, "the result of the lost copy")
    s.wire.refusals += [("set", "no_quorum"), ("set", "persistent disk_full")]
    s.driver.fails("disk_full", "set", s.at("unsure"), b"y", 1, None)
    s.driver.do("set", s.at("unsure"), b"z", 1, None)


@part
def an_abandoned_write_is_not_applied_by_an_older_server(s: Story) -> None:
    """If the next server lacks the feature `abandon`, send the write with a guard that fails."""
    s.connect(60000)
    s.wire.hidden.append("abandon")  # from the next connection on
    s.wire.refusals.append(("create", "persistent busy"))
    s.wire.losing = "create"
    s.driver.fails("busy", "create", s.at("rejected"), b"", {})
    s.driver.do("set", s.at("node"), b"after", None, None)
    last = s.asked("create")[-1].options
    same(["abandon" in last, "guard" in last], [False, True], "`abandon` and `guard` in its copy")


@part
def a_request_that_cannot_be_sent_fails_alone(s: Story) -> None:
    """Check the size and nesting depth of a request before it gets a `seq`. A server closes the
    connection on such a request, so every retry would fail."""
    s.connect(60000)
    value: Any = 1
    for _ in range(14):
        value = [value]
    s.driver.fails("no_function", "call", "echo.missing", value)
    s.driver.fails("bad_params", "call", "echo.back", [value])
    s.driver.fails("too_large", "set", s.at("node"), bytes(1100000), None, None)
    s.driver.do("set", s.at("node"), b"after", None, None)
    same(len(s.wire.connections), 1, "the number of connections")


def is_lost(s: Story, name: str, cause: str) -> None:
    same(s.driver.do("lost", s.at(name), 5000), cause, "the cause in the grant's loss signal")
    same(s.driver.do("held", s.at(name)), False, "`held` of a lost grant")


@part
def a_deleted_grant_is_reported_at_once(s: Story) -> None:
    """Send `grant.watch` for each grant. On `ephemeral_deleted` with its path and token, make
    `held` false and signal the loss. `held` is also false after a release."""
    s.connect(60000)
    lock, _ = s.driver.do("lock", s.at("deleted"), None)
    term, token = s.driver.do("lead", s.at("deposed"), "", None)
    s.driver.do("lock", s.at("released"), None)
    wait_for(lambda: s.watched_grants() == 3, "the client sends grant.watch for each grant")
    s.other.write("delete", lock)
    is_lost(s, "deleted", "no_node")
    same(s.driver.do("lost", s.at("deposed"), 20), None, "the loss signal of another grant")
    s.other.write("call", "election.resign", {"path": term, "token": token})
    is_lost(s, "deposed", "no_node")
    s.driver.do("release", s.at("deposed"))
    same(s.driver.do("held", s.at("released")), True, "`held` of a grant that exists")
    s.wire.hidden.append("ephemeral_deleted")
    s.driver.do("release", s.at("released"))
    same(s.driver.do("held", s.at("released")), False, "`held` after the release")


@part
def grants_are_checked_on_each_connection(s: Story) -> None:
    """Notifications are not repeated, so send `grant.watch` again after each `session.attach`."""
    s.connect(60000, ["ephemeral_deleted"])
    missed, _ = s.driver.do("lock", s.at("missed"), None)
    later, _ = s.driver.do("lock", s.at("later"), None)
    wait_for(lambda: s.watched_grants() == 2, "the client sends grant.watch for each grant")
    s.other.write("delete", missed)
    s.wire.cut()
    is_lost(s, "missed", "no_node")
    same(s.driver.do("held", s.at("later")), True, "`held` of a grant that exists")
    s.wire.hidden.clear()
    s.other.write("delete", later)
    is_lost(s, "later", "no_node")


@part
def an_ended_session_is_reported_at_once(s: Story) -> None:
    """On the notification `session_ended`, end the session and signal the loss of its grants."""
    s.connect(60000)
    s.driver.do("lock", s.at("ended"), None)
    wait_for(s.watched_grants, "the client sends grant.watch")
    s.wire.hidden.append("ephemeral_deleted")
    s.other.insist("session.end", s.asked("session.open")[-1].result["id"])
    is_lost(s, "ended", "session_expired")
    s.driver.do("release", s.at("ended"))


@part
def features_that_a_server_lacks_are_not_used(s: Story) -> None:
    """Send `session.ack`, `grant.watch` and `abandon` only if the response to `hello` lists the
    feature. Without `abandon`, a rejected write must be retried."""
    s.connect(60000, ["session_ack", "grant_watch", "abandon"])
    s.driver.do("lock", s.at("older"), None)
    s.driver.do("call", "echo.back", "x" * 20000)
    same(s.driver.do("lost", s.at("older"), 300), None, "the loss signal of a grant that exists")
    s.wire.refusals.append(("set", "persistent busy"))
    s.driver.do("set", s.at("node"), b"older", None, s.at("older"))
    same(s.asked("session.ack") + s.asked("grant.watch"), [], "requests that need a feature")


def changes(s: Story, name: str, want: List[bytes]) -> None:
    """The next events of the watch over this node are these changes, each once."""
    for data in want:
        event = s.driver.do("next", s.at(name), ANSWER_S * 1000)
        same(event and [event[0], event[2]], ["changed", data], "the next event")


def next_is(s: Story, name: str, *kinds: str) -> None:
    for kind in kinds:
        event = s.driver.do("next", s.at(name), ANSWER_S * 1000)
        same(event and event[0], kind, "the next event")


@part
def a_watch_tells_each_change_once_over_lost_connections(s: Story) -> None:
    """Arm a watch with `snapshot`; then note the zxid of each event. On the next connection arm
    it with `since`: the newest zxid of which everything has come. What comes twice has a zxid at
    or below it."""
    s.write("seen", b"0")
    s.driver.do("watch", s.at("seen"), False)
    event = s.driver.do("next", s.at("seen"), ANSWER_S * 1000)
    same([event[0], event[2]], ["node", b"0"], "the first event: what stands there")
    same(s.driver.do("next", s.at("seen"), ANSWER_S * 1000)[0], "ready", "the event behind it")
    written = [b"%d" % i for i in range(1, 31)]
    for data in written:
        s.other.write("set", s.at("seen"), data)
        if data in (b"5", b"15", b"25"):
            s.wire.cut()
    changes(s, "seen", written)
    same(s.driver.do("next", s.at("seen"), 50), None, "an event though nothing happened")


@part
def a_watch_that_fell_behind_begins_anew(s: Story) -> None:
    """The notification `lagged` means that these watches are gone: arm them again with `since`. The
    error `lagged` means that events since then are forgotten: tell the program (`lagged`), and
    arm the watch with `snapshot`, which tells what stands there now."""
    s.connect()
    s.write("behind", b"0")
    s.driver.do("watch", s.at("behind"), False)
    next_is(s, "behind", "node", "ready")
    s.wire.drop_watches(s.read("behind")["zxid"], s.wire.unwatch(s.at("behind")))
    s.write("behind", b"1")
    changes(s, "behind", [b"1"])
    s.wire.refusals.append(("watch", "lagged"))
    s.wire.cut()
    next_is(s, "behind", "lagged", "node", "ready")


@part
def another_watch_does_not_hide_missed_events(s: Story) -> None:
    """After the notification `lagged`, events of other watches must not advance `since` for the
    dropped watches, even if those events are already in the read buffer."""
    s.connect(60000)
    for name in ("dropped", "other"):
        s.write(name, b"0")
        s.driver.do("watch", s.at(name), False)
        next_is(s, name, "node", "ready")
    zxid = s.read("other")["zxid"]
    s.wire.hold()
    numbers = s.wire.unwatch(s.at("dropped"))
    s.write("dropped", b"1")
    s.write("other", b"1")
    line = s.wire.lines[s.wire.newest()]
    wait_for(lambda: s.at("other").encode() in (line.held or b""), "the server sends the event")
    s.wire.drop_watches(zxid, numbers)
    changes(s, "dropped", [b"1"])
    changes(s, "other", [b"1"])


@part
def what_a_later_server_may_add_is_passed_over(s: Story) -> None:
    """Ignore unknown notifications, unknown members of maps, and elements behind those that you
    know."""
    s.connect()
    s.wire.grown = True
    s.write("grown", b"0")
    s.driver.do("watch", s.at("grown"), False)
    next_is(s, "grown", "node", "ready")
    s.driver.do("set", s.at("grown"), b"1", None, None)
    changes(s, "grown", [b"1"])
    s.wire.cut()
    s.driver.do("set", s.at("grown"), b"2", None, None)
    changes(s, "grown", [b"2"])


@part
def an_idle_client_keeps_its_session(s: Story) -> None:
    """Send `session.renew` when a third of the session's time has passed, whether or not the
    program asks for anything. Without it others get the client's locks."""
    s.connect(2000)
    s.driver.do("create", s.at("mine"), b"", {"ephemeral": True})
    time.sleep(2.7)
    same(s.exists("mine"), True, "whether its ephemeral node is there after 2.7 idle seconds")
    sent = len(s.asked("session.renew"))
    assert sent >= 2, "it sent session.renew %d times in 2.7 idle seconds" % sent
    s.driver.do("set", s.at("mine"), b"x", None, None)


@part
def a_silent_server_is_left_before_the_session_ends(s: Story) -> None:
    """A server may stand still without closing the connection. Leave it when an answer to
    `session.renew` is overdue, while there is time to attach the session elsewhere."""
    s.connect()
    s.driver.do("create", s.at("kept"), b"", {"ephemeral": True})
    s.wire.silence()
    wait_for(lambda: any(a.answered for a in s.asked("session.attach")),
             "the client attaches its session at another server", 2 * SESSION_MS / 1000)
    s.driver.do("set", s.at("kept"), b"moved", None, None)
    same(len(s.asked("session.open")), 1, "the number of sessions that it opened")
    s.wire.silent = None


@part
def a_session_that_is_over_is_told(s: Story) -> None:
    """The error `session_expired` ends the client: what it held is free. Nothing is asked again
    under a new session by itself, for the program must know."""
    s.connect()
    session = s.asked("session.open")[-1].result["id"]
    s.other.insist("session.end", session)
    s.driver.fails("session_expired", "set", s.at("node"), b"x", None, None)


@part
def a_client_that_closes_frees_what_it_held_at_once(s: Story) -> None:
    """Send `session.close` and wait for its answer before you close the connection."""
    s.connect(60000)
    s.driver.do("create", s.at("gone"), b"", {"ephemeral": True})
    s.driver.do("close")
    s.connected = False
    same(s.exists("gone"), False, "whether its ephemeral node is there")


@part
def what_is_wrong_with_its_options_is_said_at_once(s: Story) -> None:
    """Look at the addresses before you connect, and at the access file: one without a CA's
    certificate would mean a connection that anybody can read."""
    where = {"session_ms": SESSION_MS, "timeout_ms": 15000}
    text = s.driver.fails("config", "connect", dict(where, servers="127.0.0.1:port"))
    assert "127.0.0.1:port" in text, "the text does not name the address: " + text
    s.driver.fails("config", "connect", dict(where, servers=s.wire.servers, access=__file__))


@part
def a_server_that_refuses_is_quoted(s: Story) -> None:
    """What `hello` is refused with will not change: end with that error, its name and its text."""
    where = {"servers": s.wire.servers, "session_ms": SESSION_MS, "timeout_ms": 15000}
    text = s.driver.fails("wrong_cluster", "connect", dict(where, cluster="nobody's"))
    assert "cluster" in text, "the text does not say what is wrong: " + text
    s.driver.fails("tls_required", "connect", dict(where, servers=s.stage.sealed.cluster.servers))


@part
def a_used_up_share_fails_the_connect(s: Story) -> None:
    """Before a session exists, return a persistent `busy` from `hello` or `session.open`. The error
    for `hello` follows the notification `closing`, so read until the connection ends."""
    where = {"servers": s.wire.servers, "session_ms": SESSION_MS, "timeout_ms": 15000}
    for method in ("hello", "session.open"):
        s.wire.refusals.append((method, "persistent busy"))
        text = s.driver.fails("busy", "connect", where)
        assert CAUSE in text, "the error does not include the server's message: " + text


@part
def it_speaks_tls_and_says_who_it_is(s: Story) -> None:
    """TLS 1.3 from the first byte. The server's certificate is of the CA that the client was given,
    and has the URI tidelock:server:CLUSTER; it names no host. An access file names servers, cluster
    and key, and holds the CA; one with the CA alone will do, too. The key is an option of
    `hello`, and for a server of the cluster only."""
    where = {"session_ms": SESSION_MS, "timeout_ms": 15000}
    s.driver.fails("unreachable", "connect", dict(where, servers=s.stage.sealed.cluster.servers,
                                                  access=s.stage.sealed.file("other", "ca.pem")))
    stranger = s.stage.sealed.stranger()
    s.driver.fails("unreachable", "connect", dict(where, servers=stranger.address,
                                                  access=s.stage.sealed.file("prod", "ca.pem")))
    same(stranger.heard, b"", "what a server was told that is none of the cluster's")
    name = "%s.access" % s.path[1:]
    wrong = s.stage.sealed.key[:-4] + "AAAA"
    s.driver.fails("bad_key", "connect", dict(where, access=s.stage.sealed.access(name, wrong)))
    with s.stage.sealed.root() as root:
        former = root.call("user.add", "web")["key"]
    right = s.stage.sealed.access(name, former)
    pipe = Pipe(s.stage.sealed.cluster.servers)
    s.driver.do("connect", dict(where, access=right, servers=pipe.address))
    s.driver.do("create", s.path, b"", {})
    # A key is replaced in the file, which is read for each connection.
    s.stage.sealed.access(name, s.stage.sealed.key)
    with s.stage.sealed.root() as root:
        root.call("user.remove", "web", key=int(former.split(".")[1]))
    pipe.cut()
    same(s.driver.do("get", s.path)[0], b"", "a node, by the next connection")
    s.driver.do("close")
    s.driver.do("connect", dict(where, servers=s.stage.sealed.cluster.servers,
                                access=s.stage.sealed.file("prod", "ca.pem")))
    same(s.driver.do("get", s.path)[0], b"", "a node of the other cluster")
    s.driver.do("close")


@part
def all_goes_on_when_the_leader_is_killed(s: Story) -> None:
    """Everything together: many writes, ten at a time, a lock that is held and a watch, while the
    leader gets a kill -9. Each write is done once, the lock stays, and the watch misses
    nothing. On each connection writes go in the order of `seq`: one that comes before its
    predecessor waits for it, and a read behind it holds up everything, the predecessor too."""
    s.connect(10000)
    for name in ("one", "two"):
        s.driver.do("create", s.at(name), b"", {})
    path, token = s.driver.do("lock", s.at("kill-lock"), None)
    s.driver.do("watch", s.at("one"), False)
    versions: List[int] = []
    waves = after = 0
    while after < 3:
        begun = [s.driver.begin("set", s.at(name), b"%d" % waves, None, s.at("kill-lock"))
                 for _ in range(5) for name in ("one", "two")]
        after += s.stage.killed.is_set()
        versions += [s.driver.answer(number) for number in begun]
        waves += 1
        if waves == 3:
            s.arrive()
        if not s.stage.killed.is_set():
            time.sleep(0.05)  # others may be slower to come here
    count = waves * 5
    same(sorted(versions), sorted([*range(1, count + 1)] * 2), "the versions that the writes made")
    same(s.read("one")["stat"]["version"], count, "the version of the node")
    for connection in s.wire.connections:
        sent = [a.options["seq"] for a in s.wire.asked if a.connection == connection
                and "seq" in a.options]
        first = list(dict.fromkeys(sent))  # one that was busy may come again
        same(first, sorted(first), "the order of `seq` on connection %d" % connection)
    holder = s.other.insist("query", "lock.holder", {"path": s.at("kill-lock")})["value"]
    same([holder["path"], holder["token"]], [path, token], "the holder of the lock")
    seen = [s.driver.do("next", s.at("one"), ANSWER_S * 1000)[0] for _ in range(count + 2)]
    same(seen, ["node", "ready"] + ["changed"] * count, "what the watch told")
    s.driver.do("close")
