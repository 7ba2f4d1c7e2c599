"""former_member.py -- on the machine of a server that is no member, `doctor` says what to do there.

Method: /etc/tidelock exists only in this test's mount namespace.
"""
import atexit
import os
import shutil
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
from tidelock import SECURITY, TIDELOCK, begin, rule, run, wait_for  # noqa: E402

begin(300)


def install_configuration(folder, text):
    etc = os.path.join(folder, "etc")
    shutil.copytree("/etc", etc, symlinks=True, ignore_dangling_symlinks=True,
                    ignore=shutil.ignore_patterns("tidelock", "ssl", "alternatives", "fonts"))
    os.mkdir(etc + "/tidelock")
    with open(etc + "/tidelock/tidelockd.conf", "w") as file:
        file.write(text)
    run_command(["mount", "--bind", etc, "/etc"])
    atexit.register(run_command, ["umount", "-l", "/etc"])


@rule
@SECURITY.off
def doctor_explains_that_this_machines_server_was_left_out():
    first, second, removed = hosts = Hosts().start()
    first.tidelock("member", "remove", "3", "--force")
    wait_for(removed.has_exited, "the removed server exits", 40)
    wait_voters(first, second)
    install_configuration(hosts.folder, "data = %s\nclient = %s\njoin = %s\n"
                          % (removed.data, removed.client, first.client))
    os.environ.pop("TIDELOCK_SERVERS", None)
    finding = "this machine's server, %s, is down and is not a member" % removed.client
    reports = []

    def is_reported():
        reports.append(run_command([TIDELOCK, "doctor"], None))
        return finding in reports[-1]
    wait_for(is_reported, "doctor reports this machine's server", 60)
    assert "tidelockd set-aside" in reports[-1], reports[-1]
    assert "TIDELOCK_SERVERS" not in reports[-1], reports[-1]
    assert "all servers respond" not in reports[-1], reports[-1]


run(print_logs)
