"""shell_trees.py -- several operations as one transaction, and subtrees as JSON.

Method: one server. Trees with every kind of node are exported, imported at another path, and
compared node by node. A tree of several pages is edited before it is imported.
"""
import json
import os
import sys
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import cli, fails, prints  # noqa: E402
from tidelock import Cluster, Session, begin, make_folder, rule, run, same  # noqa: E402

USAGE, NOT_FOUND, CONFLICT = 2, 4, 5

begin(90)
cluster = Cluster(1)
os.environ["TIDELOCK_SERVERS"] = cluster.servers
session = Session(cluster.addresses)
folder = make_folder()


def export(path: str) -> list[dict[str, object]]:
    """Returns the subtree's nodes, with paths relative to `path`."""
    status, out, err = cli("export", "json", path)
    same((status, err), (0, ""), path)
    return [dict(node, path=node["path"][len(path):]) for node in json.loads(out)["nodes"]]


def file(value: object) -> str:
    path = os.path.join(folder, "tree.json")
    with open(path, "w", encoding="utf-8") as out:
        out.write(value if isinstance(value, str) else json.dumps(value, indent=1))
    return path


def result(*words: str) -> dict[str, int]:
    status, out, err = cli("-o", "json", "import", "json", *words)
    same((status, err), (0, ""), " ".join(words))
    return json.loads(out)


# --- transactions ---


@rule
def an_operation_is_done_as_typed_or_rejected() -> None:
    fails(USAGE, "single quotes", "txn", 'create /typed {"a":"b"}')
    fails(USAGE, "ephemeral", "txn", "create /typed --ephemeral")
    prints('/typed\n{"a":"b"}\n', "txn", """create /typed '{"a":"b"}'""", "get /typed")


@rule
def all_operations_are_done_or_none() -> None:
    prints("/t\n/t/job-0000000000\ntwo words\n", "txn", "create /t 'two words'",
           "create /t/job- --sequential", "check /t --version 0", "absent /u", "get /t")
    fails(CONFLICT, "bad_version", "txn", "set /t lost", "check /t --version 7")
    fails(CONFLICT, "node_exists", "txn", "delete /t/job-0000000000", "absent /t")
    fails(NOT_FOUND, "(/none)", "txn", "set /t lost", "check /none")
    prints("two words", "get", "/t")
    prints("", "txn", data=b"# from input\n\nset /t 1\ncopy /t /v\ndelete /v --recursive\n")
    prints("1", "get", "/t")
    prints("job-0000000000\n", "ls", "/t")
    answer = json.loads(cli("-o", "json", "txn", "get /t")[1])
    same((answer["results"][0]["data"], answer["results"][0]["kind"]), ("1", "get"), "JSON")


@rule
def every_command_prints_binary_data_as_get_does() -> None:
    def printed(*words: str) -> Any:
        return json.loads(cli("-o", "json", *words)[1])

    session.write("create", "/binary", b"\xfe")
    session.write("set", "/binary", b"\xff\x00")
    session.write("create", "/binary/text", b"t")
    tree = printed("tree", "/binary", "--data")
    read = printed("txn", "get /binary", "get /binary/text")
    for node in (printed("get", "/binary"), tree, read["results"][0], export("/binary")[0]):
        same((node.get("data_base64"), "data" in node), ("/wA=", False), str(node))
    for node in (tree["children"][0], read["results"][1]):
        same((node["data"], "data_base64" in node), ("t", False), "text")
    assert read["zxid"] > 0, read
    change = printed("history", "/binary", "--limit", "1")
    same([change.get(name) for name in ("kind", "old", "old_base64", "new", "new_base64")],
         ["set", None, "/g==", None, "/wA="], "history")


@rule
def a_mistake_names_its_operation_and_nothing_is_done() -> None:
    for part, *ops in (["operation 2: set", "set /t lost", "set /t x --versoin 3"],
                       ["did you mean delete?", "delet /t"],
                       ["unknown operation 'store'", "store /t x"],
                       ["data is missing", "set /t"], ["not closed", "set /t 'x"],
                       ["whole transaction", "set /t x --guard /l:1"], ["no operation", "# no"],
                       ["'/b'", "get /a /b"], ["standard input is already used", "-"]):
        fails(USAGE, part, "txn", *ops, data=b"set /t -")
    prints("1", "get", "/t")
    many = "\n".join("create /m/%d --parents" % i for i in range(1024)).encode()
    same(cli("txn", data=many)[0], 0, "1024 operations")
    fails(1, "", "txn", data=many.replace(b"/m/", b"/n/") + b"\nget /t")


# --- subtrees ---


@rule
def what_is_exported_comes_back_as_it_was() -> None:
    session.write("create", "/a", None)
    nodes: list[tuple[str, object, dict[str, object]]] = [
        ("null", None, {}), ("empty", b"", {}), ("text", "ä\n\0\"", {}),
        ("bytes", bytes(range(256)), {}), ("ttl", b"x", {"ttl_ms": 60000}),
        ("box", b"c", {"container": True}), ("box/in", b"", {}), ("box-", b"behind the box", {}),
        ("large", b"x" * 300000, {}), ("mine", b"e", {"ephemeral": True})]
    for name, data, options in nodes:
        session.write("create", "/a/" + name, data, **options)
    status, out, err = cli("export", "json", "/a")
    same((status, "belong to sessions. Nodes skipped: 1\n" in err), (0, True), err)
    before = json.loads(out)
    same([node["path"] for node in before["nodes"]],
         ["/a"] + ["/a/" + name for name in ("box", "box/in", "box-", "bytes", "empty", "large",
                                             "null", "text", "ttl")], "order")
    same(result(file(before), "/b")["created"], 10, "elsewhere")
    same(export("/b"), [dict(n, path=n["path"][2:]) for n in before["nodes"]], "what came")
    same(result(file(before), "/b"), {"created": 0, "changed": 0, "same": 10, "deleted": 0,
                                      "kept": 0, "dry_run": False}, "a second time")
    before["nodes"][-1]["ttl_ms"] = 60000.0
    same(result(file(before), "/b")["same"], 10, "a whole float")


@rule
def merging_deletes_nothing_and_mirroring_what_the_file_lacks() -> None:
    wanted = {"path": "/a", "nodes": [{"path": "/a/text", "data": "new"},
                                      {"path": "/a/deep/er", "data": "1"}]}
    tree = [node["path"] for node in export("/b")]
    status, out, _ = cli("import", "json", file(wanted), "/b", "--mirror", "--dry-run")
    same((status, out.split("\n")[0], "set /b/text" in out, "delete /b/box/in" in out),
         (0, "create /b/deep/er", True, True), out)
    same([node["path"] for node in export("/b")], tree, "a dry run")
    same(result(file(wanted), "/b")["deleted"], 0, "merged")
    same(sorted(tree + ["/deep", "/deep/er"]), sorted(n["path"] for n in export("/b")), "merged")
    prints("new", "get", "/b/text")
    result(file(wanted), "/b", "--mirror")
    same([node["path"] for node in export("/b")], ["", "/deep", "/deep/er", "/text"], "mirrored")
    session.write("create", "/b/held", None)
    session.write("create", "/b/held/by", None, ephemeral=True)
    status, _, err = cli("import", "json", file(wanted), "/b", "--mirror")
    same((status, "kept: 2\n" in err), (0, True), "ephemeral nodes belong to somebody")


@rule
def a_tree_of_many_pages_is_brought_up_to_date() -> None:
    status, out, err = cli("export", "json", "/m")  # 1024 nodes below it
    same((status, err), (0, ""), "export")
    tree = json.loads(out)
    same(len(tree["nodes"]), 1025, "nodes")
    tree["nodes"] = [dict(node, data="7") for node in reversed(tree["nodes"][:800])]
    same(result(file(tree), "--mirror"), {"created": 0, "changed": 800, "same": 0, "deleted": 225,
                                          "kept": 0, "dry_run": False}, "import")
    same(len(export("/m")), 800, "nodes that are left")
    same({node["data"] for node in export("/m")}, {"7"}, "their data")


@rule
def sequence_counters_survive_export_import_and_copy() -> None:
    counters = {"drained": 2, "held": 1, "huge": 5000000000, "queue": 3}
    for name in ("drained", "drained", "queue", "queue", "queue"):
        session.write("create", "/s/%s/n" % name, b"", sequential=True, parents=True)
    session.write("create", "/s/held/n", b"", sequential=True, parents=True, ephemeral=True)
    session.write("multi", [["create", "/s/huge", None], ["sequence", "/s/huge", counters["huge"]]])
    for path in ("drained/n0000000000", "drained/n0000000001", "queue/n0000000000"):
        session.write("delete", "/s/" + path)
    tree = json.loads(cli("export", "json", "/s")[1])
    result(file(tree), "/imported")
    prints("", "copy", "/s", "/copied")
    for top in ("/imported", "/copied"):
        for name, counter in counters.items():
            path = "%s/%s/n" % (top, name)
            prints("%s%010d\n" % (path, counter), "create", path, "--sequential")
    result(file(tree), "/imported")
    prints("/imported/queue/n0000000004\n", "create", "/imported/queue/n", "--sequential")
    del tree["sequences"]  # as release 0.2.0 exports it
    result(file(tree), "/inferred")
    prints("/inferred/queue/n0000000003\n", "create", "/inferred/queue/n", "--sequential")


@rule
def a_file_that_cannot_be_meant_is_refused_with_the_place() -> None:
    for value, part in (("{", "at byte"), ({}, 'no "nodes"'), ({"nodes": []}, "contains no nodes"),
                        ({"nodes": [{"path": "x"}]}, "node 1 (x)"),
                        ({"nodes": [7]}, "a JSON object"),
                        ({"nodes": [{"path": "/x", "dta": "1"}]}, "'dta'"),
                        ({"nodes": [{"path": "/x", "data": {"a": 1}}]}, "a string or null"),
                        ({"nodes": [{"path": "/x", "data_base64": "a"}]}, "not valid base64"),
                        ({"nodes": [{"path": "/x"}, {"path": "/x"}]}, "/x appears twice"),
                        ({"nodes": [{"path": "/x"}], "sequences": [{"path": "/x"}]}, '"next"'),
                        ({"path": "/y", "nodes": [{"path": "/x"}]}, "outside the subtree /y")):
        fails(USAGE, part, "import", "json", file(value))
    fails(USAGE, 'a top-level "path"', "import", "json", file({"nodes": [{"path": "/x"}]}),
          "--mirror")
    fails(1, "No such file", "import", "json", "/none")
    fails(NOT_FOUND, "no_node", "export", "json", "/none")
    same(cli("stat", "/x")[0], NOT_FOUND, "none of them was written")


run(cluster.log_tails)
