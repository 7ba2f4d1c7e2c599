"""Linearizable mirrors, which read from memory under a lease that a server can recall."""
import contextlib
import functools
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Iterator, List, Type

from commands import Driver
from context import Context, rule
from servers import Servers
from tidelock import same, wait_for

from .mirrors import SHORT_MS, ask, catch_up, enable, expect, expect_local, stats

LONG_MS = 10000  # the longest lease; it usually outlasts a rule, so that only a recall ends it


@functools.cache
def server_of(_: Driver, kind: Type[Servers]) -> Servers:
    """Enabling a subtree recalls all leases of a cluster, so concurrent rules cannot share one."""
    return kind(1)


def use_own_server(s: Context) -> None:
    s.use(server_of(s.driver, type(s.cluster)))


def open_mirror(s: Context, lease_ms: int, **options: int) -> None:
    """Returns when the mirror serves the node `node` from memory."""
    use_own_server(s)
    s.write("node", b"old")
    enable(s, lease_ms)
    s.callback(s.other.write, "mirror.disable", s.path)
    s.connect(**options)
    s.driver.do("mirror", s.path, None, None, True)
    expect_local(s, "get", s.at("node"))


def recalls(s: Context) -> List[List[int]]:
    return [params[:2] for name, params in s.proxy.notifications if name == "recall"]


def await_leases(s: Context) -> None:
    """Afterwards, no request for a lease is in flight."""
    catch_up(s)
    wait_for(lambda: all(r.done for r in s.requests("mirror.lease")), "the server responds")
    catch_up(s)


@contextlib.contextmanager
def holding_a_granted_lease(s: Context) -> Iterator[None]:
    """The response that grants a lease reaches the client only after the block."""
    def is_granted() -> bool:
        await_leases(s)
        before = len(s.requests("mirror.lease"))
        s.proxy.hold()
        while len(s.requests("mirror.lease")) == before:
            assert len(reads) < 400, "the mirror does not request a lease"
            reads.append(s.driver.begin("mirror_exists", s.path))
            time.sleep(0.05)
        request = s.requests("mirror.lease")[before]
        wait_for(lambda: request.done, "the server responds")
        if request.result and request.result["lease_ms"]:
            return True
        s.proxy.drop_watches(0, [])
        return False

    reads: List[int] = []
    wait_for(is_granted, "the server grants a lease")
    s.proxy.hidden.append("events")  # as if they were still on their way
    s.proxy.rejections.append(("mirror.lease", "lagged"))  # no later lease passes them
    yield
    s.proxy.drop_watches(0, [])
    for number in reads:
        s.driver.result(number)


@rule
def a_lease_is_measured_from_sending_its_request(s: Context) -> None:
    """The response can arrive after the lease has expired on the servers."""
    open_mirror(s, SHORT_MS)
    with holding_a_granted_lease(s):
        s.proxy.hidden.append("recall")
        s.write("node", b"new")
    catch_up(s)
    expect(s, "get", s.at("node"))


@rule
def a_paused_client_does_not_use_an_expired_lease(s: Context) -> None:
    """Check the clock in every read: after a pause, a read can precede timers and messages."""
    def is_answered_or_sent() -> bool:
        return s.driver.is_done(read) or stats(s)["server"] > before

    open_mirror(s, SHORT_MS)
    before = stats(s)["server"]
    with s.proxy.delaying("responses"):
        with s.driver.paused():
            s.write("node", b"new")  # proceeds when the lease has expired
            read = s.driver.begin("mirror_get", s.at("node"))
        wait_for(is_answered_or_sent, "the mirror handles the read")
    same(s.driver.result(read)[0], b"new", "the first read after the pause")
    expect_local(s, "get", s.at("node"))
    with s.proxy.outage():
        s.write("node", b"newer")
    expect_local(s, "get", s.at("node"))


@rule
def a_linearizable_mirror_acknowledges_each_recall(s: Context) -> None:
    """Send mirror.release with the arguments of `recall`. Keep the copy, and request a new lease
    when the application reads."""
    open_mirror(s, LONG_MS)
    s.write("node", b"other")
    expect_local(s, "get", s.at("node"))
    s.driver.do("set", s.at("node"), b"own", None, None)
    same(ask(s, "get", s.at("node"))[0], b"own", "the client's own write")
    expect_local(s, "children", s.path)
    s.other.write("delete", s.at("node"))
    expect_local(s, "exists", s.at("node"))
    releases = [r.args for r in s.requests("mirror.release")]
    assert releases and all(args in recalls(s) for args in releases), \
        "the recalls %r got the acknowledgements %r" % (recalls(s), releases)
    failures = sum(bool(r.error) for r in s.requests("mirror.lease"))
    assert len(s.requests("watch")) <= len(s.proxy.connections) + failures, "the copy was reloaded"


@rule
def a_recall_ends_the_lease_that_precedes_it(s: Context) -> None:
    """Stop reading from memory before sending mirror.release. Handle a response and a recall in
    their order, even if they arrive together."""
    open_mirror(s, LONG_MS)
    s.write("node", b"older")  # ends the first lease, so that the next read requests another
    with ThreadPoolExecutor() as pool:
        with holding_a_granted_lease(s):
            before, write = len(recalls(s)), pool.submit(s.write, "node", b"new")
            wait_for(lambda: len(recalls(s)) > before or write.done(), "the server sends a recall")
        write.result()
    expect(s, "get", s.at("node"))


@rule
def closing_releases_the_lease_of_a_mirror(s: Context) -> None:
    """A closed connection does not release a lease. Send `unwatch`, also when the client closes."""
    def expect_release() -> None:
        number = s.requests("mirror.lease")[-1].args[0]
        connection = s.requests("mirror.lease")[-1].connection
        wait_for(lambda: any((r.connection, r.args[0]) == (connection, number)
                             for r in s.requests("unwatch")), "the client sends unwatch")

    open_mirror(s, LONG_MS)
    s.driver.do("mirror_close")
    expect_release()
    for session_ms in (60000, 0):
        s.connect(session_ms=session_ms)
        s.driver.do("mirror", s.path, None, None, True)
        expect_local(s, "get", s.at("node"))
        s.disconnect()
        expect_release()
    s.connect(session_ms=0)
    s.driver.do("mirror", s.path, None, None, True)
    expect_local(s, "get", s.at("node"))
    with s.proxy.delaying("responses"):
        s.connected, closing = False, s.driver.begin("close")
        expect_release()
        s.proxy.cut()
        s.driver.result(closing, what="a close that loses its connection")


@rule
def a_linearizable_mirror_without_leases_reads_from_a_server(s: Context) -> None:
    """If mirror.lease fails, discard the copy, report the error as the problem, and try again."""
    def expect_problem(name: str) -> None:
        def is_reported() -> bool:
            expect(s, "get", s.at("node"))
            return bool(stats(s)["problem"] == name)
        wait_for(is_reported, "the mirror reports the problem " + name)

    use_own_server(s)
    s.write("node", b"0")
    s.connect()
    s.driver.fails("bad_option", "mirror", s.path, SHORT_MS, None, True)
    s.driver.fails("bad_option", "mirror", s.path, None, None, False)
    s.proxy.rejections.append(("mirror.lease", "unknown_method"))  # as an older server does
    s.driver.do("mirror", s.path, None, None, True)
    expect_problem("config")
    same(stats(s)["local"], 0, "the reads from memory")
    enable(s, LONG_MS)
    expect_local(s, "get", s.at("node"))
    same(stats(s)["problem"], None, "the problem")
    s.other.write("mirror.disable", s.path)
    s.write("node", b"1")
    expect_problem("config")
