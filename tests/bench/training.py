"""Runs a fixed amount of typical work on three servers, and then stops them cleanly.

    TIDELOCK_BUILD=build python3 tests/bench/training.py

The release is optimized with the profile that instrumented servers record during this work
(cli/packaging/release/optimize.sh). The compiler favours the code that runs most here, so add a
load when a new request becomes common. Only bin/tidelockd is needed.
"""
import struct
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, List, NamedTuple, Sequence

from measure import Pipeline
import zk_client as zk
from tidelock import Cluster, Server, begin, free_port, make_folder, same, wait_for

KEYS, VALUE = 1024, b"x" * 100
WAIT = {"timeout_ms": 120000}


class Client(Pipeline):  # type: ignore[misc]
    """A connection with a session."""

    def __init__(self, address: str, number: int) -> None:
        super().__init__(address)
        self.number, self.seq = number, 0
        self.session = self.connection.call("session.open", timeout_ms=120000)["id"]

    def read(self, requests: Sequence[List[Any]]) -> Any:
        """Each request is a method, followed by its arguments."""
        return self.ask([(method, params) for method, *params in requests])

    def write(self, requests: Sequence[List[Any]], **options: Any) -> Any:
        ack, self.seq = self.seq, self.seq + len(requests)
        return self.read([[*request, dict(options, session=self.session, seq=seq, ack=ack)]
                          for seq, request in enumerate(requests, ack + 1)])

    def call(self, function: str, arguments: Any, **options: Any) -> Any:
        return self.write([["call", function, arguments]], **options)[0]["value"]

    def keys(self, turn: int, count: int) -> List[str]:
        first = self.number * 101 + turn * count
        return ["/training/k-%d" % ((first + i) * 37 % KEYS) for i in range(count)]

    def names(self, turn: int, count: int) -> List[str]:
        return ["/training/new/%d-%d-%d" % (self.number, turn, i) for i in range(count)]

    def close(self) -> None:
        self.connection.call("session.close", self.session)
        super().close()


def lock(client: Client, number: int) -> None:
    path = "/training/locks/%d" % number
    token = client.call("lock.acquire", {"path": path}, **WAIT)["token"]
    client.call("lock.release", {"path": path, "token": token})


def queue(client: Client, _: int) -> None:
    client.call("queue.add", {"path": "/training/queue", "value": VALUE})
    client.call("queue.take", {"path": "/training/queue"}, **WAIT)


def watched_change(client: Client, turn: int) -> None:
    """An ephemeral node comes and goes, while all clients watch its directory."""
    if turn == 0:
        client.read([["watch", "/training/members", 1, {"recursive": True, "value": True}]])
    created = client.write([["create", "/training/members/m-", VALUE]],
                           ephemeral=True, sequential=True)[0]
    client.read([["children", "/training/members"], ["stat", created["path"]]])
    client.write([["delete", created["path"]]])


class Load(NamedTuple):
    clients: int
    turns: int
    turn: Callable[[Client, int], Any]


LOADS = (
    Load(12, 25, lambda c, turn: c.write([["set", key, VALUE] for key in c.keys(turn, 100)])),
    Load(12, 16, lambda c, turn: c.write([["create", new, VALUE] for new in c.names(turn, 100)])),
    Load(12, 4, lambda c, turn: c.write([["delete", new] for new in c.names(turn, 100)])),
    Load(12, 30, lambda c, turn: c.read([["get", key] for key in c.keys(turn, 100)])),
    Load(1, 300, lambda c, turn: c.write([["set", c.keys(turn, 1)[0], VALUE]])),
    Load(64, 50, lambda c, turn: c.write([["set", c.keys(turn, 1)[0], VALUE]])),
    Load(64, 50, lambda c, turn: c.read([["get", c.keys(turn, 1)[0]]])),
    Load(4, 100, lambda c, t: c.write([["multi", [["set", key, VALUE] for key in c.keys(t, 8)]]])),
    Load(60, 50, lambda c, turn: lock(c, c.number)),  # always free
    Load(60, 30, lambda c, turn: lock(c, (c.number * turn + turn) % 59)),  # sometimes held
    Load(20, 50, lambda c, turn: lock(c, 0)),  # always handed over
    Load(30, 40, queue),
    Load(30, 40, lambda c, turn: c.call("counter.add", {"path": "/training/counter"})),
    Load(12, 40, watched_change),
)


def in_parallel(count: int, work: Callable[[int], None]) -> None:
    with ThreadPoolExecutor(count) as pool:
        list(pool.map(work, range(count)))


def place(number: int) -> int:
    """Two of three clients use the leader, whose index is 0."""
    return (0, 1, 0, 0, 2, 0)[number % 6]


def run_load(load: Load, addresses: List[str]) -> None:
    def work(number: int) -> None:
        client = Client(addresses[place(number)], number)
        for turn in range(load.turns):
            load.turn(client, turn)
        client.close()
    in_parallel(load.clients, work)


def use_zookeeper_port(address: str, number: int) -> None:
    client = zk.Client([address], 40000)
    client.sock.settimeout(120)

    def pipeline(kind: int, bodies: List[bytes]) -> None:
        for xid in [client.ask(kind, body) for body in bodies]:
            same(client.answer(xid)[0], zk.OK, "the result of ZooKeeper request %d" % kind)

    paths = ["/training/new/z-%d-%d" % (number, i) for i in range(50)]
    change = zk.text(VALUE) + struct.pack(">i", -1)
    for _ in range(10):
        pipeline(zk.CREATE, [zk.create(path, VALUE) for path in paths])
        pipeline(zk.GET, [zk.seen(path) for path in paths] * 4 + [zk.seen(paths[0], True)])
        pipeline(zk.SET, [zk.text(path.encode()) + change for path in paths] * 3)
        pipeline(zk.CHILDREN, [zk.seen("/training/locks")])
        pipeline(zk.DELETE, [zk.at(path) for path in paths])
    client.drop()


def main() -> None:
    begin(900)
    clients, peers, ports = (["127.0.0.1:%d" % free_port() for _ in range(3)] for _ in range(3))
    members = ",".join("%d=%s" % member for member in enumerate(peers, 1))
    # With these timeouts, the leader stays even on a busy machine.
    servers = [Server("--id", str(i + 1), "--data", make_folder() + "/data", "--members", members,
                      "--client", clients[i], "--peer", peers[i], "--zookeeper", ports[i],
                      "--admin", "off", "--election-min-ms", "5000", "--election-max-ms", "6000")
               for i in range(3)]

    def leader_first() -> List[int]:
        states = [Cluster.told_at(address) or {} for address in clients]
        if not all(state.get("leader") for state in states):
            return []
        order = sorted(range(3), key=lambda i: not states[i]["serving"])
        return order if states[order[0]]["serving"] else []
    order = wait_for(leader_first, "the servers have a leader", 120)

    first = Client(clients[order[0]], 0)
    first.write([["create", path, VALUE] for path in ("/training/new", "/training/members",
                 "/training/locks", *first.keys(0, KEYS))], parents=True)
    first.close()
    for load in LOADS:
        run_load(load, [clients[i] for i in order])
    in_parallel(6, lambda number: use_zookeeper_port(ports[order[place(number)]], number))
    for i in reversed(order):
        same(servers[i].end(), 0, "the exit status of server %d" % (i + 1))


if __name__ == "__main__":
    main()
