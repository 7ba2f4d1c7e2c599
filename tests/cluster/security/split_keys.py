"""split_keys.py -- `status` and `doctor` report servers that disagree about a key.

Two single-server clusters have the same name and certificate. Only the first has the user.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import Cluster, Server, begin, free_port, rule, run, same, wait_for  # noqa: E402

SPLIT = "there may be two clusters"

begin(120)
cluster = Secured(1)
cluster.add_user("operator", "monitor /")
other, data = "127.0.0.1:%d" % free_port(), os.path.join(cluster.folder, "other")
second = Server("--id", "1", "--cluster", "prod", "--data", data, "--client", other,
                "--admin", "off", "--tls", os.path.join(cluster.folder, "server.pem"),
                "--access", "closed")
wait_for(lambda: Cluster.told_at("unix:" + os.path.join(data, "admin.sock")), "it responds")
both = cluster.addresses[0] + "," + other


@rule
def status_fails_and_names_the_server_that_rejects_the_key() -> None:
    status, text = cluster.cli("status", "--servers", both, user="operator")
    same((status, "%s: %s rejects" % (SPLIT, other) in text), (1, True), text)


@rule
def doctor_reports_an_urgent_problem() -> None:
    status, text = cluster.cli("doctor", "--servers", both, user="operator")
    same((status, SPLIT in text, "all servers respond" in text, "not the address" in text),
         (2, True, False, False), text)


@rule
def a_key_that_every_server_rejects_is_not_a_split() -> None:
    status, text = cluster.cli("status", "--servers", other, user="operator")
    same((status != 0, "bad_key" in text, SPLIT in text), (True, True, False), text)


run(cluster.log_tails)
