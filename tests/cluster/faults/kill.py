"""kill.py -- three real servers, writers under load, and SIGKILL and SIGSTOP in between.

Method: each writer has a session and a node of its own and sets it to 1, 2, 3, ..., going
to the next server when one fails, always under the same seq; now and then it creates a
sequential node. Each fault strikes when every writer has got on since the last one, and
is over when every writer has got on again. A number that is missing, doubled or read back
lower is a broken promise.
"""
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (Closed, Cluster, Connection, Refused, Session, begin, rule, run, same,
                      wait_for)
from writers import Writer, get_on, stop_all

WRITERS, STEPS = 6, 40

begin(240)
cluster = Cluster(3)


class Checker(Writer):
    """Sees zxids rise, too, makes sequential nodes, and reads what it wrote."""

    def __init__(self, number):
        self.zxid, self.names = 0, []
        super().__init__("/w/%d" % number, cluster.addresses, number)

    def write(self, method, *args, **options):
        answer = self.session.write(method, *args, **options)
        if answer["zxid"] <= self.zxid:
            raise AssertionError("zxid %d after %d" % (answer["zxid"], self.zxid))
        self.zxid = answer["zxid"]
        return answer

    def step(self):
        super().step()
        wanted = self.done
        if wanted % 5 == 0:
            made = self.write("create", "/seq/n-", self.path.encode(), sequential=True)
            self.names.append(made["path"])
        if wanted % 7 == 0:
            self.read(wanted)

    def read(self, wanted):
        got = self.session.insist("get", self.path)
        if got["data"] != b"%d" % wanted or got["zxid"] < self.zxid:
            raise AssertionError("read %r at zxid %d, after %d was acknowledged at %d" %
                                 (got["data"], got["zxid"], wanted, self.zxid))


with Session(cluster.addresses).connection as setup:
    setup.call("create", "/w", None)
    setup.call("create", "/seq", None)
writers = [Checker(i) for i in range(WRITERS)]


@rule
def writes_go_on_when_the_leader_is_killed_again_and_again():
    for _ in range(6):
        get_on(writers, STEPS)
        leader = cluster.leader()
        cluster.kill(leader)
        get_on(writers, STEPS)
        cluster.restart(leader)
    get_on(writers, STEPS)


@rule
def writes_go_on_when_a_follower_is_killed():
    follower = cluster.follower()
    cluster.kill(follower)
    get_on(writers, STEPS)
    cluster.restart(follower)
    get_on(writers, STEPS)


@rule
def writes_go_on_when_followers_are_killed_in_turn():
    for node in sorted(cluster.nodes):
        if node != cluster.leader():
            cluster.kill(node)
            cluster.restart(node)
    get_on(writers, STEPS)


@rule
def all_servers_killed_at_once_serve_again_after_a_restart():
    get_on(writers, STEPS)
    pids = [cluster.pid(node) for node in cluster.nodes]
    for pid in pids:
        os.kill(pid, signal.SIGKILL)
    for node in cluster.nodes:
        cluster.restart(node)
    get_on(writers, STEPS)


def read_number(connection, path, **options):
    return int(connection.call("get", path, **options)["data"])


@rule
def a_paused_leader_comes_back_as_a_follower_and_reads_nothing_stale():
    get_on(writers, STEPS)
    old = cluster.leader()
    writer = writers[0]
    with cluster.connect(old, 20) as c:
        read_number(c, writer.path)
        cluster.dev("pause", "--node", str(old))
        try:
            get_on(writers, STEPS)
            asked_after = writer.done
            asked = c.send("get", writer.path)
            assert cluster.leader() != old, "another one leads"
            get_on(writers, STEPS)
        finally:
            cluster.dev("resume", "--node", str(old))
        try:
            got = int(c.answer(asked)["data"])
            assert got >= asked_after, "read %d after %d was there" % (got, asked_after)
        except (Refused, Closed) as e:
            print("# the read was answered with: %s" % e)
    wait_for(lambda: (cluster.told(old) or {}).get("role") == "follower",
             "the paused leader follows")
    get_on(writers, STEPS)


@rule
def a_leader_paused_over_and_over_answers_no_stale_read():
    writer = writers[1]
    for _ in range(3):
        old = cluster.leader()
        pid = cluster.pid(old)
        with cluster.connect(old, 20) as c:
            os.kill(pid, signal.SIGSTOP)
            try:
                get_on(writers, STEPS)
                least = writer.done
                asked = [c.send("get", writer.path) for _ in range(20)]
            finally:
                os.kill(pid, signal.SIGCONT)
            for number in asked:
                try:
                    got = int(c.answer(number)["data"])
                    assert got >= least, "read %d after %d was there" % (got, least)
                except Refused as e:
                    assert e.name in ("no_quorum", "busy"), e
    get_on(writers, STEPS)


@rule
def every_acknowledged_write_is_there_exactly_once():
    stop_all(writers)
    told = cluster.wait_equal()
    print("# %d sets, sessions moved %d times, zxid %d, round %d" %
          (sum(w.done for w in writers), sum(w.session.moves for w in writers),
           told[0]["zxid"], told[0]["round"]))
    for address in cluster.addresses:
        with Connection(address) as c:
            for w in writers:
                for level in ("strong", "any"):
                    got = c.call("get", w.path, consistency=level)
                    same(int(got["data"]), w.done, w.path)
                    same(got["stat"]["version"], w.done, "version of " + w.path)


@rule
def sequential_names_are_unique_and_all_there():
    names = [name for w in writers for name in w.names]
    same(len(set(names)), len(names), "number of different names")
    with Connection(cluster.addresses[0]) as c:
        page = c.call("children", "/seq", limit=10000)
    same(page["more"], False, "more")
    same(sorted("/seq/" + n for n in page["children"]), sorted(names), "children of /seq")
    for w in writers:
        same(w.names, sorted(w.names), "order of the names of one writer")


@rule
def the_state_is_the_same_after_an_orderly_restart_of_all():
    before = cluster.wait_equal()[0]
    cluster.dev("stop")
    cluster.dev("start")
    after = cluster.wait_equal()[0]
    assert after["zxid"] >= before["zxid"], "zxid went back"
    with Connection(cluster.addresses[0]) as c:
        for w in writers:
            same(read_number(c, w.path), w.done, w.path)


run(cluster.log_tails)
