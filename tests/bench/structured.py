#!/usr/bin/env python3
"""structured.py -- measures the cost of encoding and decoding 10 KB of JSON and MessagePack in a
recipe.

    export TIDELOCK_BUILD=...
    python3 tests/bench/structured.py

One server runs queries that convert the same value repeatedly, and queries that do not. The cost is
the difference in CPU time. The minimum of many rounds is used, because other load only adds time.
It is a benchmark and never fails.
"""
import json
from typing import Any, Dict

from measure import cpu_s, head, row
from tidelock import Cluster, Connection, begin

BYTES = 10240
TIMES = 20  # per query: less than half of its fuel
QUERIES = 5
ROUNDS = 30
RECIPE = """
local m <const> = {}
local texts <const> = %s
local times <const> = %d
for _, forms in ipairs { json, msgpack } do
  local name <const> = forms == json and "json" or "msgpack"
  m[name .. "_decode"] = function(_, kind)
    local text <const> = forms.encode(json.decode(texts[kind]))
    for _ = 1, times do forms.decode(text) end
  end
  m[name .. "_encode"] = function(_, kind)
    local value <const> = json.decode(texts[kind])
    for _ = 1, times do forms.encode(value) end
  end
  m[name .. "_none"] = function(_, kind) forms.encode(json.decode(texts[kind])) end
end
return m
"""


def grown(make: Any) -> str:
    """Returns an object with as many members as fit into 10 KB."""
    value: Dict[str, Any] = {}
    while len(json.dumps(value, separators=(",", ":"))) < BYTES:
        value["member%d" % len(value)] = make(len(value))
    return json.dumps(value, separators=(",", ":"))


TEXTS = {"flags": grown(lambda i: {"on": i % 2 == 0, "users": ["ann", "bob"], "percent": i}),
         "numbers": grown(lambda i: [i * 7919, i + 0.25, -i]),
         "text": grown(lambda i: "a line of text that somebody wrote, \"with words\" " * 4)}


def main() -> None:
    begin(600)
    cluster = Cluster(1)
    texts = ", ".join("%s = [==[%s]==]" % item for item in TEXTS.items())
    source = RECIPE % ("{%s}" % texts, TIMES)
    with Connection(cluster.servers) as c:
        def price(function: str, kind: str) -> float:
            """Returns the server's minimum CPU time for one query, in microseconds."""
            best = float("inf")
            for _ in range(ROUNDS):
                begun = cpu_s(cluster.pid(1))
                for _ in range(QUERIES):
                    c.call("query", "structured." + function, kind)
                best = min(best, (cpu_s(cluster.pid(1)) - begun) * 1e6 / QUERIES)
            return best

        c.call("create", "/tidelock/recipes/structured", source.encode(), parents=True)
        head("us for 10 KB", *TEXTS)
        for name in ("json_decode", "json_encode", "msgpack_decode", "msgpack_encode"):
            none = name.split("_")[0] + "_none"
            row(name.replace("_", "."), *("%.0f" % ((price(name, kind) - price(none, kind)) / TIMES)
                                          for kind in TEXTS))


main()
