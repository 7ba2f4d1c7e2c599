"""bootstrap.py -- with `bootstrap = auto`, a server's flags never change. With no data it
bootstraps the cluster, joins the existing cluster, or waits for it.

Method: three initial members. Their directories are deleted while they are down, and they restart
with the same flags. No server may exit, and there is never a second cluster.
"""
import os
import shutil
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import initial_members  # noqa: E402
from initial_members import (  # noqa: E402
    IDS, check_has_all, clients, data_of, folder, members, peers, servers, tails, told, write)
from tidelock import Connection, begin, free_port, refusal, rule, run, same, wait_for  # noqa: E402

begin(80)


def start(node: int, named: str = "") -> None:
    initial_members.start(node, "--members", named or members(), "--bootstrap", "auto")


def text_of(path: str) -> str:
    """Returns a file's text, or "" if it does not exist."""
    try:
        with open(path, errors="replace") as file:
            return file.read()
    except FileNotFoundError:
        return ""


def lose(node: int) -> None:
    servers.pop(node).end(signal.SIGKILL)
    shutil.rmtree(data_of(node))


def check_whole() -> None:
    """All three vote in one cluster, which has everything that was acknowledged."""
    def whole() -> bool:
        all_told = [told(i) for i in IDS]
        return (all(s["leader"] != 0 for s in all_told) and
                len({s["cluster_id"] for s in all_told}) == 1 and
                all([m["kind"] for m in s["members"].values()] == ["voter"] * 3 for s in all_told))
    wait_for(whole, "all three vote", 30)
    write(*IDS)
    for node in IDS:
        check_has_all(node)
        assert servers[node].process.poll() is None, "server %d has ended" % node


@rule
def empty_directories_found_one_cluster_also_when_one_is_lost_meanwhile() -> None:
    start(1)
    start(2)
    wait_for(lambda: "2=" in text_of(os.path.join(data_of(1), "identity")).split("peers = ")[-1],
             "1 has met 2")
    lose(2)
    start(2)
    start(3)
    check_whole()


@rule
def a_lost_volume_is_filled_by_the_others() -> None:
    lose(2)
    write(1, 3)
    start(2)
    check_whole()
    servers.pop(2).end()
    start(2)
    check_whole()


@rule
def it_waits_while_the_cluster_has_no_majority() -> None:
    servers.pop(1).end()
    lose(3)
    start(3)
    wait_for(lambda: "cannot join yet" in text_of(os.path.join(folder, "log-3")), "it waits")
    with Connection(clients[2]) as c:
        same(refusal(c, "create", "/never", b""), "no_quorum", "a write")
    start(1)
    check_whole()


@rule
def a_server_that_lost_its_volume_and_moved_takes_its_own_place() -> None:
    lose(1)
    peers[1] = "127.0.0.1:%d" % free_port()
    start(1)
    check_whole()
    same(sorted(told(1)["members"]), list(IDS), "the ids")


@rule
def a_server_whose_flags_know_only_old_addresses_is_found_by_the_others() -> None:
    old = members()
    for node in (1, 3):
        servers.pop(node).end()
        peers[node] = "127.0.0.1:%d" % free_port()
        start(node)
        check_whole()
    lose(2)
    start(2, old)
    check_whole()


run(tails)
