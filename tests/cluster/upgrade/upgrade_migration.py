"""upgrade_migration.py -- a recipe's migration continues when the servers change their release.

Method: the migration appends "+" to one account in each step. Halfway, it keeps running without
progress until /go exists. It then fails at its end if /fail exists.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Mixed, released  # noqa: E402
from tidelock import Session, begin, rule, run, same, wait_for  # noqa: E402

FIRST = "return { get = function(tx) return 'one' end }"
SECOND = """local m = { on = { { version = 2, migrate = "_m" } } }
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

begin(300)
OLD = released("0.2.0")


def restart(cluster, programs):
    cluster.stop(1)
    cluster.start(1, programs)
    cluster.leader()


def migrate(first, then, fail):
    """Returns the version that answers calls afterwards, and the accounts."""
    cluster = Mixed([OLD])
    cluster.succeed(OLD, "upgrade", "finish")
    if first != OLD:
        restart(cluster, first)
    session = Session(cluster.addresses, timeout_ms=60000)
    for path in ["/a/1", "/a/2", "/a/3", "/a/4"] + ["/fail"] * fail:
        session.write("create", path, b"x", parents=True)
    session.write("create", "/tidelock/recipes/r", FIRST, parents=True)
    session.write("set", "/tidelock/recipes/r", SECOND)
    wait_for(lambda: session.insist("get", "/a/2")["data"] == b"x+", "it is halfway", 60)
    restart(cluster, then)
    if then == NEW:
        session.write("set", "/a/1", b"client")
    session.write("create", "/go", b"")
    version = session.write("call", "r.get", None)["value"]
    accounts = [session.insist("get", "/a/%d" % i)["data"].decode() for i in range(1, 5)]
    cluster.close()
    return version, accounts


@rule
def a_migration_that_0_2_0_began_is_completed():
    same(migrate(OLD, NEW, False), ("two", ["client", "x+", "x+", "x+"]))


@rule
def a_migration_that_0_2_0_began_is_undone_without_losing_a_write():
    same(migrate(OLD, NEW, True), ("one", ["client", "x", "x", "x"]))


@rule
def release_0_2_0_undoes_a_migration_that_this_build_began():
    same(migrate(NEW, OLD, True), ("one", ["x"] * 4))


run()
