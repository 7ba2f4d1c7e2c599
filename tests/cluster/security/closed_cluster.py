"""closed_cluster.py -- a closed cluster stays closed, whatever one server's configuration says."""
import os
import signal
import sys
from typing import List, Optional

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import (PATIENT, Connection, Refused, Server, begin, free_port,  # noqa: E402
                      make_folder, rule, run, same, wait_for, wait_reads)

MODE = "/tidelock/access/mode"
REFUSAL = "set `tls` and `access = closed`"

begin(180)
os.environ["TIDELOCK_DEV"] = "1"  # the log then begins at slot 1, and a new member replays it
cluster = Secured(3, *PATIENT)
del os.environ["TIDELOCK_DEV"]
TLS = ["--tls", os.path.join(cluster.folder, "server.pem")]


def flags_of(server: int) -> List[str]:
    """Without the security settings."""
    flags = list(cluster.servers[server].process.args[1:])
    for name in ("--tls", "--access"):
        if name in flags:
            del flags[flags.index(name):flags.index(name) + 2]
    return flags


def start(server: int, access: str) -> None:
    cluster.servers[server].end()
    cluster.servers[server] = Server(*flags_of(server), *TLS, "--access", access)


def restart(server: int, access: str) -> None:
    start(server, access)
    cluster.wait_current()


def mode(server: int = 0) -> Optional[bytes]:
    cluster.wait_current()
    with cluster.root(server) as root:
        try:
            return bytes(root.call("get", MODE)["data"])
        except Refused as error:
            same(error.name, "no_node")
            return None


def refuses(server: Server) -> None:
    wait_for(lambda: server.process.poll() is not None, "the server exits", 20)
    same((server.end(), REFUSAL in server.text()), (1, True), server.text())


def lead(server: int) -> None:
    def leads() -> bool:
        cluster.cli("transfer", "--node", str(server + 1))
        return cluster.leader() == server
    wait_for(leads, "the server leads")


@rule
def a_new_cluster_is_recorded_as_closed_before_its_first_write() -> None:
    with cluster.root() as root:
        root.call("create", "/payroll", b"secret")
        record, first = (root.call("stat", path)["stat"]["czxid"] for path in (MODE, "/payroll"))
        assert record < first, (record, first)


@rule
def a_member_that_would_not_enforce_permissions_does_not_start() -> None:
    cluster.wait_current()
    cluster.servers[2].end()
    for security in ([], ["--access", "open"], [*TLS, "--access", "permissive"]):
        refuses(Server(*flags_of(2), *security))
    restart(2, "closed")


@rule
def a_server_that_would_not_enforce_permissions_does_not_join() -> None:
    refuses(Server("--data", make_folder() + "/data", "--join", cluster.addresses[0], *TLS,
                   "--access", "open", "--admin", "off", "--peer", "127.0.0.1:%d" % free_port(),
                   "--client", "127.0.0.1:%d" % free_port()))
    with cluster.root() as root:
        same(len(root.call("status")["members"]), 3, "the members")


@rule
def a_restored_backup_is_closed_too() -> None:
    cluster.cli("backup", "save", "saved", check=True)
    address = "127.0.0.1:%d" % free_port()
    flags = ["--id", "1", "--cluster", "prod", "--data", make_folder() + "/data",
             "--client", address, "--admin", "off"]
    restore = Server("restore", "--from", cluster.folder + "/saved", *flags)
    same(restore.process.wait(60), 0, restore.text())
    refuses(Server(*flags))


@rule
def an_administrator_opens_the_cluster_one_server_at_a_time() -> None:
    cluster.cli("set", MODE, "open", check=True)
    cluster.wait_current()
    for server in range(3):
        restart(server, "permissive")
    wait_for(lambda: mode() is None, "the record is deleted")
    with Connection(cluster.addresses[0]) as stranger:
        same(stranger.call("get", "/payroll")["data"], b"secret")


@rule
def a_new_member_of_an_opened_cluster_replays_its_closed_past() -> None:
    address = "127.0.0.1:%d" % free_port()
    new = Server("--data", make_folder() + "/data", "--join", cluster.addresses[0], "--learner",
                 *TLS, "--access", "permissive", "--admin", "off", "--client", address,
                 "--peer", "127.0.0.1:%d" % free_port())
    wait_reads(address)
    cluster.cli("member", "remove", "4", check=True)
    new.end()


@rule
def a_closed_leader_waits_for_the_members_that_are_still_permissive() -> None:
    restart(0, "closed")
    lead(0)
    wait_for(lambda: cluster.status(0)["uptime_ms"] > 5000, "the leader has had all reports")
    same(mode(), None)


@rule
def a_member_that_missed_the_closing_stops_when_it_catches_up() -> None:
    restart(1, "closed")
    cluster.servers[2].end(signal.SIGKILL)
    wait_for(lambda: cluster.cli("get", MODE)[1].strip() == "closed", "the record is written")
    start(2, "permissive")
    refuses(cluster.servers[2])
    restart(2, "closed")


run(cluster.log_tails)
