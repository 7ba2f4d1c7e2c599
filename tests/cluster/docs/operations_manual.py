"""operations_manual.py -- a secured cluster is run from start to finish by the operations manual.

Method: the Debian packages of this build are installed with apt on separate machines
(tests/lib/packaged_machines.py). Every procedure is read from its page and typed where the page
says. The test adds only waiting, the edits of the configuration file, and the backup's name and
the target time of the restore. The rules are consecutive steps.

Meanwhile, one client holds a lock without interruption, and two others compete for a second lock
and record their fencing tokens.
"""
import glob
import os
import re
import shutil
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
import machines  # noqa: E402
from packaged_machines import Machine, Site  # noqa: E402
from tidelock import BIN, begin, make_folder, rule, run, same, wait_for  # noqa: E402

ROOT = os.path.join(HERE, "../../..")
WHY = machines.missing() or ("" if shutil.which("dh") else "it needs: sh .ci/packages package")
if WHY:
    print("1..0 # SKIP " + WHY)
    sys.exit(0)
machines.enter()
begin(380)

CONFIG = "/etc/tidelock/tidelockd.conf"
UNUSED_PACKAGES = ("libtidelock0", "libtidelock-local0", "libtidelock-dev", "lua-tidelock",
                   "python3-tidelock")
WEB = "export TIDELOCK_ACCESS=web.access\n"
HOLD = WEB + """exec tidelock lock /locks/web/held -- \
    sh -c 'echo $TIDELOCK_LOCK_TOKEN >held; exec sleep 1000'"""
COMPETE = WEB + """while [ ! -e stop ]; do
    tidelock lock /locks/web/turns -- \
        sh -ec 'mkdir inside; echo $TIDELOCK_LOCK_TOKEN >>tokens; sleep 0.5; rmdir inside'
done"""

packages = make_folder()
subprocess.run(["sh", ROOT + "/cli/packaging/packages.sh", packages], check=True,
               stdout=subprocess.DEVNULL,
               env=dict(os.environ, TIDELOCK_BUILD=os.path.dirname(BIN),
                        DH_OPTIONS=" ".join("-N" + name for name in UNUSED_PACKAGES),
                        DPKG_DEB_COMPRESSOR_TYPE="none",
                        DEB_BUILD_OPTIONS="noautodbgsym nodoc"))
site = Site()
own = Machine(site, 50)  # the operator's machine, which also runs the applications
servers, clients, facts = [], [], {}


def blocks(page, heading, language="console"):
    """The code blocks between a heading and the next heading."""
    with open(os.path.join(ROOT, "docs/operations", page), encoding="utf-8") as file:
        section = re.split(r"(?m)^##+ ", re.split(r"(?m)^##+ %s\n" % heading, file.read())[1])[0]
    found = re.findall(r"```%s\n(.*?)\n *```" % language, section, re.S)
    return [re.sub(r"(?m)^ +", "", block) for block in found]


def parts(block):
    """Splits a block at its comment lines, which say where the commands are typed."""
    pieces = re.split(r"(?m)^# (.*)\n", block)[1:]
    return list(zip(pieces[::2], pieces[1::2]))


def type_on_all(targets, script):
    for machine, process in [(machine, machine.start(script)) for machine in targets]:
        output = process.communicate(timeout=120)[0]
        same(process.returncode, 0, f"{machine.address}: the exit status of\n{script}\n{output}")


def type_on_own(script):
    """Repeats each `scp` for every server."""
    own.do(re.sub(r"(?m)^scp .*", lambda line: "\n".join(
        line[0].replace("10.0.0.1", server.address) for server in servers), script))


def wait_ready():
    for server in servers:
        wait_for(lambda: server.run("tidelock get /")[0] == 0, server.address + " serves", 60)
    wait_for(lambda: servers[0].do("tidelock member list").count("voter") == len(servers),
             "all servers vote", 60)


def install(*numbers):
    new = [Machine(site, number) for number in numbers]
    for machine in new:
        for package in glob.glob(packages + "/*.deb"):
            shutil.copy(package, machine.root + "/root/work")
    type_on_all(new, blocks("deploy.md", "Files and directories")[0])
    type_on_all(new, blocks("deploy.md", "Install the packages")[0])
    return new


def configure():
    """Changes the lines of the sample file that the page shows."""
    for number, server in enumerate(servers, 1):
        text = server.read(CONFIG)
        for key, value in re.findall(r"(\w+) *= (.*)", blocks("deploy.md", "Configure", "ini")[0]):
            value = {"id": str(number)}.get(key, re.sub(r"^10\.0\.0\.1", server.address, value))
            text, count = re.subn(r"(?m)^#?%s *=.*" % key, "%s = %s" % (key, value), text)
            same(count, 1, "the lines for " + key)
        machines.write(server.root + CONFIG, text)


def tokens():
    return [int(line) for line in own.read("/root/work/tokens").split()]


def start_clients():
    own.do("rm -rf held inside")
    clients[:] = [own.start(script) for script in (HOLD, COMPETE, COMPETE)]
    wait_for(lambda: own.read("/root/work/held"), "the lock is held", 60)


def check_clients():
    """No client has failed or lost its lock, and they make progress."""
    def progress():
        for client in clients:
            assert client.poll() is None, "a client has exited: " + client.stdout.read()
        return len(tokens()) >= before + 2
    before = len(tokens())
    wait_for(progress, "the clients take turns", 60)
    same(tokens(), sorted(set(tokens())), "the fencing tokens")


def backups():
    return sorted(glob.glob(site.folder + "/backup/*.backup"))


def set_colour(value):
    own.do(WEB + "tidelock set /apps/web/colour " + value)


@rule
def the_packages_are_installed_and_the_cluster_starts():
    servers.extend(install(1, 2, 3))
    shutil.copy(glob.glob(packages + "/tidelock_*.deb")[0], own.root + "/root/work")
    own.do("apt install ./tidelock_*.deb")
    configure()
    start, status = blocks("deploy.md", "Start")[0].splitlines()
    type_on_all(servers, start)
    wait_ready()
    wait_for(lambda: servers[0].run(status)[0] == 0, "the status is healthy", 60)


@rule
def the_cluster_is_secured():
    by_hand = blocks("security.md", "Secure a cluster by hand")[0]
    (_, on_own), (_, on_each), (_, on_any) = parts(by_hand)
    type_on_own(on_own)
    type_on_all(servers, on_each)
    wait_ready()
    wait_for(lambda: servers[0].run("tidelock status")[0] == 0, "the status is healthy", 60)
    servers[0].do(on_any + "\n" + blocks("security.md", "Create users")[0])
    own.do("scp root@10.0.0.1:/root/work/web.access root@10.0.0.1:/root/work/ann.access .")
    own.do(WEB + "tidelock create /apps/web/colour blue --parents")
    assert own.run("TIDELOCK_TLS=ca.pem tidelock get / --servers 10.0.0.1:7400")[0] != 0
    start_clients()
    check_clients()


@rule
def the_timer_takes_a_backup_on_every_server_as_installed():
    for server in servers:
        server.do(blocks("backup-restore.md", "Schedule backups")[0])
        server.do("tidelock backup verify /var/lib/tidelock-backup/*.backup")


def set_up_backups():
    type_on_all(servers, blocks("backup-restore.md", "Use a shared directory")[0])
    for server in servers:
        server.do(blocks("backup-restore.md", "Enable the archive")[0])
    for server in servers:
        server.do(blocks("backup-restore.md", "Limit the timer's permissions")[0])
    type_on_all(servers, "systemctl start tidelock-backup")  # as at the full hour


@rule
def backups_and_the_archive_are_shared_and_need_only_the_backup_permission():
    set_up_backups()
    report = servers[0].run("tidelock doctor")[1]
    assert not re.search(r"(?im)^\s*(warn|bad).*(backup|archive)", report), report
    status, output = servers[0].run("tidelock get /apps --access /etc/tidelock/backup.access")
    same((status != 0, "not_permitted" in output), (True, True), output)
    assert "user=backup" in "".join(s.do("cat /var/lib/tidelock/audit/*") for s in servers)
    check_clients()


@rule
def reinstalling_the_package_restarts_the_server_and_the_timer():
    units = "systemctl is-active tidelockd tidelock-backup.timer"
    servers[2].do("dpkg --remove tidelock-server; test ! -e /run/active-tidelockd.service")
    servers[2].do("dpkg --install tidelock-server_*.deb; " + units)
    wait_ready()


@rule
def a_machine_is_replaced():
    new, = install(4)
    on_new, on_remaining, on_clients = blocks("membership.md", "Replace a machine")
    new.do(on_new)
    assert "systemctl disable" in servers[0].do(on_remaining)
    old = servers.pop(1)
    servers.append(new)
    wait_for(lambda: old.run("systemctl is-active tidelockd")[0] != 0, "the old server exits", 60)
    old.do(blocks("membership.md", "Remove a server")[1])
    assert old.run("systemctl is-enabled tidelockd")[0] != 0
    old.destroy()
    own.do(on_clients)
    same(sorted(re.findall(r"10\.0\.0\.\d", own.read("/root/work/web.access"))),
         [server.address for server in servers], "the addresses in the access file")
    wait_ready()
    new.do("systemctl start tidelock-backup")
    check_clients()


def servers_have_loaded_their_certificates():
    def fingerprints(text):
        return sorted(re.findall(r'"fingerprint":"(\w+)"', text))
    files = "".join(s.do("tidelock cert show -o json /etc/tidelock/server.pem") for s in servers)
    return fingerprints(servers[0].run("tidelock cert show -o json")[1]) == fingerprints(files)


@rule
def the_ca_is_replaced():
    own.do("cp web.access web.before")
    for place, script in parts("\n".join(blocks("certificates.md", "Replace the CA"))):
        if place == "on your own machine":
            type_on_own(script)
            own.do("cp new/ca.pem new-ca.pem; cp new/server.pem server.pem")
        elif place == "on each machine with access files":
            own.do(script)
        elif place == "on each server, as root":
            for server in servers:
                server.do(script)
            wait_for(servers_have_loaded_their_certificates, "the servers reload", 60)
        else:
            same(servers[0].do(script).count("root CA"), len(servers), "one CA on each server")
    status, output = own.run("tidelock get /apps/web/colour --access web.before")
    same((status != 0, "CA" in output), (True, True), output)
    for server in servers:
        server.do("systemctl start tidelock-backup")
    check_clients()


@rule
def all_machines_are_lost_after_a_mistake():
    set_colour("good")
    own.do("tidelock user add leaver --access ann.access")
    second = int(time.time()) + 1
    facts["target"] = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second))
    wait_for(lambda: time.time() > second + 0.1, "the target time has passed")
    set_colour("mistake")
    servers[0].do("tidelock restart")  # writes the archive now instead of within a minute
    check_clients()
    facts["backup"] = "/backup/" + os.path.basename(backups()[-1])
    own.do("touch stop")
    for client in clients[1:]:
        same(client.wait(60), 0, "the exit status of a competing client")
    same(clients[0].poll(), None, "the exit status of the holder")
    for server in servers:
        server.destroy()
    assert clients[0].wait(120) != 0, "the holder did not report the lost lock"


@rule
def new_machines_are_restored_to_the_time_before_the_mistake():
    held = int(own.read("/root/work/held"))
    servers[:] = install(1, 2, 3)
    configure()
    (_, on_own), (_, on_each) = parts(blocks("disaster-recovery.md", "All servers are lost")[0])
    type_on_own(on_own)
    type_on_all(servers, on_each)
    restore = blocks("backup-restore.md", "Restore to a point in time")[0]
    output = servers[0].do(restore.replace("/backup/tidelock-2026-01-31", facts["backup"])
                           .replace("2026-01-31T14:04:59Z", facts["target"]))
    assert "restored the cluster" in output and "valid again" not in output, output
    start_others, confirm = blocks("backup-restore.md", "Restore a backup")[2:]
    type_on_all(servers[1:], start_others)
    wait_ready()
    assert "leaver" in servers[0].do(confirm)
    same(own.do(WEB + "tidelock get /apps/web/colour").strip(), "good", "the restored value")
    own.do("rm stop")
    start_clients()
    check_clients()
    assert int(own.read("/root/work/held")) > held, "the fencing token went back"


@rule
def backups_resume_and_spare_those_of_the_lost_cluster():
    before = backups()
    type_on_all(servers, blocks("backup-restore.md", "Schedule backups")[0])
    set_up_backups()
    assert set(before) < set(backups()), (before, backups())
    check_clients()


def show_logs():
    for server in servers:
        for unit in ("tidelockd", "tidelock-backup"):
            for line in server.read("/var/log/%s.service.log" % unit).splitlines()[-12:]:
                print("# %s: %s" % (server.address, line))


try:
    run(show_logs)
finally:
    site.close()
