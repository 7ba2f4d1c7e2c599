"""Three servers of one system that reach each other only through delaying relays."""
import contextlib
import time
from typing import Any, Dict, Iterator, Tuple

from measure import warm_up
from operations import CLIENTS
from slow_relay import Shape, SlowRelay
from systems import SERVERS, SYSTEMS

SETTLE_SECONDS = 2.5  # servers that adapt to the round trip have measured it by then
WARMUP_SECONDS = 15  # at most, for ZooKeeper's JVM
WARMUP_LOADS = [{"op": "set", "clients": 4, "depth": 250},
                {"op": "lock", "clients": 20, "locks": 10}]


class DistantCluster:
    def __init__(self, name: str, folder: str, round_trip_ms: float) -> None:
        self.name, self.round_trip = name, round_trip_ms / 1000
        self.shape = Shape()
        self.system: Any = SYSTEMS[name](folder)
        self.relays: Dict[Tuple[int, int], SlowRelay] = {
            (server, kind): SlowRelay(self.system.port(server, kind), self.shape)
            for server in range(SERVERS) for kind in range(1, self.system.ports_each)}
        self.system.detours = {key: relay.address for key, relay in self.relays.items()}
        self.leader = 0

    def start(self) -> None:
        """The delay begins once the cluster has formed, which saves time."""
        self.system.start()
        self.leader = self.system.await_leader()
        with self.client("leader") as client:
            client.prepare()
        if self.name == "zookeeper":
            warm_up(self.system, WARMUP_LOADS, WARMUP_SECONDS)
        self.shape.one_way_seconds = self.round_trip / 2
        time.sleep(SETTLE_SECONDS)
        self.leader = self.system.await_leader()

    def address(self, role: str) -> str:
        """`role` is "leader", "follower" or "other follower"."""
        offset = ("leader", "follower", "other follower").index(role)
        return str(self.system.address((self.leader + offset) % SERVERS))

    def client(self, role: str) -> "contextlib.closing[Any]":
        return contextlib.closing(CLIENTS[self.name](self.address(role)))

    def has_same_leader(self) -> bool:
        return bool(self.system.await_leader() == self.leader)


@contextlib.contextmanager
def running(name: str, folder: str, round_trip_ms: float) -> Iterator[DistantCluster]:
    cluster = DistantCluster(name, folder, round_trip_ms)
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.system.stop()
