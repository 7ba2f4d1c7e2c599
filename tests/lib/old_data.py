"""old_data.py -- what the writer and the readers of tests/upgrade/data share."""
import base64
import hashlib
import os
import re
import struct
import subprocess
import tarfile

import msgpack

import zk_client as zk
from mixed import Mixed
from tidelock import Connection, Session, adopt, make_folder, same, wait_for

DATA = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../upgrade/data")
ZOOKEEPER = ("--zookeeper", "127.0.0.1:0")
ANNS = (struct.pack(">ii", 1, 31) + zk.text(b"digest")
        + zk.text(b"ann:" + base64.b64encode(hashlib.sha1(b"ann:secret").digest())))
STAT = ("czxid", "mzxid", "ctime", "mtime", "version", "ephemeralOwner")
HOLD = """
local c = assert(require("tidelock").connect { session = 600000, session_file = arg[1] })
print(assert(c:lock("/locks/job")).token) io.stdout:flush()
io.read "a"
"""


def fill(addresses):
    """Stores one item of each kind, and returns the session, which stays open."""
    s = Session(addresses, 600000)
    s.write("create", "/a", b"one")
    s.write("create", "/a/null", None)
    s.write("create", "/a/seq-", b"x", sequential=True)
    s.write("create", "/a/own", b"mine", ephemeral=True)
    s.write("create", "/ttl", b"t", ttl_ms=3600000)
    s.write("create", "/box", None, container=True)
    s.write("create", "/box/in", b"i")
    s.write("quota.set", "/a", nodes=1000, bytes=1 << 20)
    s.write("copy", "/a", "/b")
    s.write("set", "/a", b"two")
    recipe = b"return { add = function(tx, a) return tx:count('/count') end }"
    s.write("create", "/tidelock/recipes/mine", recipe, parents=True)
    s.write("call", "lock.acquire", {"path": "/held"})
    s.write("call", "semaphore.acquire", {"path": "/semaphore", "limit": 3})
    s.write("call", "rwlock.read", {"path": "/rwlock"})
    s.write("call", "queue.add", {"path": "/q", "value": "v"})
    s.write("call", "counter.add", {"path": "/c", "by": 5})
    s.write("call", "config.put", {"path": "/conf", "data": "v1"})
    s.write("create", "/large", bytes(range(256)) * 20)
    s.write("multi", [["create", "/large/%d" % i, None] for i in range(3)])
    return s


def check_old_entries_work(session):
    """The session, the recipe, the queue and the lock from fill() are usable."""
    session.write("set", "/a/own", b"still mine")
    session.write("call", "mine.add", {})
    other = Session(session.addresses)
    same(other.write("call", "queue.claim", {"path": "/q", "lease": 9000})["value"]["value"], "v")
    attempt = {"path": "/held", "try": True}
    same(other.write("call", "lock.acquire", attempt)["value"], None, "a held lock")
    session.insist("session.close", session.id)
    assert other.write("call", "lock.acquire", {"path": "/held"})["value"]["token"] > 0


def contents(address):
    """The quotas, and all nodes but the root and the records of ACLs, in fields of all releases."""
    nodes, after = {}, {}
    with Connection(address, 30) as c:
        while True:
            page = c.call("tree", "/", data=True, limit=1000, **after)
            for node in page["nodes"]:
                if node["path"] != "/" and not node["path"].startswith("/zookeeper"):
                    nodes[node["path"]] = [node.get("data")] + [node["stat"][f] for f in STAT]
            if not page["more"]:
                break
            after = {"after": page["nodes"][-1]["path"]}
        return nodes, [[q["path"], q["nodes"], q["bytes"]] for q in c.call("quota.list")["quotas"]]


def history_of(connection, path):
    """The changes of a node, the newest first."""
    return [[change["zxid"], change["kind"], change["time_ms"]]
            for change in connection.call("history", path)["changes"] if change["kind"] != "gap"]


def zookeeper_client(cluster, node, login=b""):
    # The log is written asynchronously, and also has the lines of earlier processes.
    line = r" zookeeper=(\S+) .* pid=%d\n" % cluster.running[node].pid
    found = wait_for(lambda: re.findall(line, cluster.text(node)), "the server listens")
    c = zk.Client(found, 40000)
    if login:
        same(c.do(zk.AUTH, bytes(4) + zk.text(b"digest") + zk.text(login))[0], zk.OK)
    same(c.do(zk.SYNC, zk.text(b"/"))[0], zk.OK)
    return c


def token_with_session_file(programs, cluster, path):
    """Takes a lock with the Lua module of these programs, which is then killed."""
    script = os.path.join(make_folder(), "hold.lua")
    with open(script, "w") as file:
        file.write(HOLD)
    environment = dict(os.environ, LUA_CPATH=os.path.join(programs, "../lua/?.so"),
                       TIDELOCK_SERVERS=cluster.servers)
    holder = subprocess.Popen(["lua5.4", script, path], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True, env=environment)
    adopt(holder.pid)
    token = int(holder.stdout.readline())
    holder.kill()
    holder.wait(10)
    return token


class OldCluster(Mixed):
    """The stopped cluster in an archive. `facts` is what write_data.py noted about it."""

    def __init__(self, name, *flags):
        folder = make_folder()
        with tarfile.open(os.path.join(DATA, name + ".tar.xz")) as archive:
            archive.extractall(folder)
        with open(os.path.join(folder, "facts"), "rb") as file:
            self.facts = msgpack.unpack(file)
        self.prepare(folder, self.facts["servers"], flags)

    def start_all(self, programs):
        for node in self.nodes:
            self.start(node, programs)
