"""backup_commands.py -- what `tidelock backup` prints, and how it chooses and changes servers.

Method: one real server provides the data. For retries, scripted servers
(tests/lib/scripted_cluster.py) replay its responses and inject errors.
"""
import fcntl
import json
import os
import re
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import (FAILED, NOT_FOUND, NOT_PERMITTED, OK, UNREACHABLE, USAGE,  # noqa: E402
                     answers, cli, fails, prints)
from scripted_cluster import ScriptedCluster  # noqa: E402
from tidelock import (TIDELOCK, TIDELOCKD, Connection, Server, Session, begin,  # noqa: E402
                      free_port, make_folder, refusal, rule, run, same, wait_for)

begin(240)
PROGRESS_S = 2
os.chdir(make_folder())
address = os.environ["TIDELOCK_SERVERS"] = "127.0.0.1:%d" % free_port()
peer = "127.0.0.1:%d" % free_port()
Server("--id", "2", "--data", "data", "--client", address, "--peer", peer, "--cluster", "prod",
       "--members", "2=" + peer, "--admin", "off").wait_serving(address)
native, root = Connection(address), Connection("unix:" + os.path.abspath("data/admin.sock"))
for path, data in (("/a", None), ("/a/again", b"1"), ("/a/data", b"1"), ("/a/gone", b""),
                   ("/a/null", None), ("/a/same", b"\xff"), ("/z", bytes(600000)),
                   ("/zz", bytes(600000))):
    native.call("create", path, data)
prints("", "quota", "/a", "--nodes", "100")
prints("", "backup", "save", "before")


def read(name):
    with open(name, "rb") as file:
        return file.read()


def fails_with(text, *words):
    status, out, err = cli(*words)
    same((status != OK, out, text in err), (True, "", True), "%s: %s" % (words, err))


@rule
def save_show_and_verify_describe_the_backup_alike():
    head, status = answers("backup", "save", "same"), native.call("status")
    same([answers("backup", verb, "same") for verb in ("show", "verify")], [head, head])
    same(answers("backup", "verify", "-", data=read("same")), head)
    expected = {"cluster": "prod", "node": 2, "slot": status["applied"], "zxid": status["zxid"],
                "nodes": 9, "quotas": 1, "level": status["level"], "version": status["version"],
                "members": [{"id": 2, "kind": "voter", "peer": peer, "client": address}]}
    same({key: head[key] for key in expected}, expected)
    when = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(head["time_ms"] // 1000))
    prints(("cluster   prod, ID {founding}\n"
            "time      {when} (last change in the backup)\nzxid      {zxid}\n"
            "slot      {slot}\ndigest    {digest}\ntree      9 nodes, {bytes} bytes, 1 quotas\n"
            "written   by server 2, version {version}, level {level}\n"
            "server 2  voter   peer {peer}, client {address}\n")
           .format(when=when, peer=peer, address=address, **head), "backup", "show", "same")


@rule
def get_prints_one_nodes_data_exactly():
    prints("1", "backup", "get", "before", "/a/data")
    for path, value in (("/a/data", {"data": "1"}), ("/a/null", {"data": None}),
                        ("/a/same", {"data_base64": "/w=="})):
        same(answers("backup", "get", "before", path), {"path": path, **value})
    for path in ("/a/b", "/zzz", "/zz/z/z"):
        fails(NOT_FOUND, path, "backup", "get", "before", path)


@rule
def diff_lists_created_deleted_and_changed_nodes_within_a_path():
    for request in (("delete", "/a/again"), ("create", "/a/again", b"1"), ("set", "/a/data", b"2"),
                    ("delete", "/a/gone"), ("create", "/a/new", b""), ("set", "/a/null", b""),
                    ("set", "/a/same", b"\xff"), ("create", "/zz/last", b"")):
        native.call(*request)
    prints("", "backup", "save", "after")
    prints("~ /a/again\n~ /a/data\n- /a/gone\n+ /a/new\n~ /a/null\n+ /zz/last\n",
           "backup", "diff", "before", "after")
    prints("- /zz/last\n", "backup", "diff", "after", "before", "/zz")
    changes = json.loads(cli("-o", "json", "backup", "diff", "before", "after", "/a")[1])
    same(changes[1:4], [{"change": change, "path": "/a/" + name} for change, name in
                        (("changed", "data"), ("deleted", "gone"), ("created", "new"))])
    same(answers("backup", "diff", "before", "same"), [])


@rule
def every_reader_rejects_a_missing_or_truncated_file_and_an_invalid_path():
    with open("cut", "wb") as file:
        file.write(read("before")[:700000])
    for name, text in (("missing", "missing: cannot open it"), ("cut", "cut: ")):
        for words in (("verify", name), ("get", name, "/zz"), ("diff", name, "before"),
                      ("diff", "before", name)):
            fails_with(text, "backup", *words)
    fails_with("cannot open it", "backup", "show", "missing")
    fails_with("bad_path", "backup", "get", "before", "a")
    fails_with("bad_path", "backup", "diff", "before", "after", "/a/")


@rule
def save_needs_exactly_one_destination_that_it_can_write():
    for words in ((), ("file", "--dir", "d"), ("file", "--keep", "1h"),
                  ("--dir", "d", "--keep", "1"), ("--dir", "d", "--archive", "a"),
                  ("file", "--servers", "127.0.0.1:port")):
        same(cli("backup", "save", *words)[0], USAGE, "the exit status of %s" % (words,))
    fails_with("cannot create it", "backup", "save", "missing/file")
    fails_with("cannot open it", "backup", "save", "data")
    with open("busy.part", "wb") as other:
        fcntl.flock(other, fcntl.LOCK_EX)
        fails_with("in_use", "backup", "save", "busy")
        other.write(bytes(2000000))
    prints("", "backup", "save", "busy")
    piped = subprocess.run([TIDELOCK, "-o", "json", "backup", "save", "-"], capture_output=True,
                           check=True).stdout
    assert read("busy") == piped == read("after")
    same(os.stat("before").st_mode & 0o777, 0o600, "the mode of a backup")


@rule
def a_scheduled_backup_is_recorded():
    for _ in range(2):
        path = cli("backup", "save", "--dir", "scheduled")[1].strip()
        note = json.loads(native.call("get", "/tidelock/backup/last")["data"])
        same(("scheduled/" + note["file"], note["bytes"]), (path, len(read(path))))


def start_saving(directory):
    return subprocess.Popen([TIDELOCK, "backup", "save", "--dir", directory], text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE)


@rule
def a_scheduled_backup_is_skipped_only_if_the_other_machine_completes_its_own():
    for directory, completes in (("skipped", True), ("taken-over", False)):
        os.mkdir(directory)
        other = Session([address], 60000)
        other.write("create", "/tidelock/backup/taker", b"other", ephemeral=True)
        process = start_saving(directory)
        assert "waiting" in process.stderr.readline()
        if completes:
            other.write("set", "/tidelock/backup/last", b"{}")
        other.write("delete", "/tidelock/backup/taker")
        other.drop()
        err = process.communicate(timeout=30)[1]
        same((process.returncode, "skipped" in err, len(os.listdir(directory))),
             (OK, completes, 0 if completes else 1), err)


@rule
def an_interrupted_backup_releases_its_lock():
    os.mkdir("interrupted")
    while True:  # a backup can finish before the signal arrives
        process = start_saving("interrupted")
        while process.poll() is None and not os.path.exists("interrupted/saving.part"):
            time.sleep(0.001)
        process.terminate()
        process.communicate(timeout=30)
        if process.returncode == -signal.SIGTERM:
            break
    # The session would expire by itself only after 10 seconds.
    wait_for(lambda: refusal(native, "stat", "/tidelock/backup/taker") == "no_node",
             "the lock is released", 6)
    assert not os.path.exists("interrupted/saving.part")


def backup_finding():
    return re.search(r"(?m)^\s*(\w+) .*scheduled backup.*", cli("doctor")[1])[1]


@rule
def a_failed_upload_is_a_failed_backup():
    save = ("backup", "save", "--dir", "uploads", "--upload")
    path = cli(*save, 'cat >"copy-$TIDELOCK_BACKUP_NAME"; echo noise', "--every", "1h")[1].strip()
    same((read("copy-" + os.path.basename(path)), backup_finding()), (read(path), "ok"))
    for failures, command in enumerate(("exit 3", "false | cat", "kill -9 $$"), 1):
        fails_with("the upload command", *save, command)
        same((native.call("status")["backup_failures"], backup_finding()), (failures, "warn"))
    fails_with("did not finish", *save, "sleep 1000", "--every", "1s")
    fails_with("cannot create it", "backup", "save", "--dir", "missing/directory")
    same(native.call("status")["backup_failures"], 5)


@rule
def a_backup_that_stays_local_counts_only_after_the_uploads_are_turned_off():
    save = ("backup", "save", "--dir", "uploads", "--upload")
    same((cli(*save, "")[0], native.call("status")["backup_failures"]), (OK, 5))
    fails_with("was not uploaded", *save, "", "--every", "1h")
    same(cli(*save, "off")[0], OK)
    status = native.call("status")
    same((status["backup_failures"], status["backup_period_s"], backup_finding()), (0, 3600, "ok"))


@rule
def an_interruption_ends_the_upload():
    with subprocess.Popen([TIDELOCK, "backup", "save", "--dir", "uploads", "--upload",
                           "echo started; sleep 1000 | cat"], stderr=subprocess.PIPE) as process:
        same(process.stderr.readline(), b"started\n")
        process.terminate()
        same(process.stderr.read(), b"", "the output until every process has closed the pipe")
    same(process.returncode, -signal.SIGTERM)


@rule
def a_leftover_partial_file_is_replaced_and_root_saves_for_the_owner_of_the_jobs_directory():
    owner = 740 if os.geteuid() == 0 else os.geteuid()
    for directory in ("job", "home"):
        os.mkdir(directory)
        os.chown(directory, owner, -1)
    os.symlink("../victim", "job/saving.part")
    path = cli("backup", "save", "--dir", "job")[1].strip()
    for name in ("job/manual", "home/manual"):
        prints("", "backup", "save", name)
    same([os.stat(name).st_uid for name in (path, "job/manual", "home/manual")],
         [owner, owner, os.geteuid()])
    same((len(os.listdir("job")), os.path.exists("victim")), (2, False))


@rule
def retention_deletes_only_backups_of_the_same_cluster():
    twin = "127.0.0.1:%d" % free_port()
    server = Server("--id", "1", "--data", "twin", "--client", twin, "--cluster", "prod",
                    "--admin", "off")
    server.wait_serving(twin)
    foreign = read(cli("backup", "save", "--dir", "twins", "--servers", twin)[1].strip())
    server.end()
    now = time.time()
    files = {time.strftime("prod-%Y%m%dT%H%M%SZ.backup", time.gmtime(now + i)): foreign
             for i in range(-2, 30)}  # they occupy the name that the next backup would get
    files["prod-20200101T000000Z.backup"] = b"damaged"
    own = {"prod-20200102T000000Z.backup": read("before"),
           "prod-20990101T000000Z.backup": read("before"), "prod-20990101T000001Z.backup": b""}
    os.mkdir("shared")
    for name, content in {**files, **own}.items():
        with open("shared/" + name, "wb") as file:
            file.write(content)
    new = cli("backup", "save", "--dir", "shared", "--keep", "1h")[1].strip()
    same(set(os.listdir("shared")), {*files, os.path.basename(new), *sorted(own)[1:]})
    same([name for name in files if read("shared/" + name) != files[name]], [], "changed files")


@rule
def a_server_gives_its_snapshot_to_one_reader_at_a_time():
    with Connection(address) as first:
        slot = first.call("backup.read")["slot"]
        same([refusal(native, "backup.read"), refusal(first, "backup.read", slot=slot + 1),
              refusal(first, "backup.read", slot=slot)], ["busy", "stale", "ok"])
    prints("", "backup", "save", "released")
    same(refusal(native, "backup.read", slot=slot), "stale")


def replaying_cluster(alter=bytes):
    """Three servers that respond to `backup.read` as the real server does now."""
    head, chunks, cluster = root.call("backup.read"), {}, ScriptedCluster(3)

    def respond(options=None):
        if not options:
            return head
        if options["after"] not in chunks:
            chunk = root.call("backup.read", **options)
            chunks[options["after"]] = dict(chunk, cells=alter(chunk["cells"]))
        return chunks[options["after"]]
    cluster.respond("backup.read", respond)
    cluster.respond("member.list", lambda *_: {"number": 1, "members": []})
    prints("", "backup", "save", "expected", "--servers", cluster.addresses)
    return cluster


def sources(cluster):
    """The servers at which a backup was started since the last call."""
    nodes = [node for node, params in cluster.received("backup.read") if not params]
    cluster.requests.clear()
    return nodes


@rule
def save_prefers_the_most_current_follower_and_confirms_its_state():
    cluster = replaying_cluster()
    methods = [method for _, method, _ in cluster.requests]
    same(methods[:2], ["member.list", "backup.read"])
    same(sources(cluster), [2])
    cluster[1].status["applied"], cluster[3].status["applied"] = 60, 51
    prints("", "backup", "save", "file", "--any", "--servers", cluster.addresses)
    same((cluster.received("member.list"), sources(cluster)), ([], [3]))
    for server in cluster.servers.values():
        server.stop()
    fails(UNREACHABLE, "unreachable", "backup", "save", "file", "--servers", cluster.addresses)


@rule
def save_starts_again_at_the_next_server_at_most_five_times():
    cluster = replaying_cluster()
    save = ("backup", "save", "retried", "--servers", cluster.addresses)
    sources(cluster)
    cluster[3].stop()
    cluster.errors["backup.read"] = [None, None, "stale", "damaged"]
    status, _, err = cli(*save)
    same((status, err.count("restarting the backup"), sources(cluster)), (OK, 2, [2, 1, 2]), err)
    for errors, text, attempts in ((["stale"] * 9, "stale", 5), (["not_permitted"], "scripted", 1),
                                   (["unknown_method"], "does not support backups", 1)):
        cluster.errors["backup.read"] = errors
        fails_with(text, *save)
        same(len(sources(cluster)), attempts, "the attempts after " + text)
    assert read("retried") == read("expected") and not os.path.exists("retried.part")
    cluster.errors["backup.read"] = [None, None, "stale"]
    done = subprocess.run([TIDELOCK, "backup", "save", "-", *save[3:]], capture_output=True,
                          check=False)
    same((done.returncode != OK, sources(cluster)), (True, [2]), "a backup to a pipe")


@rule
def verify_finds_contents_that_contradict_the_totals_despite_valid_checksums():
    native.call("create", "/q1", b"")
    native.call("create", "/q1/inside", b"")
    prints("", "quota", "/q1", "--nodes", "100")
    for alter, text in (
            # The node moves out of the quota's subtree.
            (lambda cells: re.sub(rb"q1(.inside)", rb"q2\1", cells), "the quota on /q1"),
            # The header counts a node that is now an entry of another kind.
            (lambda cells: re.sub(rb"n(.{1,4}zz.last)", rb"o\1", cells), "match its header"),
            # The same for the data of a large node.
            (lambda cells: cells.replace(b"o/\0zz", b"p/\0zz"), "match its header"),
            # The same for a quota, so that only the number of quotas differs.
            (lambda cells: re.sub(rb"q/a", b"p/a", cells), "quotas: 1")):
        replaying_cluster(alter)
        fails_with(text, "backup", "verify", "expected")


@rule
def restore_rejects_invalid_flags_and_existing_data():
    def restore(*words):
        return subprocess.run([TIDELOCKD, "restore", *words], input=read("before"),
                              capture_output=True, check=False)
    base = ("--from", "before", "--data", "restored")
    for words, status, text in (
            (base[2:], 2, "usage"), (base[:2], 2, "--data DIR"), (base + ("--archive",), 2, "path"),
            *((base + ("--to-zxid", zxid), 2, "number") for zxid in ("0", "-1", "1x", "9" * 30)),
            *((base + ("--to-time", when), 2, "needs a time")
              for when in ("noon", "2026-01-31T14:05+1x", "1970-01-01 00:00Z", "2026-01-31 14:05")),
            (base + ("--to-zxid", "1", "--to-time", "2026-01-31 14:05Z"), 2, "usage"),
            (("--form", *base[1:]), 2, "--form is not a known flag"),
            (base + ("--id", "1", "--join", address), 2, "join"),
            (base + ("--cluster", "test"), 1, "belongs to the cluster 'prod'"),
            (base + ("--to-zxid", "1"), 1, "older backup"),
            (("--from", "data", *base[2:]), 1, "is a directory"),
            (("--from", "missing", *base[2:]), 1, "cannot open it"),
            (("--from", "cut", *base[2:]), 1, "cut: "),
            (("--from", "before", "--data", "scheduled"), 1, "is not empty")):
        done = restore(*words)
        same((done.returncode, text in done.stderr.decode()), (status, True), (words, done.stderr))
    os.makedirs("restored/lost+found/#12")
    same(restore(*base, "--to-zxid", "1").returncode, 1, "the exit status")
    same((os.listdir("restored"), os.listdir("restored/lost+found")), (["lost+found"], ["#12"]))
    head = answers("backup", "show", "before")
    done = restore("--from", "-", *base[2:], "--cluster", "prod", "--to-zxid", str(head["zxid"]))
    when = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(head["time_ms"] // 1000))
    assert f"prod as of {when} (nodes: 9, zxid: {head['zxid']})\nserver 1 " in (
        done.stdout.decode())


def restored(directory, *flags):
    done = subprocess.run([TIDELOCKD, "restore", "--from=before", "--data=" + directory, *flags],
                          capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr


@rule
def restore_takes_its_addresses_and_archive_from_the_configuration():
    with open("conf", "w", encoding="utf-8") as file:
        file.write("id = 3\narchive = %s/unused\n" % os.getcwd())
    status, said = restored("r1", "--config", "conf", "--peer", peer, "--client", address)
    same((status, "/unused: No such" in said, "--accept-loss" in said), (FAILED, True, True), said)
    status, said = restored("r1", "--config", "conf", "--peer", peer, "--client", address,
                            "--accept-loss")
    same((status, "server 3 is" in said, "join = %s\n" % address in said,
          "warning: users" in said,
          "may be issued again: cannot read the archive %s/unused" % os.getcwd() in said),
         (OK, True, True, False, True), said)
    status, said = restored("r2")
    same((status, said.endswith("join it\n"), "archive" in said),
         (OK, True, False), said)
    for target in ("--to-zxid=%d" % 2 ** 62, "--to-time=2099-01-01T00:00Z",
                   "--to-time=2099-01-01 00:00:00+01:00"):
        for flags, text in (((), "needs an archive"), (("--config", "conf"), "/unused: No such"),
                            (("--config", "conf", "--archive=other"), "other: No such")):
            status, said = restored("r3", target, *flags)
            same((status, text in said, "restored the" in said), (FAILED, True, False), said)
    for directory, flags, status, text in (("missing/r", (), FAILED, "cannot create it"),
                                           ("conf", (), FAILED, "cannot read it"),
                                           ("r3", ("--from=conf",), FAILED,
                                            "not a Tidelock backup"),
                                           ("r3", ("--join", address, "--peer", peer), USAGE,
                                            "remove the setting `join`, and set `id = 1`"),
                                           ("r3", ("--nonsense", "1"), USAGE, "nonsense")):
        got, said = restored(directory, *flags)
        same((got, text in said), (status, True), said)


@rule
def save_rejects_responses_that_make_no_sense():
    cluster = replaying_cluster()
    head = native.call("backup.read")
    native.call("backup.read", slot=head["slot"], after=b"\xff")  # releases the snapshot
    for first, chunk, flags, text in (
            (dict(head, slot=0), {}, ("nonsense",), "bad_message"),
            (dict(head, head=b""), {}, ("nonsense",), "bad_message"),
            (head, {"cells": b"", "more": True}, ("nonsense",), "bad_message"),
            (head, {"cells": b"\x09"}, ("nonsense",), "bad_message"),
            (head, {}, ("/dev/full",), "cannot write it"),
            (dict(head, head=b"x"), {}, ("nonsense", "-o", "json"), "cannot parse"),
            (dict(head, head=b"x"), {}, ("--dir", "nonsenses"), "cannot parse")):
        cluster.respond("backup.read", lambda *options, f=first, c=chunk: c if options else f)
        status, out, err = cli("backup", "save", *flags, "--servers", cluster.addresses)
        same((status != OK, text in out + err), (True, True), err)
    same(os.listdir("nonsenses"), [])


@rule
def a_scheduled_backup_needs_its_lock_and_retries_its_record_in_a_new_session():
    cluster = replaying_cluster()
    save = ("backup", "save", "--dir", "recorded", "--servers", cluster.addresses)
    for errors, status, text, sets in (
            ({"session.open": ["not_permitted"]}, NOT_PERMITTED, "not_permitted", 0),
            ({"stat": ["not_permitted"]}, NOT_PERMITTED, "scripted", 0),
            ({"create": ["no_node", "not_permitted"]}, NOT_PERMITTED, "scripted", 0),
            ({"create": ["node_exists"], "stat": [None, "not_permitted"]}, NOT_PERMITTED,
             "scripted", 0),
            ({"backup.read": ["not_permitted"]}, NOT_PERMITTED, "scripted", 1),  # the failure
            ({"create": ["no_node", "node_exists"]}, OK, "", 1), ({"set": ["damaged"]}, OK, "", 2),
            ({"set": ["damaged"] * 2}, OK, "failed with damaged", 2)):
        cluster.requests.clear()
        cluster.errors = errors
        got, _, err = cli(*save)
        records = [r[1] for r in cluster.received("set") if "/directories/" not in r[1][0]]
        same((got, text in err, bool(err), len(records)), (status, True, bool(text), sets), err)
        if "session.open" not in errors:
            same(len(cluster.received("session.close")), len(cluster.received("session.open")))
    note = json.loads(records[-1][1])
    head = answers("backup", "show", "recorded/" + note["file"])
    same((note["slot"], note["cluster_id"]), (head["slot"], head["founding"]))
    assert abs(note["time_ms"] / 1000 - time.time()) < 120


@rule
def retention_deletes_the_archive_up_to_the_oldest_backup_that_it_keeps():
    head = answers("backup", "show", "before")
    archive = ["%s-%020d-%020d.archive" % (head["founding"], 1, head["slot"] + i) for i in (0, 1)]
    old = ["prod-2020%02d%02dT000000Z.backup" % (1 + day // 28, 1 + day % 28) for day in range(70)]
    files = {"kept/" + name: read("before")[:1000] for name in old[:-5]}
    files.update({"kept/" + name: read("before") for name in old[-5:]})
    files.update({"kept/" + old[-1]: b"", "kept/" + old[0]: b""})
    files.update({"pruned/" + name: b"" for name in archive})
    for name, content in files.items():
        os.makedirs(os.path.dirname(name), exist_ok=True)
        with open(name, "wb") as file:
            file.write(content)
    new = cli("backup", "save", "--dir", "kept", "--keep", "3d", "--archive", "pruned")[1].strip()
    same(sorted(os.listdir("kept")), old[-3:] + [os.path.basename(new)])
    same(os.listdir("pruned"), archive[1:])
    os.mkdir("pruned/" + archive[0])
    for directory, text in (("pruned", "cannot remove it"), ("missing", "cannot read it")):
        fails_with(text, "backup", "save", "--dir", "kept", "--keep", "3d", "--archive", directory)


@rule
def diff_prints_a_long_list_completely():
    names = ["/many/%03d%s" % (i, "x" * 200) for i in range(400)]
    prints("", "backup", "save", "few")
    native.call("multi", [["create", name, b""] for name in ["/many"] + names])
    prints("", "backup", "save", "many")
    prints("".join("+ %s\n" % name for name in ["/many"] + names), "backup", "diff", "few", "many",
           "/many")


@rule
def save_retries_each_temporary_error_and_stays_with_the_server_that_it_chose():
    cluster = replaying_cluster()
    save = ("backup", "save", "retried", "--servers", cluster.addresses)
    for method, error in (("backup.read", "stopping"), ("backup.read", "busy"),
                          ("member.list", "damaged")):
        cluster.errors[method] = [error]
        status, _, err = cli(*save)
        same((status, read("retried") == read("expected")), (OK, True), err)
    cluster.errors["member.list"] = ["not_permitted"]
    sources(cluster)
    fails_with("scripted", *save)
    same(sources(cluster), [])
    cluster.errors["backup.read"] = ["stale"]
    done = subprocess.run([TIDELOCK, "backup", "save", "-", *save[3:]], capture_output=True,
                          check=False)
    same((done.returncode, done.stdout == read("expected")), (OK, True),
         "a retry before any output")
    cluster.errors["backup.read"] = [None, None, "stale"]
    with open("redirected", "ab") as file:
        file.write(b"earlier")
        file.flush()
        done = subprocess.run([TIDELOCK, "backup", "save", "-", *save[3:]], stdout=file,
                              stderr=subprocess.DEVNULL, check=False)
    same((done.returncode != OK, read("redirected")[:7]), (True, b"earlier"))


@rule
def save_prefers_a_lagging_follower_to_the_leader_in_any_order():
    cluster = replaying_cluster()
    for leader, applied, chosen in ((2, (40, 50, 40), 1), (3, (40, 41, 50), 2), (1, (50, 1, 2), 3)):
        cluster.set(leader=leader)
        for node, slot in enumerate(applied, 1):
            cluster[node].status["applied"] = slot
        sources(cluster)
        prints("", "backup", "save", "file", "--servers", cluster.addresses)
        same(sources(cluster), [chosen])


@rule
def save_reads_at_most_32_mb_a_second():
    cluster, times = replaying_cluster(), []
    cluster.on_request = lambda method, _: times.append(time.monotonic())
    prints("", "backup", "save", "file", "--servers", cluster.addresses)
    assert times[-1] - times[1] >= 0.017, "the first 600 kB took %s s" % (times[-1] - times[1])


@rule
def a_backup_that_the_shell_redirects_to_a_file_is_private():
    with open("redirected", "wb") as file:
        os.fchmod(file.fileno(), 0o644)
        subprocess.run([TIDELOCK, "backup", "save", "-", "--servers", address], stdout=file,
                       stderr=subprocess.DEVNULL, check=True)
    same(os.stat("redirected").st_mode & 0o777, 0o600)


@rule
def save_writes_nothing_to_a_terminal():
    controller, terminal = os.openpty()
    done = subprocess.run([TIDELOCK, "backup", "save", "-"], stdout=terminal, text=True,
                          stderr=subprocess.PIPE, check=False, timeout=20)
    os.close(controller)
    os.close(terminal)
    same((done.returncode, "to a terminal" in done.stderr), (USAGE, True), done.stderr)


@rule
def restore_reports_its_progress_on_slow_input():
    backup = read("before")
    with subprocess.Popen([TIDELOCKD, "restore", "--from=-", "--data=slow"], stdin=subprocess.PIPE,
                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as process:
        process.stdin.write(backup[:200000])
        process.stdin.flush()
        time.sleep(PROGRESS_S + 0.1)
        error = process.communicate(backup[200000:], timeout=30)[1].decode()
    same((process.returncode, "MB" in error), (OK, True), error)


@rule
def without_keep_no_backup_is_deleted_and_keep_takes_at_most_eight_rules():
    os.mkdir("all")
    os.link("before", "all/prod-20200102T000000Z.backup")
    same(cli("backup", "save", "--dir", "all")[0], OK)
    fails(USAGE, "--keep must list", "backup", "save", "--dir", "all", "--keep", "1h," * 8 + "1h")
    same(len(os.listdir("all")), 2)
    same(cli("backup", "save", "--dir", "all", "--keep", "1h," * 7 + "1h")[0], OK)


run()
