"""restore_carries.py -- a restore to an earlier point undoes no revocation and repeats no number.

Method: one secured server with an archive gets a backup, a restore point, and then revocations and
new sequence numbers. Each rule restores that history and examines the result.
"""
import glob
import json
import os
import shutil
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import NOT_PERMITTED  # noqa: E402
from secured import Secured  # noqa: E402
from tidelock import TIDELOCKD, Server, begin, make_folder, rule, run, same, wait_for  # noqa: E402

begin(120)
ACL = b"\0\0\0\1\0\0\0\x1f\0\0\0\6digest\0\0\0\5ann:x"  # all permissions for one user
folder = make_folder()
ARCHIVE, BACKUP, DATA = folder + "/archive", folder + "/backup", folder + "/0"
cluster = Secured(1, "--archive", ARCHIVE, folder=folder)
FLAGS = cluster.servers[0].process.args[1:]


def do(*words):
    return cluster.cli(*words, check=True)[1]


def next_id(path):
    return json.loads(do("call", "id.next", json.dumps({"path": path})))["first"]


def next_name():
    with cluster.root() as root:
        return root.call("create", "/jobs/", b"", sequential=True, parents=True)["path"]


def reads(user, path):
    """A suspended key fails only at the timeout, so that is short, and a stall can use it up."""
    def response():
        status, output = cluster.cli("--timeout", "3s", "get", path, user=user)
        is_rejected = status == NOT_PERMITTED or "suspended" in output or "bad_key" in output
        return output if status == 0 or is_rejected else None
    return "secret" in wait_for(response, "the server responds")


def stop():
    if cluster.servers[0].process.poll() is None:
        same(cluster.servers[0].end(), 0, "the exit status of the server")


def start(admits_keys=True):
    cluster.servers[0] = Server(*FLAGS)
    cluster.wait_current()
    if admits_keys:
        do("delete", "/tidelock/suspended-keys")


def restore_command(*flags):
    return [TIDELOCKD, "restore", "--from", BACKUP, *FLAGS, "--skip-ids", "0", *flags]


def restore(*flags, archive=folder + "/original"):
    """Replaces the server's data and archive. Starts the server, or returns the error message."""
    stop()
    shutil.rmtree(DATA)
    if archive is not None:
        shutil.rmtree(ARCHIVE)
        shutil.copytree(archive, ARCHIVE)
    done = subprocess.run(restore_command(*flags), capture_output=True, text=True, check=False)
    if done.returncode == 0:
        start()
    return done.stderr if done.returncode != 0 else ""


for node in ("/a/open", "/a/private", "/guarded"):
    do("create", node, "secret", "--parents")
for name in ("kept", "removed", "rekeyed", "narrowed"):
    cluster.add_user(name, "read /a")
next_id("/ids/old")
next_name()
do("backup", "save", BACKUP)
POINT = ("--to-zxid", str(json.loads(do("-o", "json", "create", "/good", "secret"))["zxid"]))
cluster.restart(0, signal.SIGTERM)
before_revocations = set(glob.glob(ARCHIVE + "/*"))
do("create", "/mistake")
do("user", "remove", "removed")
with cluster.root() as admin:
    admin.call("delete", "/tidelock/access/keys/" + cluster.keys["rekeyed"].split(".")[1])
    admin.call("set", "/tidelock/access/users/narrowed", b"allow read /a/open\nallow read /good\n")
cluster.add_user("intruder", "admin /")
last_ids = {path: [next_id(path) for _ in range(3)][-1] for path in ("/ids/old", "/new/ids")}
last_name = [next_name() for _ in range(3)][-1]
with cluster.root() as admin:
    admin.call("multi", [["restore", "/guarded", {"acl": ACL, "aversion": 1}]])
cluster.restart(0, signal.SIGTERM)
with_revocations = set(glob.glob(ARCHIVE + "/*")) - before_revocations
do("create", "/last")
stop()
shutil.copytree(ARCHIVE, folder + "/original")


@rule
def later_revocations_apply_and_later_grants_do_not():
    same(restore(*POINT), "")
    same([cluster.cli("stat", path)[0] == 0 for path in ("/good", "/mistake")], [True, False])
    same([user for user in cluster.keys if reads(user, "/a/private")], ["kept"])
    same([reads("narrowed", path) for path in ("/a/open", "/good")], [True, False])
    with cluster.root() as root:
        same(root.call("stat", "/guarded")["stat"]["aversion"], 1, "the version of the ACL")


@rule
def no_number_is_issued_again():
    same({path: next_id(path) - 1 for path in last_ids}, last_ids)
    assert next_name() > last_name


@rule
def the_result_has_consistent_totals():
    do("backup", "save", folder + "/restored")
    do("backup", "verify", folder + "/restored")


@rule
def a_second_restore_respects_the_history_of_the_first():
    do("user", "remove", "kept")
    last = next_id("/ids/old")
    assert "began with a restore" in restore(archive=None)
    same(restore(*POINT, archive=None), "")
    same((reads("kept", "/a/open"), next_id("/ids/old")), (False, last + 1))


@rule
def a_gap_that_may_hide_a_revocation_needs_the_operators_consent():
    shutil.copytree(folder + "/original", folder + "/gap")
    for path in with_revocations:
        os.unlink(os.path.join(folder, "gap", os.path.basename(path)))
    assert "could become valid again" in restore(*POINT, archive=folder + "/gap")
    same(restore(*POINT, "--accept-loss", archive=None), "")


@rule
def a_killed_restore_leaves_nothing_that_serves_and_can_be_repeated():
    stop()
    shutil.rmtree(ARCHIVE)
    shutil.copytree(folder + "/original", ARCHIVE)
    for stage in ("identity.filling", "state", "identity", "log"):
        shutil.rmtree(DATA)
        with subprocess.Popen(restore_command(*POINT), stdout=subprocess.DEVNULL) as process:
            while process.poll() is None and not os.path.exists(f"{DATA}/{stage}"):
                time.sleep(0.0002)
            process.kill()
        if os.path.exists(DATA + "/identity.filling"):
            assert Server(*FLAGS).process.wait(20) != 0, stage
            subprocess.run(restore_command(*POINT), check=True, stdout=subprocess.DEVNULL)
    start()
    same([user for user in cluster.keys if reads(user, "/a/private")], ["kept"])


@rule
def a_deleted_id_sequence_returns_only_above_its_last_number():
    def restore_ids(*flags):
        return cluster.cli("backup", "restore", folder + "/ids", "/ids", "--yes", *flags)

    saved_zxid = json.loads(do("-o", "json", "backup", "save", folder + "/ids"))["zxid"]
    from_archive = ("--archive", ARCHIVE, "--to-zxid", str(saved_zxid))
    last = next_id("/ids/old")
    cluster.restart(0, signal.SIGTERM)
    do("delete", "--recursive", "/ids")
    for flags in ((), from_archive):  # the deletion is not archived yet
        status, said = restore_ids(*flags)
        same((status, "--skip-ids" in said, cluster.cli("stat", "/ids")[0] == 0), (5, True, False))
    cluster.restart(0, signal.SIGTERM)
    same((restore_ids(*from_archive)[0], next_id("/ids/old")), (0, last + 1))
    do("delete", "--recursive", "/ids")
    same((restore_ids("--skip-ids", "100")[0], next_id("/ids/old")), (0, last + 100))


@rule
def a_restore_and_a_recovery_skip_the_ids_of_lost_writes_or_change_nothing():
    last = next_id("/ids/old")
    do("backup", "save", BACKUP)
    same(restore("--skip-ids", "1000", archive=None), "")
    same(next_id("/ids/old"), last + 1001)
    stop()
    identity = os.stat(DATA + "/identity").st_ino
    recover = [TIDELOCKD, "recover", "--data", DATA, "--i-lost-the-majority"]
    for command in ([TIDELOCKD, "restore", "--from", BACKUP, "--data", folder + "/plain"], recover):
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        same((done.returncode, "--skip-ids N" in done.stderr), (1, True), done.stderr)
    same((os.listdir(folder + "/plain"), os.stat(DATA + "/identity").st_ino), ([], identity))
    assert "sequences: 2" in subprocess.check_output([*recover, "--skip-ids", "9000"], text=True)
    start()
    same((next_id("/ids/old"), next_id("/ids/unknown")), (last + 10002, 10001))
    do("backup", "save", folder + "/skipped")
    do("backup", "verify", folder + "/skipped")


@rule
def what_only_lost_writes_knew_fails_until_the_operator_decides():
    do("delete", "--recursive", "/ids")
    do("delete", "--recursive", "/new")
    do("backup", "save", BACKUP)
    do("user", "remove", "kept")
    last = next_id("/ids/lost")
    stop()
    shutil.rmtree(DATA)
    shutil.rmtree(ARCHIVE)
    subprocess.run([TIDELOCKD, "restore", "--from", BACKUP, *FLAGS, "--accept-loss"], check=True,
                   stdout=subprocess.DEVNULL)
    start(admits_keys=False)
    cluster.add_user("newcomer", "read /a")
    same([reads(user, "/a/open") for user in ("kept", "newcomer")], [False, True])
    assert "suspended-keys" in cluster.cli("doctor")[1]
    assert "skipped-ids" in cluster.cli("call", "id.next", '{"path": "/ids/lost"}')[1]
    do("set", "/tidelock/skipped-ids", str(last))
    do("delete", "/tidelock/suspended-keys")
    same((reads("kept", "/a/open"), next_id("/ids/lost")), (True, last + 1))


@rule
def a_key_that_has_expired_since_the_backup_is_removed():
    with cluster.root() as root:  # its TTL lags, as in a cluster that was down
        root.call("create", "/tidelock/access/keys/77", b"user kept\nuntil 5\n", ttl_ms=3600000)
    do("backup", "save", BACKUP)
    same(restore(archive=None), "")
    wait_for(lambda: cluster.cli("stat", "/tidelock/access/keys")[0] == 0, "it serves")
    assert cluster.cli("stat", "/tidelock/access/keys/77")[0] != 0


@rule
def a_cluster_that_was_closed_later_stays_closed():
    do("set", "/tidelock/access/mode", "open")
    zxid = json.loads(do("-o", "json", "backup", "save", BACKUP))["zxid"]
    do("set", "/tidelock/access/mode", "closed")
    stop()
    trial = ("--data", folder + "/trial")
    subprocess.run([TIDELOCKD, "restore", "--from", BACKUP, "--archive", ARCHIVE, *trial,
                    "--to-zxid", str(zxid), "--skip-ids", "0"], check=True,
                   stdout=subprocess.DEVNULL)
    server = Server("--id", "1", *trial, "--client", cluster.addresses[0], "--admin", "off")
    assert server.process.wait(20) != 0 and "closed" in server.text(), server.text()


run()
