"""arm64.py -- the release's arm64 programs work under qemu-user, and share data with x86-64."""
import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from release_root import Root, SecuredCluster, unpack_tarball  # noqa: E402
from tidelock import begin, free_port, make_folder, rule, run, same, wait_for  # noqa: E402

begin(1800)
home = make_folder()


class Machine(Root):
    """The emulator needs this system's libraries, so the root directory stays."""

    def __init__(self, machine, *emulator):
        super().__init__("", unpack_tarball(machine) + "/bin", home)
        self.emulator = emulator

    def command(self, program, *words):
        return ["/usr/bin/env", "-C", home, *self.emulator, f"{self.programs}/{program}", *words]


arm, x86 = Machine("aarch64", "/usr/bin/qemu-aarch64"), Machine("x86_64")
cluster = SecuredCluster(arm, ("localhost",) * 3, [free_port() for _ in range(6)])


def count():
    return json.loads(cluster.do("call", "counter.add", '{"path": "/counter"}'))["value"]


def stat():
    return json.loads(cluster.do("get", "/arm", "-o", "json"))["stat"]


def restart_all_on(machine):
    for server in cluster.servers.values():
        server.terminate()  # which also writes the state database
    for server in cluster.servers.values():
        server.wait()
    cluster.root = machine
    for number in cluster.clients:
        cluster.start(number)
    cluster.leader()


@rule
def three_arm64_servers_survive_a_leader_kill():
    cluster.survive_leader_kill("/arm")
    same(count(), 1)
    cluster.do("lock", "/lock", "--", "/bin/true")


@rule
def data_directories_move_to_x86_64_and_back():
    before = stat()
    restart_all_on(x86)
    same((stat(), count()), (before, 2))
    restart_all_on(arm)
    same((stat(), count()), (before, 3))


@rule
def both_architectures_form_one_cluster():
    cluster.kill(1)
    cluster.start(1, x86)
    cluster.kill(2)  # so each write needs both architectures
    same(count(), 4)
    cluster.start(2)


@rule
def a_backup_is_restored_on_the_other_architecture():
    for saver, restorer in ((arm, x86), (x86, arm)):
        restart_all_on(saver)
        cluster.do("backup", "save", "saved")
        flags = ("--id", "1", "--data", make_folder() + "/data",
                 "--client", "127.0.0.1:%d" % free_port())
        restorer.do("tidelockd", "restore", "--from", "saved", *flags)
        server = restorer.start(*flags)
        get = ("tidelock", "--servers", f"unix:{flags[3]}/admin.sock", "get", "/arm")
        same(wait_for(lambda: restorer.run(*get).stdout, "it serves", 120).strip(), "again")
        server.kill()


run()
