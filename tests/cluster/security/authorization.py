"""authorization.py -- the permissions and errors of each method on a closed server.

Method: one server with `access = closed`. Users connect to its Unix socket with keys that root has
created. Each method's permission is read from the printed protocol, so a new method fails the test
until it is listed here. The test needs no waits, because events arrive before any later response.
"""
import os
import re
import subprocess
import sys
import time
from typing import Any, Dict, List, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, TIDELOCKD, Cluster, Connection, Refused, begin,  # noqa: E402
                      make_folder, refusal, rule, run, same, wait_for)

begin(60)
folder = make_folder()
subprocess.run([TIDELOCK, "cert", "new", "prod"], cwd=folder, check=True, stdout=subprocess.DEVNULL)
os.environ["TIDELOCK_TLS"] = os.path.join(folder, "ca.pem")
cluster = Cluster(1, "--tls", os.path.join(folder, "server.pem"), "--access", "closed")
SOCKET = "unix:" + os.path.join(cluster.dir, "node-1", "admin.sock")
root = Connection(SOCKET)
for path, data in (("/apps", b""), ("/apps/web", b"1"), ("/apps/web/colour", b"blue"),
                   ("/locks", b""), ("/apps/web/secrets", b"x"), ("/apps/web/secrets/key", b"y"),
                   ("/hidden", b"z")):
    root.call("create", path, data)


def allow(name: str, rules: str) -> None:
    root.call("set", "/tidelock/access/users/" + name, rules.encode())


def user(name: str, rules: str) -> Connection:
    key = root.call("user.add", name)["key"]
    allow(name, rules)
    client = Connection(SOCKET, hello=False)
    client.call("hello", 1, key=key)
    return client


def needs() -> Dict[str, str]:
    """Returns each method's permission, as the server prints it."""
    text = subprocess.run([TIDELOCKD, "--print-protocol"], check=True,
                          stdout=subprocess.PIPE).stdout.decode()
    found = re.findall(r"\n### ([a-z_.]+)\n.*?, this method requires ([^\n]*)\.\n",
                       text, re.S)
    return dict(found)


# The arguments and options with which each method is tried.
CALLS: Dict[str, List[Tuple[List[Any], Dict[str, Any]]]] = {
    "create": [(["/hidden/a", b""], {}), (["/hidden/a", b""], {"parents": True}),
               (["/hidden/a", b""], {"ttl_ms": 1000}), (["/hidden/a", b""], {"sequential": True})],
    "set": [(["/hidden", b""], {}), (["/hidden", b""], {"version": 7}), (["/none", b""], {})],
    "delete": [(["/hidden"], {}), (["/none"], {})],
    "put": [(["/hidden", b""], {}), (["/none", b""], {})],
    "touch": [(["/hidden"], {})],
    "delete_tree": [(["/apps"], {}), (["/apps"], {"partly": True})],
    "copy": [(["/hidden", "/apps/b"], {}), (["/none", "/apps/b"], {})],
    "quota.set": [(["/apps"], {"nodes": 5})],
    "history": [(["/hidden"], {}), (["/none"], {}), (["/"], {"recursive": True})],
    "history.get": [(["/hidden"], {"zxid": 1}), (["/none"], {"time_ms": 1})],
    "history.erase": [(["/apps"], {})],
    "mirror.enable": [(["/apps"], {})], "mirror.disable": [(["/apps"], {})],
    "multi": [([[op]], {}) for op in (
        ["create", "/hidden/a", b""], ["set", "/hidden", b""], ["delete", "/hidden"],
        ["get", "/hidden"], ["stat", "/hidden"], ["check", "/hidden"], ["absent", "/none"],
        ["touch", "/hidden"], ["delete_tree", "/hidden"], ["copy", "/hidden", "/b"])],
    "get": [(["/hidden"], {}), (["/none"], {}), (["/hidden"], {"consistency": "any"}),
            (["/tidelock/access/users/none"], {})],
    "stat": [(["/hidden"], {})],
    "children": [(["/"], {})],
    "tree": [(["/"], {"data": True})],
    "watch": [(["/hidden", 1], {"data": True}), (["/", 1], {"recursive": True, "snapshot": True})],
    "call": [(["lock.acquire", {"path": "/locks/a", "try": True}], {}),
             (["counter.add", {"path": "/c"}], {})],
    "query": [(["lock.state", {"path": "/hidden"}], {}),
              (["counter.get", {"path": "/hidden"}], {}),
              (["lock.acquire", {"path": "/hidden"}], {"explain": True})],
    "recipe.plan": [([[["a", b""]]], {}), ([[["a", b""]]], {"verify": True})],
    "session.end": [([1], {})], "client.list": [([], {})], "session.list": [([], {})],
    "recipe.waiting": [([], {})], "recipe.log": [([], {})], "transfer": [([], {})],
    "member.add": [(["127.0.0.1:1"], {})], "member.promote": [([2], {})],
    "member.demote": [([1], {})], "member.remove": [([1], {})],
    "member.join": [(["127.0.0.1:1", "127.0.0.1:2", 5], {})],
    "upgrade": [([1], {})], "backup.read": [([], {})], "top": [([], {})], "slow": [([], {})],
    "user.add": [(["eve"], {}), (["eve"], {"admin": True})], "user.remove": [(["eve"], {})],
    "user.allow": [(["eve", "admin /"], {}), (["none", "admin /"], {})],
    "user.deny": [(["eve", "admin /"], {"remove": True})],
    "user.list": [([], {})], "user.refused": [([], {})], "cluster.init": [([], {})],
}
# These methods have separate test cases below.
OTHERS = ("watch.many", "quota.list", "mirror.list", "mirror.lease")


@rule
def no_method_does_anything_without_its_right() -> None:
    tried = 0
    with user("eve", "") as eve:
        for method, wants in needs().items():
            if (wants == "no authentication" or "no particular permission" in wants
                    or method in OTHERS):
                continue
            assert method in CALLS, "say here how %s is asked" % method
            for args, options in CALLS[method]:
                if method == "query" and options.get("explain"):
                    told = eve.call(method, *args, **options)["explained"]
                    same(told.get("error"), "not_permitted")
                    continue
                same(refusal(eve, method, *args, **options), "not_permitted", method + repr(args))
                tried += 1
        same(eve.call("watch.many", [[1, "/hidden", {"data": True}]])["refused"][0][0], 1)
        same(eve.call("quota.list")["quotas"], [])
    assert tried > 50, tried
    same(root.call("get", "/hidden")["data"], b"z")


@rule
def lists_leave_out_what_is_hidden_and_say_so() -> None:
    with user("web", "allow read /apps\ndeny read /apps/*/secrets") as web:
        got = web.call("children", "/apps/web")
        same((got["children"], got.get("partial")), (["colour"], True))
        got = web.call("tree", "/apps", data=True)
        same([n["path"] for n in got["nodes"]], ["/apps", "/apps/web", "/apps/web/colour"])
        same(got.get("partial"), True)
        same("partial" in web.call("tree", "/apps/web/colour"), False)
        # The answer must not tell whether a hidden node follows a hidden cursor.
        same(web.call("tree", "/apps", after="/apps/web/secrets/zz").get("partial"), True)
        same(web.call("children", "/apps/web", after="secrets").get("partial"), True)
        same(refusal(web, "get", "/apps/web/secrets/key"), "not_permitted")
        same(refusal(web, "query", "counter.get", {"path": "/apps/web/secrets"}), "not_permitted")


@rule
def a_denied_sequential_create_does_not_reveal_the_counter() -> None:
    root.call("create", "/counted/a", b"", parents=True)
    with user("stranger", "allow read /apps") as stranger:
        try:
            stranger.call("create", "/counted/n-", b"", sequential=True)
            raise AssertionError("it was permitted")
        except Refused as error:
            assert "/counted/n-0000000000" in error.message, error.message


@rule
def a_copy_does_not_reveal_the_password_hashes_of_an_acl() -> None:
    acl = (b"\0\0\0\2\0\0\0\x1f\0\0\0\6digest\0\0\0\x08bob:HASH"
           b"\0\0\0\1\0\0\0\5world\0\0\0\6anyone")  # everybody may read
    root.call("multi", [["create", "/hashed", b""], ["restore", "/hashed", {"acl": acl}],
                        ["create", "/copies", b""]])
    with user("copier", "allow read /hashed\nallow read,create /copies\n"
              "allow admin /copies/own") as copier:
        same(refusal(copier, "copy", "/hashed", "/copies/own"), "not_permitted")
        copier.call("copy", "/hashed", "/copies/plain")


@rule
def a_mirror_lease_needs_read_and_is_recalled_before_that_is_revoked() -> None:
    def lease_start() -> float:
        start = time.monotonic()
        return start if cacher.call("mirror.lease", 1)["lease_ms"] > 0 else 0

    with user("cacher", "allow read /apps/web") as cacher:
        root.call("mirror.enable", "/apps/web")
        root.call("mirror.enable", "/hidden")
        same([s["path"] for s in cacher.call("mirror.list")["subtrees"]], ["/apps/web"])
        root.call("mirror.disable", "/hidden")
        same(refusal(cacher, "watch", "/hidden", 2, recursive=True), "not_permitted")
        same(refusal(cacher, "mirror.lease", 2), "lagged")
        cacher.call("watch", "/apps/web", 1, recursive=True)
        sent = wait_for(lease_start, "a lease is granted")
        allow("cacher", "")
        assert time.monotonic() - sent > 0.97, "the permission was revoked under a lease"
        same(refusal(cacher, "mirror.lease", 1), "lagged")
    root.call("mirror.disable", "/apps/web")


def heard(client: Connection) -> List[Any]:
    """Returns the events that the client has received so far. `progress` can come at any time."""
    client.call("get", "/apps")
    notes, client.notes = [note for note in client.notes if note[0] != "progress"], []
    return notes


@rule
def a_watch_tells_nothing_that_is_hidden() -> None:
    with user("ears", "allow read /apps\ndeny read /apps/*/secrets") as ears:
        ears.call("watch", "/apps", 7, recursive=True, snapshot=True, value=True)
        root.call("set", "/apps/web/secrets/key", b"new")
        root.call("create", "/apps/web/secrets/more", b"")
        root.call("set", "/apps/web/colour", b"red")
        root.call("delete", "/apps/web/secrets/more")
        told = repr(heard(ears))
        assert "colour" in told and "secrets" not in told, told


@rule
def a_watch_gets_exactly_the_visible_events_of_a_transaction() -> None:
    with user("mixed", "allow read /mixed\ndeny read /mixed/no") as ears:
        root.call("multi", [["create", "/mixed" + name, b""] for name in ("", "/yes", "/no")])
        ears.call("watch", "/mixed", 7, recursive=True)
        for mask in range(16):
            paths = ["/mixed/%s/%d-%d" % (("no", "yes")[mask >> i & 1], mask, i) for i in range(4)]
            root.call("multi", [["create", path, b""] for path in paths])
            ears.call("stat", "/mixed")
            same([event[2] for name, params in ears.notes if name == "events"
                  for event in params[1]], [path for path in paths if "yes" in path])
            ears.notes.clear()
        root.call("delete_tree", "/mixed")


@rule
def a_watch_ends_with_its_right() -> None:
    with user("ears2", "allow read /apps\nallow read /hidden") as ears:
        ears.call("watch", "/hidden", 1, data=True, value=True)
        since = ears.call("watch", "/apps", 2, data=True)["zxid"]
        root.call("set", "/hidden", b"one")
        assert "one" in repr(heard(ears))
        allow("ears2", "allow read /apps")
        root.call("set", "/hidden", b"two")
        notes = heard(ears)
        assert "two" not in repr(notes) and [n[0] for n in notes] == ["lagged"], notes
        same(refusal(ears, "watch", "/hidden", 3, data=True), "not_permitted")
        # Events from before the permission was granted are not replayed from the log.
        allow("ears2", "allow read /")
        same(refusal(ears, "watch", "/hidden", 4, data=True, since=since), "lagged")
        same(refusal(ears, "watch", "/hidden", 5, data=True), "ok")


@rule
def a_recursive_watch_ends_before_any_message_that_follows_a_change_of_permissions() -> None:
    """The client would otherwise resume the watch after the change, and keep an outdated tree."""
    top = "/apps/web/secrets"

    def first_note_since(zxid: int) -> Any:
        while True:
            name, params = ears.notes.pop(0) if ears.notes else ears.receive()[1:]
            if name == "lagged" or params[0] >= zxid:
                return name, params

    with user("ears3", "allow read /apps") as ears:
        ears.call("watch", "/apps/web", 1, data=True)
        for cause in "get", "status", "event", "progress":
            ears.call("watch", top, 2, recursive=True)
            rules = "allow read /apps\ndeny read %s/%s" % (top, cause)
            changed = root.call("set", "/tidelock/access/users/ears3", rules.encode())["zxid"]
            if cause == "event":
                root.call("set", "/apps/web", b"1")
            elif cause != "progress":
                ears.call(cause, *["/apps"] * (cause == "get"))
                assert "lagged" in repr(ears.notes), "the response to %s came first" % cause
            name, (since, *rest) = first_note_since(changed)
            same((name, rest), ("lagged", [[2]]), cause)
            same(refusal(ears, "watch", top, 2, recursive=True, since=since), "lagged", cause)
            same("changed" in repr(heard(ears)), cause == "event", "the watch on one node fires")


@rule
def a_lock_takes_one_rule_and_is_safe_from_others() -> None:
    with user("ann", "allow lock /locks") as ann, user("bob", "allow lock /locks") as bob:
        ids = [c.call("session.open")["id"] for c in (ann, bob)]
        hold = ann.call("call", "lock.acquire", {"path": "/locks/a"}, session=ids[0],
                        seq=1)["value"]
        same(refusal(ann, "delete", "/locks/a/holder"), "not_permitted")
        token = bob.call("query", "lock.holder", {"path": "/locks/a"})["value"]["token"]
        same(token, hold["token"])
        same(refusal(bob, "call", "lock.release", {"path": "/locks/a", "token": token},
                     session=ids[1], seq=1), "not_permitted")
        same(ann.call("call", "lock.release", {"path": "/locks/a", "token": token}, session=ids[0],
                      seq=2)["value"], {"released": True})


@rule
def rules_come_and_go_by_methods() -> None:
    with user("new", "# hers\n") as new:
        root.call("user.allow", "new", "read,write /apps")
        root.call("user.deny", "new", "write /apps/web/colour only")
        root.call("user.allow", "new", "lock /locks/new")
        same(new.call("user.can", "new", "read", "/apps/web"),
             {"can": True, "exists": True, "rule": "allow read,write /apps", "needs": None,
              "zxid": new.call("get", "/apps")["zxid"]})
        got = root.call("user.can", "new", "write", "/apps/web/colour")
        same((got["can"], got["rule"]), (False, "deny write /apps/web/colour only"))
        got = root.call("user.can", "new", "lock", "/locks/old")
        same((got["can"], got["needs"]), (False, "allow lock /locks/old"))
        same(root.call("user.can", "new", "lock", "/locks/new")["can"], True)
        same(refusal(new, "user.can", "web", "read", "/apps"), "not_permitted")
        same(refusal(root, "user.can", "new", "raed", "/apps"), "bad_params")
        same(refusal(root, "user.allow", "new", "raed /apps"), "bad_params")
        same(refusal(root, "user.allow", "nobody", "read /apps"), "no_node")
        same(refusal(root, "user.deny", "new", "write /apps", remove=True), "no_node")
        root.call("user.deny", "new", "write  /apps/web/colour  only", remove=True)
        same(refusal(new, "set", "/apps/web/colour", b"green"), "ok")
        same(root.call("get", "/tidelock/access/users/new")["data"],
             b"# hers\nallow read,write /apps\nallow lock /locks/new\n")


@rule
def a_refusal_says_what_it_takes() -> None:
    with user("why", "allow read /apps") as why:
        try:
            why.call("set", "/apps/web", b"")
            raise AssertionError("it was done")
        except Refused as e:
            assert "`write` permission on /apps/web" in str(e), e


run(cluster.log_tails)
