"""split_work.py -- work that piles up is spread over loop iterations, or ends early.

Method: secured servers. The rules check outcomes and CPU time, but no elapsed time.
"""
import fcntl
import os
import re
import signal
import struct
import sys
import termios

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import (PATIENT, begin, loop_cpu_s, pack, refusal, rule, run,  # noqa: E402
                      same, wait_for)
import zk_client as zk  # noqa: E402

begin(300)
USERS, RECIPES = "/tidelock/access/users/", "/tidelock/recipes/"


@rule
def the_watches_of_a_large_role_survive_a_change_that_still_allows_them():
    cluster = Secured(1)
    root = cluster.root()
    rules = "".join("allow read /%03d%s\n" % (i, "/a" * 20) for i in range(990)).encode()
    root.call("create", "/w", b"")
    root.call("create", USERS + "role", b"allow read /w", parents=True)
    names = ["u%d" % i for i in range(600)]
    for name in names + ["other"]:
        cluster.keys[name] = root.call("user.add", name)["key"]
        root.call("set", USERS + name, b"allow read /w" if name == "other" else b"like role")
    *heirs, _ = clients = [cluster.connect(name) for name in names + ["other"]]
    for c in clients:
        c.call("watch", "/w", 1)
    root.call("user.allow", "anybody", "read /w")
    bystander = zk.Client(cluster.zookeeper[:], 40000, cluster.tls)
    bystander.get("/w", watch=True)
    same(bystander.do(zk.CHILDREN, zk.text(b"/w") + b"\1")[0], zk.OK)
    root.call("multi", [["set", USERS + "role", rules + b"allow read /w"], ["set", "/w", b"x"]])

    def note(c):
        c.call("stat", "/w")
        only, = [note for note in c.notes if note[0] != "progress"]
        return only

    same({note(c)[0] for c in clients}, {"events"})
    same((bystander.get("/w"), len(bystander.events)), (b"x", 1))
    for c in heirs:
        same(refusal(c, "get", "/denied"), "not_permitted")
    for c in clients:
        c.close()
    root.call("set", USERS + "role", rules)  # a report has no time to compile them all either
    before = loop_cpu_s(cluster.servers[0].pid)
    same(len(root.call("user.refused")["refused"]), len(heirs))
    assert loop_cpu_s(cluster.servers[0].pid) - before < 0.5


@rule
def slow_triggers_of_an_expiry_get_no_extra_budgets():
    source = b"""return { on = { { path = "/gone", react = "_slow" } }, _slow = function(tx, event)
        if event.cause ~= "ttl" then return end
        local a, b = ("x"):rep(1000):rep(1000), ("x"):rep(1000):rep(1000)
        while a == b do end end }"""
    with Secured(1).root() as root:
        for i in range(4):
            root.call("create", RECIPES + "slow%d" % i, source, parents=True)
        root.call("create", "/gone", b"", ttl_ms=100)
        wait_for(lambda: refusal(root, "stat", "/gone") == "no_node", "the node expires")
        errors = {f["name"]: f["last_error"] for f in root.call("recipe.stats")["functions"]}
    assert "CPU time limit" in errors["slow0._slow"], errors
    assert "earlier triggers" in errors["slow3._slow"], errors


def unsent_bytes(c):
    return struct.unpack("i", fcntl.ioctl(c.socket, termios.TIOCOUTQ, bytes(4)))[0]


def loop_read_mib(pid):
    with open("/proc/{0}/task/{0}/io".format(pid), encoding="ascii") as io:
        return int(io.readline().split()[1]) >> 20


@rule
def requests_read_a_limited_amount_of_source_code():
    cluster = Secured(1, *PATIENT)
    cluster.add_user("ann", "own ann_* /app")
    source = 'return { w = function(tx) return tx:wait("/app") end } --'
    trigger = 'return { on = { { path = "/app", react = "_r" } }, _r = function() end }'
    with cluster.connect("ann") as ann:
        ann.socket.settimeout(120)
        for i in range(150):
            ann.call("create", RECIPES + "ann_%d" % i, source.ljust(900000), parents=True)
        before = loop_read_mib(cluster.servers[0].pid)
        ann.call("create", RECIPES + "ann_t", trigger)
        assert loop_read_mib(cluster.servers[0].pid) - before < 40
        session = ann.call("session.open", timeout_ms=120000)["id"]
        for seq, i in enumerate([*range(30)] * 3 + [*range(30, 50)], 1):
            ann.send("call", "ann_%d.w" % i, None, session=session, seq=seq)
        wait_for(lambda: cluster.status(0)["waiting_calls"] == 110, "the calls wait")
        same(len(ann.call("recipe.waiting")["calls"]), 3 * 30 + 8)  # 38 sources exceed 32 MiB


def expect_short_iterations(server):
    server.end()
    slow_ms = [int(ms) for ms in re.findall(r" cpu_ms=(\d+)", server.text())]
    assert max(slow_ms, default=0) < 200, slow_ms


@rule
def a_change_of_rules_does_not_visit_the_watches_of_other_users():
    cluster = Secured(1)
    cluster.add_user("ann", "read /w")
    with cluster.root() as root, cluster.connect("ann") as ann:
        root.call("multi", [["create", path, b""] for path in ("/w", USERS + "role")])
        ann.call("watch", "/w", 1)

        def seconds_of_changes():
            before = loop_cpu_s(cluster.servers[0].pid)
            root.send_raw((pack([0, 9, "set", [USERS + "role", b""]]) +
                           pack([0, 9, "set", ["/w", b""]])) * 2000)
            same([root.receive()[2] for _ in range(4000)], [None] * 4000)
            return loop_cpu_s(cluster.servers[0].pid) - before

        with_one_watch = seconds_of_changes()
        for first in range(2, 60000, 1000):
            ann.call("watch.many", [[first + i, "/w/a"] for i in range(1000)])
        assert seconds_of_changes() < 2 * with_one_watch + 0.3
        ann.call("stat", "/w")
        assert "lagged" not in {note[0] for note in ann.notes}


@rule
def writes_that_arrived_out_of_order_end_the_leaders_turn_too():
    """A rejected write uses almost no fuel and no room in the batch."""
    cluster = Secured(1)
    ops = [["create", "/%d" % i + "/b" * 300, b"", {"parents": True}] for i in range(3)]
    with cluster.root() as c:
        session = c.call("session.open", timeout_ms=120000)["id"]
        c.send_raw(b"".join(
            pack([0, 9, "multi", [ops + [["check", "/none", 0]], {"session": session, "seq": seq}]])
            for seq in [*range(2, 1001), 1]))
        same([c.receive()[2]["name"] for _ in range(1000)][0], "no_node")
    expect_short_iterations(cluster.servers[0])  # all of them take about 400 ms


@rule
def a_quota_that_arrived_out_of_order_waits_until_its_large_subtree_is_counted():
    with Secured(1).root() as c:
        c.call("multi", [["create", "/q/%d" % i, b"", {"parents": True}] for i in range(500)])
        session = c.call("session.open", timeout_ms=120000)["id"]
        c.send_raw(pack([0, 8, "quota.set", ["/q", {"nodes": 1000, "session": session, "seq": 2}]])
                   + pack([0, 9, "create", ["/first", b"", {"session": session, "seq": 1}]]))
        errors = {answer[1]: answer[2] for answer in (c.receive(), c.receive())}
        same(errors, {8: None, 9: None})
        same(c.call("quota.list")["quotas"][0]["nodes_used"], 501)


@rule
def a_copy_pays_for_the_ephemeral_nodes_that_it_skips():
    with Secured(1).root() as c:
        session = c.call("session.open", timeout_ms=120000)["id"]
        c.call("create", "/e", b"")
        for seq in range(1, 21):
            c.call("multi", [["create", "/e/%d-%d" % (seq, i), b"", {"ephemeral": True}]
                             for i in range(1000)], session=session, seq=seq)
        # The create makes the prefetched list of nodes stale, so the copy has to walk.
        same(refusal(c, "multi", [["create", "/e/new", b""], ["copy", "/e", "/f"]]), "too_large")
        c.call("copy", "/e", "/f")


@rule
def a_message_that_waits_for_its_users_limit_is_not_scanned_at_every_event():
    cluster = Secured(1)
    cluster.add_user("ann", "read,write,create /app")
    query = pack([0, 9, "query", ["none.f", [None] * 1000000]]).replace(b"\xc0", b"\x90")
    with cluster.root() as root, cluster.connect("ann") as holder:
        root.call("create", "/app", b"")
        waiters = [cluster.connect("ann") for _ in range(55)]
        for c in waiters:
            c.call("watch", "/app", 1)
            c.send_raw(query[:-1])
        wait_for(lambda: not any(unsent_bytes(c) for c in waiters), "the server has the queries")
        session = holder.call("session.open")["id"]
        for seq in 2, 3:  # they wait for seq 1, and use up the user's request bytes
            holder.send("set", "/app", bytes(600000), session=session, seq=seq)
        wait_for(lambda: cluster.status(0)["requests"] >= 2, "the writes are held")
        for c in waiters:
            c.send_raw(query[-1:])
        before = loop_cpu_s(cluster.servers[0].pid)
        for _ in range(30):
            root.call("set", "/app", b"")
        assert loop_cpu_s(cluster.servers[0].pid) - before < 1.5
        for c in waiters:
            c.close()


# Each attempt deletes another subtree. `old` adds to one of many that exist already.
SHIFTING = """local function churn(tx, top)
        for _ = 1, 500000 do end -- so that the next attempt has another time
        for i = 1, 300 do tx:create(top .. "/" .. i, "", { parents = true }) end
        tx:delete_tree(top) end
    local function new(tx) churn(tx, "/new" .. tx:now()) end
    local function old(tx) churn(tx, "/old/" .. tx:now() % 5000) end
    local function fill(tx, first)
        for i = first, first + 499 do tx:create("/old/" .. i .. "/x", "", { parents = true }) end
    end
    return { fill = fill, new = new, old = old,
        _new = function(tx, e) if e.cause == "ttl" then new(tx) end end,
        _old = function(tx, e) if e.cause == "ttl" then old(tx) end end,
        on = { { path = "/ttl/new", react = "_new" }, { path = "/ttl/old", react = "_old" } } }"""


@rule
def work_that_needs_another_prefetch_in_each_attempt_still_finishes():
    with Secured(1).root() as c:
        c.call("create", RECIPES + "shifting", SHIFTING, parents=True)
        for first in range(0, 5000, 500):
            c.call("call", "shifting.fill", first)
        for kind in "new", "old":
            c.call("call", "shifting." + kind, None)
            c.call("create", "/ttl/" + kind, b"", ttl_ms=100, parents=True)
            wait_for(lambda k=kind: refusal(c, "stat", "/ttl/" + k) == "no_node", "it expires")
        runs = {f["name"]: (f["runs"], f["errors"]) for f in c.call("recipe.stats")["functions"]}
        same([runs["shifting." + name] for name in ("_new", "_old")], [(2, 0), (2, 0)])


def two_teams():
    cluster = Secured(1)
    with cluster.root() as root:
        for name in "ab":
            cluster.add_user(name, "own {0}_* /{0}".format(name))
            root.call("create", "/" + name, b"")
    return cluster


@rule
def a_migration_does_not_hold_up_the_health_timeouts_of_other_teams():
    source = """return { _r = type, _m = function(_, e) return (e.at or 0) + 1 end,
        on = { { path = "/a/service/members/*", react = "_r" }, %s } }"""

    def join(c, path, timeout_ms):
        session = c.call("session.open", timeout_ms=120000)["id"]
        c.call("call", "registry.join", {"path": path, "id": "m", "health_timeout": timeout_ms},
               session=session, seq=1)

    cluster = two_teams()
    with cluster.connect("a") as a, cluster.connect("b") as b:
        a.call("create", RECIPES + "a_t", source % "", parents=True)
        join(a, "/a/service", 1000)
        a.call("set", RECIPES + "a_t", source % '{ version = 2, migrate = "_m" }')
        join(b, "/b/service", 1100)
        wait_for(lambda: b.call("query", "registry.get", {"path": "/b/service", "id": "m"})
                 ["value"]["state"] == "down", "the member is marked down")
    cluster.servers[0].end()  # the migration never ends


@rule
def a_put_does_not_load_the_recipes_of_other_teams_that_name_it():
    source = 'pcall(require, "b_library") for _ = 1, 500000 do end return { f = type }'
    cluster = two_teams()
    with cluster.connect("a") as a, cluster.connect("b") as b:
        for i in range(100):
            a.call("create", RECIPES + "a_%d" % i, source, parents=True)

        def seconds_of_put(name):
            before = loop_cpu_s(cluster.servers[0].pid)
            b.call("create", RECIPES + name, "return { f = type }")
            return loop_cpu_s(cluster.servers[0].pid) - before

        assert seconds_of_put("b_library") < seconds_of_put("b_other") + 0.15


@rule
def the_rules_of_many_users_are_not_compiled_at_once():
    source = 'pcall(require, "b_lib") return { _r = type, on = { { path = "/t", react = "_r" } } }'
    role = "allow own ${user}_* /t\n"
    large = role + "".join("allow read /%03d%s\n" % (i, "/a" * 20) for i in range(990))
    cluster = two_teams()
    owners = []
    with cluster.root() as root, cluster.connect("b") as b:
        root.call("create", USERS + "role", role)
        for name in map("u{:03}".format, range(250)):
            owner = cluster.root()
            owners.append(owner)
            owner.call("hello", 1, key=root.call("user.add", name)["key"])
            root.call("set", USERS + name, "like role")
            owner.call("create", RECIPES + name + "_r", source, parents=True)
        root.call("set", USERS + "role", large)
        root.call("recipe.stats")
        b.call("create", RECIPES + "b_lib", "return { f = type }")
        for request, error in ((("get", "/t"), "no_node"), (("user.can", "", "read", "/t"), None),
                               (("session.renew", 1), "not_attached"), (("status",), None),
                               (("recipe.waiting",), None), (("user.list",), "not_permitted"),
                               (("user.allow", "role", "read /t"), "not_permitted")):
            root.call("set", USERS + "role", large)
            os.kill(cluster.servers[0].pid, signal.SIGSTOP)
            try:
                for owner in owners:
                    owner.send(*request)
            finally:
                os.kill(cluster.servers[0].pid, signal.SIGCONT)
            for owner in owners:
                same((owner.receive()[2] or {}).get("name"), error)
        for owner in owners:
            owner.close()
    expect_short_iterations(cluster.servers[0])


@rule
def many_users_with_long_rules_are_listed_singly_and_searched_in_steps():
    cluster = Secured(1)
    cluster.add_user("ann", "read /app")
    with cluster.root() as root:
        for i in range(600):
            root.call("create", USERS + "u%d" % i, b"#" * 60000)
        same(refusal(root, "user.list"), "too_large")
        same([user["rules"] for user in root.call("user.list", user="ann")["users"]],
             [["allow read /app"]])
        root.call("create", USERS + "z", b"like ann")
        same(refusal(root, "user.remove", "ann"), "in_use")
        root.call("user.remove", "z")
        root.call("user.remove", "ann")
        same(root.call("user.list", user="ann")["users"], [])


@rule
def a_denial_does_not_repeat_an_overlong_path():
    cluster = Secured(1)
    cluster.add_user("ann", "read /app")
    with cluster.connect("ann") as ann:
        ann.send("watch", b"/" + b"\xff" * 1000000, 1)
        error = ann.receive()[2]
    same(error["name"], "not_permitted")
    assert len(error["message"]) < 8192


@rule
def rules_hide_all_children_or_only_those_that_they_name():
    cluster = Secured(1)
    cluster.add_user("ann", "read /")
    with cluster.root() as root, cluster.connect("ann") as ann:
        root.call("multi", [["create", "/%s/%s" % (top, name), b"", {"parents": True}]
                            for top in "xyz" for name in "abcd"])
        for pattern in "/x/a", "/*/c", "/y/*", "/z/b/d":
            root.call("user.deny", "ann", "read " + pattern)
        same(["".join(ann.call("children", "/" + top)["children"]) for top in "xyz"],
             ["bd", "", "abd"])


run()
