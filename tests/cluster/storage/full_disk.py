"""full_disk.py -- on full disks, deletes, sessions and strong reads keep working, growing writes
fail with disk_full, and freed space is used promptly. Servers can be stopped, killed and started
meanwhile.

Method: servers with small log segments, each on its own file system that the test fills. Mounting
needs root, so other users skip the test. ROUNDS defaults to 3; 100 rounds take a few minutes. Every
wait is for a condition.
"""
import os
import resource
import shutil
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from lua_process import Lua  # noqa: E402
from tidelock import (PATIENT, SECURITY, TIDELOCK, Closed, Cluster, Connection,  # noqa: E402
                      Server, Skip, begin, free_port, make_folder, refusal, rule, run, same,
                      wait_for, wait_reads)
import zk_client as zk  # noqa: E402

ROUNDS = int(os.environ.get("ROUNDS", "3"))
SEGMENT = 256 << 10
TMPFS = 24 << 20
BTRFS = 120 << 20  # the smallest possible size
SOON = 15  # seconds; less than any periodic job that would find the freed space by chance

begin(180 + 5 * ROUNDS)
mounted: list[str] = []


def unmount() -> None:
    for folder in mounted:
        subprocess.run(["umount", "-l", folder], check=False)
    mounted.clear()


def mount_tmpfs(folder: str) -> None:
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=%d" % TMPFS, "none", folder], check=True)
    mounted.append(folder)


def mount_btrfs(folder: str) -> None:
    image = folder + ".btrfs"
    with open(image, "wb") as file:
        file.truncate(BTRFS)
    subprocess.run(["mkfs.btrfs", "-q", image], check=True)
    # Without periodic commits, deleted files keep their space until the server asks for it.
    subprocess.run(["mount", "-o", "loop,commit=300", image, folder], check=True)
    mounted.append(folder)


class Disks:
    """Servers, each with its data on a disk of its own."""

    def __init__(self, count: int, mount=mount_tmpfs) -> None:  # type: ignore[no-untyped-def]
        self.ids = list(range(1, count + 1))
        self.folder = make_folder()
        self.clients = {i: "127.0.0.1:%d" % free_port() for i in self.ids}
        self.zookeeper = {i: "127.0.0.1:%d" % free_port() for i in self.ids}
        self.members = ",".join("%d=127.0.0.1:%d" % (i, free_port()) for i in self.ids)
        self.servers: dict[int, Server] = {}
        for i in self.ids:
            os.mkdir(self.disk(i))
            mount(self.disk(i))
            self.start(i)
        wait_reads(*self.clients.values())

    def disk(self, node: int) -> str:
        return os.path.join(self.folder, "disk-%d" % node)

    def start(self, node: int) -> None:
        self.servers[node] = Server(
            "--id", str(node), "--client", self.clients[node], "--members", self.members,
            "--zookeeper", self.zookeeper[node], *PATIENT,
            "--data", os.path.join(self.disk(node), "data"), "--log-segment-bytes", str(SEGMENT),
            "--log-keep-bytes", str(4 * SEGMENT), log=os.path.join(self.folder, "log-%d" % node))

    def fill(self, node: int) -> None:
        """Fills the disk, as another program might."""
        with open(os.path.join(self.disk(node), "filler"), "ab", 0) as file:
            for size in (1 << 20, 4096, 512):
                try:
                    while True:
                        file.write(bytes(size))
                except OSError:
                    pass

    def free(self, node: int) -> None:
        os.remove(os.path.join(self.disk(node), "filler"))

    def end(self) -> None:
        for node in list(self.servers):
            same(self.servers.pop(node).end(), 0, "the status of server %d" % node)


def need_root() -> None:
    if os.geteuid() != 0:
        raise Skip("only root can mount a disk")


def name_of(number: int) -> str:
    return "/n%05d" % number


def create_many(c: Connection, first: int, end: int) -> None:
    for number in range(first, end):
        c.call("create", name_of(number), b"%1000d" % number)


def wait_refused(c: Connection) -> None:
    """Waits until a growing write fails with disk_full."""
    numbers = iter(range(1000000))
    wait_for(lambda: refusal(c, "create", "/g%d" % next(numbers), bytes(1000)) == "disk_full",
             "what grows is refused")


def wait_taken(c: Connection) -> None:
    wait_for(lambda: refusal(c, "create", "/again", b"") in ("ok", "node_exists"),
             "writes are taken again", SOON)


def fill_all(disks: Disks) -> None:
    """A leader whose disk fills up hands over. That ends when it finds all disks full."""
    def settled() -> bool:
        told = [Cluster.told_at(address) for address in disks.clients.values()]
        return (all(t and all(m["disk_full"] for m in t["members"].values()) for t in told)
                and len({(t["leader"], t["round"]) for t in told}) == 1
                and any(t["serving"] for t in told))

    for node in disks.ids:
        disks.fill(node)
    for node in disks.ids:
        with Connection(disks.clients[node]) as other:
            wait_refused(other)
    wait_for(settled, "all servers know that all disks are full, and follow one leader")


def go_on_without_room(c: Connection, first: int, end: int) -> None:
    """Checks the operations that must work on a full disk."""
    opened = c.call("session.open", timeout_ms=20000)
    for number in range(first, end):
        c.call("delete", name_of(number))
        same(refusal(c, "get", name_of(number)), "no_node", "a strong read")
    c.call("session.renew", opened["id"])
    c.call("session.close", opened["id"])


@rule
def on_full_disks_deletes_sessions_and_strong_reads_go_on_everywhere() -> None:
    need_root()
    disks = Disks(3)
    with Connection(disks.clients[1]) as c:
        create_many(c, 0, 300)
        fill_all(disks)
        for node in disks.ids:
            with Connection(disks.clients[node]) as other:
                go_on_without_room(other, 100 * (node - 1), 100 * node - 50)
        for node in disks.ids:
            disks.free(node)
        wait_taken(c)
        same(refusal(c, "get", name_of(60)), "ok", "what was not deleted")
    disks.end()


@rule
def on_full_disks_a_holder_gets_the_error_and_releases_while_a_call_waits() -> None:
    need_root()
    disks = Disks(3)
    servers = ",".join(disks.clients.values())
    holder = Lua(servers)
    holder.do('c = assert(tidelock.connect { session = 60000 }); l = assert(c:lock("/l"))')
    with Connection(disks.clients[2]) as c:
        create_many(c, 0, 20)
        session = c.call("session.open", timeout_ms=60000)["id"]
        waiter = c.send("call", "lock.acquire", {"path": "/l"}, session=session, seq=1)
        wait_for(lambda: c.call("query", "lock.state", {"path": "/l"})["value"]["waiting"],
                 "the call waits")
        fill_all(disks)
        same(holder.do('local _, e = c:create("/x", "x"); return e.code .. tostring(e.maybe_done)'),
             "disk_fullfalse", "the holder's write")
        done = subprocess.run([TIDELOCK, "lock", "--servers", servers, "/free", "--", "true"],
                              capture_output=True, text=True, timeout=30, check=False)
        assert done.returncode != 0 and "disk_full" in done.stderr, done.stderr
        done = subprocess.run([TIDELOCK, "doctor", "--servers", servers], capture_output=True,
                              text=True, timeout=30, check=False)
        assert done.returncode != 0 and "is full" in done.stdout, done.stdout
        go_on_without_room(c, 0, 20)
        same(holder.do("return assert(l:release())"), "true", "the release")
        same(c.answer(waiter)["value"]["path"], "/l/holder", "the waiter's grant")
        same(refusal(c, "session.end", session), "ok", "an administrator's session.end")
    holder.kill()
    disks.end()


@rule
def on_full_disks_a_zookeeper_client_resumes_its_session_and_deletes() -> None:
    need_root()
    disks = Disks(3)
    client = zk.Client(list(disks.zookeeper.values()), 40000,
                       tls=SECURITY.context if SECURITY.enabled else None)
    resumes = 30
    same(client.do(zk.CREATE, zk.create("/mine", flags=zk.EPHEMERAL))[0], zk.OK, "a create")
    with Connection(disks.clients[1]) as c:
        create_many(c, 0, resumes)
        fill_all(disks)
        for number in range(resumes):
            client.connect()  # to the next server
            same(client.do(zk.CREATE, zk.create("/more"))[0], zk.QUOTA_EXCEEDED, "a create")
            same(client.do(zk.DELETE, zk.at(name_of(number)))[0], zk.OK, "a delete")
            same(refusal(c, "get", name_of(number)), "no_node", "the deleted node")
        same(refusal(c, "get", "/mine"), "ok", "the ephemeral node")
        same(client.do(zk.CLOSE)[0], zk.OK, "closeSession")
        same(refusal(c, "get", "/mine"), "no_node", "the ephemeral node")
    disks.end()


def stop_kill_and_start(disks: Disks, rounds: int) -> None:
    with Connection(disks.clients[1]) as c:
        create_many(c, 0, 2 * rounds + 20)
    for number in range(rounds):
        disks.fill(1)
        with Connection(disks.clients[1]) as c:
            wait_refused(c)
            same(refusal(c, "delete", name_of(2 * number)), "ok", "a delete")
        signo = (signal.SIGTERM, signal.SIGKILL)[number % 2]
        same(disks.servers.pop(1).end(signo), 0 if signo == signal.SIGTERM else -signo, "status")
        disks.start(1)
        disks.servers[1].wait_serving(disks.clients[1])
        with Connection(disks.clients[1]) as c:
            same(refusal(c, "get", name_of(2 * number)), "no_node", "what was deleted")
            same(refusal(c, "get", name_of(2 * number + 1)), "ok", "what was not")
            same(refusal(c, "delete", name_of(2 * number + 1)), "ok", "a delete after the start")
        if number % 2 == 1:
            disks.free(1)
            with Connection(disks.clients[1]) as c:
                wait_taken(c)
                c.call("delete", "/again")
    disks.end()


@rule
def a_server_is_stopped_killed_and_started_on_a_full_disk_again_and_again() -> None:
    need_root()
    stop_kill_and_start(Disks(1), ROUNDS)


@rule
def so_it_is_where_written_blocks_are_not_overwritten_in_place() -> None:
    need_root()
    if shutil.which("mkfs.btrfs") is None:
        raise Skip("no mkfs.btrfs, see .ci/packages")
    stop_kill_and_start(Disks(1, mount_btrfs), max(12, ROUNDS // 2))


@rule
def a_limit_on_the_size_of_files_is_a_full_disk() -> None:
    need_root()
    disks = Disks(1)
    pid, none = disks.servers[1].pid, resource.RLIM_INFINITY
    with Connection(disks.clients[1]) as c:
        create_many(c, 0, 100)
        # Now even the log cannot be written. Requests in flight fail, and later ones are rejected.
        resource.prlimit(pid, resource.RLIMIT_FSIZE, (4096, none))
        try:
            wait_refused(c)
        except Closed:
            pass
    with Connection(disks.clients[1]) as c:
        same(refusal(c, "create", "/more", b""), "disk_full", "a write")
        same(refusal(c, "get", name_of(99)), "ok", "a strong read")
        resource.prlimit(pid, resource.RLIMIT_FSIZE, (none, none))
        wait_taken(c)
        same(refusal(c, "delete", name_of(99)), "ok", "a delete")
    disks.end()


try:
    run()
finally:
    unmount()
