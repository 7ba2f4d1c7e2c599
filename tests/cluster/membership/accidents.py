"""accidents.py -- a lost disk, a wrong address or a repeated restore creates no second cluster and
ruins no other cluster."""
import os
import shutil
import signal
import sys
import tempfile
from typing import Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from hosts import Host, Hosts, print_logs, wait_voters  # noqa: E402
from tidelock import (Closed, Connection, Skip, begin, copy_data, free_port, rule,  # noqa: E402
                      run, same, wait_for, wait_reads)
from zk_client import Client, Expired, Lost  # noqa: E402

begin(200)
EMPTIED = "the server was a member of a cluster"


def grown(bootstrap: str) -> Hosts:
    """A stopped cluster of two, whose first server had created it alone and has lost its data."""
    hosts = Hosts(2, 1, bootstrap=bootstrap).start()
    hosts.write()
    hosts[0].tidelock("member", "demote", "1", "--force")
    hosts.stop()
    os.rename(hosts[0].data, hosts[0].data + ".lost")
    return hosts


def forget(host: Host) -> None:
    for path in (host.data, host.config):
        shutil.rmtree(path + ".member")


@rule
def an_emptied_single_founder_exits_while_either_member_file_remains() -> None:
    founder = grown("new")[0]
    for path in (founder.data, founder.config):
        os.rename(path + ".member", path + ".away")
        founder.start()
        founder.wait_failure(EMPTIED)
        os.rename(path + ".away", path + ".member")
    assert EMPTIED in founder.run("--check-config", status=2)
    founder.start("--force-new-cluster")
    wait_voters(founder)


@rule
def a_forgotten_join_creates_no_cluster_and_a_late_one_is_not_ignored() -> None:
    founder, other = hosts = Hosts(2, 1, bootstrap="new")
    founder.start()
    other.configure(id=4)
    other.start("--client", other.client.replace("127.0.0.1", "0.0.0.0"), "--access", "open",
                "--advertise", other.client)
    other.wait_failure("neither `join` nor `members`")
    other.configure(id=1)
    other.start()
    wait_voters(other)
    other.stop()
    other.configure(id=1, join=founder.client)
    other.start()
    other.wait_failure("has created a cluster of its own")
    other.start("--rejoin")
    wait_voters(*hosts)
    hosts.write()
    founder.stop(signal.SIGKILL)
    founder.start("--join", other.client)  # its cluster has grown
    wait_voters(*hosts)
    hosts.check_writes(founder)


@rule
def with_auto_it_waits_and_rejoins() -> None:
    founder, other = hosts = grown("auto")
    for _ in range(2):
        founder.stop()
        founder.start()
        founder.wait_log(EMPTIED)
        same(founder.status()["cluster_id"], 0, "the cluster ID")
    other.start()
    wait_for(lambda: founder.status()["leader"] == 2, "it follows the other server")
    hosts.check_writes(founder)


@rule
def without_member_files_a_late_call_stops_it_and_keeps_its_data() -> None:
    founder, other = hosts = grown("auto")
    forget(founder)
    founder.start()
    wait_voters(founder)
    founder.tidelock("create", "/new")
    other.start()
    founder.wait_failure("This server's data is intact")
    hosts.stop()
    founder.start()
    wait_voters(founder)
    founder.tidelock("get", "/new")


@rule
def one_member_file_keeps_all_emptied_members_from_bootstrapping() -> None:
    hosts = Hosts().start()
    hosts.stop()
    for host in hosts:
        shutil.rmtree(host.data)
    for host in hosts[1:]:
        forget(host)
    for host in hosts:
        host.start()
    for host in hosts[1:]:
        wait_for(lambda h=host: h.server.text().count("waiting for the first contact") > 1,
                 "it keeps waiting")
    same([host.status()["cluster_id"] for host in hosts], [0, 0, 0], "the cluster IDs")
    hosts[0].stop()
    hosts[0].start("--force-new-cluster")
    wait_voters(*hosts)


@rule
def a_server_does_not_start_beside_its_unmounted_volume() -> None:
    host, = hosts = Hosts(1, 1)
    with tempfile.TemporaryDirectory(dir="/dev/shm") as volume:
        if os.stat(volume).st_dev == os.stat(hosts.folder).st_dev:
            raise Skip("the temporary directory is on /dev/shm")
        os.symlink(volume, host.data)
        hosts.start().write()
        host.stop()
        os.remove(host.data)
        host.start()
        host.wait_log("is not mounted")
        assert host.server
        same(host.server.process.wait(60), 75, "exit status")
        shutil.rmtree(host.data)
        os.symlink(volume, host.data)
        hosts.start().check_writes(host)
        host.stop()


@rule
def an_old_copy_never_starts_even_if_no_peer_remembers_but_can_be_recovered() -> None:
    hosts = Hosts(2, 2).start()
    hosts.write()
    host = hosts[0]
    hosts.wait_applied(host)
    host.stop()
    copy_data(host.data, host.data + ".copy")
    host.start()
    wait_voters(*hosts)
    hosts.stop()
    shutil.rmtree(host.data)
    os.rename(host.data + ".copy", host.data)
    for _ in range(2):
        host.start()
        host.wait_failure("is an old copy")
    host.run("recover", "--i-lost-the-majority")
    host.start()
    hosts.check_writes(host)


def rebuilt_twice(how: str) -> Tuple[Host, Host]:
    """Two stopped servers that have each served as the only successor of one cluster."""
    hosts = Hosts(2, 2).start()
    backup = hosts.backup()
    hosts.stop()
    for host in hosts:
        if how == "restore":
            host.run("set-aside")
            host.run("restore", "--from", backup, "--accept-loss")
        else:
            host.run("recover", "--i-lost-the-majority")
        host.start()
        wait_voters(host)
        host.stop()
    return hosts[0], hosts[1]


@rule
def a_restored_server_that_restarts_yields_to_a_serving_one() -> None:
    earlier, later = rebuilt_twice("restore")
    earlier.start()
    wait_voters(earlier)
    later.start()
    later.wait_failure("already belongs to another cluster")
    earlier.tidelock("create", "/served")


@rule
def of_two_serving_recovered_servers_the_earlier_one_stops() -> None:
    earlier, later = rebuilt_twice("recover")
    earlier.start()
    wait_voters(earlier)
    assert earlier.server
    earlier.server.process.send_signal(signal.SIGSTOP)
    later.start()
    wait_voters(later)
    earlier.server.process.send_signal(signal.SIGCONT)
    earlier.wait_failure("already belongs to another cluster")
    later.tidelock("create", "/served")


@rule
def a_restored_server_and_a_stranger_at_a_former_address_both_serve() -> None:
    restored, stranger = rebuilt_twice("restore")
    stranger.run("set-aside")
    stranger.configure(id=2, members="2=" + stranger.peer, cluster="other")
    for host in (stranger, restored):
        host.start()
        wait_voters(host)
    restored.tidelock("create", "/served")
    for host in (restored, stranger):
        wait_voters(host)


@rule
def a_mistyped_member_add_leaves_the_other_cluster_alone() -> None:
    mine, bystander = Hosts(2, 1)
    bystander.configure(id=2, members="2=" + bystander.peer, bootstrap="auto")
    for host in (mine, bystander):
        host.start()
        wait_voters(host)
    mine.tidelock("member", "add", bystander.peer)
    bystander.wait_log("peer refused")
    wait_voters(bystander)
    bystander.tidelock("create", "/served")


@rule
def an_empty_single_server_at_a_reserved_address_creates_no_cluster() -> None:
    mine, empty = Hosts(2, 1)
    mine.start()
    wait_voters(mine)
    mine.tidelock("member", "add", empty.peer)
    empty.configure(id=2, members="2=" + empty.peer)
    empty.start()
    empty.wait_failure("its address is registered in one cluster")


@rule
def a_client_that_connects_before_the_bootstrap_has_to_reconnect_and_learns_the_id() -> None:
    first, second = Hosts(2, 2)
    first.start()
    wait_for(lambda: "node" in first.status(), "it listens")
    with Connection(first.client, 30, hello=False) as early:
        assert "founding" not in early.call("hello", 2, members=True)
        second.start()
        try:
            while True:
                early.receive()
        except Closed as e:
            assert "closed the connection" in str(e), e
    with Connection(first.client) as late:
        assert late.hello["founding"] != 0


@rule
def a_zookeeper_client_keeps_its_session_past_another_cluster() -> None:
    port = "127.0.0.1:%d" % free_port()
    host, = hosts = Hosts(1, 1, zookeeper=port).start()
    wait_reads(host.client)  # a session is marked only once the cluster has its ID
    client = Client([port], 40000)
    host.stop()
    os.rename(host.data, host.data + ".own")
    hosts.start()
    wait_reads(host.client)
    try:
        client.greet(port)
        raise AssertionError("the other cluster accepted the client")
    except Expired as e:
        raise AssertionError("the other cluster ended the session") from e
    except Lost:
        host.wait_log("from another cluster")
    host.stop()
    shutil.rmtree(host.data)
    os.rename(host.data + ".own", host.data)
    hosts.start()
    client.connect()


run(print_logs)
