"""one_cluster.py -- no single mistake creates a second cluster or lowers a fencing token."""
import os
import shutil
import signal
import socket
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from hosts import Hosts, print_logs, wait_voters  # noqa: E402
from tidelock import begin, rule, run, same, wait_for  # noqa: E402

begin(600)
LOST = "--i-lost-the-majority"


def restored_everywhere():
    hosts = Hosts().start()
    hosts.write()
    backup = hosts.backup()
    hosts.stop()
    for host in hosts:
        host.run("set-aside")
        assert "one machine only" in host.run("restore", "--from", backup, "--accept-loss")
    return hosts


def rejoin(hosts, *empty):
    for host in empty:
        host.stop()
        host.run("set-aside")
        host.start()
    wait_voters(*hosts)
    for host in hosts:
        hosts.check_writes(host)
    hosts.write()


@rule
def a_cluster_that_replaces_a_wiped_one_has_higher_zxids_of_at_most_14_digits():
    hosts = Hosts(bootstrap="new").start()
    hosts.write()
    hosts.stop()
    for host in hosts:
        shutil.rmtree(host.data)
        host.start("--force-new-cluster")
    hosts.write()
    assert hosts.zxid < 10 ** 14, hosts.zxid


@rule
def a_new_cluster_rebuilds_a_lost_state_from_its_log():
    hosts = Hosts(1, 1).start()
    hosts.write()
    hosts[0].stop(signal.SIGKILL)
    shutil.rmtree(os.path.join(hosts[0].data, "state"))
    hosts.start().check_writes(hosts[0])
    hosts.write()


@rule
def only_the_first_of_several_restored_servers_serves():
    first, second, third = hosts = restored_everywhere()
    first.start()
    wait_voters(first)
    second.start()
    second.wait_failure("already belongs to another cluster")
    first.stop()
    second.start()
    second.wait_failure("already belongs to another cluster")
    assert "another cluster" in second.run("--check-config", status=2)
    first.start()
    rejoin(hosts, second, third)


@rule
def at_most_one_serves_if_restored_servers_start_together():
    hosts = restored_everywhere()
    for host in hosts:
        host.start()
    wait_for(lambda: sum(h.has_exited() for h in hosts) >= 2, "two servers exit", 40)
    hosts.stop()
    hosts[1].start("--force-new-cluster")
    wait_voters(hosts[1])
    rejoin(hosts, hosts[0], hosts[2])


@rule
def a_restored_server_waits_while_most_other_machines_are_silent():
    hosts = restored_everywhere()
    silent = [socket.create_server(("127.0.0.1", int(h.peer.split(":")[1]))) for h in hosts[1:]]
    hosts[0].start()
    hosts[0].wait_log("cannot be reached")
    same(hosts[0].status()["leader"], 0, "the leader")
    silent.pop().close()
    wait_voters(hosts[0])
    silent.pop().close()


@rule
def a_restored_server_serves_only_after_every_former_member_has_returned_empty():
    first, second, third = hosts = Hosts().start()
    hosts.write()
    backup = hosts.backup()
    hosts.stop()
    for host in first, second:
        host.run("set-aside")
    first.run("restore", "--from", backup)
    second.configure(join=first.client)
    for host in hosts:
        host.start()
    wait_for(lambda: first.status().get("awaited") == third.peer, "only the third is awaited")
    first.wait_log("may have newer writes")
    same(first.status()["leader"], 0, "the leader")
    rejoin(hosts, third)


@rule
def a_restore_at_another_address_waits_while_the_old_cluster_runs():
    old, spare = Hosts(2, 1)
    old.start()
    wait_voters(old)
    old.tidelock("backup", "save", old.data + ".backup")
    spare.configure(id=1)
    spare.run("restore", "--from", old.data + ".backup", "--accept-loss")
    spare.start()
    spare.wait_log("the old cluster is still running")
    same(spare.status()["leader"], 0, "the leader")
    old.stop()
    wait_voters(spare)


@rule
def a_recovery_beside_a_running_majority_neither_serves_nor_stops_it():
    hosts = Hosts().start()
    hosts.write()
    hosts.wait_applied(hosts[0])
    hosts[0].stop()
    hosts[0].run("recover", LOST)
    hosts[0].start()
    hosts[0].wait_log("the old cluster is still running")
    same(hosts[0].status()["leader"], 0, "the leader")
    rejoin(hosts, hosts[0])


def rebuilt_without_the_others(how):
    """The first server is a new cluster, and the others have learned that they are obsolete."""
    hosts = Hosts().start()
    hosts.write()
    for host in hosts:
        hosts.wait_applied(host)
    backup = hosts.backup()
    hosts.stop()
    if how == "restore":
        hosts[0].run("set-aside")
        hosts[0].run("restore", "--from", backup, "--accept-loss")
    else:
        hosts[0].run("recover", LOST)
    hosts[0].start()
    wait_voters(hosts[0])
    hosts.write()
    for host in hosts[1:]:
        host.start()
        host.wait_log("run `tidelockd set-aside` on the stopped server")
    return hosts


def expect_no_start(*obsolete):
    for host in obsolete:
        host.stop(signal.SIGKILL)
        host.start()
        host.wait_failure("this server's data is obsolete")


@rule
def servers_stay_obsolete_after_a_restore_until_they_are_forced():
    first, *old = rebuilt_without_the_others("restore")
    first.stop()
    expect_no_start(*old)
    assert "obsolete" in old[0].run("--check-config", status=2)
    for host in old:
        host.start("--force-new-cluster")
    wait_for(lambda: all(h.status()["leader"] != 0 for h in old), "the old cluster serves", 60)
    old[0].stop()
    old[0].start()
    wait_for(lambda: old[0].status()["leader"] != 0, "the flag is needed only once", 60)


@rule
def servers_stay_obsolete_after_a_recovery_and_the_commands_report_it():
    first, second, third = rebuilt_without_the_others("recover")
    first.stop()
    for command in ("status", "doctor"):
        wait_for(lambda c=command: "server 2 has obsolete data" in second.tidelock(c, status=None),
                 command + " reports the obsolete server", 60)
    expect_no_start(second, third)
    second.run("recover", LOST)
    second.start()
    wait_voters(second)


@rule
def a_repeated_rejoin_keeps_the_data_that_the_quorum_needs():
    first, second, third = hosts = rebuilt_without_the_others("recover")
    flags = ("--bootstrap", "new", "--join", first.client, "--rejoin")
    third.stop()
    second.stop()
    second.start(*flags)
    wait_voters(first, second)
    hosts.stop()
    first.start()
    second.start(*flags)
    second.wait_log("cannot join yet")
    second.stop()
    same(len([n for n in os.listdir(second.data) if n.startswith("aside")]), 1, "copies set aside")
    second.start()
    hosts.write()
    hosts.check_writes(second)


@rule
def emptied_initial_members_do_not_form_a_cluster_beside_a_later_member():
    hosts = Hosts(4, bootstrap="new").start()
    initial, later = hosts[:3], hosts[3]
    hosts.write()
    hosts.wait_applied(later)
    for host in initial:
        host.stop(signal.SIGKILL)
    for host in initial:
        host.run("set-aside")
    initial[0].start()
    initial[0].wait_log("its address belongs to the cluster")
    later.stop()
    later.run("recover", LOST)
    later.start()
    wait_voters(later)
    for host in initial:
        host.stop()
        host.start("--bootstrap", "auto")
        wait_for(lambda h=host: h.status()["leader"] != 0, "it follows the recovered server", 40)
    wait_voters(*hosts)
    hosts.check_writes(initial[0])
    hosts.write()


@rule
def a_removed_server_returns_only_after_member_add():
    hosts = Hosts().start()
    removed = hosts[2]
    assert "only 2 voters" in hosts[0].tidelock("member", "remove", "3", "--force")
    wait_for(removed.has_exited, "the removed server exits", 40)
    shutil.rmtree(removed.data)
    removed.start()
    removed.wait_failure("was removed from the cluster")
    hosts[0].tidelock("member", "add", removed.peer)
    removed.start()
    wait_voters(*hosts)
    same([n for n in os.listdir(removed.data) if n.startswith("aside")], [], "files set aside")
    same(hosts[0].tidelock("ls", "/tidelock/removed"), "", "the records")


@rule
def a_server_joins_a_restored_cluster_in_which_another_has_its_id():
    hosts = Hosts(4)
    restored, replacement = hosts[2], hosts[3]
    for host in hosts[:3]:
        host.start()
    wait_voters(*hosts[:3])
    backup = os.path.join(hosts.folder, "backup")
    restored.tidelock("backup", "save", backup)
    hosts.stop()
    for host in hosts:
        host.run("set-aside")
    restored.run("restore", "--from", backup, "--accept-loss")
    restored.start()
    replacement.start()
    wait_voters(restored, replacement)
    same(replacement.status()["node"], 1, "the replacement's ID")
    hosts[0].start()
    wait_voters(restored, replacement, hosts[0])


run(print_logs)
