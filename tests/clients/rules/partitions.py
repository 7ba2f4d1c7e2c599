"""The partitions loop. soak_partitions.py runs it in several languages together, under faults."""
import time
from typing import Any, Dict, List, Tuple

from context import HAS_OUTLIVING_TASKS, Context, rule
from tidelock import same, wait_for

GLANCE_S = 0.1  # time for something that must not happen


def start(s: Context, count: int = 2, **options: Any) -> int:
    """Returns the loop's command, once the client runs all partitions."""
    s.connect(**options)
    loop = s.driver.begin("partitions", s.at("group"), {"count": count})
    for number in range(count):
        s.expect_event("entered", number)
    return loop


def stop(s: Context, loop: int, *running: int) -> None:
    counts = {number: len(events(s, "interrupted", number)) for number in running}
    s.driver.begin("cancel", loop)
    for number, count in counts.items():
        s.expect_event("interrupted", number, count=count + 1)
        s.driver.do("tell", number, "return")
    s.driver.wait(loop)


def events(s: Context, *begin: Any) -> List[Any]:
    return [event for event in s.driver.events if event[:len(begin)] == list(begin)]


def rival(s: Context) -> Tuple[Dict[str, Any], int]:
    """Joins with the other client. Returns its membership, and the partition that it should own."""
    member = s.call("partitions.join", "group", count=2)
    number, = assigned(s, member)
    return member, number


def assigned(s: Context, member: Dict[str, Any]) -> List[int]:
    return s.call("partitions.assigned", "group", member=member["token"])["partitions"]


def take(s: Context, member: Dict[str, Any], number: int) -> Any:
    return s.call("partitions.acquire", "group", member=member["token"], partition=number,
                  **{"try": True})


def release(s: Context, grant: Dict[str, Any]) -> None:
    s.other.write("call", grant["release_with"], {"path": grant["path"], "token": grant["token"]})


def results(s: Context, function: str) -> List[Any]:
    return [r.result["value"] for r in s.requests("call") if r.args[0] == function and r.result]


def write(s: Context, number: int) -> None:
    s.driver.do("inside", number, "set", s.path, b"", None, None)


@rule
def a_partition_moves_only_after_its_task_has_returned(s: Context) -> None:
    """Run each task as a block under its partition's grant. When the partition is no longer
    assigned, signal the task, and release after it has returned. Its writes succeed until then.
    The partition was taken away, so whatever the task has started stays fenced."""
    loop = start(s)
    same([[e["kind"], e["path"]] for e in s.driver.do("status")["loops"]],
         [["partitions", s.at("group")]], "the loops")
    member, moved = rival(s)
    s.expect_event("interrupted", moved)
    write(s, moved)
    assert s.expect_event("entered", moved)[2] in [token for _, token in s.guards("set")], \
        "the task's write lacks its guard"
    time.sleep(GLANCE_S)
    same(take(s, member, moved), None, "the grant of a partition whose task is still running")
    s.driver.do("tell", moved, "return")
    grant = wait_for(lambda: take(s, member, moved), "the partition is released")
    if s.language in HAS_OUTLIVING_TASKS:
        s.driver.fails("guard_failed", "inside", moved, "set", s.path, b"", None, None)
    same(events(s, "interrupted"), [["interrupted", moved]], "the interruptions")
    release(s, member)
    time.sleep(GLANCE_S)
    same(len(events(s, "entered", moved)), 1, "the task's runs while another client has the grant")
    release(s, grant)
    s.expect_event("entered", moved, count=2)
    stop(s, loop, 0, 1)


@rule
def a_partition_that_moves_on_withdraws_its_acquisition(s: Context) -> None:
    """Cancel a waiting `partitions.acquire` when its partition is no longer assigned."""
    first = s.call("partitions.join", "group", count=1)
    grant = take(s, first, 0)
    s.connect()
    loop = s.driver.begin("partitions", s.at("group"), {"count": 1})
    wait_for(lambda: results(s, "partitions.assigned"), "the loop reads its assignment")
    release(s, first)
    waiting, = wait_for(lambda: [r for r in s.requests("call")
                                 if r.args[0] == "partitions.acquire"], "the loop acquires")
    s.other.write("delete", results(s, "partitions.join")[0]["path"])
    wait_for(lambda: waiting.done, "the acquisition ends")
    release(s, grant)
    s.expect_event("entered", 0)
    same(len(results(s, "partitions.join")), 2, "the memberships")
    stop(s, loop, 0)


@rule
def a_reassigned_partition_is_no_failure(s: Context) -> None:
    """`not_assigned` can overtake the news of the assignment. Log nothing, and retry after a pause,
    because the partition may come back before the loop has seen it leave."""
    first = s.call("partitions.join", "group", count=1)
    grant = take(s, first, 0)
    s.connect(log=True)
    loop = s.driver.begin("partitions", s.at("group"), {"count": 1})
    wait_for(lambda: results(s, "partitions.assigned"), "the loop reads its assignment")
    release(s, first)
    waiting, = wait_for(lambda: [r for r in s.requests("call")
                                 if r.args[0] == "partitions.acquire"], "the loop acquires")
    assigned(s, results(s, "partitions.join")[0])  # stores the assignment without the first worker
    stored = s.other.insist("get", s.at("group/assignment"))["data"]
    s.other.write("set", s.at("group/assignment"), stored[:8] + bytes(8))  # no call waits for this
    release(s, grant)
    wait_for(lambda: waiting.done, "the acquisition ends")
    same(waiting.result, None, "the result of the acquisition")
    s.other.write("set", s.at("group/assignment"), stored)
    s.expect_event("entered", 0)
    same(events(s, "log", "retrying"), [], "the logged failures")
    stop(s, loop, 0)


@rule
def a_partitions_task_is_restarted(s: Context) -> None:
    """That applies to a task that returns, fails or loses its grant. A task that outlasts its lost
    grant cannot write, and its successor in the same client waits for it."""
    loop = start(s)
    for count, how in enumerate(("return", "throw"), 2):
        s.driver.do("tell", 0, how)
        token = s.expect_event("entered", 0, count=count)[2]
    s.other.write("delete", next(grant["path"] for grant in results(s, "partitions.acquire")
                                 if grant["token"] == token))
    s.expect_event("interrupted", 0)
    s.driver.fails("guard_failed", "inside", 0, "set", s.path, b"", None, None)
    time.sleep(2 * GLANCE_S)
    same(len(events(s, "entered", 0)), 3, "the runs of the task before the last one has returned")
    s.driver.do("tell", 0, "return")
    s.expect_event("entered", 0, count=4)
    write(s, 0)
    same([len(events(s, "entered", 1)), events(s, "interrupted", 1)], [1, []], "the other task")
    stop(s, loop, 0, 1)


@rule
def a_partitions_loop_survives_an_expired_session(s: Context) -> None:
    """Stop the tasks, wait for them, and join again in a new session. The lost partitions fence
    the client until their tasks have returned."""
    loop = start(s, reopen=None)
    s.end_session()
    for number in (0, 1):
        s.expect_event("interrupted", number)
    wait_for(lambda: s.driver.do("status")["session"], "the client has a new session")
    s.driver.fails("guard_failed", "set", s.path, b"", None, None)
    for number in (0, 1):
        s.driver.do("tell", number, "return")
    for number in (0, 1):
        s.expect_event("entered", number, count=2)
    for number in (0, 1):
        write(s, number)
    with s.proxy.outage():
        pass
    write(s, 0)
    same(len(events(s, "interrupted")), 2, "the interruptions after a short outage")
    stop(s, loop, 0, 1)


@rule
def a_stopped_partitions_loop_waits_for_its_tasks_and_then_leaves(s: Context) -> None:
    """Release each partition when its task has returned, and the membership last."""
    loop = start(s)
    grants = results(s, "partitions.join") + results(s, "partitions.acquire")
    s.driver.begin("cancel", loop)
    for number in (0, 1):
        s.expect_event("interrupted", number)
    write(s, 0)
    s.driver.do("tell", 0, "return")
    assert not s.driver.is_done(loop, GLANCE_S), "the loop ended before its task"
    same(s.exists(grants[0]["path"]), True, "whether the membership exists")
    s.driver.do("tell", 1, "throw")
    s.driver.wait(loop)
    wait_for(lambda: not any(s.exists(grant["path"]) for grant in grants), "all is released")
    same(s.driver.do("status")["loops"], [], "the loops")


@rule
def closing_keeps_a_partition_until_its_task_has_returned(s: Context) -> None:
    """The loop ends without an error."""
    loop = start(s, 1)
    grant, = results(s, "partitions.acquire")
    s.connected = False
    closing = s.driver.begin("close")
    s.expect_event("interrupted", 0)
    time.sleep(GLANCE_S)
    same(s.other.insist("stat", grant["path"])["stat"]["czxid"], grant["token"], "the holder")
    s.driver.do("tell", 0, "return")
    s.driver.result(closing)
    s.driver.result(loop)
    wait_for(lambda: not s.exists(grant["path"]), "the partition is released")


@rule
def a_worker_with_a_new_count_waits_for_the_old_workers(s: Context) -> None:
    """`partitions.join` waits, and a stop withdraws it."""
    old = s.call("partitions.join", "group", count=2)
    s.connect()
    loop = s.driver.begin("partitions", s.at("group"), {"count": 3})
    s.wait_for_waiters("partitions", "group", 1)
    stop(s, loop)
    s.wait_for_waiters("partitions", "group", 0)
    loop = s.driver.begin("partitions", s.at("group"), {"count": 3})
    s.wait_for_waiters("partitions", "group", 1)
    release(s, old)
    for number in range(3):
        s.expect_event("entered", number)
    stop(s, loop, 0, 1, 2)


@rule
def a_partitions_loop_ends_with_a_permanent_error(s: Context) -> None:
    """Such as that of an invalid path or count."""
    s.connect()
    s.driver.fails("refused", "partitions", s.at("group"), {"count": 5000})
    error = s.driver.error(s.driver.begin("partitions", "relative", {"count": 2}))
    assert error.name in ("bad_path", "refused"), str(error)
    same(s.driver.do("status")["loops"], [], "the loops")
