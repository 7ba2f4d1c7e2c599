"""minority.py -- one server of three is left: what needs a majority is refused,
`any` reads are answered, nothing hangs, and all goes on when a second server comes back.
"""
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, Cluster, Connection, Refused, Session, adopt, begin, refusal,
                      rule, run, same, wait_for)

begin(70)
cluster = Cluster(3)
session = Session(cluster.addresses, 60000)
session.write("create", "/m", b"before")
session.write("create", "/m/a", b"")


def cli(*args, node=None, timeout_ms=2500):
    """(exit status, what it said)"""
    servers = cluster.nodes[node] if node else cluster.servers
    done = subprocess.run([TIDELOCK, "--servers", servers, "--timeout", "%dms" % timeout_ms,
                           *args], capture_output=True, text=True, timeout=30,
                          stdin=subprocess.DEVNULL)
    return done.returncode, done.stdout + done.stderr


def refused(connection, method, *args, **options):
    same(refusal(connection, method, *args, **options), "no_quorum", method)


def wait_alone(node):
    with cluster.connect(node) as c:
        wait_for(lambda: c.call("status")["role"] != "leader", "it leads nobody")
        wait_for(lambda: refusal(c, "get", "/m") == "no_quorum", "it knows")


def check_alone(node):
    session.drop()
    wait_alone(node)
    with cluster.connect(node) as c:
        for method, *args in (("set", "/m", b"x"), ("create", "/n", b""),
                              ("delete", "/m/a"),
                              ("multi", [["set", "/m", b"x"]]), ("get", "/m"),
                              ("stat", "/m"), ("children", "/m"), ("session.open",),
                              ("session.attach", session.id, session.secret),
                              ("call", "lock.holder", {"path": "/l"}),
                              ("query", "lock.holder", {"path": "/l"}),
                              ("call", "lock.acquire", {"path": "/l"})):
            refused(c, method, *args)
        got = c.call("get", "/m", consistency="any")
        same(got["data"], b"before", "any read")
        same(c.call("children", "/m", consistency="any")["children"], ["a"], "any listing")
        same(c.call("stat", "/m", consistency="any")["stat"]["numChildren"], 1, "any stat")
        same(c.call("query", "lock.holder", {"path": "/l"}, consistency="any")["value"], None,
             "any query")
        zxid = got["zxid"]
        wait_for(lambda: c.call("get", "/m", consistency="any")["age_ms"] > 0, "an age")
        same(c.call("get", "/m", consistency="session", at_least=zxid)["data"], b"before",
             "a session's read of what is here")
        refused(c, "get", "/m", consistency="session", at_least=zxid + 1)
        wait_for(lambda: refusal(c, "get", "/m", consistency="bounded",
                                 max_lag_ms=500) == "stale", "it lags for too long")
        same(c.call("ping"), None, "ping")
        many = [c.send("set", "/m", b"x") for _ in range(1000)]
        for msgid in many:
            try:
                c.answer(msgid)
                raise AssertionError("a write was done without a majority")
            except Refused as e:
                same(e.name, "no_quorum", "answer")


def rejoin(node):
    cluster.restart(node)
    session.addresses = cluster.addresses
    zxid = session.write("set", "/m", b"before")["zxid"]
    for address in cluster.addresses:
        if not cluster.told_at(address):
            continue
        with Connection(address) as c:
            wait_for(lambda c=c: refusal(c, "get", "/m") == "ok", "strong reads")
            assert c.call("get", "/m")["zxid"] >= zxid, "zxid went back"


@rule
def a_leader_without_followers_refuses():
    leader = cluster.leader()
    for node in cluster.nodes:
        if node != leader:
            cluster.kill(node)
    check_alone(leader)


@rule
def the_commands_end_with_status_7_within_their_time():
    failing = (("get", "/m"), ("set", "/m", "x"), ("create", "/n"), ("delete", "/m"),
               ("ls", "/"), ("stat", "/m"), ("call", "lock.holder", '{"path":"/l"}'),
               ("call", "--read", "lock.holder", '{"path":"/l"}'),
               ("config", "get", "/m"), ("config", "versions", "/m"),
               ("lock", "/l", "--", "true"))
    patient = [subprocess.Popen([TIDELOCK, "--servers", cluster.servers, "--timeout", "10m",
                                 *args], stdin=subprocess.DEVNULL) for args in failing]
    for process in patient:
        adopt(process.pid)
    with ThreadPoolExecutor(len(failing)) as pool:
        results = list(pool.map(lambda args: cli(*args), failing))
    same([args for args, process in zip(failing, patient) if process.poll() is not None], [],
         "commands that began earlier, and ended before a longer timeout")
    for process in patient:
        process.kill()
        process.wait()
    for args, (status, text) in zip(failing, results):
        assert status == 7, "%s: status %d, wanted 7: %s" % (args[0], status, text)
        assert "no_quorum" in text, text
    for args in (("get", "/m"), ("ls", "/"), ("stat", "/m"), ("why", "/m"),
                 ("call", "--read", "lock.holder", '{"path":"/l"}')):
        status, text = cli(*args, "--any")
        assert status == 0, "%s --any: %d: %s" % (args[0], status, text)
    status, text = cli("status")
    assert status == 7 and text.count(" down ") == 2 and "the cluster has no leader" in text, text


@rule
def the_log_says_once_that_nobody_leads():
    node = next(n for n in cluster.nodes if cluster.told(n))
    with open(os.path.join(cluster.dir, "node-%d.log" % node)) as log:
        wait_for(lambda: "no server leads" in log.read(), "a line")


@rule
def a_command_with_a_short_time_limit_ends_in_it():
    status, text = cli("set", "/m", "x", timeout_ms=900)  # below the wait for a quorum
    same(status, 7, "exit status (%s)" % text)


@rule
def a_command_goes_on_when_a_server_comes_back_within_its_time():
    dead = next(i for i in sorted(cluster.nodes) if not cluster.told(i))
    waiting = subprocess.Popen([TIDELOCK, "--servers", cluster.servers, "--timeout",
                                "20s", "set", "/m", "after"], stderr=subprocess.PIPE,
                               stdout=subprocess.DEVNULL, text=True)
    time.sleep(0.3)
    early = waiting.poll()
    cluster.restart(dead)
    status = waiting.wait(25)
    text = waiting.stderr.read()
    waiting.stderr.close()
    assert status == 0, "status %d (%s): %s" % (status, early, text)
    session.addresses = [cluster.nodes[dead]]
    same(session.insist("get", "/m")["data"], b"after", "data")


@rule
def all_goes_on_when_the_third_comes_back_too():
    dead = next(i for i in sorted(cluster.nodes) if not cluster.told(i))
    rejoin(dead)
    cluster.wait_equal()


@rule
def a_follower_without_its_leader_and_peer_refuses():
    follower = cluster.follower()
    for node in cluster.nodes:
        if node != follower:
            cluster.kill(node)
    check_alone(follower)
    for node in cluster.nodes:
        if node != follower:
            rejoin(node)
    cluster.wait_equal()


@rule
def a_restarted_server_that_is_alone_answers_any_reads_and_refuses_the_rest():
    alone = cluster.follower()
    for node in cluster.nodes:
        cluster.kill(node)
    cluster.restart(alone)
    check_alone(alone)
    for node in cluster.nodes:
        if node != alone:
            rejoin(node)
    cluster.wait_equal()


run(cluster.log_tails)
