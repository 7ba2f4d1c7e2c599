"""user_management.py -- rules, roles and sessions, as an administrator manages them with the CLI.

command_permissions.py checks which permission each command needs.
"""
import json
import os
import re
import subprocess
import sys
from typing import Any, Optional

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Client, Secured  # noqa: E402
from tidelock import TIDELOCK, Cluster, begin, rule, run, same, wait_for  # noqa: E402

begin(120)
cluster = Secured(1)
root = cluster.root()
root.call("create", "/apps/a", b"", parents=True)
root.call("create", "/apps/b/c/d", b"", parents=True)


def expect(status: int, text: str, *words: str, user: Optional[str] = None) -> None:
    got, said = cluster.cli(*words, user=user)
    assert got == status and text in said, "%s: exit %d: %s" % (" ".join(words), got, said)


def parsed(*words: str, user: Optional[str] = None) -> Any:
    return json.loads(cluster.cli(*words, "-o", "json", user=user, check=True)[1])


def without_key(*words: str, servers: str = cluster.addresses[0], ca: str = "ca.pem") -> Any:
    env = {k: v for k, v in os.environ.items()
           if not k.startswith("TIDELOCK_") or k == "TIDELOCK_IGNORE_DISTANCE"}
    return subprocess.run([TIDELOCK, *words, "--servers", servers], cwd=cluster.folder, text=True,
                          env={**env, **({"TIDELOCK_TLS": ca} if ca else {})},
                          capture_output=True, timeout=60, check=False)


@rule
def a_denial_is_inherited_at_any_depth_and_its_user_cannot_be_removed() -> None:
    for name in ("base", "child", "grandchild"):
        cluster.add_user(name)
    expect(0, "", "user", "deny", "base", "read", "/apps/b")
    expect(0, "", "user", "like", "child", "base")
    expect(0, "", "user", "like", "grandchild", "child")
    expect(0, "", "user", "allow", "grandchild", "read", "/apps")
    expect(6, "`read` permission on /apps/b", "get", "/apps/b", user="grandchild")
    expect(2, "cannot inherit its own rules", "user", "like", "base", "grandchild")
    for words in (("user", "remove", "base"), ("delete", "/tidelock/access/users/base"),
                  ("delete", "/tidelock/access/users/base", "--recursive")):
        expect(1, "tidelock user like child base --remove", *words)
    expect(1, "cannot be stored in an ephemeral",
           "create", "/tidelock/access/users/brief", "", "--ttl", "60s")
    expect(6, "no, by: deny read /apps/b", "user", "can", "grandchild", "read", "/apps/b",
           user="grandchild")
    expect(0, "", "user", "like", "child", "base", "--remove")
    expect(0, "", "user", "remove", "base")
    expect(0, "", "get", "/apps/b", user="grandchild")


@rule
def a_typed_denial_takes_effect_or_is_rejected() -> None:
    cluster.add_user("typist", "read /")
    for path in ("/a,/b", "/a, /b", "/a /b", "/a;", "/a\u00a0", "/a ", "/a/$USER", "/a*", "/a b*"):
        expect(2, "usage", "user", "deny", "typist", "read", path)
    expect(0, "", "user", "deny", "typist", "read", "/*/${user}/my files")
    expect(6, "no, by", "user", "can", "typist", "read", "/home/typist/my files")


@rule
def user_list_warns_when_a_role_has_made_the_rules_of_a_user_invalid() -> None:
    cluster.add_user("large")
    cluster.add_user("member", "read /apps")
    expect(0, "", "user", "like", "member", "large")
    root.call("set", "/tidelock/access/users/large", b"allow read /a\n" * 1000)
    expect(0, "WARNING: these rules do not work as written", "user", "list", "member")
    expect(6, "not_permitted", "get", "/apps", user="member")


@rule
def tree_prints_the_children_of_a_hidden_node_under_that_node() -> None:
    cluster.add_user("viewer", "read /apps")
    for path in ("/apps/b", "/apps/b/c"):
        expect(0, "", "user", "deny", "viewer", "read", path, "--only")
    expect(6, "/apps\n  a\n  b\n    c\n      d\n", "tree", "/apps", user="viewer")
    printed = cluster.cli("tree", "/apps", "-o", "json", user="viewer")[1]
    same([json.loads(line) for line in printed.splitlines() if line.startswith('{"path"')],
         [parsed("tree", "/apps")])


@rule
def ls_and_tree_fail_if_they_omit_a_hidden_node() -> None:
    for command in ("ls", "tree"):
        expect(6, "the listing is partial", command, "/apps", user="viewer")
        expect(0, "", command, "/apps/a", user="viewer")


def hold(client: Client, path: str) -> int:
    session = client.call("session.open", timeout_ms=600000)["id"]
    client.call("call", "lock.acquire", {"path": path}, session=session, seq=1)
    return int(session)


@rule
def the_sessions_of_a_removed_key_are_shown_and_can_be_ended() -> None:
    cluster.add_user("job", "lock /locks")
    cluster.add_user("bystander", "lock /locks")
    key = cluster.keys["job"].split(".")[1]
    second_key = re.findall(r"key = (\S+)", cluster.cli("user", "add", "job", "--to", "-")[1])[0]
    first, second = cluster.connect("job"), Client(cluster.addresses[0], cluster.tls, second_key)
    bystander = cluster.connect("bystander")
    sessions = [hold(first, "/locks/1"), hold(second, "/locks/2"), hold(bystander, "/locks/3")]
    expect(0, "user job, key %s)" % key, "why", "/locks/1")
    expect(0, "job, key " + key, "top")
    expect(0, "", "user", "remove", "job", "--key", key)
    wait_for(lambda: "detached" in cluster.cli("session", "list", "--key", key)[1], "it detaches")
    expect(0, "(not connected, user job, key %s)" % key, "why", "/locks/1")
    same(parsed("session", "end", "--key", key), {"ended": sessions[:1]})
    same(parsed("session", "end", "--user", "job"), {"ended": sessions[1:2]})
    expect(2, "must not be empty", "session", "end", "--user", "")
    expect(2, "either one session by its ID", "session", "end")
    same([row["id"] for row in parsed("session", "list")["sessions"] if row["user"] != "admin"],
         sessions[2:])


@rule
def no_allow_rule_is_advised_or_silently_stored_where_a_deny_rule_blocks() -> None:
    cluster.add_user("role")
    cluster.add_user("blocked", "read /apps")
    expect(0, "", "user", "deny", "role", "read", "/apps/b")
    expect(0, "", "user", "like", "blocked", "role")
    expect(6, "not_permitted", "get", "/apps/b/c", user="blocked")
    expect(6, "not_permitted", "set", "/apps/b/c", "x", user="blocked")
    expect(0, "read /apps/b/c  blocked by a deny rule", "user", "refused", "blocked")
    same(sorted((row["needs"], row.get("deny_rule", False))
                for row in parsed("user", "refused", "blocked")["refused"]),
         [("", True), ("allow write /apps/b/c", False)])
    for path in ("/apps/b/c", "/apps/b/c", "/apps/b/*/${user}"):
        expect(0, "`deny read /apps/b` still blocks the permission `read`",
               "user", "allow", "blocked", "read", path)
    for words in (("write", "/apps/b/c"), ("read", "/"), ("lock", "/locks")):
        same(cluster.cli("user", "allow", "blocked", *words), (0, ""))


@rule
def export_and_copy_fail_if_the_user_may_not_read_a_part_of_the_tree() -> None:
    cluster.add_user("exporter", "read,create /")
    expect(0, "/apps/b/c/d", "export", "json", "/", user="exporter")
    expect(0, "", "user", "deny", "exporter", "read", "/apps/b/c")
    for path in ("/", "/apps"):
        expect(6, "the export is incomplete", "export", "json", path, user="exporter")
    expect(0, "/apps/a", "export", "json", "/apps/a", user="exporter")
    expect(6, "`read` permission on /apps/b/c", "copy", "/apps", "/copied", user="exporter")
    expect(4, "no_node", "get", "/copied")


@rule
def user_refused_names_a_removed_key() -> None:
    cluster.add_user("gone")
    expect(6, "not_permitted", "get", "/apps", user="gone")
    expect(0, "", "user", "remove", "gone")
    key = cluster.keys["gone"].split(".")[1]
    expect(0, "removed key %s: read /apps\n" % key, "user", "refused")


@rule
def user_refused_does_not_advise_a_recipe_permission_on_the_whole_tree() -> None:
    cluster.add_user("caller")
    expect(6, "`lock`", "lock", "/locks/a", "--", "true", user="caller")
    expect(0, "requires: allow lock PATH\n", "user", "refused", "caller")


@rule
def user_refused_advises_the_recipe_and_not_its_reads_and_writes() -> None:
    cluster.add_user("locker")
    expect(0, "", "user", "allow", "locker", "lock", "/locks/own")
    expect(6, "/locks/other", "lock", "/locks/other", "--", "true", user="locker")
    same({row["do"] for row in parsed("user", "refused", "locker")["refused"]}, {"lock"}, "rules")


@rule
def a_rule_for_a_recipe_named_monitor_never_grants_that_permission() -> None:
    cluster.add_user("oncall", "monitor /")
    expect(0, "by: allow @monitor /", "user", "can", "oncall", "monitor", "/")
    root.call("create", "/tidelock/recipes/monitor", b"return { f = function() end }", parents=True)
    cluster.add_user("app", "monitor /")
    expect(0, "", "call", "monitor.f", user="app")
    expect(6, "`monitor`", "session", "list", user="app")
    expect(6, "not_permitted", "call", "monitor.f", user="oncall")
    expect(0, "", "session", "list", user="oncall")
    expect(0, "", "recipe", "rm", "monitor")
    expect(6, "`monitor`", "session", "list", user="app")
    expect(0, "", "user", "allow", "oncall", "monitor", "/", "--remove")
    expect(6, "`monitor`", "session", "list", user="oncall")
    root.call("user.allow", "oncall", "monitor /")
    expect(0, "", "session", "list", user="oncall")


@rule
def the_first_rule_creates_anybody_with_a_warning() -> None:
    same(without_key("get", "/apps").returncode, 6)
    expect(1, "tidelock user allow anybody", "user", "add", "anybody")
    expect(0, "connects without a user key", "user", "allow", "anybody", "read", "/apps")
    same(without_key("get", "/apps").returncode, 0)
    expect(0, "", "user", "remove", "anybody")


@rule
def user_commands_warn_exactly_when_rules_are_not_enforced() -> None:
    assert "not enforced" not in cluster.cli("user", "list")[1]
    unsecured = Cluster(1)
    for words in ("add web --to open.access", "allow web read /a", "can web write /a", "list"):
        done = without_key("user", *words.split(), servers=unsecured.servers, ca="")
        assert "not enforced" in done.stderr and "access" in done.stderr, (words, done)


@rule
def doctor_reports_that_its_own_key_expires_soon() -> None:
    for name, ttl in (("brief", "1h"), ("lasting", "1000h")):
        cluster.cli("user", "add", name, "--ttl", ttl, check=True)
        same("access key expires" in cluster.cli("doctor", user=name)[1], name == "brief", name)


run(cluster.log_tails)
