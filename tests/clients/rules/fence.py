"""A loss fences the whole client. guards.py has the rules for the code of a block."""
import shlex
from typing import Any

from commands import START_S, Driver
from context import FENCED, Context, rule
from tidelock import same, wait_for

CAUSES = ("deletion", "revocation", "expiry", "time limit")
HOLD_MS = 2500  # an acquisition must return within it, also on a busy machine


def acquire(s: Context, name: str, cause: str = "") -> Any:
    limit = {"max_hold_ms": HOLD_MS} if cause == "time limit" else {}
    return s.driver.do("acquire", "lock", s.at(name), {"delay_ms": 0, **limit})


def hand_over(s: Context, name: str, grant: Any, cause: str) -> None:
    """The client loses its lock, and the other client takes it and writes."""
    if cause == "deletion":
        s.other.write("delete", grant[0])
    elif cause == "revocation":
        s.call("lock.release", name, token=grant[1])
    elif cause == "expiry":
        s.end_session()
    s.call("lock.acquire", name)
    s.other.write("set", s.path, b"successor")


def write(s: Context, guard: Any = None) -> None:
    s.driver.do("set", s.path, b"written", None, guard)


def expect_fence(s: Context, want: str, name: str) -> None:
    for command in (("set", s.path, b"late", None, None), ("counter_add", s.at("counter"), 1)):
        text = s.driver.fails(want, *command).text
        assert s.at(name) in text, "the error does not name '%s': %s" % (name, text)


@rule
def a_known_loss_fences_the_client_until_the_grant_is_released(s: Context) -> None:
    """Refuse each write without a guard, and name the grant. Acquisitions, explicit guards and the
    opt-out keep working. Setting the option to reopen sessions changes nothing."""
    s.connect(reopen=True)
    for number, cause in enumerate(CAUSES):
        name, is_expiry = "lock-%d" % number, cause == "expiry"
        hand_over(s, name, acquire(s, name, cause), cause)
        s.expect_loss(name, "session_expired" if is_expiry else "no_node")
        if is_expiry:
            s.expect_kinds("session", "expired", "opened")
        expect_fence(s, "session_expired" if is_expiry else "guard_failed", name)
        write(s, "unguarded")
        acquire(s, "new")
        write(s, s.at("new"))
        s.driver.do("release", s.at("new"))
        s.driver.do("release", s.at(name))
        write(s)


@rule
def the_servers_fence_a_paused_client(s: Context) -> None:
    """A write without a guard lists all unreleased grants in the option `fence`, so it fails even
    if the client has not been notified of the loss."""
    s.connect(["ephemeral_deleted", "session_ended"], reopen=None)
    for number, cause in enumerate(CAUSES):
        name = "lock-%d" % number
        grant = acquire(s, name, cause)
        with s.driver.paused():
            hand_over(s, name, grant, cause)
            late = s.driver.begin("set", s.path, b"late", None, None)
        errors = {s.driver.error(late, what="a write after a " + cause).name,
                  s.driver.error(s.driver.begin("counter_add", s.at("counter"), 1)).name}
        assert errors <= set(FENCED), "the writes after a %s failed with %s" % (cause, errors)
        same(s.other.insist("get", s.path)["data"], b"successor", "the data after a " + cause)
        s.driver.do("release", s.at(name))
        if cause == "expiry":  # so far, the client may only know that its grant is gone
            s.expect_kinds("session", "expired", "opened")
        write(s)


@rule
def each_lost_grant_fences_until_the_program_is_done_with_it(s: Context) -> None:
    """That is the end of its block, its release, or a decision on a claim. The membership of a
    registration never fences."""
    s.connect(reopen=None)
    s.call("queue.add", "queue", value="item")
    s.driver.do("acquire", "claim", s.at("queue"), {})
    s.driver.do("register", s.at("registry"), {"id": "a", "data": ""})
    wait_for(lambda: s.driver.do("members", s.at("registry")), "the member is registered")
    acquire(s, "scoped")
    block = s.driver.begin("block", 1, s.at("scoped"))
    s.expect_event("entered", 1)
    s.end_session()
    s.expect_kinds("session", "expired", "opened")
    s.driver.error(s.driver.begin("retry", s.at("queue"), 0, "failed"), what="a stale retry")
    expect_fence(s, "session_expired" if s.language == "c" else "guard_failed", "scoped")
    s.driver.do("tell", 1, "return")
    same(s.driver.error(block).name, "lock_lost", "the block's error")
    write(s)


@rule
def a_client_with_many_grants_lists_none_and_is_still_fenced(s: Context) -> None:
    """Beyond 1,000 grants, a write has no option `fence`, and fails once a loss is known."""
    s.connect()
    for batch in range(11):
        names = ["many-%d-%d" % (batch, number) for number in range(91)]
        for each in [s.driver.begin("acquire", "lock", s.at(name), {}) for name in names]:
            s.driver.result(each)
    for cause in ("deletion", "time limit"):
        name = cause.replace(" ", "-")
        grant = acquire(s, name, cause)
        if cause == "deletion":
            write(s)
        hand_over(s, name, grant, cause)
        s.expect_loss(name, "no_node")
        expect_fence(s, "guard_failed", name)
        s.driver.do("release", s.at(name))
        write(s)
        same(s.guards("set", "fence"), [], "the listed grants")


@rule
def a_release_never_fences(s: Context) -> None:
    """List the grants in the same step that queues the write, so that it precedes their release."""
    s.connect()
    for _ in range(10):
        acquire(s, "lock")
        commands = [("set", s.path, b"", None, None)] * 6
        commands.insert(3, ("release", s.at("lock")))
        for number in [s.driver.begin(*command) for command in commands]:
            s.driver.result(number)


@rule
def a_guarded_view_depends_on_its_own_grant_alone(s: Context) -> None:
    """Its writes and calls carry the guard of that grant, at any time. Other losses do not affect
    them."""
    def view(name: str) -> str:
        return "view:" + s.at(name)

    s.connect()
    kept = acquire(s, "kept")
    hand_over(s, "lost", acquire(s, "lost"), "deletion")
    s.expect_loss("lost", "no_node")
    s.driver.fails("guard_failed", "set", s.path, b"late", None, view("lost"))
    write(s, view("kept"))
    s.driver.do("call", "counter.add", {"path": s.at("counter")}, view("kept"))
    for method in ("set", "call"):
        same(s.guards(method), [tuple(kept)], "the guards of '%s'" % method)
    for name in ("kept", "lost"):
        s.driver.do("release", s.at(name))
        s.driver.fails("guard_failed", "set", s.path, b"late", None, view(name))


@rule
def a_lost_ephemeral_node_fences_until_it_is_created_again(s: Context) -> None:
    """That applies to the nodes that ended with the session, and not to those that were deleted."""
    def create(name: str, **options: bool) -> Any:
        return s.driver.do("create", s.at(name), b"", {"ephemeral": True, **options})

    s.connect(reopen=None)
    create("plain")
    create("numbered-", sequential=True)
    s.driver.do("delete", create("deleted"))
    s.end_session()
    s.expect_kinds("session", "expired", "opened")
    create("plain")
    expect_fence(s, "session_expired", "numbered-")
    write(s, "unguarded")
    create("numbered-", sequential=True)
    write(s)


@rule
def a_job_is_fenced_by_the_locks_of_its_command(s: Context) -> None:
    """Send the lines "CLUSTER TOKEN PATH" of TIDELOCK_GUARDS as `fence`, and as `holding` with an
    acquisition. Those of another cluster have no effect."""
    lock, cluster = s.call("lock.acquire", "job"), s.other.connection.hello["founding"]
    lines = "%x %d %s\n%x 1 /elsewhere" % (cluster, lock["token"], lock["path"], cluster ^ 1)
    s.driver = Driver("env TIDELOCK_GUARDS=%s sh -c %s" % (
        shlex.quote(lines), shlex.quote("exec " + s.driver.command)), s.driver.name)
    s.callback(s.driver.kill)
    s.driver.result(s.driver.begin("tasks"), START_S, "the driver's first command")
    s.connect()
    write(s)
    acquire(s, "inner")
    assert (lock["path"], lock["token"]) in s.guards("call", "holding"), "the wait names no lock"
    s.driver.do("release", s.at("inner"))
    s.other.write("delete", lock["path"])
    expect_fence(s, "guard_failed", "job")
    write(s, "unguarded")
    same(s.driver.new_stderr(), "", "the driver's stderr")
