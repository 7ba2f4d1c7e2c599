"""dev_secure.py -- a cluster of `tidelock dev start --secure` stays secured when it restarts."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import TIDELOCK, Cluster, begin, rule, run, same  # noqa: E402

begin(60)


def command(*words):
    return subprocess.run([TIDELOCK, *words], capture_output=True, text=True, timeout=30,
                          check=False)


cluster = Cluster(1)
cluster.dev("stop")


@rule
def an_open_cluster_does_not_pass_for_a_secured_one():
    done = command("dev", "start", "--secure", "--dir", cluster.dir)
    assert done.returncode == 2 and "created without --secure" in done.stderr, done


@rule
def new_server_flags_keep_tls_and_access_control():
    cluster.dir += "-secure"
    cluster.dev("start", "--nodes", "1", "--secure")
    cluster.dev("stop")
    servers = cluster.dev("start", "--", "--user-watches-max", "4").strip()
    same(command("get", "/", "--access", cluster.dir + "/dev.access").returncode, 0)
    plain = command("get", "/", "--servers", servers)
    assert plain.returncode != 0 and "only TLS" in plain.stderr, plain


run()
