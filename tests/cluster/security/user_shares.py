"""user_shares.py -- a user at a limit is rejected or slowed down, and other users are not.

Method: three closed servers with small shares. User `a` reaches each limit, and user `b` must
still be served. tests/unit/machine/t_user_shares.c tests the leader's ledger in detail.
"""
import json
import os
import sys
import time
from typing import Any, Callable, List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Client, Secured  # noqa: E402
from tidelock import Closed, Refused, begin, pack, refusal, rule, run, same, wait_for  # noqa: E402
import zk_client as zk  # noqa: E402

SESSIONS, WATCHES, CALLS, REQUESTS, RATE = 3, 10, 4, 8, 200
QUOTA_EXCEEDED = -125
RECIPE = b"""
local m = { on = { { path = "/checked/*", validate = "_check" } } }
function m.sum(tx, n) local s = 0 for i = 1, n do s = s + i end return s end
function m._check(tx, event) m.sum(tx, tonumber(event.data)) end
function m.block(tx) return tx:wait("/work/never") end
return m
"""

begin(120)
cluster = Secured(3, "--user-sessions-max", str(SESSIONS), "--user-watches-max", str(WATCHES),
                  "--user-waiting-calls-max", str(CALLS), "--user-requests-max", str(REQUESTS),
                  "--user-requests-per-second", str(RATE), "--user-output-bytes-max", "2M",
                  "--election-min-ms", "1000", "--election-max-ms", "1500")
root = cluster.root()
root.call("create", "/work/large", bytes(900000), parents=True)
root.call("create", "/checked/n", b"1", parents=True)
root.call("create", "/tidelock/recipes/test", RECIPE, parents=True)
for name in "a", "b":
    cluster.add_user(name, "read,create,write,delete /work", "write /checked")
cluster.add_user("guest")
cluster.add_user("operator", "admin /")


def rejected(key: str, request: Callable[[], Any]) -> None:
    before = cluster.hits(key)
    try:
        request()
        raise AssertionError("%s was not enforced" % key)
    except Refused as error:
        assert error.message.startswith("busy: limit %s reached: user a " % key), error
    same(cluster.hits(key), before + 1, "the metric")


def command_fails(key: str, *words: str) -> None:
    status, said = cluster.cli(*words, user="a")
    assert status != 0 and "limit %s reached" % key in said and "unreachable" not in said, said


def open_session(client: Client) -> int:
    return int(client.call("session.open", timeout_ms=600000)["id"])


def sessions() -> List[Any]:
    text = cluster.cli("session", "list", "-o", "json", check=True)[1]
    return list(json.loads(text[text.index("{"):])["sessions"])  # after a note on other servers


def end_sessions() -> None:
    root.call("stat", "/")  # a strong read: this server has applied all sessions then
    for session in root.call("session.list", all=True)["sessions"]:
        root.call("session.end", session["id"])


@rule
def sessions_are_limited_across_servers_and_leaders() -> None:
    clients = [cluster.connect("a", server) for server in range(SESSIONS)]
    ids = [open_session(client) for client in clients]
    rejected("user-sessions-max", lambda: open_session(clients[0]))
    cluster.root(cluster.leader()).call("transfer")
    rejected("user-sessions-max", lambda: open_session(clients[1]))
    command_fails("user-sessions-max", "lock", "/work/lock", "--", "true")
    open_session(cluster.connect("b"))
    operator = cluster.connect("operator")
    for _ in range(SESSIONS + 1):
        open_session(operator)
    operator.call("session.end", ids[0])
    open_session(clients[1])
    end_sessions()


@rule
def doctor_and_the_log_name_the_limit_and_the_user() -> None:
    status, said = cluster.cli("doctor", user="operator")
    assert status != 0 and "the limit on user-sessions-max was reached" in said, said
    assert "by user a" in said and "by user" not in cluster.cli("doctor", user="b")[1], said
    line = "limit=user-sessions-max value=%d user=a" % SESSIONS
    wait_for(lambda: any(line in server.text() for server in cluster.servers), "a log line")


@rule
def session_list_includes_detached_sessions() -> None:
    with cluster.connect("a") as gone, cluster.connect("b") as here:
        detached, attached = open_session(gone), open_session(here)
        gone.close()
        wanted = [(attached, 1, "b"), (detached, 0, "a")]
        wait_for(lambda: [(s["id"], s["server"], s["user"]) for s in sessions()] == wanted,
                 "both sessions are listed")
    end_sessions()


@rule
def a_second_hello_moves_the_connection_to_its_new_user() -> None:
    watches = [[i, "/work/%d" % i] for i in range(WATCHES + 1)]
    for first in "b", "operator":
        with cluster.connect(first) as client:
            client.call("hello", 1, key=cluster.keys["a"])
            rejected("user-watches-max", lambda: client.call("watch.many", watches))
            client.call("hello", 1, key=cluster.keys["operator"])
            client.call("watch.many", watches)


@rule
def a_second_hello_does_not_escape_the_limit_of_the_user_who_has_the_watches() -> None:
    with cluster.connect("a") as client:
        client.call("watch.many", [[i, "/work/%d" % i] for i in range(WATCHES)])
        client.call("hello", 1, key=cluster.keys["b"])
        rejected("user-watches-max", lambda: client.call("watch", "/work", WATCHES))


@rule
def watches_are_limited_across_connections_and_long_paths_count_more() -> None:
    with cluster.connect("a") as one, cluster.connect("a") as other:
        one.call("watch.many", [[i, "/work/%d" % i] for i in range(WATCHES - 2)])
        rejected("user-watches-max", lambda: other.call("watch", "/work/" + "x" * 600, 1))
        rejected("user-watches-max",
                 lambda: other.call("watch.many", [[i, "/work"] for i in range(3)]))
        other.call("watch", "/work/" + "x" * 300, 1, once=True)
        rejected("user-watches-max", lambda: other.call("watch", "/work", 2))
        status, said = cluster.cli("watch", "/work", "--servers", cluster.addresses[0], user="a")
        assert status != 0 and "watch: busy" in said and "user-watches-max" in said, said
        assert "not_permitted" not in said, "a watch needs no permission on /: " + said
        cluster.connect("b").call("watch", "/work", 1)
        root.call("create", "/work/" + "x" * 300, b"")
        other.call("watch.many", [[2, "/work"], [3, "/work"]])


@rule
def waiting_calls_are_limited_and_the_session_continues() -> None:
    with cluster.connect("a") as client:
        session = open_session(client)
        for seq in range(1, CALLS + 1):
            client.send("call", "test.block", None, session=session, seq=seq)
        rejected("user-waiting-calls-max",
                 lambda: client.call("call", "test.block", None, session=session, seq=CALLS + 1))
        same(client.call("call", "test.sum", 3, session=session, seq=CALLS + 2)["value"], 6)
    end_sessions()


@rule
def the_waiting_calls_of_one_connection_leave_room_for_its_release() -> None:
    long_paths = ["/locks/%d" % i + "x" * 100 for i in range(64)]
    for key, count, function, lock in (
            ("user-waiting-calls-max", 16385, "lock.acquire", {"path": "/locks/a"}),
            ("user-waiting-bytes-max", 2500, "lock.acquire_all", {"paths": long_paths})):
        own = Secured(1)
        own.add_user("locker", "read,lock /locks")
        own.root().call("create", "/locks", b"")
        c = own.connect("locker")
        holder, *others = (c.call("session.open", timeout_ms=600000)["id"] for _ in range(6))
        grant = c.call("call", function, lock, session=holder, seq=1)["value"]
        for i in range(count):
            if i == count - 1:  # calls that are still in flight could reach another limit first
                c.call("session.open", timeout_ms=600000)
            last = c.send("call", function, lock, session=others[i % 5], seq=1 + i // 5)
        try:
            c.answer(last)
            raise AssertionError("the last call did not fail")
        except Refused as error:
            assert key in error.message, error
        assert c.call("call", "lock.release", grant, session=holder, seq=2)["value"]["released"]
        own.servers[0].end()


@rule
def rejected_writes_that_wait_for_their_turn_count_against_their_user() -> None:
    with cluster.connect("a") as client, cluster.connect("a") as other:
        session, own = open_session(client), open_session(other)
        for seq in range(2, CALLS + 2):
            client.send("set", "/work", b"", version=1 << 40, session=session, seq=seq)
        client.call("create", "/work/after-rejected", b"")
        rejected("user-waiting-calls-max",
                 lambda: other.call("call", "test.block", None, session=own, seq=1, timeout_ms=100))
    end_sessions()


def rejections_of_copies(growth: int) -> List[bool]:
    """Resends one waiting call on new connections, each time with `growth` more bytes."""
    with cluster.connect("a") as first:
        opened = first.call("session.open", timeout_ms=600000)
    answers = []
    for i in range(CALLS + REQUESTS + 1):
        with cluster.connect("a") as client:
            client.call("session.attach", opened["id"], opened["secret"])
            client.send("call", "test.block", "x" * i * growth, session=opened["id"], seq=1)
            client.call("set", "/checked/n", b"1")
            answers.append(bool(client.answers))
    end_sessions()
    return answers


@rule
def the_copies_of_a_resent_call_do_not_use_up_the_users_requests() -> None:
    assert not any(rejections_of_copies(0))


@rule
def requests_of_closed_connections_count_until_they_are_answered() -> None:
    """A longer copy does not replace the earlier ones."""
    same(rejections_of_copies(20), [False] * (CALLS + REQUESTS) + [True], "the rejected calls")
    wait_for(lambda: refusal(cluster.connect("a"), "call", "test.sum", 1) == "ok", "room again")


@rule
def requests_in_flight_are_paced_without_errors() -> None:
    before = cluster.hits("user-requests-max")
    clients = [cluster.connect("a") for _ in range(3)]
    sent = [(c, c.send("create", "/work/n", b"", sequential=True)) for c in clients * 30]
    for client, number in sent:
        client.answer(number)
    assert cluster.hits("user-requests-max") > before
    same(max(c["pending"] for c in root.call("client.list")["clients"]), 0)


@rule
def abandoned_calls_count_as_requests_in_flight() -> None:
    before = cluster.hits("user-requests-max")
    with cluster.connect("a") as client:
        client.send_raw(pack([0, 9, "call", ["test.sum", 1, {"abandon": True}]]) * 50)
        for _ in range(50):
            client.receive()
    assert cluster.hits("user-requests-max") > before


@rule
def the_rate_slows_a_user_but_not_its_renewals_or_other_users() -> None:
    with cluster.connect("a", 1) as slow, cluster.connect("a", 1) as holder:
        session = open_session(holder)
        holder.answer([holder.send("session.renew", session) for _ in range(50 * RATE)][-1])
        same(cluster.hits("user-requests-per-second"), 0, "how often renewals were slowed")
        began = time.monotonic()
        # Local reads, so that only the limit slows them, even if another server is slow.
        sent = [slow.send("stat", "/work", consistency="any") for _ in range(3 * RATE)]
        wait_for(lambda: cluster.hits("user-requests-per-second") > 0, "the user is slowed")
        cluster.connect("b", 1).call("stat", "/work")
        holder.call("session.renew", session)
        for number in sent:
            slow.answer(number)
        took = time.monotonic() - began
        assert took > 1.9, took  # the first second's requests are a burst
    end_sessions()


@rule
def costly_reads_are_paused_only_while_another_user_is_active() -> None:
    def pauses() -> int:
        return cluster.metric('user_limit_hits_total{limit="user-work-percent"}', follower)

    def is_paused(*request: Any) -> bool:
        before = pauses()
        for number in [reader.send(*request) for _ in range(8)]:
            reader.answer(number)
        return pauses() > before

    def is_paused_after_a_write(*request: Any) -> bool:
        writer.call("set", "/checked/n", b"1")
        return is_paused(*request)
    leader = cluster.leader()
    follower = (leader + 1) % 3
    with cluster.connect("a", follower) as reader, cluster.connect("b", leader) as writer:
        wait_for(lambda: is_paused_after_a_write("query", "test.sum", 400000),
                 "the reader is paused")
        wait_for(lambda: not is_paused("query", "test.sum", 400000), "the reader is alone")


@rule
def connections_that_do_not_read_are_closed_at_the_limit_of_unread_output() -> None:
    deaf = [cluster.connect("a", 2) for _ in range(4)]
    for client in deaf * 20:
        client.send("get", "/work/large")
    wait_for(lambda: cluster.hits("user-output-bytes-max") > 0, "the user is paused")
    same(len(cluster.connect("b", 2).call("get", "/work/large")["data"]), 900000)
    wait_for(lambda: cluster.metric("connections_ended_total", 2) > 0, "a connection is closed")
    for client in deaf:
        client.close()
    same(len(cluster.connect("a", 2).call("get", "/work/large")["data"]), 900000)


@rule
def a_snapshot_pauses_at_the_limit_of_unread_output_and_then_continues() -> None:
    before = cluster.hits("user-output-bytes-max")
    clients = [cluster.connect("a", 2) for _ in range(WATCHES - 1)]  # `late` needs the last one
    root.call("create", "/work/pages", b"")
    for i in range(8):
        root.call("create", "/work/pages/%d" % i, bytes(900000))
    for client in clients:
        client.send("watch", "/work/pages", 1, recursive=True, snapshot=True, value=True)
    wait_for(lambda: cluster.hits("user-output-bytes-max") > before, "the snapshots pause")
    with cluster.connect("a", 2) as late:
        late.send("watch", "/work/large", 1, recursive=True, snapshot=True)
        for client in clients:
            client.close()
        while late.receive()[1] != "nodes":
            pass


@rule
def a_trigger_that_exceeds_its_budget_is_named() -> None:
    try:
        root.call("set", "/checked/n", b"1e9")
        raise AssertionError("the write was accepted")
    except Refused as error:
        assert error.name == "over_budget" and "the trigger test._check" in error.message, error


@rule
def a_waiter_that_exceeds_a_quota_is_told_which() -> None:
    with cluster.root() as client:
        holder, waiter = open_session(client), open_session(client)
        client.call("call", "lock.acquire", {"path": "/full/a"}, session=holder, seq=1)
        client.call("quota.set", "/full", nodes=1)
        try:
            client.call("call", "lock.acquire", {"path": "/full/a"}, session=waiter, seq=1)
            raise AssertionError("the waiter was accepted")
        except Refused as error:
            assert "quota of /full:" in error.message, error
        for session in holder, waiter:
            client.call("session.close", session)


@rule
def a_function_or_trigger_is_throttled_only_for_the_user_who_exceeded_its_budget() -> None:
    a, b = cluster.connect("a"), cluster.connect("b")
    wait_for(lambda: refusal(a, "call", "test.sum", 10**9) == "resting", "a is throttled")
    same(refusal(b, "call", "test.sum", 1), "ok")
    wait_for(lambda: refusal(a, "set", "/checked/n", b"1e9") == "resting", "a is throttled")
    same(refusal(b, "set", "/checked/n", b"1"), "ok")


@rule
def a_user_without_a_permission_is_denied_before_the_function_runs() -> None:
    guest = cluster.connect("guest")
    same(refusal(guest, "call", "test.sum", 10**9), "not_permitted")
    same(refusal(guest, "query", "test.sum", 10**9), "not_permitted")
    same(refusal(guest, "call", "unknown.sum", 1), "no_recipe")
    root.call("user.allow", "guest", "lock /locks")
    same(refusal(guest, "call", "test.sum", 1), "not_permitted")
    root.call("user.allow", "guest", "test /other")
    same(refusal(guest, "call", "test.sum", 1), "ok")


@rule
def zookeeper_clients_have_the_same_shares() -> None:
    root.call("create", "/tidelock/access/users/anybody", b"allow read /work\n")
    clients = [zk.Client(cluster.zookeeper[:1], tls=cluster.tls) for _ in range(SESSIONS)]
    codes = [clients[i % 2].do(zk.EXISTS, zk.seen("/work/zk%d" % i, True))[0]
             for i in range(WATCHES + 1)]
    same(codes, [zk.NO_NODE] * WATCHES + [QUOTA_EXCEEDED])
    same(clients[0].do(zk.EXISTS, zk.seen("/work/zk0", True))[0], zk.NO_NODE, "a watch it has")
    before = cluster.hits("user-sessions-max")
    try:
        zk.Client(cluster.zookeeper[:1], tls=cluster.tls, patience=0.3)
        raise AssertionError("the user got more than its share")
    except (zk.Lost, Closed):
        assert cluster.hits("user-sessions-max") > before


run(cluster.log_tails)
