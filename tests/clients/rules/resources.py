"""Threads, tasks and descriptors."""
import contextlib
from typing import Callable, List

from context import Context, rule
from tidelock import wait_for

ROUNDS = 12
SLACK = 4  # runtimes start some threads and open some files lazily


def expect_no_growth(s: Context, one_round: Callable[[int], None]) -> None:
    def counts() -> List[int]:
        return [s.driver.do("tasks"), s.driver.descriptors()]

    def is_back() -> bool:
        return all(now <= then + SLACK for now, then in zip(counts(), before))

    one_round(0)
    before = counts()
    for number in range(1, ROUNDS + 1):
        one_round(number)
    # One low count suffices: closing starts short-lived threads, which deliver the losses.
    with contextlib.suppress(AssertionError):
        wait_for(is_back, "")
        return
    raise AssertionError("tasks and descriptors grew from %s to %s" % (before, counts()))


def open_streams(s: Context, number: int) -> List[str]:
    watched, config, term = (s.at("%s-%d" % (name, number)) for name in ("node", "config", "term"))
    s.driver.do("config_put", config, b"x", None)
    s.driver.do("watch", watched, False)
    s.driver.do("follow", config)
    s.driver.do("while_leading", term, "")
    for key, kind in ((watched, "ready"), (config, "version"), (term, "elected")):
        s.expect_kinds(key, kind)
    return [watched, config, term]


@rule
def closed_streams_and_released_grants_leave_nothing_behind(s: Context) -> None:
    """Closing a watch, follower or leader loop ends its threads and tasks, and sends `unwatch`. A
    released grant and a lost connection leave nothing behind either."""
    def one_round(number: int) -> None:
        s.driver.do("lock", s.at("lock"), None)
        s.driver.do("release", s.at("lock"))
        s.proxy.cut()
        for key in open_streams(s, number):
            s.driver.do("stop", key)
        newest = s.proxy.connections[-1].number
        wait_for(lambda: sum({"watch": 1, "unwatch": -1}.get(r.method, 0) for r in s.proxy.requests
                             if r.connection == newest) <= 0, "the client sends unwatch")

    s.connect()
    expect_no_growth(s, one_round)


@rule
def a_closed_client_leaves_nothing_behind(s: Context) -> None:
    """Closing a client ends its watches, followers and leader loops, and closes its descriptors. So
    does a failed connect."""
    def one_round(number: int) -> None:
        s.connect_fails("wrong_cluster", cluster="another")
        s.connect()
        s.driver.do("lock", s.at("lock"), None)
        open_streams(s, number)
        s.disconnect()

    expect_no_growth(s, one_round)
    wait_for(lambda: all(c.closed for c in s.proxy.connections), "all connections are closed")
