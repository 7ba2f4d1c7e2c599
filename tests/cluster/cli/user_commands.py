"""user_commands.py -- what `tidelock user` requests, prints and writes.

Method: scripted servers (tests/lib/scripted_cluster.py). tests/cluster/security checks what real
servers do with these requests.
"""
import os
import re
import resource
import signal
import socket
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import (CONFLICT, FAILED, NOT_FOUND, NOT_PERMITTED, OK, UNREACHABLE,  # noqa: E402
                     USAGE, answers, cli, fails, prints)
from scripted_cluster import Rejection, ScriptedCluster  # noqa: E402
from tidelock import TIDELOCK, Skip, begin, make_folder, rule, run, same  # noqa: E402

begin(60)
ADDED = {"number": 4, "key": "KEY", "cluster": "prod", "ca": "CA\n"}


def start(count=1, **status):
    os.chdir(make_folder())
    cluster = ScriptedCluster(count, **status)
    cluster.respond("user.add", ADDED)
    os.environ["TIDELOCK_SERVERS"] = cluster.addresses
    return cluster


def last_request(cluster, method):
    """Its arguments, and its options without those of the session."""
    *arguments, options = cluster.received(method)[-1][1]
    return arguments, {k: v for k, v in options.items() if k not in ("session", "seq", "ack")}


@rule
def add_writes_a_private_access_file_with_all_that_a_client_needs():
    cluster = start(2)
    prints("ann.access\n", "user", "add", "ann", "--note", "two\nlines", "--admin", "--ttl", "5s")
    same(last_request(cluster, "user.add"),
         (["ann"], {"admin": True, "note": "two\nlines", "ttl_ms": 5000}))
    with open("ann.access", encoding="utf-8") as file:
        title, *lines = file.read().splitlines()
    assert title.startswith("# Tidelock access file for ann."), title
    same(lines, ["# two lines", "cluster = prod", "servers = " + cluster[1].address, "key = KEY",
                 "CA"])
    same(os.stat("ann.access").st_mode & 0o777, 0o600, "its mode")


@rule
def add_prints_the_file_name_as_text_or_json_or_the_file_itself():
    cluster = start()
    same(answers("user", "add", "ann", "--to", "a"), {"name": "ann", "number": 4, "file": "a"})
    same(answers("user", "add", "ann", "--cert", "a.b"), {"name": "ann", "number": 4, "file": None})
    same(last_request(cluster, "user.add"), (["ann"], {"cert": "a.b"}))
    prints("", "user", "add", "ann", "--cert", "a.b")
    fails(USAGE, "--to cannot be", "user", "add", "ann", "--cert", "a.b", "--to", "b")
    status, out, _ = cli("user", "add", "ann", "--to", "-")
    same((status, out.splitlines()[1:]),
         (OK, ["cluster = prod", "servers = " + cluster.addresses, "key = KEY", "CA"]))
    same(os.listdir(), ["a"], "the files")


@rule
def add_warns_if_the_servers_have_no_tls():
    start().respond("user.add", dict(ADDED, ca="", cluster=""))
    status, out, err = cli("user", "add", "ann", "--to", "-")
    same((status, "cluster =" in out, "do not use TLS" in err), (OK, False, True), err)


@rule
def add_requests_no_key_that_it_could_not_store():
    cluster = start()
    prints("ann.access\n", "user", "add", "ann")
    fails(CONFLICT, "ann.access already exists", "user", "add", "ann")
    fails(FAILED, "none/a: No such file", "user", "add", "ann", "--to", "none/a")
    fails(USAGE, "a user name must be", "user", "add", "a/b")
    same(len(cluster.received("user.add")), 1, "the number of requests")


@rule
def a_failed_add_leaves_neither_a_file_nor_a_key():
    def forbid_writes():
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (0, 0))
    cluster = start()
    done = subprocess.run([TIDELOCK, "user", "add", "ann"], preexec_fn=forbid_writes, text=True,
                          capture_output=True, check=False)
    same((done.returncode, done.stdout, "ann.access: " in done.stderr), (FAILED, "", True))
    same(last_request(cluster, "user.remove"), (["ann"], {"key": 4}))
    cluster.errors["user.add"] = ["not_permitted"]
    fails(NOT_PERMITTED, "scripted", "user", "add", "ann")
    cluster[1].stop()
    fails(UNREACHABLE, "unreachable", "user", "add", "ann", "--timeout", "100ms")
    same(os.listdir(), [], "the files")


@rule
def remove_names_the_user_and_optionally_one_key():
    cluster = start()
    for flags, options in (((), {}), (("--key", "3"), {"key": 3})):
        prints("", "user", "remove", "ann", *flags)
        same(last_request(cluster, "user.remove"), (["ann"], options))


@rule
def list_prints_each_users_rules_and_keys():
    cluster = start()
    users = {"users": [
        {"name": "ann", "rules": ["allow read /a", "deny read /a/b"], "keys": [
            {"number": 3, "created_ms": 1000, "note": ""},
            {"number": 4, "created_ms": 2000, "until_ms": 3000, "note": "laptop"}]},
        {"name": "bob"}]}
    cluster.respond("user.list", users)
    prints("ann\n    allow read /a\n    deny read /a/b\n    key 3 created 1970-01-01T00:00:01Z\n"
           "    key 4 created 1970-01-01T00:00:02Z, until 1970-01-01T00:00:03Z: laptop\nbob\n",
           "user", "list")
    same(answers("user", "list", "ann"), users)
    same(last_request(cluster, "user.list"), ([], {"user": "ann"}))


@rule
def refused_merges_the_servers_reports_and_lists_the_newest_first():
    def row(user, seconds, count, needs=""):
        return {"time_ms": seconds * 1000, "count": count, "user": user, "do": "get", "path": "/a",
                "needs": needs}
    cluster = start(3)
    cluster[1].results["user.refused"] = {"refused": [row("ann", 1, 7), row("bob", 3, 1, "x")]}
    cluster[2].results["user.refused"] = {"refused": [row("ann", 2, 5), row("bob", 1, 2, "x"),
                                                      row("eve", 4, 1)]}
    same(answers("user", "refused"),
         {"refused": [row("eve", 4, 1), row("bob", 3, 2, "x"), row("ann", 2, 7)]})
    prints("1970-01-01T00:00:02Z      7  ann: get /a\n", "user", "refused", "ann")
    prints("1970-01-01T00:00:03Z      2  bob: get /a  requires: x\n", "user", "refused", "bob")
    same(answers("user", "refused", "nobody"), {"refused": []})


@rule
def refused_lists_at_most_10000_denials():
    start().respond("user.refused", {"refused": [{"key": key} for key in range(10001)]})
    same(len(answers("user", "refused")["refused"]), 10000)


def with_rules(**texts):
    cluster = start()
    cluster.respond("get", lambda path, *_: {"data": texts[os.path.basename(path)].encode(),
                                             "stat": {"version": 6}})
    return cluster


@rule
def allow_and_deny_change_one_line_at_the_version_that_they_read():
    old = 'allow read "/a \\" #b"  # why\n'
    cluster = with_rules(ann=old)
    for words, text in ((("allow", "write", "/c"), old + "allow write /c\n"),
                        (("deny", "read", "/c\\ d", "--only"), old + 'deny read /"c\\\\ d" only\n'),
                        (("allow", "read", '/a " #b', "--remove"), "")):
        prints("", "user", words[0], "ann", *words[1:])
        (path, data), options = last_request(cluster, "set")
        same((path, data or b"", options),
             ("/tidelock/access/users/ann", text.encode(), {"version": 6}))
    prints("", "user", "allow", "ann", "read", '/a " #b')
    fails(NOT_FOUND, "has no rule `deny read /x`", "user", "deny", "ann", "read", "/x", "--remove")
    same(len(cluster.received("set")), 3, "the number of writes")


@rule
def allow_tries_ten_times_against_concurrent_changes_and_explains_errors():
    cluster = with_rules(ann="")
    allow = ("user", "allow", "ann", "read", "/a")
    for conflicts, status in ((9, OK), (10, CONFLICT)):
        cluster.errors["set"] = ["bad_version"] * conflicts
        same(cli(*allow)[0], status, "the exit status after %d conflicts" % conflicts)
    for error, status, text in (("no_node", NOT_FOUND, "there is no user ann"),
                                ("bad_params", USAGE, "scripted"),
                                ("not_permitted", NOT_PERMITTED, "scripted")):
        cluster.errors["get"], cluster.errors["user.can"] = [error], [error]
        fails(status, text, *allow, "--remove")
        fails(status, "scripted", "user", "can", *allow[2:])
    fails(USAGE, "not a valid user name", "user", "allow", "a/b", "read", "/a")
    fails(USAGE, "must begin with /", "user", "can", "ann", "read", "a")


@rule
def can_names_the_deciding_rule_or_the_missing_one():
    cluster = start()
    for can, decides, needs, status, text in (
            (False, "deny read /a/b", None, NOT_PERMITTED, "no, by: deny read /a/b"),
            (False, None, "allow read /a", NOT_PERMITTED, "no, requires: allow read /a"),
            (True, "allow read /a", None, OK, "yes, by: allow read /a")):
        cluster.respond("user.can", {"can": can, "rule": decides, "needs": needs})
        same(cli("user", "can", "ann", "read", "/a"), (status, text + "\n", ""))
    same(cluster.received("user.can")[-1][1], ["ann", "read", "/a"])
    same(answers("user", "can", "ann", "read", "/a"),
         {"can": True, "rule": "allow read /a", "needs": None})
    cluster.respond("user.can", {"can": False, "exists": False})
    fails(NOT_FOUND, "there is no user ann", "user", "can", "ann", "read", "/a")


@rule
def add_under_sudo_gives_the_file_to_the_caller():
    if os.geteuid() != 0:
        raise Skip("it needs root")
    start()
    for number, (variables, owner) in enumerate((
            ({"SUDO_UID": "12", "SUDO_GID": "34"}, (12, 34)), ({"SUDO_UID": "12"}, (0, 0)),
            ({"SUDO_GID": "34"}, (0, 0)), ({"SUDO_UID": "x", "SUDO_GID": "34"}, (0, 0)),
            ({"SUDO_UID": "12", "SUDO_GID": "x"}, (0, 0)))):
        env = {k: v for k, v in os.environ.items() if not k.startswith("SUDO_")}
        subprocess.run([TIDELOCK, "user", "add", "ann", "--to", str(number)], check=True,
                       env={**env, **variables}, capture_output=True)
        same((os.stat(str(number)).st_uid, os.stat(str(number)).st_gid), owner, str(variables))


@rule
def add_lists_no_unix_socket_and_says_when_the_file_has_no_address():
    cluster = start()
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind("socket")
        listener.listen()
        threading.Thread(target=lambda: cluster[1].serve(listener.accept()[0]), daemon=True).start()
        status, out, err = cli("user", "add", "ann", "--to", "-", "--servers",
                               "unix:" + os.path.abspath("socket"))
    same((status, out.splitlines()[1:], "add the line `servers = HOST:PORT`" in err),
         (OK, ["cluster = prod", "key = KEY", "CA"], True), err)


@rule
def add_and_remove_print_a_complete_explanation_of_the_server_as_it_is():
    cluster = start()
    for name in ("bad_params", "in_use"):
        def reject(method, _, name=name):
            if method.startswith("user."):
                raise Rejection(name, name + ": because")
        cluster.on_request = reject
        for verb in ("add", "remove"):
            same(cli("user", verb, "ann"),
                 (FAILED, "", f"tidelock: user {verb}: {name}: because\n"))


@rule
def list_shows_why_rules_are_invalid_and_accepts_an_empty_response():
    cluster = start()
    cluster.respond("user.list", [{"name": "ann", "rules": 5, "problem": "line 2"}])
    prints("ann\n    WARNING: these rules do not work as written: line 2\n", "user", "list")
    for response in ({}, {"users": 5, "refused": 5}):
        cluster.respond("user.list", response)
        cluster.respond("user.refused", response)
        prints("", "user", "list")
        prints("", "user", "refused")


@rule
def refused_keeps_keys_apart_and_shows_deny_rules():
    row = {"time_ms": 1000, "count": 1, "user": "", "do": "get", "path": "/a", "needs": ""}
    rows = [dict(row, key=5, deny_rule=True, time_ms=2000), dict(row, key=6)]
    cluster = start(2)
    cluster[1].results["user.refused"] = {"refused": rows}
    cluster[2].results["user.refused"] = {"refused": [dict(row, key=5)]}
    same(answers("user", "refused"), {"refused": rows})
    prints("1970-01-01T00:00:02Z      1  removed key 5: get /a  blocked by a deny rule: see "
           "`tidelock user can`\n1970-01-01T00:00:01Z      1  removed key 6: get /a\n",
           "user", "refused")


@rule
def can_joins_own_with_its_recipe_and_prints_a_bare_verdict():
    cluster = start()
    cluster.respond("user.can", {"can": True, "exists": True})
    prints("yes\n", "user", "can", "ann", "own", "shop", "/a")
    same(cluster.received("user.can")[-1][1], ["ann", "own shop", "/a"])


@rule
def rules_are_built_from_the_words_and_checked_before_they_are_sent():
    cluster = with_rules(ann="", role="")
    for words, text in ((("allow", "ann", "own", "a,b", "/p"), "allow own a b /p\n"),
                        (("allow", "ann", "read,write", "/p"), "allow read write /p\n"),
                        (("like", "ann", "role"), "like role\n")):
        prints("", "user", *words)
        same(last_request(cluster, "set")[0][1], text.encode())
    fails(USAGE, "too many arguments", "user", "allow", "ann", "read", "write", "/p")
    fails(USAGE, "p", "user", "allow", "ann", "read", "p")
    same(len(cluster.received("set")), 3, "the number of writes")


@rule
def only_a_rule_that_gives_anybody_more_comes_with_a_warning():
    cluster = start()
    cluster.serve_tree({})
    cluster.errors["create"] = ["node_exists"]
    status, _, err = cli("user", "allow", "anybody", "read", "/a")
    same((status, "without a user key" in err, len(cluster.received("create"))), (OK, True, 2), err)
    same(last_request(cluster, "create"),
         (["/tidelock/access/users/anybody", b"allow read /a\n"], {"parents": True}))
    with_rules(anybody="allow read /a\n")
    prints("", "user", "deny", "anybody", "read", "/a/b")
    prints("", "user", "allow", "anybody", "read", "/a", "--remove")


@rule
def backup_is_spelled_as_a_cluster_permission_if_it_is_no_recipe():
    cluster = with_rules(ann="allow @monitor /\n")
    cluster.errors["set"] = ["bad_params"]
    prints("", "user", "allow", "ann", "backup", "/")
    prints("", "user", "allow", "ann", "monitor", "/", "--remove")
    cluster.errors["set"] = ["bad_params"]
    fails(USAGE, "scripted", "user", "allow", "ann", "shop", "/")
    same([params[1].removeprefix(b"allow @monitor /\n") for _, params in cluster.received("set")],
         [b"allow backup /\n", b"allow @backup /\n", b"", b"allow shop /\n"])


@rule
def allow_warns_about_each_permission_that_an_own_or_inherited_deny_rule_blocks():
    cluster = start()
    users = "/tidelock/access/users/"
    cluster.serve_tree({users + "ann": (b"like one\nlike two\nallow write /a/c\n", {}),
                        users + "one": (b"deny read /a\n", {}),
                        users + "two": (b"deny write /a\n", {})})
    status, _, err = cli("user", "allow", "ann", "read,create,write", "/a/b")
    same((status, re.findall("`(deny .*?)` still blocks the permission `(.*?)`", err)),
         (OK, [("deny read /a", "read"), ("deny write /a", "write")]), err)
    prints("", "user", "deny", "ann", "read", "/a/b")
    prints("", "user", "allow", "ann", "write", "/a/c", "--remove")


@rule
def the_first_and_the_last_server_are_named_if_they_enforce_no_rules():
    cluster = start(2, has_users=True, access="closed")
    cluster.respond("user.list", {"users": []})
    prints("", "user", "list")
    cluster[2].status["node"] = 16
    for server, node in ((cluster[1], 1), (cluster[2], 16)):
        server.status["access"] = "open"
        assert re.search(r"WARNING: .*\b%d\b" % node, cli("user", "list")[2]), cli("user", "list")
        server.status["access"] = "closed"


run()
