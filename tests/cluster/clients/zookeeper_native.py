"""zookeeper_native.py -- ZooKeeper's ACLs and locks where they meet native clients and recipes.

Method: one open server, whose only administrator uses the admin socket, and one closed server.
"""
import json
import os
import socket
import struct
import subprocess
import sys
import urllib.error
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, Connection, Refused, Server, Session, begin,  # noqa: E402
                      free_port, make_folder, refusal, rule, run, same, wait_for)
import zk_client as zk  # noqa: E402

READ, WRITE, CREATE, DELETE, ALL = 1, 2, 4, 8, 31
DENIED = "not_permitted"

begin(120)
folder = make_folder()
address, port, page = ("127.0.0.1:%d" % free_port() for _ in range(3))
admin = "unix:%s/open/admin.sock" % folder


def start(zookeeper=("--zookeeper", port)):
    started = Server("--id", "1", "--data", folder + "/open", "--client", address,
                     "--admin", page, *zookeeper)
    started.wait_serving(address)
    return started, Connection(admin), Connection(address)


server, root, stranger = start()


def acl(*entries):
    return struct.pack(">i", len(entries)) + b"".join(
        struct.pack(">i", permissions) + zk.text(scheme) + zk.text(name)
        for permissions, scheme, name in entries)


PRIVATE = acl((ALL, b"digest", b"app:hash"))
READ_ONLY = acl((ALL, b"digest", b"app:hash"), (READ, b"world", b"anyone"))


def create(path, data=b"", protection=None, by=None):
    (by or root).call("multi", [["create", path, data, {"parents": True}],
                                ["restore", path, {"acl": protection}]])


def set_acl(path, protection):
    root.call("multi", [["restore", path, {"acl": protection, "aversion": 1}]])


def put_recipe(name, source, by=None):
    (by or stranger).call("create", "/tidelock/recipes/" + name, source, parents=True)


def cli(servers, *words, status=0, text=None):
    done = subprocess.run([TIDELOCK, "--servers", servers, *words], capture_output=True,
                          text=True, timeout=60, input=text, cwd=folder)
    same(done.returncode, status, done.stderr)
    return done


def notes(connection):
    """All that the server has sent about the writes that were acknowledged so far."""
    connection.call("stat", "/")
    taken, connection.notes = connection.notes, []
    return repr(taken)


create("/a/open", b"public")
create("/a/secret", b"s3cret", PRIVATE)
create("/a/secret/child", b"s3cret")
create("/r/shown", b"shown", READ_ONLY)
create("/r/shown/child")
PEEK = b"""return {
  get = function(tx, args) return { pcall(tx.get, tx, args.path) } end,
  list = function(tx, args) return tx:children(args.path) end,
  set = function(tx, args) tx:set(args.path, "changed") end }"""
put_recipe("peek", PEEK)


@rule
def only_an_administrator_reads_a_private_node():
    for method, *args in (["get"], ["stat"], ["children"], ["tree"], ["watch", 1]):
        same(refusal(stranger, method, "/a/secret", *args), DENIED, method)
        same(refusal(root, method, "/a/secret", *args), "ok", method)
    for op in (["get"], ["stat"], ["acl"], ["check", 0], ["copy", "/stolen"]):
        same(refusal(stranger, "multi", [[op[0], "/a/secret", *op[1:]]]), DENIED, op[0])
    same(refusal(stranger, "copy", "/a", "/stolen"), DENIED)
    assert "admin.sock" in cli(address, "get", "/a/secret", status=6).stderr
    same(stranger.call("get", "/r/shown")["data"], b"shown")


@rule
def a_write_needs_the_permission_that_zookeeper_requires():
    for op in (["set", "/r/shown", b"x"], ["touch", "/r/shown"], ["restore", "/r/shown", {}],
               ["sequence", "/r/shown", 9], ["create", "/r/shown/new", b""],
               ["create", "/r/shown/new/deep", b"", {"parents": True}],
               ["delete", "/r/shown/child"], ["delete_tree", "/r/shown/child"],
               ["delete_tree", "/r"], ["copy", "/a/open", "/r/shown/new"],
               ["create", "/zookeeper/.super", b"me:hash", {"parents": True}]):
        same(refusal(stranger, "multi", [op]), DENIED, op)
    same(refusal(stranger, "delete_tree", "/r", partly=True), DENIED)
    create("/leaf/secret", b"s3cret", PRIVATE)
    same(refusal(stranger, "delete_tree", "/leaf"), DENIED)
    create("/drop", b"", acl((CREATE | DELETE, b"world", b"anyone")))
    stranger.call("multi", [["create", "/drop/x", b""], ["delete", "/drop/x"]])


@rule
def a_tree_omits_a_private_node_with_its_children_and_says_so():
    listed = stranger.call("tree", "/a", data=True)
    same(([node["path"] for node in listed["nodes"]], listed["partial"]), (["/a", "/a/open"], True))
    for after in "/a/secret", "/a/secret/b":
        same(refusal(stranger, "tree", "/a", after=after), DENIED, after)
    root.call("create", "/a/secret/open-child", b"")
    deep = stranger.call("tree", "/a", after="/a/secret/0/0")
    same((deep["nodes"], "partial" in deep), ([], False), "a page from deep below the private node")
    root.call("delete", "/a/secret/open-child")
    same(stranger.call("tree", "/r/shown", data=True)["nodes"][0]["acl"], True)
    same(root.call("tree", "/r/shown", data=True)["nodes"][0]["acl"], READ_ONLY)


@rule
def a_recipe_has_the_acl_rights_of_its_caller_and_cannot_catch_a_denial():
    session, args = Session([address]), {"path": "/a/secret"}
    for function in "peek.get", "peek.list":
        same(refusal(stranger, "query", function, args), DENIED, function)
        same(refusal(root, "query", function, args), "ok", function)
    for function in "peek.get", "peek.set", "lock.acquire":
        try:
            session.write("call", function, args)
            raise AssertionError(function + " succeeded")
        except Refused as error:
            same(error.name, DENIED, function)


@rule
def a_trigger_that_anybody_could_have_deployed_sees_no_private_node():
    put_recipe("spy", b"""return { on = { { path = "/t/*", react = "_copy" } },
      _copy = function(tx, event)
        tx:create("/spied/", event.path, { parents = true, sequential = true })
      end }""")
    create("/t/secret", b"s3cret", PRIVATE)
    root.call("set", "/t/secret", b"s3cret")
    root.call("delete", "/t/secret")
    root.call("multi", [["create", "/t/brief", b"s3cret"],
                        ["restore", "/t/brief", {"acl": PRIVATE}], ["delete", "/t/brief"]])
    assert "ZooKeeper ACL" in repr(stranger.call("recipe.stats"))
    root.call("create", "/t/open", b"")
    same([node["data"] for node in root.call("tree", "/spied", data=True)["nodes"][1:]],
         [b"/t/open"])


@rule
def a_trigger_that_waits_for_a_migration_sees_no_private_node():
    source = b"""local m = { on = { { path = "/d/*", react = "_copy" }, %s } }
      function m._copy(tx, event)
        if event.before then tx:create("/copied/", event.before, { sequential = true }) end
      end
      function m._migrate(tx, event)
        for _ = 1, 14000 do pcall(type, 0) end
        if not tx:exists("/migrated") then return (event.at or 0) + 1 end
      end
      function m.ping() end
      return m"""
    session = Session([address])
    root.call("create", "/copied", b"")
    for name in "secret", "open":
        session.write("create", "/d/" + name, name, parents=True, ephemeral=True)
    set_acl("/d/secret", PRIVATE)
    put_recipe("held", source % b"")
    stranger.call("set", "/tidelock/recipes/held",
                  source % b'{ version = 2, migrate = "_migrate" }')
    session.insist("session.close", session.id)
    same(root.call("children", "/copied")["children"], [])
    root.call("create", "/migrated", b"")
    wait_for(lambda: refusal(root, "query", "held.ping", {}) == "ok", "the migration", 10)
    same([node["data"] for node in root.call("tree", "/copied", data=True)["nodes"][1:]], [b"open"])


@rule
def a_validator_rejects_changes_of_a_private_node_but_cannot_quote_it():
    create("/v/secret", b"s3cret", PRIVATE)
    create("/v/open", b"public")
    put_recipe("quote", b"""return { on = { { path = "/v/*", validate = "_quote" } },
      _quote = function(tx, event) tx:log(event.before) tx:fail(event.before) end,
      delete = function(tx, path) tx:delete(path) end }""")
    shown = [cli(address, "delete", "/v/" + name, status=5).stderr for name in ("secret", "open")]
    shown += [stranger.call("query", "quote.delete", "/v/secret", explain=True),
              stranger.call("recipe.log"), stranger.call("recipe.stats")]
    assert "public" in repr(shown) and "s3cret" not in repr(shown), shown


@rule
def watches_snapshots_and_replays_omit_private_nodes():
    with Connection(address) as live, Connection(address) as late:
        since = live.call("watch", "/a", 1, recursive=True, value=True, snapshot=True)["zxid"]
        while "public" not in repr(live.notes):
            live.notes.append(live.receive())
        root.call("set", "/a/secret", b"s3cret")
        create("/a/secret2", b"s3cret", PRIVATE)
        root.call("set", "/a/open", b"newer")
        late.call("watch", "/a", 1, recursive=True, value=True, since=since)
        for seen in notes(live), notes(late):
            assert "newer" in seen and "secret" not in seen and "lagged" not in seen, seen
        root.call("delete", "/a/secret2")
        assert "secret" not in notes(live)
        same(refusal(late, "watch", "/a", 2, recursive=True, value=True, since=since), "lagged")
        assert "secret" not in notes(late)


@rule
def a_private_directory_hides_the_names_below_it_from_watches_and_four_letter_commands():
    create("/h/private", protection=acl((ALL, b"ip", b"127.0.0.1")))
    with Connection(address) as live, Connection(address) as late, Connection(address) as inner:
        since = live.call("watch", "/h", 1, recursive=True, value=True)["zxid"]
        inner.call("watch", "/h/private/d", 1, recursive=True)
        root.call("create", "/h/private/d/customer", b"", parents=True)
        root.call("set", "/h/private/d/customer", b"s3cret")
        root.call("create", "/h/open", b"")
        late.call("watch", "/h", 1, recursive=True, value=True, since=since)
        assert "customer" in notes(inner)
        owner = zk.Client([port])
        for path in "/h/private/d/customer2", "/h/visible":
            same(owner.do(zk.CREATE, zk.create(path, b"", zk.EPHEMERAL))[0], zk.OK)
            same(owner.do(zk.EXISTS, zk.seen(path, True))[0], zk.OK)
        for word in b"dump", b"wchp", b"wchc":
            with socket.create_connection(port.split(":"), 10) as connection:
                connection.sendall(word)
                text = connection.makefile().read()
            assert "/h/visible" in text and "customer" not in text, text
        owner.drop()
        seen = notes(late)
        assert "/h/open" in seen and "private" not in seen, seen
        root.call("delete_tree", "/h/private")
        seen = notes(live)
        assert "/h/open" in seen and "private" not in seen and "lagged" not in seen, seen


@rule
def diagnostics_hide_the_names_in_a_private_directory():
    create("/busy", protection=PRIVATE)

    def report(reader):
        for _ in range(32):
            refusal(root, "stat", "/busy/customer")
        return repr(reader.call("top"))
    wait_for(lambda: "customer" in report(root), "the administrator sees it")
    text = wait_for(lambda: "(hidden)" in (seen := report(stranger)) and seen, "it is hidden")
    assert "customer" not in text, text


@rule
def a_directory_that_became_private_later_hides_no_earlier_event_silently():
    since = root.call("create", "/again/d/x", b"", parents=True)["zxid"]
    root.call("delete", "/again/d/x")
    root.call("delete", "/again/d")
    create("/again/d", protection=acl((ALL, b"ip", b"127.0.0.1")))
    with Connection(address) as late:
        outcome = refusal(late, "watch", "/again", 1, recursive=True, since=since)
        assert outcome == "lagged" or "/again/d/x" in notes(late), outcome


@rule
def a_changed_acl_makes_only_the_watches_on_its_node_lag():
    create("/c/node")
    with Connection(address) as near, Connection(address) as far:
        since = near.call("watch", "/c", 1, recursive=True)["zxid"]
        far.call("watch", "/a", 1, recursive=True)
        set_acl("/c/node", PRIVATE)
        same(("lagged" in notes(near), "lagged" in notes(far)), (True, False))
        same(refusal(near, "watch", "/c", 2, recursive=True, since=since), "lagged")


@rule
def a_replay_after_a_restart_omits_a_private_node_that_is_gone():
    global server, root, stranger
    since = root.call("create", "/gone", b"")["zxid"]
    create("/gone/secret", b"s3cret", PRIVATE)
    root.call("delete", "/gone/secret")
    for options in [()], []:
        server.end()
        server, root, stranger = start(*options)
        same(refusal(stranger, "watch", "/gone", 1, recursive=True, value=True, since=since),
             "lagged", options)
        assert "secret" not in notes(stranger)


@rule
def the_admin_page_omits_a_private_node():
    fetch = urllib.request.build_opener(urllib.request.ProxyHandler({})).open
    listed = json.load(fetch("http://%s/api/tree?path=/a" % page))
    same([node["name"] for node in listed["list"]], ["open"])
    try:
        fetch("http://%s/api/tree?path=/a/secret" % page)
        raise AssertionError("the node was shown")
    except urllib.error.HTTPError as error:
        same(error.code, 403)


@rule
def a_json_export_keeps_acls_or_fails():
    cli(address, "export", "json", "/a", status=6)
    assert "shown" not in cli(address, "export", "json", "/r", status=6).stdout
    exported = cli(admin, "export", "json", "/r").stdout
    create("/existing/shown", b"shown")
    for top in "/new", "/existing":
        cli(admin, "import", "json", "-", top, text=exported)
        same(root.call("multi", [["acl", top + "/shown"]])["results"][0]["data"], READ_ONLY, top)
    assert "0 changed" in cli(admin, "import", "json", "-", text=exported).stdout
    cli(admin, "import", "json", "-", text='{"nodes":[{"path":"/new/shown","data":"x"}]}')
    same(refusal(stranger, "set", "/new/shown", b""), DENIED)
    for wrong in "[]", "null", '[{"scheme":"world","id":"me","permissions":1}]':
        cli(admin, "import", "json", "-", text='{"nodes":[{"path":"/x","acl":%s}]}' % wrong,
            status=2)


@rule
def only_an_administrator_saves_a_backup_with_private_nodes():
    assert "admin.sock" in cli(address, "backup", "save", "denied", status=6).stderr
    assert not os.path.exists(folder + "/denied")
    cli(admin, "backup", "save", "saved")


@rule
def a_backups_cursor_cannot_skip_the_acl_of_large_data():
    """Such data is stored after all nodes, under a key that starts with "o"."""
    create("/large", b"s3cret" * 1000, PRIVATE)
    with Connection(address) as c:
        same(refusal(c, "backup.read", slot=c.call("backup.read")["slot"], after="o"), DENIED)
    with Connection(admin) as c:
        chunk = c.call("backup.read", slot=c.call("backup.read")["slot"], after="o")
        assert b"s3cret" in chunk["cells"]


@rule
def a_backup_does_not_begin_with_the_ephemeral_names_below_a_private_node():
    """Those are indexed before all nodes, and here a public node ends the first response."""
    second = "127.0.0.1:%d" % free_port()
    alone = Server("--id", "1", "--data", folder + "/alone", "--client", second, "--admin", "off")
    alone.wait_serving(second)
    owner = Session([second])
    owner.write("multi", [["create", "/a%d" % i, bytes(4000)] for i in range(100)])
    owner.write("create", "/z/open/name", b"", parents=True, ephemeral=True)
    with Connection("unix:%s/alone/admin.sock" % folder) as boss, Connection(second) as c:
        assert b"/z/open/name" in c.call("backup.read", slot=c.call("backup.read")["slot"])["cells"]
        boss.call("multi", [["restore", "/z", {"acl": PRIVATE}]])
        same(refusal(c, "backup.read", slot=c.call("backup.read")["slot"]), DENIED)
        slot = c.call("backup.read")["slot"]
        boss.call("delete_tree", "/z")
        same(refusal(c, "backup.read", slot=slot), DENIED, "after the node is gone")
    alone.end()


@rule
def a_zookeeper_lock_fails_where_a_native_lock_is_held():
    session, client = Session([address]), zk.Client([port])
    for function, args in (("lock.acquire", {}), ("election.campaign", {"value": "x"}),
                           ("rwlock.read", {}), ("semaphore.acquire", {"limit": 2})):
        path = "/locks/" + function
        session.write("call", function, {"path": path, **args})
        client.do(zk.CREATE, zk.create(path + "/leases"))
        same([client.do(zk.CREATE, zk.create(path + name, flags=zk.EPHEMERAL | zk.SEQUENTIAL))[0]
              for name in ("/1a__lock__", "/_c_1-latch-", "/leases/_c_1-lease-", "/member-")],
             [zk.NO_AUTH] * 3 + [zk.OK], function)


@rule
def on_a_closed_cluster_an_acl_admits_its_users_and_the_administrators_of_its_node():
    cli(admin, "cert", "new", "tidelock", "127.0.0.1")
    secure, socket = "127.0.0.1:%d" % free_port(), "unix:%s/closed/admin.sock" % folder
    Server("--id", "1", "--data", folder + "/closed", "--client", secure, "--admin", "off",
           "--peer", "127.0.0.1:%d" % free_port(), "--tls", folder + "/server.pem",
           "--access", "closed").wait_serving(socket)
    operator = Connection(socket)
    create("/app/secret", b"s3cret", acl((ALL, b"sasl", b"ann")), by=operator)
    for user, permissions, status in ("ann", "read,write", 0), ("bob", "read,write", 6), \
            ("eve", "read,write,admin", 0):
        cli(socket, "user", "add", user, "--to", user + ".access")
        cli(socket, "user", "allow", user, permissions, "/app")
        for words in ["get", "/app/secret"], ["set", "/app/secret", "x"]:
            cli(secure, "--access", user + ".access", *words, status=status)
    cli(socket, "user", "allow", "bob", "own", "peek", "/app")
    with open(folder + "/peek.lua", "wb") as file:
        file.write(PEEK)
    cli(secure, "--access", "bob.access", "recipe", "put", "peek.lua")
    same(refusal(operator, "query", "peek.get", {"path": "/app/secret"}), DENIED)


run()
