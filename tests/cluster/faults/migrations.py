"""migrations.py -- operators can follow and abort a migration, and killed servers do not harm it.

Method: the migration doubles every account, and then keeps running until /end or /fail exists.
"""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import CONFLICT, FAILED, OK, answers, cli, fails, named  # noqa: E402
from tidelock import (PATIENT, TIDELOCK, Cluster, Session, begin, make_folder, rule,  # noqa: E402
                      run, same, wait_for)

ACCOUNTS = 300
FUNCTIONS = """local unit = require "unit"
function m.fill(tx, count)
  for i = 1, count do tx:create("/a/" .. i, "1", { parents = true }) end
end
function m.total(tx)
  local sum = 0
  for _, value in tx:each("/a") do sum = sum + tonumber(value) end
  return ("%d %s"):format(sum, unit.name)
end
return m"""
OLD = "local m = {}\n" + FUNCTIONS
NEW = """local m = { on = { { version = 2, migrate = "_double" } } }
function m._double(tx, event)
  local at = (event.at or 0) + 1
  for _ = 1, 1700 do tx:validate("/x") end -- uses up the leader's turn
  for i = at * 10 - 9, at * 10 do
    local value = tx:get("/a/" .. i)
    if value then tx:set("/a/" .. i, tostring(tonumber(value) * 2)) end
  end
  if tx:exists("/fail") then error("planned failure") end
  if tx:exists("/a/" .. at * 10) or not tx:exists("/end") then return at end
end
""" + FUNCTIONS

begin(180)
cluster = Cluster(3, *PATIENT)
os.environ["TIDELOCK_SERVERS"] = cluster.servers
session = Session(cluster.addresses, timeout_ms=60000)


def directory(**sources: str) -> str:
    folder = make_folder()
    for name, source in sources.items():
        with open(f"{folder}/{name}.lua", "w", encoding="utf-8") as file:
            file.write(source)
    return folder


def deployment(wallet: str, unit: str) -> str:
    return directory(wallet=wallet, unit='return { name = "%s" }' % unit)


def start_migration() -> subprocess.Popen:
    put = subprocess.Popen([TIDELOCK, "recipe", "put", deployment(NEW, "halves")], text=True,
                           stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    wait_for(lambda: session.insist("get", "/a/1")["data"] == b"2", "the migration begins", 60)
    return put


def total() -> str:
    return cli("call", "wallet.total")[1].strip()


def histories() -> list:
    return [answers("recipe", "history", name) for name in ("wallet", "unit")]


@rule
def put_and_doctor_show_progress_and_a_rollback_aborts() -> None:
    for unit in "first", "wholes":
        same(cli("recipe", "put", deployment(OLD, unit))[0], OK)
    session.write("call", "wallet.fill", ACCOUNTS)
    before = histories()
    put = start_migration()
    assert "wallet: migrating to data version 2 (steps: " in put.stderr.readline()
    report = cli("doctor")[1]
    assert "recipe wallet: migrating" in report and "recipe rollback wallet" in report, report
    status, _, said = cli(*named("recipe", "rollback", "wallet"))
    assert status == OK and "was aborted" in said, said
    assert "aborted by a rollback" in put.communicate(timeout=60)[1]
    same(put.returncode, FAILED)
    same((total(), histories()), ("%d wholes" % ACCOUNTS, before))
    assert "migrating" not in cli("doctor")[1]


@rule
def a_rollback_after_a_failure_needs_a_zxid_to_revert_the_last_successful_put() -> None:
    status, _, said = cli("recipe", "rollback", deployment(NEW, "halves"))
    assert status != OK and "nothing was changed" in said, said
    same(total(), "%d wholes" % ACCOUNTS)
    same(cli("recipe", "rollback", deployment(NEW, "halves"), said.split()[-1].strip("`"))[1],
         "unit put back\nwallet unchanged\n")
    same(total(), "%d first" % ACCOUNTS)


@rule
def a_failure_after_a_kill_of_all_servers_keeps_an_acknowledged_write() -> None:
    put = start_migration()
    session.write("set", "/a/1", b"1001")
    put.kill()
    put.communicate()
    for node in cluster.nodes:
        cluster.kill(node)
    for node in cluster.nodes:
        cluster.restart(node)
    session.write("create", "/fail", b"")
    same(total(), "%d first" % (ACCOUNTS + 1000))
    session.write("delete", "/fail")
    session.write("set", "/a/1", b"1")


@rule
def each_node_is_converted_once_although_the_leader_is_killed() -> None:
    leader = cluster.leader()
    put = start_migration()
    cluster.kill(leader)
    session.write("create", "/end", b"")
    said = put.communicate(timeout=60)[1]
    same(put.returncode, OK, said)
    same(total(), "%d halves" % (2 * ACCOUNTS))


@rule
def a_put_names_a_cycle_of_libraries() -> None:
    folder = directory(a='return { b = require "b" }', b='return { a = require "a" }')
    for target in folder, folder + "/a.lua":
        status, _, said = cli("recipe", "put", target)
        assert status == FAILED and "a requires itself: a -> b -> a" in said, said


@rule
def a_library_in_use_is_not_removed() -> None:
    fails(CONFLICT,
          "would no longer load: wallet (the recipe wallet requires the library unit)",
          "recipe", "rm", "unit")


run(cluster.log_tails)
