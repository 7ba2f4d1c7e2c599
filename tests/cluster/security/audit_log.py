"""audit_log.py -- every acknowledged write has its line in the audit of every server.

Method: three servers that audit all writes. A client writes while one server is killed and
restarted. Each audit log must then contain every acknowledged write, and no secret data.
"""
import glob
import os
import re
import shutil
import stat
import sys
from typing import Dict, List, Set, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (Closed, Cluster, Connection, Refused, begin, rule, run,  # noqa: E402
                      same, wait_for)

begin(60)
# Long election timeouts keep a busy machine from causing a leader change.
cluster = Cluster(3, "--audit", "writes",
                  "--election-min-ms", "1500", "--election-max-ms", "2000")
FIELD = re.compile(r' ([a-z]+)=("(?:[^"\\]|\\.)*"|\S+)')


def data(node: int) -> str:
    return os.path.join(cluster.dir, "node-%d" % node)


def lines(node: int) -> List[Dict[str, str]]:
    told = []
    for path in sorted(glob.glob(data(node) + "/audit/*.log")):
        with open(path, encoding="utf-8") as file:
            told += [dict(FIELD.findall(" " + line)) for line in file]
    return told


def paths(node: int, what: str = "create") -> Set[str]:
    return {t["path"] for t in lines(node) if t.get("do") == what and t.get("result") == "ok"}


def write(address: str, names: List[str]) -> List[str]:
    """Returns the names whose writes were acknowledged."""
    done = []
    with Connection(address) as c:
        for name in names:
            try:
                c.call("create", name, b"topsecret")
                done.append(name)
            except (Closed, Refused):
                pass
    return done


@rule
def each_server_tells_of_a_write_at_any_of_them() -> None:
    names = ["/a", '/with "quotes" and blanks']
    same(write(cluster.nodes[2], names), names)
    wanted = {"/a", r'"/with \"quotes\" and blanks"'}
    for node in cluster.nodes:
        wait_for(lambda: wanted <= paths(node), "server %d tells of them" % node)
    line = next(t for t in lines(1) if t.get("path") == "/a")
    same((line["server"], line["result"]), ("2", "ok"))


@rule
def transactions_beyond_the_budget_of_an_iteration_are_logged_later() -> None:
    names = ["/large-%d" % i for i in range(12)]
    with Connection(cluster.nodes[1]) as c:
        for number in [c.send("create", name, bytes(700000)) for name in names]:
            c.answer(number)
    for node in cluster.nodes:
        wait_for(lambda: set(names) <= paths(node), "server %d has logged them" % node)
        same([t["path"] for t in lines(node) if t.get("path", "").startswith("/large-")], names)


@rule
def who_asked_is_named() -> None:
    with Connection("unix:" + data(1) + "/admin.sock") as root:
        root.call("create", "/by-root", b"")

    def users() -> Set[str]:
        return {t.get("user", "") for t in lines(3) if t.get("path") == "/by-root"}
    wait_for(lambda: users() == {"admin"}, "the line names root")


@rule
def a_server_that_was_killed_tells_of_what_it_missed() -> None:
    follower = cluster.follower()
    other = next(i for i in cluster.nodes if i != follower)
    wanted = write(cluster.nodes[other], ["/before-%d" % i for i in range(200)])
    cluster.kill(follower)
    wanted += write(cluster.nodes[other], ["/without-%d" % i for i in range(200)])
    cluster.restart(follower)
    wanted += write(cluster.nodes[other], ["/after-%d" % i for i in range(200)])
    same(len(wanted), 600)
    for node in cluster.nodes:
        wait_for(lambda: set(wanted) <= paths(node), "server %d tells of all" % node)
        zxids = [int(t["zxid"]) for t in lines(node) if "zxid" in t]
        same(zxids, sorted(zxids), "the order at server %d" % node)
        created = [(t["zxid"], t["path"]) for t in lines(node) if t.get("do") == "create"]
        twice = [c for c in set(created) if created.count(c) > 1]
        same(twice, [], "what server %d tells twice" % node)


def current_file(node: int) -> str:
    return os.path.join(data(node), "audit", "1.log")


def text_after_write(node: int, name: str) -> str:
    wait_for(lambda: write(cluster.nodes[node], [name]) or name in paths(node), "a write")
    wait_for(lambda: name in paths(node), "the write is recorded")
    with open(current_file(node), encoding="utf-8") as file:
        return file.read()


@rule
def a_renamed_file_is_replaced_without_a_gap() -> None:
    os.rename(current_file(1), current_file(1) + ".1")
    assert " missing " not in text_after_write(1, "/after-rename")


@rule
def a_removed_or_truncated_file_is_replaced_and_the_gap_is_marked() -> None:
    shutil.rmtree(os.path.dirname(current_file(1)))
    os.truncate(current_file(2), 0)
    for node in (1, 2):
        assert " missing what=" in text_after_write(node, "/after-removal-%d" % node)


@rule
def a_server_that_finds_no_file_at_startup_marks_the_gap_or_fills_it() -> None:
    cluster.kill(3)
    os.unlink(current_file(3))
    cluster.bring_back(3)
    text = text_after_write(3, "/after-restart")
    assert " missing from=1 " in text or " path=/a " in text, text[:500]


@rule
def administrative_requests_are_recorded_with_their_user_and_target() -> None:
    with Connection("unix:" + data(1) + "/admin.sock") as root:
        session = root.call("session.open")["id"]
        root.call("session.end", session)
        root.call("user.list")
        root.call("backup.read", slot=root.call("backup.read")["slot"])
        root.call("top")

    def permitted() -> List[Tuple[str, ...]]:
        return [(t["user"], t["do"], t.get("target", "")) for t in lines(1)
                if t.get("result") == "permitted"]
    wait_for(lambda: ("admin", "top", "") in permitted(), "the last request is recorded")
    same(permitted(), [("admin", "session.end", str(session)), ("admin", "user.list", ""),
                       ("admin", "backup.read", ""), ("admin", "top", "")])


@rule
def the_files_are_their_owners_and_hold_no_data() -> None:
    for node in cluster.nodes:
        for path in glob.glob(data(node) + "/audit/*.log"):
            same(stat.S_IMODE(os.stat(path).st_mode), 0o600, path)
            with open(path, encoding="utf-8") as file:
                assert "topsecret" not in file.read()


run(cluster.log_tails)
