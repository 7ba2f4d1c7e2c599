"""The worker loop of a queue, and the end of a claim's block."""
import time
from typing import Any, List

from context import Context, rule
from tidelock import same, wait_for

FINISHES_CLAIMS = ("python", "go")  # clients/README.md lists this difference


def work(s: Context, *items: int, **options: Any) -> int:
    for item in items:
        s.call("queue.add", "queue", value=str(item), max_attempts=3)
    return s.driver.begin("work", s.at("queue"), {"concurrency": 1, **options})


def counts(s: Context) -> List[int]:
    state = s.query("queue.state", "queue")
    return [state["size"] + state["abandoned"], state["claimed"] - state["abandoned"]]


def stop(s: Context, loop: int) -> None:
    s.driver.begin("cancel", loop)
    s.driver.wait(loop)


def calls(s: Context, function: str) -> List[Any]:
    return [r.args[1] for r in s.requests("call") if r.args[0] == function]


@rule
def a_worker_runs_guarded_handlers_and_finishes_their_items(s: Context) -> None:
    """Claim one item for each free slot, run the handler as its block, and call `queue.done`."""
    s.connect()
    loop = work(s, 1, 2, 3, concurrency=2)
    tokens = [s.expect_event("entered", item)[2] for item in (1, 2)]
    s.driver.do("inside", 2, "set", s.path, b"", None, None)
    assert tokens[1] in [token for _, token in s.guards("set")], "the write lacks its guard"
    same(counts(s), [1, 2], "the waiting and the claimed items")
    same([[e["kind"], e["path"]] for e in s.driver.do("status")["loops"]],
         [["worker", s.at("queue")]], "the loops")
    for item in (1, 2, 3):
        s.expect_event("entered", item)
        s.driver.do("tell", item, "return")
    wait_for(lambda: counts(s) == [0, 0], "the items are finished")
    stop(s, loop)
    s.wait_for_waiters("queue", "queue", 0)


@rule
def a_worker_retries_a_failed_item_with_backoff(s: Context) -> None:
    """Pass the first delay as `backoff`, and the worker's `max_attempts` to `queue.claim`. The dead
    letter keeps the handler's error."""
    s.connect(log=True)
    loop = work(s, 1, retry_delay_ms=20, max_attempts=2)
    for attempt in (1, 2):
        s.expect_event("entered", 1, count=attempt)
        s.driver.do("tell", 1, "throw")
    letter, = wait_for(lambda: s.query("queue.dead", "queue")["items"], "there is a dead letter")
    assert letter.get("error"), "the dead letter has no error"
    same([args["backoff"] for args in calls(s, "queue.retry")], [20, 20], "the first delays")
    same(s.expect_event("log", "retrying")[2]["delay_ms"], 20, "the logged delay")
    stop(s, loop)


@rule
def a_handler_loses_its_item_and_its_slot_at_the_time_limit(s: Context) -> None:
    """Interrupt the handler, fail its attempt, and fence only its own writes. Neither the next
    item, a stop nor a close waits for it, and its late return finishes nothing."""
    s.connect()
    loop = work(s, 1, 2, timeout_ms=200, max_attempts=1)
    for item in (1, 2):
        s.expect_event("interrupted", item)
    wait_for(lambda: s.query("queue.state", "queue")["dead"] == 2, "both items are dead letters")
    s.driver.do("set", s.path, b"", None, None)
    s.driver.fails("guard_failed", "inside", 1, "set", s.path, b"", None, None)
    s.driver.do("tell", 1, "return")
    s.expect_event("left", 1)
    stop(s, loop)
    session = s.driver.do("status")["session"]
    s.disconnect()
    wait_for(lambda: [r for r in s.requests("session.close") if r.args[0] == session],
             "the session is closed")
    s.driver.do("tell", 2, "throw")
    s.expect_event("left", 2)
    errors = [str(letter["error"]) for letter in s.query("queue.dead", "queue")["items"]]
    same(["time limit" in error for error in errors], [True, True], "the errors %s" % errors)


@rule
def a_leader_loop_survives_a_failing_task(s: Context) -> None:
    """Report the failure, resign, pause and campaign again, like the other loops."""
    s.connect(log=True)
    loop = s.driver.begin("loop", 1, s.at("term"))
    first = s.expect_event("entered", 1)[2]
    s.driver.do("tell", 1, "throw")
    assert s.expect_event("entered", 1, count=2)[2] > first, "the term is the same"
    same(s.expect_event("log", "retrying")[2]["operation"], "election.run", "the logged operation")
    s.driver.begin("cancel", loop)
    s.expect_event("interrupted", 1)
    s.driver.do("tell", 1, "return")
    s.driver.wait(loop)


@rule
def a_worker_extends_its_leases(s: Context) -> None:
    """Call `queue.extend` every third of the lease while the handler runs."""
    s.connect()
    loop = work(s, 1, lease_ms=3000)
    s.expect_event("entered", 1)
    wait_for(lambda: len(calls(s, "queue.extend")) >= 4, "the lease is extended")
    s.driver.do("tell", 1, "return")
    wait_for(lambda: counts(s) == [0, 0], "the item is finished")
    stop(s, loop)


@rule
def a_worker_survives_an_expired_session(s: Context) -> None:
    """Interrupt the handler, ignore its outcome, and claim again in a new session."""
    s.connect()
    loop = work(s, 1)
    s.expect_event("entered", 1)
    s.end_session()
    s.expect_event("interrupted", 1)
    s.driver.do("tell", 1, "return")
    s.expect_event("entered", 1, count=2)
    s.driver.do("tell", 1, "return")
    wait_for(lambda: counts(s) == [0, 0], "the item is finished")
    stop(s, loop)


@rule
def a_worker_survives_a_deleted_claim(s: Context) -> None:
    """Interrupt the handler, ignore its outcome, and claim again."""
    s.connect()
    loop = work(s, 1)
    s.expect_event("entered", 1)
    s.other.write("delete", s.at("queue/claims/" + s.children(s.at("queue/claims"))[0]))
    s.expect_event("interrupted", 1)
    s.driver.do("tell", 1, "throw")
    s.expect_event("entered", 1, count=2)
    s.driver.do("tell", 1, "return")
    wait_for(lambda: counts(s) == [0, 0], "the item is finished")
    stop(s, loop)


@rule
def a_stopped_worker_finishes_its_handlers_and_returns_unstarted_items(s: Context) -> None:
    """Do not interrupt a running handler. An item that is on its way costs no attempt."""
    s.connect()
    loop = work(s, 1, concurrency=2)
    s.expect_event("entered", 1)
    s.wait_for_waiters("queue", "queue", 1)
    s.proxy.hold_responses()
    s.call("queue.add", "queue", value="2", max_attempts=1)
    wait_for(lambda: counts(s) == [0, 2], "the second item is claimed")
    s.driver.begin("cancel", loop)
    wait_for(lambda: s.requests("call.cancel"), "the claim is withdrawn")
    s.proxy.deliver()
    wait_for(lambda: counts(s) == [1, 1], "the second item is returned")
    assert not s.driver.is_done(loop), "the loop ended before its handler"
    s.driver.do("tell", 1, "return")
    s.driver.wait(loop)
    same([e[:2] for e in s.driver.events], [["entered", 1], ["left", 1]], "the events")
    same(counts(s), [1, 0], "the waiting and the claimed items")
    same(s.call("queue.claim", "queue", **{"try": True})["attempts"], 1, "the attempt")


def close_during_handler(s: Context, outcome: str) -> None:
    s.connect()
    loop = work(s, 1)
    s.expect_event("entered", 1)
    s.connected = False
    closing = s.driver.begin("close")
    s.expect_event("interrupted", 1)
    time.sleep(0.05)
    same(counts(s), [0, 1], "the waiting and the claimed items")
    s.driver.do("tell", 1, outcome)
    s.driver.result(closing)
    s.driver.result(loop)
    wait_for(lambda: counts(s) == [1, 0], "the item is returned")
    same(s.call("queue.claim", "queue")["attempts"], 1, "the attempt")


@rule
def closing_interrupts_a_worker_and_returns_its_items_unused(s: Context) -> None:
    """Keep the claim until the handler has returned. The loop ends without an error."""
    close_during_handler(s, "throw")


@rule
def an_interrupted_handler_that_returns_does_not_finish_its_item(s: Context) -> None:
    """It may have returned only because of the interruption."""
    close_during_handler(s, "return")


@rule
def a_worker_ends_with_a_permanent_error(s: Context) -> None:
    """Such as that of an invalid path or concurrency."""
    s.connect()
    s.driver.fails("bad_params", "work", s.at("queue"), {"concurrency": 0})
    error = s.driver.error(s.driver.begin("work", "relative", {"concurrency": 2}))
    assert error.name in ("bad_path", "refused"), str(error)


@rule
def a_claims_block_never_repeats_its_item_silently(s: Context) -> None:
    """A block that ends without a decision either finishes the item, or fails and gives it back.
    `size` counts an item that was given back."""
    s.call("queue.add", "queue", value="item")
    s.connect()
    s.driver.do("acquire", "claim", s.at("queue"), {})
    same(s.driver.do("queue_size", s.at("queue")), 0, "the size while the item is claimed")
    s.driver.do("release", s.at("queue"))
    same(s.driver.do("queue_size", s.at("queue")), 1, "the size after the item was given back")
    s.call("queue.take", "queue")  # a second failure would delay it
    s.call("queue.add", "queue", value="item")
    s.driver.do("acquire", "claim", s.at("queue"), {})
    block = s.driver.begin("block", 1, s.at("queue"))
    s.expect_event("entered", 1)
    s.driver.do("tell", 1, "undecided")
    if s.language in FINISHES_CLAIMS:
        s.driver.result(block)
    else:
        same(s.driver.error(block).name, "bad_params", "the block's error")
    same(counts(s), [int(s.language not in FINISHES_CLAIMS), 0], "the waiting and claimed items")
