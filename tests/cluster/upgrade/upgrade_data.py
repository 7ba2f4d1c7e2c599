"""upgrade_data.py -- this build and the previous release open each other's data directories,
snapshots, backups, archives and session files.

Method: a released server stores every kind of entry. The servers' digests cover all entries, so
servers with equal digests have equal states.
"""
import os
import signal
import subprocess
import sys
from typing import List, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Mixed, released  # noqa: E402
from old_data import check_old_entries_work, fill, token_with_session_file  # noqa: E402
from tidelock import (Connection, Server, Session, begin, make_folder, rule, run,  # noqa: E402
                      same, wait_for)

begin(400)
OLD = released()
BULK, BULK_BYTES = 150, 30000
SMALL_LOGS = ["--log-segment-bytes", "262144", "--log-keep-bytes", "524288"]


def tree(address: str) -> Tuple[list, list]:
    with Connection(address) as c:
        nodes = c.call("tree", "/", data=True, limit=1000)
        assert not nodes["more"]
        return nodes["nodes"], c.call("quota.list")["quotas"]


def place(cluster: Mixed) -> Tuple[int, str]:
    told = cluster.wait_equal()[0]
    return told["zxid"], told["digest"]


@rule
def a_data_directory_of_either_version_opens_whole_in_the_other() -> None:
    cluster = Mixed([OLD])
    session = fill(cluster.addresses)
    before = tree(cluster.addresses[0])
    for programs, signo in (NEW, signal.SIGKILL), (OLD, signal.SIGTERM), (NEW, signal.SIGTERM):
        cluster.restart(1, programs, signo)
        same(tree(cluster.addresses[0]), before, "all nodes and quotas")
    check_old_entries_work(session)
    cluster.close()


def fill_more(cluster: Mixed, text: bytes) -> None:
    """Writes more than the logs retain."""
    s = Session(cluster.addresses)
    s.write("create", "/bulk-" + text.decode(), None)
    for i in range(BULK):
        s.write("create", "/bulk-%s/%d" % (text.decode(), i), text.ljust(BULK_BYTES, b"."))


def lags_and_takes_up(upgraded: List[int], text: bytes) -> None:
    """Server 1 is down until it needs a snapshot. The servers in `upgraded` run this build."""
    cluster = Mixed([OLD] * 3, *SMALL_LOGS)
    for node in upgraded:
        cluster.roll(node, NEW)
    fill(cluster.addresses)
    cluster.stop(1, signal.SIGKILL)
    fill_more(cluster, text)
    cluster.start(1, NEW if 1 in upgraded else OLD)
    wait_for(lambda: "installed a peer's snapshot" in cluster.text(1), "server 1 has it", 60)
    place(cluster)
    fill_more(cluster, text + b"-2")  # it continues, and agrees with the other servers
    place(cluster)
    cluster.close()


@rule
def a_state_that_the_released_version_sends_is_taken_up() -> None:
    lags_and_takes_up([1], b"from-old")


@rule
def the_released_version_takes_up_a_state_that_this_one_sends() -> None:
    lags_and_takes_up([2, 3], b"from-new")


@rule
def a_session_file_of_either_version_is_taken_over_by_the_other() -> None:
    cluster = Mixed([NEW])
    path = os.path.join(make_folder(), "session")
    tokens = [token_with_session_file(programs, cluster, path) for programs in (OLD, NEW, OLD)]
    same(tokens, sorted(set(tokens)), "tokens")
    cluster.stop(1)


def restore(programs: str, cluster: Mixed, archive: str) -> Server:
    """Restores the backup of a stopped cluster at its address, and starts the server."""
    tidelockd = os.path.join(programs, "tidelockd")
    flags = ["--data", os.path.join(make_folder(), "data"), "--client", cluster.addresses[0]]
    done = subprocess.run([tidelockd, "restore", "--from", os.path.join(cluster.dir, "backup"),
                           "--archive", archive, *flags], capture_output=True, check=False)
    same(done.returncode, 0, "exit status of the restore: %r" % done.stderr)
    server = Server("--id", "1", *flags, program=tidelockd)
    server.wait_serving(cluster.addresses[0])
    return server


def persistent_nodes(address: str) -> list:
    """Subtrees without ephemeral nodes, which a restore deletes."""
    with Connection(address) as c:
        return [c.call("tree", path, data=True)["nodes"]
                for path in ("/box", "/q", "/c", "/conf", "/later", "/tidelock/recipes")]


def check_restore(cluster: Mixed, archive: str, programs: str) -> None:
    expected = persistent_nodes(cluster.addresses[0])
    cluster.stop(1)  # completes the archive
    server = restore(programs, cluster, archive)
    same(persistent_nodes(cluster.addresses[0]), expected, "restored nodes")
    server.end()


def backed_up_cluster(saver: str) -> Tuple[Mixed, str]:
    """A released cluster and its archive. `saver` runs it when the backup is saved."""
    archive = os.path.join(make_folder(), "archive")
    cluster = Mixed([OLD], "--archive", archive)
    wait_for(lambda: os.path.isdir(archive), "the archive is started")
    session = fill(cluster.addresses)
    if saver != OLD:
        cluster.restart(1, saver)
    cluster.succeed(saver, "backup", "save", "backup")
    session.write("create", "/later", b"only in the archive")
    return cluster, archive


@rule
def a_backup_and_an_archive_of_either_version_restore_in_the_other() -> None:
    for saver, restorer in (OLD, NEW), (NEW, OLD):
        check_restore(*backed_up_cluster(saver), restorer)


@rule
def a_subtree_is_restored_from_a_released_backup_into_a_released_cluster() -> None:
    def contents() -> list:
        return [[(node["path"], node.get("data")) for node in nodes]
                for nodes in persistent_nodes(cluster.addresses[0])]

    cluster, archive = backed_up_cluster(OLD)
    expected = contents()
    cluster.restart(1, OLD)  # completes the archive
    for path in "/box", "/conf", "/later":
        cluster.succeed(OLD, "delete", path, "--recursive")
        cluster.succeed(NEW, "backup", "restore", "backup", path, "--archive", archive, "--yes")
    same(contents(), expected, "the nodes")
    cluster.close()


run()
