"""openapi.py -- /v1/openapi.json describes the routes, and the functions that its caller may call.

`.ci/nightly` passes a validator's command, which gets the document's file as a further argument.
"""
import json
import os
import re
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from http_api import Http  # noqa: E402
from secured import Secured  # noqa: E402
from tidelock import begin, rule, run, same  # noqa: E402

SHOP = br"""
local function nothing() end
return { sell = nothing, browse = nothing, plain = nothing, _private = nothing, about = {
  sell = {
    doc = 'Sells "tickets".\n',
    args = { count = { "natural", max = 9, doc = "How many." }, note = "string?",
             seats = { "list?", of = { row = { "integer" } }, min = 1 },
             prices = { "map", of = "number" }, kind = { "string", one_of = { "a", "b" } } },
    result = { "record?", fields = { receipt = "bytes", ["..."] = "any" } },
    errors = { sold_out = "No seats." } },
  browse = { args = {}, result = "nil" } } }
"""
begin(120)
cluster = Secured(1)
with cluster.root() as root:
    root.call("create", "/tidelock/recipes/shop", SHOP, parents=True)
cluster.add_user("seller", "shop /shop")
cluster.add_user("visitor", "shop.browse /shop", "shop:browse /other", "read /shop")
cluster.add_user("locker", "lock /locks")


def without_duplicates(pairs):
    same(len(dict(pairs)), len(pairs), "the number of distinct keys in %r" % [k for k, _ in pairs])
    return dict(pairs)


def document(user):
    api = Http(cluster.admin_ports[0], cluster.tls, Authorization="Bearer " + cluster.keys[user])
    response = api.ask("GET", "/v1/openapi.json")
    same(response.outcome(), "200")
    return json.loads(response.body, object_pairs_hook=without_duplicates)


def functions(user):
    return {path[9:] for path in document(user)["paths"] if re.match(r"/v1/call/\w", path)}


@rule
def the_routes_are_listed_and_every_reference_exists():
    whole = document("visitor")
    same(sorted(whole["paths"]["/v1/nodes/{path}"]), ["delete", "get", "put"])
    assert {"$ref": "#/components/parameters/ttl"} in \
        whole["paths"]["/v1/locks/{path}"]["post"]["parameters"]
    for kind, name in re.findall(r'"#/components/(\w+)/([^"]+)"', json.dumps(whole)):
        assert name in whole["components"][kind], name


@rule
def declared_types_become_schemas():
    sell = document("seller")["paths"]["/v1/call/shop.sell"]["post"]
    integer = {"type": "integer", "format": "int64"}
    row = {"type": "object", "properties": {"row": integer}, "required": ["row"]}
    same(sell["requestBody"]["content"]["application/json"]["schema"], {
        "type": "object", "required": ["count", "kind", "prices"], "properties": {
            "count": {**integer, "minimum": 0, "maximum": 9, "description": "How many."},
            "kind": {"type": "string", "enum": ["a", "b"]},
            "note": {"type": "string", "nullable": True},
            "prices": {"type": "object", "additionalProperties": {"type": "number"}},
            "seats": {"type": "array", "nullable": True, "minItems": 1, "items": row}}})
    value = sell["responses"]["200"]["content"]["application/json"]["schema"]["properties"]["value"]
    same([value[key] for key in ("nullable", "required", "additionalProperties")],
         [True, ["receipt"], True])
    assert re.fullmatch(r'Sells "tickets".*`sold_out`: No seats.', sell["description"], re.S)


@rule
def a_user_sees_only_the_functions_that_it_may_call():
    same(functions("seller"), {"shop.sell", "shop.browse", "shop.plain"})
    same({name for name in functions("visitor") if name.startswith("shop.")}, {"shop.browse"})
    assert "queue.add" in functions("visitor")
    same({name.split(".")[0] for name in functions("locker")} & {"lock", "shop"}, {"lock"})
    with cluster.root() as root:
        root.call("user.deny", "seller", "shop.sell /")
        same(functions("seller"), {"shop.browse", "shop.plain"})
        same(root.call("user.refused")["refused"], [], "the denials in the audit log")


if sys.argv[1:]:
    @rule
    def the_validator_accepts_the_document():
        cluster.add_user("reader", "read /")
        file = os.path.join(cluster.folder, "openapi.json")
        with open(file, "w", encoding="utf-8") as out:
            json.dump(document("reader"), out)
        subprocess.run([*sys.argv[1:], file], check=True, stdout=sys.stderr)


run()
