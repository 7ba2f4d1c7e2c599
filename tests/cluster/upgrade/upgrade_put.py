"""upgrade_put.py -- create-or-replace beside servers of the previous release."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Mixed, released  # noqa: E402
from tidelock import (Connection, Refused, Session, begin, refusal, rule, run,  # noqa: E402
                      same, wait_for)

begin(300)
OLD = released()
cluster = Mixed([OLD, NEW, OLD])
session = Session(cluster.addresses[1:2], 60000)


def lead(node):
    def leads():
        leader = cluster.leader()
        with Connection(cluster.nodes[leader]) as c:
            if leader != node:
                refusal(c, "transfer", node=node)
        return leader == node

    wait_for(leads, "server %d leads" % node)


@rule
def followers_of_the_old_release_apply_a_put():
    lead(2)
    same([session.write("put", "/a/b", data)["created"] for data in (b"1", b"2")], [True, False])
    cluster.wait_equal()


@rule
def an_old_leader_answers_a_retry_with_the_stored_result():
    lead(1)
    again = session.insist("put", "/a/b", b"2", session=session.id, seq=session.seq)
    same((again["created"], again["stat"]["version"]), (False, 1))


@rule
def an_old_leader_rejects_a_new_put_with_the_reason_and_the_session_continues():
    for request in ("put", "/a/b", b"3"), ("multi", [["set", "/a/b", b"3"], ["put", "/c", b""]]):
        try:
            session.write(*request)
            raise AssertionError("the old leader accepted %r" % (request,))
        except Refused as refused:
            assert "put needs release 0.6.0 on the leader" in refused.message, refused.message
    same(session.write("set", "/a/b", b"4")["stat"]["version"], 2)


run(cluster.log_tails)
