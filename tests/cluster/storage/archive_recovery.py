"""archive_recovery.py -- an archive stays complete across crashes, pruning and shutdowns.

Method: each rule has its own server, backup and archive. Every write creates one node, so the
children of /n in a restored directory show which writes the archive contained.
"""
import glob
import json
import os
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import zk_client  # noqa: E402
from tidelock import (SECURITY, TIDELOCK, TIDELOCKD, Cluster, Connection, Server,  # noqa: E402
                      begin, free_port, make_folder, rule, run, same, wait_for)

begin(240)


class Site:
    """The files of one rule, and a single server that uses them."""

    def __init__(self):
        self.folder, self.address = make_folder(), "127.0.0.1:%d" % free_port()
        self.archive, self.backups = self.folder + "/archive", self.folder + "/backups"
        self.server, self.source = None, ("--archive", self.archive)

    def start(self, data="data", *flags):
        self.server = Server("--id", "1", "--data", f"{self.folder}/{data}", "--admin", "off",
                             "--client", self.address, *flags)
        self.server.wait_serving(self.address)

    def create(self, *names):
        """Starts the server if it is down. Returns the zxid of the last write."""
        if self.server is None:
            self.start("data", "--archive", self.archive)
        with Connection(self.address) as c:
            for name in names:
                c.call("create", "/n/" + name, b"", parents=True)
            return c.call("status")["zxid"]

    def stop(self, signo=signal.SIGTERM):
        same(self.server.end(signo), -signo if signo == signal.SIGKILL else 0, "the exit status")
        self.server = None

    def save(self, *flags):
        subprocess.run([TIDELOCK, "backup", "save", "--dir", self.backups, "--servers",
                        self.address, *flags], check=True, capture_output=True)

    def files(self):
        return sorted(glob.glob(self.archive + "/*.archive"))

    def archived(self, name):
        """Creates a node and stops. Returns the zxid and the new files, which may be two."""
        before, zxid = self.files(), self.create(name)
        self.stop()
        return zxid, [path for path in self.files() if path not in before]

    def restore(self, *flags):
        """Returns the restored names, or the error message."""
        data = "restored-%d" % len(os.listdir(self.folder))
        done = subprocess.run([TIDELOCKD, "restore", "--from", max(glob.glob(self.backups + "/*")),
                               *self.source, "--client", self.address,
                               "--data", f"{self.folder}/{data}", *flags],
                              capture_output=True, text=True, check=False)
        if done.returncode != 0:
            return done.stderr
        self.start(data)
        with Connection(self.address) as c:
            names = "".join(c.call("children", "/n")["children"])
        self.stop()
        return names


@rule
def crashes_before_and_after_the_first_file_leave_no_gap():
    site = Site()
    site.create("a")
    site.save()
    for name, signo in zip("bcde", (signal.SIGKILL, signal.SIGTERM) * 2):
        site.create(name)
        site.stop(signo)
    same(site.restore(), "abcde", "the restored nodes")


@rule
def a_crash_after_pruning_has_emptied_the_archive_leaves_no_gap():
    site = Site()
    site.create("a")
    site.stop()
    site.create("b")
    site.save("--keep", "1h", "--archive", site.archive)
    same(site.files(), [], "the archive after pruning")
    site.create("c")
    site.stop(signal.SIGKILL)
    site.create("d")
    site.stop()
    same(site.restore(), "abcd", "the restored nodes")


@rule
def pruning_keeps_the_file_that_spans_the_backup():
    site = Site()
    site.create("a")
    site.save()
    backup, = glob.glob(site.backups + "/*")
    os.rename(backup, backup.replace(time.strftime("%Y", time.gmtime()), "2020"))
    site.create("b")
    site.stop()
    spanning = site.files()[-1]
    site.create("c")
    site.save("--keep", "2w", "--archive", site.archive)
    site.stop()
    assert spanning in site.files()
    os.unlink(max(glob.glob(site.backups + "/*")))
    same(site.restore(), "abc", "the nodes restored from the older backup")


@rule
def pruning_spares_what_a_backup_of_any_name_may_need():
    site = Site()
    site.create("a")
    site.save()
    manual = site.backups + "/zz-manual"
    os.rename(glob.glob(site.backups + "/*")[0], manual)
    site.create("b")
    site.stop()
    files = site.files()[-1:]
    site.create("c")
    site.save("--keep", "1h", "--archive", site.archive)
    assert set(files) <= set(site.files())
    with open(manual, "r+b") as file:  # as a later release might write it
        file.write(b"tidelock backup 9")
    site.save("--keep", "1h", "--archive", site.archive)
    assert set(files) <= set(site.files())
    os.unlink(manual)
    site.save("--keep", "1h", "--archive", site.archive)
    assert not set(files) & set(site.files())
    site.stop()


@rule
def pruning_spares_what_the_backups_of_another_host_need():
    site = Site()
    site.create("a")
    site.save()
    first = site.backups
    files = site.archived("b")[1][-1:]
    site.create("c")
    site.backups = site.folder + "/other"
    site.save("--keep", "1h", "--archive", site.archive)
    assert set(files) <= set(site.files())
    site.backups = first
    os.unlink(*glob.glob(first + "/*"))
    site.save("--keep", "1h", "--archive", site.archive)
    assert not set(files) & set(site.files())
    site.stop()


@rule
def a_restore_applies_the_configured_archive_as_far_as_the_operator_accepts():
    site = Site()
    site.create("a")
    site.save()
    _, (_, middle), _ = (site.archived(name) for name in "bcd")
    config = site.folder + "/tidelockd.conf"
    with open(config, "w", encoding="utf-8") as file:
        file.write("archive = %s\n" % site.archive)
    site.source = ("--config", config)
    same(site.restore(), "abcd", "the restored nodes")
    for path in middle:
        os.unlink(path)
    assert "pass --accept-loss" in site.restore()
    same(site.restore("--accept-loss"), "ab", "the nodes before the gap")


@rule
def a_kill_while_the_archive_is_trimmed_leaves_no_gap_and_a_restart_finishes_it():
    site = Site()
    os.mkdir(site.archive)
    old = ["%s/%016x-%020d-%020d.archive" % (site.archive, 1, slot, slot) for slot in range(3000)]
    for path in old:
        with open(path, "wb") as file:
            file.write(os.urandom(4096))
    flags = ("--archive", site.archive, "--archive-bytes-max", str(1 << 20))
    site.server = Server("--id", "1", "--data", site.folder + "/data", "--admin", "off",
                         "--client", site.address, *flags)
    while os.path.exists(old[0]) and site.server.process.poll() is None:
        pass
    site.stop(signal.SIGKILL)
    same(site.files(), old[-len(site.files()):], "the files after the kill")
    site.start("data", *flags)
    wait_for(lambda: 0 < len(site.files()) <= 256, "the archive is within its limit")
    site.stop()


@rule
def the_listing_shows_what_is_restorable_and_each_gap():
    def listing():
        done = subprocess.run([TIDELOCK, "-o", "json", "backup", "list", site.backups,
                               "--archive", site.archive], capture_output=True, check=False)
        found = json.loads(done.stdout)
        return done.returncode, len(found["backups"]), [row["state"] for row in found["archive"]]

    site = Site()
    site.create("a")
    site.save()
    first, middle, _ = (site.archived(name)[1] for name in "bcd")
    same(listing(), (0, 1, ["restorable"]))
    site.create("e")
    site.save()
    site.stop()
    for path in middle:
        os.truncate(path, 30)
    same(listing(), (1, 2, ["restorable", "gap", "no backup", "restorable"]))
    for path in first + middle:
        os.unlink(path)
    same(listing(), (0, 2, ["gap", "no backup", "restorable"]))
    newest = max(glob.glob(site.backups + "/*"))
    os.truncate(newest, os.path.getsize(newest) - 20)
    same(listing(), (1, 1, ["gap", "no backup"]))


@rule
def a_restore_stops_at_a_missing_file_unless_its_target_is_earlier():
    site = Site()
    site.create("a")
    site.save()
    (zxid, files), (_, (middle, *_)), _ = (site.archived(name) for name in "bcd")
    first = files[-1]
    os.rename(middle, middle + ".123.part")  # as a crash during the write leaves it
    slots = [int(slot) for slot in middle.removesuffix(".archive").split("-")[-2:]]
    assert "log entries %d to %d are missing" % tuple(slots) in site.restore()
    same(site.restore("--to-zxid", str(zxid)), "ab", "the nodes before the gap")
    os.truncate(first, os.path.getsize(first) - 1)
    assert os.path.basename(first) in site.restore()


@rule
def a_restore_to_a_time_omits_later_writes():
    site = Site()
    site.create("a")
    site.save()
    site.create("b")
    second = int(time.time()) + 1
    time.sleep(second + 0.01 - time.time())
    site.create("c")
    site.stop()
    target = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second))
    same(site.restore("--to-time", target), "ab", "the restored nodes")
    config = site.folder + "/tidelockd.conf"
    with open(config, "w", encoding="utf-8") as file:
        file.write("archive = %s\n" % site.archive)
    site.source = ("--config", config)
    same(site.restore("--to-time", target), "ab", "the nodes from the configured archive")


@rule
def a_restore_that_cannot_reach_its_target_fails():
    site = Site()
    site.create("a")
    site.save()
    site.create("b")
    site.stop()
    later = ("--to-time", "2090-01-01T00:00:00Z")
    assert "the archive ends at zxid" in site.restore(*later)
    site.source = ("--archive=" + site.archive,)
    same(site.restore(), "ab", "the nodes up to the end of the archive")
    site.source = ()
    assert "needs an archive" in site.restore(*later)
    for directory, text in ((site.backups, "no files from"), (site.folder + "/no", "cannot read")):
        site.source = ("--archive", directory)
        assert text in site.restore(*later) and text in site.restore()


@rule
def a_restored_cluster_does_not_report_the_backups_of_the_original():
    def backup_time_ms():
        with Connection(site.address) as c:
            return c.call("status")["backup_time_ms"]

    site = Site()
    site.create("a")
    site.save()
    assert backup_time_ms() > 0
    site.stop()
    same(site.restore(), "a", "the restored nodes")
    site.start(os.path.basename(glob.glob(site.folder + "/restored-*")[0]))
    with Connection(site.address) as c:
        c.call("stat", "/tidelock/backup/last")
    same(backup_time_ms(), 0, "the time of the latest backup")
    site.save()
    assert backup_time_ms() > 0
    site.stop()


@rule
def a_subtree_restore_chooses_the_newest_earlier_backup_also_after_a_full_restore():
    site, twin = Site(), Site()
    twin.backups = site.backups
    site.create("a")
    site.save()
    site.stop()
    same(site.restore(), "a", "the restored nodes")
    restored = os.path.basename(glob.glob(site.folder + "/restored-*")[0])
    site.start(restored, "--archive", site.archive)
    site.save()
    twin.create("x")
    twin.save()
    twin.stop()
    zxid = site.create("b")
    with Connection(site.address) as c:
        c.call("delete_tree", "/n")
    site.save()
    site.stop()
    site.start(restored)
    subprocess.run([TIDELOCK, "backup", "restore", site.backups, "/n", *site.source, "--to-zxid",
                    str(zxid), "--yes", "--servers", site.address], check=True, capture_output=True)
    with Connection(site.address) as c:
        same(c.call("children", "/n")["children"], ["a", "b"])
    site.stop()


@rule
def a_subtree_restore_raises_the_later_counter_of_every_kind_of_node():
    create_container = 19
    site, zookeeper = Site(), "127.0.0.1:%d" % free_port()
    site.start("data", *site.source, "--zookeeper", zookeeper)
    site.create("first")
    kinds = {"plain": {}, "ttl": {"ttl_ms": 3600000}, "box": {"container": True}, "zk": None}
    raises = {"child": lambda path: [["create", path + "/child", b""]],
              "sequence": lambda path: [["sequence", path, 1]],
              "restore": lambda path: [["restore", path, {"sequence": 1, "ctime": 5}]]}
    paths = {f"/n/{kind}-{way}": (kind, way) for kind in kinds for way in raises}
    with Connection(site.address) as c:
        zk = zk_client.Client([zookeeper], tls=SECURITY.context if SECURITY.enabled else None)
        for path, (kind, _) in paths.items():
            if kind == "zk":
                same(zk.do(create_container, zk_client.create(path, b"", 4))[0], 0)
            else:
                c.call("create", path, b"data", **kinds[kind])
        zk.drop()
        site.save()
        zxid = site.create("last")
        for path, (_, way) in paths.items():
            c.call("multi", raises[way](path))
        c.call("delete_tree", "/n")
    site.stop()
    site.start()
    subprocess.run([TIDELOCK, "backup", "restore", site.backups, "/n", *site.source, "--to-zxid",
                    str(zxid), "--yes", "--servers", site.address], check=True, capture_output=True)
    with Connection(site.address) as c:
        for path in paths:
            same(c.call("create", path + "/", b"", sequential=True)["path"], path + "/0000000001")
    site.stop()


@rule
def a_restore_reports_a_suspension_only_if_there_are_keys():
    site = Site()
    site.create("a")
    for expected in (False, True):
        site.save()
        backup = max(glob.glob(site.backups + "/*"))
        output = subprocess.run([TIDELOCKD, "restore", "--from", backup,
                                 "--data", f"{site.folder}/{expected}"],
                                capture_output=True, text=True, check=True).stdout
        same("access keys are suspended" in output, expected, output)
        with Connection(site.address) as c:
            c.call("user.add", "leaver")
    site.stop()


@rule
def a_stopping_server_archives_more_than_one_file():
    site = Site()
    site.start("data")
    site.create("a")
    site.save()
    with Connection(site.address) as c:
        for _ in range(20):
            c.call("set", "/n", bytes(1000000))
    site.create("b")
    site.stop()
    with open(site.archive, "w", encoding="ascii"):  # nothing can be written until the stop
        site.create("c")
    wait_for(lambda: "the archive cannot be written" in site.server.text(), "the warning")
    os.unlink(site.archive)
    site.stop()
    same(site.restore(), "abc", "the restored nodes")


@rule
def an_unwritable_archive_is_logged_at_startup_and_at_shutdown():
    site = Site()
    site.archive = "/proc"
    site.create()
    server = site.server
    wait_for(lambda: "the archive cannot be written" in server.text(), "the warning")
    site.stop()
    assert "before its newest writes were archived" in server.text(), server.text()


@rule
def a_starting_server_fills_a_gap_from_its_log():
    site = Site()
    site.create("a")
    site.save()
    for name in "bcd":
        site.create(name)
        site.stop()
    os.unlink(site.files()[1])
    site.create()
    wait_for(lambda: "the archive has a gap" in site.server.text(), "the warning")
    site.stop()
    same(site.restore(), "abcd", "the restored nodes")


@rule
def a_server_that_stops_later_adds_its_writes_to_a_shared_archive():
    site = Site()
    cluster = Cluster(3, "--archive", site.archive)
    leader, first = cluster.leader(), cluster.follower()
    site.address, address = cluster.nodes[leader], site.address
    with cluster.connect(leader) as c:
        c.call("create", "/n/a", b"", parents=True)
        site.save()
        c.call("create", "/n/b", b"")
        cluster.wait_equal()
        os.kill(cluster.pid(first), signal.SIGTERM)
        wait_for(site.files, "the first server writes its file")
        c.call("create", "/n/c", b"")
    cluster.dev("stop")
    site.address = address
    same(site.restore(), "abc", "the restored nodes")


run()
