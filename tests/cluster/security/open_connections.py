"""open_connections.py -- a connection keeps nothing that its user has lost, and cannot hide what
it did.

Method: one secured server, whose users change while they are connected.
"""
import glob
import os
import pathlib
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import zk_client  # noqa: E402
from secured import Secured  # noqa: E402
from tidelock import begin, pack, refusal, rule, run, same, wait_for  # noqa: E402

begin(120)
cluster = Secured(1, "--user-connections-max", "2")
cluster.add_user("reader", "read /public")


def audit():
    return "".join(pathlib.Path(name).read_text(encoding="utf-8")
                   for name in glob.glob(cluster.folder + "/0/audit/*"))


def wait_connections(count):
    wait_for(lambda: cluster.metric("connections") == count, "%d connections remain" % count)


@rule
def a_second_hello_does_not_save_the_session_of_a_removed_user():
    cluster.add_user("removed", "lock /locks")
    with cluster.connect("removed") as c:
        session = c.call("session.open", timeout_ms=60000)["id"]
        c.call("hello", 1, key=cluster.keys["reader"])
        c.call("session.renew", session)
        cluster.cli("user", "remove", "removed", check=True)
        same(refusal(c, "session.renew", session), "not_attached")
        same(refusal(c, "touch", "/public", session=session, seq=1), "not_attached")


@rule
def a_former_administrator_must_connect_again():
    cluster.add_user("former", "admin /", "read /public")
    clients = [cluster.connect("former") for _ in range(4)]
    wait_connections(4)
    cluster.cli("user", "allow", "former", "admin", "/", "--remove", check=True)
    wait_connections(0)
    for client in clients:
        client.close()


@rule
def the_waiting_queries_of_a_new_administrator_are_answered():
    with cluster.root() as root:
        root.call("create", "/tidelock/recipes/slow",
                  b"return { run = function() for _ = 1, 500000 do end end }", parents=True)
    cluster.add_user("promoted", "read /public")
    with cluster.connect("promoted") as c:
        c.send_raw(pack([0, 99, "query", ["slow.run", None]]) * 400)
        cluster.cli("user", "allow", "promoted", "admin", "/", check=True)
        same([c.receive()[2] for _ in range(400)], [None] * 400)


@rule
def removing_anybody_closes_the_connections_without_a_key():
    cluster.cli("user", "allow", "anybody", "read", "/public", check=True)
    client = zk_client.Client(cluster.zookeeper, 40000, cluster.tls)
    cluster.cli("user", "remove", "anybody", check=True)
    client.sock.settimeout(20)
    same(client.sock.recv(1), b"")
    client.sock.close()


@rule
def a_repeated_hello_is_not_audited():
    cluster.add_user("repeater", "read /public")
    with cluster.connect("repeater") as c:
        c.call("hello", 1, key=cluster.keys["repeater"])
        same(refusal(c, "get", "/last"), "not_permitted")
    wait_for(lambda: "path=/last" in audit(), "the denial is recorded")
    same(sum("user=repeater" in line and "do=login" in line for line in audit().splitlines()), 1)


@rule
def the_audit_log_reports_denials_that_a_burst_has_displaced():
    with cluster.connect("reader") as c:
        def floods():
            c.send_raw(b"".join(pack([0, 99, "get", ["/x%d" % i]]) for i in range(3000)))
            for _ in range(3000):
                c.receive()
            return "denied requests could not be recorded" in audit()
        assert "could not be recorded" not in audit()
        wait_for(floods, "a `missing` line is written")


run(cluster.log_tails)
