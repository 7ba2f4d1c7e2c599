"""cuts.py -- the connection is lost after each of 10,000 ephemeral-sequential creates and
counter increments: nothing is done twice, nothing is left over.

Method: each write is sent twice. The first time its connection is closed behind it: at once,
or when its create was answered, or when both were; so it is lost, under way or done. Then it is sent
again on the next connection, to another server, under the same number, and its answer is
believed. What was told is compared with what the service holds.
"""
import os
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (AGAIN, SECURITY, Closed, Cluster, Connection, Refused, Session, begin, pack,
                      rule, run, same)

# With TLS, every cut costs a handshake.
PAIRS, WORKERS = int(os.environ.get("CUTS", 1000 if SECURITY.enabled else 10000)), 4
HELLO, ATTACH = 1, 2  # msgids; those of writes are their seq and BEHIND
BEHIND = 10

begin(150)
cluster = Cluster(3)
with cluster.connect(cluster.leader()) as setup:
    setup.call("create", "/made", None)


class Worker(threading.Thread):
    """names: of its nodes, by the number of the pair, as it was told."""

    def __init__(self, number):
        super().__init__(daemon=True)
        self.session = Session(cluster.addresses, 60000, number)
        self.names, self.failure = [], None
        self.number, self.connections, self.early, self.last = number, 0, {}, None
        self.start()

    def run(self):
        try:
            while len(self.names) < PAIRS // WORKERS:
                self.connections += 1
                self.next_connection()
        except Exception as e:  # pylint: disable=broad-except
            self.failure = repr(e)

    def pair(self, index):
        """A create and an increment, as bytes."""
        options = {"session": self.session.id, "ack": 2 * len(self.names)}
        seq = 2 * index + 1
        return b"".join(pack([0, BEHIND + n, method, [*args, {**options, **more, "seq": n}]])
                        for n, method, args, more in (
                            (seq, "create", ["/made/n-", None],
                             {"ephemeral": True, "sequential": True}),
                            (seq + 1, "call", ["counter.add", {"path": "/sum"}], {})))

    def next_connection(self):
        """The pair that was cut off is asked again, the next one is cut off."""
        address = cluster.addresses[(self.number + self.connections) % len(cluster.addresses)]
        index = len(self.names)
        try:
            with Connection(address, hello=False) as c:
                c.send_raw(pack([0, HELLO, "hello", [1]]) +
                           pack([0, ATTACH, "session.attach",
                                 [self.session.id, self.session.secret]]) +
                           self.pair(index) + self.pair(index + 1))
                c.answer(HELLO)
                c.answer(ATTACH)
                self.believe(index, c)
                self.cut(index + 1, c)
        except Closed:
            pass
        except Refused as e:
            if e.name not in AGAIN:  # an older connection may be attached late
                raise

    def believe(self, index, c):
        name = c.answer(BEHIND + 2 * index + 1)["path"]
        c.answer(BEHIND + 2 * index + 2)
        same(name, self.early.pop(index, name), "what it was told before")
        self.names.append(name)

    def cut(self, index, c):
        if self.connections % 3 > 0:
            self.early[index] = c.answer(BEHIND + 2 * index + 1)["path"]
        if self.connections % 3 > 1:
            c.answer(BEHIND + 2 * index + 2)


def children(c, path):
    names, more = [], True
    while more:
        page = c.call("children", path, **({"after": names[-1]} if names else {}))
        names, more = names + page["children"], page["more"]
    return [path + "/" + name for name in names]


@rule
def every_write_is_answered_in_the_end():
    workers.extend(Worker(i) for i in range(WORKERS))
    for w in workers:
        w.join()
        same(w.failure, None, "the failure of a worker")
    print("# %d connections" % sum(w.connections for w in workers))


@rule
def each_node_was_made_once_and_each_increment_counted_once():
    for w in workers:  # the pair behind the last one was sent and never answered
        w.session.seq = 2 * len(w.names)
        w.last = w.session.write("create", "/made/n-", None, ephemeral=True,
                                  sequential=True)["path"]
        w.session.write("call", "counter.add", {"path": "/sum"})
    told = sorted([name for w in workers for name in w.names] + [w.last for w in workers])
    with cluster.connect(cluster.leader()) as c:
        same(children(c, "/made") == told, True, "what is there is what was told")
        same(len(set(told)), len(told), "names that differ")
        same(int(c.call("get", "/sum")["data"]), len(told), "the counter")


@rule
def nothing_outlives_its_session():
    for w in workers:
        w.session.insist("session.close", w.session.id)
    with cluster.connect(cluster.leader()) as c:
        same(children(c, "/made"), [], "orphans")


workers = []
run(cluster.log_tails)
