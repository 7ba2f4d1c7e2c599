"""spare_voters.py -- `status`, `doctor`, the metrics and `restart` agree on which servers can do
their job, and a follower with a full disk recovers once there is space.

Method: the third server has a small disk, and /etc/tidelock exists only in this test's mount
namespace.
"""
import atexit
import os
import shutil
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
if os.geteuid() != 0 or subprocess.run(["unshare", "-m", "true"], check=False).returncode != 0:
    print("1..0 # SKIP it needs root and a mount namespace")
    sys.exit(0)
if not os.environ.pop("TIDELOCK_TEST_OWN_MOUNTS", ""):
    os.execvpe("unshare", ["unshare", "-m", sys.executable, *sys.argv],
               dict(os.environ, TIDELOCK_TEST_OWN_MOUNTS="1"))
from hosts import Hosts, print_logs, run_command, wait_voters  # noqa: E402
from promtool import scrape  # noqa: E402
from tidelock import (SECURITY, TIDELOCK, Refused, Session, begin, free_port, rule,  # noqa: E402
                      run, wait_for)

begin(600)
hosts = Hosts()
first, second, small = hosts
admins = ["127.0.0.1:%d" % free_port() for _ in hosts]


def mount(path, size):
    run_command(["mount", "-t", "tmpfs", "-o", "size=" + size, "tmpfs", path])
    atexit.register(run_command, ["umount", "-l", path])


def configure(host, **settings):
    at = hosts.index(host)
    host.configure(id=at + 1, members=hosts.members, admin=admins[at], zone="ab"[at // 2],
                   **{"log-segment-bytes": "2M", "log-keep-bytes": "2M", **settings})


def tolerated():
    values = [(scrape(a) or {}).get(("tidelock_failures_tolerated", "")) for a in admins]
    return [value for value in values if value is not None]


def restart(host):
    """The restart command fails, so that the server keeps running."""
    return host.tidelock("restart", host.client, "--timeout", "3s", "--", "false", status=None)


def write(method, path, size):
    """The cluster rejects new data while the full server is still its leader."""
    def is_written():
        try:
            return session.write(method, path, os.urandom(size))
        except Refused as error:
            assert error.name == "disk_full", error
            session.seq -= 1  # a gap in the numbers would block all later writes
            return False
    wait_for(is_written, "the write is accepted", 60)


def wait_doctor(text):
    wait_for(lambda: text in first.tidelock("doctor", status=None), "doctor prints: " + text, 60)


os.mkdir(small.data)
mount(small.data, "48M")
for one in hosts:
    configure(one)
hosts.start()
session = Session([first.client, second.client], 300000, patience=60)


@rule
def a_full_follower_is_no_spare():
    filler = os.path.join(small.data, "filler")
    session.write("create", "/fill", b"")

    def is_full():
        run_command(["dd", "if=/dev/zero", "of=" + filler, "bs=64K", "oflag=append",
                     "conv=notrunc"], None)
        write("set", "/fill", 500000)
        return small.status().get("disk_full")
    wait_for(is_full, "the disk is full", 90)
    wait_for(lambda: is_full() and tolerated() == [0], "the metric is 0", 60)
    wait_for(lambda: is_full() and
             "the disk of server 3 is full" in first.tidelock("status", status=None),
             "status reports the disk", 60)
    for command in (("status", "--check"), ("doctor",)):
        wait_for(lambda c=command: is_full() and
                 "one more server failure" in first.tidelock(*c, status=None),
                 command[0] + " reports that no server may fail", 60)
    wait_for(lambda: is_full() and "without a quorum" in restart(second), "restart refuses", 60)
    wait_for(lambda: "command false failed" in restart(small), "the full server may restart", 60)
    os.remove(filler)
    wait_for(lambda: tolerated() == [1], "the follower is a spare again", 90)


@rule
def restart_rejects_a_configuration_that_the_server_cannot_use():
    for setting, message in (({"log-levle": "info"}, "not a known key"),
                             ({"cluster": "other"}, "belongs to cluster prod"),
                             ({"zookeeper": second.client}, "both use port")):
        configure(second, **setting)
        output = restart(second)
        assert message in output and "was not restarted" in output, output
    configure(second)


@rule
def doctor_reports_a_full_quota_and_a_zone_with_a_majority():
    session.write("quota.set", "/team", nodes=1)
    session.write("create", "/team", b"")
    wait_doctor("the quota of /team is full")
    wait_doctor("2 of 3 voting servers are in the zone a")


@rule
def a_leader_that_cannot_be_queried_is_not_reported_as_missing():
    for host in (second, small):
        configure(host, advertise="127.0.0.1:%d" % free_port(), **{"lead-priority": 1})
        host.stop()
        host.start()
        wait_voters(*hosts)
    for command in ("status", "doctor"):
        wait_for(lambda c=command: "could not be queried" in first.tidelock(c, status=None),
                 command + " names the leader", 90)


@rule
def status_finds_the_other_servers_if_this_machines_server_is_down():
    etc = os.path.join(hosts.folder, "etc")
    shutil.copytree("/etc", etc, symlinks=True, ignore_dangling_symlinks=True,
                    ignore=shutil.ignore_patterns("tidelock", "ssl", "alternatives", "fonts"))
    os.mkdir(etc + "/tidelock")
    with open(etc + "/tidelock/tidelockd.conf", "w") as file:
        file.write("data = %s\nclient = %s\njoin = %s\n"
                   % (first.data, first.client, second.client))
        if SECURITY.enabled:  # with an access file, the command would not read the configuration
            file.write("tls = %s\n" % os.environ.pop("TIDELOCK_ACCESS"))
    run_command(["mount", "--bind", etc, "/etc"])
    atexit.register(run_command, ["umount", "-l", "/etc"])
    first.stop(signal.SIGKILL)
    os.environ.pop("TIDELOCK_SERVERS", None)
    wait_for(lambda: second.client in run_command([TIDELOCK, "status"], None),
             "status lists a server")
    assert "the cluster is down" not in run_command([TIDELOCK, "doctor"], None)


run(print_logs)
