"""failed_requests.py -- commands for users, recipes and upgrades never hide a failure.

Method: scripted servers (tests/lib/scripted_cluster.py) serve a fixed tree. Each command runs once
without a fault, and then once for each request or output that can fail.
"""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import CONFLICT, FAILED, OK, USAGE, cli, fails, named, prints  # noqa: E402
from scripted_cluster import Rejection, ScriptedCluster  # noqa: E402
from tidelock import TIDELOCK, begin, make_folder, rule, run, same  # noqa: E402

begin(90)
RECIPES, HISTORY, MIGRATIONS, LATER = (
    "/tidelock/%s/" % name for name in ("recipes", "history", "migrations", "later"))
SOURCE = b"return { f = type }"
cluster, tree = ScriptedCluster(1), {}
cluster.serve_tree(tree)
cluster.respond("user.can", {"can": True})
cluster.respond("user.list", {"users": [{"name": "ann"}]})
cluster.respond("user.refused", {"refused": [{"user": "ann"}]})
cluster.respond("user.add", {"number": 4, "key": "KEY", "ca": "CA\n"})
cluster.respond("query", {"explained": {"value": 1, "lines": [["r:1", 1, 1, 1]]}})
cluster.respond("multi", {"zxid": 50})
os.environ["TIDELOCK_SERVERS"] = cluster.addresses
os.chdir(make_folder())
os.mkdir("d")
for recipe in "ab":
    with open("d/%s.lua" % recipe, "wb") as source:
        source.write(SOURCE)

PRINTING = ("user can ann read /a", "user list", "user refused", "user add ann --to -",
            "user add ann --cert a -o json", "recipe put d", "recipe rollback ./d 19",
            "recipe profile r.f", "call r.f --explain", "call r.f --log", "recipe log -o json",
            "upgrade status")
SILENT = ("user remove ann", "user allow ann read /a")


def reset(nodes=None):
    """`a` was replaced at zxid 20, and `b` was added then."""
    tree.clear()
    tree.update({"/tidelock/access/users/ann": (b"", {}), HISTORY + "a/%020d" % 10: (b"first", {}),
                 RECIPES + "a": (b"second", {"mzxid": 20, "version": 3}),
                 RECIPES + "b": (b"new", {"mzxid": 20, "version": 4}), **(nodes or {})})
    cluster.requests.clear()
    cluster.on_request = lambda method, params: None


def reject(path, error):
    def on_request(_, params):
        if params[:1] == [path]:
            raise Rejection(error)
    cluster.on_request = on_request


def operations():
    return [params[0] for _, params in cluster.received("multi")]


@rule
def a_command_fails_if_it_cannot_print_its_result():
    reset()
    for command in PRINTING:
        with open("/dev/full", "wb") as full:
            done = subprocess.run([TIDELOCK, *command.split()], stdout=full,
                                  stdin=subprocess.DEVNULL,
                                  stderr=subprocess.PIPE, check=False)
        same(done.returncode, FAILED, command)


@rule
def a_command_reports_an_invalid_address_and_closes_its_session():
    for command in PRINTING + SILENT:
        reset()
        fails(USAGE, "127.0.0.1:port", *command.replace("json", "plain").split(),
              "--servers", "127.0.0.1:port")
        same(cli(*command.split())[0], OK, command)
        same(len(cluster.received("session.close")), len(cluster.received("session.open")), command)


@rule
def a_bundle_is_not_stored_after_a_read_has_failed():
    history = {HISTORY + "a/%020d" % 10, HISTORY + "a", HISTORY + "b"}
    migrations = {MIGRATIONS + name for name in ("a", "b", "a.failed", "b.failed")}
    for verb, paths in (("put", set()), ("rollback", history | migrations)):
        for path in sorted(paths | {RECIPES + "a", RECIPES + "b"}):
            reset()
            reject(path, "damaged")
            fails(FAILED, "scripted", "recipe", verb, "./d")
            same((operations(), cluster.requests[-1][1]), ([], "session.close"), path)


@rule
def a_rollback_is_conditional_on_versions_and_on_a_running_migration():
    restore, remove = ["set", RECIPES + "a", b"first", 3], ["delete", RECIPES + "b", 4]
    deliberate = ["check", RECIPES + "a"]  # it permits a source that was replaced
    reset()
    prints("a put back\nb removed\n", *named("recipe", "rollback", "./d"))
    same(operations(), [[deliberate, restore, remove]])
    reset({MIGRATIONS + "a": (b"", {"czxid": 51})})
    cli(*named("recipe", "rollback", "./d"))
    same(operations(), [[["check", MIGRATIONS + "a"], deliberate, restore, remove]])
    for zxid, expected in (("20", []), ("10", [[deliberate, restore, remove]]),
                           ("9", [[["delete", RECIPES + "a", 3], remove]])):
        reset({MIGRATIONS + "a.failed": (b"", {"mzxid": 21})})
        same((cli("recipe", "rollback", "./d", zxid)[0], operations()), (OK, expected), zxid)
    reset({HISTORY + "a/%020d" % 20: (b"never", {})})
    cli(*named("recipe", "rollback", "./d"))
    same(operations(), [[deliberate, restore, remove]])


@rule
def a_rollback_after_a_failed_migration_advises_the_version_before_it():
    reset({MIGRATIONS + "b.failed": (b"", {"mzxid": 21})})
    fails(CONFLICT, "nothing was changed: the data migration of b failed, which has already "
          "triggered an automatic rollback. To restore an even older version, run "
          "`tidelock recipe rollback ./d 19`\n", "recipe", "rollback", "./d")
    reset({MIGRATIONS + "b.failed": (b"", {"mzxid": 20})})
    same(named("recipe", "rollback", "./d"), ["recipe", "rollback", "./d", "19"])
    reset({MIGRATIONS + "b.failed": (b"", {"mzxid": 21})})
    fails(CONFLICT, "triggered an automatic rollback\n", "recipe", "rollback", "b")
    # The stamp says that the source of `b` is still the version of zxid 5.
    reset({HISTORY + "b": (b"20 5 0 0 0", {})})
    prints("a put back\nb unchanged\n", *named("recipe", "rollback", "./d"))


@rule
def a_put_reports_how_its_migration_ended():
    failed = "the previous version was restored, because the recipe's data could not be migrated: "
    for notes, status, text in (
            ({"a": (b"", 50), "b": (b"", 50)}, OK, "the data migration was aborted"),
            ({"a": (b"b: sh", 51), "b": (b"whole", 51)}, FAILED,
             "b: " + failed + "whole"),
            ({"a": (b"b: sh", 51), "b": (b"old", 40)}, FAILED,
             "a: " + failed + "b: sh"),
            ({"a": (b"b:x", 51), "b": (b"whole", 51)}, FAILED, failed + "b:x")):
        reset({MIGRATIONS + name + ".failed": (data, {"mzxid": zxid})
               for name, (data, zxid) in notes.items()})
        got, _, err = cli("recipe", "put", "d")
        same((got, text in err, err.count("\n")), (status, True, 1), err)
    for error, status in (("not_permitted", OK), ("damaged", FAILED)):
        reset()
        reject(MIGRATIONS + "a", error)
        got, _, err = cli("recipe", "put", "d")
        same((got, "a was stored, but the command could not" in err), (status, True), err)


def migration(lead, phase=1):
    name = bytes([len(lead) + 1]) + lead
    return b"\0\1\7\0" + bytes([phase, 0, 0]) + name + name + b"\2\3\4" + bytes(8)


@rule
def a_put_reports_the_progress_of_the_lead_of_its_migration():
    reset({MIGRATIONS + "a": (migration(b"b"), {"czxid": 50}),
           MIGRATIONS + "b": (migration(b"b"), {})})
    with subprocess.Popen([TIDELOCK, "recipe", "put", "d"], text=True, stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE) as put:
        line = put.stderr.readline()
        polls = len(cluster.requests)
        reset()
        same((line, put.wait(30)),
             ("tidelock: recipe put: b: migrating to data version 2 (steps: 3, "
              "writes: 4); to abort the migration, run `tidelock recipe rollback b`\n", OK))
    assert 1 < polls < 60, "it does not pause between %d requests" % polls


def timer(function):
    return b"\1" + bytes([len(function) + 1]) + function + b"\2\xc0\1\1\0\0", {}


@rule
def a_put_names_each_removed_function_that_a_timer_calls_once():
    old = b"require 'lib' require 'lock' return { f = type, _x = type, _y = type, _unused = type }"
    timers = {LATER + "a": (None, {"numChildren": 3}), LATER + "a/%016d-1" % 1: timer(b"_x"),
              LATER + "a/%016d-2" % 1: timer(b"_x"), LATER + "a/%016d-3" % 1: timer(b"f"),
              LATER + "a.retry/%016d-1" % 1: timer(b"_y"), RECIPES + "a": (old, {})}
    cluster.respond("multi", lambda *_: tree.update({RECIPES + "a": (SOURCE, {})}) or {"zxid": 50})
    reset({**timers, RECIPES + "lib": (SOURCE, {})})
    same([line.split("call ")[1].split(",")[0] for line in cli("recipe", "put",
                                                               "d")[2].splitlines()],
         ["a._x", "a._y"])
    reset(timers)
    assert ("a: the recipe or one of its libraries could not be read, so its pending timers "
            "were not checked" in cli("recipe", "put", "d")[2])
    reset({LATER + "b.retry": (None, {"numChildren": 1})})
    same(cli("recipe", "rollback", "./d", "19")[2],
         "tidelock: recipe rollback: b: discarded 1 pending one-shot timer\n")
    cluster.respond("multi", {"zxid": 50})


def findings(text):
    lines = cli("doctor")[1].splitlines() + [""]
    return [(" ".join(line.split()), lines[i + 1].strip()) for i, line in enumerate(lines)
            if text in line and not line.startswith(" ")]


@rule
def doctor_lists_the_lead_of_each_migration():
    cluster.set(has_migrations=True)
    reset({MIGRATIONS + "a": (migration(b"b"), {}),
           MIGRATIONS + "a.failed": (migration(b"a.failed"), {}),
           MIGRATIONS + "b": (migration(b"b"), {"ctime": 1000}), MIGRATIONS + "gone": (b"", {}),
           MIGRATIONS + "x": (migration(b"x", 2), {}), MIGRATIONS + "y": (migration(b"y", 3), {})})
    reject(MIGRATIONS + "gone", "no_node")
    since = "; calls to this recipe have been blocked since 1970-01-01T00:00:0%dZ"
    same(findings("migrat"), [
        ("warn recipe b: migrating to data version 2 (steps: 3, writes: 4)" + since % 1,
         "wait for the migration to finish, or abort it with `tidelock recipe rollback b`"),
        ("warn recipe x: undoing the migration (steps left: 7)" + since % 0,
         "wait for the migration to finish"),
        ("warn recipe y: deleting the undo log of the migration" + since % 0,
         "wait for the migration to finish")])
    for error, level in (("not_permitted", "skip"), ("damaged", "warn")):
        reject(MIGRATIONS + "a", error)
        same([(what[:4], what.endswith(error)) for what, _ in findings("migrat")], [(level, True)])
    reset()
    same(findings("migrat"), [])
    cluster.set(has_migrations=False)


@rule
def doctor_names_four_triggers_that_do_not_run_and_counts_the_rest():
    reset()
    cluster.set(access="closed")
    triggers = [{"recipe": "r", "function": "f%d" % i, "owner": "ann"} for i in range(6)]
    named = ", ".join("r.f%d (owner ann)" % i for i in range(4))
    for listed, expected in ((None, []), (5, []), ([], []), (triggers[:4], [named]),
                             (triggers, [named + ", and 2 more"])):
        cluster.respond("recipe.stats", {} if listed is None else {"skipped_triggers": listed})
        same([what.split(": ")[1] for what, _ in findings("triggers")], expected)
    cluster.errors["recipe.stats"] = ["not_permitted"]
    assert "failed with not_permitted" in findings("triggers were not checked")[0][0]
    cluster.set(access="open")


run()
