"""zookeeper_ensemble.py -- what the ZooKeeper port reports about the members, and read-only mode.

Method: three servers. The rules run in order: they kill one server after the other, and then
restore the quorum.
"""
import os
import re
import socket
import struct
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import PATIENT, TIDELOCK, Cluster, begin, rule, run, same, wait_for  # noqa: E402
import zk_client as zk  # noqa: E402

READ_ONLY, DATA_CHANGED = -119, 3

begin(120)
cluster = Cluster(3, "--zookeeper", "127.0.0.1:0", "--zookeeper-read-only", "yes", *PATIENT)
survivor = cluster.leader()
others = [node for node in cluster.nodes if node != survivor]


def port(node):
    with open(os.path.join(cluster.dir, "node-%d.log" % node), encoding="utf-8") as log:
        return int(re.findall(r" zookeeper=\S+:(\d+)", log.read())[-1])


def command(node, word):
    with socket.create_connection(("127.0.0.1", port(node)), 10) as connection:
        connection.sendall(word.encode())
        return connection.makefile().read()


def mntr(node):
    return dict(re.findall(r"^zk_(\w+)\t(.*)$", command(node, "mntr"), re.M))


def leader_reports(nodes, **wanted):
    wait_for(lambda: any(wanted.items() <= mntr(node).items() for node in nodes),
             "the leader reports %s" % wanted)


class Reader(zk.Client):
    """Makes one attempt to connect to the survivor, and notes whether it is read-only."""

    def __init__(self, session=0, secret=bytes(16), zxid=0, allows=True, timeout_ms=40000):
        self.xid, self.zxid, self.events = 0, zxid, []
        self.sock = socket.create_connection(("127.0.0.1", port(survivor)), 30)
        self.send(struct.pack(">iqiq", 0, zxid, timeout_ms, session) + zk.text(secret) +
                  bytes([allows]))
        self.timeout_ms, self.session, self.secret, self.read_only = struct.unpack(
            ">4xiq4x16s?", self.frame())


def is_rejected(*args, **options):
    try:
        Reader(*args, **options)
    except zk.Lost:
        return True
    return False


def is_closed(client):
    return client.sock.recv(1) == b""


owner = zk.Client(["127.0.0.1:%d" % port(survivor)], 40000)
same(owner.do(zk.CREATE, zk.create("/mine", b"value", zk.EPHEMERAL))[0], zk.OK)


@rule
def the_leader_counts_its_followers():
    leader_reports(cluster.nodes, server_state="leader", quorum_size="3", synced_followers="2",
                   learners="2", followers="2", synced_observers="0", pending_syncs="0")
    for figures in map(mntr, cluster.nodes):
        if figures.get("server_state") == "follower":
            same((figures["quorum_size"], figures.get("synced_followers")), ("3", None))


@rule
def a_server_with_a_quorum_is_not_read_only():
    wait_for(lambda: not Reader().read_only and command(survivor, "isro") == "rw", "it writes")


@rule
def an_event_has_the_zxid_of_its_transaction():
    watcher = zk.Client(["127.0.0.1:%d" % port(others[0])], 40000)
    same(watcher.do(zk.EXISTS, zk.seen("/watched", True))[0], zk.NO_NODE)
    same(owner.do(zk.CREATE, zk.create("/watched"))[0], zk.OK)
    created = struct.unpack_from(">q", owner.do(zk.EXISTS, zk.seen("/watched"))[1])[0]
    same(struct.unpack_from(">iq", watcher.frame()), (-1, created))


@rule
def a_dead_follower_is_not_counted():
    cluster.kill(others[0])
    leader_reports([survivor, others[1]], quorum_size="3", synced_followers="1", learners="1")


@rule
def without_a_quorum_only_clients_that_allow_it_are_served():
    cluster.kill(others[1])
    wait_for(lambda: command(survivor, "isro") == "ro", "the server is read-only")
    assert "Mode: read-only\n" in command(survivor, "srvr")
    assert is_rejected(allows=False)
    reader = Reader()
    same((reader.read_only, reader.get("/mine", True)), (True, b"value"))
    same(Reader(reader.session, reader.secret).session, reader.session)
    same(reader.do(zk.CLOSE)[0], zk.OK)
    assert is_closed(reader)


@rule
def requests_that_need_a_quorum_fail_and_the_connection_stays():
    reader = Reader()
    for kind, body in ((zk.CREATE, zk.create("/new")), (zk.DELETE, zk.at("/mine")),
                       (zk.SET, zk.text(b"/mine") + zk.text(b"x") + struct.pack(">i", -1)),
                       (zk.MULTI, struct.pack(">i?i", -1, True, -1)), (zk.SYNC, zk.text(b"/"))):
        same(reader.do(kind, body)[0], READ_ONLY, "request %d" % kind)
    same(reader.get("/mine"), b"value")


@rule
def a_session_resumes_read_only_and_is_never_reported_as_expired():
    assert is_rejected(owner.session, bytes(16))
    assert is_rejected(owner.session + 1000, owner.secret)
    assert is_rejected(owner.session, owner.secret, owner.zxid + 1000)
    reader = Reader(owner.session, owner.secret, owner.zxid)
    same((reader.read_only, reader.session, reader.secret), (True, owner.session, owner.secret))
    same(reader.do(zk.CLOSE)[0], READ_ONLY)


@rule
def a_password_of_the_wrong_length_resumes_no_session():
    for client in (Reader(), owner):
        for secret in (b"", client.secret[:-1], client.secret + b"x"):
            assert is_rejected(client.session, secret), "%d bytes" % len(secret)
        same(Reader(client.session, client.secret).session, client.session)


@rule
def read_only_clients_are_disconnected_when_the_quorum_returns():
    reader = Reader(owner.session, owner.secret)
    cluster.restart(others[0])
    assert is_closed(reader)
    owner.connect()
    same(owner.do(zk.DELETE, zk.at("/mine"))[0], zk.OK)


@rule
def the_config_node_lists_the_members_and_reports_changes():
    before = owner.get("/zookeeper/config", True).decode()
    assert re.fullmatch(r"(server\.[123]=127\.0\.0\.1:\d+:0:participant\n){3}version=\w+", before)
    seen = owner.zxid
    subprocess.run([TIDELOCK, "member", "remove", str(others[1]), "--force", "--servers",
                    cluster.servers], check=True, stdout=subprocess.DEVNULL)
    after = wait_for(lambda: owner.get("/zookeeper/config").decode().replace(before, ""),
                     "the node changes")
    same(owner.events, [(DATA_CHANGED, "/zookeeper/config")])
    same(re.findall(r"server\.(\d)", after), sorted(map(str, (survivor, others[0]))))
    paths = struct.pack(">qi", seen, 1) + zk.text(b"/zookeeper/config") + struct.pack(">ii", 0, 0)
    same(owner.do(zk.SET_WATCHES, paths)[0], zk.OK)
    same(owner.events, [(DATA_CHANGED, "/zookeeper/config")] * 2, "after setWatches")


run(cluster.log_tails)
