"""cold.py -- servers that have little of their state in memory, on a slow disk: who asks for
what lies there waits, and nobody else does.

Method: three servers with a small cache and a library (bad_disk/) that makes the first read of
each place in the state's files take milliseconds. They are started anew, so that nothing is in
memory. Nothing is timed: what is judged is who is answered first, and that no leader was lost.
Followers are patient, so that only a loop that waits for the disk loses one, and no busy machine.
"""
import os
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import Cluster, Connection, begin, make_folder, rule, run, same, wait_for

COUNT = 1500
SIZE = 4000
AT_ONCE = 300

begin(120)
slow = os.path.join(make_folder(), "slow")
os.environ.update(LD_PRELOAD=os.path.join(os.environ["TIDELOCK_BUILD"], "tests",
                                          "libbad_disk.so"), BAD_DISK=slow)
cluster = Cluster(3, "--cache-bytes", str(1 << 20), "--election-min-ms", "800",
                  "--election-max-ms", "1600")


def path(number):
    return "/cold/%05d" % number


def value(number, turn=0):
    return b"%d/%d/" % (number, turn) + bytes(SIZE)


def restart_cold():
    cluster.dev("stop")
    with open(slow, "w", encoding="ascii") as file:
        file.write("r")
    cluster.dev("start")
    cluster.wait_equal()


def fill():
    with Connection(cluster.nodes[cluster.leader()]) as c:
        c.call("create", "/cold", b"")
        c.call("create", "/hot", b"hot")
        for first in range(0, COUNT, 100):
            asked = [c.send("create", path(i), value(i)) for i in range(first, first + 100)]
            for msgid in asked:
                c.answer(msgid)


def ask_all(connection, method, numbers, *rest, **options):
    return [(connection.send(method, path(n), *(make(n) for make in rest), **options), n)
            for n in numbers]


def rounds():
    return {cluster.told(i)["round"] for i in cluster.nodes}


@rule
def others_are_answered_while_a_client_reads_what_is_cold():
    fill()
    for level in ("any", "strong"):
        restart_cold()
        leader, answered = cluster.leader(), 0
        with cluster.connect(leader) as reader, cluster.connect(leader) as other:
            other.call("get", "/hot")
            asked = ask_all(reader, "get", range(AT_ONCE), consistency=level)
            got = {}
            thread = threading.Thread(target=lambda: got.update(
                (number, reader.answer(msgid)["data"]) for msgid, number in asked))
            thread.start()
            while thread.is_alive():
                same(other.call("get", "/hot", consistency=level)["data"], b"hot", "/hot")
                answered += 1
        same(got, {n: value(n) for n in range(AT_ONCE)}, "what was read")
        assert answered >= 20, "%s: the other was answered %d times" % (level, answered)


READS = """
local reads = {}
function reads.some(tx, args)
  local bytes = 0
  for i = args.first, args.last do bytes = bytes + #tx:get(("/cold/%05d"):format(i)) end
  if args.write then tx:set("/sum", tostring(bytes)) end
  return bytes
end
reads.on = { { path = "/bell", react = "_rung" } }
function reads._rung(tx)
  local first = tonumber((tx:get("/bell")))
  if first then reads.some(tx, { first = first, last = first + 149, write = true }) end
end
return reads
"""
PART = 150  # nodes that one request reads, each for 5 ms


def snapshot(connection):
    connection.call("watch", "/cold", 1, recursive=True, snapshot=True, value=True)
    count, more = 0, True
    while more:
        _, kind, told = connection.receive()
        if kind == "nodes":
            count, more = count + len(told[2]), told[3]
    same(count, COUNT + 1, "nodes")


def recipe(method, connection, first):
    args = {"first": first, "last": first + PART - 1, "write": method == "call"}
    got = connection.call(method, "reads.some", args)["value"]
    assert got > PART * SIZE, got


# Each reads what none before it has read: the first of it, whose server, how.
WAYS = {
    "a page of a tree": (0, cluster.leader, lambda c, first: c.call(
        "tree", "/cold", data=True, limit=PART)),
    "a query": (200, cluster.leader, lambda c, first: recipe("query", c, first)),
    "a call": (400, cluster.leader, lambda c, first: recipe("call", c, first)),
    "a call at a follower": (600, cluster.follower, lambda c, first: recipe("call", c, first)),
    "an event function": (800, cluster.follower, lambda c, first: c.call(
        "set", "/bell", b"%d" % first)),
    "a snapshot": (1000, cluster.leader, lambda c, first: snapshot(c)),
}


@rule
def others_are_answered_while_trees_snapshots_and_recipes_read_what_is_cold():
    with cluster.connect(cluster.leader()) as c:
        c.call("create", "/tidelock/recipes/reads", READS, parents=True)
        c.call("create", "/sum", b"")
        c.call("create", "/bell", b"")
    restart_cold()
    before = rounds()
    for way, (first, server, read) in WAYS.items():
        slowest, answered = 0, 0
        with cluster.connect(server(), 60) as reader, cluster.connect(cluster.leader()) as other:
            other.call("get", "/hot")
            thread = threading.Thread(target=read, args=(reader, first))
            thread.start()
            while thread.is_alive():
                began = time.monotonic()
                other.call("get", "/hot", consistency="any")
                slowest = max(slowest, time.monotonic() - began)
                answered += 1
        print("# %s: the other was answered %d times, after %d ms at most" %
              (way, answered, slowest * 1000))
        assert answered >= 20, "%s: the other was answered %d times" % (way, answered)
    same(rounds(), before, "the reign")


@rule
def the_leader_stays_while_what_is_cold_is_written_everywhere():
    restart_cold()
    before = rounds()
    connections = [cluster.connect(i) for i in cluster.nodes]
    parts = [range(at, COUNT, len(connections)) for at in range(len(connections))]
    asked = [ask_all(c, "set", part[:AT_ONCE], lambda n: value(n, 1))
             for c, part in zip(connections, parts)]
    for c, part in zip(connections, asked):
        for msgid, _ in part:
            c.answer(msgid)
    same(rounds(), before, "the reign")
    os.remove(slow)
    for c, part in zip(connections, asked):
        for _, number in part:
            same(c.call("get", path(number))["data"], value(number, 1), path(number))
        c.close()
    cluster.wait_equal()


run(cluster.log_tails)
