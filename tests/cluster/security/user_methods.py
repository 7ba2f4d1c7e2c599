"""user_methods.py -- the exact results and errors of the methods for users, keys and rules.

Method: one server with `access = closed`, and requests without the command line.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Client, Secured  # noqa: E402
from tidelock import Refused, begin, refusal, rule, run, same  # noqa: E402

begin(90)
USERS = "/tidelock/access/users/"
cluster = Secured(1)
root = cluster.root()


def rejects(name, text, method, *args, by=root, **options):
    try:
        by.call(method, *args, **options)
    except Refused as error:
        same((error.name, text in error.message), (name, True), error.message)
    else:
        raise AssertionError("%s %s succeeded" % (method, args))


def login(name, *rules):
    key = root.call("user.add", name)["key"]
    for line in rules:
        root.call("user.allow", name, line)
    return Client(cluster.addresses[0], cluster.tls, key)


def listed(name):
    return root.call("user.list", user=name)["users"]


def read(name):
    with open(os.path.join(cluster.folder, name), encoding="utf-8") as file:
        return file.read()


@rule
def add_checks_its_options_at_their_limits():
    for options, text in (({"note": "n" * 257}, "at most 256"), ({"cert": ""}, "at most 512"),
                          ({"cert": "c" * 513}, "at most 512"), ({"note": "a\nb"}, "single line"),
                          ({"seq": 1}, "together")):
        rejects("bad_option", text, "user.add", "limits", **options)
    added = root.call("user.add", "limits", note="n" * 256, cert="c" * 512)
    same(added, {"name": "limits", "number": added["zxid"] + 2, "cluster": "prod",
                 "ca": read("ca.pem"), "zxid": root.call("status")["zxid"]})
    rejects("node_exists", "already has this certificate", "user.add", "other", cert="c" * 512)
    rejects("bad_params", "invalid certificate name", "user.add", "other", cert="..")
    rejects("bad_params", "without a key", "user.add", "anybody")
    rejects("bad_params", "reserved for the Unix root user", "user.add", "admin")
    rejects("no_node", "no such user", "user.remove", "other")
    rejects("no_node", "no key with this number", "user.remove", "limits", key=999999)


@rule
def a_repeated_add_or_remove_takes_effect_once():
    session = root.call("session.open", timeout_ms=60000)["id"]
    first, second = (root.call("user.add", "again", session=session, seq=1) for _ in range(2))
    same([key["number"] for key in listed("again")[0]["keys"]], [second["number"]])
    for added in first, second:
        Client(cluster.addresses[0], cluster.tls, added["key"]).close()
    removals = [root.call("user.remove", "again", session=session, seq=2, ack=1) for _ in range(2)]
    same(removals, [{"zxid": removals[0]["zxid"]}] * 2)
    same(refusal(root, "user.remove", "again", session=session, seq=1), "seq_acknowledged")
    root.call("user.add", "again", session=session, seq=3, ack=2)
    same(refusal(root, "user.remove", "again", session=session, seq=2), "seq_acknowledged")


@rule
def the_list_has_each_users_lines_and_keys_in_order():
    expected = {"la": [], "lb": []}
    for i in range(70):
        name, options = ("lb", "la")[i % 2], ({}, {"note": "n"}, {"cert": "c%d" % i})[i % 3]
        expected[name].append({"number": root.call("user.add", name, **options)["number"],
                               **options})
    root.call("create", "/tidelock/access/keys/1000000", b"user kz")  # its user does not exist
    root.call("create", "/tidelock/access/keys/1000001", b"user la\nuntil x")
    root.call("set", USERS + "la", b"allow read /a\n\n# why\n")
    response = root.call("user.list")
    same(response["zxid"], root.call("status")["zxid"])
    users = [user for user in response["users"] if user["name"] in expected]
    same(listed("lb"), users[1:])
    for user in users:
        assert all(key.pop("created_ms") > 0 for key in user["keys"])
        same(user, {"name": user["name"],
                    "keys": sorted(expected[user["name"]], key=lambda k: str(k["number"])),
                    "rules": ["allow read /a", "# why"] if user["name"] == "la" else []})
    root.call("user.add", "brief", ttl_ms=600000)
    key = listed("brief")[0]["keys"][0]
    same(key["until_ms"] - key["created_ms"], 600000)


@rule
def admin_is_added_once_on_a_line_of_its_own():
    root.call("user.add", "boss")
    for before, after in ((b"", b""), (b"#", b"#\n"), (b"# a long comment\n",) * 2,
                          (b"# a long comment", b"# a long comment\n")):
        root.call("set", USERS + "boss", before)
        for _ in range(2):
            root.call("user.add", "boss", admin=True)
            same(root.call("get", USERS + "boss")["data"], after + b"allow admin /\n")


@rule
def allow_and_deny_explain_their_errors_and_create_anybody():
    ann = login("ann")
    rejects("bad_params", "a user name must be", "user.allow", "a/b", "read /")
    rejects("bad_params", "the path is missing", "user.allow", "ann", "read")
    rejects("no_node", "no such user", "user.deny", "missing", "read /")
    rejects("no_node", "no such rule", "user.deny", "ann", "read /", remove=True)
    rejects("not_permitted", "`admin` permission on " + USERS + "x", "user.allow", "x", "read /",
            by=ann)
    rejects("not_permitted", "permission `admin` on `/`", "user.add", "x", by=ann)
    root.call("user.deny", "anybody", "backup /")
    same(listed("anybody"), [{"name": "anybody", "rules": ["deny @backup /"], "keys": []}])
    root.call("user.remove", "anybody")


@rule
def rules_are_stored_in_persistent_nodes_and_outlive_no_heir():
    for options in ({"container": True}, {"ttl_ms": 60000}):
        rejects("bad_option", "cannot be stored in an ephemeral",
                "create", USERS + "temporary", b"", **options)
    rejects("bad_params", "`admin` is reserved", "create", USERS + "admin", b"")
    for name, text in (("role", b""), ("heir", b"like role"), ("zed", b"")):
        root.call("create", USERS + name, text, parents=True)
    root.call("multi", [["check", USERS + "role"]])
    for request in (("user.remove", "role"), ("delete", USERS + "role")):
        rejects("in_use", "while the user heir inherits", *request)
    root.call("delete", USERS + "heir")
    root.call("delete", USERS + "role")
    rejects("no_node", "", "delete", USERS + "role")


@rule
def a_rule_may_keep_naming_a_removed_recipe():
    for name in ("gone", "backup", "owned"):
        root.call("create", "/tidelock/recipes/" + name, b"return { f = type }", parents=True)
    root.call("create", USERS + "keeper", b"allow gone backup /\nallow own owned /", parents=True)
    for name in ("gone", "backup", "owned"):
        root.call("delete", "/tidelock/recipes/" + name)
    for word, expected in (("backup", "bad_params"), ("owned", "bad_params"), ("gone", "ok")):
        same(refusal(root, "set", USERS + "keeper", b"allow %s /" % word.encode()), expected, word)
    same(refusal(root, "create", USERS + "fresh", b"allow gone /"), "bad_params")


@rule
def can_answers_for_the_caller_and_for_an_administrator():
    bob = login("bob", "read /a", "monitor /")
    for words, verdict in ((("read", "/a"), (True, "allow read /a", None)),
                           (("monitor", "/"), (True, "allow @monitor /", None)),
                           (("lock.acquire", "/b"), (False, None, "allow lock.acquire /b")),
                           (("own x", "/b"), (False, None, "allow own x /b"))):
        same(bob.call("user.can", "bob", *words),
             dict(zip(("can", "rule", "needs"), verdict), exists=True,
                  zxid=root.call("status")["zxid"]))
    rejects("not_permitted", "another user", "user.can", "x", "read", "/", by=bob)
    rejects("bad_path", "", "user.can", "bob", "read", "/a/")
    rejects("bad_params", "the permission to check must be", "user.can", "bob", "nothing", "/")


@rule
def refused_lists_each_denial_with_the_rule_that_would_help():
    eve, other = login("eve"), login("other")
    root.call("user.deny", "eve", "read /secret")
    for request in (("get", "/"), ("get", "/"), ("get", "/secret"), ("backup.read",),
                    ("get", "/a b")):
        same(refusal(eve, *request), "not_permitted")
    same(refusal(other, "get", "/"), "not_permitted")
    rejects("not_permitted", "user eve has no permission for this function of the recipe `lock`",
            "call", "lock.acquire", {}, by=eve)
    rejects("no_recipe", "", "call", "missing.f", {}, by=eve)
    response = root.call("user.refused", user="eve")
    assert all(row.pop("time_ms") > 0 for row in response["refused"])
    common = {"user": "eve", "key": listed("eve")[0]["keys"][0]["number"], "count": 1, "do": "read",
              "path": "/"}
    same(response, {"node": 1, "refused": [{**common, **row} for row in (
        {"do": "lock", "needs": "allow lock PATH"}, {"path": "/a b", "needs": 'allow read "/a b"'},
        {"do": "@backup", "needs": "allow @backup /"},
        {"path": "/secret", "needs": "", "deny_rule": True},
        {"count": 2, "needs": "allow read /"})]})


@rule
def certificates_returns_the_public_part_of_the_servers_files():
    response = root.call("certificates")
    same((response["node"], response["members"], response["ca"]), (1, 1, read("ca.pem")))
    assert read("server.pem").endswith(response["certificate"] + response["ca"])
    assert response["certificate"].count("BEGIN") == 1


@rule
def the_list_explains_rules_that_a_change_of_an_inherited_user_made_invalid():
    root.call("create", USERS + "a-role", b"", parents=True)
    root.call("multi", [["create", USERS + "u%d" % i, b""] for i in range(1000)])
    root.call("create", USERS + "a-heir", b"like a-role")
    root.call("set", USERS + "a-role", b"".join(b"like u%d\n" % i for i in range(1000)))
    for users in (root.call("user.list")["users"][:2], listed("a-heir") + listed("a-role")):
        assert "at most 1000 users" in users[0].pop("problem")
        same(users[0], {"name": "a-heir", "rules": ["like a-role"], "keys": []})
        same(sorted(users[1]), ["keys", "name", "rules"])


run(cluster.log_tails)
