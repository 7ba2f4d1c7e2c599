"""hung_links.py -- servers replace a connection that stays open but carries nothing.

Method: relays keep accepting data, so TCP notices no fault. New connections work.
"""
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from relay import Cut, Relay  # noqa: E402
from tidelock import (PATIENT, Closed, Connection, Server, begin, free_port,  # noqa: E402
                      make_folder, refusal, rule, run, wait_for, wait_reads)

IDS = (1, 2, 3)

begin(240)
folder = make_folder()
clients = {i: "127.0.0.1:%d" % free_port() for i in IDS}
relays = {i: Relay(i, "127.0.0.1:%d" % free_port(), Cut()) for i in IDS}
members = ",".join("%d=%s" % (i, relays[i].address) for i in IDS)


def start(node):
    return Server("--id", str(node), "--client", clients[node], "--peer", relays[node].to,
                  "--members", members, "--data", os.path.join(folder, str(node)), *PATIENT)


servers = {i: start(i) for i in IDS}


def find_leader():
    wait_reads(*clients.values())
    with Connection(clients[1]) as connection:
        return wait_for(lambda: connection.call("status")["leader"], "a server leads")


def writes(node):
    try:
        with Connection(clients[node], 3) as connection:
            return refusal(connection, "create", "/n-", bytes(500000), sequential=True) == "ok"
    except Closed:
        return False


@rule
def a_leader_that_gets_no_receipts_reconnects_and_commits():
    leader = find_leader()
    for relay in relays.values():
        relay.jam(leader, backward=True)
    for _ in range(10):  # more than any window
        wait_for(lambda: writes(leader), "a large write commits", 60)


@rule
def a_follower_whose_requests_do_not_arrive_reconnects():
    leader = find_leader()
    follower = leader % len(IDS) + 1
    relays[leader].jam(follower, backward=False)
    wait_for(lambda: writes(follower), "a write through the follower commits", 60)


@rule
def a_server_whose_connections_outlive_it_can_start_again():
    follower = find_leader() % len(IDS) + 1
    for relay in relays.values():
        relay.jam(follower, backward=False)
        relay.jam(follower, backward=True)
    servers[follower].end(signal.SIGKILL)

    def serves():
        if servers[follower].process.poll() is not None:  # it was taken for a twin
            servers[follower] = start(follower)
        return writes(follower)
    wait_for(serves, "the restarted server serves", 90)


run()
