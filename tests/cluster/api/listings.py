"""listings.py -- listings of several pages on the wire, in recipes and on the command line.

Method: a transaction moves a node from one end of a large directory to the other between pages.
"""
import contextlib
import json
import os
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import OK, answers, cli  # noqa: E402
from tidelock import Cluster, Session, begin, refusal, rule, run, same  # noqa: E402

begin(120)
cluster = Cluster(1)
reader, writer = cluster.connect(1), cluster.connect(1)
os.environ["TIDELOCK_SERVERS"] = cluster.addresses[0]
NAMES = ["m%05d" % i for i in range(10000)]
writer.call("create", "/d/a", b"first", parents=True)
for first in range(0, len(NAMES), 1000):
    writer.call("multi", [["create", "/d/" + name, b"x"] for name in NAMES[first:first + 1000]])


def move(old, new):
    writer.call("multi", [["delete", "/d/" + old], ["create", "/d/" + new, b"first"]])


@contextlib.contextmanager
def moving():
    stop = threading.Event()

    def repeat():
        while not stop.is_set():
            move("a", "z")
            move("z", "a")

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def expect_one_moment(names, what):
    assert names in (["a"] + NAMES, NAMES + ["z"]), "%s has %d names" % (what, len(names))


@rule
def a_snapshot_outlives_its_subtree_and_ends_with_its_last_page():
    writer.call("multi", [["create", path, b"old"] for path in ("/t", "/t/a", "/t/b", "/t/b/c")])
    page = reader.call("tree", "/t", limit=2, snapshot=0, data=True)
    writer.call("set", "/t/b", b"new")
    writer.call("delete_tree", "/t")
    options = {"after": "/t/a", "snapshot": page["snapshot"], "data": True}
    rest = reader.call("tree", "/t", **options)
    same([(n["path"], n["data"]) for n in rest["nodes"]], [("/t/b", b"old"), ("/t/b/c", b"old")])
    same((rest["zxid"], rest["more"]), (page["zxid"], False))
    same(refusal(reader, "tree", "/t", **options), "bad_option")


@rule
def a_snapshot_serves_only_its_connection_path_and_method():
    snapshot = reader.call("children", "/d")["snapshot"]
    same(refusal(writer, "children", "/d", snapshot=snapshot), "bad_option")
    same(refusal(reader, "children", "/", snapshot=snapshot), "bad_option")
    same(refusal(reader, "tree", "/d", snapshot=snapshot), "bad_option")
    same(refusal(reader, "children", "/d", snapshot=snapshot), "ok")


@rule
def a_page_without_the_option_shows_the_current_state():
    reader.call("children", "/d")
    move("a", "z")
    same(reader.call("children", "/d", after=NAMES[-1])["children"], ["z"])
    move("z", "a")
    assert "snapshot" not in reader.call("children", "/d", limit=1)


@rule
def ls_tree_and_export_are_of_one_moment_under_continuous_writes():
    with moving():
        for _ in range(5):
            expect_one_moment(answers("ls", "/d")["children"], "ls")
            expect_one_moment([n["name"] for n in answers("tree", "/d")["children"]], "tree")
            status, out, err = cli("export", "json", "/d")
            same((status, err), (OK, ""))
            expect_one_moment([n["path"][3:] for n in json.loads(out)["nodes"][1:]], "the export")


@rule
def ls_with_a_limit_reports_whether_more_names_follow():
    for limit, more in (1499, True), (1500, False):
        listed = answers("ls", "/d", "--after", NAMES[-1501], "--limit", str(limit))
        same((listed["children"], listed["more"]), (NAMES[-1500:][:limit], more))


@rule
def a_listing_larger_than_the_commands_memory_is_complete():
    writer.call("create", "/large", None)
    for i in range(20):
        writer.call("create", "/large/%02d" % i, b"%02d" % i * 500000)
    status, out, _ = cli("export", "json", "/large")
    same((status, [n["data"][-2:] for n in json.loads(out)["nodes"][1:]]),
         (OK, ["%02d" % i for i in range(20)]))


@rule
def a_recipe_gets_all_children_or_an_error():
    source = b"return { count = function(tx, a) return #tx:children('/d', a.after, a.limit) end }"
    Session(cluster.addresses).write("create", "/tidelock/recipes/app", source, parents=True)
    same(refusal(reader, "query", "app.count", {}), "too_large")
    same(reader.call("query", "app.count", {"after": "a"})["value"], 10000)
    same(reader.call("query", "app.count", {"limit": 10000})["value"], 10000)


@rule
def a_query_gets_a_snapshot_only_if_it_pages():
    source = b"""return { page = function(tx, a) return tx:page(a.path, a.after, 1) end,
                          echo = function(_, a) return a end }"""
    Session(cluster.addresses).write("create", "/tidelock/recipes/pages", source, parents=True)
    for name in "ab":
        writer.call("create", "/p/" + name, b"", parents=True)
    assert not reader.call("query", "pages.page", {"path": "/p"}).get("snapshot")
    assert not reader.call("query", "pages.echo", {"path": "/p", "anymore": True}).get("snapshot")
    large = {"path": "/p", "items": "x" * 200000, "more": True}
    assert reader.call("query", "pages.echo", large)["snapshot"]
    first = reader.call("query", "pages.page", {"path": "/p"}, snapshot=0)
    writer.call("delete", "/p/b")
    second = reader.call("query", "pages.page", {"path": "/p", "after": first["value"]["more"]},
                         snapshot=first["snapshot"])
    same([node["name"] for node in second["value"]["nodes"]], ["b"])


run()
