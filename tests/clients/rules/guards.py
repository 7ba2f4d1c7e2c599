"""A block guards its writes. random_grants.py combines these rules with faults."""
import os
import time
from typing import Any, List

from context import HAS_OUTLIVING_TASKS, SHORT_SESSION_MS, Context, rule
from tidelock import same, wait_for

PAUSE_ROUNDS = int(os.environ.get("TIDELOCK_PAUSE_ROUNDS", "2"))


def enter(s: Context, number: int, name: str, *outer: Any) -> int:
    """Starts the body `number` under a new lock, and returns the block's command."""
    s.driver.do("acquire", "lock", s.at(name), {"delay_ms": 0})
    block = s.driver.begin(*outer, "block", number, s.at(name))
    s.expect_event("entered", number)
    return block


def write(s: Context, number: int, guard: Any = None) -> List[str]:
    """Writes in a body, and returns the paths of the guards that were sent."""
    s.driver.do("inside", number, "set", s.path, b"inside", None, guard)
    return sorted(path for path, _ in s.requests("set")[-1].options.get("guard", []))


def write_fails(s: Context, number: int) -> None:
    s.driver.fails("guard_failed", "inside", number, "set", s.path, b"late", None, None)


def holder(s: Context, name: str) -> str:
    return s.at(name + "/holder")


@rule
def a_block_guards_its_writes_and_calls(s: Context) -> None:
    """Add the guards of the enclosing grants to an explicit guard, each one once. The opt-out drops
    them. Acquisitions, releases and the code outside the block have no guard."""
    s.connect()
    s.driver.do("lock", s.at("other"), None)
    block = enter(s, 1, "lock")
    same(write(s, 1), [holder(s, "lock")], "the implicit guard")
    same(write(s, 1, s.at("lock")), [holder(s, "lock")], "a guard that is also explicit")
    same(write(s, 1, s.at("other")), [holder(s, "lock"), holder(s, "other")], "both guards")
    same(write(s, 1, "unguarded"), [], "the guards after the opt-out")
    s.driver.do("set", s.path, b"outside", None, None)
    same(s.requests("set")[-1].options.get("guard"), None, "the guard of a write outside")
    s.driver.do("inside", 1, "call", "counter.add", {"path": s.at("counter")})
    s.driver.do("inside", 1, "acquire", "lock", s.at("inner"), {})
    s.driver.do("inside", 1, "release", s.at("inner"))
    s.driver.do("tell", 1, "return")
    s.driver.result(block)
    guarded = [r for r in s.requests("call") if "guard" in r.options]
    same([r.args[0] for r in guarded if list(r.options["guard"][0]) != ["/", 0]], ["counter.add"],
         "the guarded calls, apart from a wait that names its grants to detect deadlocks")


@rule
def nested_blocks_add_up(s: Context) -> None:
    """A write in the inner block fails after the loss of the outer grant."""
    s.connect()
    outer = enter(s, 1, "a")
    inner = enter(s, 2, "b", "inside", 1)
    same(write(s, 2), [holder(s, "a"), holder(s, "b")], "the guards")
    s.other.write("delete", holder(s, "a"))
    write_fails(s, 2)
    for number, block in ((2, inner), (1, outer)):
        s.driver.do("tell", number, "return")
        assert s.driver.is_done(block, 20), "a block did not end"


@rule
def a_block_cannot_write_or_acquire_after_a_loss(s: Context) -> None:
    """The client has a new session by default, in which the block's writes still fail."""
    s.connect(reopen=None)
    block = enter(s, 1, "lock")
    s.end_session()
    s.expect_kinds("session", "expired", "opened")
    write_fails(s, 1)
    s.driver.fails("guard_failed", "inside", 1, "acquire", "lock", s.at("inner"), {})
    same(write(s, 1, "unguarded"), [], "the guards of the cleanup")
    s.driver.do("tell", 1, "return")
    same(s.driver.error(block).name, "lock_lost", "the block's error")
    s.driver.do("set", s.path, b"after", None, None)
    if s.language in HAS_OUTLIVING_TASKS:
        write_fails(s, 1)


@rule
def a_leaders_task_guards_its_writes(s: Context) -> None:
    """The servers reject the write even if the client has not been notified of the loss."""
    s.connect(["ephemeral_deleted"])
    loop = s.driver.begin("loop", 1, s.at("term"))
    s.expect_event("entered", 1)
    s.wait_for_grant_watches(1)
    term, = write(s, 1)
    s.other.write("delete", term)
    write_fails(s, 1)
    s.driver.begin("cancel", loop)
    s.expect_event("interrupted", 1)
    s.driver.do("tell", 1, "return")
    assert s.driver.is_done(loop, 20), "the leader loop did not end"


@rule
def a_grant_stops_guarding_when_its_holder_releases_it(s: Context) -> None:
    """That is at the end of the block, or at a release inside it. After a release from outside, the
    block still believes that it has the grant, so its writes fail."""
    s.connect()
    blocks = [enter(s, number, "lock-%d" % number) for number in (1, 2, 3)]
    s.driver.do("inside", 1, "release", s.at("lock-1"))
    same(write(s, 1), [], "the guards after a release inside the block")
    s.driver.do("release", s.at("lock-2"))
    write_fails(s, 2)
    for number, block in enumerate(blocks, 1):
        s.driver.do("tell", number, "return")
        assert s.driver.is_done(block, 20), "a block did not end"
    if s.language in HAS_OUTLIVING_TASKS:
        same(write(s, 3), [], "the guards of a task that has outlived its block")


@rule
def the_tasks_of_a_failed_block_cannot_write(s: Context) -> None:
    """The block has released its grant, and they may still rely on it. That also holds in a block
    of their own, and if the failed block released its grant early. The caller is free."""
    s.connect()
    for number in (1, 2):
        block = enter(s, number, "lock-%d" % number)
        if number == 2:
            s.driver.do("inside", 2, "release", s.at("lock-2"))
        s.driver.do("tell", number, "throw")
        same(s.driver.error(block).name, "thrown", "the block's error")
        s.driver.do("set", s.path, b"after", None, None)
    if s.language in HAS_OUTLIVING_TASKS:
        inner = enter(s, 3, "inner", "inside", 1)
        for number in (1, 2, 3):
            write_fails(s, number)
        same(write(s, 1, "unguarded"), [], "the guards of the cleanup")
        s.driver.do("tell", 3, "return")
        s.driver.result(inner)
        fail_in_each_loop(s)


def fail_in_each_loop(s: Context) -> None:
    """A loop must not start the failed body again, because `inside` would then use the new one."""
    for number, *command in ((4, "loop", 4, s.at("term")),
                             (0, "partitions", s.at("group"), {"count": 1})):
        loop = s.driver.begin(*command)
        s.expect_event("entered", number)
        if command[0] == "partitions":
            s.driver.begin("cancel", loop)
            s.expect_event("interrupted", number)
        s.driver.do("tell", number, "throw")
        assert s.driver.is_done(loop, 20), "a loop did not end"
        write_fails(s, number)
    s.call("queue.add", "queue", value="5", max_attempts=1)
    loop = s.driver.begin("work", s.at("queue"), {"concurrency": 1})
    s.expect_event("entered", 5)
    s.driver.do("tell", 5, "throw")
    wait_for(lambda: s.query("queue.dead", "queue")["items"], "there is a dead letter")
    s.driver.begin("cancel", loop)
    assert s.driver.is_done(loop, 20), "the worker loop did not end"
    write_fails(s, 5)


@rule
def a_null_guard_is_an_error(s: Context) -> None:
    """It is what a failed `try` returns. Send nothing."""
    s.connect()
    s.driver.fails("bad_params", "set", s.path, b"", None, "null")
    s.driver.fails("bad_params", "call", "counter.add", {"path": s.at("counter")}, "null")
    same(s.requests("set") + s.requests("call"), [], "the requests")


@rule
def a_paused_worker_never_writes_after_its_successor(s: Context) -> None:
    """The worker names no guard. Its session ends while it is paused in the middle of its block,
    in odd rounds also by its own clock. TIDELOCK_PAUSE_ROUNDS sets the number of rounds."""
    s.connect_with_short_session(reopen=None)
    for number in range(1, PAUSE_ROUNDS + 1):
        block = enter(s, number, "lock")
        command = "inside", number, "set", s.path, b"worker", None, None
        s.driver.do(*command)
        writes = [s.driver.begin(*command) for _ in range(3)]
        with s.driver.paused():
            s.end_session()
            successor = s.call("lock.acquire", "lock")
            s.other.write("set", s.path, b"successor")
            writes += [s.driver.begin(*command) for _ in range(3)]
            time.sleep(number % 2 * SHORT_SESSION_MS / 1000)
        s.expect_loss("lock", "session_expired")
        wait_for(lambda: s.driver.do("status")["session"], "the worker has a new session")
        for each in [*writes, s.driver.begin(*command)]:
            assert s.driver.is_done(each, 20), "a write did not return"
        same(s.other.insist("get", s.path)["data"], b"successor", "the data in round %d" % number)
        s.driver.do("tell", number, "return")
        same(s.driver.error(block).name, "lock_lost", "the block's error")
        s.other.write("call", "lock.release", successor)
