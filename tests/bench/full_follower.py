"""full_follower.py -- a follower whose disk the tree has filled recovers after a delete.

It needs root. The third server has a small disk, so it must replace its state with a snapshot.
The large writes need a quiet machine, so .ci/nightly runs it with tests/lib/exec.sh.
"""
import atexit
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
if os.geteuid() != 0 or subprocess.run(["unshare", "-m", "true"], check=False).returncode != 0:
    print("1..0 # SKIP it needs root and a mount namespace")
    sys.exit(0)
if not os.environ.pop("TIDELOCK_TEST_OWN_MOUNTS", ""):
    os.execvpe("unshare", ["unshare", "-m", sys.executable, *sys.argv],
               dict(os.environ, TIDELOCK_TEST_OWN_MOUNTS="1"))
from hosts import Hosts, print_logs, run_command  # noqa: E402
from tidelock import Refused, Session, begin, rule, run, wait_for  # noqa: E402

begin(600)
hosts = Hosts(**{"log-segment-bytes": "2M", "log-keep-bytes": "2M"})
first, second, small = hosts
os.mkdir(small.data)
run_command(["mount", "-t", "tmpfs", "-o", "size=48M", "tmpfs", small.data])
atexit.register(run_command, ["umount", "-l", small.data])
hosts.start()
session = Session([first.client, second.client], 300000, patience=60)


def create(path: str, size: int) -> None:
    """The cluster rejects new data while the full server is still its leader."""
    def is_created() -> bool:
        try:
            return bool(session.write("create", path, os.urandom(size)))
        except Refused as error:
            assert error.name == "disk_full", error
            session.seq -= 1  # a gap in the numbers would block all later writes
            return False
    wait_for(is_created, "the write is accepted", 60)


def is_spare() -> bool:
    return "1 of 3 voting servers can fail" in first.tidelock("doctor", status=None)


@rule
def a_follower_whose_disk_the_tree_has_filled_recovers_after_a_delete() -> None:
    create("/big", 0)
    for number in range(52):
        create("/big/%d" % number, 950000)
    wait_for(lambda: small.status().get("disk_full") and not is_spare(), "the follower is full", 60)
    first.tidelock("delete", "--recursive", "/big", "--timeout", "60s")
    hosts.write()
    wait_for(lambda: not small.status().get("disk_full", True) and is_spare(),
             "the follower has recovered", 120)
    hosts.wait_applied(small)
    hosts.check_writes(small)
    assert small.server and "damaged" not in small.server.text()


run(print_logs)
