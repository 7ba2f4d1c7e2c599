"""Timeouts and cancellation."""
import time
from typing import Any, Callable, Dict, List, NamedTuple, Tuple

from commands import Failed
from context import NEVER_MS, Context, rule
from tidelock import same, wait_for


class Blocked(NamedTuple):
    """A command that has to wait for the other client."""
    recipe: str
    name: str
    command: Callable[[Any], Tuple]  # takes the wait limit
    unblock: Callable[[], Any]
    is_free: Callable[[Dict[str, Any]], bool]  # takes the recipe's state


def blocked_commands(s: Context) -> List[Blocked]:
    def acquire(kind: str) -> Callable[[Any], Tuple]:
        return lambda ms: ("acquire", kind, s.at(kind), {"wait_ms": ms} if ms else {})

    def hold(function: str, release: str, name: str, **args: Any) -> Callable[[], Any]:
        grant = s.call(function, name, **args)
        return lambda: s.call(release, name, token=grant["token"])

    def add(name: str) -> Callable[[], Any]:
        return lambda: s.call("queue.add", name, value="item")

    def has_item(state: Dict[str, Any]) -> bool:
        return state["size"] + state["abandoned"] == 1

    return [
        Blocked("lock", "lock", acquire("lock"), hold("lock.acquire", "lock.release", "lock"),
                lambda state: not state["held"] and not state["resting"]),
        Blocked("rwlock", "read", acquire("read"), hold("rwlock.write", "rwlock.release", "read"),
                lambda state: not state["readers"]),
        Blocked("rwlock", "write", acquire("write"), hold("rwlock.read", "rwlock.release", "write"),
                lambda state: not state.get("writer")),
        Blocked("semaphore", "semaphore", acquire("semaphore"),
                hold("semaphore.acquire", "semaphore.release", "semaphore", limit=1),
                lambda state: not state["used"]),
        Blocked("election", "term", lambda ms: ("lead", s.at("term"), "", ms),
                hold("election.campaign", "election.resign", "term"),
                lambda state: not state["led"]),
        Blocked("queue", "claim", acquire("claim"), add("claim"), has_item),
        Blocked("queue", "take", lambda ms: ("queue_take", s.at("take"), ms), add("take"),
                has_item),
    ]


def start_waiting(s: Context, blocked: List[Blocked]) -> Dict[str, int]:
    numbers = {b.name: s.driver.begin(*b.command(None)) for b in blocked}
    wait_for_waiters(s, blocked, 1)
    return numbers


def wait_for_waiters(s: Context, blocked: List[Blocked], count: int) -> None:
    for b in blocked:
        s.wait_for_waiters(b.recipe, b.name, count)


def expect_errors(s: Context, numbers: Dict[str, int], want: str) -> None:
    for name, number in numbers.items():
        error = s.driver.error(number, what="'%s'" % name)
        same(error.name, want, "the error of '%s' (%s)" % (name, error.text))


def cancel(s: Context, numbers: Dict[str, int]) -> None:
    for number in numbers.values():
        s.driver.do("cancel", number)
    expect_errors(s, numbers, "cancelled")


@rule
def a_cancelled_call_leaves_the_queue(s: Context) -> None:
    """Send `call.cancel` with the session and the `seq` of the waiting call."""
    blocked = blocked_commands(s)
    s.connect()
    cancel(s, start_waiting(s, blocked))
    wait_for_waiters(s, blocked, 0)


@rule
def a_call_that_times_out_leaves_the_queue(s: Context) -> None:
    """Both a wait limit and a timeout fail a waiting call with `timeout`."""
    blocked = blocked_commands(s)
    s.connect(timeout_ms=NEVER_MS)
    expect_errors(s, {b.name: s.driver.begin(*b.command(100)) for b in blocked}, "timeout")
    expect_errors(s, {b.name: s.driver.begin("within", 200, *b.command(None)) for b in blocked},
                  "timeout")
    s.driver.do("set", s.path, b"", None, None)
    wait_for_waiters(s, blocked, 0)


@rule
def a_cancellation_does_not_overtake_its_call(s: Context) -> None:
    """Send `call.cancel` after the call on the same connection, even if the application cancels
    immediately."""
    held = s.call("lock.acquire", "lock")
    s.connect()
    numbers = {}
    for i in range(50):
        numbers["lock %d" % i] = s.driver.begin("lock", s.at("lock"), None)
        time.sleep(i % 5 * 0.0005)
        s.driver.begin("cancel", numbers["lock %d" % i])
    expect_errors(s, numbers, "cancelled")
    s.driver.do("set", s.path, b"", None, None)  # follows every call in the order of `seq`
    s.wait_for_waiters("lock", "lock", 0)
    s.other.write("call", "lock.release", held)
    same(s.holder("lock"), None, "the holder")


@rule
def a_cancellation_is_delivered_after_an_outage(s: Context) -> None:
    """Fail the call at once, even without a server. Send `call.cancel` on each later connection
    until the call has a response."""
    blocked = blocked_commands(s)
    s.connect()
    numbers = start_waiting(s, blocked)
    with s.proxy.outage():
        cancel(s, numbers)
        s.proxy.rejections.append(("call.cancel", "no_quorum"))
    wait_for_waiters(s, blocked, 0)


@rule
def a_grant_that_arrives_after_a_cancellation_is_released(s: Context) -> None:
    """A cancelled call may have completed on the server. Release its grant. Implement `take` as
    `queue.claim` and `queue.done`, so that a late item can be given back."""
    def is_free(b: Blocked) -> bool:
        return b.is_free(s.query(b.recipe + ".state", b.name))

    blocked = blocked_commands(s)
    s.connect()
    numbers = start_waiting(s, blocked)
    with s.proxy.delaying("responses"):
        numbers["join"] = s.driver.begin("acquire", "join", s.at("join"), {"id": "a", "data": ""})
        for b in blocked:
            b.unblock()
            wait_for(lambda: not is_free(b), "the server grants '%s'" % b.name)
        wait_for(lambda: s.query("registry.get", "join", id="a"), "the client joins")
        cancel(s, numbers)
    for b in blocked:
        wait_for(lambda: is_free(b), "the client releases the late grant '%s'" % b.name, 10)
    wait_for(lambda: not s.query("registry.get", "join", id="a"), "the client leaves")
    same(s.driver.do("queue_take", s.at("take"), None), b"item", "the item that was given back")


def immediate_commands(s: Context) -> Dict[str, Tuple]:
    """One of each command that does not wait for another client."""
    s.write("set", b"")
    s.write("delete", b"")
    commands = [("create", s.at("create"), b"", {}), ("get", s.path), ("children", s.path),
                ("set", s.at("set"), b"x", None, None), ("delete", s.at("delete")),
                ("call", "counter.add", {"path": s.at("call")}), ("lock", s.at("lock"), None),
                ("queue_add", s.at("queue"), b"x", None), ("counter_add", s.at("counter"), 1),
                ("counter_get", s.at("counter")), ("config_put", s.at("config"), b"x", None),
                ("config_get", s.at("config")), ("members", s.at("group"))]
    return {command[0]: command for command in commands}


@rule
def a_call_that_was_never_sent_has_no_effect(s: Context) -> None:
    """Every call can be cancelled and can time out while no server is reachable. A write that has
    not been sent by then must never be applied, and must not block later writes."""
    commands = immediate_commands(s)
    s.connect(timeout_ms=NEVER_MS)
    with s.proxy.outage():
        expect_errors(s, {name: s.driver.begin("within", 100, *command)
                          for name, command in commands.items()}, "timeout")
        cancel(s, {name: s.driver.begin(*command) for name, command in commands.items()})
    s.driver.do("set", s.path, b"", None, None)
    same([s.children(s.path), s.read("set")["data"]],
         [["delete", "set"], b""], "the nodes after the abandoned writes")


@rule
def timeouts_apply_when_the_server_does_not_respond(s: Context) -> None:
    """Enforce timeouts and wait limits with a local timer. A write that was already sent is applied
    at most once, and does not block later writes."""
    commands, blocked = immediate_commands(s), blocked_commands(s)
    commands["lock"] = ("lock", s.at("free"), None)
    s.connect(timeout_ms=NEVER_MS)
    with s.proxy.delaying("requests", "responses"):
        numbers = {name: s.driver.begin("within", 200, *c) for name, c in commands.items()}
        numbers.update({"wait for " + b.name: s.driver.begin(*b.command(200)) for b in blocked})
        expect_errors(s, numbers, "timeout")
    s.driver.do("set", s.path, b"", None, None)
    assert s.query("counter.get", "counter")["value"] <= 1, "a write was applied twice"
    wait_for(lambda: not s.holder("free"), "the client releases the late lock")
    wait_for_waiters(s, blocked, 0)


@rule
def no_item_is_lost_when_takers_are_cancelled(s: Context) -> None:
    """At whatever moment `take` is cancelled, it returns the item or leaves it in the queue."""
    items = [b"%02d" % i for i in range(30)]
    for item in items:
        s.call("queue.add", "queue", value=item)
    s.connect()
    taken = []
    for i in range(len(items)):
        number = s.driver.begin("queue_take", s.at("queue"), None)
        time.sleep(i * 0.0003)
        s.driver.do("cancel", number)
        try:
            taken.append(s.driver.result(number))
        except Failed as e:
            same(e.name, "cancelled", "the error of a cancelled take")
    while len(taken) < len(items):
        taken.append(s.driver.do("queue_take", s.at("queue"), None))
    same(sorted(taken), items, "the items")
