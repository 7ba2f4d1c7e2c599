"""upgrade_bootstrap.py -- a new cluster starts at the newest format level that all its initial
members support, and the set-up steps of earlier releases still succeed on it."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Mixed, Node, released  # noqa: E402
from tidelock import (Closed, Cluster, Connection, Refused, Server, begin,  # noqa: E402
                      free_port, make_folder, refusal, rule, run, same, wait_for, wait_reads)

begin(300)
V1, V2 = released("0.1.0"), released("0.2.0")
# The server with these flags wins the first election.
FIRST_TO_LEAD = ["--heartbeat-ms", "20", "--election-min-ms", "100", "--election-max-ms", "120"]
LAST_TO_LEAD = ["--election-min-ms", "4000", "--election-max-ms", "5000"]


class NewLeader(Mixed):
    """A cluster whose first leader is server 1."""

    def start(self, node: int, programs: str) -> Node:
        self.flags = FIRST_TO_LEAD if node == 1 else LAST_TO_LEAD
        return super().start(node, programs)


@rule
def the_oldest_initial_member_decides_the_level() -> None:
    for third, level in ((NEW, 3), (V2, 2), (V1, 1)):
        cluster = NewLeader([NEW, NEW, third])
        same(cluster.levels(), [level] * 3, "levels")
        cluster.close()


@rule
def dev_start_and_found_or_join_start_at_level_3() -> None:
    dev = Cluster(1)
    wait_reads(*dev.addresses)  # until the first transaction is applied, the status shows level 1
    same([status["level"] for status in dev.wait_equal()], [3], "levels of dev start")
    cluster = Mixed([NEW] * 3, "--found-or-join")
    same(cluster.levels(), [3] * 3, "levels of found-or-join")
    cluster.close()


@rule
def the_first_request_of_a_secured_cluster_can_add_a_user() -> None:
    """The request is sent before there is a leader, so it waits for the first transaction."""
    folder = make_folder()
    subprocess.run([os.path.join(NEW, "tidelock"), "cert", "new", "prod"], cwd=folder, check=True,
                   capture_output=True)
    members = ",".join("%d=127.0.0.1:%d" % (node, free_port()) for node in (1, 2))
    servers = [Server("--id", str(node), "--members", members, "--data", "%s/%d" % (folder, node),
                      "--client", "127.0.0.1:%d" % free_port(), "--access", "closed",
                      "--tls", folder + "/server.pem") for node in (1, 2)]

    def add_user() -> bool:
        try:
            with Connection("unix:%s/1/admin.sock" % folder) as root:
                return bool(root.call("user.add", "web")["key"])
        except Closed:
            return False
        except Refused as error:
            same(error.name, "no_quorum", "the only error while the cluster starts")
            return False
    wait_for(add_user, "the user is added")
    for server in servers:
        server.end()


@rule
def the_set_up_steps_of_release_0_2_0_succeed_and_change_nothing() -> None:
    cluster = Mixed([NEW])
    for programs in (V2, NEW):
        assert "at level 3" in cluster.succeed(programs, "upgrade", "finish")
    with Connection(cluster.addresses[0]) as c:
        same(refusal(c, "upgrade", 2), "ok", "a request for level 2")
    same(cluster.levels(), [3], "levels")
    cluster.close()


@rule
def level_3_rejects_a_rollback_and_older_members() -> None:
    cluster = Mixed([NEW])
    for verb in ("rollback", "back"):
        done = cluster.command(NEW, "upgrade", verb)
        same(done.returncode, 1, "exit status")
        assert "level 3 cannot be rolled back" in done.stderr, done.stderr
    with Connection(cluster.addresses[0]) as c:
        join = ("member.join", "127.0.0.1:%d" % free_port(), "127.0.0.1:%d" % free_port(), 7)
        same(refusal(c, *join), "other_level", "a join by release 0.1.0")
        same(refusal(c, *join, level=2), "other_level", "a join by release 0.2.0")
        same(refusal(c, *join, level=3), "ok", "a join by this build")
    cluster.close()


run()
