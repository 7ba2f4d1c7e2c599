"""recipe_plan.py -- the method `recipe.plan`. tests/clients/rules/deployment.py tests its use."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import Refused, begin, refusal, rule, run, same  # noqa: E402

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


def store(c, **files):
    """Returns the error of a deployment, or None."""
    try:
        c.call("multi", c.call("recipe.plan", list(files.items()))["ops"])
    except Refused as error:
        return error
    return None


@rule
def a_cycle_is_named_also_if_it_passes_through_an_unchanged_recipe():
    with cluster.root() as c:
        error = store(c, hen=requiring("egg"), egg=requiring("hen"))
        assert error.name == "script_failed" and "hen -> egg -> hen" in str(error), error
        same(store(c, base=RECIPE, kept=requiring("base")), None)
        error = store(c, base=requiring("new"), kept=requiring("base"), new=requiring("kept"))
        assert "new -> kept -> base -> new" in str(error), error


@rule
def a_cycle_whose_require_never_runs_is_harmless_and_hides_no_missing_library():
    never = b'if false then require "two" require "" require "a/../b" end '
    with cluster.root() as c:
        same(store(c, one=never + requiring("absent"), two=requiring("one")).name, "no_recipe")
        same(store(c, one=never + RECIPE, two=requiring("one")), None)


@rule
def the_search_for_a_cycle_reveals_nothing_of_another_owners_recipes():
    cluster.add_user("red", "own red /apps/red", "own red2 /apps/red")
    cluster.add_user("blue", "own blue /apps/blue", "own secret /apps/blue")
    with cluster.connect("blue") as c:
        same(store(c, blue=requiring("secret"),
                   secret=b'if false then require "red" end ' + RECIPE), None)
    with cluster.connect("red") as c:
        writes = [["create", "/tidelock/recipes/" + name, requiring(library)]
                  for name, library in (("red", "red2"), ("red2", "blue"))]
        same(refusal(c, "multi", writes), "no_recipe")


run()
