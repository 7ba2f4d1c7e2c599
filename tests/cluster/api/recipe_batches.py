"""recipe_batches.py -- long paths, long IDs and large items make the batches of the built-in
recipes shorter, and never block a queue or a registry.

Method: one server. Each rule builds its state with the recipe's own functions.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import Cluster, Refused, Session, begin, rule, run, same, wait_for  # noqa: E402

begin(300)
cluster = Cluster(1)


class Client(Session):
    def __init__(self):
        super().__init__(cluster.addresses, timeout_ms=60000)

    def call(self, function, **args):
        return self.write("call", function, args)["value"]

    def close(self):
        self.insist("session.close", self.id)


me = Client()


def take_all(path, count):
    for _ in range(count):
        me.call("queue.take", path=path)
    same(me.call("queue.state", path=path)["size"], 0)


def follow(path, after, count):
    changes = []
    while len(changes) < count:
        page = me.call("registry.changes", path=path, after=after)
        assert not page["lost"]
        changes, after = changes + page["changes"], page["version"]
    return changes


def ids_of_one_share(count, size):
    """The last character makes the hash of registry.lua a multiple of 64."""
    for i in range(count):
        head, h = ("%05d" % i).rjust(size - 1, "m"), 0
        for byte in head.encode():
            h = (h * 31 + byte) % 64
        yield head + next(chr(c) for c in range(48, 112) if (h * 31 + c) % 64 == 0)


@rule
def many_due_items_below_a_long_path_are_delivered():
    path = "/" + "q" * 939
    for _ in range(600):
        me.call("queue.add", path=path, value="x", delay=1)
    take_all(path, 600)


@rule
def abandoned_and_due_items_below_a_deep_path_are_delivered():
    path, worker = "/a" * 470, Client()
    for _ in range(60):
        me.call("queue.add", path=path, value="x", max_attempts=5)
        worker.call("queue.claim", path=path)
    worker.close()
    for _ in range(60):
        me.call("queue.add", path=path, value="x", delay=1)
    take_all(path, 120)


@rule
def the_fuel_that_a_call_sees_falls_before_its_time_runs_out():
    me.write("create", "/tidelock/recipes/slow", '''return { f = function(tx)
      local a, b, steps = ("x"):rep(200000) .. "a", ("x"):rep(200000) .. "b", 0
      while tx:fuel() > 600000 and a < b do steps = steps + 1 end
      return steps
    end }''', parents=True)
    assert me.call("slow.f") > 0


@rule
def an_id_that_is_too_long_for_a_dead_letter_is_rejected():
    try:
        me.call("queue.add", path="/" + "d" * 757, value="x", id="i" * 255, max_attempts=1)
    except Refused as refused:
        assert "too long together" in refused.message, refused.message
    else:
        raise AssertionError("the item was added")
    path = "/" + "d" * 756
    me.call("queue.add", path=path, value="x", id="i" * 255, max_attempts=1)
    same(me.call("queue.retry", **me.call("queue.claim", path=path))["dead"], True)


@rule
def every_member_of_a_full_share_is_reported_once_when_it_is_gone():
    ids, staying, dying = list(ids_of_one_share(900, 990)), Client(), Client()
    for i, member in enumerate(ids):
        joined = (staying if i < 500 else dying).call("registry.join", path="/svc", id=member)
    dying.close()
    staying.call("registry.leave", path="/svc", id=ids[499])
    changes = follow("/svc", joined["token"], 401)
    same(sorted(change["id"] for change in changes), sorted(ids[499:]))
    same({change["kind"] for change in changes}, {"left"})


@rule
def members_below_a_path_of_digits_are_reported():
    path, dying = "/" + "1" * 400, Client()
    for i in range(150):
        joined = dying.call("registry.join", path=path, id="m%d" % i)
    dying.close()
    same(len(follow(path, joined["token"], 150)), 150)


@rule
def a_page_of_large_changes_fits_into_a_response():
    ids = [str(i).ljust(900, "x") for i in range(250)]
    tokens = [me.call("registry.join", path="/big", id=member, data="d" * 4096,
                      health_timeout=1000)["token"] for member in ids]
    wait_for(lambda: me.call("registry.get", path="/big", id=ids[-1])["state"] == "down",
             "the last member is down")
    for token in tokens[::5]:
        assert me.call("registry.changes", path="/big", after=token)["changes"]


run(cluster.log_tails)
