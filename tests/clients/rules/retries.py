"""Sequence numbers, acknowledgements, retries and abandoned writes."""
from typing import List

from context import WAIT_MS, Context, rule
from proxy import CAUSE
from tidelock import same, wait_for


@rule
def a_write_that_stays_rejected_is_abandoned(s: Context) -> None:
    """Without details.persistent, retry `disk_full` for 5 seconds and `busy` for 10, but no longer
    than the call's time limit. Then abandon the write and return the error."""
    s.connect()
    s.proxy.rejections += [("call", "busy")] * 1000
    error = s.driver.error(s.driver.begin("lock", s.at("late"), 500))
    assert error.name in ("busy", "timeout"), str(error)  # a local timer may fire first
    wait_for(lambda: s.requests("call")[-1].options.get("abandon"), "the call is abandoned")
    assert len(s.requests("call")) < 40, "the retries outlasted the call's time limit"
    s.proxy.rejections = [("create", "disk_full")] * 1000
    s.driver.fails("disk_full", "create", s.at("rejected"), b"", {})
    s.driver.do("set", s.path, b"after", None, None)
    same([s.holder("late"), s.exists(s.at("rejected"))], [None, False],
         "the effects of the abandoned writes")


@rule
def a_write_whose_response_was_lost_is_applied_once(s: Context) -> None:
    """If the connection ends before the response, send `session.attach` on the next connection, and
    resend the write with the same `seq`. The server then returns the first result."""
    s.connect()
    s.driver.do("create", s.at("lost"), b"", {})
    s.proxy.losing = "set"
    same(s.driver.do("set", s.at("lost"), b"x", 0, None), 1, "the version in the result")
    same(s.read("lost")["stat"]["version"], 1, "the version of the node")
    sent = [r.options.get("seq") for r in s.requests("set")[-2:]]
    same(sent[0], sent[1], "the `seq` of the repeated write")


@rule
def temporary_errors_are_retried(s: Context) -> None:
    """Retry `busy` on the same connection after `retry_ms`, and `no_quorum`, `stopping` and
    `disk_full` on another server. A write keeps its `seq`. The application sees no error."""
    s.connect()
    for name in ("busy", "no_quorum", "stopping", "disk_full"):
        s.proxy.rejections += [("create", name), ("get", name)]
        s.driver.do("create", s.at(name), name.encode(), {})
        same(s.driver.do("get", s.at(name))[0], name.encode(), "a node after " + name)
    same(len(s.requests("session.open")), 1, "the number of sessions that it opened")


@rule
def writes_are_numbered_and_acknowledged(s: Context) -> None:
    """`seq` counts the session's writes 1, 2, 3 and so on. `ack` is the highest number up to which
    all responses have arrived, so it stays below a waiting call."""
    held = s.call("lock.acquire", "lock")
    s.connect()
    s.driver.do("create", s.at("node"), b"", {})
    waiting = s.driver.begin("lock", s.at("lock"), None)
    s.wait_for_waiters("lock", "lock", 1)
    for _ in range(3):
        s.driver.do("set", s.at("node"), b"ack", None, None)
    sent = s.requests("set")[-3:]
    same([r.options["seq"] for r in sent], [3, 4, 5], "`seq` of the writes after the waiting call")
    same({r.options["ack"] for r in sent}, {1}, "their `ack`")
    s.other.write("call", "lock.release", held)
    s.driver.result(waiting)
    s.driver.do("release", s.at("lock"))
    s.driver.do("set", s.at("node"), b"ack", None, None)
    last = s.requests("set")[-1].options
    same(last["ack"], last["seq"] - 1, "`ack` when no other write is pending")


@rule
def results_after_a_waiting_call_are_released(s: Context) -> None:
    """Send `session.ack` about 100 ms after 8 KiB of results that no write has acknowledged. It
    covers the newest result, and lists the calls that still wait as exceptions."""
    def acked(through: int, waiting: List[int]) -> bool:
        return any(r.args[1:] == [through, waiting] and r.result for r in s.requests("session.ack"))

    s.connect()
    s.driver.do("call", "echo.back", "x" * 20000)
    wait_for(lambda: acked(1, []), "an idle client acknowledges a large result")
    held = s.call("lock.acquire", "standby")
    waiting = s.driver.begin("lock", s.at("standby"), None)
    s.wait_for_waiters("lock", "standby", 1)
    s.driver.do("call", "echo.back", "x" * 20000)
    wait_for(lambda: acked(3, [2]), "the client acknowledges all but the waiting call")
    for number in [s.driver.begin("set", s.path, b"ack", None, None) for _ in range(64)]:
        s.driver.result(number)
    wait_for(lambda: any(r.args[1] > 3 for r in s.requests("session.ack")),
             "the client acknowledges many small results")
    s.other.write("call", "lock.release", held)
    s.driver.result(waiting)


@rule
def a_persistent_rejection_reaches_the_application(s: Context) -> None:
    """Return `busy` and `disk_full` at once if details.persistent is true. Send the write again
    with the option `abandon`, before any later write, because later writes wait for its `seq`."""
    s.connect()
    for name in ("busy", "disk_full"):
        s.driver.do("lock", s.at("lock"), None)
        s.proxy.rejections += [("create", "persistent " + name), ("get", "persistent " + name)]
        text = s.driver.fails(name, "create", s.at("rejected"), b"", {}).text
        assert CAUSE in text, "the error does not include the server's message: " + text
        s.driver.do("release", s.at("lock"))
        same(s.holder("lock"), None, "the holder after a release that followed " + name)
        sent = [r.options for r in s.proxy.requests if "seq" in r.options][-3:]
        same([(o["seq"] - sent[0]["seq"], o.get("abandon")) for o in sent],
             [(0, None), (0, True), (1, None)], "`seq` and `abandon` of the last three writes")
        same(s.exists(s.at("rejected")), False, "whether the rejected write was applied")
        s.driver.fails(name, "get", s.path)
    s.proxy.rejections.append(("watch", "persistent busy"))
    s.driver.do("watch", s.path, False)
    s.driver.fails("busy", "next", s.path, WAIT_MS)


@rule
def a_release_is_never_abandoned(s: Context) -> None:
    """Retry releases, and the requests that maintain the session, even after a persistent
    rejection. After `disk_full`, a guarded `delete` of the grant's nodes may replace a release."""
    s.connect()
    s.proxy.rejections += [("grant.watch", "persistent busy"), ("session.close", "persistent busy")]
    for count, (command, *args) in enumerate((["lock", s.at("lock")], ["lead", s.at("term"), ""])):
        path, _ = s.driver.do(command, *args, None)
        s.wait_for_grant_watches(count + 1)
        s.proxy.rejections += [("call", "persistent busy"), ("call", "persistent disk_full")]
        s.driver.do("release", args[0])
        same(s.exists(path), False, "whether the released grant exists")
    s.driver.do("lock", s.at("lock"), None)
    s.disconnect()
    same(s.holder("lock"), None, "the holder after the client was closed")


@rule
def a_rejection_after_a_lost_copy_is_confirmed_first(s: Context) -> None:
    """If an earlier copy of a rejected write got no response, wait for the response to `abandon`.
    Only `cancelled` and `guard_failed` mean that the write failed; any other is its result."""
    s.connect()
    s.driver.do("create", s.at("node"), b"", {})
    s.proxy.after_loss, s.proxy.losing = [("set", "persistent disk_full")], "set"
    same(s.driver.do("set", s.at("node"), b"x", 0, None), 1, "the result of the lost copy")
    s.proxy.rejections += [("set", "no_quorum"), ("set", "persistent disk_full")]
    s.driver.fails("disk_full", "set", s.at("node"), b"y", 1, None)
    s.driver.do("set", s.at("node"), b"z", 1, None)
