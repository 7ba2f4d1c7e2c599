"""A block guards its writes. random_grants.py combines these rules with faults."""
import os
import time
from typing import Any, List

from context import HAS_OUTLIVING_TASKS, SHORT_SESSION_MS, Context, needs, rule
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
    return [path for path, _ in s.guards("set")]


def write_fails(s: Context, number: int) -> None:
    s.driver.fails("guard_failed", "inside", number, "set", s.path, b"late", None, None)


def holder(s: Context, name: str) -> str:
    return s.at(name + "/holder")


@rule
def a_block_guards_its_writes_and_calls(s: Context) -> None:
    """Add the guards of the enclosing grants to an explicit guard. The opt-out drops them.
    Acquisitions and releases have no guard, and a wait names the enclosing grants in `holding`."""
    s.connect()
    block = enter(s, 1, "lock")
    same(write(s, 1), [holder(s, "lock")], "the implicit guard")
    same(write(s, 1, "unguarded"), [], "the guards after the opt-out")
    s.driver.do("inside", 1, "call", "counter.add", {"path": s.at("counter")})
    s.driver.do("inside", 1, "acquire", "lock", s.at("inner"), {})
    same([path for path, _ in s.guards("call", "holding")], [holder(s, "lock")], "`holding`")
    s.driver.do("inside", 1, "release", s.at("inner"))
    s.driver.do("lock", s.at("other"), None)
    same(write(s, 1, s.at("other")), [holder(s, "lock"), holder(s, "other")], "both guards")
    s.driver.do("tell", 1, "return")
    s.driver.result(block)
    same([r.args[0] for r in s.requests("call") if {"guard", "fence"} & set(r.options)],
         ["counter.add"], "the guarded calls")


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
        s.driver.wait(block)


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
    s.driver.wait(loop)


@rule
@needs("own writes")
def a_live_block_keeps_writing_after_the_loss_of_another(s: Context) -> None:
    """A write of the block's own thread, coroutine or context carries only its own guards."""
    s.connect()
    blocks = [enter(s, 1, "kept"), enter(s, 2, "lost")]
    s.other.write("delete", holder(s, "lost"))
    s.expect_event("interrupted", 2)
    same(write(s, 1), [holder(s, "kept")], "the guards")
    write_fails(s, 2)
    for number, block in enumerate(blocks, 1):
        s.driver.do("tell", number, "return")
        s.driver.wait(block)


@rule
def a_block_that_deletes_its_own_grant_has_lost_it(s: Context) -> None:
    """Only a release ends the guard of a running block."""
    s.connect()
    block = enter(s, 1, "lock")
    s.wait_for_grant_watches(1)
    # The loss may interrupt the block before the deletion has returned.
    s.driver.wait(s.driver.begin("inside", 1, "delete", holder(s, "lock")))
    s.expect_event("interrupted", 1)
    same(s.holder("lock"), None, "the holder")
    write_fails(s, 1)
    s.driver.fails("guard_failed", "set", s.path, b"late", None, None)
    s.driver.do("tell", 1, "return")
    same(s.driver.error(block).name, "lock_lost", "the block's error")


@rule
def after_a_release_code_is_outside_the_lock(s: Context) -> None:
    """That is so after a release inside the block, and after the block's end, even if it failed."""
    s.connect()
    for number, how in enumerate(("release", "return", "throw"), 1):
        block = enter(s, number, "lock")
        if how == "release":
            s.driver.do("inside", number, "release", s.at("lock"))
            same(write(s, number), [], "the guards after a release inside the block")
        s.driver.do("tell", number, "throw" if how == "throw" else "return")
        s.driver.wait(block)
        s.driver.do("set", s.path, b"after", None, None)
        if s.language in HAS_OUTLIVING_TASKS:
            same(write(s, number), [], "the guards of a task that has outlived its block")


@rule
@needs("inheriting tasks")
def a_new_block_replaces_the_fence_of_a_lost_one(s: Context) -> None:
    """A task of a lost block stays fenced after the block's end, except in a block of its own."""
    s.connect()
    block = enter(s, 1, "lost")
    s.other.write("delete", holder(s, "lost"))
    s.expect_event("interrupted", 1)
    s.driver.do("tell", 1, "return")
    s.driver.wait(block)
    write_fails(s, 1)
    inner = enter(s, 2, "new", "inside", 1)
    same(write(s, 2), [holder(s, "new")], "the guards in the new block")
    s.driver.do("tell", 2, "return")
    s.driver.result(inner)


@rule
def a_cycle_of_blocks_fails_one_call(s: Context) -> None:
    """Each wait names its enclosing grants, whatever else might end it."""
    s.connect()
    blocks = [enter(s, 1, "a"), enter(s, 2, "b")]
    older = s.driver.begin("inside", 1, "acquire", "lock", s.at("b"), {"as": "inner"})
    s.wait_for_waiters("lock", "b", 1)
    s.driver.fails("deadlock", "inside", 2, "acquire", "lock", s.at("a"), {"as": "never"})
    s.driver.do("tell", 2, "return")
    s.driver.result(older)
    s.driver.do("inside", 1, "release", "inner")
    s.driver.do("tell", 1, "return")
    for block in blocks:
        s.driver.result(block)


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
            s.driver.wait(each)
        same(s.other.insist("get", s.path)["data"], b"successor", "the data in round %d" % number)
        s.driver.do("tell", number, "return")
        same(s.driver.error(block).name, "lock_lost", "the block's error")
        s.other.write("call", "lock.release", successor)
