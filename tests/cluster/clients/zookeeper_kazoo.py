"""zookeeper_kazoo.py -- the ZooKeeper client kazoo, on three servers whose leader is killed.

Method: several clients run kazoo's own recipes concurrently, and kazoo fails over by itself. The
test is skipped without the package python3-kazoo.
"""
import os
import re
import sys
import threading
from typing import Any, List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import Cluster, begin, rule, run, same, wait_for  # noqa: E402
try:
    from kazoo.client import KazooClient  # type: ignore[import]
    from kazoo.retry import KazooRetry  # type: ignore[import]
except ImportError:
    print("1..0 # SKIP kazoo is not installed (python3-kazoo)")
    sys.exit(0)

CLIENTS, ROUNDS = 4, 15

begin(90)
cluster = Cluster(3, "--zookeeper", "127.0.0.1:0")


def hosts() -> str:
    """All servers, as kazoo wants them."""
    found = []
    for node in cluster.nodes:
        with open(os.path.join(cluster.dir, "node-%d.log" % node), encoding="utf-8") as log:
            found.append(re.findall(r" zookeeper=(\S+)", log.read())[-1])
    return ",".join(found)


def client() -> Any:
    """Returns a client that retries every request after a lost connection."""
    retry = KazooRetry(max_tries=-1, max_delay=0.5)
    c = KazooClient(hosts=hosts(), connection_retry=retry, command_retry=retry)
    c.start(20)
    return c


clients = [client() for _ in range(CLIENTS)]


def together(work: Any) -> None:
    """Runs `work` on all clients concurrently, while the leader is killed and restarted."""
    failures: List[str] = []

    def guarded(c: Any) -> None:
        try:
            work(c)
        except Exception as why:  # pylint: disable=broad-except
            failures.append(repr(why))
    threads = [threading.Thread(target=guarded, args=(c,), daemon=True) for c in clients]
    for t in threads:
        t.start()
    leader = cluster.leader()
    cluster.kill(leader)
    for t in threads:
        t.join(40)
    same(failures, [])
    same([t.is_alive() for t in threads], [False] * CLIENTS)
    cluster.restart(leader)
    for c in clients:
        c.set_hosts(hosts())  # it listens at another port now


@rule
def one_client_at_a_time_has_a_lock() -> None:
    inside: List[int] = []
    most: List[int] = []

    def work(c: Any) -> None:
        for _ in range(ROUNDS):
            with c.Lock("/lock"):
                inside.append(1)
                most.append(len(inside))
                inside.pop()
    together(work)
    same((len(most), max(most)), (CLIENTS * ROUNDS, 1))


@rule
def watchers_learn_the_last_value() -> None:
    seen = [b""] * CLIENTS
    clients[0].ensure_path("/value")

    def watch(number: int) -> None:
        @clients[number].DataWatch("/value")  # type: ignore[misc]
        def changed(data: bytes, _: Any) -> None:
            seen[number] = data
    for i in range(CLIENTS):
        watch(i)
    leader = cluster.leader()
    for i in range(ROUNDS):
        if i == ROUNDS // 2:
            cluster.kill(leader)
        clients[0].retry(clients[0].set, "/value", b"%d" % i)
    wait_for(lambda: seen == [b"%d" % (ROUNDS - 1)] * CLIENTS, "all have heard")
    for c in clients:
        c.stop()


run(cluster.log_tails)
