"""init.py -- only `tidelock init` creates a cluster, and it works once."""
import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from hosts import Host, Hosts, print_logs, wait_voters  # noqa: E402
from tidelock import Cluster, begin, rule, run, same, wait_for, wait_reads  # noqa: E402

begin(200)
del os.environ["TIDELOCK_TEST_INIT"]
WAITS = "run `tidelock init` once"


def start_waiting(*hosts: Host) -> None:
    for host in hosts:
        host.start()
    for host in hosts:
        host.wait_log(WAITS)
        status = wait_for(lambda h=host: Cluster.told_at(h.client), "it responds")
        same(status["cluster_id"], 0, "the cluster ID")


def empty(host: Host) -> None:
    host.stop()
    for path in (host.data, host.data + ".member", host.config + ".member"):
        shutil.rmtree(path, ignore_errors=True)


def has_permission(host: Host) -> bool:
    return os.path.exists(host.data + "/may-create")


@rule
def init_needs_all_members_and_leaves_no_permission_behind() -> None:
    hosts = Hosts()
    start_waiting(*hosts[:2])
    assert "no cluster was created" in hosts[0].tidelock("init", "--timeout", "1s", status=3)
    assert not any(map(has_permission, hosts))
    start_waiting(hosts[2])
    assert "was created" in hosts[0].tidelock("init")
    wait_voters(*hosts)
    assert "already exists" in hosts[1].tidelock("init")
    assert not any(map(has_permission, hosts))
    for host in hosts:
        empty(host)
    start_waiting(*hosts)


@rule
def an_emptied_first_server_waits_for_the_cluster_that_it_had_created() -> None:
    first, other = hosts = Hosts(2, 1)
    start_waiting(first)
    first.tidelock("init")
    other.start()
    wait_voters(*hosts)
    hosts.write()
    first.tidelock("member", "demote", "1", "--force")
    other.stop()
    empty(first)
    start_waiting(first)
    other.start()
    wait_for(lambda: first.status()["leader"] == 2, "it follows the other server")
    hosts.check_writes(first)


@rule
def a_member_file_rejects_a_second_init() -> None:
    hosts = Hosts(2, 2)
    start_waiting(*hosts)
    hosts[0].tidelock("init")
    wait_voters(*hosts)
    hosts.stop()
    for host in hosts:
        shutil.rmtree(host.data)
    for host in hosts:
        host.start()
    assert "--force-new-cluster" in hosts[0].tidelock("init", status=None)
    assert not any(map(has_permission, hosts))


@rule
def a_single_server_on_loopback_needs_no_init_and_therefore_stays_alone() -> None:
    host, other = hosts = Hosts(2, 1, bootstrap="new")
    host.start()
    wait_reads(host.client)
    other.start()
    other.wait_failure("restart it with `bootstrap = auto`")
    assert "bootstrap = auto" in host.tidelock("member", "add", other.peer, status=None)
    host.stop()
    host.start("--bootstrap", "auto")
    other.start()
    wait_voters(*hosts)


run(print_logs)
