"""episode.py -- runs one seed: several sessions take turns in a new subtree of both systems."""
import collections
import random
import socket
import struct

from comparison import BEGIN, END, MARKERS, Comparison, Difference, compare_events, require
import wire
from workload import LOGINS, OPEN_ACL, RECURSIVE, SUPERUSER, Watcher, Workload
import zk_client as zk

SESSIONS, STEPS, TIMEOUT_MS = 4, 1000, 40000
REPLY_HEADER = struct.Struct(">iqi")
SYNC, WATCH_MARKERS = ("sync", "/"), ("addWatch", MARKERS, RECURSIVE)
MARK_BEGIN, MARK_END = ("setData", BEGIN, "", -1), ("setData", END, "", -1)
CREATE_MARKERS = [("create", path, "", OPEN_ACL, 0) for path in (MARKERS, BEGIN, END)]
UNCOUNTED = (SYNC, WATCH_MARKERS, MARK_BEGIN, MARK_END, *CREATE_MARKERS)


class Client(zk.Client):
    """Sends a list of requests at once, and then collects the replies and events."""

    def greet(self, server):
        super().greet(server)
        self.sock.settimeout(30)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def submit(self, encoded):
        self.sock.sendall(b"".join([zk.text(struct.pack(">ii", xid, kind) + body)
                                    for xid, (kind, body) in enumerate(encoded, self.xid + 1)]))

    def collect(self, requests):
        replies, events = [], []
        while len(replies) < len(requests):
            message = self.frame()
            xid, zxid, error = REPLY_HEADER.unpack_from(message)
            decoder = wire.Decoder(message, REPLY_HEADER.size)
            if xid == -1:
                events.append((len(replies), decoder.integer(), decoder.integer(),
                               decoder.string()))
            else:
                name = requests[len(replies)][0]
                self.xid += 1
                assert xid == self.xid, "the reply to %d came in place of %d" % (xid, self.xid)
                assert zxid >= self.zxid or zxid <= 0, "zxid %d follows %d" % (zxid, self.zxid)
                self.zxid = max(self.zxid, zxid)
                replies.append((name, error, *(decoder.reply(name) if error == 0 else ())))
            assert decoder.offset == len(message), "unexpected bytes at the end of %r" % message
        return replies, events


class Session:
    """`clients` has the client of ZooKeeper, then that of Tidelock."""

    def __init__(self, clients, watcher):
        self.clients, self.watcher = clients, watcher

    def is_connected(self):
        return self.clients[0].sock is not None

    def drop(self):
        for client in self.clients:
            client.drop()


class Episode:
    """Only one session has requests in flight, so both systems execute the same sequence."""

    def __init__(self, seed, zookeeper, tidelock, counts):
        self.rng, self.counts, self.steps = random.Random(seed), counts, 0
        self.addresses = ([zookeeper], tidelock)
        self.workload, self.comparison = Workload(self.rng, "/seed-%d" % seed), Comparison()
        self.history = collections.deque(maxlen=60)
        self.sessions = []

    def run(self):
        try:
            for _ in range(SESSIONS):
                self.open_session()
            self.exchange(self.sessions[0],
                          CREATE_MARKERS + [("create", self.workload.root, "", OPEN_ACL, 0)])
            while self.steps < STEPS:
                self.take_turn(self.rng.choice(self.sessions))
            self.compare_trees()
            while self.sessions:
                self.close_session(self.sessions[0])
        except (Difference, AssertionError, zk.Lost, zk.Expired) as error:
            raise Difference("%s\n%s: %s" % ("\n".join(map(repr, self.history)),
                                             type(error).__name__, error)) from error
        finally:
            for session in self.sessions:
                session.drop()

    def exchange(self, session, requests, closing=False, encoded=None):
        """`encoded` has the encoded requests for each system, if they differ."""
        encoded = encoded or [list(map(wire.encode, requests))] * 2
        for client, messages in zip(session.clients, encoded):
            client.submit(messages)
        (expected, expected_events), (actual, actual_events) = (
            client.collect(requests) for client in session.clients)
        for request, theirs, ours in zip(requests, expected, actual):
            if request not in UNCOUNTED:
                self.record(session, request, theirs)
            self.comparison.replies(request, theirs, ours)
        compare_events(requests, expected_events, actual_events, closing)
        self.counts["events"] += sum(event[3] not in (BEGIN, END) for event in actual_events)
        return expected

    def record(self, session, request, reply):
        failed = reply[1] != 0 or (request[0] == "multi" and reply[2] and reply[2][0][0] == "error")
        self.history.append((session.clients[0].session, request, "failed" if failed else "ok"))
        self.workload.learn(request, reply)
        self.steps += 1
        self.counts["steps"] += 1
        self.counts["failed " + request[0] if failed else request[0]] += 1

    def take_turn(self, session):
        choice = self.rng.random()
        if not session.is_connected():
            self.resume(session)
        elif choice < 0.03:
            self.close_session(session)
            self.open_session()
        elif choice < 0.09:
            self.exchange(session, [SYNC])
            session.drop()
        elif choice < 0.15:
            self.log_in(session, self.rng.choice(LOGINS))
        else:
            self.exchange(session, self.pipeline(session))

    def pipeline(self, session):
        """The sync lets the session's server catch up with the previous turn. A setACL ends the
        pipeline, because ZooKeeper 3.8 may check the writes behind it against the old ACL."""
        requests = [SYNC]
        for _ in range(self.rng.choice((1, 3, 10, 30, 100))):
            request = self.workload.request(session.watcher)
            requests += (MARK_BEGIN, request, MARK_END) if request[0] == "multi" else (request,)
            if request[0] == "setACL":
                break
        return requests

    def log_in(self, session, login):
        """ZooKeeper answers `auth` ahead of pipelined requests, so it is sent alone."""
        self.exchange(session, [SYNC])
        self.exchange(session, [("auth", 0, "digest", login)])

    def open_session(self):
        clients = [Client(self.rng.sample(addresses, len(addresses)), TIMEOUT_MS)
                   for addresses in self.addresses]
        self.comparison.sessions[clients[0].session] = clients[1].session
        self.sessions.append(Session(clients, Watcher(self.rng)))
        self.exchange(self.sessions[-1], [SYNC, WATCH_MARKERS])
        if self.rng.random() < 0.7:
            self.log_in(self.sessions[-1], self.rng.choice(LOGINS))

    def resume(self, session):
        """Moves to the next server, and asks for the events since the last connection."""
        last_zxids = [client.zxid for client in session.clients]
        if self.rng.random() < 0.2:
            rejected = [rejects_wrong_password(client) for client in session.clients]
            require(all(rejected), "a wrong password must be rejected", *rejected)
        for client in session.clients:
            client.connect()
        self.counts["resumes"] += 1
        session.watcher = Watcher(self.rng)
        self.exchange(session, [SYNC, WATCH_MARKERS])
        if self.rng.random() < 0.7:
            self.log_in(session, self.rng.choice(LOGINS))
        name = self.rng.choice(("setWatches", "setWatches2"))
        lists = self.workload.watch_lists(session.watcher)
        self.exchange(session, [(name, "the last zxid", *lists)], encoded=[
            [wire.encode((name, zxid, *lists))] for zxid in last_zxids])

    def close_session(self, session):
        if not session.is_connected():
            self.resume(session)
        connected = [other for other in self.sessions if other.is_connected()]
        for other in connected:
            self.exchange(other, [SYNC])
        self.exchange(session, [("closeSession",)], closing=True)
        self.sessions.remove(session)
        for other in connected:
            if other is not session:
                self.exchange(other, [SYNC], closing=True)
        expired = [is_expired(client) for client in session.clients]
        require(all(expired), "a closed session must be reported as expired", *expired)

    def compare_trees(self):
        self.open_session()
        session, paths = self.sessions[-1], [self.workload.root]
        self.log_in(session, SUPERUSER)
        while paths:
            replies = self.exchange(session, [
                request for path in paths for request in
                (("getChildren", path, False), ("getData", path, False), ("getACL", path))])
            paths = [path + "/" + name for path, reply in zip(paths, replies[::3])
                     for name in reply[2]]


def is_expired(client):
    try:
        client.connect()
    except zk.Expired:
        return True
    finally:
        client.drop()
    return False


def rejects_wrong_password(client):
    password, client.secret = client.secret, client.secret[::-1]
    rejected = is_expired(client)
    client.secret = password
    return rejected
