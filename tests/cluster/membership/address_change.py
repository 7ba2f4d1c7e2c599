"""address_change.py -- the cluster automatically finds servers whose addresses have changed, and
updates its membership record.

Method: three initial members. A move restarts a server on new ports. The other servers keep their
flags, unless all have moved. After each move, every server must follow one leader, have all
acknowledged writes, and report the current addresses.
"""
import os
import shutil
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from initial_members import (  # noqa: E402
    IDS, check_has_all, clients, folder, members, peers, start, stop, tails, told, write)
from tidelock import (Connection, Server, begin, free_port, refusal, rule, run,  # noqa: E402
                      same, wait_for)

begin(240)


def move(*nodes: int) -> None:
    for node in nodes:
        peers[node] = "127.0.0.1:%d" % free_port()
        clients[node] = "127.0.0.1:%d" % free_port()


def check(*nodes: int) -> None:
    """Checks that they follow one leader, know all addresses, and have all writes."""
    write(*nodes)

    def agree() -> bool:
        all_told = [told(i) for i in nodes]
        return (len({s["leader"] for s in all_told}) == 1 and all_told[0]["leader"] != 0 and
                all(s["members"][i]["peer"] == peers[i] for s in all_told for i in nodes) and
                all(s["members"][i]["client"] == clients[i] for s in all_told for i in nodes))
    wait_for(agree, "all agree on where they are")
    for node in nodes:
        check_has_all(node)


@rule
def a_server_that_moved_alone_is_found() -> None:
    for node in IDS:
        start(node, "--members", members())
    check(*IDS)
    stop(2)
    old = members()
    move(2)
    start(2, "--members", members())
    check(*IDS)
    stop(3)
    move(3)
    start(3, "--members", old, "--peer", peers[3])  # its own entry in --members is outdated
    check(*IDS)


@rule
def the_leader_is_found_when_it_moves() -> None:
    leader = told(1)["leader"]
    stop(leader)
    move(leader)
    start(leader, "--peer", peers[leader])
    check(*IDS)
    other = next(i for i in IDS if i != leader)

    def leads_again() -> bool:
        now = told(other)["leader"]
        if now not in (0, leader):
            with Connection(clients[now]) as c:
                refusal(c, "transfer", node=leader)
        return now == leader
    wait_for(leads_again, "it leads again")
    check(*IDS)


@rule
def one_that_was_away_hears_of_it() -> None:
    stop(1)
    stop(2)
    move(2)
    start(2, "--peer", peers[2])
    check(2, 3)
    stop(3)
    start(1, "--peer", peers[1])  # it knows 2 by its old address only, and 3 is gone
    check(1, 2)
    start(3, "--peer", peers[3])
    check(*IDS)


@rule
def two_that_have_changed_places_are_found() -> None:
    for node in (1, 2):
        stop(node)
    peers[1], peers[2] = peers[2], peers[1]
    for node in (1, 2):
        start(node, "--peer", peers[node])
    check(*IDS)


@rule
def all_that_moved_at_once_find_each_other_by_their_configuration() -> None:
    for node in IDS:
        stop(node, signal.SIGKILL)
    move(*IDS)
    for node in IDS:
        start(node, "--members", members())
    check(*IDS)
    stop(1)
    start(1, "--members", members())
    check(*IDS)


@rule
def a_copy_that_is_started_beside_its_server_is_refused_and_says_so() -> None:
    copy = os.path.join(folder, "copy")
    stop(2)
    shutil.copytree(os.path.join(folder, "data-2"), copy)
    start(2, "--members", members())
    check(*IDS)
    twin = Server("--id", "2", "--client", "127.0.0.1:%d" % free_port(), "--peer",
                  "127.0.0.1:%d" % free_port(), "--data", copy)
    check(*IDS)
    wait_for(lambda: twin.process.poll() is not None, "the copy ends")
    text = twin.text()
    assert "another process is already running as server 2" in text, text
    same(twin.end(), 75, "exit status: it may succeed once the other one has ended")
    check(*IDS)
    stop(2)
    os.rename(os.path.join(folder, "data-2"), os.path.join(folder, "left"))
    shutil.copytree(os.path.join(folder, "left"), os.path.join(folder, "data-2"))
    move(2)
    start(2, "--peer", peers[2])  # moved to another machine, with its data
    check(*IDS)


run(tails)
