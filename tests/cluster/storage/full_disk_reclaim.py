"""full_disk_reclaim.py -- on a full disk, deleted data frees its space within seconds.

Method: one server on a tmpfs, which only root can mount. DISK_MB sets the size of the tmpfs.
"""
import contextlib
import os
import random
import signal
import subprocess
import sys
import time
from collections.abc import Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, Connection, Server, begin, free_port, make_folder,  # noqa: E402
                      refusal, rule, run, same, wait_for)

DISK_MB = int(os.environ.get("DISK_MB", "120"))
SEED = int(os.environ.get("SEED", "1"))
VALUE = bytes(900000)
SEGMENT_BYTES = 8 << 20

if os.geteuid() != 0:
    print("1..0 # SKIP only root can mount a file system")
    sys.exit(0)
begin(600 + DISK_MB // 10)
print("# seed %d" % SEED)
rng = random.Random(SEED)


class Disk:
    """A server with a file system of its own."""

    def __init__(self, path: str, keep_bytes: int) -> None:
        self.path, self.address = path, "127.0.0.1:%d" % free_port()
        self.keep_bytes = keep_bytes
        self.server = self.start()

    def start(self) -> Server:
        server = Server("--id", "1", "--client", self.address, "--data", self.path + "/data",
                        "--peer", "127.0.0.1:%d" % free_port(), "--log-segment-bytes",
                        str(SEGMENT_BYTES), "--log-keep-bytes", str(self.keep_bytes),
                        "--admin", "off")
        server.wait_serving(self.address)
        return server

    def fill(self) -> None:
        with open(self.path + "/filler", "ab", 0) as file, contextlib.suppress(OSError):
            for _ in range(DISK_MB + 1):
                file.write(bytes(1 << 20))

    def log_files(self) -> int:
        """The segments and the spare."""
        return sum(name.endswith((".seg", ".tmp")) for name in os.listdir(self.path + "/data/log"))

    def fill_and_restart(self) -> None:
        """Fills it again if the new server makes room by deleting files that it no longer needs."""
        same(self.server.end(signal.SIGTERM), 0, "the exit status")
        self.fill()
        self.server = self.start()
        with Connection(self.address) as c:
            def is_full() -> bool:
                if refusal(c, "create", "/probe-", b"", sequential=True) == "disk_full":
                    return True
                self.fill()
                return False
            wait_for(is_full, "creates fail with disk_full")


@contextlib.contextmanager
def mounted_disk(keep_bytes: int = SEGMENT_BYTES) -> Iterator[Disk]:
    path = make_folder()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=%dm" % DISK_MB, "none", path], check=True)
    try:
        disk = Disk(path, keep_bytes)
        yield disk
        same(disk.server.end(), 0, "the exit status")
    finally:
        subprocess.run(["umount", "-l", path], check=False)


def create_large(c: Connection, count: int) -> list[str]:
    """Creates up to `count` nodes in random order, so that the state's files overlap."""
    paths = []
    for number in rng.sample(range(100000), count):
        result = refusal(c, "create", "/n%05d" % number, VALUE)
        if result == "disk_full":
            break
        same(result, "ok", "a create")
        paths.append("/n%05d" % number)
    return paths


def wait_until_writable(c: Connection, seconds: int = 40) -> None:
    began = time.monotonic()
    wait_for(lambda: refusal(c, "create", "/again", VALUE) == "ok", "a create succeeds", seconds)
    print("# writable after %.1f s" % (time.monotonic() - began))


@rule
def deleting_some_nodes_frees_a_disk_that_the_server_filled() -> None:
    with mounted_disk() as disk, Connection(disk.address) as c:
        paths = create_large(c, 2 * DISK_MB)
        assert len(paths) < 2 * DISK_MB, "the disk did not fill up"
        deleted = len(paths) // 2
        print("# deleting %d of %d nodes" % (deleted, len(paths)))
        for path in paths[0:2 * deleted:2]:
            c.call("delete", path)
        wait_until_writable(c)
        same(c.call("get", paths[1])["data"], VALUE, "a node that was not deleted")


@rule
def a_compaction_of_mostly_live_data_fits_into_the_reserve() -> None:
    with mounted_disk() as disk:
        with Connection(disk.address) as c:
            paths = create_large(c, DISK_MB // 4)
        disk.fill_and_restart()
        with Connection(disk.address) as c:
            for path in rng.sample(paths, 6):
                c.call("delete", path)
            wait_until_writable(c)


@rule
def a_tree_that_consists_of_long_paths_can_be_deleted() -> None:
    with mounted_disk() as disk, Connection(disk.address) as c:
        def creates() -> list[list[object]]:
            return [["create", "/long/" + rng.randbytes(490).hex(), None] for _ in range(500)]
        c.call("create", "/long", None)
        assert any(refusal(c, "multi", creates()) == "disk_full" for _ in range(20 * DISK_MB))
        command = [TIDELOCK, "delete", "--recursive", "/long", "--servers", disk.address]

        def is_deleted() -> bool:
            """The small log can be full for as long as a compaction takes."""
            subprocess.run(command, stdout=subprocess.DEVNULL, check=False)
            return refusal(c, "stat", "/long") == "no_node"
        wait_for(is_deleted, "the tree is deleted", 300)
        wait_until_writable(c, 200)  # compactions are slow on a busy machine


@rule
def closing_a_session_frees_its_stored_results() -> None:
    with mounted_disk() as disk:
        with Connection(disk.address) as c:
            c.call("create", "/large", VALUE)
            opened = c.call("session.open", timeout_ms=60000)
            for seq in range(1, 9):
                c.call("multi", [["get", "/large"]], session=opened["id"], seq=seq, ack=0)
        disk.fill_and_restart()
        with Connection(disk.address) as c:
            c.call("session.attach", opened["id"], opened["secret"])
            c.call("session.close", opened["id"])
            wait_until_writable(c)


@rule
def space_of_nodes_deleted_just_before_a_crash_is_freed_after_the_restart() -> None:
    with mounted_disk() as disk:
        with Connection(disk.address) as c:
            paths = create_large(c, DISK_MB // 4)
        disk.fill_and_restart()
        with Connection(disk.address) as c:
            c.call("multi", [["delete", path] for path in paths[1:]])
        disk.server.end(signal.SIGKILL)
        disk.server = disk.start()
        with Connection(disk.address) as c:
            for path in paths[1:len(paths) // 2]:
                wait_for(lambda: refusal(c, "create", path, VALUE) == "ok", "a create succeeds", 40)
            same(c.call("get", paths[0])["data"], VALUE, "the node that was not deleted")


@rule
def a_growing_log_leaves_the_released_reserve_to_the_compaction() -> None:
    paths = ["/%03d" % i + "x" * 1000 for i in range(100)]
    with mounted_disk(keep_bytes=DISK_MB << 20) as disk:
        with Connection(disk.address) as c:
            create_large(c, DISK_MB // 6)
            c.call("multi", [["create", path, None, {"ttl_ms": 10**9}] for path in paths])
        disk.fill_and_restart()
        files = disk.log_files()
        with Connection(disk.address) as c:
            for _ in range(2000):  # about 25 segments
                wait_for(lambda: refusal(c, "multi", [["touch", path] for path in paths]) == "ok",
                         "the nodes are touched", 60)
                assert disk.log_files() <= files, "the log took space for another file"


@rule
def after_a_crash_the_log_leaves_the_released_reserve_to_the_compaction() -> None:
    with mounted_disk(keep_bytes=DISK_MB << 20) as disk:
        with Connection(disk.address) as c:
            paths = create_large(c, DISK_MB // 4)
        same(disk.server.end(signal.SIGTERM), 0, "the exit status")
        # What a crash during a compaction leaves: free space, but less than the whole reserve.
        for name in "/data/log/spare.seg", "/data/log/spare.tmp", "/data/state/reserve.tmp":
            with contextlib.suppress(FileNotFoundError):
                os.remove(disk.path + name)
        disk.fill()
        os.truncate(disk.path + "/filler",
                    os.path.getsize(disk.path + "/filler") - len(paths) * len(VALUE))
        files = disk.log_files()
        disk.server = disk.start()
        with Connection(disk.address) as c:
            wait_for(lambda: "no space for the next segment" in disk.server.text() or
                     disk.log_files() > files, "the log has tried to prepare a segment")
            assert disk.log_files() <= files, "the log took space for another file"
            c.call("multi", [["delete", path] for path in paths])
            wait_until_writable(c)


run()
