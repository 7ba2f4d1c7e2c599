#!/usr/bin/env python3
"""timers.py -- the cost of timers, puts and calls does not depend on the number of recipes.

    TIDELOCK_BUILD=build python3 tests/bench/timers.py [--counts 1000,10000] [--servers 3]

For each count, a new cluster runs that many one-shot timers that are due at the same time. It then
runs as many scheduled triggers that are due together: first ten in each recipe, and then one in
each recipe, so that every run compiles a recipe. Costs are the leader's CPU time. Exits with 1 if
timers finish more than two seconds after their time.
"""
import argparse
import os
import signal
import sys
import time
from typing import Any, Callable, Dict, List

from measure import cpu_s, head, resident_bytes, row, seconds_until_served
from tidelock import Cluster, Connection, begin, wait_for

DAY_MS = 86400000
LATE_MS_MAX = 2000
SAMPLES = 2000
WINDOW = 100  # requests in flight

ONE_SHOTS = """return {
  set = function(tx, args)
    for _ = 1, args.count do tx:later(math.max(args.due - tx:now(), 0), "_run") end
  end,
  _run = function(tx) tx:create("/one-shot/", nil, { sequential = true }) end,
}"""
SCHEDULED = """local m = { on = {} }
for i = 1, %d do
  m.on[i] = { every = %d, at = %d, run = "_run" .. i }
  m["_run" .. i] = function(tx) tx:create("%s/", nil, { sequential = true }) end
end
function m.get() return 1 end
return m"""


def now_ms() -> int:
    return int(time.time() * 1000)


def pipeline(c: Connection, count: int, request: Callable[[int], List[Any]]) -> None:
    for first in range(0, count, WINDOW):
        for sent in [c.send(*request(i)) for i in range(first, min(first + WINDOW, count))]:
            c.answer(sent)


def cost_us(pid: int, c: Connection, request: Callable[[int], List[Any]]) -> int:
    before = cpu_s(pid)
    pipeline(c, SAMPLES, request)
    return round((cpu_s(pid) - before) * 1e6 / SAMPLES)


def late_ms(c: Connection, path: str, count: int, due_ms: int) -> int:
    """From the timers' time until a client sees that all have run."""
    assert now_ms() < due_ms, "the setup took too long: raise --lead"
    time.sleep((due_ms - now_ms()) / 1000)
    wait_for(lambda: c.call("stat", path)["stat"]["numChildren"] >= count, "the timers run", 120)
    return now_ms() - due_ms


def measure(count: int, servers: int, lead_s: float) -> Dict[str, int]:
    cluster = Cluster(servers)
    leader = cluster.leader()
    c, pid, result = cluster.connect(leader, 60), cluster.pid(leader), {"Timers and recipes": count}
    for path in "/one-shot", "/tens", "/ones":
        c.call("create", path, "")
    c.call("create", "/tidelock/recipes/once", ONE_SHOTS, parents=True)
    due_ms = now_ms() + 1000
    pipeline(c, count // 100, lambda _: ["call", "once.set", {"due": due_ms, "count": 100}])
    result["One-shot timers finish after, ms"] = late_ms(c, "/one-shot", count, due_ms)

    for path, each in ("/tens", 10), ("/ones", 1):
        due_ms = now_ms() + int(1000 + lead_s * count / each / 10)
        source = SCHEDULED % (each, DAY_MS, due_ms % DAY_MS, path)
        prefix = "/tidelock/recipes" + path
        pipeline(c, count // each, lambda i: ["create", prefix + str(i), source])
        result["Scheduled triggers, %d in each recipe, finish after, ms" % each] = late_ms(
            c, path, count, due_ms)
    result["Put, us"] = cost_us(
        pid, c, lambda i: ["set", "/tidelock/recipes/ones%d" % (i % 1000), source])
    result["Call of one recipe, us"] = cost_us(pid, c, lambda _: ["call", "ones0.get", None])
    pipeline(c, count, lambda i: ["call", "ones%d.get" % i, None])
    result["Call of each recipe in turn, us"] = cost_us(
        pid, c, lambda i: ["call", "ones%d.get" % (i % count), None])
    result["Leader's memory, MiB"] = resident_bytes(pid) >> 20
    assert cluster.leader() == leader, "the leader has changed"
    if servers >= 3:
        follower = cluster.nodes[cluster.follower()]
        os.kill(pid, signal.SIGKILL)
        outage_s = seconds_until_served(follower, time.monotonic())
        result["Outage after the leader is killed, ms"] = round(outage_s * 1000)
    cluster.dev("stop")
    return result


def main() -> int:
    parser = argparse.ArgumentParser(description="The cost of many timers and recipes.")
    parser.add_argument("--counts", default="1000,10000", help="multiples of 1000")
    parser.add_argument("--servers", type=int, default=3)
    parser.add_argument("--lead", type=float, default=6, help="seconds to put 10,000 recipes")
    args = parser.parse_args()
    begin(3600)
    results = [measure(int(count), args.servers, args.lead) for count in args.counts.split(",")]
    first, *names = results[0]
    head(first, *(result[first] for result in results))
    for name in names:
        row(name, *(result[name] for result in results))
    late = [value for result in results for name, value in result.items() if "finish" in name]
    return 1 if max(late) > LATE_MS_MAX else 0


if __name__ == "__main__":
    sys.exit(main())
