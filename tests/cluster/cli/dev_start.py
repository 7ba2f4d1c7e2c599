"""dev_start.py -- `tidelock dev start` returns only when the cluster serves requests.

Method: each sync is slow, so the elected leader needs a while to commit its first entry.
"""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (BIN, TIDELOCK, Cluster, Connection, begin, make_folder,  # noqa: E402
                      rule, run, same)

begin(120)
slow = os.path.join(make_folder(), "slow")
with open(slow, "w", encoding="utf-8") as file:
    file.write("d")


@rule
def the_leader_serves_when_the_command_returns():
    cluster = Cluster(1)
    cluster.dev("stop")
    environment = dict(os.environ, BAD_DISK=slow,
                       LD_PRELOAD=os.path.join(BIN, "../tests/libbad_disk.so"))
    # Cluster.dev() would itself wait for the server.
    subprocess.run([TIDELOCK, "dev", "start", "--dir", cluster.dir], env=environment,
                   capture_output=True, timeout=60, check=True)
    with Connection(cluster.admin_socket(1)) as c:
        same(c.call("status")["serving"], True, "whether the leader serves")


run()
