"""operations_manual.py -- a secured cluster is run from start to finish by the operations manual.

Method: the Debian packages of this build are installed with apt on separate machines
(tests/lib/packaged_machines.py). Every procedure is read from its page, and the
packages take the place of install.sh. The hosts share their backups. The rules are consecutive
steps.

Meanwhile, one client holds a lock without interruption, and two others compete for a second lock
and record their fencing tokens.
"""
import glob
import os
import re
import shutil
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
import machines  # noqa: E402
from packaged_machines import Machine, Site  # noqa: E402
from tidelock import BIN, begin, make_folder, rule, run, same, wait_for  # noqa: E402
from typed_manual import Operator, blocks, by_hand, fails  # noqa: E402

ROOT = os.path.join(HERE, "../../..")
WHY = machines.missing() or ("" if shutil.which("dh") else "it needs: sh .ci/packages package")
if WHY:
    print("1..0 # SKIP " + WHY)
    sys.exit(0)
machines.enter()
begin(380)

CONFLICT, UNREACHABLE = 5, 3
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
hosts, clients, facts = {}, [], {}
operator = Operator(own, hosts)


def add_hosts(*numbers):
    for number in numbers:
        hosts[number] = Machine(site, number)
        for package in glob.glob(packages + "/*.deb"):
            shutil.copy(package, hosts[number].root + "/root/work")
        operator.jobs.append(hosts[number].start(
            blocks("deploy.md", "Files and directories")[0] + "\n" +
            blocks("deploy.md", "Install the packages")[0]))
    operator.wait()


def install(number):
    return by_hand(number)[2]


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
    return sorted(glob.glob(site.folder + "/backup/backups/*.backup"))


def set_colour(value):
    own.do(WEB + "tidelock set /apps/web/colour " + value)


@rule
def the_packages_are_installed_and_the_cluster_starts():
    add_hosts(1, 2, 3)
    shutil.copy(glob.glob(packages + "/tidelock_*.deb")[0], own.root + "/root/work")
    own.do("apt install ./tidelock_*.deb\n"
           "tidelock deploy new prod 10.0.0.1 10.0.0.2 10.0.0.3 --shared /backup\n"
           "echo 'names = db1.example' >>prod/10.0.0.1.conf; tidelock deploy update prod")
    operator.type("tidelock deploy apply prod")
    operator.check_doctor()
    own.do("export TIDELOCK_ACCESS=prod/admin.access\n" + blocks("security.md", "Create users")[0])
    own.do(WEB + "tidelock create /apps/web/colour blue --parents")
    start_clients()
    check_clients()


@rule
def the_backup_job_needs_only_the_backup_permission():
    hosts[1].do("""tidelock user add backup --to /etc/tidelock/backup.access
        tidelock user allow backup backup /
        chown tidelock: /etc/tidelock/backup.access
        echo TIDELOCK_ACCESS=/etc/tidelock/backup.access >>/etc/tidelock/backup.env
        systemctl start tidelock-backup
        grep -q user=backup /var/lib/tidelock/audit/*; rm /etc/tidelock/backup.env""")


@rule
def reinstalling_the_package_restarts_the_server_and_the_timer():
    units = "systemctl is-active tidelockd tidelock-backup.timer"
    hosts[3].do("dpkg --remove tidelock-server; test ! -e /run/active-tidelockd.service")
    hosts[3].do("dpkg --install tidelock-server_*.deb; " + units)
    operator.check_doctor()


@rule
def a_machine_is_replaced():
    add_hosts(4)
    replace, apply = blocks("membership.md", "Replace a machine")[0].splitlines()
    operator.type([replace, replace])
    fails(*operator.remote(install(2)), CONFLICT, "still a member")
    before = backups()
    operator.type([install(4), apply.split("/")[-1]])
    assert hosts[2].run("systemctl is-enabled tidelockd")[0] != 0
    assert set(before) <= set(backups()), "shared backups were erased"
    hosts.pop(2).destroy()
    wait_for(lambda: sorted(re.findall(r"10\.0\.0\.(\d)", own.do(
        "tidelock access refresh web.access"))) == ["1", "3", "4"], "the new addresses")
    operator.check_doctor()
    check_clients()


@rule
def a_host_keeps_its_certificate_until_all_trust_the_new_ca():
    own.do("cp -r prod before; cp web.access web.before; tidelock deploy ca prod")
    host, script = operator.remote(install(1).replace(" - ", " - --timeout 1s "))
    fails(host, script, UNREACHABLE, "the CA is not replaced yet")
    own.do("tidelock get /apps/web/colour --access web.before --servers 10.0.0.1")
    wait_for(lambda: "unfinished installation" in hosts[3].run("tidelock doctor")[1], "a warning")


@rule
def the_ca_is_replaced_in_five_commands():
    steps = blocks("certificates.md", "Replace the CA")[0].splitlines()
    assert len(steps) <= 5, steps
    fails(own, steps[0], CONFLICT, "Finish that replacement")
    operator.type(steps[1:])
    loaded = hosts[1].do("tidelock cert show")
    same((loaded.count("root CA"), "db1.example" in loaded), (3, True), loaded)
    status, output = own.run("tidelock get /apps/web/colour --access web.before")
    same((status != 0, "CA" in output), (True, True), output)
    fails(*operator.remote(install(1).replace("prod/", "before/")), CONFLICT, "outdated")
    check_clients()


@rule
def a_lost_directory_is_created_again():
    block = blocks("disaster-recovery.md", "The directory `prod` is lost")[0]
    create, add_user = block.splitlines()
    own.do("mv prod lost; " + create + "; cp lost/cluster.conf prod")
    same(operator.run(add_user)[0], 0, add_user)
    steps = blocks("certificates.md", "Replace the CA")[0].splitlines()
    operator.type([steps[0], "cp lost/10.0.0.1.conf prod", *steps[1:]])
    check_clients()


@rule
def all_machines_are_lost_after_a_mistake():
    set_colour("good")
    own.do("tidelock user add leaver --access prod/admin.access")
    facts["target"] = own.do("date -u +%FT%T.%3NZ").strip()
    set_colour("mistake")
    hosts[1].do("tidelock restart")  # writes the archive now instead of within a minute
    check_clients()
    own.do("touch stop")
    for client in clients[1:]:
        same(client.wait(60), 0, "the exit status of a competing client")
    same(clients[0].poll(), None, "the exit status of the holder")
    for number in list(hosts):
        hosts.pop(number).destroy()
    assert clients[0].wait(120) != 0, "the holder did not report the lost lock"


@rule
def new_machines_are_restored_to_the_time_before_the_mistake():
    held, before = int(own.read("/root/work/held")), backups()
    add_hosts(5, 6, 7)
    own.do("tidelock deploy restore prod 10.0.0.5 10.0.0.6 10.0.0.7 --force --to-time " +
           facts["target"])
    output = operator.type([install(number) + " &" for number in hosts] + ["wait"])
    assert "restored the cluster" in output, output
    hosts[5].do(blocks("disaster-recovery.md", "Access keys")[0])
    operator.check_doctor()
    assert "leaver" in hosts[5].do("tidelock user list")
    assert set(before) < set(backups()), (before, backups())
    own.do("tidelock access refresh --servers 10.0.0.5 web.access; rm stop")
    same(own.do(WEB + "tidelock get /apps/web/colour").strip(), "good", "the restored value")
    start_clients()
    check_clients()
    assert int(own.read("/root/work/held")) > held, "the fencing token went back"


def show_logs():
    for server in hosts.values():
        for unit in ("tidelockd", "tidelock-backup"):
            for line in server.read("/var/log/%s.service.log" % unit).splitlines()[-12:]:
                print("# %s: %s" % (server.address, line))


try:
    run(show_logs)
finally:
    site.close()
