"""mirror_leases.py -- linearizable mirrors on real servers: every cause of a change recalls the
leases first, and a Lua client never reads a stale value when it or a server is paused or killed.
"""
import os
import signal
import subprocess
import sys
import time
from typing import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from lease_holder import WATCH, LeaseHolder  # noqa: E402
from lua_process import Lua  # noqa: E402
from tidelock import (PATIENT, TIDELOCK, Cluster, Session, begin, refusal, rule, run,  # noqa: E402
                      same, wait_for)

RECIPE = """
local m = { on = { { path = '/source', react = '_copy' }, MIGRATION } }
function m.write(tx) tx:set('/m/value', 'call') end
function m.later(tx) tx:later(1, '_timer') end
function m._timer(tx) tx:set('/m/value', 'timer') end
function m._copy(tx) tx:set('/m/value', 'trigger') end
function m._migrate(tx) tx:set('/m/value', 'migration') end
return m
"""

begin(110)
cluster = Cluster(3, *PATIENT)
admin = Session(cluster.addresses, timeout_ms=60000)


def cli(*words: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run([TIDELOCK, "--servers", cluster.servers, *words], capture_output=True,
                          text=True, timeout=60, stdin=subprocess.DEVNULL, check=False)


@rule
def an_administrator_enables_lists_and_disables_subtrees() -> None:
    for words in (["/m", "--lease", "300ms"], ["/m", "--lease", "1s"],
                  ["/a%2F/b", "--lease", "700ms"], ["/a%2F/b"], ["/new"]):
        done = cli("mirror", "enable", *words)
        same((done.returncode, done.stderr), (0, ""))
    done = cli("set", "/tidelock/mirrors/%2Fm", "junk")
    assert done.returncode != 0 and "tidelock mirror enable" in done.stderr, done.stderr
    same(cli("mirror", "list").stdout,
         "/a%2F/b  lease 700 ms\n/m  lease 1000 ms\n/new  lease 1000 ms\n")
    same(cli("mirror", "disable", "/new").returncode, 0)
    same(cli("mirror", "disable", "/a%2F/b").returncode, 0)
    done = cli("mirror", "disable", "/a%2F/b")
    same(done.returncode, 4)
    assert "are not enabled" in done.stderr and "not exist" not in done.stderr, done.stderr
    with cluster.connect(1) as c:
        same(c.call("mirror.list")["subtrees"], [{"path": "/m", "lease_ms": 1000}])
        for path in ("/", "/tidelock/x", "/zookeeper", "m", "/" + "x" * 1010):
            same(refusal(c, "mirror.enable", path), "bad_path", path)
        for lease_ms in (99, 10001):
            same(refusal(c, "mirror.enable", "/m", lease_ms=lease_ms), "bad_option")


@rule
def a_lease_needs_a_recursive_watch_in_an_enabled_subtree() -> None:
    with cluster.connect(2) as c:
        same(refusal(c, "mirror.lease", 1), "lagged")
        c.call("watch", "/m", 1)
        same(refusal(c, "mirror.lease", 1), "bad_params")
        c.call("watch", "/other", 2, recursive=True)
        same(refusal(c, "mirror.lease", 2), "config")
        same(c.call("mirror.release", 7, 7), None)


def expect_recall(holder: LeaseHolder, what: str, cause: Callable[[], object]) -> bool:
    """True if the change followed the acknowledgement before the lease would have expired."""
    holder.lease()
    cause()
    method, params = holder.next_change()
    if method == "events":
        assert not holder.is_valid(), what + " changed the subtree under a lease"
        return False
    admin.write("set", "/elsewhere", b"")
    holder.connection.call("stat", "/")  # any event of the change would precede this response
    changed = any(note[0] == "events" for note in holder.connection.notes)
    assert not (changed and holder.is_valid()), what + " did not wait for the acknowledgement"
    holder.release(params)
    same(holder.next_change()[0], "events", what)
    return holder.is_valid()


@rule
def every_cause_of_a_change_recalls_first() -> None:
    for path in ("/m", "/m/value", "/source", "/elsewhere"):
        admin.write("create", path, b"")
    admin.write("create", "/tidelock/recipes/m", RECIPE.replace("MIGRATION", ""), parents=True)
    migrating = RECIPE.replace("MIGRATION", "{ version = 2, migrate = '_migrate' }")
    owner = Session(cluster.addresses, timeout_ms=60000)
    owner.write("create", "/m/ephemeral", b"", ephemeral=True)
    holder = LeaseHolder(cluster.nodes[cluster.follower()], "/m")
    with cluster.connect(cluster.leader(), timeout=30) as writer:
        causes = {
            "a write": lambda: writer.send("set", "/m/value", b"1"),
            "a multi": lambda: writer.send("multi", [["set", "/m/value", b"3"]]),
            "a call": lambda: writer.send("call", "m.write", None),
            "a trigger": lambda: writer.send("set", "/source", b""),
            "a timer": lambda: writer.send("call", "m.later", None),
            "a migration": lambda: writer.send("set", "/tidelock/recipes/m", migrating),
            "a session's end": lambda: writer.send("session.end", owner.id),
            "a recursive delete": lambda: writer.send("delete_tree", "/m"),
        }
        in_time = [expect_recall(holder, what, cause) for what, cause in causes.items()]
    assert any(in_time), "every write waited until the lease expired"
    holder.connection.call("unwatch", WATCH)
    holder.connection.close()


def log_has(node: int, *parts: str) -> bool:
    with open(os.path.join(cluster.dir, "node-%d.log" % node), errors="replace") as log:
        return any(all(part in line for part in parts) for line in log)


@rule
def the_logs_name_a_client_that_delays_a_write() -> None:
    node = cluster.follower()
    admin.write("mirror.enable", '/q"', lease_ms=300)
    with cluster.connect(node) as c:
        c.call("mirror.list")  # a strong read, after which this server knows the subtree
    holder = LeaseHolder(cluster.nodes[node], '/q"')
    holder.connection.call("client.name", 'silent"')
    admin.write("create", '/q"', b"")

    def is_logged() -> bool:
        """On a slow machine, the lease can expire before the write arrives."""
        holder.connection.call("unwatch", WATCH)
        holder.connection.call("watch", '/q"', WATCH, recursive=True)
        holder.lease()
        admin.write("set", '/q"', b"")
        time.sleep(0.3)  # the lease expires later at the follower, and `unwatch` would release it
        return log_has(node, "level=warn", "did not acknowledge the recall",
                       r'subtree="/q\"" client="silent\"" address="', " user=") and any(
            log_has(leader, "waited for a mirror lease", r'subtree="/q\""', "servers=%d" % node)
            for leader in cluster.nodes)
    wait_for(is_logged, "the client's server and the leader log the delay", 40)
    holder.connection.close()
    admin.write("mirror.disable", '/q"')


class Reader:
    """A Lua process with a linearizable mirror. It connects to `node` first."""

    def __init__(self, node: int) -> None:
        self.lua = Lua(cluster.nodes[node])
        self.lua.do("client = assert(tidelock.connect { timeout_ms = 30000 })"
                    " mirror = assert(client:mirror('/m', { linearizable = true }))")

    def read(self) -> str:
        return self.lua.do("return (assert(mirror:get('/m')))")

    def await_lease(self) -> None:
        def reads_from_memory() -> bool:
            before = self.lua.do("return mirror:stats().local_reads")
            self.read()
            return self.lua.do("return mirror:stats().local_reads") != before
        wait_for(reads_from_memory, "the mirror reads from memory", 40)

    def expect_after_pause(self, value: str, meanwhile: Callable[[], object]) -> None:
        """The read is already in the pipe when the process resumes, so it races the recall."""
        self.await_lease()
        self.lua.process.send_signal(signal.SIGSTOP)
        meanwhile()
        admin.write("set", "/m", value)
        self.lua.begin("return (assert(mirror:get('/m')))")
        self.lua.process.send_signal(signal.SIGCONT)
        same(self.lua.answer(), value)


@rule
def a_mirror_sees_each_acknowledged_write() -> None:
    admin.write("create", "/m", "0")
    reader = Reader(cluster.follower())
    for value in "123":
        reader.await_lease()
        admin.write("set", "/m", value)
        same(reader.read(), value)
    reader.expect_after_pause("paused", lambda: None)
    reader.lua.kill()


@rule
def a_paused_client_reads_nothing_stale_after_its_server_is_killed() -> None:
    node = cluster.follower()
    reader = Reader(node)
    reader.expect_after_pause("restarted", lambda: (cluster.kill(node), cluster.restart(node)))
    reader.lua.kill()


@rule
def a_paused_client_reads_nothing_stale_after_the_leader_is_killed() -> None:
    leader = cluster.leader()
    reader = Reader(leader)
    reader.expect_after_pause("elected", lambda: cluster.kill(leader))
    reader.await_lease()
    admin.write("mirror.disable", "/m")
    admin.write("set", "/m", "disabled")
    same(reader.read(), "disabled")
    wait_for(lambda: reader.read() and reader.lua.do("return mirror:stats().problem") == "config",
             "the mirror reports that its subtree is not enabled")
    reader.lua.kill()


run(cluster.log_tails)
