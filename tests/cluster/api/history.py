"""history.py -- node history on a secured cluster: reading it, undoing changes, and permissions."""
import json
import os
import signal
import struct
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import zk_client  # noqa: E402
from command import named  # noqa: E402
from secured import Secured  # noqa: E402
from tidelock import PATIENT, Server, begin, refusal, rule, run, same, wait_for  # noqa: E402
from writers import Writer, get_on, stop_all  # noqa: E402

WRITES = int(os.environ.get("WRITES", 2000))
ZK_DELETE, ZK_SET_ACL, ZK_CLOSE = 2, 7, -11

begin(120 + WRITES // 1000)
cluster = Secured(3, "--log-segment-bytes", "262144", "--log-keep-bytes", "1048576", *PATIENT)
cluster.add_user("web", "read,create,write,delete /app", "id /app")
cluster.add_user("other", "read /other")
cluster.cli("create", "/app", check=True)


def cli(*words, user="web"):
    return cluster.cli(*words, user=user, check=True)[1]


def revert(*words):
    return cli(*named("revert", *words, run=lambda *w: cluster.cli(*w, user="web")))


def history(path, server=0, **options):
    with cluster.root(server) as root:
        return root.call("history", path, **options)["changes"]


def kinds(path, server=0, **options):
    return [entry["kind"] for entry in history(path, server, **options)]


def write_unrelated(count):
    with cluster.root() as root:
        root.call("create", "/busy", b"")
        for first in range(0, count, 500):
            root.call("multi", [["create", "/busy/n%d" % i, b"x" * 100] if i % 2 else
                                ["set", "/busy", b"%100d" % i] for i in range(first, first + 500)])


@rule
def two_commands_name_the_culprit_and_restore_the_values_after_a_leader_kill():
    leader = cluster.leader()
    with cluster.connect("web", leader) as c:
        c.call("client.name", "deploy@host:1")
        c.call("create", "/app/colour", b"blue")
        c.call("create", "/app/size", b"7")
        c.call("set", "/app/colour", b"red")
        c.call("delete", "/app/size")
    write_unrelated(WRITES)
    cluster.restart(leader, signal.SIGKILL)
    for server in range(3):
        entries = history("/app", server, recursive=True)[:2]
        same([(e["kind"], e["path"], e["user"], e["old"], e["new"]) for e in entries],
             [("delete", "/app/size", "web", b"7", None),
              ("set", "/app/colour", "web", b"blue", b"red")])
        assert server == leader or entries[0]["client"] == "deploy@host:1", entries
    assert "user web" in cli("history", "/app/size")
    same(revert("/app/colour"), "set /app/colour\n")
    same(revert("/app/size"), "create /app/size\n")
    same((cli("get", "/app/colour"), cli("get", "/app/size")), ("blue", "7"))


@rule
def a_past_value_is_read_by_zxid_or_time():
    with cluster.connect("web") as c:
        created = c.call("create", "/app/past", b"1")["zxid"]
        changed = c.call("set", "/app/past", None)["zxid"]
        deleted = c.call("delete", "/app/past")["zxid"]
        same(cli("get", "/app/past", "--at", str(created)), "1")
        same(json.loads(cli("get", "/app/past", "--at", str(changed), "-o", "json"))["data"], None)
        for zxid in (created - 1, deleted):
            same(refusal(c, "history.get", "/app/past", zxid=zxid), "no_node")
        same(refusal(c, "history.get", "/app/past"), "bad_option")
    same(cli("get", "/app/colour", "--at", "2200-01-01T00:00:00Z"), "blue")
    same(cluster.cli("get", "/app/colour", "--at", "2001-01-01T00:00:00Z", user="web")[0], 2)


@rule
def only_the_history_tells_the_value_at_a_time():
    with cluster.root() as root:
        root.call("create", "/app/restored", b"old")
        root.call("delete", "/app/restored")
        moment = history("/app/restored")[0]["time_ms"]
        wait_for(lambda: time.time() * 1000 > moment + 5, "the clock advances")
        root.call("multi", [["create", "/app/restored", b"old"],
                            ["restore", "/app/restored", {"ctime": 1, "mtime": 1}]])
        same(refusal(root, "history.get", "/app/restored", time_ms=moment), "no_node")


@rule
def a_recipe_is_named_and_an_id_sequence_is_not_reverted():
    for _ in range(2):
        cli("call", "id.next", '{"path": "/app/ids"}')
    wait_for(lambda: history("/app/ids", 1)[0]["recipe"] == "id.next", "the recipe is named")
    status, text = cluster.cli("revert", "/app/ids", user="web")
    assert status != 0 and "it is an ID sequence" in text, text


@rule
def a_reader_sees_who_and_when_but_no_past_value():
    cluster.add_user("reader", "read /app/motd")
    with cluster.connect("web") as web, cluster.connect("reader") as c:
        first = web.call("create", "/app/motd", b"secret")["zxid"]
        second = web.call("set", "/app/motd", b"hello")["zxid"]
        page = c.call("history", "/app/motd")
        changes = page["changes"]
        same((page["partial"], page["omitted"]), (True, False))
        same(cluster.cli("history", "/app/motd", user="reader")[0], 0)
        same([(e["user"], e["hidden"], "old" in e or "new" in e) for e in changes],
             [("web", True, False)] * 2)
        same(refusal(c, "history.get", "/app/motd", zxid=first), "not_permitted")
        same(c.call("history.get", "/app/motd", zxid=second)["data"], b"hello")
        same(cluster.cli("revert", "/app/motd", str(second), user="reader")[0], 6)


@rule
def a_watch_replays_no_value_from_before_an_erasure():
    with cluster.root() as root:
        before = root.call("create", "/app/replayed", b"")["zxid"]
        root.call("set", "/app/replayed", b"secret")
        root.call("set", "/app/replayed", b"")
        erased = root.call("history.erase", "/app/replayed")["zxid"]
        same(refusal(root, "watch", "/app/replayed", 1, value=True, since=before), "lagged")
        root.call("watch", "/app/replayed", 2, value=True, since=erased)


@rule
def a_change_at_the_end_of_a_long_value_is_shown():
    cli("create", "/app/long", "x" * 1000 + "one")
    cli("set", "/app/long", "x" * 1000 + "two")
    text = cli("history", "/app/long", "--limit", "1")
    assert 'xone" (1003 bytes)' in text and 'xtwo" (1003 bytes)' in text, text


@rule
def text_cannot_control_a_terminal_or_forge_a_line():
    with cluster.connect("web") as c:
        c.call("create", "/app/text", b"a\n\x1b[2J\xff")
    lines = cli("history", "/app/text").splitlines()
    same(lines[1:], ['    new "a\\n\\x1b[2J\\xff"'])
    same(json.loads(cli("history", "/app/text", "-o", "json"))["kind"], "create")


@rule
def a_reader_needs_the_permission_and_keys_have_no_history():
    same(cluster.cli("history", "/app/size", user="other")[0], 6)
    with cluster.connect("web") as c:
        zxid = c.call("create", "/app/denied", b"hidden")["zxid"]
        c.call("delete", "/app/denied")
        cluster.cli("user", "deny", "web", "read", "/app/denied", check=True)
        page = c.call("history", "/app", recursive=True)
        assert page["partial"] and "denied" not in repr(page), page
        same(refusal(c, "history.get", "/app/denied", zxid=zxid), "not_permitted")
    status, text = cluster.cli("history", "/app", "--recursive", "-o", "json", user="web")
    assert status == 6 and '{"kind":"partial","path":"/app"}\n' in text, text
    same(history("/tidelock", recursive=True), [])


def protect_and_delete(path, entries, *children):
    """Each entry of the ACL is (permissions, scheme, ID)."""
    cluster.cli("user", "allow", "anybody", "read,delete,admin", path, check=True)
    zk = zk_client.Client([cluster.zookeeper[0]], tls=cluster.tls)
    acl = struct.pack(">i", len(entries)) + b"".join(
        struct.pack(">i", bits) + zk_client.text(scheme) + zk_client.text(name)
        for bits, scheme, name in entries)
    same(zk.do(ZK_SET_ACL, zk_client.text(path.encode()) + acl + struct.pack(">i", -1))[0], 0)
    for node in (*children, path):
        same(zk.do(ZK_DELETE, zk_client.at(node))[0], 0)
    zk.do(ZK_CLOSE)
    zk.drop()


@rule
def a_deleted_private_node_and_the_names_below_it_stay_private():
    with cluster.connect("web") as c:
        zxid = c.call("create", "/app/private", b"secret")["zxid"]
        c.call("create", "/app/private/child", b"open")
        protect_and_delete("/app/private", [(31, b"ip", b"127.0.0.1")], "/app/private/child")
        assert "/app/private" not in repr(c.call("history", "/app", recursive=True))
        same(c.call("history", "/app/private")["changes"], [])
        same(refusal(c, "history.get", "/app/private", zxid=zxid), "not_permitted")
    same([(e["kind"], e["client"]) for e in history("/app/private")][0], ("delete", "127.0.0.1"))
    status, text = cluster.cli("revert", "/app/private", "--at", str(zxid))
    assert status != 0 and "ZooKeeper ACL" in text, text
    with cluster.root() as root, cluster.connect("web") as c:
        root.call("history.erase", "/app/private/child")
        same([e["kind"] for e in root.call("history", "/app/private/child")["changes"]], ["erased"])
        assert "/app/private" not in repr(c.call("history", "/app", recursive=True))


@rule
def a_read_only_node_does_not_return_as_a_writable_one():
    cli("create", "/app/fixed", "public")
    protect_and_delete("/app/fixed", [(1, b"world", b"anyone")])
    assert "public" in cli("history", "/app/fixed")
    status, text = cluster.cli("revert", "/app/fixed")
    assert status != 0 and "ZooKeeper ACL" in text, text


def stores(server, text):
    folder = os.path.join(cluster.folder, str(server), "history")
    for name in os.listdir(folder):
        try:
            with open(os.path.join(folder, name), "rb") as file:
                if text in file.read():
                    return True
        except FileNotFoundError:  # merged or erased meanwhile
            return stores(server, text)
    return False


@rule
def an_erasure_reaches_a_server_that_was_down():
    cli("create", "/app/password", "hunter2")
    cli("set", "/app/password", "")
    wait_for(lambda: all(stores(server, b"hunter2") for server in range(3)), "it is stored")
    same(cluster.cli("forget", "/app/password", user="web")[0], 6)
    cluster.servers[2].end()
    cluster.cli("forget", "/app/password", check=True)
    cluster.restart(2, signal.SIGKILL)
    for server in range(3):
        same(kinds("/app/password", server), ["erased"])
        assert not stores(server, b"hunter2")
        assert "set" in kinds("/app/colour", server)
    assert "incomplete history" in cluster.cli("revert", "/app/password", user="web")[1]


@rule
def forget_succeeds_only_when_a_configuration_has_lost_its_old_versions():
    for value in ("letmein", "clean"):
        cluster.cli("config", "put", "/app/settings", value, check=True)
    for flags in ([], ["--recursive"]):
        status, text = cluster.cli("forget", "/app/settings", *flags)
        assert status != 0 and "config put /app/settings VALUE --keep 1" in text, text
    cluster.cli("config", "put", "/app/settings", "clean", "--keep", "1", check=True)
    same(cluster.cli("forget", "/app/settings"), (0, ""))
    assert "letmein" not in repr(history("/app", recursive=True))


@rule
def a_mistyped_path_is_an_error():
    for words in (["forget"], ["forget"], ["revert", "--at", "1ms"], ["forget", "--recursive"],
                  ["revert", "--at", "1ms", "--recursive"]):
        same(cluster.cli(*words, "/app/setings")[0], 4, words)
    same(cluster.cli("forget", "/app/setings", "--force"), (0, ""))


@rule
def a_kill_during_writes_loses_no_change():
    writer = Writer("/killed", [cluster.socket_of(server) for server in range(3)])
    get_on([writer], 50)
    cluster.restart(cluster.leader(), signal.SIGKILL)
    stop_all([writer])
    for server in range(3):
        with cluster.root(server) as root:
            values, page = [], {"more": True}
            while page["more"]:
                cursor = {key: page[key] for key in ("before", "before_index") if key in page}
                page = root.call("history", "/killed", **cursor)
                values += [entry.get("new") for entry in page["changes"]]
        same(values, [b"%d" % number for number in range(writer.done, -1, -1)])


def force_snapshot(prefix):
    """For the last server, which is down."""
    with cluster.root() as root:
        for number in range(40):
            root.call("create", "%s%d" % (prefix, number), b"x" * 500000)
    for server in cluster.servers[:2]:
        server.end()  # it flushes, so no transaction follows its snapshot
    cluster.servers = [Server(*old.process.args[1:], log=old.log) for old in cluster.servers]
    cluster.wait_current()


@rule
def a_snapshot_brings_an_erasure_without_a_later_request():
    cli("create", "/app/key", "swordfish")
    wait_for(lambda: stores(2, b"swordfish"), "it is stored")
    cluster.servers[2].end()
    cluster.cli("forget", "/app/key", check=True)
    force_snapshot("/busy/large")
    assert "installed a peer's snapshot" in cluster.servers[2].text()
    wait_for(lambda: not stores(2, b"swordfish"), "it is erased", 20)
    same(kinds("/app/key", 2), ["gap"])


@rule
def a_server_that_may_have_missed_an_acl_hides_the_past_of_deleted_nodes():
    with cluster.connect("web") as c:
        zxid = c.call("create", "/app/missed", b"password")["zxid"]
        c.call("set", "/app/missed", b"")
        c.call("create", "/app/kept", b"open")
    wait_for(lambda: stores(2, b"/app/kept"), "it is stored")
    cluster.servers[2].end()
    protect_and_delete("/app/missed", [(31, b"ip", b"127.0.0.1")])
    force_snapshot("/busy/larger")
    with cluster.connect("web", 2) as c:
        assert "password" not in repr(c.call("history", "/app/missed"))
        same(refusal(c, "history.get", "/app/missed", zxid=zxid), "lagged")
        assert "open" in repr(c.call("history", "/app/kept"))


@rule
def the_commands_ask_other_servers_about_a_gap():
    changes = history("/app/colour")
    same(kinds("/app/colour", 2, before=changes[0]["zxid"]), ["gap"])
    new = ("--servers", cluster.addresses[2])
    same(cli("history", "/app/colour", *new).count(" user web"), len(changes))
    same(cli("get", "/app/colour", "--at", str(changes[1]["zxid"]), *new), "red")
    same(revert("/app/colour", *new), "set /app/colour\n")


run(cluster.log_tails)
