"""upgrade_bootstrap.py -- a new cluster starts at the newest format level, which never falls."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Mixed  # noqa: E402
from tidelock import (Closed, Cluster, Connection, Refused, Server, begin,  # noqa: E402
                      free_port, make_folder, refusal, rule, run, same, wait_for, wait_reads)

begin(300)


@rule
def dev_start_and_bootstrap_auto_start_at_level_4() -> None:
    dev = Cluster(1)
    wait_reads(*dev.addresses)  # until the first transaction is applied, the status shows level 1
    same([status["level"] for status in dev.wait_equal()], [4], "levels of dev start")
    cluster = Mixed([NEW] * 3, "--bootstrap", "auto")
    same(cluster.levels(), [4] * 3, "levels of bootstrap = auto")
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
def level_4_rejects_a_rollback_and_older_members() -> None:
    cluster = Mixed([NEW])
    done = cluster.command(NEW, "upgrade", "rollback")
    same(done.returncode, 1, "exit status")
    assert "cannot be rolled back" in done.stderr, done.stderr
    with Connection(cluster.addresses[0]) as c:
        same(refusal(c, "upgrade", 3), "bad_params", "a request for level 3")
        join = ("member.join", "127.0.0.1:%d" % free_port(), "127.0.0.1:%d" % free_port(), 7)
        same(refusal(c, *join), "other_level", "a join by release 0.1.0")
        same(refusal(c, *join, level=3), "other_level", "a join by release 0.4.0")
        same(refusal(c, *join, level=4), "ok", "a join by this build")
    cluster.close()


run()
