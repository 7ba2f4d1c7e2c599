"""zookeeper_import.py ENSEMBLE [NODES] -- times a migration from an empty ZooKeeper ensemble.

ENSEMBLE is HOST:PORT, or `local` to start three ZooKeeper servers from TIDELOCK_PEERS (peers.sh).
Fills /bench with directories of 100 nodes of 100 bytes, and imports it into one durable server
with --follow. Then it writes 10,000 nodes, sends SIGTERM at once, and verifies the copy.
"""
import os
import signal
import struct
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from tidelock import TIDELOCK, Cluster, adopt, begin, make_folder  # noqa: E402
import zk_client as zk  # noqa: E402

WIDTH, CHANGED = 100, 10000


def multi(client: zk.Client, ops: list[tuple[int, bytes]]) -> None:
    body = b"".join(struct.pack(">i?i", kind, False, -1) + op for kind, op in ops)
    error, results = client.do(zk.MULTI, body + struct.pack(">i?i", -1, True, -1))
    assert error == zk.OK and struct.unpack_from(">i", results)[0] != -1, "is /bench absent?"


def children(directory: int) -> list[str]:
    return ["/bench/%d/%d" % (directory, n) for n in range(WIDTH - 1)]


def fill(ensemble: str, directories: int) -> None:
    client = zk.Client([ensemble], 40000)
    multi(client, [(zk.CREATE, zk.create("/bench"))])
    for first in range(0, directories, 20):
        multi(client, [(zk.CREATE, zk.create(path, b"x" * 100))
                       for d in range(first, min(first + 20, directories))
                       for path in ["/bench/%d" % d] + children(d)])


def change(ensemble: str) -> None:
    client = zk.Client([ensemble], 40000)
    for d in range(CHANGED // WIDTH):
        multi(client, [(zk.SET, zk.text(path.encode()) + zk.text(b"y" * 100) + b"\xff" * 4)
                       for path in ["/bench/%d" % d] + children(d)])


def start_ensemble() -> str:
    """Returns the leader's address. The servers stop when the script exits."""
    from compare.systems import ZooKeeper  # pylint: disable=import-outside-toplevel

    servers = ZooKeeper(make_folder())
    servers.start()
    return str(servers.address(servers.await_leader()))


def main() -> None:
    ensemble, nodes = sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else 1000000
    begin(3600)
    if ensemble == "local":
        ensemble = start_ensemble()
    fill(ensemble, nodes // WIDTH)
    cluster = Cluster(1)
    command = [TIDELOCK, "import", "zookeeper", ensemble + "/bench", "--servers", cluster.servers]
    begun = time.monotonic()
    follower = subprocess.Popen(command + ["--mirror", "--follow"], stderr=subprocess.PIPE)
    adopt(follower.pid)
    assert follower.stderr is not None
    line = follower.stderr.readline()
    assert b"following the source" in line, line
    print("first copy: %.1f s" % (time.monotonic() - begun), flush=True)
    change(ensemble)
    begun = time.monotonic()
    follower.send_signal(signal.SIGTERM)
    notes = follower.communicate()[1].decode()
    assert follower.returncode == 0, notes
    print("%sfinal pause: %.1f s" % (notes, time.monotonic() - begun), flush=True)
    begun = time.monotonic()
    subprocess.run(command + ["--verify"], check=True)
    print("verify: %.1f s" % (time.monotonic() - begun))


main()
