"""offsite_copy.py -- `doctor` reports an incomplete off-site copy, and no restore takes a drill's.

Method: a deployed host and a forced copy of it upload to one directory. The rules are consecutive
steps.
"""
import os
import re
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import machines  # noqa: E402
from packaged_machines import Machine, Site  # noqa: E402
from tidelock import BIN, begin, rule, run, same, wait_for  # noqa: E402
from typed_manual import fails  # noqa: E402

WHY = machines.missing()
if WHY:
    print("1..0 # SKIP " + WHY)
    sys.exit(0)
machines.enter()
begin(300)

NOT_FOUND, CONFLICT = 4, 5
FILE = "/archive/site/$TIDELOCK_BACKUP_NAME"
WORKING = "cat >" + FILE
SETTINGS = "upload = sh /archive/upload\ndownload = cat %s\nlist = ls /archive/site" % FILE
INSTALL = "tidelock deploy install /backup/prod/10.0.0.1.bundle"
DIRECTORY, MARK = "/var/lib/tidelock-backup", "/var/lib/tidelock-archive/.uploaded"

site = Site()
host, facts = Machine(site, 1).install(BIN), {}


def set_upload(script):
    machines.write(site.folder + "/archive/next", script)
    os.rename(site.folder + "/archive/next", site.folder + "/archive/upload")


def start():
    host.do("systemctl start tidelockd")
    wait_for(lambda: host.run("tidelock get /")[0] == 0, "the server is back")


def archive_write(path):
    """A server writes its archive when it stops."""
    host.do("tidelock create %s; systemctl stop tidelockd" % path)
    start()


def back_up(machine):
    time.sleep(1)  # backups are named by the second
    machine.do("systemctl start tidelock-backup")


def wait_reported(is_reported):
    def agrees():
        output = host.run("tidelock doctor")[1]
        return "latest scheduled backup" in output and is_reported == ("being uploaded" in output)
    wait_for(agrees, "doctor %s the uploads" % ("reports" if is_reported else "accepts"), 120)


def stop_uploads(machine):
    machine.do("flock %s/upload-lock.part systemctl stop tidelock-upload" % DIRECTORY)


def wait_uploaded():
    wait_for(lambda: host.run("cd /var/lib/tidelock-archive\n"
                              "for f in *.archive; do cmp $f /archive/site/$f; done")[0] == 0,
             "the archive is uploaded", 120)


def lose_host():
    global host
    stop_uploads(host)
    host.destroy()
    host = Machine(site, 1).install(BIN)


def restore(flags=""):
    return "tidelock deploy restore /backup/prod --accept-loss %s; %s" % (flags, INSTALL)


def refused_choices():
    """The flags for the earlier cluster and for the rebuilt one."""
    status, output = host.run(restore())
    same(status, CONFLICT, output)
    host.do("test ! -e /var/lib/tidelock/identity")
    return re.findall(r"\): `(--from \S+)`", output)


@rule
def doctor_reports_failing_archive_uploads_until_they_work():
    set_upload(WORKING)
    host.do("mkdir -m 777 /archive/site; cd /backup; tidelock deploy new prod 10.0.0.1\n"
            "echo '%s' >>prod/cluster.conf; tidelock deploy update prod; %s" % (SETTINGS, INSTALL))
    wait_reported(False)
    set_upload("exit 1")
    host.do("systemctl restart tidelock-upload")  # it pauses after it has found no backup
    archive_write("/first")
    wait_reported(True)
    set_upload(WORKING)
    host.do("systemctl restart tidelock-upload")  # instead of waiting for its next attempt
    wait_reported(False)
    wait_uploaded()


@rule
def a_truncated_file_does_not_count_as_uploaded():
    set_upload("head -c 9 >%s; exit 1" % FILE)
    archive_write("/second")
    wait_for(lambda: "could not be replaced" in host.log("tidelock-upload"), "it is repeated")
    host.do("flock %s/upload-lock.part test ! -e %s" % (DIRECTORY, MARK))
    wait_reported(True)
    set_upload(WORKING)
    host.do("systemctl restart tidelock-upload")
    wait_reported(False)
    wait_uploaded()


@rule
def doctor_reports_an_upload_service_that_has_not_run_for_minutes():
    host.do("systemctl stop tidelock-upload; touch -d -6min " + MARK)
    wait_reported(True)
    host.do("systemctl start tidelock-upload")
    wait_reported(False)


@rule
def an_idle_upload_service_renews_its_mark():
    host.do("systemctl stop tidelockd")
    wait_uploaded()
    host.do("flock %s/upload-lock.part touch -d -6min %s" % (DIRECTORY, MARK))
    wait_for(lambda: host.do("find %s -mmin -5" % MARK), "the mark is renewed")


@rule
def a_subtree_is_not_restored_from_a_drill():
    drill = Machine(site, 2).install(BIN)
    host.do("systemctl stop tidelockd; cd /backup; cp -r prod drill\n"
            "tidelock deploy restore drill 10.0.0.2 --force --accept-loss")
    wait_uploaded()
    drill.do("tidelock deploy install /backup/drill/10.0.0.2.bundle; tidelock create /drill")
    back_up(drill)
    stop_uploads(drill)
    drill.destroy()
    start()
    host.do("tidelock create /kept")
    before = host.do("date -u +%FT%T.%3NZ; sleep 0.01; tidelock delete /kept").split()[0]
    archive_write("/last")
    host.do("tidelock backup restore %s /kept --to-time %s --yes" % (DIRECTORY, before))
    host.do("tidelock get /kept")


@rule
def a_restore_names_both_histories_instead_of_choosing_the_drills():
    wait_uploaded()
    lose_host()
    earlier, rebuilt = refused_choices()
    same(refused_choices(), [earlier, rebuilt], "the choices of a repeated request")
    host.do("tidelock backup get %s /drill" % rebuilt.split()[1])
    host.do(restore(earlier))
    host.do("tidelock get /last")
    fails(host, "tidelock get /drill", NOT_FOUND, "no_node")


@rule
def the_directorys_own_rebuild_is_chosen():
    host.do("tidelock create /rebuilt")
    back_up(host)
    lose_host()
    host.do(restore())
    host.do("tidelock get /rebuilt")


@rule
def a_copy_that_was_restored_by_hand_is_not_chosen():
    socket = "--servers unix:/root/work/copy/admin.sock "
    host.do("systemctl stop tidelockd\n"
            "tidelockd restore --data copy --skip-ids 0 --force-new-cluster "
            "--from $(ls %s/*.backup | tail -1)\n"
            "tidelockd --id 1 --cluster prod --data $PWD/copy --client unix:$PWD/copy.sock "
            "--tls /etc/tidelock/server.pem --admin off >copy.log 2>&1 &" % DIRECTORY)
    wait_for(lambda: host.run("tidelock get / " + socket)[0] == 0, "the copy serves")
    time.sleep(1)  # backups are named by the second
    host.do("umask 022; tidelock backup save --dir saved --upload 'sh /archive/upload' " + socket)
    lose_host()
    same(len(refused_choices()), 2, "the choices")


def show_logs():
    for unit in ("tidelockd", "tidelock-backup", "tidelock-upload"):
        for line in host.log(unit).splitlines()[-8:]:
            print("# " + line)


try:
    run(show_logs)
finally:
    site.close()
