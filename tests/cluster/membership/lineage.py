"""lineage.py -- the lost majority returns after a cluster was recovered from one survivor. The
conflict is reported, and only one of the two clusters accepts writes.

Method: three servers are stopped, and one is recovered with `tidelockd recover`. The other two then
start with their old data, which would be enough for a quorum.
"""
import os
import subprocess
import sys
from typing import Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, TIDELOCKD, Cluster, Connection, begin, refusal,  # noqa: E402
                      rule, run, same, wait_for)

begin(60)
cluster = Cluster(3)
with cluster.connect(1) as setup:
    setup.call("create", "/pay", b"before")


def status() -> Tuple[int, str, str]:
    done = subprocess.run([TIDELOCK, "status", "--servers", cluster.servers], text=True,
                          capture_output=True, timeout=30, check=False)
    return done.returncode, done.stdout, done.stderr


@rule
def two_clusters_of_one_name_are_told_and_fail_the_command() -> None:
    wait_for(lambda: status()[0] == 0, "status succeeds before")
    for node in (1, 2, 3):
        cluster.kill(node)
    done = subprocess.run([TIDELOCKD, "recover", "--data", os.path.join(cluster.dir, "node-1"),
                           "--i-lost-the-majority"], capture_output=True, text=True, check=False)
    same(done.returncode, 0, "recover: " + done.stderr)
    cluster.restart(1)
    wait_for(lambda: status()[0] == 0, "the survivor serves")
    cluster.restart(2)
    cluster.restart(3)
    code, shown, _ = wait_for(
        lambda: "two clusters were found: servers 2, 3" in (got := status())[2] and got,
        "status names both servers")
    same(code, 1, "exit status")
    same([line.split()[1] for line in shown.splitlines()[1:]], ["leader", "foreign", "foreign"],
         "roles")


@rule
def those_that_came_back_take_no_writes() -> None:
    for node in (2, 3):
        with Connection(cluster.nodes[node]) as c:
            wait_for(lambda at=c: refusal(at, "set", "/pay", b"lost") == "no_quorum", "refused")
    with Connection(cluster.nodes[1]) as c:
        same(refusal(c, "set", "/pay", b"after"), "ok", "a write at the survivor")
        same(c.call("get", "/pay")["data"], b"after", "data")


@rule
def they_join_anew() -> None:
    for node in (2, 3):
        cluster.kill(node)
        cluster.dev("add", "--node", str(node))
    wait_for(lambda: status()[0] == 0, "one cluster")
    with Connection(cluster.nodes[2]) as c:
        same(c.call("get", "/pay")["data"], b"after", "data")


run(cluster.log_tails)
