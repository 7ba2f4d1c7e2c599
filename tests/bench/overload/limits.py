"""limits.py -- loads that multiply several quantities, each within its documented limit.

A server may reject any of their requests, and the load then goes on.
"""
import functools
import itertools
import struct
import time
from typing import Callable, Dict, Iterable, List

import zk_client
from greedy import LARGE, LAST, SERVERS, Greedy, Request, packed
from tidelock import Closed, pack

REPEAT_SECONDS = 4  # a repetition that the servers throttle ends after this time


def for_a_while(count: int) -> Iterable[int]:
    until = time.monotonic() + REPEAT_SECONDS
    return itertools.takewhile(lambda _: time.monotonic() < until, range(count))


# --- work that the servers start themselves ---

def container_chains(other_nodes: int) -> Callable[[Greedy], None]:
    """A session expires whose nodes keep chains of 100 containers alive."""
    def load(g: Greedy) -> None:
        tops = ["/greedy/%03d" % i + "x" * 800 for i in range(g.scaled(100))]
        g.multi(["create", top + "/a" * depth, None, {"container": True}]
                for top in tops for depth in range(100))
        g.open_session(2000)
        g.create([top + "/a" * 100 for top in tops] +
                 ["/greedy/z%d" % i for i in range(other_nodes)], ephemeral=True)
        g.client.close()
        g.wait_gone(tops[-1], 30)
    return load


def idle_directory(g: Greedy) -> None:
    """A trigger writes 1.4 MB while 1.5 MB of attached paths are cleaned up, a minute later."""
    g.ask("call", "greedy_load.create", {"kind": "transient", "paths": ["/greedy/fuse/1400"]})
    paths = ["/greedy/fuse/log"]
    paths += ["/greedy/fuse/log/" + "x" * 975 + str(i) for i in range(g.scaled(1550))]
    for first in range(0, len(paths), 50):
        g.ask("call", "greedy_load.create", {"kind": "attached", "paths": paths[first:first + 50]})
    g.wait_gone("/greedy/fuse/1400", 90)


def ttl_chain(g: Greedy) -> None:
    """A trigger writes 1.4 MB while a node's TTL ends a chain of containers."""
    top = "/greedy/" + "x" * 10
    g.multi(["create", top + "/a" * depth, None, {"container": True}]
            for depth in range(g.scaled(500)))
    g.create([top + "/a" * g.scaled(500), "/greedy/fuse/1400"], ttl_ms=1000)
    g.wait_gone(top, 30)


def resent_calls(g: Greedy) -> None:
    """A session closes with waiting calls that were sent 17 times, and a trigger that writes."""
    g.create(["/greedy/fuse/900"] + ["/greedy/z%d" % i + "x" * 990 for i in range(750)],
             ephemeral=True)
    calls = packed([("call", "greedy_load.wait", {"n": 0, "paths": 1}, g.numbered())
                    for _ in range(g.scaled(4000))])
    for attempt in range(18):
        g.client.close()
        g.client = g.connect(attempt % len(SERVERS))
        g.ask("session.attach", g.session["id"], g.session["secret"])
        if attempt < 17:
            g.client.send_raw(calls)
            g.ask("touch", "/greedy")  # it is answered after the leader has seen the calls
    g.ask("session.close", g.session["id"])


# --- watches ---

def watch_fan_out(g: Greedy) -> None:
    paths = ["/greedy/many/%d" % i for i in range(1000)]
    g.create(paths)
    for server in SERVERS:
        g.watch(server, g.scaled(250000), "/greedy/many", {"recursive": True})
    g.multi(["set", path, b"x"] for path in paths)


def value_watches(g: Greedy) -> None:
    for server in SERVERS:
        g.watch(server, g.scaled(100000), "/greedy/one",
                {"data": True, "value": True}, {"data": True, "value": False})
    g.ask("set", "/greedy/one", LARGE)


def unread_snapshots(g: Greedy) -> None:
    g.multi(["create", "/greedy/many/%d" % i, bytes(10000), {"parents": True}] for i in range(200))
    batch = packed([("watch", "/greedy/many", i + 1, {"recursive": True, "snapshot": True})
                    for i in range(g.scaled(4000))])
    for _ in range(60):
        client = g.connect(g.leader)
        client.socket.settimeout(0.05)
        try:
            client.send_raw(batch)
        except Closed:
            g.fail("the server stopped reading")
    time.sleep(2)


# --- recipes ---

def waiting_paths(g: Greedy) -> None:
    """Each call waits for 1,000 long paths, and then the user lists the calls."""
    for n in for_a_while(g.scaled(16384)):
        if n % 4096 == 0:
            g.open_session(600000)
        g.client.send("call", "greedy_load.wait", {"n": n, "paths": 1000}, **g.numbered())
        if n % 16 == 15:
            g.ask("touch", "/greedy")
    g.ask("recipe.waiting")


def pipelined_locks(g: Greedy) -> None:
    """Thousands of calls are ready at once, and each takes longer than its fuel says."""
    locks = {"paths": ["/greedy/locks/%d" % i for i in range(64)]}
    calls: List[Request] = []
    for n in range(g.scaled(12000)):
        if n % 4000 == 0:
            g.open_session(600000)
        calls.append(("call", "lock.acquire_all", locks, g.numbered()))
    g.client.send_raw(packed(calls + [("touch", "/greedy")]))
    g.outcome("touch", functools.partial(g.client.answer, LAST))


def recipe_compile(g: Greedy) -> None:
    for body in ("return a" + " or a" * g.scaled(208000),
                 "if a then" + " elseif a then" * g.scaled(74000) + " end"):
        source = "local m = {}\nfunction m.any(tx, a) %s end\nreturn m\n" % body
        if g.ask("create", "/tidelock/recipes/greedy_%d" % len(body), source):
            for server in SERVERS:
                g.ask("query", "greedy_%d.any" % len(body), 1, on=g.connect(server))


def deploy_comparing(g: Greedy, name: str, kilobytes: int, times: int) -> None:
    """Lua compares strings slowly if they consist of zero bytes, and fuel does not see it."""
    g.ask("create", "/greedy/" + name, b"")
    g.ask("create", "/tidelock/recipes/greedy_" + name, """
        local m, s = {}, ("\\0"):rep(1000):rep(%d)
        function m.run() for i = 1, %d do if s < s then return end end end
        m.on = { { path = "/greedy/%s", react = "_run" } }
        m._run = m.run
        return m""" % (kilobytes, times, name))


def slow_calls(g: Greedy) -> None:
    """Bursts of calls that use almost no fuel, with and without exceeding their CPU time."""
    for kilobytes, times in (16, 100), (16, 100000), (1000, 100000):
        name = "slow%d_%d" % (kilobytes, times)
        deploy_comparing(g, name, kilobytes, times)
        for _ in range(g.scaled(8)):
            g.client.send("call", "greedy_%s.run" % name, None)
        g.ask("call", "greedy_%s.run" % name, None)


def slow_triggers(g: Greedy) -> None:
    """Each operation of a multi fires a trigger that takes about 10 ms and almost no fuel."""
    deploy_comparing(g, "slow", 16, 100)
    g.multi(["set", "/greedy/slow", b""] for _ in range(g.scaled(1024)))


def slow_queries(g: Greedy) -> None:
    deploy_comparing(g, "slow", 16, 300)
    for _ in for_a_while(g.scaled(50)):
        g.ask("query", "greedy_slow.run", None)


def endless_migration(g: Greedy) -> None:
    g.ask("create", "/tidelock/recipes/greedy_endless", "return { f = function() end }")
    g.ask("set", "/tidelock/recipes/greedy_endless", """
        local m = { on = { { version = 2, migrate = "_step" } } }
        function m._step(tx, event) while tx:fuel() > 100000 do end return (event.at or 0) + 1 end
        return m""")
    time.sleep(REPEAT_SECONDS / 2 * g.scale)


def mirror_under_load(g: Greedy) -> None:
    """Twelve connections run long calls, and a thirteenth writes what the user mirrors."""
    g.cluster.cli("mirror", "enable", "/greedy/one", "--lease", "1s", check=True)
    mirror = g.connect(g.leader)
    g.ask("watch", "/greedy/one", 1, recursive=True, on=mirror)
    for _ in range(12):
        g.connect(g.leader).send_raw(packed([("call", "greedy_load.sum", 400000)] * g.scaled(400)))
    g.ask("mirror.lease", 1, on=mirror)
    writer = g.connect(g.leader)
    writer.send("set", "/greedy/one", b"1")
    while not any(note[0] == "events" for note in mirror.notes):
        while mirror.notes:
            kind, params = mirror.notes.pop()
            if kind == "recall":
                mirror.send("mirror.release", *params)
                g.count()
        time.sleep(0.02)
        mirror.call("mirror.lease", 1)


# --- nodes ---

def large_parent(g: Greedy) -> None:
    g.create("/greedy/one/%d" % i for i in range(g.scaled(9999)))
    g.ask("set", "/greedy/one", LARGE)
    g.ask("delete_tree", "/greedy/one")


def large_parent_multi(g: Greedy) -> None:
    g.ask("set", "/greedy/one", LARGE)
    g.create("/greedy/one/%d" % i for i in range(g.scaled(4096)))


def large_parent_session(g: Greedy) -> None:
    g.create(("/greedy/one/%d" % i for i in range(g.scaled(9999))), ephemeral=True)
    g.ask("set", "/greedy/one", LARGE)
    g.ask("session.close", g.session["id"])


def touch_large_nodes(g: Greedy) -> None:
    paths = ["/greedy/n%d" % i for i in for_a_while(g.scaled(1024))
             if g.ask("create", "/greedy/n%d" % i, LARGE)]
    g.multi(["touch", path] for path in paths)


def deleted_neighbors(g: Greedy) -> None:
    """Each server lists a directory whose children were rewritten in many flushes, and deleted."""
    g.create(["/greedy/d/z"])
    for op in ["create"] + ["set"] * 16 + ["delete"]:
        for first in range(0, g.scaled(70000), 1000):
            g.ask("call", "greedy_load.change", {"op": op, "first": first})
    for server in SERVERS:
        g.ask("children", "/greedy/d", on=g.connect(server))


def nested_quotas(g: Greedy) -> None:
    deep = "/greedy" + "/a" * 500
    g.create([deep])
    for depth in range(g.scaled(500)):
        g.ask("quota.set", "/greedy" + "/a" * (depth + 1), nodes=1000000)
    g.multi(["create", "%s/%d" % (deep, i), None] for i in range(1024))


def repeated_acks(g: Greedy) -> None:
    count = g.scaled(8192)
    for first in range(0, count + 1, 1024):
        touches: List[Request] = [("touch", "/greedy", g.numbered())
                                  for _ in range(first, min(count + 1, first + 1024))]
        g.exchange(g.client, packed(touches), len(touches))
    g.ask("session.ack", g.session["id"], count + 1, list(range(1, count + 1)))
    acks: List[Request] = [("session.ack", g.session["id"], 1, [1])] * 4000
    g.exchange(g.client, packed(acks), len(acks))


def many_values(g: Greedy) -> None:
    """Fifty connections complete a message of a million values at the same time."""
    message = packed([("get", [1] * g.scaled(1000000))])
    clients = [g.connect(g.leader) for _ in range(50)]
    for part in message[:-1], message[-1:]:
        for client in clients:
            client.send_raw(part)
    for client in clients:
        g.outcome("get", functools.partial(client.answer, LAST))


def many_pings(g: Greedy) -> None:
    """Thousands of connections are readable at once, and then all have a response."""
    clients = [g.connect(g.leader) for _ in range(g.scaled(4900))]
    pings = pack([0, LAST, "ping", []]) * 20
    until = time.monotonic() + REPEAT_SECONDS
    while time.monotonic() < until:
        for client in clients:
            client.send_raw(pings)
        g.count(20 * len(clients))


def backward_seek(g: Greedy) -> None:
    """Each flush has several files that end with a large node, and a search lands on all."""
    g.create(["/greedy/z/last"] + ["/greedy/a/%d" % i for i in range(500)])
    large = ["/greedy/d/%d-large/node" % i for i in range(7)]
    for path in large:
        g.ask("create", path, LARGE, parents=True)
    for n in range(g.scaled(80)):
        g.multi([["touch", path] for path in large] +
                [["copy", "/greedy/a", "/greedy/d/%d-new%d" % (i, n)] for i in range(7)])
        time.sleep(0.1)
        g.ask("query", "greedy_load.last", "/greedy/z")


def zookeeper_acl(g: Greedy) -> None:
    """A client without an account has 100 logins, and an ACL that repeats the scheme `auth`."""
    auth = zk_client.text(b"auth") + zk_client.text(b"")
    entries = [struct.pack(">i", bits) + auth for bits in [1, 2] + [4] * g.scaled(65000)]
    create = zk_client.text(b"/node") + zk_client.text(b"") + struct.pack(">i", len(entries))
    for address in g.cluster.zookeeper:
        client = zk_client.Client([address], 40000, g.cluster.tls)
        client.sock.settimeout(90)
        for i in range(100):
            client.send(struct.pack(">iii", -4, zk_client.AUTH, 0) + zk_client.text(b"digest") +
                        zk_client.text(b"u%d:secret" % i))
            client.frame()
        client.do(zk_client.CREATE, create + b"".join(entries) + bytes(4))
        g.count()


LOADS: Dict[str, Callable[[Greedy], None]] = {
    "session-end": container_chains(1000),
    "session-end-at-once": container_chains(0),
    **{load.__name__.replace("_", "-"): load for load in (
        idle_directory, ttl_chain, resent_calls, watch_fan_out, value_watches, unread_snapshots,
        waiting_paths, recipe_compile, slow_calls, slow_triggers, slow_queries, endless_migration,
        mirror_under_load, large_parent, large_parent_multi, large_parent_session,
        touch_large_nodes, deleted_neighbors, nested_quotas, repeated_acks, many_values,
        many_pings, pipelined_locks, backward_seek, zookeeper_acl)},
}
