"""Several locks at once, maximum hold times, tracked queue items and health timeouts."""
from typing import Any, List

from context import Context, rule
from tidelock import same, wait_for

from .cancellation import cancel

STALE = ("lock_lost", "no_node")  # C and Lua report the cause, because they have no `lock_lost`


def both(s: Context, **options: Any) -> List[Any]:
    return ["acquire", "locks", s.at("both"),
            {"paths": [s.at("b"), s.at("a")], "delay_ms": 0, **options}]


def holders(s: Context) -> List[Any]:
    return [(s.holder(name) or {}).get("token") for name in "ab"]


def claim(s: Context, key: str) -> Any:
    return s.driver.do("acquire", "claim", s.at("queue"), {"as": key, "lease_ms": 60000})


def add_once(s: Context, name: str, delay_ms: int = 0, max_attempts: int = 2) -> Any:
    return s.driver.do("queue_add_once", s.at("queue"), name, b"text",
                       {"delay_ms": delay_ms, "max_attempts": max_attempts})


@rule
def several_locks_are_one_grant(s: Context) -> None:
    """Watch each of the `paths` of `lock.acquire_all`. The loss of any of them is the grant's loss.
    Pass `paths` to `lock.release`, also after a loss, because the other locks are still held."""
    s.connect()
    taken = s.call("lock.acquire", "b")
    same(s.driver.do(*both(s, **{"try": True})), None, "the result of `try` for a taken lock")
    s.other.write("call", "lock.release", taken)
    path, token = s.driver.do(*both(s))
    same([path, holders(s)], [s.at("a/holder"), [token, token]], "the grant's path and the tokens")
    s.driver.do("release", s.at("both"))
    same(holders(s), [None, None], "the holders after the release")
    s.driver.do(*both(s))
    s.other.write("delete", s.at("b/holder"))
    s.expect_loss("both", "no_node")
    s.driver.do("release", s.at("both"))
    wait_for(lambda: holders(s) == [None, None], "the release frees the remaining lock")


@rule
def a_late_grant_of_several_locks_is_released_whole(s: Context) -> None:
    """When the result of a cancelled `lock.acquire_all` arrives, release it with its `paths`."""
    s.connect()
    with s.proxy.delaying("responses"):
        late = s.driver.begin(*both(s))
        wait_for(lambda: None not in holders(s), "the servers grant the locks")
        cancel(s, {"locks": late})
    wait_for(lambda: holders(s) == [None, None], "the client releases both locks")


@rule
def a_late_claim_costs_no_attempt(s: Context) -> None:
    """When the result of a cancelled `queue.claim` arrives, give it back with `unused`."""
    s.call("queue.add", "queue", value="item", max_attempts=1)
    s.connect()
    with s.proxy.delaying("responses"):
        late = s.driver.begin("acquire", "claim", s.at("queue"), {})
        wait_for(lambda: s.query("queue.state", "queue")["claimed"] == 1, "the item is claimed")
        cancel(s, {"claim": late})
    wait_for(lambda: s.query("queue.state", "queue")["size"] == 1,
             "the client gives the claim back unused")
    same(s.call("queue.take", "queue")["attempts"], 1, "the attempts of the next delivery")


@rule
def a_maximum_hold_time_ends_without_a_server(s: Context) -> None:
    """Signal the loss `remaining` milliseconds after the call was sent, on the local clock. If the
    acquisition has waited, count from a call of `lock.remaining` instead."""
    s.connect()
    s.call("lock.acquire", "a", max_hold=2400, delay=0)
    s.driver.do(*both(s, max_hold_ms=2500))
    same(s.driver.do("held", s.at("both")), True, "`held` after a wait above the hold time")
    with s.proxy.delaying("requests", "responses"):
        s.call("lock.acquire", "b")
        same(s.driver.do("held", s.at("both")), False, "`held` when another client has a lock")
        s.expect_loss("both", "no_node")


@rule
def a_lock_that_has_reported_its_loss_guards_no_write(s: Context) -> None:
    """The servers keep a lock a little longer than its maximum hold time. In that interval, a write
    with the lost grant as its guard must already fail. C has only guards of a path and a token."""
    s.connect()
    s.write("node", b"old")
    path, token = s.driver.do("acquire", "lock", s.at("lock"), {"max_hold_ms": 2500})
    s.expect_loss("lock", "no_node")
    late = ["set", s.at("node"), b"late", None, s.at("lock")]
    if s.driver.name != "c":
        s.driver.fails("guard_failed", *late)
        same([r for r in s.requests("set") if [path, token] in r.options["guard"]], [],
             "the writes that were sent with the lost token")
    wait_for(lambda: not s.holder("lock"), "the servers end the lock")
    s.driver.fails("guard_failed", *late)


@rule
def a_grant_that_expired_on_its_way_is_not_returned(s: Context) -> None:
    """Never count the hold time from the arrival of a response, which may have been delayed."""
    s.connect()
    s.proxy.hold_responses()
    late = s.driver.begin("acquire", "lock", s.at("lock"),
                          {"max_hold_ms": 500, "delay_ms": 0, "try": True})
    s.wait_for_result("call")
    s.call("lock.acquire", "lock")
    s.proxy.deliver()
    same(s.driver.error(late).name in STALE + ("timeout",), True, "whether it reports a loss")


@rule
def a_failing_item_becomes_a_dead_letter(s: Context) -> None:
    """Pass `id`, `delay` and `max_attempts` to `queue.add`, and expose `id` and `attempts` of a
    claim. `queue.retry` ends the claim. The data of a dead letter is bytes."""
    queue = s.at("queue")
    s.connect()
    same([add_once(s, "job"), add_once(s, "job"), add_once(s, "later", 600000)],
         [True, False, True], "whether the items were added")
    for attempt in (1, 2):
        same(claim(s, "claim")[2], b"text", "the claimed item")
        same(s.driver.do("item", "claim"), ["job", attempt], "its ID and attempts")
        same(s.driver.do("retry", "claim", 20, "it failed"), attempt == 2, "whether it is dead")
        same(s.driver.do("held", "claim"), False, "`held` after a retry")
        s.driver.do("release", "claim")
    same(s.driver.do("queue_dead", queue), [["job", b"text", 2, "it failed"]], "the dead letters")
    same([s.driver.do(name, queue, item) for name, item in (
        ("queue_requeue", "job"), ("queue_requeue", "job"), ("queue_remove", "later"),
        ("queue_remove", "later"))], [True, False, True, False], "whether the items were found")
    same(s.query("queue.state", "queue")["size"], 1, "the number of queued items")


@rule
def a_running_id_is_queued_again_and_a_claim_gives_up(s: Context) -> None:
    """Pass `again` to `queue.add`, and `give_up` to `queue.retry`."""
    s.connect()
    add_once(s, "job")
    claim(s, "claim")
    same(s.driver.do("queue_add_once", s.at("queue"), "job", b"newer",
                     {"delay_ms": 0, "max_attempts": 9, "again": True}), True, "`added`")
    s.driver.do("done", "claim")
    same(claim(s, "next")[2], b"newer", "the second run")
    s.driver.do("give_up", "next", "hopeless")
    same(s.driver.do("queue_dead", s.at("queue")), [["job", b"newer", 1, "hopeless"]],
         "the dead letters")


@rule
def a_stale_claim_cannot_be_acknowledged(s: Context) -> None:
    """Pass `lease` to `queue.claim`. `extend`, `retry` and `done` fail if their result is false,
    also before the notification of the loss has arrived."""
    s.connect(["ephemeral_deleted"])
    s.call("queue.add", "queue", value="item")
    path = claim(s, "claim")[0]
    created = s.other.insist("get", path)["stat"]["mtime"]
    wait_for(lambda: s.driver.do("extend", "claim") or
             s.other.insist("get", path)["stat"]["mtime"] > created, "extend restarts the lease")
    s.other.write("delete", path)
    successor = s.call("queue.claim", "queue")
    for command in (["extend", "claim"], ["retry", "claim", 0, ""], ["done", "claim"]):
        error = s.driver.error(s.driver.begin(*command), what=command[0])
        assert error.name in STALE, "%s of a stale claim failed with %s" % (command[0], error.name)
    same(s.other.write("call", "queue.done", successor)["value"]["done"], True, "the successor's")


@rule
def a_member_without_heartbeats_is_marked_down(s: Context) -> None:
    """Pass `health_timeout` to `registry.join`. Guard `registry.heartbeat` with the membership."""
    def states() -> List[str]:
        changes = s.call("registry.changes", "group", after=0)["changes"]
        return [change.get("state") for change in changes]

    s.connect()
    s.driver.do("acquire", "join", s.at("group"), {"id": "a", "data": "", "health_timeout_ms": 200})
    wait_for(lambda: states() == ["up", "down"], "the member is marked down")
    s.driver.do("heartbeat", s.at("group"))
    same(states()[:3], ["up", "down", "up"], "the member's states")
    s.call("registry.leave", "group", id="a")
    s.driver.fails("guard_failed", "heartbeat", s.at("group"))
