"""costly_triggers.py -- commands that change many nodes split their work if triggers need that."""
import json
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, Connection, Server, begin, free_port, make_folder,  # noqa: E402
                      refusal, rule, run, same)

NODES = 40
# About 16 runs of `_spend` use up the fuel of a write, and 16 of `_copy` fill a transaction.
RECIPE = b"""
local m = { on = { { path = "/spend/**", validate = "_spend" },
                   { path = "/copy/**", react = "_copy" },
                   { path = "/never/*", validate = "_never" } } }
function m._spend() for _ = 1, 100000 do end end
function m._copy(tx) tx:set("/sink", ("x"):rep(1000):rep(200)) end
function m._never(tx, event) while event.kind == "delete" do end end
return m
"""

begin(60)
folder, address = make_folder(), "127.0.0.1:%d" % free_port()
Server("--dev", "--client", address, "--admin", "127.0.0.1:%d" % free_port(),
       "--data", folder + "/data").wait_serving(address)
client = Connection(address)
client.call("create", "/sink", b"")
client.call("create", "/tidelock/recipes/costly", RECIPE, parents=True)


def cli(*words):
    done = subprocess.run([TIDELOCK, "--servers", address, *words], capture_output=True, text=True,
                          timeout=60, check=False)
    return done.returncode, done.stdout + done.stderr


def import_children(top):
    nodes = [{"path": top}] + [{"path": "%s/%02d" % (top, i), "data": "1"} for i in range(NODES)]
    with open(folder + "/nodes.json", "w", encoding="utf-8") as file:
        json.dump({"path": top, "nodes": nodes}, file)
    status, output = cli("import", "json", folder + "/nodes.json")
    same(status, 0, output)
    same(len(client.call("children", top)["children"]), NODES)


def import_and_delete(top, error):
    import_children(top)
    same(refusal(client, "delete_tree", top), error)
    status, output = cli("--output", "json", "delete", "--recursive", top)
    same(status, 0, output)
    same(json.loads(output), {"deleted": NODES + 1})
    same(refusal(client, "stat", top), "no_node")


@rule
def a_subtree_whose_triggers_exceed_the_fuel_is_imported_and_deleted():
    import_and_delete("/spend", "over_budget")


@rule
def a_subtree_whose_triggers_overfill_a_transaction_is_imported_and_deleted():
    import_and_delete("/copy", "too_large")


@rule
def a_trigger_that_fails_for_one_node_stops_the_delete():
    import_children("/never")
    assert cli("delete", "--recursive", "/never")[0] != 0
    same(len(client.call("children", "/never")["children"]), NODES)


run()
