"""alerts.py -- each alert that is installed fires when servers have the fault that it is about, and
none fires while they do their work.

Method: three servers are made to fail, one way after the other; what /metrics tells before and
during that is continued for an hour (counters go on at the same pace), and promtool says which
alerts of cli/packaging/monitoring/alerts.yml that fires.
"""
import json
import os
import re
import signal
import subprocess
import sys
import threading
import time
import urllib.request
from typing import Dict, Optional, Set, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, Refused, Server, Session, begin, free_port,  # noqa: E402
                      make_folder, rule, run, wait_for)

RULES = os.path.abspath("cli/packaging/monitoring/alerts.yml")
IDS = (1, 2, 3)
SAMPLE = re.compile(r"^(\w+)(\{.*\})? (\S+)$", re.M)
SLOW_MACHINE = {"TidelockStalls", "TidelockDiskIsSlow"}  # they are right, where this one is slow
MOVED = {"TidelockLeadersChange"}  # away from a bad disk: once here, and so all the hour long

Samples = Dict[Tuple[str, str], float]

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
    """None: the server is away."""
    try:
        with urllib.request.urlopen("http://127.0.0.1:%d/metrics" % admins[node],
                                    timeout=5) as answer:
            text = answer.read().decode()
    except OSError:
        return None
    return {(name, labels or "{}"): float(value) for name, labels, value in SAMPLE.findall(text)}


def metric(node: int, name: str) -> float:
    return (look(node) or {}).get(("tidelock_" + name, "{}"), 0)


def leader() -> int:
    return wait_for(lambda: next((i for i in IDS if metric(i, "is_leader")), 0), "a leader")


def series(before: Dict[int, Optional[Samples]], now: Dict[int, Optional[Samples]]) -> list:
    found = []
    for node in IDS:
        where = 'job="tidelock",instance="%d"' % node
        found.append({"series": "up{%s}" % where, "values": "%dx240" % (now[node] is not None)})
        for (name, labels), value in (now[node] or {}).items():
            if name.endswith("_time_seconds"):
                value -= time.time()  # promtool's time begins at 0
            step = 0.0
            if name.endswith("_total"):
                step = value - (before[node] or {}).get((name, labels), value)
            inner = labels[1:-1] + "," if len(labels) > 2 else ""
            found.append({"series": "%s{%s%s}" % (name, inner, where),
                          "values": "%r+%rx240" % (value, step)})
    return found


def fired(before: Dict[int, Optional[Samples]], now: Dict[int, Optional[Samples]]) -> Set[str]:
    with open(RULES, encoding="utf-8") as file:
        names = re.findall(r"alert: (\w+)", file.read())
    asked = [{"eval_time": "40m", "expr": 'sum(ALERTS{alertname="%s",alertstate="firing"}) * 0'
              " or vector(1)" % name, "exp_samples": [{"labels": "{}", "value": 0}]}
             for name in names]
    test = os.path.join(folder, "test.json")
    with open(test, "w", encoding="utf-8") as file:
        json.dump({"rule_files": [RULES], "evaluation_interval": "15s", "tests": [
            {"interval": "15s", "input_series": series(before, now),
             "promql_expr_test": asked}]}, file)
    env = {k: v for k, v in os.environ.items() if k != "LD_PRELOAD"}
    told = subprocess.run([os.environ["PROMTOOL"], "test", "rules", test], text=True, env=env,
                          capture_output=True, timeout=60, check=False)
    text = told.stdout + told.stderr
    silent = set(re.findall(r'alertname=\\*"(\w+)\\*"', text))
    assert "FAILED" in text and silent <= set(names), text  # some are always silent
    return set(names) - silent


def all_of() -> Dict[int, Optional[Samples]]:
    return {i: look(i) for i in IDS}


class Load:
    """Sets by a client, as long as it is in use."""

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
                session.seq -= 1  # refused for now: its number is not used up


for one in IDS:
    start(one)
leader()
Session([clients[1]], 60000).write("create", "/load", b"")


@rule
def none_fires_while_servers_do_their_work() -> None:
    before = all_of()
    with Load():
        wait_for(lambda: metric(1, "transactions_total") > 200, "some work")
    assert fired(before, all_of()) <= SLOW_MACHINE, fired(before, all_of())


@rule
def a_slow_disk_and_one_that_stalls() -> None:
    before = all_of()
    with open(bad_disk, "w", encoding="utf-8") as file:
        file.write("d")
    with Load():
        wait_for(lambda: metric(1, "log_sync_recent_seconds") > 0.08, "writes take long")
        told = fired(before, all_of())
    os.remove(bad_disk)
    assert "TidelockDiskIsSlow" in told and told <= SLOW_MACHINE | MOVED, told


@rule
def a_full_disk() -> None:
    before = all_of()
    with open(bad_disk, "w", encoding="utf-8") as file:
        file.write("f")
    with Load():
        wait_for(lambda: metric(1, "disk_full") == 1, "there is no room")
        told = fired(before, all_of())
    os.remove(bad_disk)
    assert told - SLOW_MACHINE - MOVED == {"TidelockDiskIsFull"}, told
    wait_for(lambda: sum(metric(i, "disk_full") for i in IDS) == 0, "there is room again")


@rule
def a_server_that_stands_still_now_and_then() -> None:
    before = all_of()
    node = leader()
    with Load():
        def stands() -> bool:
            done = metric(node, "transactions_total")
            wait_for(lambda: metric(node, "transactions_total") > done + 3, "it works")
            os.kill(servers[node].pid, signal.SIGSTOP)
            time.sleep(0.07)  # the fault itself: longer than a heartbeat may be late
            os.kill(servers[node].pid, signal.SIGCONT)
            now = look(node) or {}
            key = ("tidelock_loop_stalls_total", "{}")
            return now[key] > (before[node] or {})[key]
        wait_for(stands, "a turn of its loop was interrupted")
    assert "TidelockStalls" in fired(before, all_of())


@rule
def an_old_backup_and_a_quota_that_is_nearly_used_up() -> None:
    before = all_of()
    session = Session([clients[1]], 60000)
    taken = int(time.time() - 30 * 3600) * 1000
    session.write("create", "/tidelock/backup/last",
                  json.dumps({"time_ms": taken, "bytes": 100}).encode(), parents=True)
    session.write("quota.set", "/load", nodes=10)
    for i in range(8):
        session.write("create", "/load/%d" % i, b"")
    wait_for(lambda: metric(1, "transactions_total") == metric(2, "transactions_total"), "all")
    told = fired(before, all_of())
    assert told - SLOW_MACHINE == {"TidelockHasNoFreshBackup",
                                   "TidelockQuotaIsNearlyUsedUp"}, told
    session.write("quota.set", "/load")
    session.write("delete_tree", "/tidelock/backup")


@rule
def leaders_that_change_all_the_time() -> None:
    before = all_of()
    for _ in range(4):
        subprocess.run([TIDELOCK, "transfer", "--servers", ",".join(clients.values())],
                       check=True, capture_output=True, timeout=20)
        leader()
    told = fired(before, all_of())
    assert told - SLOW_MACHINE == {"TidelockLeadersChange"}, told


@rule
def one_server_that_is_gone_and_then_two() -> None:
    victim = next(i for i in IDS if i != leader())
    servers[victim].end(signal.SIGKILL)
    wait_for(lambda: metric(leader(), "failures_tolerated") == 0, "the leader has noticed")
    told = fired(all_of(), all_of())
    assert told - SLOW_MACHINE == {"TidelockServerIsAway",
                                   "TidelockNextFailureIsAnOutage"}, told
    second = leader()
    servers[second].end(signal.SIGKILL)
    last = next(i for i in IDS if i not in (victim, second))
    wait_for(lambda: metric(last, "has_leader") == 0, "nobody leads")
    told = fired(all_of(), all_of())
    assert told - SLOW_MACHINE == {"TidelockServerIsAway", "TidelockHasNoLeader"}, told


run()
