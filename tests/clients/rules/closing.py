"""What random_grants.py cannot afford to wait for: the time limits of closing a client."""
import time
from typing import Any, List

from context import Context, rule
from tidelock import same, wait_for


def expect_event(s: Context, *start: Any) -> List[Any]:
    return wait_for(lambda: [e for e in s.driver.events if e[:len(start)] == list(start)],
                    "the driver reports %s" % (start,))[0]


@rule
def close_waits_a_bounded_time_for_a_task_that_does_not_stop(s: Context) -> None:
    """Signal the task, wait three seconds for it, log `close_timeout` and end the session."""
    s.connect(log=True)
    loop = s.driver.begin("loop", 1, s.at("term"))
    expect_event(s, "entered", 1)
    s.connected, started = False, time.monotonic()
    closing = s.driver.begin("close")
    expect_event(s, "interrupted", 1)
    wait_for(lambda: not s.query("election.state", "term")["led"], "the client resigns")
    assert time.monotonic() - started > 2.5, "the client did not wait for the task"
    s.driver.result(closing)
    same(expect_event(s, "log", "close_timeout")[2]["path"].startswith(s.at("term")), True,
         "whether the log names the election")
    s.driver.do("tell", 1, "return")
    assert s.driver.is_done(loop, 20), "the leader loop did not end"


@rule
def close_is_bounded_while_no_server_responds(s: Context) -> None:
    """Give up on pending releases and on `session.close` after a few seconds, or after the client's
    timeout."""
    s.connect(timeout_ms=6000)
    for name in ("released", "held"):
        s.driver.do("lock", s.at(name), None)
    with s.proxy.delaying("requests"):
        release = s.driver.begin("release", s.at("released"))
        s.connected = False
        assert s.driver.is_done(s.driver.begin("close"), 20), "close did not return"
        assert s.driver.is_done(release, 20), "the release did not return"
        s.expect_loss("held", "closed")


@rule
def a_claim_can_be_returned_without_using_an_attempt(s: Context) -> None:
    """Pass `unused` to `queue.give_back`."""
    s.call("queue.add", "queue", value="item", max_attempts=1)
    s.connect()
    for _ in range(2):
        s.driver.do("acquire", "claim", s.at("queue"), {"wait_ms": 10000})
        same(s.driver.do("item", s.at("queue"))[1], 1, "the attempt")
        s.driver.do("give_back_unused", s.at("queue"))
        same(s.driver.do("held", s.at("queue")), False, "`held` of a returned claim")
    same(s.driver.do("queue_dead", s.at("queue")), [], "the dead letters")
