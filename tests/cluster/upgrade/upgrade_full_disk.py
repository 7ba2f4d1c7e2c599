"""upgrade_full_disk.py -- a server whose disk is full survives the migration of old data, although
it must rewrite its identity file.

Method: the data directory of server 3 is on a small tmpfs, which only root can mount.
"""
import atexit
import os
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW  # noqa: E402
from old_data import OldCluster  # noqa: E402
from tidelock import begin, make_folder, rule, run, same, wait_for  # noqa: E402

begin(300)
disk = make_folder()
if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=16m", "none", disk], check=False,
                  capture_output=True).returncode != 0:
    print("1..0 # SKIP cannot mount a tmpfs: run this test as root")
    sys.exit(0)
atexit.register(subprocess.call, ["umount", "-l", disk])
FILLER = os.path.join(disk, "filler")


class SmallDisk(OldCluster):
    def data(self, node: int) -> str:
        return os.path.join(disk, "data") if node == 3 else super().data(node)


def fill_disk() -> None:
    with open(FILLER, "ab", 0) as file:
        try:
            while True:
                file.write(bytes(4096))
        except OSError:
            pass


cluster = SmallDisk("0.1.0", "--log-segment-bytes", "262144")


@rule
def a_server_with_a_full_disk_follows_the_upgrade() -> None:
    shutil.copytree(os.path.join(cluster.dir, "node-3"), cluster.data(3))
    cluster.start(3, NEW)
    wait_for(lambda: cluster.told(3), "server 3 runs")
    fill_disk()
    for node in 1, 2:
        cluster.start(node, NEW)
    wait_for(lambda: (cluster.told(1) or {}).get("level") == 3, "the others migrate")
    os.remove(FILLER)
    server = cluster.running[3].process
    wait_for(lambda: server.poll() is not None or (cluster.told(3) or {}).get("level") == 3,
             "server 3 reaches level 3")
    same(server.poll(), None, "exit status of server 3")
    same(cluster.levels("level_stored"), [3] * 3, "stored levels")


run(cluster.log_tails)
