"""revert.py -- `tidelock revert` restores subtrees, and a mistake or a repetition loses no node."""
import os
import pty
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import advice_in  # noqa: E402
from secured import Secured  # noqa: E402
from tidelock import PATIENT, TIDELOCK, Session, begin, refusal, rule, run, same  # noqa: E402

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
worker = Session([cluster.socket_of(0)], timeout_ms=120000)


def cli(*words):
    return cluster.cli(*words, user="web", check=True)[1]


def fails(status, *words):
    done = cluster.cli(*words, user="web")
    same(done[0], status, done[1])
    return done[1]


def undo(*words):
    """Runs the command that a revert without a named change proposes."""
    return cli(*advice_in(fails(2, "revert", *words)))


def call(function, path, **args):
    return worker.write("call", function, dict(args, path=path))["value"]


def mark_moment():
    return str(root.call("set", "/app", b"")["zxid"])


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
        same(len(undo("/app/tree", "--recursive").splitlines()), 121)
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
        c.call("create", "/app/up/per/leaf", b"1", parents=True)
        first = c.call("delete", "/app/up/per/leaf")["zxid"]
        cli("set", "/app/up", "between the steps")
        last = c.call("delete_tree", "/app/up")["zxid"]
        steps = "%d..%d --recursive" % (first, last)
        for words, advice in ((["/app/up/per/leaf"], "`tidelock revert /app/up --recursive`"),
                              (["/app/up", "--recursive"], steps),
                              (["/app/up", str(last), "--recursive"], steps)):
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
    assert status == 5 and "/app/race/b is not reverted" in text, text
    same(cli("get", "/app/race/b"), "somebody else's")


@rule
def a_revert_undoes_only_the_named_change_and_only_once():
    for name in "ab":
        root.call("create", "/app/once/" + name, b"good", parents=True)
    mistake = str(root.call("set", "/app/once/a", b"bad")["zxid"])
    root.call("set", "/app/once/b", b"somebody else's")
    command = "revert", "/app/once", mistake, "--recursive"
    same(cli(*command), "set /app/once/a\n")
    assert "nothing to undo" in cli(*command)
    root.call("set", "/app/once/a", b"bad")
    assert "/app/once/a is not reverted" in fails(5, *command)
    same(list(nodes("/app/once").values()), [None, b"bad", b"somebody else's"])
    assert "no recorded change" in fails(4, "revert", "/app/once/b", mistake)


@rule
def a_terminal_is_asked():
    root.call("create", "/app/asked", b"good")
    root.call("set", "/app/asked", b"bad")
    for answer, status, value in ((b"n\n", 1, "bad"), (b"y\n", 0, "good")):
        ours, theirs = pty.openpty()
        os.write(ours, answer)
        done = subprocess.run([TIDELOCK, "--servers", cluster.socket_of(0), "revert", "/app/asked"],
                              stdin=theirs, capture_output=True, text=True, check=False)
        os.close(ours)
        os.close(theirs)
        same((done.returncode, cli("get", "/app/asked")), (status, value), done.stderr)
        assert "set /app/asked" in done.stdout and "[y/N]" in done.stderr, done


@rule
def a_configuration_returns_as_one_thing_and_keeps_its_versions():
    call("config.put", "/app/config", data="last 1")
    moment = mark_moment()
    call("config.put", "/app/config", data="last 2")
    same(cli("revert", "/app/config", "--recursive", "--at", moment), "set /app/config\n")
    same([call("config.get", "/app/config")[key] for key in ("version", "data")], [3, "last 1"])
    before = nodes("/app/config")
    root.call("delete_tree", "/app/config")
    same(undo("/app/config"), "create /app/config\n")
    same(nodes("/app/config"), before)


@rule
def a_deleted_sequence_and_queue_return_without_what_was_used():
    call("id.next", "/app/shop/ids")
    for value in ("paid", "open"):
        call("queue.add", "/app/shop/jobs", value=value, id=value)
    moment = mark_moment()
    call("id.next", "/app/shop/ids", count=99)
    same(call("queue.take", "/app/shop/jobs")["value"], "paid")
    cli("delete", "/app/shop", "--recursive")
    call("lock.acquire", "/app/shop/lock")  # it creates a temporary /app/shop
    same(cli("revert", "/app/shop", "--recursive", "--at", moment),
         "set /app/shop\ncreate /app/shop/ids\ncreate /app/shop/jobs\n")
    same(call("id.next", "/app/shop/ids")["first"], 101)
    same(call("queue.take", "/app/shop/jobs")["value"], "open")
    text = cli("revert", "/app/shop", "--recursive", "--at", moment)
    assert "/app/shop/jobs is not reverted" in text and "/app/shop/ids is not" in text, text
    same(call("queue.take", "/app/shop/jobs", **{"try": True}), None)


@rule
def a_recipe_is_known_by_its_mark_and_look_alikes_are_ordinary_nodes():
    root.call("create", "/tidelock/recipes/desk", b"""return { book = function(tx, args)
      tx:claim(args.path) tx:create(args.path .. "/seats/" .. args.seat, "", { parents = true })
    end }""", parents=True)
    call("desk.book", "/app/own/desk", seat="1")
    root.call("create", "/app/own/items/limit", b"limit 1", parents=True)
    moment = mark_moment()
    call("desk.book", "/app/own/desk", seat="2")
    root.call("set", "/app/own/items/limit", b"limit 2")
    text = cli("revert", "/app/own", "--recursive", "--at", moment)
    assert "/app/own/desk is not reverted" in text, text
    same((children("/app/own/desk/seats"), cli("get", "/app/own/items/limit")), (2, "limit 1"))


@rule
def a_deletion_of_more_data_than_one_transaction_records_is_undone():
    root.call("create", "/app/heavy", b"")
    for number in range(36):
        root.call("create", "/app/heavy/%d" % number, b"%d" % (number % 10) * 1000000)
    same(refusal(root, "delete_tree", "/app/heavy"), "too_large")
    cli("delete", "/app/heavy", "--recursive")
    undo("/app/heavy", "--recursive")
    same((children("/app/heavy"), root.call("get", "/app/heavy/7")["data"]), (36, b"7" * 1000000))


@rule
def a_revert_of_several_transactions_continues_when_it_is_repeated():
    create("/app/large", 1500)
    root.call("delete_tree", "/app/large")
    command = advice_in(fails(2, "revert", "/app/large", "--recursive"))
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
def a_held_lock_is_named_and_the_values_return():
    zxid = root.call("create", "/app/held/a", b"good", parents=True)["zxid"]
    root.call("set", "/app/held/a", b"bad")
    root.call("create", "/app/held/locks", b"")
    holder = Session([cluster.socket_of(0)])
    holder.write("call", "lock.acquire", {"path": "/app/held/locks/l"})
    text = cli("revert", "/app/held", "--recursive", "--at", str(zxid))
    assert "/app/held/locks is not reverted" in text, text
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
    command = advice_in(fails(2, *advice_in(fails(4, "revert", "/app/some/a"))))
    text = cli(*command)
    assert "/app/some/pw is not reverted" in text and "/app/some/dir is not" in text, text
    same(list(nodes("/app/some")), ["/app/some", "/app/some/a"])
    root.call("create", "/app/some/dir", before["/app/some/dir"])
    cli(*command)
    del before["/app/some/pw"]
    same(nodes("/app/some"), before)


@rule
def an_erased_value_is_not_guessed_from_later_changes():
    root.call("create", "/app/later/a", b"1", parents=True)
    at = str(root.call("create", "/app/later/pw", b"1")["zxid"])
    root.call("set", "/app/later/pw", b"2")
    root.call("history.erase", "/app/later/pw")
    assert "/app/later/pw is not reverted" in fails(2, "revert", "/app/later", "--recursive")
    root.call("history.erase", "/app/later")
    root.call("multi", [["set", "/app/later/pw", b"3"], ["set", "/app/later/a", b"3"]])
    cli("revert", "/app/later", "--recursive", "--at", at)
    same((cli("get", "/app/later/pw"), cli("get", "/app/later/a")), ("3", "1"))
    for command in ("get", "revert"):
        text = fails(1, command, "/app/later/pw", "--at", at)
        assert "has erased" in text and "current state" not in text, text


run(cluster.log_tails)
