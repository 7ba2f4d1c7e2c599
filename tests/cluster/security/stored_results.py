"""stored_results.py -- a user's unacknowledged results are limited in bytes, over all of its
sessions and across a change of leader.

Method: three servers with access control and a share of 1 MB. The user reads a node of 300 KB
inside `multi`, whose result is stored, and never raises `ack`.
"""
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import PATIENT, Refused, begin, refusal, rule, run, same, wait_for  # noqa: E402

begin(90)
cluster = Secured(3, "--user-result-bytes-max", "1000000", *PATIENT)
with cluster.root() as root:
    root.call("create", "/large", bytes(300000))
cluster.add_user("hoarder", "read /large", "lock /locks")
cluster.add_user("other", "read /large")
FOLLOWER = (cluster.leader() + 1) % 3
LATE = b"""return { read = function(tx)
  if not tx:exists("/go") then return tx:wait() end
  return ("x"):rep(1000):rep(900)
end }"""


class Reader:
    def __init__(self, user: str) -> None:
        self.c = cluster.connect(user, FOLLOWER)
        self.id, self.seq = self.c.call("session.open", timeout_ms=600000)["id"], 0

    def write(self, method, *args):
        self.seq += 1
        return self.c.call(method, *args, session=self.id, seq=self.seq, ack=0)

    def read(self) -> str:
        """After a rejection the next request reuses the seq, as the protocol allows."""
        try:
            self.write("multi", [["get", "/large"]])
        except Refused as e:
            self.seq -= 1
            assert "user-result-bytes-max" in e.message and e.details["persistent"], e
            return str(e.name)
        return "ok"


def outcome_of(c, msgid: int) -> str:
    try:
        c.answer(msgid)
    except Refused as e:
        return str(e.name)
    return "ok"


first, second = Reader("hoarder"), Reader("hoarder")
grant = first.write("call", "lock.acquire", {"path": "/locks/a"})["value"]


@rule
def the_share_covers_all_sessions_of_one_user_and_no_other_user() -> None:
    same([first.read(), first.read(), second.read(), second.read(), first.read()],
         ["ok", "ok", "ok", "busy", "busy"])
    same(Reader("other").read(), "ok")
    assert cluster.hits("user-result-bytes-max") >= 2


@rule
def a_user_at_the_limit_can_release_its_lock() -> None:
    same(first.write("call", "lock.release", grant)["value"], {"released": True})


@rule
def a_follower_that_applies_many_repetitions_at_once_lets_the_client_retry() -> None:
    reader, count = Reader("other"), 100
    request, options = ("multi", [["get", "/large"]]), {"session": reader.id, "seq": 1}
    result = reader.c.call(*request, **options)
    leader = cluster.leader()
    leader_pid, follower_pid = cluster.servers[leader].pid, cluster.servers[FOLLOWER].pid
    os.kill(leader_pid, signal.SIGSTOP)
    try:
        ids = [reader.c.send(*request, **options) for _ in range(count)]
        reader.c.call("ping")
        reader.c.call("ping")  # a later iteration: the requests have been forwarded
        os.kill(follower_pid, signal.SIGSTOP)
        os.kill(leader_pid, signal.SIGCONT)
        wait_for(lambda: cluster.status(leader)["zxid"] >= result["zxid"] + count,
                 "the leader applies the repetitions")
    finally:
        os.kill(leader_pid, signal.SIGCONT)
        os.kill(follower_pid, signal.SIGCONT)
    rejected = 0
    for msgid in ids:
        try:
            assert reader.c.answer(msgid) == result
        except Refused as e:
            assert e.name == "busy" and not e.details.get("persistent"), e
            rejected += 1
    assert rejected > 0
    assert reader.c.call(*request, **options) == result


@rule
def the_copies_of_a_waiting_call_count_as_repetitions() -> None:
    with cluster.root() as root:
        root.call("create", "/tidelock/recipes/late", LATE, parents=True)
        c, copies = cluster.root(FOLLOWER), 16
        options = {"session": c.call("session.open", timeout_ms=600000)["id"], "seq": 1}
        ids = [c.send("call", "late.read", {}, **options) for _ in range(copies)]
        c.call("create", "/before", b"")  # the leader now has all copies
        c.call("create", "/go", b"")
    outcomes = [outcome_of(c, msgid) for msgid in ids]
    same(outcomes[0], "ok")
    assert "busy" in outcomes, outcomes
    same(len(c.call("call", "late.read", {}, **options)["value"]), 900000)


@rule
def a_new_leader_knows_what_the_user_holds() -> None:
    with cluster.root(cluster.leader()) as leader:
        wait_for(lambda: refusal(leader, "transfer", node=FOLLOWER + 1) in ("ok", "not_leader"),
                 "the leader changes")
    same(second.read(), "busy")


@rule
def acknowledging_or_closing_frees_the_share() -> None:
    first.c.call("session.ack", first.id, first.seq, [])
    same([second.read(), second.read(), first.read()], ["ok", "ok", "busy"])
    second.c.call("session.close", second.id)
    same(first.read(), "ok")


run(cluster.log_tails)
