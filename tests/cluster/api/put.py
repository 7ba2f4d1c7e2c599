"""put.py -- create-or-replace over the wire, through a follower."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import PATIENT, Cluster, Session, begin, refusal, rule, run, same  # noqa: E402

begin(120)
cluster = Cluster(3, *PATIENT)
client = cluster.connect(cluster.follower(), timeout=60)
HOUR = 3600000


def data(path):
    return client.call("get", path)["data"]


@rule
def a_put_creates_a_node_with_its_parents_and_then_replaces_its_data():
    first = client.call("put", "/a/b/c", b"1")
    client.call("create", "/a/b/c/child", None)
    second = client.call("put", "/a/b/c", b"2")
    same((first["created"], second["created"], data("/a/b/c")), (True, False, b"2"))
    same([second["stat"][field] for field in ("czxid", "version", "numChildren")],
         [first["zxid"], 1, 1])


@rule
def of_concurrent_puts_one_creates_and_none_fails():
    connections = [cluster.connect(node, timeout=60) for node in (1, 2, 3)]
    sent = [(c, c.send("put", "/race/node", b"x")) for _ in range(20) for c in connections]
    results = [c.answer(number) for c, number in sent]
    same(sorted((r["stat"]["version"], r["created"]) for r in results),
         [(i, i == 0) for i in range(60)])


@rule
def a_put_with_a_ttl_never_replaces_a_node_that_lives_differently():
    for created in True, False:
        same(client.call("put", "/beat", b"", ttl_ms=HOUR)["created"], created)
    same(client.call("put", "/beat", b"kept")["stat"]["ttl"], HOUR)
    client.call("put", "/lasting", b"kept")
    for path in "/beat", "/lasting":
        same(refusal(client, "put", path, b"", ttl_ms=2 * HOUR), "node_exists", path)
        same(data(path), b"kept")


@rule
def an_ephemeral_node_keeps_its_owner():
    session = Session(cluster.addresses, 60000)
    session.write("create", "/ephemeral", b"", ephemeral=True)
    same(session.write("put", "/ephemeral", b"new")["stat"]["ephemeralOwner"], session.id)
    same(refusal(client, "put", "/ephemeral/child", b""), "ephemeral_parent")


@rule
def in_a_transaction_a_put_sees_the_earlier_operations_and_fails_with_the_later_ones():
    ops = [["put", "/t/x", b"1"], ["put", "/t/x", b"2"], ["delete", "/t/x"],
           ["put", "/t/x", b"3", {"ttl_ms": HOUR}]]
    same([r["kind"] for r in client.call("multi", ops)["results"]],
         ["create", "set", "delete", "create"])
    ops = [["put", "/t/x", b"4"], ["put", "/t/y", b""], ["check", "/none"]]
    same(refusal(client, "multi", ops), "no_node")
    same((data("/t/x"), refusal(client, "get", "/t/y")), (b"3", "no_node"))


@rule
def a_put_obeys_its_guard_and_rejects_bad_input():
    same(refusal(client, "put", "/guarded", b"", guard=[["/none", 1]]), "guard_failed")
    for path in "", "a", "/a/", "/a//b":
        same(refusal(client, "put", path, b""), "bad_path", path)
    for path in "/tidelock", "/tidelock/recipes/mine", "/tidelock/access/users/eve":
        same(refusal(client, "put", path, b"return {}"), "reserved", path)
    same(refusal(client, "multi", [["put", "/s", b"", {"sequential": True}]]), "bad_params")
    cluster.wait_equal()


run(cluster.log_tails)
