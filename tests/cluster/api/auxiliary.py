"""auxiliary.py -- renewals and loss notifications do not wait behind bulk data: auxiliary
connections, and the pace of snapshot pages."""
import os
import select
import signal
import socket
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (PATIENT, Cluster, Connection, Session, begin, refusal, rule,  # noqa: E402
                      run, same, wait_for)

begin(180)
cluster = Cluster(3, *PATIENT)


def open_session():
    return Session([cluster.nodes[cluster.leader()]], timeout_ms=60000)


def auxiliary(session, node):
    c = cluster.connect(node)
    c.call("session.attach", session.id, session.secret, auxiliary=True)
    return c


def main_is_undisturbed(session):
    session.connection.call("session.renew", session.id)
    same(session.connection.notes, [], "notifications on the main connection")


@rule
def an_auxiliary_connection_renews_but_cannot_write_and_moves_nothing():
    session = open_session()
    for node in cluster.nodes:
        with auxiliary(session, node) as c:
            assert "auxiliary" in c.hello["features"]
            same(c.call("session.renew", session.id)["timeout_ms"], 60000)
            same(refusal(c, "create", "/x", b"", session=session.id, seq=1), "not_attached")
            same(refusal(c, "session.close", session.id), "not_attached")
            same(refusal(c, "session.ack", session.id, 1, []), "not_attached")
    session.write("create", "/written", b"")
    main_is_undisturbed(session)
    same(session.moves, 1, "connections of the session")


@rule
def an_auxiliary_attach_needs_the_secret():
    session = open_session()
    with cluster.connect(cluster.leader()) as c:
        same(refusal(c, "session.attach", session.id, bytes(16), auxiliary=True), "bad_secret")
        same(refusal(c, "session.renew", session.id), "not_attached")


@rule
def losses_reach_the_auxiliary_connection_after_the_main_one_has_moved():
    session = open_session()
    token = session.write("create", "/grant", b"", ephemeral=True)["zxid"]
    with auxiliary(session, cluster.leader()) as c:
        same(c.call("grant.watch", session.id, "/grant", token), {"held": True})
        session.drop()
        session.insist("delete", "/grant")
        same(c.receive()[1:], ["ephemeral_deleted", [session.id, "/grant", token, False]])
        session.insist("session.end", session.id)
        same(c.receive()[1:], ["session_ended", [session.id]])
        same(refusal(c, "session.renew", session.id), "session_expired")


@rule
def a_lagging_server_does_not_report_a_new_grant_as_lost():
    session = open_session()
    follower = next(i for i, address in cluster.nodes.items() if address not in session.addresses)
    with auxiliary(session, follower) as c:
        os.kill(cluster.pid(follower), signal.SIGSTOP)
        try:
            token = session.write("create", "/new", b"", ephemeral=True)["zxid"]
            asked = c.send("grant.watch", session.id, "/new", token)
        finally:
            os.kill(cluster.pid(follower), signal.SIGCONT)
        same(c.answer(asked), {"held": True})
        same(c.call("grant.watch", session.id, "/new", token + 1000), {"held": False})


@rule
def a_second_auxiliary_connection_replaces_the_first_and_can_become_the_main_one():
    session, leader = open_session(), cluster.leader()
    with auxiliary(session, leader) as first, auxiliary(session, leader) as second:
        same(first.receive()[1:], ["moved", [session.id]])
        same(refusal(first, "session.renew", session.id), "not_attached")
        main_is_undisturbed(session)
        second.call("session.attach", session.id, session.secret)
        second.call("create", "/promoted", b"", session=session.id, seq=1)
        same(session.connection.receive()[1:], ["moved", [session.id]])


@rule
def a_main_connection_whose_requests_are_lost_is_closed():
    """Only the auxiliary connections renew the sessions. One main connection sends pings, and
    another's last renewal was answered behind a download, which a proxy could still hold."""
    leader = cluster.leader()
    slow, pinging = (Session([cluster.nodes[leader]], timeout_ms=20000) for _ in range(2))
    slow.connection.call("create", "/download", bytes(1000000))
    slow.connection.call("get", "/download")
    slow.connection.call("session.renew", slow.id)
    silent = Session([cluster.nodes[leader]], timeout_ms=20000)
    with auxiliary(pinging, leader) as first, auxiliary(silent, leader) as second, \
            auxiliary(slow, leader) as third:
        def is_closed():
            third.call("session.renew", slow.id)
            first.call("session.renew", pinging.id)
            second.call("session.renew", silent.id)
            pinging.connection.call("ping")
            return select.select([silent.connection.socket], [], [], 0.5)[0]
        wait_for(is_closed, "the server closes the silent connection", 60)
        same(silent.connection.socket.recv(1), b"", "what the silent connection receives")
        second.call("session.renew", silent.id)
        third.call("session.renew", slow.id)
    main_is_undisturbed(pinging)
    main_is_undisturbed(slow)


@rule
def little_of_a_snapshot_waits_before_a_response():
    leader = cluster.leader()
    with cluster.connect(leader) as writer, Connection(cluster.nodes[leader]) as c:
        for i in range(160):
            writer.call("create", "/big/%d" % i, bytes(30000), parents=True)
        c.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 10)
        c.call("watch", "/big", 1, recursive=True, value=True, snapshot=True)
        for _ in range(200):  # each takes the server at least one iteration
            writer.call("ping")
        c.call("ping")
        before = sum(len(note[1][2]) for note in c.notes if note[0] != "progress")
        assert before * 30000 < 700000, "%d nodes came before the response" % before
        while (note := c.receive())[1] == "progress" or note[2][3]:
            pass


run(cluster.log_tails)
