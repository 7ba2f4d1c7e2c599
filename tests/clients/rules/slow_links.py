"""Bulk data on a slow link. A transfer would take 45 s, so each rule lifts the limit early."""
import contextlib
import functools
import time
from typing import Callable, Iterator

from commands import Failed
from context import Context, rule
from tidelock import same, wait_for

from .mirrors import LONG_MS, expect_local

RATE, DATA = 20000, bytes(900000)
SLOW_MS = 90000


def scaled(check: Callable[[Context, int], None]) -> Callable[[Context], None]:
    """A busy machine can cost a correct client a short session, so a failure is checked again with
    a long one. The transfers scale with the session, and a wrong client fails both times."""
    @functools.wraps(check)
    def run(s: Context) -> None:
        try:
            check(s, 6000)
        except (AssertionError, Failed):
            s.proxy.rates.clear()
            s.disconnect()
            with Context(s.driver, s.cluster) as again:
                check(again, 20000)
                again.disconnect()
    return run


def keeps_connection(s: Context, ms: float) -> None:
    def age() -> float:
        return time.monotonic() - max([started] + [
            r.arrived for r in s.requests("session.attach") if not r.options])

    started = time.monotonic()
    wait_for(lambda: age() > ms / 1000, "the client keeps its connection")


@contextlib.contextmanager
def slow(s: Context, direction: str, session_ms: int) -> Iterator[None]:
    """The block starts a transfer, which then outlasts the session's timeout."""
    s.connect(session_ms=session_ms, timeout_ms=SLOW_MS)
    s.driver.do("lock", s.at("kept"), None)
    deleted, _ = s.driver.do("lock", s.at("deleted"), None)
    s.proxy.rates[direction] = RATE
    yield
    keeps_connection(s, session_ms + 300)
    same(s.driver.do("held", s.at("kept")), True, "`held` during the transfer")
    s.other.write("delete", deleted)
    s.expect_loss("deleted", "no_node")
    s.proxy.rates.clear()


@rule
@scaled
def a_large_response_on_a_slow_link_costs_no_session(s: Context, session_ms: int) -> None:
    """A connection on which bytes arrive is alive. If a renewal is late behind them, renew and
    watch the grants on an auxiliary connection. Close it when renewals are prompt again."""
    s.write("node", DATA)
    with slow(s, "responses", session_ms):
        reading = s.driver.begin("get", s.at("node"))
    same(s.driver.result(reading)[0] == DATA, True, "whether the data arrived")
    s.driver.do("set", s.path, b"", None, s.at("kept"))
    wait_for(lambda: all(s.proxy.connections[r.connection].closed
                         for r in s.requests("session.attach") if r.options),
             "the client closes the auxiliary connection")


@rule
@scaled
def a_large_request_on_a_slow_link_costs_no_session(s: Context, session_ms: int) -> None:
    """A request that the socket has accepted may still be on its way. Wait for it as long as the
    server responds on an auxiliary connection."""
    s.write("node", b"")
    with slow(s, "requests", session_ms):
        writing = s.driver.begin("set", s.at("node"), DATA, None, s.at("kept"))
    same(s.driver.result(writing), 1, "the version")


@rule
@scaled
def loading_a_mirror_on_a_slow_link_costs_no_session(s: Context, session_ms: int) -> None:
    """The pages of a snapshot are bulk data too."""
    s.other.write("create", s.at("tree"), b"")
    for i in range(30):
        s.write("tree/%d" % i, DATA[:30000])
    with slow(s, "responses", session_ms):
        s.driver.do("mirror", s.at("tree"), LONG_MS, None, False)
        reading = s.driver.begin("mirror_exists", s.at("tree"))
    s.driver.result(reading)
    expect_local(s, "children", s.at("tree"))
    s.driver.do("set", s.path, b"", None, s.at("kept"))


@rule
@scaled
def a_server_that_freezes_during_an_upload_is_left(s: Context, session_ms: int) -> None:
    """Give an upload more time only while the server responds on the auxiliary connection."""
    s.write("node", b"")
    s.connect(session_ms=session_ms, timeout_ms=SLOW_MS)
    s.proxy.freeze_server()
    writing = s.driver.begin("set", s.at("node"), DATA, None, None)
    same(s.driver.result(writing), 1, "the version")
