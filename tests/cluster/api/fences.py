"""fences.py -- the options `fence` and `holding`, and the deadlocks that `holding` reveals."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import Cluster, Refused, Session, begin, rule, run, same, wait_for  # noqa: E402

RECIPE = """
local m = { about = { acquire = { grant = {} } } }
function m.when(tx, path)
  if not tx:exists(path) then return tx:wait() end
  tx:set(path, "written")
end
function m.acquire(tx, args)
  if tx:get(args.path .. "/holder") then return tx:wait() end
  return tx:grant(args.path .. "/holder", "mine")
end
return m
"""

begin(120)
cluster = Cluster()


def client():
    session = Session([cluster.nodes[cluster.follower()]], 120000)
    session.connection.socket.settimeout(60)
    return session


other = Session(cluster.addresses, 120000)
other.write("create", "/tidelock/recipes/my", RECIPE, parents=True)
other.write("create", "/data", "first")


def take(session, path, function="lock.acquire", **args):
    grant = session.write("call", function, {"path": path, "delay": 0, **args})["value"]
    return [grant["path"], grant["token"]]


def release(session, grant):
    same(attempt(session, "call", "lock.release", {"path": grant[0], "token": grant[1]}), "ok")


def start(session, method, *args, **options):
    session.seq += 1
    return session.connection.send(method, *args, session=session.id, seq=session.seq, **options)


def wait(session, function, args, **options):
    """Returns once the call waits, because a session's later write follows its first run."""
    msgid = start(session, "call", function, args, **options)
    same(attempt(session, "multi", [["check", "/", -1]]), "ok")
    return msgid


def outcome(session, msgid):
    try:
        session.connection.answer(msgid)
    except Refused as error:
        return error.name
    return "ok"


def attempt(session, method, *args, **options):
    return outcome(session, start(session, method, *args, **options))


@rule
def each_kind_of_write_fails_once_a_grant_of_its_fence_is_lost():
    holder = client()
    fence = [take(holder, "/kinds/a"), take(holder, "/kinds/b")]
    writes = [("set", "/data", "x"), ("multi", [["set", "/data", "x"]]),
              ("call", "my.when", "/data")]
    same([attempt(holder, *each, fence=fence) for each in writes], ["ok"] * 3, "while held")
    other.write("delete", fence[1][0])
    take(other, "/kinds/b")
    other.write("set", "/data", "successor")
    for each in writes:
        try:
            raise AssertionError(holder.write(*each, fence=fence))
        except Refused as error:
            same((error.name, "/kinds/b/holder" in error.message), ("guard_failed", True))
    same(other.insist("get", "/data")["data"], b"successor", "the data")


@rule
def a_fence_does_not_count_as_operations_but_has_its_own_limit():
    holder = client()
    grant, checks = take(holder, "/many"), [["check", "/data", -1]] * 1024
    same(len(holder.write("multi", checks, fence=[grant] * 15000)["results"]), 1024, "results")
    same(attempt(holder, "call", "my.when", "/data", fence=[grant] * 15000), "ok", "a call")
    same(attempt(holder, "set", "/data", "x", fence=[grant] * 5000 + [["/many", 1]]),
         "guard_failed", "the last entry")
    same(attempt(holder, "set", "/data", "x", fence=[grant] * 15001), "too_large", "one more")


@rule
def an_entry_of_another_cluster_is_ignored():
    holder = client()
    with cluster.connect(cluster.leader()) as connection:
        own = connection.call("status")["founding"]
    for option in ("guard", "fence"):
        for name, expected in (("%x" % own, "guard_failed"), ("%x" % (own ^ 1), "ok"),
                               ("0x1", "bad_option")):
            same(attempt(holder, "set", "/data", "x", **{option: [["/gone", 1, name]]}), expected,
                 name)


@rule
def a_loss_ends_a_wait_and_a_release_does_not():
    holder = client()
    for option in ("fence", "holding"):
        released, lost = take(holder, "/r/" + option), take(holder, "/l/" + option)
        goes_on = wait(holder, "my.when", "/" + option, **{option: [released]})
        fails = wait(holder, "my.when", "/" + option, **{option: [released, lost]})
        release(holder, released)
        other.write("delete", lost[0])
        same(outcome(holder, fails), "guard_failed", option)
        other.write("create", "/" + option, None)
        same(outcome(holder, goes_on), "ok", option)
    same(attempt(holder, "call", "my.when", "/data", holding=[lost]), "ok", "an ended grant")


@rule
def a_new_leader_knows_which_grants_of_a_waiting_call_were_released():
    holder = client()
    token = holder.write("call", "lock.acquire_all",
                         {"paths": ["/moved/a", "/moved/b"], "delay": 0})["value"]["token"]
    released, kept = ["/moved/a/holder", token], ["/moved/b/holder", token]  # one token for both
    goes_on = wait(holder, "my.when", "/moved/go", fence=[released])
    fails = wait(holder, "my.when", "/moved/go", fence=[released, kept])
    same(attempt(holder, "delete", released[0]), "ok")
    wait_for(lambda: len(other.insist("children", "/tidelock/calls")["children"]) == 2, "records")
    old = cluster.leader()
    with cluster.connect(old) as connection:
        connection.call("transfer")
    wait_for(lambda: cluster.leader() != old, "another leader")
    other.write("multi", [["delete", kept[0]], ["create", "/moved/go", None]])
    same([outcome(holder, each) for each in (goes_on, fails)], ["ok", "guard_failed"], "outcomes")


@rule
def a_queued_call_without_grants_is_a_link_and_never_fails():
    one, two, bare = client(), client(), client()
    read, table = take(one, "/schema", "rwlock.read"), take(two, "/table")
    wait(one, "lock.acquire", {"path": "/table"}, holding=[read])
    writes = wait(bare, "rwlock.write", {"path": "/schema"})
    same(attempt(two, "call", "rwlock.read", {"path": "/schema"}, holding=[table]), "deadlock",
         "the youngest")
    one.write("call", "rwlock.release", {"path": read[0], "token": read[1]})
    same(outcome(bare, writes), "ok", "the writer")


@rule
def a_waiting_upgrade_is_a_link():
    one, two, upgrader = client(), client(), client()
    read, table = take(one, "/up", "rwlock.read"), take(two, "/up-table")
    own = take(upgrader, "/up", "rwlock.read")
    wait(one, "lock.acquire", {"path": "/up-table"}, holding=[read])
    wait(upgrader, "rwlock.upgrade", {"path": own[0], "token": own[1]})
    same(attempt(two, "call", "rwlock.read", {"path": "/up"}, holding=[table]), "deadlock",
         "the youngest")


@rule
def a_cycle_may_name_the_grants_of_other_sessions_and_wait_with_a_bare_wait():
    outer, one, two = client(), client(), client()
    a, b = take(outer, "/own/a", "my.acquire"), take(outer, "/own/b", "my.acquire")
    older = wait(one, "my.acquire", {"path": "/own/b"}, holding=[a])
    same(attempt(two, "call", "my.acquire", {"path": "/own/a"}, guard=[["/", 0], b]), "deadlock",
         "the youngest")
    outer.write("delete", b[0])
    same(outcome(one, older), "ok", "the older call")


@rule
def thousands_of_other_waiters_hide_no_deadlock():
    crowd, nested = [client(), client()], client()
    take(other, "/hot")
    for i, each in enumerate(crowd):
        own = take(each, "/crowd/%d" % i)
        for _ in range(2500):
            start(each, "call", "lock.acquire", {"path": "/hot"}, holding=[own])
    wait_for(lambda: other.insist("query", "lock.state", {"path": "/hot"})["value"]["waiting"]
             == 5000, "all wait")
    same(attempt(nested, "call", "lock.acquire", {"path": "/twice"},
                 holding=[take(nested, "/twice")]), "deadlock", "the nested call")


run(cluster.log_tails)
