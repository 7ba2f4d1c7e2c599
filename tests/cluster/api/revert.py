"""revert.py -- `tidelock revert` restores subtrees, and a mistake or a repetition loses no node."""
import os
import re
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import PATIENT, Session, begin, refusal, rule, run, same  # noqa: E402

REPLACER = """
local m = { on = { { path = "/app/race/a", react = "_replace" } } }
function m._replace(tx)
  tx:delete("/app/race/b")
  tx:create("/app/race/b", "somebody else's")
end
return m
"""

begin(120)
cluster = Secured(1, *PATIENT)
cluster.add_user("web", "read,create,write,delete /app")
cluster.cli("create", "/app", check=True)
root = cluster.root()


def cli(*words):
    return cluster.cli(*words, user="web", check=True)[1]


def fails(status, *words):
    done = cluster.cli(*words, user="web")
    same(done[0], status, done[1])
    return done[1]


def advice_in(text):
    return re.findall(r"run `tidelock (revert [^`]+)`", text)[0].split()


def nodes(top):
    return {n["path"]: n["data"] for n in root.call("tree", top, data=True)["nodes"]}


def create(top, count):
    root.call("create", top, b"top")
    for first in range(0, count, 1000):
        root.call("multi", [["create", "%s/%d" % (top, i), b"%d" % i]
                            for i in range(first, min(count, first + 1000))])


def children(top):
    return root.call("stat", top)["stat"]["numChildren"]


@rule
def a_deleted_subtree_of_several_pages_returns():
    with cluster.connect("web") as c:
        c.call("create", "/app/tree", b"top")
        c.call("multi", [["create", "/app/tree/n%d" % i, b"%d" % i] for i in range(120)])
        before = [(n["path"], n["data"]) for n in c.call("tree", "/app/tree", data=True)["nodes"]]
        zxid = c.call("delete_tree", "/app/tree")["zxid"]
        same(len(cli("revert", "/app/tree", "--recursive").splitlines()), 121)
        after = c.call("tree", "/app/tree", data=True)["nodes"]
        same([(n["path"], n["data"]) for n in after], before)
        assert "nothing to undo" in cli("revert", "/app/tree", "--recursive", "--at", str(zxid - 1))


@rule
def numbered_nodes_return_and_their_numbers_are_not_issued_again():
    with cluster.connect("web") as c:
        c.call("create", "/app/jobs", b"")
        paths = [c.call("create", "/app/jobs/", b"job", sequential=True)["path"] for _ in range(4)]
        for is_created_again in (False, True):
            before = c.call("delete", paths.pop(0))["zxid"]
            c.call("set", paths[0], b"changed")
            c.call("delete_tree", "/app/jobs")
            if is_created_again:
                c.call("create", "/app/jobs", b"")
            cli("revert", "/app/jobs", "--recursive", "--at", str(before))
            same([(n["path"], n["data"]) for n in c.call("tree", "/app/jobs", data=True)["nodes"]],
                 [("/app/jobs", b"")] + [(path, b"job") for path in paths])
            paths.append(c.call("create", "/app/jobs/", b"job", sequential=True)["path"])
            assert paths[-1] > paths[-2], paths


@rule
def a_revert_invents_no_parent_and_does_not_undo_a_part_of_a_deletion():
    with cluster.connect("web") as c:
        zxid = c.call("create", "/app/up/per/leaf", b"1", parents=True)["zxid"]
        c.call("delete", "/app/up/per/leaf")
        cli("set", "/app/up", "between the steps")
        c.call("delete_tree", "/app/up")
        steps = "--recursive --at %d" % zxid
        for words, advice in ((["/app/up/per/leaf"], "`tidelock revert /app/up --recursive`"),
                              (["/app/up", "--recursive"], steps), (["/app/up"], steps)):
            status, text = cluster.cli("revert", *words, user="web")
            assert status != 0 and advice in text, text
            same(refusal(c, "get", "/app/up"), "no_node")
    cli("revert", "/app/up", *steps.split())
    same(cli("get", "/app/up/per/leaf"), "1")
    cli("delete", "/app/up", "--recursive")
    status, text = cluster.cli("revert", "/app/up", user="web")
    assert status != 0 and "pass --recursive" in text, text


@rule
def a_revert_spares_a_node_that_is_created_again_meanwhile():
    large = b"1" * 900000  # it gets a transaction of its own
    zxid = root.call("create", "/app/race/a", large, parents=True)["zxid"]
    root.call("set", "/app/race/a", b"2")
    root.call("create", "/app/race/b", b"")
    root.call("create", "/tidelock/recipes/replacer", REPLACER.encode(), parents=True)
    status, text = cluster.cli("revert", "/app/race", "--recursive", "--at", str(zxid))
    assert status != 0 and "created again" in text, text
    same(cli("get", "/app/race/b"), "somebody else's")


@rule
def a_revert_without_a_moment_is_one_transaction_and_its_repetition_deletes_nothing():
    create("/app/twice", 800)
    root.call("delete_tree", "/app/twice")
    cli("revert", "/app/twice", "--recursive")
    same(root.call("stat", "/app/twice/799")["stat"]["czxid"],
         root.call("stat", "/app/twice")["stat"]["czxid"])
    text = fails(5, "revert", "/app/twice", "--recursive")
    same(children("/app/twice"), 800)
    cli(*advice_in(text))
    same(refusal(root, "get", "/app/twice"), "no_node")


@rule
def a_revert_of_several_transactions_needs_a_moment_and_continues_when_it_is_repeated():
    create("/app/large", 1500)
    root.call("delete_tree", "/app/large")
    command = advice_in(fails(5, "revert", "/app/large", "--recursive"))
    same(refusal(root, "get", "/app/large"), "no_node")
    root.call("create", "/tidelock/recipes/stopper", b"""return {
      on = { { path = "/app/large/999", validate = "_stop" } },
      _stop = function() error("stop") end }""", parents=True)
    status, text = cluster.cli(*command, user="web")
    assert status != 0 and "if it is interrupted" in text and "is partly applied, to" in text, text
    assert 0 < children("/app/large") < 1500
    root.call("delete", "/tidelock/recipes/stopper")
    cli(*command)
    same(children("/app/large"), 1500)
    assert "nothing to undo" in cli(*command)


@rule
def a_held_lock_stops_a_revert_only_after_the_values_have_returned():
    zxid = root.call("create", "/app/held/a", b"good", parents=True)["zxid"]
    root.call("set", "/app/held/a", b"bad")
    root.call("create", "/app/held/locks", b"")
    holder = Session([cluster.socket_of(0)])
    holder.write("call", "lock.acquire", {"path": "/app/held/locks/l"})
    text = fails(5, "revert", "/app/held", "--recursive", "--at", str(zxid))
    assert "not_empty" in text and "partly applied, to 1 of 2 nodes" in text, text
    same(cli("get", "/app/held/a"), "good")


@rule
def a_container_may_go_with_its_last_child_between_two_transactions():
    zxid = root.call("create", "/app/box", b"")["zxid"]
    root.call("create", "/app/box/c", b"", container=True)
    root.call("multi", [["create", "/app/box/c/%d" % i, b""] for i in range(504)])  # a full batch
    cli("revert", "/app/box", "--recursive", "--at", str(zxid))
    same(children("/app/box"), 0)


@rule
def a_moment_that_the_cluster_never_had_is_refused():
    zxid = root.call("create", "/app/at/a", b"1", parents=True)["zxid"]
    now = int(time.time())
    for moment, cause in ((now, "before the cluster's first"), (now * 1000, "not a Unix time"),
                          ("2001-01-01T00:00:00Z", "before the cluster's first"),
                          (zxid * 2, "after the latest")):
        for words in (["revert", "/app/at", "--recursive"], ["get", "/app/at/a"]):
            assert cause in fails(2, *words, "--at", str(moment))
    same(cli("get", "/app/at/a"), "1")


@rule
def a_subtree_returns_without_its_erased_nodes():
    for path in ("pw", "a", "dir/child"):
        root.call("create", "/app/some/" + path, b"1", parents=True)
    before = nodes("/app/some")
    root.call("delete_tree", "/app/some")
    for path in ("pw", "dir"):
        root.call("history.erase", "/app/some/" + path)
    text = cli(*advice_in(fails(4, "revert", "/app/some/a")))
    assert "/app/some/pw is not reverted" in text and "/app/some/dir is not" in text, text
    same(list(nodes("/app/some")), ["/app/some", "/app/some/a"])
    root.call("create", "/app/some/dir", before["/app/some/dir"])
    cli(*advice_in(text))
    del before["/app/some/pw"]
    same(nodes("/app/some"), before)


@rule
def an_erased_value_is_not_guessed_from_later_changes():
    root.call("create", "/app/later/a", b"1", parents=True)
    at = str(root.call("create", "/app/later/pw", b"1")["zxid"])
    root.call("set", "/app/later/pw", b"2")
    root.call("history.erase", "/app/later/pw")
    assert "may include its latest change" in fails(1, "revert", "/app/later", "--recursive")
    root.call("history.erase", "/app/later")
    root.call("multi", [["set", "/app/later/pw", b"3"], ["set", "/app/later/a", b"3"]])
    cli("revert", "/app/later", "--recursive", "--at", at)
    same((cli("get", "/app/later/pw"), cli("get", "/app/later/a")), ("3", "1"))
    for command in ("get", "revert"):
        text = fails(1, command, "/app/later/pw", "--at", at)
        assert "has erased" in text and "current state" not in text, text


run(cluster.log_tails)
