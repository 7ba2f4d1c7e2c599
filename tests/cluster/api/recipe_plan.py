"""recipe_plan.py -- the method `recipe.plan`. tests/clients/rules/deployment.py tests its use."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import begin, refusal, rule, run, same  # noqa: E402

RECIPE = b"return { f = function() end }"
FILES_MAX = 1024

begin(60)
cluster = Secured(1)


def requiring(library):
    return b'local _ = require "%s" %s' % (library.encode(), RECIPE)


@rule
def libraries_come_first_also_through_an_unchanged_recipe():
    with cluster.root() as c:
        files = {"a": requiring("b"), "b": requiring("c"), "c": RECIPE}
        plan = c.call("recipe.plan", list(files.items()))
        same((plan["changed"], plan["migrating"]), (["c", "b", "a"], []))
        c.call("multi", plan["ops"])
        same(c.call("recipe.plan", list(files.items()))["ops"], [])
        files["a"] += b" "
        files["c"] += b" "
        same(c.call("recipe.plan", list(files.items()))["changed"], ["c", "a"])


@rule
def an_outdated_plan_stores_nothing():
    with cluster.root() as c:
        for number, error in enumerate(("node_exists", "bad_version")):
            first, second = (c.call("recipe.plan", [["raced", RECIPE + b" -- %d %d" % (number, i)]])
                             for i in range(2))
            c.call("multi", first["ops"])
            same(refusal(c, "multi", second["ops"]), error)


@rule
def a_plan_needs_the_permission_to_read_each_recipe():
    cluster.add_user("team", "own mine /apps/team")
    with cluster.connect("team") as c:
        c.call("multi", c.call("recipe.plan", [["mine", RECIPE]])["ops"])
        same(c.call("recipe.plan", [["mine", RECIPE]], verify=True)["changed"], [])
        same(refusal(c, "recipe.plan", [["mine", RECIPE], ["theirs", RECIPE]]), "not_permitted")


@rule
def bad_files_are_rejected():
    with cluster.root() as c:
        for files in (None, 1, [], [1], [["a"]], [["a", None]], [[1, b""]], [["a", b"", b""]],
                      [["a", b""], ["b", b""], ["a", b""]], [["2.app", requiring("tidelock")]]):
            same(refusal(c, "recipe.plan", files), "bad_params", repr(files))
        for name in ("", "..", "a/b", "a.failed", "a\0", b"\xff", "x" * 65, "x" * 100000):
            same(refusal(c, "recipe.plan", [[name, RECIPE]]), "bad_path", repr(name)[:70])
        same(refusal(c, "recipe.plan", [["r%d" % i, b""] for i in range(FILES_MAX + 1)]),
             "too_large")


@rule
def the_longest_chain_and_a_cycle_are_ordered():
    names = ["r%04d" % i for i in range(FILES_MAX)]
    files = [[name, requiring(library)] for name, library in zip(names, names[1:] + ["absent"])]
    with cluster.root() as c:
        same(c.call("recipe.plan", files)["changed"], names[::-1])
        cycle = [["x", requiring("y")], ["y", requiring("x")], ["z", b""]]
        same(c.call("recipe.plan", cycle)["changed"], ["z", "x", "y"])


run()
