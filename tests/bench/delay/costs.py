"""The rows of the table, and how each one is measured."""
import json
import statistics
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, List, NamedTuple

from distant import DistantCluster
from measure import LOAD
from operations import Client

LOAD_CONNECTIONS, LOAD_SECONDS = 4, 2


class Row(NamedTuple):
    title: str
    measure: Callable[[DistantCluster, int], float]  # the cluster and the number of samples
    is_throughput: bool = False  # in writes per round trip, instead of round trips


def duration(work: Callable[[], None]) -> float:
    begun = time.monotonic()
    work()
    return time.monotonic() - begun


def time_of_return(work: Callable[[], None]) -> float:
    work()
    return time.monotonic()


def delay_until(waiting: Callable[[], None], trigger: Callable[[], None], pause: float) -> float:
    """The time from the start of `trigger` until `waiting` returns in another thread."""
    with ThreadPoolExecutor(1) as pool:
        returned = pool.submit(time_of_return, waiting)
        time.sleep(pause)
        begun = time.monotonic()
        trigger()
        return returned.result() - begun


def median_round_trips(cluster: DistantCluster, seconds: List[float]) -> float:
    return statistics.median(seconds) / cluster.round_trip


def latency(title: str, role: str, operation: Callable[[Client], None]) -> Row:
    def measure(cluster: DistantCluster, samples: int) -> float:
        with cluster.client(role) as client:
            return median_round_trips(
                cluster, [duration(lambda: operation(client)) for _ in range(samples)])
    return Row(title, measure)


def lock_and_unlock(client: Client) -> None:
    client.lock()
    client.unlock()


def handoff(title: str, first: str, second: str) -> Row:
    def measure(cluster: DistantCluster, samples: int) -> float:
        seconds = []
        with cluster.client(first) as holder, cluster.client(second) as waiter:
            holder.lock()
            for _ in range(samples):
                # The pause lets every system put the waiter into the lock's queue.
                seconds.append(delay_until(waiter.lock, holder.unlock, 6 * cluster.round_trip))
                holder, waiter = waiter, holder
            holder.unlock()
        return median_round_trips(cluster, seconds)
    return Row(title, measure)


def watch_event(title: str, writer_role: str, watcher_role: str) -> Row:
    def measure(cluster: DistantCluster, samples: int) -> float:
        seconds = []
        with cluster.client(writer_role) as writer, cluster.client(watcher_role) as watcher:
            for _ in range(samples):
                watcher.watch()
                seconds.append(
                    delay_until(watcher.await_event, writer.write, 0.1 + 2 * cluster.round_trip))
        return median_round_trips(cluster, seconds)
    return Row(title, measure)


def throughput(title: str, role: str, in_flight: int) -> Row:
    def measure(cluster: DistantCluster, _: int) -> float:
        done = subprocess.run(
            [LOAD, cluster.name, "set", "--servers", cluster.address(role), "--keys", "8",
             "--clients", str(LOAD_CONNECTIONS), "--depth", str(in_flight // LOAD_CONNECTIONS),
             "--warmup", "1s", "--seconds", str(LOAD_SECONDS)],
            capture_output=True, text=True, timeout=20)
        if done.returncode != 0:
            raise RuntimeError("bench-load failed: " + done.stderr.strip())
        return float(json.loads(done.stdout)["ops_per_s"]) * cluster.round_trip
    return Row(title, measure, is_throughput=True)


ROWS = [
    latency("write at the leader", "leader", lambda client: client.write()),
    latency("write at a follower", "follower", lambda client: client.write()),
    latency("linearizable read at the leader", "leader", lambda client: client.read()),
    latency("linearizable read at a follower", "follower", lambda client: client.read()),
    latency("lock and unlock at the leader", "leader", lock_and_unlock),
    latency("lock and unlock at a follower", "follower", lock_and_unlock),
    handoff("lock handoff at the leader", "leader", "leader"),
    handoff("lock handoff between two followers", "follower", "other follower"),
    watch_event("watch event at a follower, for a write at the leader", "leader", "follower"),
    watch_event("watch event at a follower, for a write at the other", "other follower",
                "follower"),
    throughput("100 in flight at the leader", "leader", 100),
    throughput("100 in flight at a follower", "follower", 100),
    throughput("4,000 in flight at the leader", "leader", 4000),
    throughput("4,000 in flight at a follower", "follower", 4000),
]
