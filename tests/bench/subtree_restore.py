"""subtree_restore.py [NODES [BYTES]] -- the time and memory of `tidelock backup restore`.

Fills /bench on one durable server with NODES nodes (default 100,000) of BYTES bytes (default 100),
deletes it, and restores it: from a backup, and from an older backup plus the archive. The CPU time
and the peak memory are those of the command, and include the pages of its temporary files.
"""
import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from tidelock import (TIDELOCK, Connection, Server, begin, free_port, make_folder,  # noqa: E402
                      same)

NODES = int(sys.argv[1]) if len(sys.argv) > 1 else 100000
BYTES = int(sys.argv[2]) if len(sys.argv) > 2 else 100
WIDTH = 1000
ADDRESS = "127.0.0.1:%d" % free_port()


def start() -> Server:
    server = Server("--id", "1", "--data", "data", "--client", ADDRESS, "--admin", "off",
                    "--archive", "archive")
    server.wait_serving(ADDRESS)
    return server


def tidelock(*words: str) -> None:
    subprocess.run([TIDELOCK, *words], check=True, stdout=subprocess.DEVNULL)


def position() -> tuple[int, int]:
    """The newest zxid, and the number of nodes in the last directory."""
    with Connection(ADDRESS, 60) as c:
        result = c.call("stat", "/bench/%d" % ((NODES - 1) // WIDTH))
        return result["zxid"], result["stat"]["numChildren"]


def fill() -> None:
    step = max(1, min(500, 500000 // (BYTES + 50)))
    with Connection(ADDRESS, 60) as c:
        for first in range(0, NODES, step):
            c.call("multi", [["create", "/bench/%d/%d" % divmod(n, WIDTH), bytes(BYTES),
                              {"parents": True}] for n in range(first, min(first + step, NODES))])


def measure(name: str, *words: str) -> None:
    begun = time.monotonic()
    with subprocess.Popen([TIDELOCK, "backup", "restore", *words, "/bench", "--yes"],
                          stdout=subprocess.DEVNULL) as process:
        _, result, usage = os.wait4(process.pid, 0)
    same(result, 0, "the exit status")
    print("%-22s %6.1f s elapsed %6.1f s CPU %5d MiB" % (
        name, time.monotonic() - begun, usage.ru_utime + usage.ru_stime, usage.ru_maxrss >> 10))


def main() -> None:
    begin(1200)
    os.chdir(make_folder())
    os.environ["TIDELOCK_SERVERS"] = ADDRESS
    server = start()
    tidelock("backup", "save", "empty")
    fill()
    zxid, nodes = position()
    tidelock("backup", "save", "full")
    server.end()  # writes the archive
    start()
    for name, words in (("from the archive", ("empty", "--archive", "archive", "--to-zxid",
                                              str(zxid))), ("from a backup", ("full",))):
        tidelock("delete", "/bench", "--recursive")
        measure(name, *words)
        same(position()[1], nodes, "the number of nodes")
    measure("again, with no change", "full")


main()
