"""recipe_bundles.py -- `recipe put` and `recipe rollback` for a directory of recipes.

Method: one real server. Each recipe's function `f` returns a number that names its version.
"""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import CONFLICT, FAILED, OK, USAGE, answers, cli, fails, named, prints  # noqa: E402
from scripted_cluster import ScriptedCluster  # noqa: E402
from tidelock import (TIDELOCK, Connection, Server, begin, free_port, make_folder,  # noqa: E402
                      refusal, rule, run, same, wait_for)

begin(60)
address = os.environ["TIDELOCK_SERVERS"] = "127.0.0.1:%d" % free_port()
Server("--id", "1", "--data", make_folder(), "--client", address,
       "--admin", "off").wait_serving(address)
native = Connection(address)


def recipe(value, before=""):
    return f"{before} return {{ f = function() return {value} end }}"


def bundle(**sources):
    folder = make_folder()
    for name, source in sources.items():
        with open(f"{folder}/{name}.lua", "w", encoding="utf-8") as file:
            file.write(source)
    return folder


def value_of(name):
    if refusal(native, "get", "/tidelock/recipes/" + name) == "no_node":
        return None
    return native.call("query", name + ".f", None)["value"]


@rule
def libraries_are_stored_before_their_users_however_require_is_written():
    folder = bundle(a=recipe("b.f()", "local b = require\t'b'"),
                    b=recipe("c.f() + d.f()", 'local c, d = require("c"), require ( "d" )'),
                    c=recipe(1, "--[[ require 'aa' require a require 'a\" require 'c' ]]"),
                    d=recipe(2) + ' -- require "c"')
    prints("c stored\nd stored\nb stored\na stored\n", "recipe", "put", folder)
    same(value_of("a"), 3)
    prints("", "recipe", "check", folder + "/a.lua")
    os.chdir(folder)
    prints("", "recipe", "check", "a.lua")
    os.truncate("d.lua", 0)
    assert "there is no recipe d" in cli("recipe", "check", "a.lua")[1]


@rule
def tests_hidden_files_and_client_programs_are_no_recipes():
    folder = bundle(**{"only": recipe(1), "only_test": "test('t', function() end)", ".hidden": "x",
                       "program": 'require "tidelock"'})
    status, out, err = cli("recipe", "put", folder)
    same((status, out, err.count("\n")), (OK, "only stored\n", 1), "the outcome")
    assert "skipped %s/program.lua" % folder in err, err
    os.rename(folder + "/only.lua", folder + "/only.txt")
    os.remove(folder + "/program.lua")
    fails(USAGE, "there is no recipe file", "recipe", "put", folder)


@rule
def a_require_in_a_comment_does_not_count():
    folder = bundle(aa=recipe(1, '-- require("tidelock"), require "bb"\n'), bb=recipe(2))
    prints("aa stored\nbb stored\n", "recipe", "put", folder)


@rule
def a_cycle_is_reported_as_a_cycle():
    folder = bundle(ring_a=recipe(1, 'require "ring_x"'), ring_x=recipe(1, 'require "ring_y"'),
                    ring_y=recipe(1, 'require "ring_x"'))
    for flags in ([], ["--untested"]):
        fails(FAILED, "ring_x -> ring_y -> ring_x", "recipe", "put", folder, *flags)


@rule
def findings_are_reported_without_escapes():
    fails(FAILED, "; the recipe was not stored", "recipe", "put",
          bundle(undefined=recipe("nowhere")))


@rule
def only_a_require_of_the_client_library_marks_a_client_program():
    programs = ('require"tidelock"', "local t = require('tidelock')", 'require\t( "tidelock" )')
    comments = ('about "tidelock"', "require tidelock", 'require "tidelocks"', "require 'tide'",
                "require 'tidelock\"", "require")
    folder = bundle(**{"p%d" % i: text for i, text in enumerate(programs)},
                    **{"r%d" % i: recipe(1) + "\n-- " + text for i, text in enumerate(comments)})
    same(cli("recipe", "put", folder)[:2],
         (OK, "".join("r%d stored\n" % i for i in range(len(comments)))))


@rule
def a_bundle_with_one_mistake_stores_nothing():
    fails(USAGE, "a recipe name must", "recipe", "put",
          bundle(**{"1st": recipe(1), "good": recipe(1)}))
    fails(CONFLICT, "built-in", "recipe", "put", bundle(good=recipe(1), latch=recipe(1)))
    circle = bundle(good=recipe(1), x=recipe(1, "require 'y'"), y=recipe(1, "require 'x'"))
    assert cli("recipe", "put", circle)[0] != OK
    fails(USAGE, "more than", "recipe", "put", bundle(**{"r%d" % i: "" for i in range(300)}))
    same(value_of("good"), None)


@rule
def a_built_in_recipe_needs_the_flag_only_when_it_is_first_replaced():
    prints("latch stored\n", "recipe", "put", bundle(latch=recipe(1)), "--shipped")
    prints("latch stored\n", "recipe", "put", bundle(latch=recipe(2)))


@rule
def a_rollback_reverts_exactly_the_last_put():
    names = ("changed", "new", "same")
    for version in (1, 2):
        cli("recipe", "put", bundle(changed=recipe(version), same=recipe(1)))
    folder = bundle(changed=recipe(3), new=recipe(3), same=recipe(1))
    stored = answers("recipe", "put", folder)
    same(stored, {"zxid": native.call("stat", "/tidelock/recipes/new")["stat"]["mzxid"],
                  "recipes": [{"name": name, "changed": name != "same"} for name in names]})
    prints("changed unchanged\nnew unchanged\nsame unchanged\n", "recipe", "put", folder)
    rollback = named("recipe", "rollback", folder)
    same([value_of(name) for name in names], [3, 3, 1])
    prints("changed put back\nnew removed\nsame unchanged\n", *rollback)
    prints("changed unchanged\nnew unchanged\nsame unchanged\n", *rollback)
    same([value_of(name) for name in names], [2, None, 1])
    prints("changed put back\nnew put back\nsame unchanged\n",
           *named("recipe", "rollback", folder))
    same([value_of(name) for name in names], [3, 3, 1])
    prints("never unchanged\n", "recipe", "rollback", bundle(never=recipe(1)))


@rule
def a_put_reports_the_failed_migration_of_any_recipe():
    cli("recipe", "put", bundle(m1=recipe(1), m2=recipe(1)))
    failing = ("return { on = { { version = 2, migrate = '_m' } }, f = function() return 2 end,"
               "_m = function() error('broken') end }")
    folder = bundle(m1=recipe(2), m2=failing)
    fails(FAILED, "put: m2: the previous version was restored, because the recipe's data "
          "could not be migrated: version 2: m2:1: broken", "recipe", "put", folder)
    for target in folder, "m1", "m2":
        fails(CONFLICT, "nothing was changed", "recipe", "rollback", target)
    same((value_of("m1"), value_of("m2")), (1, 1))


@rule
def an_abort_undoes_the_whole_put_including_added_recipes():
    cli("recipe", "put", bundle(slow=recipe(1)))
    folder = bundle(extra=recipe(2), slow="return { on = { { version = 2, migrate = '_m' } },"
                    "_m = function(tx, event) return (event.at or 0) + 1 end }")
    with subprocess.Popen([TIDELOCK, "recipe", "put", folder], stderr=subprocess.DEVNULL) as put:
        try:
            wait_for(lambda: cli("stat", "/tidelock/migrations/slow")[0] == OK, "it migrates")
            same(cli(*named("recipe", "rollback", folder))[:2],
                 (OK, "extra removed\nslow put back\n"))
            same(put.wait(30), FAILED)
        finally:
            put.kill()
    same((value_of("extra"), value_of("slow")), (None, 1))


@rule
def a_change_reports_the_timers_that_it_discards_or_breaks():
    def timed(*functions):
        return bundle(timed="return { f = function(tx) tx:later(600000, '_a') end, %s }"
                      % ", ".join(name + " = type" for name in functions))

    for removal in ("rollback", timed()), ("rm", "timed"):
        cli("recipe", "put", timed("_a"))
        for _ in range(2):
            cli("call", "timed.f")
        words = named("recipe", *removal) if removal[0] == "rollback" else ("recipe", *removal)
        assert "timed: discarded 2 pending one-shot timers" in cli(*words)[2]
    cli("recipe", "put", timed("_a", "_b"))
    cli("call", "timed.f")
    prints("timed stored\n", "recipe", "put", timed("_a"))
    for target in timed("_c"), timed("_c") + "/timed.lua":
        status, _, err = cli("recipe", "put", target)
        assert status == OK and "fail because they call timed._a, which no longer" in err, err
        cli("recipe", "put", timed("_a"))


@rule
def a_put_does_not_overwrite_a_concurrent_change():
    cluster = ScriptedCluster(1)
    cluster.respond("get", {"data": b"old", "stat": {"version": 6}})
    for error in ("bad_version", "node_exists", "no_node"):
        cluster.errors["multi"] = [error]
        fails(CONFLICT, "another client", "recipe", "put", bundle(r=recipe(1)),
              "--servers", cluster.addresses)
    same(cluster.received("multi")[0][1][0],
         [["check", "/tidelock/recipes/r"], ["set", "/tidelock/recipes/r", recipe(1).encode(), 6]])


run()
