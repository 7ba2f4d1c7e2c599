"""releases_at_limits.py -- a user at a limit can still release its locks and resume its sessions.

Method: closed servers with small shares. The requests are those that a client library would send.
"""
import os
import signal
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import PATIENT, begin, refusal, rule, run, same, wait_for  # noqa: E402
import zk_client as zk  # noqa: E402

WATCHES, CONNECTION_SESSIONS = 10, 1024
begin(120)
cluster = Secured(3, "--user-result-bytes-max", "16K", "--user-watches-max", str(WATCHES),
                  "--user-waiting-bytes-max", "1M", *PATIENT)
root = cluster.root()
root.call("create", "/locks", bytes(40000))
cluster.add_user("a", "read,write,lock /locks")


def open_session(c) -> int:
    return c.call("session.open", timeout_ms=600000)["id"]


@rule
def a_write_that_is_rejected_for_its_result_does_not_block_a_later_release() -> None:
    with cluster.connect("a") as c:
        session, lock = open_session(c), {"path": "/locks/a"}
        grant = c.call("call", "lock.acquire", lock, session=session, seq=1)["value"]
        for seq in range(2, 4000):  # their records cannot be acknowledged, and exceed the limit
            c.send("call", "lock.acquire", lock, session=session, seq=seq, ack=1)
        same(refusal(c, "multi", [["get", "/locks"]], session=session, seq=4000, ack=1), "busy")
        same(c.call("call", "lock.release", grant, session=session, seq=4001, ack=1)["value"],
             {"released": True})
        c.call("session.close", session)


@rule
def a_few_rejected_writes_do_not_even_block_a_session_that_never_acknowledges() -> None:
    with cluster.connect("a") as c:
        session, seq, rejected = open_session(c), 1, 0
        grant = c.call("call", "lock.acquire", {"path": "/locks/d"}, session=session, seq=1)
        while rejected < 20:
            seq += 1
            rejected += refusal(c, "set", "/locks/none", b"", session=session, seq=seq) == "busy"
        same(c.call("call", "lock.release", grant["value"], session=session, seq=seq + 1)["value"],
             {"released": True})
        c.call("session.close", session)


@rule
def a_session_that_never_acknowledges_cannot_store_more_by_resending() -> None:
    with cluster.connect("a") as c:
        session = open_session(c)
        stays_rejected = (all(refusal(c, "set", "/locks/none", b"", session=session, seq=seq)
                              == "busy" for _ in range(2)) for seq in range(1, 2000))
        assert any(stays_rejected)
        c.call("session.close", session)


@rule
def nor_by_calls_that_wait_and_time_out() -> None:
    with cluster.connect("a") as c:
        holder, session, lock = open_session(c), open_session(c), {"path": "/locks/c"}
        c.call("call", "lock.acquire", lock, session=holder, seq=1)

        def outcome(first: int) -> str:
            for seq in range(first, first + 49):
                c.send("call", "lock.acquire", lock, session=session, seq=seq, timeout_ms=1)
            return refusal(c, "call", "lock.acquire", lock, session=session, seq=first + 49,
                           timeout_ms=1)

        same(outcome(1), "timeout")
        assert "busy" in map(outcome, range(51, 2000, 50))
        for ended in holder, session:
            c.call("session.close", ended)


@rule
def a_mirror_can_confirm_its_watch_at_the_limit() -> None:
    with cluster.connect("a", 1) as c:
        c.call("watch.many", [[i, "/locks/%d" % i] for i in range(WATCHES)])
        same(len(c.call("watch.many", [[0, "/locks/0"]])["refused"]), 1, "it exists already")
        same(refusal(c, "watch.many", [[0, "/locks/0"], [WATCHES, "/locks"]]), "busy")


@rule
def large_calls_in_flight_leave_room_for_the_release_of_another_connection() -> None:
    leader = cluster.leader()
    bulk, c = (cluster.connect("a", (leader + 1) % 3) for _ in range(2))
    session = open_session(c)
    grant = c.call("call", "lock.acquire", {"path": "/locks/b"}, session=session, seq=1)["value"]
    before = cluster.hits("user-request-bytes-max")
    os.kill(cluster.servers[leader].pid, signal.SIGSTOP)
    try:
        for _ in range(5):
            last = bulk.send("call", "lock.state", {"path": "/locks/b", "padding": bytes(600000)})
        bulk.call("ping")
        release = c.send("call", "lock.release", grant, session=session, seq=2)
        c.call("ping")
    finally:
        os.kill(cluster.servers[leader].pid, signal.SIGCONT)
    same(c.answer(release)["value"], {"released": True})
    wait_for(lambda: bulk.call("ping") or last in bulk.answers, "the large calls are answered")
    assert cluster.hits("user-request-bytes-max") > before


@rule
def ended_sessions_do_not_use_up_their_connection() -> None:
    with cluster.connect("a") as c:
        ids = [c.send("session.open", timeout_ms=600000) for _ in range(CONNECTION_SESSIONS)]
        sessions = [c.answer(msgid)["id"] for msgid in ids]
        same(refusal(c, "session.open"), "too_large")
        for session in sessions[5], sessions[9]:
            root.call("session.end", session)
        open_session(c)
        elsewhere = cluster.connect("a").call("session.open", timeout_ms=600000)
        c.call("session.attach", elsewhere["id"], elsewhere["secret"])
        same(refusal(c, "session.open"), "too_large")
        c.call("session.renew", sessions[0])


def restores(client, prefix: str, count: int) -> bool:
    paths = b"".join(zk.text(b"/locks/%s%d" % (prefix.encode(), i)) for i in range(count))
    try:
        client.do(zk.SET_WATCHES, bytes(12) + struct.pack(">i", count) + paths + bytes(4))
    except zk.Lost:
        return False
    return True


@rule
def zookeeper_clients_of_a_failed_server_may_restore_as_many_watches_again() -> None:
    root.call("create", "/tidelock/access/users/anybody", b"allow read /locks\n")
    local, moved, third = (zk.Client(cluster.zookeeper[:1], tls=cluster.tls) for _ in range(3))
    assert restores(local, "local", WATCHES) and restores(moved, "moved", WATCHES)
    same(moved.do(zk.EXISTS, zk.seen("/locks/new", True))[0], zk.QUOTA_EXCEEDED)
    assert not restores(third, "third", 1)


run(cluster.log_tails)
