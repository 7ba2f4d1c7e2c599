"""full_disk_expiry_keys.py -- on a full disk, the reserve has room for new expiry keys.

Method: one server on a tmpfs, which only root can mount. Its nodes have long, similar paths and
different TTLs, so their new expiry keys take more space than all that was stored before.
"""
import contextlib
import os
import re
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import begin, make_folder, refusal, rule, run, same, wait_for  # noqa: E402

PATHS = ["/a/%s/%06d" % ("x" * 690, i) for i in range(50000)]
DAY_MS = 86400000
DISK_MB = 600
PATIENCE = 100  # seconds; compactions are slow on a busy machine

if os.geteuid() != 0:
    print("1..0 # SKIP only root can mount a file system")
    sys.exit(0)
begin(900)


def in_multis(client, operations, at_once=200):
    client.socket.settimeout(PATIENCE)
    for first in range(0, len(operations), at_once):
        client.call("multi", operations[first:first + at_once])


@contextlib.contextmanager
def cluster_on_tmpfs():
    path = make_folder()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=%dm" % DISK_MB, "none", path], check=True)
    try:
        cluster = Secured(1, "--log-segment-bytes", "33554432", "--log-keep-bytes", "33554432",
                          folder=path)
        cluster.add_user("a", "read,create,write,delete /a")
        with cluster.root() as root:
            root.call("create", os.path.dirname(PATHS[0]), b"", parents=True)
        try:
            yield cluster
        except Exception:
            cluster.log_tails()
            raise
        same(cluster.servers[0].end(), 0, "the exit status")
    finally:
        subprocess.run(["umount", "-l", path], check=False)


def fill(cluster, probe=bytes(100000)):
    cluster.restart(0, signal.SIGTERM)  # the reserve forgets the burst of creates
    with cluster.root() as root:
        with open(cluster.folder + "/filler", "ab", 0) as file, contextlib.suppress(OSError):
            for _ in range(DISK_MB + 1):
                file.write(bytes(1 << 20))
        wait_for(lambda: refusal(root, "create", "/probe-", probe, sequential=True)
                 == "disk_full", "creates fail with disk_full", 60)


@rule
def parents_that_lose_their_children_can_be_renewed_and_deleted():
    with cluster_on_tmpfs() as cluster:
        with cluster.connect("a") as a:
            in_multis(a, [op for i, path in enumerate(PATHS) for op in (
                ["create", path, None, {"ttl_ms": DAY_MS + i}], ["create", path + "/c", None])], 50)
        fill(cluster)
        with cluster.connect("a") as a:
            in_multis(a, [["delete", path + "/c"] for path in PATHS])
        cluster.restart(0, signal.SIGKILL)
        with cluster.connect("a") as a:
            in_multis(a, [["touch", PATHS[i * 97 % len(PATHS)]] for i in range(len(PATHS))])
            in_multis(a, [["delete", path] for path in PATHS])
            wait_for(lambda: refusal(a, "create", "/a/again", bytes(100000)) == "ok",
                     "a create succeeds", PATIENCE)


def logged_needs(cluster):
    with open(cluster.servers[0].log, encoding="utf-8") as file:
        return re.findall(r"needs_bytes=([1-9]\d*)", file.read())


@rule
def writes_resume_with_the_space_that_the_log_names():
    with cluster_on_tmpfs() as cluster:
        fill(cluster, b"")  # large probes would enlarge the reserve after the log line
        needed = int(wait_for(lambda: logged_needs(cluster), "the log names the space")[-1])
        same(needed < 16 << 20, True, "whether an empty tree needs less than 16 MiB")
        filler = cluster.folder + "/filler"
        os.truncate(filler, os.path.getsize(filler) - needed - (1 << 20))  # 1 MiB for rounding
        with cluster.root() as root:
            wait_for(lambda: refusal(root, "create", "/again", b"") == "ok", "a create succeeds")


run()
