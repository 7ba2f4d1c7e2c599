"""wrong_clock.py -- a wall clock that is a year ahead is reported, and does not stop the service
time, either while that server leads or after the clock is corrected.

Method: wrong_clock.c is preloaded into the servers. A file sets each server's offset, also while it
runs.
"""
import os
import re
import subprocess
import sys
import time
from typing import Any  # noqa: E402

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import initial_members  # noqa: E402
from initial_members import IDS, clients, folder, members, servers, tails  # noqa: E402
from tidelock import (TIDELOCK, Closed, Connection, Refused, Session, begin,  # noqa: E402
                      free_port, refusal, rule, run, same, wait_for)

YEAR_S = 365 * 86400
A_YEAR = r"3153(599|600)\d s"  # a year, minus the delay of the other servers' messages
NEAR_MS = 10000

begin(60)
shim = os.path.join(folder, "wrong_clock.so")
subprocess.run(["cc", "-shared", "-fPIC", "-D_GNU_SOURCE", "-o", shim,
                os.path.join(os.path.dirname(os.path.abspath(__file__)), "wrong_clock.c"), "-ldl"],
               check=True)


def set_clock(node: int, wrong_s: int) -> None:
    with open(os.path.join(folder, "clock-%d" % node), "w") as file:
        file.write(str(wrong_s))


def start(node: int, *flags: str) -> None:
    os.environ.update(LD_PRELOAD=shim, WRONG_CLOCK=os.path.join(folder, "clock-%d" % node))
    initial_members.start(node, *flags)
    del os.environ["LD_PRELOAD"], os.environ["WRONG_CLOCK"]


def call(at: int, method: str, *args: Any, **options: Any) -> Any:
    with Connection(clients[at]) as c:
        return c.call(method, *args, **options)


def leader() -> int:
    def find() -> Any:
        try:
            return call(1, "status")["leader"]
        except (Closed, Refused):
            return 0
    return int(wait_for(find, "somebody leads"))


def leads(node: int) -> bool:
    """Retries, because a newly elected leader rejects a transfer."""
    if leader() != node:
        with Connection(clients[leader()]) as c:
            refusal(c, "transfer", node=node)
    return leader() == node


def written_ms() -> int:
    """Returns the timestamp that the service gives a new write."""
    session = Session(list(clients.values()), 60000)
    at_ms = session.write("set", "/t", b"x")["stat"]["mtime"]
    session.drop()
    return int(at_ms)


@rule
def a_leader_whose_clock_is_a_year_ahead_goes_by_the_others() -> None:
    for node in IDS:
        set_clock(node, YEAR_S if node == 2 else 0)
        start(node, "--members", members())
    wait_for(lambda: leads(2), "server 2 leads")
    Session(list(clients.values()), 60000).write("create", "/t", b"")
    off_ms = written_ms() - time.time() * 1000
    assert abs(off_ms) < NEAR_MS, "the service's time is %d s off" % (off_ms / 1000)
    wait_for(lambda: re.search("machine is %s ahead of" % A_YEAR, servers[2].text()), "it says so")
    done = subprocess.run([TIDELOCK, "status", "--servers", clients[1]], capture_output=True,
                          text=True, check=False)
    same(done.returncode, 0, "exit status")
    assert re.search("the clock of server 2 is %s ahead of" % A_YEAR, done.stderr), done.stderr


@rule
def a_clock_that_leaps_while_its_server_leads_changes_nothing() -> None:
    set_clock(2, 0)
    wait_for(lambda: call(2, "status")["clock_off_ms"] == 0, "it is repaired")
    set_clock(2, YEAR_S)
    for _ in range(5):
        off_ms = written_ms() - time.time() * 1000
        assert abs(off_ms) < NEAR_MS, "the service's time is %d s off" % (off_ms / 1000)
    set_clock(2, 0)


@rule
def time_that_is_ahead_already_goes_on_and_is_told() -> None:
    for node in IDS:
        servers.pop(node).end()
    clients.clear()
    clients[1] = "127.0.0.1:%d" % free_port()
    os.rename(initial_members.data_of(1), os.path.join(folder, "left"))
    set_clock(1, YEAR_S)  # there is no other clock to compare with
    start(1)
    servers[1].wait_serving(clients[1])
    Session(list(clients.values()), 60000).write("create", "/t", b"")
    before_ms = written_ms()
    assert before_ms - time.time() * 1000 > (YEAR_S - 10) * 1000, "it went by its own clock"
    servers.pop(1).end()
    set_clock(1, 0)
    start(1)
    servers[1].wait_serving(clients[1])
    begun, first_ms = time.monotonic(), written_ms()
    assert first_ms >= before_ms, "time went back"
    wait_for(lambda: written_ms() > first_ms + 200, "time goes on")
    assert time.monotonic() - begun > 0.3, "it should go on slowly"
    wait_for(lambda: "s ahead of the system clocks" in servers[1].text(), "the log reports it")


run(tails)
