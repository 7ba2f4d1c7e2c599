"""Real server failures. Each rule starts its own servers."""
import os
from typing import List

from commands import Skipped
from context import Context, rule
from servers import SmallDisk
from tidelock import Connection, refusal, same, wait_for


@rule
def everything_continues_when_the_leader_is_killed(s: Context) -> None:
    """Each write is applied once, the lock stays held, and the watch misses nothing. Send writes in
    the order of `seq` on each connection: a write that precedes its predecessor blocks it."""
    cluster = s.enter_context(type(s.cluster)(3))
    s.use(cluster)
    s.connect()
    s.write("two", b"0")
    s.watch("one")
    grant = s.driver.do("lock", s.at("lock"), None)
    leader, waves = cluster.leader(), 6
    versions: List[int] = []
    for wave in range(waves):
        begun = [s.driver.begin("set", s.at(name), b"x", None, s.at("lock"))
                 for _ in range(5) for name in ("one", "two")]
        if wave == 2:
            cluster.kill(leader)
        versions += [s.driver.result(number) for number in begun]
    count = waves * 5
    same(sorted(versions), sorted([*range(1, count + 1)] * 2), "the versions in the results")
    same(s.read("one")["stat"]["version"], count, "the version of the node")
    for connection in s.proxy.connections:
        sent = [r.options["seq"] for r in s.proxy.requests
                if r.connection == connection.number and "seq" in r.options]
        first = list(dict.fromkeys(sent))  # a write is repeated after `busy`
        same(first, sorted(first), "the order of `seq` on connection %d" % connection.number)
    holder = s.holder("lock")
    same(holder and [holder["path"], holder["token"]], grant, "the holder of the lock")
    s.expect_changes("one", [b"x"] * count)


@rule
def a_full_disk_fails_writes_but_not_releases(s: Context) -> None:
    """On a full disk, a write fails with `disk_full` and is abandoned. The session and its grants
    stay alive, reads work, and every kind of release succeeds. `queue.give_back` and
    `registry.leave` need space, so replace them with a guarded `delete` of the grant's node."""
    obstacle = SmallDisk.obstacle()
    if obstacle:
        raise Skipped(obstacle)
    disk = s.enter_context(SmallDisk())
    s.use(disk)
    s.connect()
    s.call("queue.add", "claim", value="item")
    grants = {kind: s.driver.do("acquire", kind, s.at(kind), options)[0] for kind, options in (
        ("lock", {}), ("write", {}), ("semaphore", {"limit": 1}), ("claim", {}),
        ("join", {"id": "a", "data": ""}))}
    grants["term"] = s.driver.do("lead", s.at("term"), "", None)[0]
    disk.fill()
    with Connection(disk.servers) as c:
        wait_for(lambda: refusal(c, "create", "/n", os.urandom(20000), sequential=True)
                 == "disk_full", "the server rejects writes")
    s.driver.fails("disk_full", "create", s.at("result"), os.urandom(20000), {})
    s.driver.do("get", s.path)
    for name, path in grants.items():
        same(s.driver.do("held", s.at(name)), True, "`held` of '%s' on a full disk" % name)
        s.driver.do("release", s.at(name))
        same(s.exists(path), False, "whether the released grant '%s' exists" % name)
    disk.free()
    with Connection(disk.servers) as c:
        wait_for(lambda: refusal(c, "create", "/free", b"") == "ok", "the server accepts writes")
    s.driver.do("create", s.at("result"), b"", {})
