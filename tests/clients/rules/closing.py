"""What random_grants.py cannot afford to wait for: the time limits of closing a client."""
import time

from context import SHORT_SESSION_MS, Context, rule
from tidelock import same, wait_for


@rule
def close_returns_in_time_but_keeps_the_grant_of_a_running_task(s: Context) -> None:
    """Signal the task, and wait three seconds for it. Then log `close_timeout` and return, but keep
    renewing the session until the task has returned."""
    s.connect(log=True, session_ms=SHORT_SESSION_MS)
    loop = s.driver.begin("loop", 1, s.at("term"))
    s.expect_event("entered", 1)
    s.connected, started = False, time.monotonic()
    closing = s.driver.begin("close")
    s.expect_event("interrupted", 1)
    s.driver.result(closing)
    assert time.monotonic() - started > 2.5, "the client did not wait for the task"
    same(s.expect_event("log", "close_timeout")[2]["path"].startswith(s.at("term")), True,
         "whether the log names the election")
    renewals = len(s.requests("session.renew"))
    wait_for(lambda: len(s.requests("session.renew")) > renewals, "the session is renewed")
    same(s.query("election.state", "term")["led"], True, "whether the task still leads")
    s.driver.do("tell", 1, "return")
    s.driver.wait(loop)
    wait_for(lambda: not s.query("election.state", "term")["led"], "the client resigns")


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
        s.driver.wait(s.driver.begin("close"))
        s.driver.wait(release)
        s.expect_loss("held", "closed")


@rule
def a_claim_can_be_returned_without_using_an_attempt(s: Context) -> None:
    """Pass `unused` to `queue.give_back`."""
    s.call("queue.add", "queue", value="item", max_attempts=1)
    s.connect()
    for _ in range(2):
        s.driver.do("acquire", "claim", s.at("queue"), {})
        same(s.driver.do("item", s.at("queue"))[1], 1, "the attempt")
        s.driver.do("give_back_unused", s.at("queue"))
        same(s.driver.do("held", s.at("queue")), False, "`held` of a returned claim")
    same(s.driver.do("queue_dead", s.at("queue")), [], "the dead letters")
