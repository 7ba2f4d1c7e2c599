"""cli_recipes.py -- `tidelock recipe`, `config`, `elect` and `tree` against a real cluster.

What needs no server is in tests/unit/cli/cli.sh. Commands that go on until they are interrupted
are read line by line, and ended by a signal.
"""
import json
import os
import pty
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (PATIENT, TIDELOCK, Cluster, Connection, adopt, begin, make_folder, rule, run,
                      same, wait_for)
from command import CONFLICT, FAILED, NOT_FOUND, OK, USAGE, answers, cli, fails, named, prints

begin(120)
cluster = Cluster(3, *PATIENT)
folder = make_folder()
os.environ["TIDELOCK_SERVERS"] = cluster.servers


def start(*args):
    process = subprocess.Popen([TIDELOCK, *args], stdin=subprocess.DEVNULL,
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    adopt(process.pid)
    return process


def finish(process):
    out, err = process.communicate(timeout=30)
    return process.returncode, out, err


def interrupt(process):
    process.send_signal(signal.SIGINT)
    same(finish(process)[0], -signal.SIGINT, "status of what was interrupted")


def source(name, text):
    path = os.path.join(folder, name)
    with open(path, "wb") as file:
        file.write(text if isinstance(text, bytes) else text.encode())
    return path


RECIPES = os.path.join(os.path.dirname(__file__), "..", "..", "..", "recipes")
SHIPPED = sorted(file[:-len(".lua")] for file in os.listdir(RECIPES)
                 if file.endswith(".lua") and not file.endswith("_test.lua"))
ECHO = "return { echo = function(tx, args) return args end }\n"

# --- recipes ---


@rule
def a_recipe_is_put_listed_shown_called_and_removed():
    prints("".join(name + " shipped\n" for name in SHIPPED), "recipe", "list")
    file = source("mine.lua", ECHO)
    prints("mine 0\n", "recipe", "put", file)
    prints("mine 1\n", "recipe", "put", file)
    prints("other 0\n", "recipe", "put", file, "other")
    prints("piped 0\n", "recipe", "put", "-", "piped", data=ECHO.encode())
    prints(ECHO, "recipe", "show", "mine")
    same(answers("recipe", "show", "mine"), {"name": "mine", "version": 1, "source": ECHO},
         "show")
    prints("hello\n", "call", "mine.echo", '"hello"')
    listed = answers("recipe", "list")["recipes"]
    same([(r["name"], r["version"], r["shipped"]) for r in listed],
         [("mine", 1, False), ("other", 0, False), ("piped", 0, False),
          *[(name, None, True) for name in SHIPPED]], "list")
    for name in ("mine", "other", "piped"):
        prints("", "recipe", "rm", name)
    fails(NOT_FOUND, "no_recipe", "call", "mine.echo")
    fails(NOT_FOUND, "no_recipe", "recipe", "show", "mine")
    fails(NOT_FOUND, "no_recipe", "recipe", "rm", "mine")


def numbered(n):
    return "return { f = function() return %d end }\n" % n


@rule
def old_versions_are_listed_and_come_back():
    fails(NOT_FOUND, "no_recipe", "recipe", "history", "v")
    file = source("v.lua", numbered(1))
    for n in range(1, 4):
        source("v.lua", numbered(n))
        prints("v %d\n" % (n - 1), "recipe", "put", file)
    versions = answers("recipe", "history", "v")["versions"]
    same([v["newest"] for v in versions], [False, False, True], "the newest is the last")
    lines = cli("recipe", "history", "v")[1].splitlines()
    same([line.split()[0] for line in lines], [str(v["zxid"]) for v in versions], "by zxid")
    for n, version in enumerate(versions, 1):
        prints(numbered(n), "recipe", "show", "v", str(version["zxid"]))
    fails(NOT_FOUND, "no such version", "recipe", "show", "v", "5")
    prints("v 3\n", *named("recipe", "rollback", "v"))
    prints("2\n", "call", "v.f")
    prints("v 4\n", "recipe", "rollback", "v", str(versions[0]["zxid"]))
    prints("1\n", "call", "v.f")
    assert "nothing to undo" in cli("recipe", "rollback", "v", str(versions[0]["zxid"]))[2]
    fails(NOT_FOUND, "no such version", "recipe", "rollback", "v", "5")
    fails(USAGE, "given as a zxid", "recipe", "rollback", "v", "x")
    prints("", "recipe", "rm", "v")
    assert cli("recipe", "history", "v")[1].endswith(" removed\n")
    prints("v 0\n", *named("recipe", "rollback", "v"))
    prints("1\n", "call", "v.f")
    prints("", "recipe", "rm", "v")


def answer_yes(*args, meanwhile=lambda: None):
    """Runs a command on a terminal, and returns its status."""
    ours, theirs = pty.openpty()
    process = subprocess.Popen([TIDELOCK, *args], stdin=theirs, stdout=subprocess.PIPE,
                               stderr=subprocess.PIPE, text=True)
    adopt(process.pid)
    assert any("this is `" in line for line in process.stderr), "it has not asked"
    meanwhile()
    os.write(ours, b"y\n")
    status = finish(process)[0]
    os.close(ours)
    os.close(theirs)
    return status


@rule
def a_rollback_spares_a_deployment_that_is_made_while_it_asks():
    os.mkdir(os.path.join(folder, "raced"))

    def deploy(n):
        same(cli("recipe", "put", source("raced/w.lua", numbered(n)))[0], OK)
    for name in ("w", os.path.join(folder, "raced")):
        deploy(1)
        deploy(2)
        same(answer_yes("recipe", "rollback", name, meanwhile=lambda: deploy(3)), CONFLICT)
        prints("3\n", "call", "w.f")
        same(answer_yes("recipe", "rollback", name), OK)
        prints("2\n", "call", "w.f")
    printed = named("recipe", "rollback", "w")
    deploy(4)
    same(cli(*printed)[0], CONFLICT)
    prints("", "recipe", "rm", "w")


@rule
def a_small_number_is_not_taken_for_a_zxid_without_asking():
    with Connection(cluster.addresses[0]) as c:
        before = c.call("create", "/early", b"1")["zxid"]
        after = c.call("create", "/late/a", b"1", parents=True)["zxid"]
        c.call("set", "/late/a", b"2")
    same(answer_yes("revert", "/late", "--recursive", "--at", str(after)), OK)
    prints("1", "get", "/late/a")
    command = named("revert", "/late", "--recursive", "--at", str(before))
    prints("1", "get", "/late/a")
    prints("delete /late/a\ndelete /late\n", *command)


@rule
def a_recipe_whose_own_tests_fail_is_not_stored():
    file = source("tried.lua", numbered(1))
    tests = 'test("f", function(t) t:equal(t:call("tried.f"), %d) end)\n'
    source("tried_test.lua", tests % 2)
    status, out, err = cli("recipe", "put", file)
    same((status, out), (FAILED, ""), "put")
    assert "1 is not 2" in err and "1 of 1 tests fail" in err, err
    fails(NOT_FOUND, "no_recipe", "call", "tried.f")
    source("tried_test.lua", tests % 1)
    prints("tried 0\n", "recipe", "put", file)
    source("tried_test.lua", tests % 2)
    prints("tried 1\n", "recipe", "put", file, "--untested")
    prints("", "recipe", "rm", "tried")


@rule
def a_folder_is_stored_and_put_back_as_one():
    folder = os.path.join(cluster.dir, "folder")
    os.mkdir(folder)

    def write(name, text):
        with open(os.path.join(folder, name), "w") as file:
            file.write(text)
    write("uses.lua", 'local code = require "code"\n'
          'return { f = function(tx) return code.n + tx:call("called.f") end }')
    write("code.lua", "return { n = 1, f = function() end }")
    write("called.lua", "return { f = function() return 10 end }")
    write("uses_test.lua", 'test("all", function(t) t:ok(t:call("uses.f") > 10) end)')
    write("program.lua", 'local tidelock = require "tidelock"')
    status, out, err = cli("recipe", "put", folder)
    same((status, out), (OK, "called stored\ncode stored\nuses stored\n"), "put")
    assert "skipped %s/program.lua" % folder in err, err
    prints("11\n", "call", "uses.f")
    write("code.lua", "return { n = 2, f = function() end }")
    write("called.lua", "return { f = function() return 20 end }")
    told = answers("recipe", "put", folder)
    same([r["changed"] for r in told["recipes"]], [True, True, False], "stored")
    os.remove(os.path.join(folder, "program.lua"))
    prints("22\n", "call", "uses.f")
    write("code.lua", "return { n = 3, f = function() end }")
    write("called.lua", "return { f = function() return 3 end }")
    status, out, err = cli("recipe", "put", folder)
    same((status, out), (FAILED, ""), "put")
    assert "1 of 1 tests failed, so nothing was stored" in err, err
    write("called.lua", "return 5")
    fails(FAILED, "called: a recipe must return a table", "recipe", "put", folder, "--untested")
    prints("22\n", "call", "uses.f")
    for value in ("11\n", "22\n", "11\n"):
        same(cli(*named("recipe", "rollback", folder))[0], OK, "rollback")
        prints(value, "call", "uses.f")
    for name in ("uses", "code", "called"):
        prints("", "recipe", "rm", name)


@rule
def what_the_check_finds_is_not_stored():
    file = source("typo.lua", "local r = {}\nfunction r.f() return tostrng(1) end\nreturn r\n")
    status, out, err = cli("recipe", "put", file)
    same((status, out), (FAILED, ""), "put")
    assert "typo:2: tostrng is not defined" in err and "--untested" in err, err
    fails(NOT_FOUND, "no_recipe", "call", "typo.f")
    prints("typo 0\n", "recipe", "put", file, "--untested")
    prints("", "recipe", "rm", "typo")


@rule
def one_can_see_inside():
    file = source("inside.lua", """local r = { on = { { path = "/in/*", react = "_heard" } } }
function r._heard(tx, event) tx:log("heard", event.path) end
function r.add(tx, args)
  if args.n > 50 then error({ code = "many", n = args.n }) end
  tx:log("adds", args)
  tx:create("/in/" .. args.n, "x", { parents = true })
  return args.n
end
function r.wait(tx) return tx:wait("/in/9") end
return r
""")
    prints("inside 0\n", "recipe", "put", file)
    prints("", "recipe", "log", "inside")
    told = answers("call", "--explain", "inside.add", '{"n": 1}')
    same((told["value"], told["writes"][1]), (1, ["create", "/in/1", 1]), "explained")
    same([step[:3] for step in told["steps"]][1:], [
        ["inside:6", "create", "/in/1"], ["inside:2", "log", "heard /in/1"]], "steps")
    text = cli("call", "--explain", "inside.add", '{"n": 1}')[1]
    assert text.startswith("would return 1\n") and "writes create /in/1 (1 bytes)" in text, text
    lines = answers("recipe", "profile", "inside.add", '{"n": 1}')["lines"]
    same([(l["line"], l["times"], l["text"][:9]) for l in lines if l["line"] in (2, 6)],
         [(6, 1, "tx:create"), (2, 1, "function ")], "profile")
    fails(NOT_FOUND, "no_node", "get", "/in/1")
    status, out, err = cli("call", "--log", "inside.add", '{"n": 1}')
    same((status, out), (0, "1\n"), "a call that is logged")
    assert 'inside.add: adds {"n":1}\n' in err and "inside._heard: heard /in/1\n" in err, err
    status, out, err = cli("call", "inside.add", '{"n": 60}')
    assert status != 0 and '{"code":"many","n":60}' in err, err
    text = cli("recipe", "log", "inside.add")[1]
    assert 'failed: {"code":"many","n":60}\n    at inside:4\n    with {"n":60}\n' in text, text
    waits = start("call", "inside.wait")
    wait_for(lambda: answers("recipe", "waiting", "inside")["calls"], "a call that waits")
    call = answers("recipe", "waiting", "inside")["calls"][0]
    same((call["function"], call["paths"], call["replaced"]),
         ("inside.wait", ["/in/9"], False), "waiting")
    assert "inside.wait" in cli("recipe", "waiting")[1]
    same(answers("call", "--explain", "inside.add", '{"n": 9}')["wakes"], ["inside.wait"], "wakes")
    waits.terminate()
    waits.wait()
    prints("", "recipe", "rm", "inside")


@rule
def a_write_that_does_not_validate_is_refused_from_any_client():
    file = source("ports.lua", """local r = { on = { { path = "/ports/*", validate = "check" } } }
function r.check(tx, e)
  if not tonumber(e.data) then tx:fail("no_number", e.path .. " must be a number") end
end
return r
""")
    prints("ports 0\n", "recipe", "put", file)
    prints("/ports\n", "create", "/ports")
    fails(CONFLICT, "no_number: /ports/a must be a number", "create", "/ports/a", "x")
    prints("/ports/a\n", "create", "/ports/a", "1")
    fails(CONFLICT, "no_number", "set", "/ports/a", "y")
    dead = cluster.leader()
    cluster.kill(dead)
    wait_for(lambda: "no_number" in cli("set", "/ports/a", "y")[2], "the next leader knows")
    cluster.bring_back(dead)
    same(cli("get", "/ports/a")[1].strip(), "1", "what did validate")
    prints("", "recipe", "rm", "ports")
    same(cli("set", "/ports/a", "free")[0], OK, "free again")


@rule
def a_recipe_hears_of_a_worker_that_dies():
    file = source("heirs.lua", """local r = { on = { { path = "/crew/*", react = "heir" },
                                            { path = "/crew/*", react = "broken" } } }
function r.heir(tx, e)
  if e.kind == "delete" then tx:create("/gone", e.path .. " " .. e.cause) end
end
function r.broken(tx, e)
  if e.cause then error("nobody hears this") end
end
return r
""")
    prints("heirs 0\n", "recipe", "put", file)
    prints("/crew\n", "create", "/crew")
    with cluster.connect(1) as worker:
        session = worker.call("session.open", timeout_ms=2000)["id"]
        worker.call("create", "/crew/ann", b"", ephemeral=True, session=session, seq=1)
    wait_for(lambda: cli("get", "/gone")[0] == OK, "the worker's session has expired")
    prints("/crew/ann expired", "get", "/gone")
    assert "nobody hears this" in cli("recipe", "stats", "heirs")[1]
    prints("", "recipe", "rm", "heirs")


@rule
def what_functions_did_is_told_and_who_goes_over_its_budget_rests():
    file = source("slow.lua", "return { f = function(tx, bad) while bad do end return 1 end }\n")
    prints("slow 0\n", "recipe", "put", file)
    prints("1\n", "call", "slow.f")
    for _ in range(5):
        fails(FAILED, "over_budget", "call", "slow.f", "true")
    fails(FAILED, "is throttled: retry in", "call", "slow.f")
    stats = answers("recipe", "stats", "slow")["functions"]
    same([f["name"] for f in stats], ["slow.f"], "functions of one recipe")
    same((stats[0]["over_budget"], stats[0]["rests"]), (5, 1), "over budget")

    def shows_a_rest():
        """The first rest lasts a second, and may be over. Each further one lasts longer."""
        if " throttled for " in cli("recipe", "stats", "slow")[1]:
            return True
        cli("call", "slow.f", "true")
        return False
    wait_for(shows_a_rest, "the statistics show a rest")
    wait_for(lambda: cli("call", "slow.f")[1] == "1\n", "it has rested")
    prints("", "recipe", "rm", "slow")


@rule
def a_recipe_in_the_tree_stands_in_for_a_shipped_one_until_it_is_removed():
    with open(os.path.join(RECIPES, "lock.lua")) as file:
        prints(file.read(), "recipe", "show", "lock")
    fails(NOT_FOUND, "compiled into the servers", "recipe", "rm", "lock")
    fails(CONFLICT, "other clients may rely on", "recipe", "put", source("lock.lua", ECHO))
    prints("lock 0\n", "recipe", "put", "--shipped", source("lock.lua", ECHO))
    assert "lock 0 (overrides the built-in recipe)\n" in cli("recipe", "list")[1]
    fails(NOT_FOUND, "no_function", "call", "lock.holder", '{"path":"/l"}')
    assert answers("recipe", "rm", "lock")["zxid"] > 0
    prints("null\n", "call", "lock.holder", '{"path":"/l"}')


@rule
def a_recipe_that_does_not_load_is_refused_with_the_reason_and_changes_nothing():
    prints("kept 0\n", "recipe", "put", source("kept.lua", ECHO))
    for text, part in (("return {{{", "kept:1: unexpected symbol"),
                       (b"\x1bLua\x54\x00", "binary chunk"), ("", "not nil"),
                       ("return 5", "not number"), ("return {}", "an empty table"),
                       ("error('at once')", "at once"), ("os.exit(1)", "script_failed"),
                       ("while true do end", "over_budget"),
                       (b"\xff\xfe", "script_failed")):
        file = source("kept.lua", text)
        fails(FAILED, part, "recipe", "put", file)
        fails(FAILED, part.replace("kept", "fresh"), "recipe", "put", file, "fresh")
        fails(FAILED, part.replace("kept", "raw"), "create", "/tidelock/recipes/raw", "-",
              data=text if isinstance(text, bytes) else text.encode())
    prints(ECHO, "recipe", "show", "kept")
    prints("kept\n", "ls", "/tidelock/recipes")
    fails(CONFLICT, "bad_version", "recipe", "put", "-", "kept", "--version", "7",
          data=ECHO.encode())
    fails(NOT_FOUND, "no_node", "recipe", "put", "-", "fresh", "--version", "0",
          data=ECHO.encode())


@rule
def names_and_files_that_make_no_recipe_are_refused():
    fails(USAGE, "got 'a/b'", "recipe", "put", source("x.lua", ECHO), "a/b")
    fails(FAILED, "No such file", "recipe", "put", os.path.join(folder, "none.lua"))
    large = source("large.lua", b" " * (1 << 20) + b"x")
    fails(FAILED, "too_large", "recipe", "put", large)
    fails(USAGE, "bad_path", "create", "/tidelock/recipes/a.b", ECHO)
    fails(USAGE, "got ''", "recipe", "show", "")


@rule
def what_a_recipe_says_beside_its_refusal_is_shown_as_json():
    text = "return { no = function(tx) tx:fail('never', { at = 3, why = \"x\" }) end }"
    prints("details 0\n", "recipe", "put", source("details.lua", text))
    status, out, err = cli("call", "details.no")
    same((status, out), (CONFLICT, ""), "call")
    assert 'never: {"' in err and '"at":3' in err and '"why":"x"' in err, err
    for pad in ("", "x"):  # of which one would be cut within a character
        text = "return { no = function(tx) tx:fail('-', '%s' .. ('ü'):rep(5000)) end }" % pad
        cli("recipe", "put", "-", "details", data=text.encode())
        status, _, err = cli("call", "details.no")
        same((status, 3000 < len(err.encode()) < 5000), (CONFLICT, True), "a long one")


@rule
def a_create_without_parent_names_the_parent():
    fails(NOT_FOUND, "/none/such, the parent of /none/such/x", "create", "/none/such/x")
    fails(NOT_FOUND, "/none, the parent of /none/s-", "create", "--sequential", "/none/s-")


# --- config ---


@rule
def a_value_is_put_read_listed_and_rolled_back():
    prints("1\n", "config", "put", "/c/v", "one")
    prints("2\n", "config", "put", "/c/v", "-", data=b"\xff\x00")
    prints("3\n", "config", "put", "/c/v", "@" + source("value", "three"))
    prints("4\n", "config", "put", "/c/v", "", "--version", "3")
    prints("", "config", "get", "/c/v")
    prints("one", "config", "get", "/c/v", "--version", "1")
    binary = answers("config", "get", "/c/v", "--version", "2")
    same(binary["data_base64"], "/wA=", "binary data")
    got = answers("config", "get", "/c/v", "--version", "3")
    same((got["path"], got["version"], got["data"], got["size"]), ("/c/v", 3, "three", 5),
         "get")
    same([v["version"] for v in answers("config", "versions", "/c/v")["versions"]],
         [1, 2, 3, 4], "versions")
    same(cli("config", "versions", "/c/v")[1].count("\n"), 5, "a head and four rows")
    prints("5\n", "config", "rollback", "/c/v", "1")
    prints("one", "get", "/c/v")
    same(answers("config", "put", "/c/v", "six")["version"], 6, "put")
    prints("7\n", "config", "put", "/c/v", "seven", "--keep", "2")
    same([v["version"] for v in answers("config", "versions", "/c/v")["versions"]], [6, 7],
         "the versions kept")
    fails(USAGE, "a number from 1 to 400", "config", "put", "/c/v", "x", "--keep", "0")


@rule
def reading_values_costs_no_transaction_unless_one_was_written_past_the_recipe():
    cli("config", "put", "/c/free", "one")
    before = cluster.wait_equal()[0]["zxid"]
    prints("one", "config", "get", "/c/free")
    prints("one", "config", "get", "/c/free", "--any")
    same(len(answers("config", "versions", "/c/free")["versions"]), 1, "versions")
    same(cluster.wait_equal()[0]["zxid"], before, "zxid")
    cli("set", "/c/free", "plain")
    fails(FAILED, "read_only", "config", "get", "/c/free", "--any")
    same(answers("config", "get", "/c/free")["version"], 2, "version")
    prints("plain", "config", "get", "/c/free", "--any")


@rule
def a_function_that_only_reads_is_run_without_a_session():
    prints("null\n", "call", "--read", "lock.holder", '{"path":"/none"}')
    prints("null\n", "call", "--read", "--any", "lock.holder", '{"path":"/none"}')
    same(answers("call", "--read", "lock.holder", '{"path":"/none"}')["value"], None, "value")
    fails(FAILED, "read_only", "call", "--read", "lock.acquire", '{"path":"/none"}')
    fails(USAGE, "combined with --guard or --wait", "call", "--read", "a.b", "--wait", "1ms")
    fails(USAGE, "--any requires --read", "call", "--any", "a.b")
    for command in (("get", "/c"), ("ls", "/c"), ("stat", "/c")):
        same(cli(*command, "--any")[::2], (OK, ""), " ".join(command))


@rule
def a_config_command_that_cannot_be_done_says_why():
    cli("config", "put", "/c/why", "x")
    fails(NOT_FOUND, "no_node", "config", "get", "/c/none")
    fails(NOT_FOUND, "no_node", "-o", "json", "config", "get", "/c/none")
    fails(CONFLICT, '{"version":1} [conflict]', "config", "put", "/c/why", "y", "--version", "0")
    fails(CONFLICT, "which holds versions 1 to 1", "config", "get", "/c/why", "--version", "9")
    fails(CONFLICT, "is not in the history", "config", "rollback", "/c/why", "9")
    fails(USAGE, "bad_path", "config", "put", "c", "x")
    fails(CONFLICT, "longer than", "config", "put", "/c/why", "-", data=b"x" * 1000001)
    prints("x", "config", "get", "/c/why")


@rule
def a_watch_tells_every_version_in_order():
    cli("config", "put", "/c/w", "0")
    watch = start("config", "watch", "/c/w")
    same(watch.stdout.readline(), '1 "0"\n', "the newest first")
    for i in range(2, 30):
        prints("%d\n" % i, "config", "put", "/c/w", str(i))
    same([watch.stdout.readline() for _ in range(2, 30)],
         ['%d "%d"\n' % (i, i) for i in range(2, 30)], "the versions")
    interrupt(watch)
    again = start("-o", "json", "config", "watch", "/c/w", "--version", "27")
    got = [json.loads(again.stdout.readline()) for _ in range(2)]
    same([(v["version"], v["data"]) for v in got], [(28, "28"), (29, "29")],
         "from a version on")
    interrupt(again)


@rule
def a_watch_far_behind_tells_what_is_kept_and_says_what_is_missing():
    for i in range(1, 26):
        cli("config", "put", "/c/far", str(i))
    watch = start("config", "watch", "/c/far", "--version", "2")
    same([watch.stdout.readline() for _ in range(20)],
         ['%d "%d"\n' % (i, i) for i in range(6, 26)], "the versions that are kept")
    watch.send_signal(signal.SIGINT)
    _, _, err = finish(watch)
    assert "between 2 and 6 were skipped" in err, err


@rule
def a_watch_tells_the_latest_version_of_a_configuration_that_was_made_again():
    for i in range(1, 4):
        cli("config", "put", "/c/again", "v%d" % i)
    watch = start("config", "watch", "/c/again")
    same(watch.stdout.readline(), '3 "v3"\n', "the newest first")
    watch.send_signal(signal.SIGSTOP)
    same(cli("delete", "/c/again", "--recursive")[0], OK, "delete")
    for i in range(1, 5):
        prints("%d\n" % i, "config", "put", "/c/again", "new%d" % i)
    watch.send_signal(signal.SIGCONT)
    same(watch.stdout.readline(), '4 "new4"\n', "the latest version of the next one")
    watch.send_signal(signal.SIGINT)
    assert "/c/again was recreated" in finish(watch)[2]


@rule
def a_member_watches_the_value_that_it_is_to_use():
    def rollout(function, **args):
        same(cli("call", "rollout." + function, json.dumps({"path": "/c/ro", **args}))[0], OK,
             function)

    cli("config", "put", "/c/ro", "old")
    watch = start("config", "watch", "/c/ro", "--member", "ann")
    same(watch.stdout.readline(), '1 "old"\n', "the value of all")
    rollout("start", data="fresh", percent=100)
    same(watch.stdout.readline(), 'new "fresh"\n', "what is rolled out")
    rollout("stop")
    same(watch.stdout.readline(), '1 "old"\n', "it was stopped")
    rollout("start", data="better", percent=100)
    rollout("finish")
    lines = [watch.stdout.readline()]
    while lines[-1] != '2 "better"\n':
        lines.append(watch.stdout.readline())
    interrupt(watch)
    fails(USAGE, "--member cannot be combined with --version", "config", "watch", "/c/ro", "--member", "ann",
          "--version", "1")


@rule
def who_follows_a_wrong_path_is_told_what_is_wrong_with_it():
    fails(USAGE, "c: the path does not start with /", "config", "watch", "c")
    fails(USAGE, "must not be the root", "config", "watch", "/")
    fails(USAGE, "the path has an empty component", "watch", "/a//b")
    fails(USAGE, "the path ends with /", "elect", "/e/", "--observe")


@rule
def what_changed_between_versions_is_printed_with_the_lines_around_it():
    lines = ["line %d" % i for i in range(1, 151)]
    cli("config", "put", "/c/diff", "\n".join(lines))
    lines[99] = "another"
    cli("config", "put", "/c/diff", "\n".join(lines))
    want = "...\n  line 99\n- line 100\n+ another\n  line 101\n...\n"
    prints(want, "config", "diff", "/c/diff", "--context", "1")
    prints(want.replace("- line 100\n+ another", "- another\n+ line 100"), "config", "diff",
           "/c/diff", "2", "1", "--context", "1")
    prints("", "config", "diff", "/c/diff", "2")
    same(answers("config", "diff", "/c/diff")["from"], 1, "the one before")
    fails(CONFLICT, "version 7 is not in the history", "config", "diff", "/c/diff", "7")
    fails(CONFLICT, "there is no configuration", "config", "diff", "/c/none")
    fails(USAGE, "not 'x'", "config", "diff", "/c/diff", "x")


@rule
def a_watch_waits_for_a_first_version():
    watch = start("config", "watch", "/c/first")
    time.sleep(0.3)
    prints("1\n", "config", "put", "/c/first", "x")
    same(watch.stdout.readline(), '1 "x"\n', "the first version")
    interrupt(watch)


@rule
def exec_runs_once_a_version_with_the_value_on_its_input():
    cli("config", "put", "/c/x", "zero")
    out = os.path.join(folder, "ran")
    watch = start("config", "watch", "/c/x", "--exec",
                  '{ echo "$TIDELOCK_CONFIG_PATH $TIDELOCK_CONFIG_VERSION"; cat; echo; } '
                  '>>"%s"; sleep 0.1' % out)
    same(watch.stdout.readline(), '1 "zero"\n', "the newest first")
    for text in ("one", "two", "three"):
        cli("config", "put", "/c/x", text)
    want = "/c/x 1\nzero\n/c/x 2\none\n/c/x 3\ntwo\n/c/x 4\nthree\n"

    def ran():
        with open(out, encoding="utf-8") as file:
            return file.read()
    wait_for(lambda: os.path.exists(out) and ran() == want, "each version was run")
    interrupt(watch)


@rule
def a_large_value_that_exec_does_not_read_blocks_nobody():
    large = b"x" * 900000
    same(cli("config", "put", "/c/large", "-", data=large)[0], OK, "put")
    watch = start("config", "watch", "/c/large", "--exec", "echo ran >&2")
    same(watch.stdout.readline()[:4], '1 "x', "the value")
    same(watch.stderr.readline(), "ran\n", "the command")
    interrupt(watch)


# --- elections ---


def leader(path):
    return answers("call", "election.observe", json.dumps({"path": path}))["value"]


@rule
def elect_runs_its_command_while_it_leads():
    status, out, err = cli("elect", "/e/one", "--value", "me", "--", "sh", "-c",
                           'echo "$TIDELOCK_ELECTION_PATH $TIDELOCK_ELECTION_TOKEN"; '
                           'echo "$TIDELOCK_SERVERS"; "$0" get "$TIDELOCK_ELECTION_PATH"; '
                           'exit 7', TIDELOCK)
    lines = out.split("\n")
    same((status, err, lines[0].split()[0], lines[1:]),
         (7, "", "/e/one/leader", [cluster.servers, "me"]), "elect")
    same(leader("/e/one"), None, "it resigned")
    again = cli("elect", "/e/one", "--", "sh", "-c", 'echo "$TIDELOCK_ELECTION_TOKEN"')[1]
    assert int(again) > int(lines[0].split()[1]), "tokens rise"


@rule
def a_guard_with_the_leaders_token_holds_as_long_as_it_leads():
    cli("create", "/guarded", "0")
    script = ('g="$TIDELOCK_ELECTION_PATH:$TIDELOCK_ELECTION_TOKEN"; echo "$g"; '
              '"$0" set /guarded 1 --guard "$g"')
    status, out, err = cli("elect", "/e/guard", "--", "sh", "-c", script, TIDELOCK)
    same((status, err), (OK, ""), "elect")
    fails(CONFLICT, "guard_failed", "set", "/guarded", "2", "--guard", out.strip())


@rule
def an_observer_prints_each_leader_as_it_changes():
    plain, whole = start("elect", "/e/o", "--observe"), \
        start("-o", "json", "elect", "/e/o", "--observe")
    for value in ("first", "second"):
        first = start("elect", "/e/o", "--value", value, "--",
                      "sh", "-c", "echo up; sleep 30")
        same(first.stdout.readline(), "up\n", "it leads")
        token, session, shown = plain.stdout.readline().split()
        same((int(token) > int(session), json.loads(shown)), (True, value), "the leader")
        same(json.loads(whole.stdout.readline())["value"], value, "the leader in JSON")
        first.send_signal(signal.SIGTERM)
        same(finish(first)[0], 143, "status")
        same(plain.stdout.readline(), "none\n", "nobody leads")
        same(json.loads(whole.stdout.readline())["token"], None, "nobody leads, in JSON")
    interrupt(plain)
    interrupt(whole)


@rule
def candidates_lead_one_at_a_time_and_leave_the_queue_when_told():
    first = start("elect", "/e/q", "--", "sh", "-c", "echo up; sleep 30")
    same(first.stdout.readline(), "up\n", "it leads")
    second = start("elect", "/e/q", "--", "echo", "second")
    wait_for(lambda: cli("ls", "/e/q/queue")[1], "it waits")
    third = start("elect", "/e/q", "--", "true")
    wait_for(lambda: cli("ls", "/e/q/queue")[1].count("\n") == 2, "both wait")
    third.send_signal(signal.SIGTERM)
    same(finish(third)[0], 143, "status of a candidate that is told to end")
    for wait in ("0", "200ms"):
        fails(CONFLICT, "another client holds the leadership", "elect", "/e/q", "--wait", wait,
              "--", "true")
    first.send_signal(signal.SIGTERM)
    same(finish(first)[0], 143, "status")
    same(finish(second), (OK, "second\n", ""), "the next one")


@rule
def a_stopped_leader_loses_its_command_before_the_next_is_elected():
    note = "import os, time\nprint(os.getpid(), flush=True)\ntime.sleep(30)"
    first = start("elect", "/e/s", "--session-timeout", "3s", "--delay", "0", "--",
                  "/usr/bin/python3", "-c", note)
    pid = int(first.stdout.readline())
    adopt(pid)
    second = start("elect", "/e/s", "--", "sh", "-c", "kill -0 %d 2>/dev/null || echo gone" % pid)
    wait_for(lambda: cli("ls", "/e/s/queue")[1], "the next one waits")
    os.kill(first.pid, signal.SIGSTOP)
    _, out, err = finish(second)
    same((out, err), ("gone\n", ""), "what the next one sees")
    first.send_signal(signal.SIGCONT)
    status, _, err = finish(first)
    assert status == FAILED and "elect: the command was stopped" in err, (status, err)


@rule
def a_leader_that_is_deposed_by_an_expired_session_is_told_to_the_observer():
    observer = start("elect", "/e/d", "--observe")
    first = start("elect", "/e/d", "--session-timeout", "3s", "--", "sleep", "30")
    assert observer.stdout.readline().endswith(" null\n")
    first.kill()
    same(observer.stdout.readline(), "none\n", "nobody leads")
    interrupt(observer)


# --- tree ---


@rule
def a_tree_is_printed_with_indentation_depth_and_data():
    for path, data in (("/t", "top"), ("/t/a", None), ("/t/a/b", 'q"'), ("/t/c", "")):
        cli("create", path, *([] if data is None else [data]))
    prints("/t\n  a\n    b\n  c\n", "tree", "/t")
    prints("/t\n  a\n  c\n", "tree", "/t", "--depth", "1")
    prints("/t\n", "tree", "/t", "--depth", "0")
    prints('/t "top"\n  a null\n    b "q\\""\n  c ""\n', "tree", "/t", "--data")
    same(answers("tree", "/t", "--data"),
         {"path": "/t", "data": "top", "children": [
             {"name": "a", "data": None, "children": [
                 {"name": "b", "data": 'q"', "children": []}]},
             {"name": "c", "data": "", "children": []}]}, "tree in JSON")
    same(answers("tree", "/t", "--depth", "1"),
         {"path": "/t", "children": [{"name": "a"}, {"name": "c"}]}, "and less deep")
    assert cli("tree")[1].startswith("/\n  c\n"), "the root"
    fails(NOT_FOUND, "no_node", "tree", "/none")
    fails(NOT_FOUND, "no_node", "tree", "/none", "--depth", "0")
    fails(USAGE, "bad_path", "tree", "t")


@rule
def a_tree_of_many_pages_and_levels_is_whole():
    with Connection(cluster.addresses[0]) as c:
        c.call("create", "/wide", None)
        for first in range(0, 12000, 1000):
            c.call("multi", [["create", "/wide/%05d" % i, None]
                             for i in range(first, first + 1000)])
        c.call("create", "/deep" + "/x" * 300, None, parents=True)
    prints("/wide\n" + "".join("  %05d\n" % i for i in range(12000)), "tree", "/wide",
           "--depth", "1")
    prints("/deep\n" + "".join("  " * i + "x\n" for i in range(1, 301)), "tree", "/deep")


# --- servers that fail ---


@rule
def who_follows_goes_on_when_the_leader_dies():
    cli("config", "put", "/c/fail", "0")
    watch = start("config", "watch", "/c/fail")
    observer = start("elect", "/e/f", "--observe")
    same(watch.stdout.readline(), '1 "0"\n', "the newest first")
    dead = cluster.leader()
    cluster.kill(dead)
    wait_for(lambda: cli("config", "put", "/c/fail", "1", "--version", "1")[0] == OK
             or cli("config", "get", "/c/fail")[1] == "1", "the value is stored")
    same(watch.stdout.readline(), '2 "1"\n', "the next version")
    # An observer that is still reconnecting would miss a leader that resigns at once.
    leader = start("elect", "/e/f", "--value", "v", "--", "sh", "-c", "echo up; sleep 300")
    same(leader.stdout.readline(), "up\n", "it leads")
    assert observer.stdout.readline().endswith(' "v"\n'), "the leader"
    leader.send_signal(signal.SIGTERM)
    same(finish(leader)[0], 143, "status")
    cluster.bring_back(dead)
    interrupt(watch)
    interrupt(observer)


run(cluster.log_tails)
