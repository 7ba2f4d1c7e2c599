"""slow_follower_disk.py -- a follower whose disk is slower than its link keeps a limited amount
of unwritten log in memory.

Method: the follower's syncs hang (tests/lib/bad_disk) while the leader commits large values.
"""
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (BIN, Closed, Connection, Refused, Server, begin, free_port,  # noqa: E402
                      make_folder, refusal, rule, run, same, wait_for, wait_reads)

IDS = (1, 2, 3)
VALUES = 80
VALUES_IN_MEMORY_MAX = 55  # the log's backlog of 32 MiB, and the leader's window of 16 MiB
HUNG_LINK_SECONDS = 9  # after which a leader gives up a connection without receipts

begin(120)
folder = make_folder()
clients = {i: "127.0.0.1:%d" % free_port() for i in IDS}
members = ",".join("%d=127.0.0.1:%d" % (i, free_port()) for i in IDS)
servers = {}


def fault_file(node):
    return os.path.join(folder, "fault-%d" % node)


def start(node):
    os.environ.update(LD_PRELOAD=os.path.join(BIN, "../tests/libbad_disk.so"),
                      BAD_DISK=fault_file(node))
    servers[node] = Server("--id", str(node), "--client", clients[node], "--members", members,
                           "--data", os.path.join(folder, str(node)),
                           "--election-min-ms", "2000", "--election-max-ms", "2500")
    del os.environ["LD_PRELOAD"]


def status(node):
    with Connection(clients[node], 30) as connection:
        return connection.call("status")


def leads(node):
    try:
        return status(node)["serving"]
    except (Closed, Refused):
        return False


@rule
def a_follower_with_a_stalled_disk_stops_receiving_values_and_catches_up_later():
    for node in IDS:
        start(node)
    wait_reads(*clients.values())
    leader = wait_for(lambda: [i for i in IDS if leads(i)], "a server leads", 60)[0]
    follower = leader % len(IDS) + 1
    with Connection(clients[leader], 30) as writer, Connection(clients[follower], 60) as reader:
        writer.call("create", "/value", b"")
        reader.call("get", "/value")
        before = status(follower)["zxid"]
        with open(fault_file(follower), "w", encoding="ascii") as file:
            file.write("jam")  # a read that hangs would block the event loop after a flush
        for number in range(VALUES):
            writer.call("set", "/value", bytes([number]) * 1000000)
        time.sleep(HUNG_LINK_SECONDS)
        assert "stopped confirming" not in servers[leader].text(), "the leader reconnected"
        received = status(follower)["zxid"] - before
        assert received <= VALUES_IN_MEMORY_MAX, "the follower holds %d values" % received
        os.remove(fault_file(follower))
        wait_for(lambda: refusal(reader, "get", "/value") == "ok", "the follower reads", 60)
        same(reader.call("get", "/value")["data"][0], VALUES - 1, "the last value")


run()
