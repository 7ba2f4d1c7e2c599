"""indirect_limits.py -- quotas, budgets and limits on waiting hold for every way to reach them.

Method: each way is repeated on its own subtree until it is rejected. The nodes are then counted,
and must match both the limit and the server's report.
"""
import os
import sys
from typing import Any, Callable, Dict

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import Cluster, Connection, Refused, begin, refusal, rule, run, same  # noqa: E402

NODES, BYTES = 20, 2000

INNER = """
local inner = {}
function inner.make(tx, args)
  for i = 1, args.count do tx:create(args.path .. "/m" .. args.from + i, args.data) end
end
function inner.burn(_, args)
  local n = 0
  for i = 1, args.steps do n = n + i end
  return n
end
return inner
"""
OUTER = """
local outer = {}
function outer.make(tx, args) return tx:call("NEXT.make", args) end
function outer.burn(tx, args)
  for _ = 1, args.times or 1 do tx:call("NEXT.burn", args) end
end
function outer.catch(tx, args)
  for _ = 1, args.times do pcall(function() tx:call("NEXT.burn", { steps = args.steps }) end) end
end
return outer
"""

begin(60)
cluster = Cluster(1)
client = cluster.connect(1)
for name, source in (("inner", INNER), ("outer", OUTER.replace("NEXT", "inner")),
                     ("outmost", OUTER.replace("NEXT", "outer"))):
    client.call("create", "/tidelock/recipes/" + name, source, parents=True)
client.call("create", "/source", b"")
for number in range(3):
    client.call("create", "/source/%d" % number, bytes(100))
SESSION = client.call("session.open", timeout_ms=60000)["id"]


def by_recipe(name: str) -> Callable[[str, int], Any]:
    return lambda top, i: client.call("call", name + ".make", {
        "path": top, "from": i * 3, "count": 3, "data": "x" * 100})


# Each function creates one or more nodes below `top`, different ones for each number.
WAYS: Dict[str, Callable[[str, int], Any]] = {
    "create": lambda top, i: client.call("create", "%s/%d" % (top, i), bytes(100)),
    "parents": lambda top, i: client.call("create", "%s/%d/a/b/c" % (top, i), bytes(100),
                                          parents=True),
    "sequential": lambda top, i: client.call("create", top + "/s-", bytes(100), sequential=True),
    "multi": lambda top, i: client.call("multi", [
        ["create", "%s/%d-%d" % (top, i, j), bytes(100)] for j in range(3)]),
    "copy": lambda top, i: client.call("copy", "/source", "%s/%d" % (top, i)),
    "a recipe": by_recipe("inner"),
    "a recipe in a recipe": by_recipe("outer"),
    "a recipe in a recipe in a recipe": by_recipe("outmost"),
    "a node with a ttl": lambda top, i: client.call("create", "%s/%d" % (top, i), bytes(100),
                                                    ttl_ms=3600000),
    "a queue": lambda top, i: client.call("call", "queue.add", {"path": top, "value": "x" * 100}),
}


def counted(top: str) -> Dict[str, int]:
    nodes = client.call("tree", top, data=True)["nodes"]
    return {"nodes": len(nodes), "bytes": sum(len(n["data"] or b"") for n in nodes)}


def try_until_refused(what: str, way: Callable[[str, int], Any], **limit: int) -> None:
    top = "/%s-%s" % ("-".join(limit), what.replace(" ", "-"))
    client.call("create", top, b"")
    client.call("quota.set", top, **limit)
    for i in range(1000):
        try:
            way(top, i)
        except Refused as e:
            same(e.name, "over_quota", "by " + what)
            break
    else:
        raise AssertionError("%s is never refused" % what)
    there = counted(top)
    for name, most in limit.items():
        assert most / 2 < there[name] <= most, "%s: %d %s of %d" % (what, there[name], name, most)
    told = next(q for q in client.call("quota.list")["quotas"] if q["path"] == top)
    same((told["nodes_used"], told["bytes_used"]), (there["nodes"], there["bytes"]),
         "what the quota counts, by " + what)


@rule
def a_quota_on_nodes_holds_by_each_way_that_makes_some() -> None:
    for what, way in WAYS.items():
        try_until_refused(what, way, nodes=NODES)


@rule
def a_quota_on_bytes_holds_by_each_way_that_writes_some() -> None:
    for what, way in WAYS.items():
        try_until_refused(what, way, bytes=BYTES)


@rule
def the_budget_of_a_run_is_shared_by_all_that_it_calls() -> None:
    most = {"steps": 40000, "times": 100}  # each repetition uses a part of one run's budget
    same(refusal(client, "call", "inner.burn", most), "ok", "one time")
    for function in ("outer.burn", "outmost.burn", "outer.catch", "outmost.catch"):
        for method in ("call", "query"):
            same(refusal(client, method, function, most), "over_budget", method + " " + function)


@rule
def the_cpu_limit_ends_a_run_in_the_middle_of_an_instruction() -> None:
    """The last key doubles the table, in which all keys then collide. That would take seconds."""
    client.call("create", "/tidelock/recipes/rehash", """return { run = function()
        local t = {} for i = 1, 65536 do t[i * 131071] = 1 end t.last = 1 end }""")
    for method in ("call", "query"):
        try:
            client.call(method, "rehash.run", {})
        except Refused as error:  # a run that reaches its next instruction also names the line
            assert "CPU time limit of 50 ms; split" in str(error), error
        else:
            raise AssertionError("the %s succeeded" % method)
    same(refusal(client, "call", "inner.burn", {"steps": 1}), "ok", "another recipe")


@rule
def one_connections_large_answers_leave_their_turns_to_others() -> None:
    client.call("create", "/large", bytes(900000))
    with Connection(cluster.addresses[0]) as greedy:
        asked = [greedy.send("multi", [["get", "/large"]]) for _ in range(20)]
        for _ in range(5):
            client.call("set", "/source", b"x")
        assert len(greedy.answers) == 0
        for msgid in asked:
            greedy.answer(msgid)


run(cluster.log_tails)
