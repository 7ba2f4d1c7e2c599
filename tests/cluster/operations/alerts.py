"""alerts.py -- each packaged alert fires for its fault, and none fires on healthy servers.

Method: three servers have one fault after the other, and promtool evaluates the packaged alerts
on their metrics (tests/lib/promtool.py). health_reports.py covers further faults.
"""
import json
import os
import signal
import subprocess
import sys
import threading
import time
from typing import Callable, Dict, Optional

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from promtool import (LEADER_CHANGES, SLOW_MACHINE, Samples, Scrapes, firing,  # noqa: E402
                      is_settled, scrape, value)
from tidelock import (TIDELOCK, Refused, Server, Session, begin, free_port,  # noqa: E402
                      make_folder, rule, run, wait_for)

IDS = (1, 2, 3)
MOVED = {"TidelockLeadersChange"}  # the leader moves away from a bad disk

begin(120)
folder = make_folder()
clients = {i: "127.0.0.1:%d" % free_port() for i in IDS}
admins = {i: free_port() for i in IDS}
members = ",".join("%d=127.0.0.1:%d" % (i, free_port()) for i in IDS)
servers: Dict[int, Server] = {}
bad_disk = os.path.join(folder, "bad-disk")
os.environ.update(BAD_DISK=bad_disk, LD_PRELOAD=os.path.join(
    os.environ["TIDELOCK_BUILD"], "tests", "libbad_disk.so"))


def start(node: int) -> None:
    servers[node] = Server("--id", str(node), "--client", clients[node], "--members", members,
                           "--data", os.path.join(folder, str(node)),
                           "--admin", "127.0.0.1:%d" % admins[node],
                           "--log-segment-bytes", "65536")


def look(node: int) -> Optional[Samples]:
    return scrape("127.0.0.1:%d" % admins[node])


def metric(node: int, name: str) -> float:
    return (look(node) or {}).get(("tidelock_" + name, ""), 0)


def leader() -> int:
    return wait_for(lambda: next((i for i in IDS if metric(i, "is_leader")), 0), "a leader")


def all_of() -> Scrapes:
    return {i: look(i) for i in IDS}


def steady(shows: Callable[[Scrapes], bool] = bool, spare: int = 1, absent: int = 0) -> Scrapes:
    """A fault can come and go, so the alerts must see the scrapes in which `shows` found it."""
    def scrapes() -> Optional[Scrapes]:
        got = all_of()
        return got if is_settled(got, spare, absent) and shows(got) else None
    return wait_for(scrapes, "the metrics show one leader and the fault")


def note_backup(age_s: float) -> None:
    record = {"time_ms": int(time.time() - age_s) * 1000, "bytes": 100}
    Session([clients[1]], 60000).write("set", "/tidelock/backup/last", json.dumps(record).encode())
    wait_for(lambda: all(metric(i, "backup_time_seconds") == record["time_ms"] // 1000
                         for i in IDS), "all servers have the record")


class Load:
    """A client that writes while this context is active."""

    def __enter__(self) -> None:
        self.over = threading.Event()
        self.thread = threading.Thread(target=self.work)
        self.thread.start()

    def __exit__(self, *_: object) -> None:
        self.over.set()
        self.thread.join()

    def work(self) -> None:
        session = Session([clients[1], clients[2]], 60000)
        while not self.over.is_set():
            try:
                session.write("set", "/load", b"x" * 500)
            except Refused as e:
                assert e.name == "disk_full", e
                session.seq -= 1  # a temporary rejection does not use up the seq


for one in IDS:
    start(one)
leader()
Session([clients[1]], 60000).write("create", "/load", b"")
Session([clients[1]], 60000).write("create", "/tidelock/backup/last", b"", parents=True)
note_backup(0)


@rule
def none_fires_while_servers_do_their_work() -> None:
    before = steady()
    with Load():
        wait_for(lambda: metric(1, "transactions_total") > 200, "some work")
    told = firing(before, steady())
    assert told <= SLOW_MACHINE, told


@rule
def a_slow_disk_and_one_that_stalls() -> None:
    before = steady()
    with open(bad_disk, "w", encoding="utf-8") as file:
        file.write("d")
    with Load():
        during = steady(lambda got: value(got, "log_sync_recent_seconds")[0] > 0.08)
    os.remove(bad_disk)
    told = firing(before, during)
    assert "TidelockDiskIsSlow" in told and told <= SLOW_MACHINE | MOVED, told


@rule
def a_full_disk() -> None:
    before = steady()
    with open(bad_disk, "w", encoding="utf-8") as file:
        file.write("f")
    with Load():
        during = steady(lambda got: 1 in value(got, "disk_full"), spare=0)
    os.remove(bad_disk)
    told = firing(before, during)
    assert told - SLOW_MACHINE - MOVED == {"TidelockDiskIsFull",
                                           "TidelockNextFailureIsAnOutage"}, told
    wait_for(lambda: sum(metric(i, "disk_full") for i in IDS) == 0, "there is room again")


@rule
def a_server_that_stands_still_now_and_then() -> None:
    before = steady()
    node = leader()
    with Load():
        def stands() -> bool:
            done = metric(node, "transactions_total")
            wait_for(lambda: metric(node, "transactions_total") > done + 3, "it works")
            os.kill(servers[node].pid, signal.SIGSTOP)
            time.sleep(0.07)  # the fault: longer than a heartbeat may be delayed
            os.kill(servers[node].pid, signal.SIGCONT)
            now = look(node) or {}
            key = ("tidelock_loop_stalls_total", "")
            return now[key] > (before[node] or {})[key]
        wait_for(stands, "a turn of its loop was interrupted")
    assert "TidelockStalls" in firing(before, steady())


@rule
def an_old_backup_and_a_quota_that_is_nearly_used_up() -> None:
    before = steady()
    session = Session([clients[1]], 60000)
    note_backup(30 * 3600)
    session.write("quota.set", "/load", nodes=10)
    for i in range(8):
        session.write("create", "/load/%d" % i, b"")
    told = firing(before, steady())
    assert told - SLOW_MACHINE == {"TidelockHasNoFreshBackup",
                                   "TidelockQuotaIsNearlyUsedUp"}, told
    session.write("quota.set", "/load")
    note_backup(0)


@rule
def leaders_that_change_all_the_time() -> None:
    before = steady()

    def changed_four_times() -> bool:
        subprocess.run([TIDELOCK, "transfer", "--servers", ",".join(clients.values())],
                       check=False, capture_output=True, timeout=60)
        got = steady()
        return any(got[i][LEADER_CHANGES] >= before[i][LEADER_CHANGES] + 4 for i in IDS)
    wait_for(changed_four_times, "the leader has changed four times")
    told = firing(before, steady())
    assert told - SLOW_MACHINE == {"TidelockLeadersChange"}, told


@rule
def one_server_that_is_gone_and_then_two() -> None:
    before = steady()
    victim = next(i for i in IDS if i != leader())
    servers[victim].end(signal.SIGKILL)
    told = firing(before, steady(spare=0, absent=1))
    assert told - SLOW_MACHINE - MOVED == {"TidelockServerIsAway", "TidelockMemberDoesNotRespond",
                                           "TidelockNextFailureIsAnOutage"}, told
    second = leader()
    servers[second].end(signal.SIGKILL)

    def leaderless() -> Optional[Scrapes]:
        got = all_of()
        return got if value(got, "has_leader") == [0] else None
    told = firing(before, wait_for(leaderless, "nobody leads"))
    assert told - SLOW_MACHINE - MOVED == {"TidelockServerIsAway", "TidelockHasNoLeader"}, told


run()
