"""history.py -- node history on a secured cluster: reading it, undoing changes, and permissions."""
import json
import os
import signal
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import zk_client  # noqa: E402
from secured import Secured  # noqa: E402
from tidelock import begin, refusal, rule, run, same, wait_for  # noqa: E402

WRITES = int(os.environ.get("WRITES", 2000))
ZK_DELETE, ZK_SET_ACL = 2, 7

begin(120 + WRITES // 1000)
cluster = Secured(3)
cluster.add_user("web", "read,create,write,delete /app", "id /app")
cluster.add_user("other", "read /other")
cluster.cli("create", "/app", check=True)


def cli(*words, user="web"):
    return cluster.cli(*words, user=user, check=True)[1]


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
    same(cli("revert", "/app/colour"), "set /app/colour\n")
    same(cli("revert", "/app/size"), "create /app/size\n")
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
    same(cluster.cli("get", "/app/colour", "--at", "2001-01-01T00:00:00Z", user="web")[0], 4)


@rule
def a_deleted_subtree_of_several_pages_returns():
    with cluster.connect("web") as c:
        c.call("create", "/app/tree", b"top")
        c.call("multi", [["create", "/app/tree/n%d" % i, b"%d" % i] for i in range(120)])
        before = [(n["path"], n["data"]) for n in c.call("tree", "/app/tree", data=True)["nodes"]]
        zxid = c.call("delete_tree", "/app/tree")["zxid"]
        same(len(cli("revert", "/app/tree", "--recursive").splitlines()), 121)
        after = c.call("tree", "/app/tree", data=True)["nodes"]
        same([(n["path"], n["data"]) for n in after], before)
        assert "nothing to undo" in cli("revert", "/app/tree", "--recursive", "--at", str(zxid - 1))


@rule
def a_recipe_is_named_and_an_id_sequence_is_not_reverted():
    for _ in range(2):
        cli("call", "id.next", '{"path": "/app/ids"}')
    wait_for(lambda: history("/app/ids", 1)[0]["recipe"] == "id.next", "the recipe is named")
    status, text = cluster.cli("revert", "/app/ids", user="web")
    assert status != 0 and "must not go back" in text, text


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
    same(history("/tidelock", recursive=True), [])


@rule
def a_deleted_private_node_stays_private():
    cluster.cli("user", "allow", "anybody", "read,delete,admin", "/app/private", check=True)
    with cluster.connect("web") as c:
        zxid = c.call("create", "/app/private", b"secret")["zxid"]
        zk = zk_client.Client([cluster.zookeeper[0]], tls=cluster.tls)
        acl = struct.pack(">ii", 1, 31) + zk_client.text(b"ip") + zk_client.text(b"127.0.0.1")
        same(zk.do(ZK_SET_ACL, zk_client.text(b"/app/private") + acl + struct.pack(">i", -1))[0], 0)
        same(zk.do(ZK_DELETE, zk_client.at("/app/private"))[0], 0)
        zk.drop()
        same(c.call("history", "/app/private")["changes"], [])
        same(refusal(c, "history.get", "/app/private", zxid=zxid), "not_permitted")
    same([(e["kind"], e["client"]) for e in history("/app/private")][0], ("delete", "127.0.0.1"))
    status, text = cluster.cli("revert", "/app/private")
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


run(cluster.log_tails)
