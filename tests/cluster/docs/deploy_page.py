"""deploy_page.py -- `tidelock deploy` sets up, changes and rebuilds a cluster as the manual says.

Method: the page's commands are typed as printed, on machines that have nothing of Tidelock
(tests/lib/packaged_machines.py). The first host has a disk at /var/lib/tidelock. The rules are
consecutive steps. operations_manual.py has the procedures that run under load.
"""
import json
import os
import re
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
import machines  # noqa: E402
from packaged_machines import Machine, Site  # noqa: E402
from tidelock import BIN, begin, rule, run, same, wait_for  # noqa: E402
from typed_manual import Operator, blocks, by_hand, fails, fails_at_timeout  # noqa: E402

ROOT = os.path.join(HERE, "../../..")
WHY = machines.missing()
if WHY:
    print("1..0 # SKIP " + WHY)
    sys.exit(0)
machines.enter()
begin(900)

CONFLICT, UNREACHABLE, USAGE = 5, 3, 2
FILES = "find /etc/tidelock /etc/systemd/system/tidelock* -type f -printf '%p %i %T@\\n' | sort"
RCLONE = """#!/bin/sh -e
test -r "$2"; name=/archive/offsite/${4#*/}
case $3:$name in rcat:*.backup.age) %s ;; esac
case $3 in cat) exec cat "$name" ;; lsf) exec ls /archive/offsite ;; esac
part=$(mktemp -p /archive/offsite .XXXXXX); cat >"$part"; chmod 644 "$part"; mv -f "$part" "$name"
"""


def put_rclone(host, before_backup=":"):
    """As in an object store, no other host sees a part of an upload."""
    machines.write(host.root + "/usr/bin/rclone.new", RCLONE % before_backup, 0o755)
    os.rename(host.root + "/usr/bin/rclone.new", host.root + "/usr/bin/rclone")


def new_host(number):
    host = Machine(site, number)
    put_rclone(host)
    return host


site = Site()
own = Machine(site, 50)
hosts = {number: new_host(number) for number in (1, 2, 3)}
operator, facts = Operator(own, hosts), {}
type_line, check_doctor = operator.type_line, operator.check_doctor
subprocess.run([sys.executable, "-B", ROOT + "/cli/packaging/release/pack.py", "--tarball",
                os.path.dirname(BIN), own.root + "/root/work"], check=True,
               stdout=subprocess.DEVNULL)

STEPS = blocks("deploy.md", "Set up three hosts")[0].splitlines()
UNPACK, PREPARE, APPLY, DOCTOR = STEPS
COPY, INSTALL, UPDATE = map(list, zip(*map(by_hand, (1, 2, 3))))
UPDATE.insert(0, blocks("deploy.md", "Install one bundle")[0].splitlines()[0])
RESTORE = blocks("disaster-recovery.md", "All servers are lost")[0].splitlines()
ADMIT = blocks("disaster-recovery.md", "Access keys")[0]
TIDELOCK = PREPARE.split()[0]
INSTALLER = INSTALL[0].split()[2]
ADMIN = "export TIDELOCK_ACCESS=prod/admin.access\n"
DIRECTORY = "/var/lib/tidelock-backup"
STOP_UPLOADS = "flock %s/upload-lock.part systemctl stop tidelock-upload" % DIRECTORY  # cuts none


def doctor_reports(words):
    wait_for(lambda: words in own.run(DOCTOR)[1], "doctor reports: " + words)


def server_process(host):
    return host.do("cat /var/lib/tidelock/lock")


def wait_for_voters(count):
    wait_for(lambda: own.run(ADMIN + "tidelock member list")[1].count("voter") == count,
             "all servers vote", 60)


@rule
def the_page_has_at_most_four_simple_commands():
    assert len(STEPS) <= 4 and not re.search(r"[;&|]", "".join(STEPS)), STEPS
    same(DOCTOR, STEPS[-1], "the last command")


@rule
def one_command_writes_the_bundles_and_prints_the_prometheus_settings():
    type_line(UNPACK)
    own.do("rm -r tidelock-*/share/doc tidelock-*/share/man")  # their copies cost most of the time
    own.do("ln -s $PWD/%s /usr/local/bin" % TIDELOCK)
    printed = type_line(PREPARE)
    assert '["10.0.0.1:7402", "10.0.0.2:7402", "10.0.0.3:7402"]' in printed, printed
    for line in COPY:
        type_line(line)


@rule
def a_wrong_bundle_installs_nothing():
    host = hosts[3]
    own.do("scp prod/10.0.0.1.bundle prod/admin.access root@10.0.0.3:")
    fails(host, INSTALLER + " 10.0.0.1.bundle", USAGE, "is for 10.0.0.1")
    for change, words in (("cat admin.access", "not a complete bundle"),
                          ("head -c 1000 10.0.0.3.bundle", "not a valid bundle"),
                          ("sed '/^administrator/s/.$//' 10.0.0.3.bundle", "is damaged"),
                          ("sed '1a zome = a' 10.0.0.3.bundle", "zome")):
        fails(host, change + " >wrong; tidelock deploy install wrong", USAGE, words)
    fails(host, "setpriv --reuid 7401 tidelock deploy install wrong", 6, "run it as root")
    same(host.do(FILES), "", "the installed files")


@rule
def files_of_an_earlier_server_are_not_overwritten_or_used():
    for path in ("/etc/tidelock/server.pem", "/var/lib/tidelock/identity"):
        hosts[3].do("echo earlier >" + path)
        fails(hosts[3], "tidelock deploy install 10.0.0.3.bundle", CONFLICT, "nothing was changed")
        same(hosts[3].do("cat %s; rm %s" % (path, path)), "earlier\n", path)
        same(hosts[3].do(FILES), "", "the installed files")


@rule
def the_first_host_is_closed_while_it_waits_for_the_others():
    hosts[1].do("mkdir /var/lib/tidelock; mount -t tmpfs -o mode=755 disk /var/lib/tidelock\n"
                "mkdir -m 700 /var/lib/tidelock/lost+found")
    printed = type_line(INSTALL[0])
    assert "10.0.0.2" in printed and "10.0.0.3" in printed, printed
    fails_at_timeout(own, DOCTOR, 1, "install the remaining bundles")
    fails_at_timeout(own, TIDELOCK + " get / --any --servers 10.0.0.1 --timeout 2s", 1,
                     "tls_required")
    same(hosts[1].do("stat -c '%U %a' /etc/tidelock/server.pem /var/lib/tidelock"),
         "tidelock 600\ntidelock 700\n", "owners and modes")


@rule
def an_interrupted_installation_is_completed_by_repeating_it():
    """The state is that of a crash before the last rename."""
    hosts[2].do("umask 077; " + INSTALLER + " 10.0.0.2.bundle --no-start\n"
                "cd /etc/tidelock; mv tidelockd.conf tidelockd.conf.new\n"
                "systemctl start tidelockd; ! systemctl is-active tidelockd")
    assert "10.0.0.3" in type_line(INSTALL[1])
    same(hosts[2].do("ls /etc/tidelock").split(),
         ["backup.conf", "deploy.env", "revision", "server.pem", "tidelockd.conf"], "the files")


@rule
def the_last_host_completes_the_cluster_without_a_restart():
    before = [server_process(hosts[number]) for number in (1, 2)]
    assert "the cluster is ready" in type_line(INSTALL[2])
    doctor_reports("server 1 has its data on a disk that is not mounted when its host boots")
    hosts[1].do("echo 'disk /var/lib/tidelock/ tmpfs defaults' >>/etc/fstab")
    check_doctor(DOCTOR)
    same([server_process(hosts[number]) for number in (1, 2)], before, "the servers' processes")
    hosts[3].do("tidelock backup verify /var/lib/tidelock-backup/*.backup")
    for host in hosts.values():
        host.do("systemctl is-enabled tidelockd tidelock-backup.timer")
    fails(own, "TIDELOCK_TLS=prod/ca.pem %s get / --servers 10.0.0.2" % TIDELOCK, 6,
          "authentication required")


def stop_servers(*numbers):
    for number in numbers:
        hosts[number].do("systemctl stop tidelockd")


@rule
def a_first_host_without_a_backup_prints_the_command_for_each_other_host():
    stop_servers(1, 2, 3)
    own.do("cp -r prod rollback; tidelock deploy restore rollback --to-time '2020-01-31 14:05Z'")
    fails(*operator.remote(UPDATE[1].replace("prod/", "rollback/")), 4,
          "`tidelock deploy restore prod 10.0.0.3 10.0.0.1 10.0.0.2 "
          "--to-time '2020-01-31 14:05Z'`")
    for host in hosts.values():
        host.do("systemctl start tidelockd")
    check_doctor(DOCTOR)


@rule
def the_administrator_creates_users():
    own.do(ADMIN + blocks("security.md", "Create users")[0])
    own.do(ADMIN + "tidelock create /apps/web/colour blue --parents --access web.access")


@rule
def repeating_every_command_changes_nothing():
    def state():
        return [own.do("cksum prod/*")] + [h.do(FILES) + server_process(h) for h in hosts.values()]
    before = state()
    for line in [PREPARE, *INSTALL]:
        type_line(line)
    same(state(), before, "files and processes")


@rule
def settings_that_were_edited_on_a_host_are_not_discarded_unasked():
    install = "tidelock deploy install 10.0.0.1.bundle"
    hosts[1].do("echo KEEP=48h >/etc/tidelock/backup.env; " + install)
    hosts[1].do("echo 'zone = a' >>/etc/tidelock/tidelockd.conf")
    fails(hosts[1], install, CONFLICT, "has `zone = a`")
    doctor_reports("other settings than those in its configuration file")


@rule
def a_changed_setting_restarts_only_the_servers_that_read_it():
    before = [server_process(host) for host in hosts.values()]
    own.do("echo 'zone = a' >>prod/10.0.0.1.conf; echo '[offsite]' >rclone.conf")
    own.do("mkdir -m 777 /archive/offsite; echo 'backup-every = 30m' >>prod/cluster.conf")
    own.do("cat >>prod/cluster.conf <<'END'\n%s\nEND"
           % blocks("backup-restore.md", "Upload backups", "ini")[0])
    operator.type(blocks("backup-restore.md", "Upload backups")[0])
    operator.type(UPDATE[:2])
    fails(hosts[2], "systemctl start tidelock-backup || ! echo not uploaded", 1, "not uploaded")
    doctor_reports("later run failed")
    doctor_reports("server 3 has an outdated bundle")
    for number in 1, 2:  # one has the later bundle, and the other only has the cluster's record
        fails(hosts[number], "tidelock deploy install 10.0.0.?.bundle", CONFLICT, "is outdated")
    operator.type(blocks("deploy.md", "Change a setting")[0])
    same([old == server_process(host) for old, host in zip(before, hosts.values())],
         [False, True, True], "which servers kept running")
    own.do("cp -r prod founding; ls /archive/offsite/prod-*.backup.age")
    check_doctor()


@rule
def an_off_site_copy_that_cannot_be_restored_is_reported_until_it_can():
    job = "systemctl start tidelock-backup"
    hosts[2].do("sed -i 's/age -d/age -d -x/' /etc/tidelock/backup.conf; " + job)
    doctor_reports("the off-site copy could not be")
    fails(hosts[2], "tidelock backup rehearse", 1, "the `download` command exited")
    hosts[2].do("sed -i 's/age -d -x/age -d/' /etc/tidelock/backup.conf; " + job)
    assert "can be restored" in hosts[2].do("tidelock backup rehearse")
    same(hosts[2].do("ls /var/tmp | grep rehearsal || true"), "", "the scratch directories")
    check_doctor()


@rule
def the_archive_is_uploaded_without_a_backup_job():
    zxid = json.loads(hosts[1].do("tidelock create /uploaded -o json"))["zxid"]
    hosts[1].do("tidelock restart")  # writes the archive now instead of within a minute
    wait_for(lambda: any(int(found) >= zxid for found in re.findall(
        r"zxid: (\d+)", hosts[3].run("tidelock backup rehearse")[1])), "it has the write", 60)


@rule
def doctor_reports_what_a_reboot_would_break():
    for command, words in (("systemctl disable tidelockd", "does not start when its host boots"),
                           ("systemctl disable tidelock-backup.timer", "takes no backups"),
                           ("echo x >/etc/tidelock/server.pem", "could not start again: tls")):
        hosts[2].do(command)
        doctor_reports(words)
    type_line(UPDATE[2])
    check_doctor()


def install_setting(line):
    """The script that installs one more setting on the first host."""
    own.do("rm -rf trial; cp -r prod trial; echo '%s' >>trial/10.0.0.1.conf\n"
           "tidelock deploy update trial" % line)
    return operator.remote(UPDATE[1].replace("prod/", "trial/"))


@rule
def a_closed_cluster_rejects_an_open_server_before_the_restart():
    wait_for(lambda: hosts[1].run("tidelock get /tidelock/access/mode")[0] == 0, "closed", 60)
    before = hosts[1].do(FILES) + server_process(hosts[1])
    for mode in "open", "permissive":
        fails(*install_setting("access = " + mode), USAGE, "this cluster is closed")
    same(hosts[1].do(FILES) + server_process(hosts[1]), before, "the files and the process")


@rule
def a_server_that_exits_with_new_settings_gets_its_previous_ones_back():
    """Only the unit's sandbox makes the directory read-only, so the check passes."""
    files = "cd /etc/tidelock; ls; cat tidelockd.conf"
    before = hosts[1].do("mkdir -m 777 /srv/sockets; " + files)
    fails(*install_setting("client = 10.0.0.1:7400, unix:/srv/sockets/client"), 1,
          "runs with its previous settings")
    same(hosts[1].do(files), before, "the files")
    check_doctor()


@rule
def a_bundle_of_another_cluster_is_refused():
    own.do("mkdir other; cd other; tidelock deploy new prod 10.0.0.1")
    fails(*operator.remote(UPDATE[1].replace("<", "<other/")), CONFLICT, "another cluster")


@rule
def a_new_program_is_installed_with_a_restart():
    before = server_process(hosts[1])
    hosts[1].do("cd /usr/local/bin; cp tidelockd old; echo >>old; mv old tidelockd")
    operator.type([blocks("upgrading.md", "Upgrade a cluster")[0] + " 10.0.0.1", COPY[0]])
    assert server_process(hosts[1]) != before


@rule
def a_lost_host_is_rebuilt_from_its_bundle():
    fails(own, "tidelock deploy remove prod 10.0.0.1", CONFLICT, "one failure would cause")
    hosts[3].destroy()
    hosts[3] = new_host(3)
    operator.type([COPY[2], INSTALL[2]])
    same(hosts[3].do("tidelock get /apps/web/colour").strip(), "blue", "the data")
    wait_for_voters(3)


@rule
def an_upload_that_cannot_be_repeated_does_not_block_later_ones():
    """The storage refuses overwrites, and reports a failure after it has stored half a backup."""
    def newest():
        return own.do("ls /archive/offsite/*.backup.age | tail -1").strip()

    def run_job(before_backup):
        put_rclone(hosts[3], before_backup)
        time.sleep(1)  # backups are named by the second
        return hosts[3].run("systemctl start tidelock-backup")[0]
    keeping = 'test ! -e "$name"'
    assert run_job(keeping + '; head -c 9 >"$name"; false') != 0
    truncated = newest()
    same((run_job(keeping), newest() > truncated), (0, True), "the next job")
    same(run_job(":"), 0, "a job that can overwrite")
    assert int(own.do("stat -c %s " + truncated)) > 9


@rule
def the_upload_service_replaces_a_truncated_archive_file():
    def is_whole():
        return hosts[3].run("test $(stat -c %%s %s) -gt 9" % uploaded)[0] == 0

    hosts[3].do("tidelock restart; systemctl start tidelock-backup; " + STOP_UPLOADS)
    local = hosts[3].do("ls /var/lib/tidelock-archive/*.archive | tail -1").strip()
    uploaded = "/archive/offsite/%s.age" % os.path.basename(local)
    hosts[3].do("rm -f {0}; echo cut >{0}; echo {1} >{2}/uploading.part\n"
                "systemctl start tidelock-upload".format(uploaded, local, DIRECTORY))
    wait_for(is_whole, "the file is uploaded again", 60)


@rule
def a_rehearsal_does_not_fill_its_disk():
    hosts[3].do("mkdir /root/small; mount -t tmpfs -o size=1m small /root/small\n"
                "head -c 950k /dev/zero >/root/small/other")
    fails(hosts[3], "TMPDIR=/root/small tidelock backup rehearse", 1, "the rehearsal needs")


@rule
def a_host_is_added_and_uploads_its_backups():
    before = len(os.listdir(site.folder + "/archive/offsite"))
    hosts[4] = new_host(4)
    operator.type(blocks("membership.md", "Add a server")[0])
    same(hosts[4].do("tidelock member list").count("voter"), 4, "the voters")
    assert len(os.listdir(site.folder + "/archive/offsite")) > before


@rule
def a_new_host_restores_a_subtree_and_a_user_from_the_uploads():
    own.do(ADMIN + "tidelock set /apps/web/colour good")
    facts["time"] = own.do("date -u +%FT%T.%3NZ").strip()
    own.do(ADMIN + "tidelock delete /apps/web --recursive; tidelock user remove web")
    hosts[1].do("tidelock restart; systemctl start tidelock-backup")  # a restart writes the archive
    hosts[4].do("systemctl stop tidelockd; rm -f /var/lib/tidelock-*/*.archive %s/*" % DIRECTORY)
    hosts[4].do("systemctl start tidelockd")
    wait_for(lambda: hosts[4].run("tidelock get /")[0] == 0, "the server is back", 60)
    listing, subtree = blocks("backup-restore.md", "Restore a subtree")[0].splitlines()
    assert "off site only" in hosts[4].do(listing)
    subtree, user = (line.replace("2026-01-31T14:04:59Z", facts["time"]) + " --yes"
                     for line in (subtree, blocks("backup-restore.md", "Restore a user")[0]))
    hosts[4].do(subtree)
    assert "stays revoked" in hosts[4].do(user.replace("--keys all", ""))
    assert "/apps/web" in hosts[4].do("tidelock user list web")
    fails(own, "tidelock get /apps/web/colour --access web.access", 1, "bad_key")
    fails(hosts[4], user.replace("all", "99"), 4, "names a key")
    hosts[4].do(user)
    same(own.do("tidelock get /apps/web/colour --access web.access").strip(), "good", "the data")


@rule
def a_healthy_server_is_not_removed_while_another_is_down():
    hosts[3].do("systemctl stop tidelockd")
    fails(own, "tidelock deploy remove prod 10.0.0.4", CONFLICT, "server 3 is down")
    hosts[3].do("systemctl start tidelockd")
    check_doctor()


@rule
def a_member_with_another_address_is_not_reported_as_removed():
    own.do("cp -r prod edited; echo 'peer = 10.0.0.4:7501' >>edited/10.0.0.4.conf")
    fails(own, "tidelock deploy remove edited 10.0.0.4", CONFLICT, "is not a host of edited")
    own.do("tidelock deploy remove edited 10.0.0.4 --force")


@rule
def a_bundle_erases_only_the_server_that_it_names():
    own.do("sed /^host/d edited/10.0.0.4.bundle >peer\n"
           "sed 's/10.0.0.4:7501/10.0.0.1/; s,^data.*,data = /srv/data,' peer >data")
    for bundle in ("peer", "data"):
        fails(*operator.remote("ssh root@10.0.0.1 tidelock deploy install - --force <" + bundle),
              CONFLICT, "does not describe that server")
    hosts[1].do("tidelock get /apps/web/colour")


@rule
def a_removed_host_is_erased_and_can_be_added_again():
    remove, erase = blocks("membership.md", "Remove a server")[0].splitlines()
    operator.type([remove, remove])
    wait_for(lambda: hosts[4].run("systemctl is-failed tidelockd")[0] == 0, "the server exits")
    operator.type([erase, erase, "cp prod/10.0.0.4.bundle eraser"])
    assert hosts[4].run("systemctl is-failed tidelockd")[0] != 0, "the unit is still failed"
    hosts[4].do("! systemctl is-enabled tidelockd || exit; ls %s/*.backup || exit\n"
                "! ls -d /etc/tidelock /var/lib/tidelock /var/lib/tidelock.* | grep ^/" % DIRECTORY)
    operator.type(blocks("membership.md", "Add a server")[0])
    fails(*operator.remote("ssh root@10.0.0.4 tidelock deploy install - <eraser"), CONFLICT,
          "still a member")


@rule
def erasing_a_host_enters_no_mount():
    hosts[4].do("mkdir -p /srv/kept /var/lib/tidelock/a/b; touch /srv/kept/file\n"
                "for m in /a/b -backup; do mount --bind /srv/kept /var/lib/tidelock$m; done")
    operator.type(blocks("membership.md", "Remove a server")[0] + " --accept-loss")
    hosts[4].do("test ! -e /var/lib/tidelock-archive")
    same(hosts[4].do("ls /srv/kept /var/lib/tidelock").split(),
         ["/srv/kept:", "file", "/var/lib/tidelock:", "a"], "the files")
    hosts.pop(4).destroy()


@rule
def a_revoked_first_key_stays_revoked():
    hosts[1].do("tidelock user remove administrator")
    type_line(INSTALL[0])
    assert "administrator" not in hosts[1].do("tidelock user list")
    hosts[1].do("tidelock user add ann --admin; scp ann.access root@10.0.0.50:")
    own.do("mv ann.access prod/admin.access")


def lose_hosts(*numbers):
    for number in numbers:
        hosts[number].destroy()
    hosts.update({number: new_host(number) for number in numbers})


@rule
def no_empty_cluster_is_created_beside_its_backups():
    hosts[1].do("systemctl start tidelock-backup; tidelock set /apps/web/colour archived")
    time.sleep(1)  # backups are named by the second
    hosts[1].do("tidelock restart; systemctl start tidelock-backup")
    for host in hosts.values():
        host.do(STOP_UPLOADS)
    own.do("rm $(ls /archive/offsite/*.backup.age | tail -1)")  # only the archive has the write
    lose_hosts(1, 2, 3)
    type_line(COPY[0].replace("prod/", "founding/"))
    fails(*operator.remote(INSTALL[0]), CONFLICT, "would create an empty one")
    hosts[1].do("test ! -e /etc/tidelock/tidelockd.conf")


@rule
def a_host_that_cannot_join_lists_the_hosts_that_it_tried():
    fails(*operator.remote(UPDATE[1]), 3, "refused; 10.0.0.3:7400: ")


@rule
def a_truncated_upload_is_reported_with_the_previous_backup():
    previous = own.do("cd /archive/offsite; ls *.backup.age | tail -1").strip()
    truncated = "/archive/offsite/" + re.sub(r"-\d{4}", "-2099", previous, count=1)
    own.do("head -c 300 /archive/offsite/%s >%s" % (previous, truncated))
    type_line(RESTORE[0])
    fails(operator, RESTORE[1], 1, "`--from %s/%s`" % (DIRECTORY, previous[:-len(".age")]))
    own.do("rm " + truncated)


@rule
def a_restore_without_the_archive_needs_the_flag():
    own.do("mv /archive/offsite/*.archive.age /archive")
    fails(operator, RESTORE[1], 1, "pass --accept-loss")
    own.do("mv /archive/*.archive.age /archive/offsite")


@rule
def all_hosts_are_restored_from_the_uploads_in_three_commands():
    assert len(RESTORE + [ADMIT]) <= 3, RESTORE
    operator.type([RESTORE[0], "cp -r prod used", *RESTORE[1:]])
    doctor_reports("rejects the access keys")  # but not that of the operator
    fails_at_timeout(own, "tidelock get /apps/web/colour --access web.access --timeout 1s", 1,
                     "suspended")
    hosts[1].do(ADMIT)
    check_doctor()
    same(own.do("tidelock get /apps/web/colour --access web.access").strip(), "archived", "data")
    own.do(ADMIN + "tidelock set /apps/web/colour later; ! grep ^rebuild prod/*.bundle")


@rule
def a_used_bundle_restores_nothing_even_if_only_the_backups_show_its_use():
    lose_hosts(1)
    stop_servers(2, 3)
    type_line(COPY[0].replace("prod/", "used/"))
    fails(*operator.remote(INSTALL[0]), UNREACHABLE, "is not done again")
    for number in 2, 3:
        hosts[number].do("systemctl start tidelockd")
    wait_for(lambda: hosts[2].run("tidelock get /")[0] == 0, "the cluster is back", 60)
    type_line(INSTALL[0])
    same(hosts[1].do("tidelock get /apps/web/colour").strip(), "later", "the data")


@rule
def a_running_cluster_is_not_restored():
    before = own.do("cksum prod/*.*")
    fails(own, "tidelock deploy restore prod 10.0.0.4", CONFLICT, "the cluster is running")
    same(own.do("cksum prod/*.*"), before, "the operator's files")
    own.do("tidelock deploy restore prod")  # with the flags of the last restore
    for line in UPDATE[1:3] * 2:
        fails(*operator.remote(line), CONFLICT, "a cluster that is running")


@rule
def a_lost_quorum_is_recovered_from_the_survivor():
    hosts[1].do("tidelock set /tidelock/skipped-ids 0")
    hosts[1].do("""tidelock call id.next '{"path": "/ids"}'""")
    lose_hosts(2)
    hosts[3].do("systemctl stop tidelockd")  # it returns with its old data
    wait_for(lambda: hosts[1].run("tidelock get / --timeout 500ms")[0] == 7, "no quorum", 60)
    recover = blocks("disaster-recovery.md", "Lost quorum")[0].splitlines()[0]
    type_line(recover)
    fails(*operator.remote(UPDATE[1]), 1, "with --skip-ids N")
    hosts[1].do("! systemctl is-active tidelockd")
    assert "start this server" not in operator.type([recover + " --skip-ids 9", UPDATE[1]])
    doctor_reports("install its bundle")
    operator.type([COPY[1], INSTALL[1]])


@rule
def an_obsolete_host_joins_with_an_ordinary_bundle():
    hosts[3].do("systemctl start tidelockd")
    wait_for(lambda: "obsolete" in hosts[3].do("ls /var/lib/tidelock"), "it is obsolete", 60)
    hosts[1].do(ADMIT)
    operator.type([UPDATE[0], UPDATE[3], DOCTOR])
    same(own.do(ADMIN + "tidelock get /apps/web/colour").strip(), "later", "the data")


@rule
def a_failed_restore_leaves_the_data_in_place():
    for host in hosts.values():
        host.do("systemctl stop tidelock-upload")
    stop_servers(1)
    own.do(ADMIN + "tidelock set /apps/web/colour newest")
    stop_servers(2, 3)
    files = "cd /var/lib/tidelock; ls; cat identity"
    before = hosts[1].do(files)
    own.do("tidelock deploy restore prod --to-time $(date -u +%FT%T.%3NZ)")
    fails(*operator.remote(UPDATE[1]), 1, "before the --to-time target")
    same(hosts[1].do(files), before, "the data directory")


@rule
def a_host_with_later_writes_does_not_join_a_restored_cluster():
    """The first host was down during the last write."""
    assert "may have writes" in operator.type(["tidelock deploy restore prod --skip-ids 9",
                                               UPDATE[1]])
    own.do("cp -r prod idle; ln -s /bin/true idle/ssh")  # as if every installation succeeded
    fails(own, "PATH=$PWD/idle:$PATH tidelock deploy apply idle", 7, "does not serve")
    recover = "tidelock deploy recover prod 10.0.0.2 --accept-loss"
    fails(*operator.remote(UPDATE[2]), CONFLICT, "`%s`" % recover)
    fails_at_timeout(hosts[1], "tidelock get /apps/web/colour --timeout 1s", 7, "")
    stop_servers(1)
    operator.type([recover + " --skip-ids 9", UPDATE[2], UPDATE[1], UPDATE[3]])
    same(own.do(ADMIN + "tidelock get /apps/web/colour").strip(), "newest", "the data")


@rule
def named_hosts_with_a_shared_directory_are_installed_at_once():
    own.do(TIDELOCK + " deploy new named db1 db2 db3 --shared /backup; "
           "printf '10.0.0.%s db%s\\n' 1 1 2 2 3 3 | tee names >>/etc/hosts")
    for number in list(hosts):
        hosts.pop(number).destroy()
    for number in 1, 2, 3:
        hosts[number] = Machine(site, number)
        own.do("scp -rp %s names named/db%d.bundle root@10.0.0.%d:"
               % (INSTALLER.split("/")[0], number, number))
        hosts[number].do("sed 's/10.0.0.%d/127.0.1.1/' names >>/etc/hosts\n" % number +
                         blocks("deploy.md", "Files and directories")[0])
    started = [host.start(INSTALLER + " db?.bundle -o json") for host in hosts.values()]
    outputs = [process.communicate(timeout=150)[0] for process in started]
    same([process.returncode for process in started], [0] * 3, "".join(outputs))
    assert {"state": "ready"} in [json.loads(text.splitlines()[-1]) for text in outputs], outputs
    check_doctor(DOCTOR.replace("prod/", "named/"))
    hosts[1].do("tidelock backup verify $(ls /backup/backups/*.backup | head -1)")


@rule
def a_shared_directory_is_not_taken_from_another_uid():
    hosts[4] = Machine(site, 4)
    own.do(TIDELOCK + " deploy add named 10.0.0.4; scp -rp %s named/10.0.0.4.bundle root@10.0.0.4:"
           % INSTALLER.split("/")[0])
    fails(hosts[4], INSTALLER + " 10.0.0.4.bundle", CONFLICT, "need the same UID")
    same(hosts[4].do("stat -c %u /backup/backups"), "740\n", "the owner")


@rule
def an_emptied_host_creates_no_cluster_by_restarting():
    hosts.pop(4).destroy()
    hosts[4] = Machine(site, 4)
    own.do("tidelock deploy new emptied 10.0.0.4")
    type_line(APPLY.replace("prod", "emptied"))
    hosts[4].do("systemctl stop tidelockd; rm -r /var/lib/tidelock /var/lib/tidelock.member\n"
                "systemctl start tidelockd")
    wait_for(lambda: hosts[4].read("/var/lib/tidelock/identity"), "the server starts", 60)
    assert "joined = no" in hosts[4].read("/var/lib/tidelock/identity")
    wait_for(lambda: "joins by itself" in hosts[4].log("tidelockd"), "its advice is to wait")
    assert "tidelock init" not in hosts[4].log("tidelockd")


@rule
def a_single_host_restarts_while_its_replacement_is_missing_and_is_then_replaced():
    install = UPDATE[1].replace("prod/", "one/")
    for number in list(hosts):
        hosts.pop(number).destroy()
    own.do("tidelock deploy new one 10.0.0.1")
    for number in 1, 3:
        hosts[number] = Machine(site, number)
    operator.type(line.replace("prod/", "one/") for line in (COPY[0], INSTALL[0]))
    own.do("tidelock deploy add one 10.0.0.2; echo 'zone = a' >>one/cluster.conf\n"
           "tidelock deploy remove one 10.0.0.2")
    type_line(install)
    own.do("tidelock deploy replace one 10.0.0.1 10.0.0.2\n"
           "tidelock deploy replace one 10.0.0.2 10.0.0.3")
    operator.type([COPY[2].replace("prod/", "one/"), INSTALL[2] + " --force", install])
    same(re.findall(r"10\.0\.0\.\d(?=:7401)", hosts[3].do("tidelock member list")), ["10.0.0.3"],
         "the members")


@rule
def an_uploaded_archive_that_ends_before_the_backup_needs_no_flag():
    own.do("cat >>one/cluster.conf <<'END'\nupload = cat >{0}/$TIDELOCK_BACKUP_NAME\n"
           "download = cat {0}/$TIDELOCK_BACKUP_NAME\nlist = ls {0}\nEND".format(DIRECTORY + "/o"))
    own.do("tidelock deploy update one")
    hosts[3].do("mkdir -m 777 %s/o" % DIRECTORY)
    install = UPDATE[3].replace("prod/", "one/")
    hosts[3].do("systemctl stop tidelockd")  # writes the archive
    operator.type([install, "tidelock deploy restore one --force"])
    hosts[3].do(STOP_UPLOADS + "; systemctl stop tidelockd; rm /var/lib/tidelock-*/*.archive")
    output = type_line(install)
    assert "restored the cluster" in output and "--id" not in output, output


@rule
def the_first_host_discards_its_own_later_writes_only_if_the_operator_chooses_that():
    install = UPDATE[3].replace("prod/", "one/")
    hosts[3].do(STOP_UPLOADS + "; systemctl stop tidelockd; cp -a /var/lib/tidelock-archive "
                "/root/archive; systemctl start tidelockd")
    wait_for(lambda: hosts[3].run("tidelock get /")[0] == 0, "the server is back", 60)
    hosts[3].do("tidelock create /unarchived; systemctl stop tidelockd\n"
                "rm /var/lib/tidelock-archive/*; cp -a /root/archive/* /var/lib/tidelock-archive")
    own.do("tidelock deploy restore one --force")
    for part in "state", "log":  # either one has the write
        hosts[3].do("mv /var/lib/tidelock/%s /root/part" % part)
        fails(*operator.remote(install), CONFLICT, "has writes that the rebuilt cluster would lack")
        hosts[3].do("mv /root/part /var/lib/tidelock/" + part)
    type_line(install.replace(" - ", " - --accept-loss "))
    fails(hosts[3], "tidelock get /unarchived", 4, "no_node")


def show_logs():
    for host in hosts.values():
        for unit in ("tidelockd", "tidelock-backup"):
            for line in host.log(unit).splitlines()[-8:]:
                print("# %s: %s" % (host.address, line))


try:
    run(show_logs)
finally:
    site.close()
