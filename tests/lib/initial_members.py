"""initial_members.py -- three servers that a test starts one by one with its own flags.

The test may change their addresses and directories, which are chosen on import."""
import os
import signal
from typing import Any, Dict, List

from tidelock import (Cluster, Connection, Server, Session, free_port, make_folder, refusal, same,
                      wait_reads)

IDS = (1, 2, 3)
folder = make_folder()
clients = {i: "127.0.0.1:%d" % free_port() for i in IDS}
peers = {i: "127.0.0.1:%d" % free_port() for i in IDS}
servers: Dict[int, Server] = {}
acknowledged: List[str] = []


def members() -> str:
    return ",".join("%d=%s" % (i, peers[i]) for i in IDS)


def data_of(node: int) -> str:
    return os.path.join(folder, "data-%d" % node)


def log_of(node: int) -> str:
    with open(os.path.join(folder, "log-%d" % node), "a+", errors="replace") as file:
        file.seek(0)
        return file.read()


def start(node: int, *flags: str) -> None:
    servers[node] = Server("--id", str(node), "--client", clients[node], "--data", data_of(node),
                           *flags, log=os.path.join(folder, "log-%d" % node))


def stop(node: int, signo: int = signal.SIGTERM) -> None:
    servers.pop(node).end(signo)


def told(node: int) -> Any:
    """Returns the server's status, or an empty status if it does not respond."""
    return Cluster.told_at(clients[node]) or {"role": None, "leader": 0, "members": {}, "chosen": 0}


def write(*nodes: int) -> None:
    """Makes one acknowledged write through any of these servers."""
    path = "/w%d" % len(acknowledged)
    session = Session([clients[i] for i in nodes], 60000)
    session.write("create", path, b"")
    session.drop()
    acknowledged.append(path)


def check_has_all(node: int) -> None:
    wait_reads(clients[node])
    with Connection(clients[node]) as c:
        for path in acknowledged:
            same(refusal(c, "get", path), "ok", path)


def tails() -> None:
    for node in IDS:
        for line in log_of(node)[-2500:].splitlines():
            print("# server %d: %s" % (node, line))
