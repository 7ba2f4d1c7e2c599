"""state_corruption.py -- a server with corrupt, truncated or missing state files fetches another
server's snapshot automatically, and keeps its log, its votes and its old files. A single server
reports the remedy.

Method: three servers whose logs do not reach back to the beginning; the files of one that was
stopped are damaged by hand. Every wait is for a condition.
"""
import contextlib
import glob
import os
import subprocess
import sys
from typing import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCKD, Closed, Connection, Refused, Server, begin,  # noqa: E402
                      free_port, make_folder, refusal, rule, run, same, wait_for)

IDS = (1, 2, 3)
LARGE = 900_000  # a few of these force a flush and a log truncation
COUNT = 7

begin(100)


def connect(address: str) -> Connection | None:
    try:
        return Connection(address)
    except Closed:
        return None


def data_of(i: int) -> bytes:
    return b"%d-" % i + b"x" * LARGE


def write(c: Connection) -> None:
    wait_for(lambda: refusal(c, "create", "/a", b"a") == "ok", "it serves")
    for i in range(COUNT):
        c.call("create", "/large-%d" % i, data_of(i))


def newest(state: str, pattern: str) -> str:
    return max(glob.glob(os.path.join(state, pattern)), key=os.path.getsize)


def overwrite(path: str, at: int, data: bytes) -> None:
    with open(path, "r+b") as f:
        f.seek(at)
        f.write(data)


def garbage_in_manifest(state: str) -> None:
    overwrite(newest(state, "MANIFEST-*"), 0, b"garbage " * 8)


def garbage_in_current(state: str) -> None:
    overwrite(os.path.join(state, "CURRENT"), 0, b"garbage")


def no_current(state: str) -> None:
    os.unlink(os.path.join(state, "CURRENT"))


def no_file(state: str) -> None:
    os.unlink(newest(state, "*.sst"))


def cut_file(state: str) -> None:
    path = newest(state, "*.sst")
    os.truncate(path, os.path.getsize(path) // 2)


def one_bit(state: str) -> None:
    for path in glob.glob(os.path.join(state, "*.sst")):
        with open(path, "rb") as f:
            at = f.read().find(b"x" * 1000)
        if at >= 0:
            overwrite(path, at + 500, b"y")


def no_directory(state: str) -> None:
    for path in glob.glob(os.path.join(state, "*")):
        os.unlink(path)
    os.rmdir(state)


def segments(folder: str) -> list[int]:
    """The first eight hex digits of a segment's name count from 1; the others vary."""
    names = glob.glob("[0-9]*.seg", root_dir=os.path.join(folder, "log"))
    return [int(name[:8], 16) for name in names]


def cut_log(address: str, folder: str) -> None:
    """Writes until the log has lost all of its present segments. Which of them holds the first slot
    varies, and a server that joined late may have too little in its log to cut it."""
    last = max(segments(folder))

    def is_cut_after_write() -> bool:
        with contextlib.suppress(Closed, Refused), Connection(address) as c:
            c.call("set", "/a", b"a" * LARGE)
        return min(segments(folder)) > last

    wait_for(is_cut_after_write, "its log does not reach back")


@rule
def whatever_is_damaged_comes_from_another_server() -> None:
    folder = make_folder()
    clients = {i: "127.0.0.1:%d" % free_port() for i in IDS}
    members = ",".join("%d=127.0.0.1:%d" % (i, free_port()) for i in IDS)

    def data(node: int) -> str:
        return os.path.join(folder, "data-%d" % node)

    def start(node: int) -> Server:
        return Server("--id", str(node), "--client", clients[node], "--members", members,
                      "--data", data(node), "--log-segment-bytes", "65536", "--log-keep-bytes",
                      "2000000", "--cache-bytes", "1048576",
                      log=os.path.join(folder, "log-%d" % node))

    def has_all(node: int) -> bool:
        try:
            with Connection(clients[node]) as c:
                return all(c.call("get", "/large-%d" % i)["data"] == data_of(i)
                           for i in range(COUNT))
        except (Closed, Refused):  # it is starting, or installing a snapshot
            return False

    servers = {i: start(i) for i in IDS}
    with wait_for(lambda: connect(clients[1]), "server 1 listens") as c:
        write(c)
    wait_for(lambda: has_all(3), "server 3 has all")
    cut_log(clients[3], data(3))
    damages: list[Callable[[str], None]] = [garbage_in_manifest, garbage_in_current, no_current,
                                            no_file, cut_file, no_directory]
    for damage in damages:
        same(servers.pop(3).end(), 0, "the status of server 3")
        damage(os.path.join(data(3), "state"))
        servers[3] = start(3)
        wait_for(lambda: has_all(3), "after %s it has all again" % damage.__name__, 15)
    one_bit(os.path.join(data(3), "state"))  # while it runs, so that a request hits the damage
    wait_for(lambda: has_all(3) and "cannot read the state database" in servers[3].text(),
             "it is met")
    wait_for(lambda: has_all(3), "and then it has all again")
    same(len(glob.glob(os.path.join(data(3), "aside-*"))), len(damages) + 1, "what was set aside")
    for node in IDS:
        same(servers.pop(node).end(), 0, "the status of server %d" % node)


@rule
def a_log_that_has_everything_gives_the_state_back() -> None:
    folder, client = make_folder(), "127.0.0.1:%d" % free_port()
    words = ["--id", "1", "--client", client, "--data", os.path.join(folder, "data")]
    server = Server(*words, log=os.path.join(folder, "log"))
    with wait_for(lambda: connect(client), "it listens") as c:
        write(c)
    for damage in (garbage_in_manifest, no_file, no_current):
        same(server.end(), 0, "the status of the server")
        damage(os.path.join(folder, "data", "state"))
        server = Server(*words, log=os.path.join(folder, "log"))
        with wait_for(lambda: connect(client), "it listens") as c:
            wait_for(lambda: refusal(c, "get", "/a") == "ok", "it serves")
            same(c.call("get", "/large-0")["data"] == data_of(0), True, "the data")
    same(server.end(), 0, "the status of the server")


@rule
def a_server_that_is_alone_says_what_to_do() -> None:
    folder, client = make_folder(), "127.0.0.1:%d" % free_port()
    data = os.path.join(folder, "data")
    words = ["--id", "1", "--client", client, "--data", data, "--log-segment-bytes", "65536",
             "--log-keep-bytes", "2000000"]
    server = Server(*words, log=os.path.join(folder, "log"))
    with wait_for(lambda: connect(client), "it listens") as c:
        write(c)
    cut_log(client, data)
    same(server.end(), 0, "the status of the server")
    one_bit(os.path.join(data, "state"))
    server = Server(*words, log=os.path.join(folder, "log"))

    def gives_advice() -> bool:
        """The damage is found only when that block is read, which a start need not do."""
        with contextlib.suppress(Closed, Refused), Connection(client) as c:
            for i in range(COUNT):
                c.call("get", "/large-%d" % i)
        return "restore a backup (tidelockd restore --from" in server.text()

    wait_for(gives_advice, "what to do")
    same(server.end(), 1, "the status of the server")
    done = subprocess.run([TIDELOCKD, *words], capture_output=True, text=True, timeout=20,
                          check=False)
    same(done.returncode, 1, "the exit status: somebody has to do something")
    same("restore a backup (tidelockd restore --from" in done.stderr, True, "what to do")


run()
