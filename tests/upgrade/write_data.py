"""write_data.py NAME... -- writes these archives of tests/upgrade/data. See README.md."""
import os
import signal
import socket
import struct
import sys
import tarfile
from concurrent.futures import ThreadPoolExecutor, wait

import msgpack

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
import zk_client as zk  # noqa: E402
from mixed import Mixed, released  # noqa: E402
from old_data import (ANNS, DATA, ZOOKEEPER, contents, fill, history_of,  # noqa: E402
                      token_with_session_file, zookeeper_client)
from tidelock import Connection, Session, begin, rule, run, same, wait_for  # noqa: E402

SMALL = ("--log-segment-bytes", "262144")
# It appends "+" to one account in each step. Halfway, it keeps running without progress until /go
# exists. It then fails at its end if /fail exists.
MIGRATION = """local m = { on = { { version = 2, migrate = "_m" } } }
function m._m(tx, event)
  local at = event.at or { next = 1, turns = 0 }
  for _ = 1, 14000 do pcall(type, 0) end
  at.turns = at.turns + 1
  if at.next == 3 and not tx:exists("/go") then return at end
  if at.next == 5 then return assert(not tx:exists("/fail"), "planned") and nil end
  tx:set("/a/" .. at.next, tx:get("/a/" .. at.next) .. "+")
  at.next = at.next + 1
  return at
end
function m.get() return "two" end
return m"""


class Archiving(Mixed):
    def start(self, node, programs):
        self.flags = [*SMALL, *ZOOKEEPER]
        if node == 1:
            self.flags += ["--archive", os.path.join(self.dir, "archive")]
        return super().start(node, programs)


def protect(cluster, count):
    """Creates sequential nodes with an ACL, and an open node that gets its ACL later."""
    ann = zookeeper_client(cluster, 1, b"ann:secret")
    same(ann.do(zk.CREATE, zk.create("/hers"))[0], zk.OK)
    for _ in range(count):
        error, body = ann.do(zk.CREATE, zk.text(b"/hers/n-") + zk.text(b"") + ANNS
                             + struct.pack(">i", zk.SEQUENTIAL))
        same(error, zk.OK)
    same(ann.do(zk.CREATE, zk.create("/shut"))[0], zk.OK)
    same(ann.do(7, zk.text(b"/shut") + ANNS + struct.pack(">i", -1))[0], zk.OK)
    same(ann.do(zk.CLOSE, b"")[0], zk.OK)
    return [body[4:], b"/shut"]


def everything(version, level, servers, acls=2):
    """The first entries are flushed by a restart, and the later ones are only in the log."""
    old, is_first = released(version), version == "0.1.0"
    cluster = Mixed([old] * servers, *SMALL) if is_first else Archiving([old] * servers)
    wait_for(lambda: is_first or os.path.isdir(cluster.dir + "/archive"), "the archive starts")
    if level == 2:
        cluster.succeed(old, "upgrade", "finish")
    if level >= 2:
        with Connection(cluster.addresses[0]) as c:
            c.call("user.add", "web")
    session = fill(cluster.addresses)
    facts = {"protected": [] if is_first else protect(cluster, acls)}
    if not is_first:
        cluster.succeed(old, "backup", "save", "backup", "--servers", cluster.admin_socket(1))
    session.write("create", "/later", b"only in the archive")
    cluster.roll(1, old) if servers > 1 else cluster.restart(1, old)
    session.write("create", "/last", b"only in the log")
    facts["token"] = token_with_session_file(old, cluster, os.path.join(cluster.dir, "session"))
    cluster.wait_equal()
    if level >= 4:
        with Connection(cluster.addresses[0]) as c:
            facts["history"] = {path: history_of(c, path) for path in ("/a", "/large", "/later")}
        facts["level"] = level
    facts["contents"] = contents(cluster.addresses[0] if is_first else cluster.admin_socket(1))
    return cluster, dict(facts, session=[session.id, session.secret, session.seq])


def halfway_migration():
    cluster = Mixed([released("0.2.0")], *SMALL)
    cluster.succeed(released("0.2.0"), "upgrade", "finish")
    session = Session(cluster.addresses, timeout_ms=60000)
    for number in range(1, 5):
        session.write("create", "/a/%d" % number, b"x", parents=True)
    session.write("create", "/tidelock/recipes/r", "return { get = function() return 'one' end }",
                  parents=True)
    session.write("set", "/tidelock/recipes/r", MIGRATION)
    wait_for(lambda: session.insist("get", "/a/2")["data"] == b"x+", "it is halfway", 60)
    return cluster, {}


def crashing_session():
    """Its ephemeral nodes are the last children of long chains of containers. To delete them all,
    0.3.0 builds a transaction that exceeds its own limit."""
    old = released("0.3.0")
    cluster, leaves = Mixed([old], *SMALL), []
    with Connection(cluster.addresses[0], 60) as client:
        client.call("create", "/kept", b"value")
        client.call("create", "/app", b"")
        for number in range(45):
            top = "/app/%02d%s" % (number, "x" * 800)
            client.call("multi", [["create", top + "/a" * depth, b"", {"container": True}]
                                  for depth in range(100)])
            leaves.append(top + "/a" * 99 + "/a")
    owner = Session(cluster.addresses, 4000)
    for paths in leaves, ["/app/z%d" % number for number in range(1000)]:
        owner.write("multi", [["create", path, b"", {"ephemeral": True}] for path in paths])
    with ThreadPoolExecutor() as pool:
        saved = pool.submit(cluster.succeed, old, "backup", "save", "backup")
        while not wait([saved], 0.2).done:
            owner.write("set", "/kept", b"value")  # renews the session
        saved.result()
    owner.drop()
    wait_for(lambda: cluster.running[1].process.poll() is not None, "0.3.0 has crashed", 60)
    return cluster, {}


def quoted_name():
    cluster = Mixed([released("0.1.0")], *SMALL, "--cluster", '"prod"')
    Session(cluster.addresses).write("create", "/kept", b"x")
    return cluster, {}


WRITERS = {
    "0.1.0": lambda: everything("0.1.0", 1, 3),
    "0.1.0-quoted": quoted_name,
    "0.2.0-level-1": lambda: everything("0.2.0", 1, 1),
    "0.2.0-level-2": lambda: everything("0.2.0", 2, 3, acls=1500),
    "0.2.0-migration": halfway_migration,
    "0.3.0": lambda: everything("0.3.0", 3, 1),
    "0.3.0-crashing": crashing_session,
    "0.4.0": lambda: everything("0.4.0", 3, 3),
    "0.5.0": lambda: everything("0.5.0", 4, 1),
}


def without_logs(entry):
    name = os.path.basename(entry.name)
    entry.uname = entry.gname = ""
    is_log = name.startswith("LOG") or (name.startswith("node-") and name.endswith(".log"))
    return None if is_log else entry


@rule
def the_archives_are_written():
    socket.sethostname("localhost")
    for name in sys.argv[1:]:
        cluster, facts = WRITERS[name]()
        for node in list(cluster.running):
            cluster.stop(node, signal.SIGKILL)
        with open(os.path.join(cluster.dir, "facts"), "wb") as file:
            msgpack.pack(dict(facts, servers=len(cluster.nodes)), file)
        with tarfile.open(os.path.join(DATA, name + ".tar.xz"), "w:xz", preset=9) as archive:
            archive.add(cluster.dir, ".", filter=without_logs)


begin(600)
run()
