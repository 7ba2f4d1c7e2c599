"""waiting.py -- a client with thousands of waiting calls can still make other requests.

Method: the test speaks the protocol itself. One session holds a lock that thousands of calls of
another one wait for.
"""
import os
import sys
from typing import Dict, List, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (PATIENT, Cluster, Refused, Session, begin, rule, run, same,  # noqa: E402
                      wait_for)

CALLS = 4096  # the most waiting calls of one session

begin(100)
cluster = Cluster(3, *PATIENT)


def outcome(session: Session, msgid: int) -> Tuple[str, str]:
    assert session.connection
    try:
        session.connection.answer(msgid)
        return "ok", ""
    except Refused as e:
        return e.name, str(e)


class Crowd:
    """A session with many calls that wait for one lock."""

    def __init__(self, node: int) -> None:
        self.session = Session([cluster.nodes[node]], 60000)
        self.session.connection.socket.settimeout(60)
        self.asked: Dict[int, int] = {}

    def options(self) -> Dict[str, int]:
        self.session.seq += 1
        return {"session": self.session.id, "seq": self.session.seq}

    def wait(self, count: int) -> List[int]:
        """Starts `count` more waiting calls, and returns their seqs."""
        seqs = []
        for _ in range(count):
            options = self.options()
            args = {"path": "/busy", "depth": 1}
            self.asked[options["seq"]] = self.session.connection.send(
                "call", "any.wait", args, **options)
            seqs.append(options["seq"])
        return seqs


WAIT = """
local any = {}
function any.wait(tx, args)
  if tx:get("/go") then return "went" end
  return tx:wait("/go")
end
return any
"""


@rule
def who_waits_four_thousand_times_releases_renews_reads_and_cancels() -> None:
    with cluster.connect(1) as c:
        c.call("create", "/tidelock/recipes/any", WAIT, parents=True)
    for node in (cluster.leader(), cluster.follower()):
        crowd = Crowd(node)
        client = crowd.session.connection
        lock = client.call("call", "lock.acquire", {"path": "/mine"}, **crowd.options())
        seqs = crowd.wait(CALLS)
        surplus = crowd.wait(3)
        for seq in surplus:
            name, text = outcome(crowd.session, crowd.asked[seq])
            same(name, "busy", "one too many")
            assert "this session has reached the limit of 4096 waiting calls" in text, text
        client.call("session.renew", crowd.session.id)
        same(client.call("stat", "/")["stat"]["version"], 0, "a read")
        same(client.call("call", "lock.release", lock["value"], **crowd.options())["value"],
             {"released": True}, "the release")
        for seq in seqs[:500]:
            client.call("call.cancel", crowd.session.id, seq)
            same(outcome(crowd.session, crowd.asked[seq])[0], "cancelled", "it")
        again = client.send("call", "any.wait", {}, session=crowd.session.id, seq=surplus[0])
        client.call("session.renew", crowd.session.id)
        client.call("create", "/go", b"", **crowd.options())
        same(outcome(crowd.session, again)[0], "ok", "one that was refused before")
        for seq in seqs[500:]:
            same(outcome(crowd.session, crowd.asked[seq])[0], "ok", "a call")
        client.call("delete", "/go", **crowd.options())
        client.call("session.close", crowd.session.id)


@rule
def the_end_of_a_session_ends_all_that_waits_for_it() -> None:
    crowd = Crowd(cluster.follower())
    seqs = crowd.wait(CALLS)
    crowd.session.connection.call("session.close", crowd.session.id)
    for seq in seqs:
        same(outcome(crowd.session, crowd.asked[seq])[0], "session_expired", "a call")
    wait_for(lambda: all(n["requests"] == 0 for n in map(cluster.told, cluster.nodes) if n),
             "no server keeps any")


run(cluster.log_tails)
