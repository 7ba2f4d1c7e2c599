#!/usr/bin/env python3
"""growth.py -- the server's CPU time for each operation, at a small size and at 100 times that.

    TIDELOCK_BUILD=build python3 tests/bench/growth.py               every row
    TIDELOCK_BUILD=build python3 tests/bench/growth.py queue due     rows with one of these words

An operation does the same work at both sizes, so a ratio above 2 is a gap. Requests are pipelined
unless they need a result. Each figure is the lowest of several rounds, because other load only adds
time. A whole run fails if a built-in function has no row.
"""

import argparse
import glob
import itertools
import os
import re
import sys
import time
from typing import Any, Callable, Dict, List, NamedTuple, Set

from measure import Pipeline, cpu_s, head, row
from tidelock import Cluster, begin, wait_for

FACTOR, RATIO_MAX = 100, 2
ROUNDS, ROUND_S, STEPS_MAX = 5, 0.01, 100
WINDOW = 500  # requests in flight
HOUR_MS = 3600000
VALUE = b"v" * 100
RECIPES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../recipes")
# `pass_grant` and `chain` let a request be sent before the result that it needs has arrived.
HELPER = """
local growth <const> = {}
function growth.pass_grant(tx, args)
  return tx:call(args.to, { path = args.node, token = tx:stat(args.node).czxid })
end
function growth.chain(tx, args)
  local given <const> = args.continues and msgpack.decode(tx:get("/growth-result")) or {}
  for name, value in pairs(args.args) do given[name] = value end
  tx:set("/growth-result", msgpack.encode(tx:call(args.to, given)))
end
function growth.fill(tx, args)
  local data <const> = ("v"):rep(args.bytes)
  local options <const> = { parents = true, ephemeral = args.ephemeral }
  for i = args.first, args.last do tx:create(("%s/n%06d"):format(args.path, i), data, options) end
end
return growth
"""
called: Set[str] = set()


class Client(Pipeline):
    """A session whose requests are collected until flush()."""

    def __init__(self, address: str) -> None:
        super().__init__(address)
        self.id = self.connection.call("session.open", timeout_ms=600000)["id"]
        self.seq = self.ack = 0
        self.requests: List[Any] = []

    def read(self, method: str, *args: Any, **options: Any) -> "Client":
        if len(self.requests) == WINDOW:
            self.flush()
        if method in ("call", "query"):
            called.add(args[1].get("to", "") if args[0].startswith("growth.") else args[0])
        self.requests.append((method, [*args, options]))
        return self

    def write(self, method: str, *args: Any, **options: Any) -> "Client":
        self.seq += 1
        return self.read(method, *args, session=self.id, seq=self.seq, ack=self.ack, **options)

    def call(self, function: str, **args: Any) -> "Client":
        return self.write("call", function, args)

    def flush(self) -> List[Any]:
        requests, self.requests = self.requests, []
        results = self.ask(requests)
        self.ack = max(0, self.seq - 1)
        return results

    def value(self) -> Any:
        return self.flush()[-1]["value"]

    def park(self, function: str, calls: List[Dict[str, Any]]) -> None:
        """Starts calls that wait. Use flush() no more, and get their results with answer()."""
        for args in calls:
            self.call(function, **args)
            self.connection.send_raw(self.packed([self.requests.pop()]))

    def settle(self) -> None:
        """Returns when all calls have begun. None may return meanwhile."""
        self.write("multi", [["alive", self.id]])
        self.connection.send_raw(self.packed([self.requests.pop()]))
        assert "results" in self.answer(), "a call has not waited"

    def end(self) -> None:
        self.connection.call("session.close", self.id)
        self.close()


class Scene:
    """The state of one case at the size `n`, below `path`."""

    numbers = itertools.count()

    def __init__(self, address: str, pid: int, n: int) -> None:
        self.address, self.pid, self.n, self.path = (
            address,
            pid,
            n,
            "/growth%d" % next(self.numbers),
        )
        self.c, self.others = Client(address), Client(address)
        self.kept: Any = None
        self.uncounted_s = 0.0

    def call(self, function: str, **args: Any) -> Client:
        return self.c.call(function, **{"path": self.path, **args})

    def pass_grant(self, function: str, node: str) -> Client:
        return self.c.call("growth.pass_grant", to=function, node=self.path + node)

    def first(self, function: str, **args: Any) -> "Scene":
        self.c.call("growth.chain", to=function, args={"path": self.path, **args})
        return self

    def then(self, function: str, **args: Any) -> "Scene":
        """Also passes the previous result of first() or then()."""
        self.c.call("growth.chain", to=function, args=args, continues=True)
        return self

    def park(self, function: str, args: Callable[[int], Dict[str, Any]] = lambda i: {}) -> None:
        self.c.flush()
        self.others.park(function, [{"path": self.path, **args(i)} for i in range(self.n)])
        self.others.settle()

    def uncounted(self, work: Callable[[], Any]) -> None:
        self.c.flush()
        began = cpu_s(self.pid)
        work()
        self.c.flush()
        self.uncounted_s += cpu_s(self.pid) - began


Step = Callable[[Scene, int], Any]  # its second argument is new each time


class Case(NamedTuple):
    what: str  # that grows
    small: int
    prepare: Callable[[Scene], Any]
    steps: Dict[str, Step]
    per_unit: bool  # the step's work is proportional to the size, and its time is divided by that


CASES: List[Case] = []


def case(
    what: str, steps: Dict[str, Step], small: int = 10, per_unit: bool = False
) -> Callable[..., Any]:
    def add(prepare: Callable[[Scene], Any]) -> Callable[[Scene], Any]:
        CASES.append(Case(what, small, prepare, steps, per_unit))
        return prepare

    return add


def queries(*functions: str, **args: Any) -> Dict[str, Step]:
    def step(function: str) -> Step:
        return lambda s, i: s.c.read("query", function, {"path": s.path, **args})

    return {function: step(function) for function in functions}


def calls(*functions: str, **args: Any) -> Dict[str, Step]:
    def step(function: str) -> Step:
        return lambda s, i: s.call(function, **args)

    return {function: step(function) for function in functions}


def reads(method: str, below: str = "", **options: Any) -> Dict[str, Step]:
    return {method: lambda s, i: s.c.read(method, s.path + below, **options)}


def handover(acquire: str, release: str, **args: Any) -> Dict[str, Step]:
    """`kept` is a grant. One more call begins to wait, and the first one gets the grant."""

    def step(s: Scene, _: int) -> None:
        s.others.park(acquire, [{"path": s.path, **args}])
        s.c.call(release, path=s.kept["path"], token=s.kept["token"]).flush()
        s.kept = s.others.answer()["value"]

    return {acquire + " handover": step}


# --- nodes ---


def fill(c: Client, path: str, count: int, size: int = 100, ephemeral: bool = False) -> None:
    at_once = max(1, 50000 // size)
    for first in range(0, count, at_once):
        last = min(first + at_once, count) - 1
        c.call(
            "growth.fill", path=path, first=first, last=last, bytes=size, ephemeral=ephemeral
        ).flush()


def create_and_delete(s: Scene, i: int, **options: Any) -> None:
    s.c.write("create", "%s/new%d" % (s.path, i), VALUE, **options).write(
        "delete", "%s/new%d" % (s.path, i)
    )


@case(
    "siblings",
    {
        **reads("get", "/n000005"),
        **reads("stat"),
        **reads("children", limit=10),
        **reads("tree", limit=10),
        "set": lambda s, i: s.c.write("set", s.path + "/n000005", VALUE),
        "touch": lambda s, i: s.c.write("touch", s.path + "/n000005"),
        "multi": lambda s, i: s.c.write(
            "multi", [["check", s.path, -1], ["set", s.path + "/n000005", VALUE]]
        ),
        "create + delete": create_and_delete,
        "create ephemeral + delete": lambda s, i: create_and_delete(s, i, ephemeral=True),
        "copy + delete_tree": lambda s, i: s.c.write(
            "copy", s.path + "/n000005", s.path + "/c"
        ).write("delete_tree", s.path + "/c"),
        "watch + unwatch": lambda s, i: s.c.read("watch", s.path, 1, children=True).read(
            "unwatch", 1
        ),
    },
    small=100,
)
def siblings(s: Scene) -> None:
    fill(s.c, s.path, s.n)


@case(
    "bytes in each of 100 children",
    {**reads("children"), **reads("tree", data=False), **reads("stat", "/n000005")},
    small=5000,
)
def large_children(s: Scene) -> None:
    fill(s.c, s.path, 100, s.n)


@case("bytes in the parent", {"create + delete": create_and_delete}, small=5000)
def large_parent(s: Scene) -> None:
    s.c.write("create", s.path, b"v" * s.n)


@case("watches of other nodes", {"set": lambda s, i: s.c.write("set", s.path, VALUE)}, small=100)
def watches(s: Scene) -> None:
    s.c.write("create", s.path, VALUE)
    for i in range(s.n):
        s.others.read("watch", "%s/n%d" % (s.path, i), i + 1)
    s.others.flush()


def end_session(s: Scene, i: int) -> None:
    owner = Client(s.address)
    s.uncounted(lambda: fill(owner, "%s/%d" % (s.path, i), s.n, ephemeral=True))
    owner.end()


def delete_subtree(s: Scene, _: int) -> None:
    s.uncounted(lambda: fill(s.c, s.path + "/tree", s.n))
    s.c.write("delete_tree", s.path + "/tree")


case("nodes, per node", {"session.close": end_session}, small=450, per_unit=True)(lambda s: None)
case("nodes, per node", {"delete_tree": delete_subtree}, small=90, per_unit=True)(lambda s: None)


@case(
    "later changes of the node",
    {
        "history": lambda s, i: s.c.read("history", s.path, limit=10).flush(),
        "history.get": lambda s, i: s.c.read("history.get", s.path, zxid=s.kept).flush(),
    },
    small=20,
)
def changes(s: Scene) -> None:
    s.kept = s.c.write("create", s.path, VALUE).flush()[0]["zxid"]
    for _ in range(s.n):
        s.c.write("set", s.path, VALUE)


@case(
    "later changes of other nodes",
    {
        "history": lambda s, i: s.c.read("history", s.path + "/quiet").flush(),
        "history of a subtree": lambda s, i: s.c.read(
            "history", s.path + "/quiet", recursive=True
        ).flush(),
        "history.erase": lambda s, i: s.c.write("history.erase", s.path + "/quiet"),
    },
    small=100,
)
def other_changes(s: Scene) -> None:
    s.c.write("create", s.path + "/quiet", VALUE, parents=True)
    fill(s.c, s.path, s.n)


@case(
    "entries of a constant table",
    {"own recipe": lambda s, i: s.c.read("query", s.path[1:] + ".get", "key%d" % (i % s.n + 1))},
    small=100,
)
def constants(s: Scene) -> None:
    entries = ", ".join("key%d = %d" % (i + 1, i) for i in range(s.n))
    source = (
        "local t <const> = { %s } return { get = function(_, key) return t[key] end }" % entries
    )
    s.c.write("create", "/tidelock/recipes" + s.path, source)


# --- locks and other grants ---


def lock_both(s: Scene, _: int) -> None:
    s.c.call("growth.chain", to="lock.acquire_all", args={"paths": [s.path + "/a", s.path + "/b"]})
    s.then("lock.release")


@case(
    "other locks",
    {
        "lock.acquire + lock.release": lambda s, i: (
            s.call("lock.acquire", path=s.path + "/a"),
            s.pass_grant("lock.release", "/a/holder"),
        ),
        "lock.acquire_all + lock.release": lock_both,
        "lock.remaining": lambda s, i: s.pass_grant("lock.remaining", "/0/holder"),
        "locks: one": lambda s, i: s.c.read("lock.list", path=s.path + "/0"),
        "locks: the top ten": lambda s, i: s.c.read(
            "lock.list", path=s.path, recursive=True, limit=10
        ),
    },
)
def other_locks(s: Scene) -> None:
    for i in range(s.n):
        s.call("lock.acquire", path="%s/%d" % (s.path, i))


def add_line(acquire: str, release: str, steps: Dict[str, Step], **args: Any) -> None:
    @case("waiting calls", {**steps, **handover(acquire, release, **args)})
    def prepare(s: Scene) -> None:
        s.kept = s.call(acquire, **args).value()
        s.park(acquire, lambda i: args)


add_line("lock.acquire", "lock.release", queries("lock.state", "lock.holder"), delay=0)
add_line("rwlock.write", "rwlock.release", queries("rwlock.state"), delay=0)
add_line("semaphore.acquire", "semaphore.release", queries("semaphore.state"), limit=1, delay=0)
add_line("id.lease", "id.release", queries("id.state"), size=1)
add_line(
    "election.campaign",
    "election.resign",
    {
        **queries("election.state", "election.observe"),
        **queries("election.list", "election.candidates", limit=10),
        "election.proclaim": lambda s, i: s.call(
            "election.proclaim", token=s.kept["token"], value=VALUE
        ),
    },
    delay=0,
)


def transfer(s: Scene, i: int) -> None:
    s.others.park("election.campaign", [{"path": s.path, "delay": 0}])
    s.others.settle()
    s.call("election.transfer", token=s.kept["token"], to="%010d" % (s.n + i)).flush()
    s.kept = s.others.answer()["value"]


@case("candidates ahead", {"election.transfer": transfer})
def candidates(s: Scene) -> None:
    s.kept = s.call("election.campaign", delay=0).value()
    s.park("election.campaign")


def take_and_release(acquire: str, release: str) -> Dict[str, Step]:
    return {acquire + " + " + release: lambda s, i: s.first(acquire).then(release)}


@case("readers", {**queries("rwlock.state"), **take_and_release("rwlock.read", "rwlock.release")})
def readers(s: Scene) -> None:
    for _ in range(s.n):
        s.call("rwlock.read")


@case(
    "waiting writers",
    {"rwlock.upgrade + downgrade": lambda s, i: s.then("rwlock.upgrade").then("rwlock.downgrade")},
)
def writers(s: Scene) -> None:
    s.first("rwlock.read")
    s.park("rwlock.write")


@case(
    "holders",
    {
        **queries("semaphore.state"),
        **take_and_release("semaphore.acquire", "semaphore.release"),
        **calls("semaphore.resize", limit=5000),
    },
)
def holders(s: Scene) -> None:
    for _ in range(s.n):
        s.call("semaphore.acquire", limit=5000)


def lease_again(s: Scene, number: int) -> None:
    s.pass_grant("id.release", "/leases/%010d" % number)
    s.call("id.lease", size=1024)


@case(
    "leases",
    {
        **calls("id.next"),
        "id.release + id.lease, the last": lambda s, i: lease_again(s, s.n - 1),
        "id.release + id.lease, any": lambda s, i: lease_again(s, i * 617 % s.n),
    },
)
def leases(s: Scene) -> None:
    for _ in range(s.n):
        s.call("id.lease", size=1024)


def own_partition(s: Scene, _: int) -> None:
    s.call("partitions.acquire", member=s.kept["token"], partition=0, delay=0)
    s.c.write("delete", s.path + "/0/holder")


@case(
    "partitions and workers",
    {
        "partitions.assigned": lambda s, i: s.call("partitions.assigned", member=s.kept["token"]),
        "partitions.acquire + delete": own_partition,
        "partitions.join + delete": lambda s, i: s.c.write(
            "delete", s.call("partitions.join", count=s.n).value()["path"]
        ),
    },
)
def partitions(s: Scene) -> None:
    s.kept = s.call("partitions.join", count=s.n).value()
    for _ in range(s.n - 1):
        s.call("partitions.join", count=s.n)


# Each partition is a lock of its own, which the summary has to read.
@case("owned partitions, per partition", queries("partitions.state"), per_unit=True)
def owned_partitions(s: Scene) -> None:
    member = s.call("partitions.join", count=s.n).value()["token"]
    for partition in range(s.n):
        s.call("partitions.acquire", member=member, partition=partition, delay=0)


# --- waiting for a number ---


@case(
    "waiting calls",
    {
        **calls("counter.add"),
        **calls("counter.set", value=1),
        **queries("counter.get", "counter.state"),
    },
)
def counter(s: Scene) -> None:
    s.call("counter.add")
    s.park("counter.wait", lambda i: {"at_least": 10**9 + i})


@case(
    "waiting calls",
    {
        **calls("latch.count_down"),
        **calls("latch.create", count=10**9),
        **queries("latch.get", "latch.state"),
    },
)
def latch(s: Scene) -> None:
    s.call("latch.create", count=10**9)
    s.park("latch.wait")


def pass_barrier(s: Scene, i: int) -> None:
    path, members = "%s/%d" % (s.path, i), Client(s.address)
    members.park("barrier.enter", [{"path": path, "count": s.n}] * s.n)
    members.park("barrier.leave", [{**members.answer()["value"], "path": path} for _ in range(s.n)])
    for _ in range(s.n):
        members.answer()
    members.end()


case("members, per member", {"barrier.enter + barrier.leave": pass_barrier}, per_unit=True)(
    lambda s: None
)


@case("members", queries("barrier.state"), small=9)
def barrier(s: Scene) -> None:
    s.park("barrier.enter", lambda i: {"count": 1000})


@case("waiting calls", {**calls("limiter.take", rate=1, per=HOUR_MS), **queries("limiter.state")})
def limiter(s: Scene) -> None:
    s.call("limiter.take", rate=1, per=HOUR_MS)
    s.park("limiter.take", lambda i: {"rate": 1, "per": HOUR_MS, "wait": True})


# --- configurations ---


@case(
    "kept versions",
    {
        **queries("config.get", "config.state", "config.diff"),
        **{
            name: lambda s, i, name=name: s.call(name, after=s.n - 1)
            for name in ("config.watch", "config.await", "config.history", "config.list")
        },
        "config.rollback": lambda s, i: s.call("config.rollback", version=s.n + i),
        **calls("config.put", data=VALUE),
        **{
            name: lambda s, i, name=name: s.c.call(name, items=[{"path": s.path, "data": VALUE}])
            for name in ("config.put_all", "config.put_many")
        },
        **{
            name: lambda s, i, name=name: s.c.call(name, items=[{"path": s.path}])
            for name in ("config.get_all", "config.get_many")
        },
    },
    small=4,
)
def versions(s: Scene) -> None:
    for _ in range(s.n):
        s.call("config.put", data=VALUE, keep=s.n)


case("versions, per version", queries("config.versions"), small=4, per_unit=True)(versions)


@case(
    "KB of the value, per KB",
    {
        "set": lambda s, i: s.c.write("set", s.path + "-plain", b"v" * 1000 * s.n),
        "config.put": lambda s, i: s.call("config.put", data=b"v" * 1000 * s.n, keep=2),
    },
    small=5,
    per_unit=True,
)
def large_value(s: Scene) -> None:
    s.c.write("create", s.path + "-plain", VALUE)


@case(
    "waiting members that stay",
    {
        **queries("rollout.state"),
        **queries("rollout.get", member="m"),
        "rollout.widen": lambda s, i: s.call("rollout.widen", percent=i % 2),
    },
)
def rollout(s: Scene) -> None:
    s.call("config.put", data=VALUE)
    s.call("rollout.start", data=VALUE, percent=1)
    values = (
        (name, s.call("rollout.get", member=name).value()) for name in map(str, itertools.count())
    )
    member, value = next(one for one in values if not one[1]["new"])
    s.park("rollout.get", lambda i: {"member": member, "after": value["after"]})


case(
    "kept versions",
    {
        "rollout.start + "
        + end: lambda s, i, end=end: (s.call("rollout.start", data=VALUE, percent=1), s.call(end))
        for end in ("rollout.stop", "rollout.finish")
    },
    small=4,
)(versions)


# --- queues ---

QUEUE_SUMMARIES = queries("queue.state", "queue.peek")


def add_and_claim(s: Scene, **args: Any) -> Scene:
    s.call("queue.add", value=VALUE, priority=1, **args)
    return s.first("queue.claim", lease=HOUR_MS)


def fail_and_remove(s: Scene, _: int) -> None:
    add_and_claim(s, id="job", max_attempts=1).then("queue.retry")
    s.call("queue.requeue", id="job")
    s.call("queue.remove", id="job")


def give_back(s: Scene, _: int) -> None:
    add_and_claim(s).then("queue.give_back", unused=True)
    s.call("queue.take")


QUEUE_WORK = {
    "queue.add + queue.take": lambda s, i: (s.call("queue.add", value=VALUE), s.call("queue.take")),
    "queue.claim + queue.done": lambda s, i: add_and_claim(s).then("queue.done"),
}


def add_items(s: Scene, **args: Any) -> None:
    for _ in range(s.n):
        s.call("queue.add", value=VALUE, **args)


def add_due_items(s: Scene) -> None:
    add_items(s, delay=1)
    wait_for(lambda: s.call("queue.state").value()["size"] == s.n, "the items are due")


case("items", {**QUEUE_SUMMARIES, **QUEUE_WORK}, small=100)(add_items)
case("delayed items", {**QUEUE_SUMMARIES, **QUEUE_WORK})(lambda s: add_items(s, delay=HOUR_MS))
case("due items", QUEUE_SUMMARIES)(add_due_items)
case("due and delayed items each", QUEUE_SUMMARIES)(
    lambda s: (add_due_items(s), add_items(s, delay=HOUR_MS))
)


@case(
    "claims",
    {
        **QUEUE_SUMMARIES,
        **QUEUE_WORK,
        "queue.claim + queue.give_back": give_back,
        "queue.extend": lambda s, i: s.pass_grant("queue.extend", "/claims/500-0000000005"),
    },
)
def claims(s: Scene) -> None:
    add_items(s)
    for _ in range(s.n):
        s.call("queue.claim")


@case(
    "dead letters",
    {**queries("queue.dead", limit=10), "queue.retry + requeue + remove": fail_and_remove},
)
def dead_letters(s: Scene) -> None:
    add_items(s, max_attempts=1)
    for _ in range(s.n):
        s.first("queue.claim").then("queue.retry")


@case(
    "waiting takers",
    {
        **QUEUE_SUMMARIES,
        "queue.add to a taker": lambda s, i: (
            s.others.park("queue.take", [{"path": s.path}]),
            s.call("queue.add", value=VALUE).flush(),
            s.others.answer(),
        ),
    },
)
def takers(s: Scene) -> None:
    s.park("queue.take")


# --- registries ---


def follow_change(s: Scene, i: int) -> None:
    s.call("registry.update", id="m5", data=b"%d" % i)
    result = {"more": True}
    while result["more"]:
        result = s.call("registry.list", cursor=s.kept or "").value()
        s.kept = result["cursor"]


def time_out(s: Scene, _: int) -> None:
    version = s.call("registry.join", id="late", health_timeout=100).value()["version"]
    s.call("registry.list", version=version, limit=1).flush()


@case(
    "members",
    {
        **queries("registry.state"),
        **queries("registry.get", id="m5"),
        **queries("registry.list", limit=10),
        **calls("registry.heartbeat", id="m5"),
        **calls("registry.update", id="m5", state="up"),
        "registry.join + registry.leave": lambda s, i: (
            s.call("registry.join", id="new"),
            s.call("registry.leave", id="new"),
        ),
        "registry.update + list with a cursor": follow_change,
        "registry.update + changes": lambda s, i: s.call(
            "registry.changes",
            after=s.call("registry.update", id="m5", state="up").value()["version"] - 1,
        ),
        "registry health timeout": time_out,
    },
)
def members(s: Scene) -> None:
    for i in range(s.n):
        s.call("registry.join", id="m%d" % i, data=VALUE, health_timeout=HOUR_MS)


# --- measuring ---


def is_idle(pid: int) -> bool:
    before = cpu_s(pid)
    time.sleep(0.03)
    return cpu_s(pid) - before < 0.001


def measure(s: Scene, step: Step) -> float:
    """Microseconds. The first round warms up, and shows how many steps fit into a round."""
    wait_for(lambda: is_idle(s.pid), "the server has finished its background work")
    numbers, steps, times = itertools.count(), 1, []
    for _ in range(ROUNDS + 1):
        s.uncounted_s, began, began_wall = 0.0, cpu_s(s.pid), time.monotonic()
        for _ in range(steps):
            step(s, next(numbers))
        s.c.flush()
        times.append((cpu_s(s.pid) - began - s.uncounted_s) / steps)
        if time.monotonic() - began_wall < 0.09:  # else the step waits for a timer
            steps = max(1, min(STEPS_MAX, int(ROUND_S / min(times))))
    return min(times[1:]) * 1e6


def run_case(address: str, pid: int, one: Case, names: List[str], n: int) -> List[float]:
    s = Scene(address, pid, n)
    one.prepare(s)
    s.c.flush()
    times = [measure(s, one.steps[name]) / (n if one.per_unit else 1) for name in names]
    s.others.end()
    s.c.end()
    return times


def built_in_functions() -> Set[str]:
    found = set()
    for name in glob.glob(os.path.join(RECIPES, "*.lua")):
        with open(name, encoding="utf-8") as source:
            found |= {
                "%s.%s" % both
                for both in re.findall(r"^(\w+)\.about\.(\w+) =", source.read(), re.M)
            }
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description="CPU time per operation at two sizes.")
    parser.add_argument(
        "words", nargs="*", help="run only the rows whose first two columns have one of these"
    )
    words = parser.parse_args().words
    begin(180)
    cluster = Cluster(1)
    address, pid, rows = cluster.addresses[0], cluster.pid(1), 0
    Client(address).write("create", "/tidelock/recipes/growth", HELPER, parents=True).write(
        "create", "/growth-result", b""
    ).flush()
    head("Operation", "Size", "Small, µs", "Large, µs", "Ratio")
    for one in CASES:
        names = [
            name
            for name in one.steps
            if not words or any(word in name + " " + one.what for word in words)
        ]
        if not names:
            continue
        times = [run_case(address, pid, one, names, n) for n in (one.small, FACTOR * one.small)]
        for name, small, large in zip(names, *times):
            row(
                name,
                "%d / %d %s" % (one.small, FACTOR * one.small, one.what),
                "%.1f" % small,
                "%.1f" % large,
                ("**%.1f**" if large > RATIO_MAX * small else "%.1f") % (large / small),
            )
        rows += len(names)
    if rows == 0:
        sys.exit("no row has one of these words")
    if not words and built_in_functions() - called:
        sys.exit("these functions have no row: " + ", ".join(sorted(built_in_functions() - called)))


if __name__ == "__main__":
    main()
