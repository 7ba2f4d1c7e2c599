"""teams.py -- two teams deploy their own recipes on one secured cluster.

Method: three servers with `access = closed`, driven by the command line. The rules for what a
recipe may access are in tests/recipes/owners_test.lua; these need real users and servers.
"""
import json
import os
import re
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import named  # noqa: E402
from secured import Secured  # noqa: E402
from tidelock import PATIENT, TIDELOCK, begin, rule, run, same, wait_for  # noqa: E402

NOT_PERMITTED = 6
PAGE = os.path.join(os.path.dirname(__file__), "../../../docs/operations/sharing-a-cluster.md")

begin(180)
cluster = Secured(3, "--user-bindings-max", "4", *PATIENT)
cluster.add_user("ann", "admin /")
cluster.add_user("pay", "own pay_* /pay")
cluster.add_user("ads", "own ads_* /ads")
cluster.add_user("web", "lock /locks")


def says(user: str, *words: str) -> str:
    return cluster.cli(*words, user=user, check=True)[1]


def status(user: str, *words: str) -> int:
    return cluster.cli(*words, user=user)[0]


def roll_back(user: str, name: str) -> str:
    return says(user, *named("recipe", "rollback", name, run=lambda *w: cluster.cli(*w, user=user)))


def write(name: str, source: str) -> str:
    path = os.path.join(cluster.folder, name + ".lua")
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(source)
    return path


def put(user: str, name: str, source: str) -> None:
    says(user, "recipe", "put", write(name, source))


def timers(count: int) -> str:
    entries = "".join("{ every = %d, run = '_f' }," % (3600000 + i) for i in range(count))
    return "return { on = { %s }, _f = function() end }" % entries


@rule
def the_commands_of_the_manual_work() -> None:
    with open(PAGE, encoding="utf-8") as page:
        text = page.read()
    write("pay_mail", re.findall(r"^```lua\n(.*?)^```", text, re.M | re.S)[0])
    script = "".join(re.findall(r"^```sh\n(.*?)^```", text, re.M | re.S))
    env = {k: v for k, v in os.environ.items()
           if not k.startswith("TIDELOCK_") or k == "TIDELOCK_IGNORE_DISTANCE"}
    env.update(TIDELOCK_ACCESS="ann.access", PATH=os.path.dirname(TIDELOCK) + ":" + env["PATH"])
    done = subprocess.run(["sh", "-ec", script], cwd=cluster.folder, env=env, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60, check=False)
    assert done.returncode == 0 and "shop cannot purge" in done.stdout, done.stdout
    same(json.loads(says("ann", "get", "/apps/pay/outbox/m-0000000000"))["from"], "shop", "tx.user")


@rule
def a_team_manages_its_recipes_and_sees_no_others() -> None:
    put("ads", "ads_a", "return { f = function() end }")
    for version in 1, 2:
        put("pay", "pay_a", "return { f = function() return %d end }" % version)
    same(len(says("pay", "recipe", "history", "pay_a").splitlines()), 2, "the versions")
    roll_back("pay", "pay_a")
    same(says("pay", "call", "pay_a.f"), "1\n", "the result after the rollback")
    write("both/pay_lib", "return { f = function() return 3 end }")
    write("both/pay_a", "return { f = require('pay_lib').f }")
    says("pay", "recipe", "put", "./both")
    roll_back("pay", "./both")
    listed = says("pay", "recipe", "list")
    assert "pay_a" in listed and "ads_a" not in listed, listed
    for words in (("show", "ads_a"), ("history", "ads_a"), ("rm", "ads_a"), ("put", "ads_a.lua")):
        same(status("pay", "recipe", *words), NOT_PERMITTED, words[0])
    says("pay", "create", "/pay", "return { f = function() end }")
    same(status("pay", "copy", "/pay", "/tidelock/recipes/pay_copy"), NOT_PERMITTED, "a copy")
    same(status("ann", "user", "can", "pay", "own", "pay_b", "/pay"), 0, "user can")
    same(status("ann", "user", "can", "pay", "own", "ads_a", "/pay"), NOT_PERMITTED, "user can")
    says("pay", "recipe", "rm", "pay_a")


@rule
def each_owner_has_its_own_quota_of_bindings() -> None:
    put("pay", "pay_three", timers(3))
    code, text = cluster.cli("recipe", "put", write("pay_two", timers(2)), user="pay")
    assert code != 0 and "user-bindings-max" in text, text
    put("pay", "pay_one", timers(1))
    put("pay", "pay_three", timers(3))
    put("ads", "ads_four", timers(4))
    says("pay", "recipe", "rm", "pay_three")
    put("pay", "pay_two", timers(2))
    for name in "pay_one", "pay_two":
        says("pay", "recipe", "rm", name)


@rule
def logs_errors_and_waiting_calls_are_shown_only_to_the_owner() -> None:
    put("pay", "pay_log", """return { on = { { path = "/pay/bad", react = "_f" } },
        _f = function(tx) error("pay-" .. "secret") end,
        wait = function(tx) tx:log("pay-" .. "note") return tx:wait("/pay/never") end }""")
    says("ann", "user", "allow", "ads", "pay_log.wait", "/pay/never")
    assert status("pay", "create", "/pay/bad", "x", "--parents") != 0
    with cluster.connect("ads") as ads:
        session = ads.call("session.open", timeout_ms=60000)["id"]
        ads.send("call", "pay_log.wait", None, session=session, seq=1, ack=0)
        wait_for(lambda: "pay_log.wait" in says("pay", "recipe", "waiting"), "the call waits")
        for command, text in (("waiting", "pay_log"), ("log", "pay-note"), ("log", "pay-secret"),
                              ("stats", "pay-secret"), ("stats", "pay_log._f")):
            for user in "ann", "pay", "ads":
                shown = text in says(user, "recipe", command)
                same(shown, user != "ads", "%s for %s" % (text, user))
    same(status("web", "recipe", "log"), NOT_PERMITTED, "the log of a user who owns nothing")
    assert "pay_log" not in says("web", "recipe", "stats")


@rule
def a_new_owner_does_not_see_the_log_of_earlier_runs() -> None:
    put("ann", "pay_old", "return { f = function(tx) tx:log('root-' .. 'note') end }")
    says("ann", "call", "pay_old.f")
    put("pay", "pay_old", "return { f = function() end }")
    assert "root-note" in says("ann", "recipe", "log")
    assert "root-note" not in says("pay", "recipe", "log")


@rule
def explain_shows_only_what_the_caller_may_read() -> None:
    says("ann", "create", "/hr/merger", "x", "--parents")
    says("ann", "create", "/pay/cards/visa", "x", "--parents")
    put("ann", "spy", """return { on = { { path = "/pay/out", react = "_f" } },
        _f = function(tx) for name in tx:each("/hr") do tx:set("/hr/" .. name, "") end end }""")
    put("pay", "pay_x", """return { f = function(tx, args)
        for name in tx:each("/pay/cards") do tx:log(name) tx:set("/pay/cards/" .. name, "") end
        tx:create(args.path, "") end }""")
    says("ann", "user", "allow", "web", "pay_x.f", "/pay")
    for user, visible in (("ann", "merger spy: visa"), ("pay", "visa"), ("web", "")):
        text = says(user, "call", "--explain", "pay_x.f", '{"path": "/pay/out"}', "-o", "json")
        assert ["create", "/pay/out", 0] in json.loads(text)["writes"], text
        for word in "merger", "spy:", "visa":
            same(word in text, word in visible.split(), "%s for %s" % (word, user))


@rule
def only_the_owner_and_administrators_explain_timers_and_migrations() -> None:
    put("pay", "pay_own", """return { f = function() end,
        on = { { every = 3600000, run = "_tick" }, { version = 2, migrate = "_to_2" } },
        _tick = function(tx, event) tx:get("/pay/" .. event.kind .. (event.at or "")) end,
        _to_2 = function(tx, event) return tx:get("/hr/" .. event.version) end }""")
    says("ann", "user", "allow", "web", "pay_own", "/pay")
    assert "/pay/time" in says("pay", "call", "--explain", "pay_own._tick")
    assert "/pay/time7" in says("ann", "call", "--explain", "pay_own._tick", '{"at": 7}')
    assert "pay_own:3" in says("pay", "recipe", "profile", "pay_own._tick")
    assert "permission on /hr/2" in says("ann", "call", "--explain", "pay_own._to_2")
    assert "no_function" in says("web", "call", "--explain", "pay_own._tick")
    assert status("ann", "call", "pay_own._tick") != 0
    says("pay", "recipe", "rm", "pay_own")


@rule
def a_team_sees_its_migration_fail_and_aborts_it() -> None:
    source = """return { f = function() end, on = { { version = 2, migrate = "_m" } },
        _m = function(tx, event)
          if not event.at then tx:set("/pay/m", "new") else %s end
          return (event.at or 0) + 1
        end }"""
    says("pay", "create", "/pay/m", "old", "--parents")
    put("pay", "pay_m", "return { f = function() return 'restored' end }")
    code, text = cluster.cli("recipe", "put", write("pay_m", source % "tx:create('/ads/m')"),
                             user="pay")
    assert code == 1 and "permission on /ads/m" in text, text
    says("pay", "set", "/tidelock/recipes/pay_m", source % "")
    wait_for(lambda: says("pay", "get", "/pay/m") == "new", "the migration begins")
    for user in "pay", "ads":
        report = cluster.cli("doctor", user=user)[1]
        assert ("pay_m: migrating" in report) == (user == "pay"), report
        same([line for line in report.splitlines() if "not checked" in line],
             ["skip  quotas were not checked: this user may not read their paths"])
    report = cluster.cli("call", "--read", "pay_m.f", "--timeout", "2500ms", user="pay")[1]
    assert "pay_m: the recipe's data is being migrated" in report, report
    same(status("ads", "recipe", "rollback", "pay_m"), NOT_PERMITTED, "another team's rollback")
    assert "was aborted" in roll_back("pay", "pay_m")
    same(says("pay", "call", "pay_m.f") + says("pay", "get", "/pay/m"), "restored\nold", "the end")
    says("pay", "recipe", "rm", "pay_m")


@rule
def a_team_diagnoses_and_discards_a_timer_whose_function_is_gone() -> None:
    put("pay", "pay_gone", """return { f = function(tx) tx:later(0, "_gone") end,
        _gone = function() error("retry") end }""")
    says("pay", "call", "pay_gone.f")
    wait_for(lambda: "retry" in says("pay", "recipe", "log", "pay_gone"), "the timer fails")
    put("pay", "pay_gone", "return { f = function() end }")
    for command in "log", "stats":
        wait_for(lambda: "no such function: _gone" in says("pay", "recipe", command), command)
    assert "for its time" not in says("pay", "recipe", "log")
    assert "pay_gone._gone (no_function)" in cluster.cli("doctor", user="pay")[1]
    discard = ("delete", "--recursive", "/tidelock/later/pay_gone.retry")
    same(status("ads", *discard), NOT_PERMITTED, "another team's timers")
    says("pay", *discard)
    wait_for(lambda: "pay_gone" not in cluster.cli("doctor", user="pay")[1], "it is discarded")


@rule
def doctor_reports_a_validator_whose_owner_has_lost_access() -> None:
    says("ann", "user", "allow", "pay", "read,write", "/shared")
    put("pay", "pay_v", "return { on = { { path = '/shared/*', validate = '_v' } }, _v = type }")
    assert "pay_v" not in cluster.cli("doctor", user="ann")[1]
    says("ann", "user", "allow", "--remove", "pay", "read,write", "/shared")
    says("ann", "user", "allow", "pay", "pay_v", "/shared")
    same(status("ann", "user", "can", "pay", "pay_v", "/shared"), NOT_PERMITTED, "user can")
    for user in "ann", "pay", "ads":
        report = cluster.cli("doctor", user=user)[1]
        assert ("pay_v._v (owner pay)" in report) == (user != "ads"), report
    says("pay", "recipe", "rm", "pay_v")


@rule
def the_lock_permission_covers_every_form_of_the_lock_command() -> None:
    for number, option in enumerate((("--limit", "2"), ("--shared",), ("--exclusive",))):
        says("web", "lock", *option, "/locks/%d" % number, "--", "true")
        same(status("web", "lock", *option, "/ads/l", "--", "true"), NOT_PERMITTED, option[0])


@rule
def overlapping_ownership_patterns_produce_a_warning() -> None:
    def warnings(*words: str) -> str:
        done = cluster.cli("user", *words, user="ann")
        same(done[0], 0, " ".join(words))
        return "".join(line for line in done[1].splitlines() if "ownership pattern" in line)

    for user in ("team", "app"):
        cluster.add_user(user)
    same(warnings("allow", "team", "own", "${user}_*", "/apps/${user}"), "", "a role")
    same(warnings("like", "app", "team"), "", "its first user")
    added = warnings("add", "app_eu", "--cert", "eu")
    assert "`app_eu_*` of user app_eu would overlap `app_*` of user app" in added, added
    assert "Only the user with the longer name" in warnings("like", "app_eu", "team")
    assert "take over" in warnings("allow", "web", "own", "pay_mail", "/web")
    assert "of user app_eu" in warnings("allow", "team", "own", "shared", "/shared")
    same(warnings("allow", "web", "own", "pay_mail", "/web", "--remove"), "", "a removal")


@rule
def a_timer_stays_confined_after_the_leader_is_killed() -> None:
    says("pay", "create", "/pay/ticks", "0", "--parents")
    put("pay", "pay_tick", """return {
        on = { { every = 1000, run = "_out" }, { every = 1000, run = "_in" } },
        _out = function(tx) tx:set("/hr/merger", "changed") end,
        _in = function(tx) tx:set("/pay/ticks", "1") end }""")
    killed = cluster.leader()
    cluster.servers[killed].end(signal.SIGKILL)
    survivors = [i for i in range(3) if i != killed]
    leader = wait_for(lambda: [i for i in survivors if cluster.status(i)["serving"]], "a leader")[0]
    with cluster.connect("pay", leader) as pay, cluster.root(leader) as root:
        root.call("set", "/pay/ticks", b"0")
        wait_for(lambda: "permission on /hr/merger" in str(pay.call("recipe.stats"))
                 and root.call("get", "/pay/ticks")["data"] != b"0", "it runs both timers")
        same(root.call("get", "/hr/merger")["data"], b"x", "the other team's node")


run(cluster.log_tails)
