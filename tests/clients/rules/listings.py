"""Listings of several pages: complete and of one moment, or an error."""
import itertools
import threading
from typing import Any, List

from context import Context, rule
from proxy import Request
from tidelock import same

NAMES = ["m%04d" % i for i in range(1100)]  # a page has 1,000


def fill(s: Context) -> None:
    for part in (["a"] + NAMES[:500], NAMES[500:]):
        s.other.write("multi", [["create", s.at(name), None] for name in part])


def move_before_pages(s: Context, count: int) -> None:
    """Renames a child from one end of the listing to the other before the client gets each of the
    next `count` pages that have a successor."""
    moves, lock, rewrite = iter(range(count)), threading.Lock(), s.proxy.rewrite

    def rewrite_page(message: List[Any]) -> bytes:
        page = message[3] if message[0] == 1 and isinstance(message[3], dict) else {}
        with lock:
            i = next(moves, None) if page.get("more") else None
            if i is not None:
                s.other.write("multi", [["delete", s.at("az"[i % 2])],
                                        ["create", s.at("za"[i % 2]), None]])
        return rewrite(message)

    s.proxy.rewrite = rewrite_page


def expect_one_moment(names: List[str]) -> None:
    assert names in (["a"] + NAMES, NAMES + ["z"]), \
        "the listing has %d names, from %s to %s" % (len(names), names[0], names[-1])


@rule
def listings_are_of_one_moment_under_continuous_writes(s: Context) -> None:
    """Request the first page without `limit`, and pass its `snapshot` with each later page. Several
    listings can share a connection."""
    fill(s)
    s.connect()
    move_before_pages(s, 1000)
    for command in [s.driver.begin("children", s.path) for _ in range(3)]:
        expect_one_moment(s.driver.result(command))
    same(sum("after" not in r.options for r in s.requests("children")), 3, "the first pages")


@rule
def a_listing_starts_again_after_a_failover(s: Context) -> None:
    """A snapshot ends with its connection. If a later page fails with `bad_option`, discard the
    earlier pages and request the first one again."""
    fill(s)
    s.connect()
    move_before_pages(s, 1000)
    later_pages = itertools.count()

    def loses(request: Request) -> bool:
        return "snapshot" in request.options and next(later_pages) == 0

    s.proxy.loses = loses
    expect_one_moment(s.driver.do("children", s.path))
    assert len({r.connection for r in s.requests("children")}) > 1, "the connection was not lost"


@rule
def the_members_of_a_large_registry_are_of_one_moment(s: Context) -> None:
    """Pass the `snapshot` of the first query's result as an option of the later queries."""
    ids = ["m%03d" % i for i in range(210)]  # a page has 200
    joined = [s.call("registry.join", "group", id=member) for member in ids]
    s.connect()
    rewrite = s.proxy.rewrite

    def leave_before_page(message: List[Any]) -> bytes:
        if message[0] == 1 and isinstance(message[3], dict) and "snapshot" in message[3]:
            member = joined.pop()
            s.other.write("call", "registry.leave", {k: member[k] for k in ("path", "token")})
        return rewrite(message)

    s.proxy.rewrite = leave_before_page
    same([member[0] for member in s.driver.do("members", s.at("group"))], ids, "the members")
    assert len(joined) < len(ids), "no member left between the pages"
