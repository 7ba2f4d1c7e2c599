"""handover.py -- three real servers under constant writes; the leadership moves and servers
are told to stop (SIGTERM), one after the other.

Method: writers of two kinds. Those of this file have a session and a node each, set it to
1, 2, 3, ... and go to the next server when one is stopping, under the same seq; `tidelock
bench` does the same with the C client and many writes on their way. A number that is
missing, doubled or refused is a broken promise. How long a write waited is told, not judged.
"""
import json
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (PATIENT, TIDELOCK, Cluster, Refused, Session, adopt, begin, is_alive, refusal,
                      rule, run, same, wait_for)
from writers import Writer, get_on, stop_all

WRITERS, STEPS, ROUNDS = 4, 20, 2

begin(240)
cluster = Cluster(3, *PATIENT)


with Session(cluster.addresses).connection as setup:
    setup.call("create", "/w", None)
writers = [Writer("/w/%d" % i, cluster.addresses, i) for i in range(WRITERS)]


def forget_stall():
    for w in writers:
        w.longest = 0.0


def tell_stall(what):
    """The longest that a write waited since the last time."""
    longest = max(w.longest for w in writers) * 1000
    forget_stall()
    print("# %s: the longest write took %.0f ms" % (what, longest), flush=True)


def stop(node):
    """Ends when the process has ended."""
    pid = cluster.pid(node)
    os.kill(pid, signal.SIGTERM)
    wait_for(lambda: not is_alive(pid), "server %d stops" % node)


def start(node):
    """Ends when the server follows, and has caught up."""
    cluster.restart(node)

    def follows():
        told = cluster.told(node)
        return told and told["leader"] not in (0, node)
    wait_for(follows, "server %d follows" % node)


def stop_one_after_another(what):
    for node in [cluster.leader()] + sorted(cluster.nodes):
        led = cluster.leader() == node
        get_on(writers, STEPS)
        stop(node)
        get_on(writers, STEPS)
        tell_stall("server %d, which %s, %s" % (node, "led" if led else "followed", what))
        start(node)
        get_on(writers, STEPS)
    tell_stall("the last start")


def transfer(*flags):
    return subprocess.run([TIDELOCK, "transfer", "--servers", cluster.servers, *flags],
                          capture_output=True, text=True, timeout=20)


@rule
def a_transfer_under_writes_fails_none():
    for _ in range(3):
        get_on(writers, STEPS)
        before = cluster.leader()
        done = transfer("-o", "json")
        same(done.returncode, 0, "exit status of transfer: " + done.stderr)
        after = json.loads(done.stdout)["leader"]
        assert after != before, "server %d leads still" % before
        get_on(writers, STEPS)
        tell_stall("a transfer from %d to %d" % (before, after))


@rule
def a_named_server_gets_the_leadership():
    for node in sorted(cluster.nodes):
        done = transfer("--node", str(node))
        same(done.returncode, 0, "exit status of transfer: " + done.stderr)
        same(cluster.leader(), node, "the leader")


@rule
def a_dead_session_ends_and_a_live_one_lasts_though_no_reign_is_as_long_as_their_timeout():
    dead, live = Session(cluster.addresses, 3000), Session(cluster.addresses, 3000)
    dead.write("create", "/dead", b"", ephemeral=True)
    live.write("create", "/live", b"", ephemeral=True)

    def is_gone_after_a_transfer():
        transfer()
        live.write("set", "/live", b"")
        with cluster.connect(cluster.leader()) as c:
            return "dead" not in c.call("children", "/")["children"]
    wait_for(is_gone_after_a_transfer, "the node of the dead session goes", 30)
    forget_stall()


@rule
def only_the_leader_hands_over_and_only_to_another_server():
    leader, follower = cluster.leader(), cluster.follower()
    with cluster.connect(follower) as c:
        try:
            c.call("transfer")
            raise AssertionError("a follower handed over")
        except Refused as e:
            same(e.name, "not_leader")
            assert "not the leader; the leader is server %d" % leader in e.message, e
    with cluster.connect(leader) as c:
        same(c.call("transfer", node=leader), {"leader": leader})
        for node in (0, 9, 1 << 40):
            same(refusal(c, "transfer", node=node), "bad_params", "node %d" % node)
    assert "bad_params" in transfer("--node", "9").stderr
    same(transfer("--node", "x").returncode, 2, "exit status for no number")


@rule
def the_command_tries_again_if_the_successor_was_slow():
    leader, follower = cluster.leader(), cluster.follower()
    with cluster.connect(leader) as c:
        cluster.dev("pause", "--node", str(follower))
        try:
            command = subprocess.Popen([TIDELOCK, "transfer", "--servers", cluster.nodes[leader],
                                        "--node", str(follower), "--timeout", "30s"],
                                       stdout=subprocess.PIPE, text=True)
            wait_for(lambda: refusal(c, "transfer", node=9) == "busy", "the first attempt begins")
            wait_for(lambda: refusal(c, "transfer", node=9) != "busy", "the leader gives up")
        finally:
            cluster.dev("resume", "--node", str(follower))
    same(command.communicate(timeout=40)[0], "server %d leads\n" % follower)
    get_on(writers, STEPS)
    forget_stall()


@rule
def a_hand_over_to_a_server_that_hangs_is_given_up():
    leader, follower = cluster.leader(), cluster.follower()
    cluster.dev("pause", "--node", str(follower))
    try:
        done = transfer("--node", str(follower))
        same(done.returncode, 1, "exit status of transfer")
        assert "timeout" in done.stderr, done.stderr
        get_on(writers, STEPS)
        same(cluster.leader(), leader, "the leader")
    finally:
        cluster.dev("resume", "--node", str(follower))
    get_on(writers, STEPS)
    forget_stall()  # who was connected to the server that hung waited for it


@rule
def servers_stopped_one_after_another_fail_no_write():
    for _ in range(ROUNDS):
        stop_one_after_another("stops")


@rule
def the_c_client_fails_no_write_either():
    bench = subprocess.Popen([TIDELOCK, "bench", "--servers", cluster.servers, "--op",
                              "set", "--clients", "4", "--depth", "8", "--spread",
                              "--seconds", "8", "--warmup", "1s", "-o", "json"],
                             stdout=subprocess.PIPE, text=True, stdin=subprocess.DEVNULL)
    adopt(bench.pid)
    stop_one_after_another("stops under a bench too")
    told = json.loads(bench.communicate(timeout=40)[0])
    print("# bench: %.0f writes a second, the longest took %.0f ms" %
          (told["ops_per_s"], told["max_us"] / 1000))
    same(told["errors"], 0, "errors of bench")


@rule
def every_acknowledged_write_is_there_exactly_once():
    stop_all(writers)
    cluster.wait_equal()
    print("# %d writes, sessions moved %d times" %
          (sum(w.done for w in writers), sum(w.session.moves for w in writers)))
    for node in cluster.nodes:
        with cluster.connect(node) as c:
            for w in writers:
                got = c.call("get", w.path)
                same(int(got["data"]), w.done, w.path)
                same(got["stat"]["version"], w.done, "version of " + w.path)


run(cluster.log_tails)
