"""lock_limits.py -- `tidelock lock` with several paths, --max-hold and --min-hold."""
import os
import signal
import subprocess
import sys
from typing import Any

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from tidelock import (  # noqa: E402
    TIDELOCK, Cluster, Session, adopt, begin, is_alive, rule, run, same, wait_for)

begin(120)
cluster = Cluster(1)
os.environ["TIDELOCK_SERVERS"] = cluster.servers
other = Session(cluster.servers.split(","), 120000)
JOB = ["sh", "-c", 'trap "" TERM; echo $$ $TIDELOCK_LOCK_PATH; exec sleep 100']


def lock(*args: str) -> "subprocess.Popen[str]":
    process = subprocess.Popen([TIDELOCK, "lock", *args], text=True, stdin=subprocess.DEVNULL,
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    adopt(process.pid)
    return process


def started(process: "subprocess.Popen[str]") -> Any:
    assert process.stdout
    words = process.stdout.readline().split()
    assert words, "the command did not start: %s" % process.communicate()[1]
    return int(words[0]), words[1]


def call(function: str, **args: Any) -> Any:
    return other.write("call", function, args)["value"]


@rule
def the_loss_of_any_lock_stops_the_command_and_frees_the_others() -> None:
    process = lock("/m/b", "/m/a", "--", "sh", "-c", "echo $$ $TIDELOCK_LOCK_PATH; exec sleep 100")
    same(started(process)[1], "/m/a/holder", "TIDELOCK_LOCK_PATH")
    same(call("lock.holder", path="/m/a")["token"], call("lock.holder", path="/m/b")["token"])
    other.write("delete", "/m/b/holder")
    same(process.wait(30), 1, "the exit status")
    wait_for(lambda: call("lock.holder", path="/m/a") is None, "the other lock is free")


@rule
def a_command_that_ends_in_time_releases_all_locks() -> None:
    same(lock("/n/a", "/n/b", "--max-hold", "60s", "--", "sh", "-c", "exit 7").wait(30), 7)
    assert call("lock.acquire_all", paths=["/n/a", "/n/b"], **{"try": True})
    same(lock("/n/c", "/n/b", "--wait", "0", "--", "true").wait(30), 5, "the exit status")
    for wrong in (["/x", "/y", "--shared"], ["/x", "--limit", "2", "--max-hold", "1s"]):
        same(lock(*wrong, "--", "true").wait(30), 2, "the exit status of %s" % wrong)


@rule
def a_frozen_holders_command_is_dead_before_the_next_grant() -> None:
    call("lock.acquire", path="/hung", max_hold=6000, delay=0)  # the time counts after this wait
    process = lock("/hung", "--max-hold", "6s", "--delay", "0", "--", *JOB)
    pid, _ = started(process)
    process.send_signal(signal.SIGSTOP)
    try:
        token = call("lock.holder", path="/hung")["token"]
        wait_for(lambda: call("lock.acquire", path="/hung", **{"try": True}), "the lock expires")
        same(is_alive(pid), False, "whether the command with the token %d runs" % token)
    finally:
        process.send_signal(signal.SIGCONT)
    assert "held for the time allowed by --max-hold" in process.communicate(timeout=30)[1]
    same(process.returncode, 1, "the exit status")


@rule
def a_lock_with_min_hold_runs_one_of_several_short_commands() -> None:
    for path, words in (("/tick/a", ["/tick/a"]), ("/tick/b", ["/tick/b", "--limit", "1"]),
                        ("/tick/c", ["--call", "lock.acquire", '{"path": "/tick/c"}'])):
        statuses = [lock(*words, "--wait", "0", "--min-hold", "1h", "--", "true").wait(30)
                    for _ in range(2)]
        same(statuses, [0, 5], "the exit statuses at " + path)
    other.write("delete", "/tick/a/holder")
    same(lock("/tick/a", "--wait", "0", "--", "true").wait(30), 0, "the status after a deletion")


run(cluster.log_tails)
