"""number_waits.py -- a call that waits for a number learns nothing secret, and misses no write."""
import os
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import zk_client  # noqa: E402
from secured import Secured  # noqa: E402
from tidelock import begin, refusal, rule, run, same, wait_for  # noqa: E402

ZK_SET_ACL = 7
SOURCE = "return { wait = function(tx, path) return tx:wait { number = path, at_least = 5 } end }"

begin(60)
cluster = Secured(1)


@rule
def an_explained_write_leaves_the_calls_that_it_would_wake_waiting():
    with cluster.root() as c:
        c.call("call", "counter.add", {"path": "/n"})
        session = c.call("session.open")["id"]
        call = c.send("call", "counter.wait", {"path": "/n", "at_least": 2}, session=session, seq=1)
        wait_for(lambda: c.call("recipe.waiting")["calls"], "the call waits")
        c.call("query", "counter.add", {"path": "/n"}, explain=True)
        c.call("set", "/n", b"3")
        same(c.answer(call)["value"], {"value": 3})


@rule
def a_call_waits_only_for_a_number_that_it_may_read():
    cluster.add_user("web", "read,create /app")
    cluster.cli("user", "allow", "anybody", "read,admin", "/app/private", check=True)
    with cluster.root() as root:
        root.call("create", "/tidelock/recipes/probe", SOURCE, parents=True)
        for path in "/app/open", "/app/private", "/other":
            root.call("create", path, b"1", parents=True)
    zk = zk_client.Client([cluster.zookeeper[0]], tls=cluster.tls)
    acl = struct.pack(">ii", 1, 31) + zk_client.text(b"ip") + zk_client.text(b"127.0.0.9")
    same(zk.do(ZK_SET_ACL, zk_client.text(b"/app/private") + acl + struct.pack(">i", -1))[0], 0)
    zk.drop()
    with cluster.connect("web") as c:
        session = c.call("session.open")["id"]
        same([refusal(c, "call", "probe.wait", path, session=session, seq=seq, timeout_ms=20)
              for seq, path in enumerate(("/app/open", "/app/private", "/other"), 1)],
             ["timeout", "not_permitted", "not_permitted"])


run(cluster.log_tails)
