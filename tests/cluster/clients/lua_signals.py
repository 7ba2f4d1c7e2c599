"""lua_signals.py -- INT, TERM and HUP stop a Lua program that is blocked in a call. The program
releases what it held, and exits as the signal demands. In a forked child, calls fail.

Method: stock lua5.4 processes. They cannot fork, so that case embeds the same Lua in Python.
"""
import os
import signal
import subprocess
import sys
import time
from typing import Optional

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from lua_process import environment  # noqa: E402
from tidelock import Cluster, adopt, begin, rule, run, same, wait_for  # noqa: E402

HOLDER = """
tidelock = require "tidelock"
c = assert(tidelock.connect { session = true })
other = assert(tidelock.connect { session = true })
assert(coroutine.wrap(other.lock)(other, "/taken")) -- the main coroutine would be in a deadlock
local held <close> = assert(c:lock("/held"))
local last <close> = setmetatable({}, { __close = function() io.stderr:write("unwound ") end })
io.stderr:write("ready ")
"""
WAITS = {
    "a lock": 'c:lock("/taken")',
    "a call": 'c:call("queue.take", { path = "/queue" })',
    "a watch": 'local w = c:watch("/watched") while w:next() do end',
    "an election": 'local e = c:election("/e") coroutine.wrap(e.campaign)(e) e:campaign()',
    "a configuration": 'for v in c:config("/config"):follow() do end',
}

ECHO_S = 0.1  # ECHO_MS in lua/client/signals.c

begin(150)
cluster = Cluster(1)


def start(code: str, ignored: int = 0) -> "subprocess.Popen[bytes]":
    def signals() -> None:
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, signal.SIG_IGN if number == ignored else signal.SIG_DFL)

    process = subprocess.Popen(["lua5.4", "-e", code], stderr=subprocess.PIPE,
                               env=environment(TIDELOCK_SERVERS=cluster.servers),
                               preexec_fn=signals)
    adopt(process.pid)
    return process


def start_holder(code: str, ignored: int = 0) -> "subprocess.Popen[bytes]":
    process = start(HOLDER + code, ignored)
    assert process.stderr is not None
    same(process.stderr.read(6), b"ready ", "what it said")
    return process


def status(process: "subprocess.Popen[bytes]", field: str) -> str:
    with open("/proc/%d/status" % process.pid, encoding="ascii") as file:
        return next(line.split()[1] for line in file if line.startswith(field))


def signal_in_wait(process: "subprocess.Popen[bytes]", number: int) -> float:
    """Returns the time just before the signal. Only a wait catches SIGTERM. A loop makes several
    waits, so the program is stopped from the check until the signal is pending."""
    def sends() -> Optional[float]:
        if status(process, "State") != "S":
            return None
        process.send_signal(signal.SIGSTOP)
        wait_for(lambda: status(process, "State") == "T", "it is stopped")
        handled = int(status(process, "SigCgt"), 16) | int(status(process, "SigIgn"), 16)
        waits = all(handled >> (each - 1) & 1 for each in (signal.SIGTERM, number))
        now = time.monotonic()
        if waits:
            process.send_signal(number)
        process.send_signal(signal.SIGCONT)
        return now if waits else None
    return wait_for(sends, "it waits")


def holder() -> object:
    with cluster.connect(1) as connection:
        return connection.call("query", "lock.holder", {"path": "/held"})["value"]


def ends(what: str, number: int) -> None:
    process = start_holder(WAITS[what])
    signal_in_wait(process, number)
    said = process.communicate(timeout=20)[1].decode()
    assert said.startswith("unwound "), "%s: %s" % (what, said)
    assert "interrupted" in said, "%s: %s" % (what, said)
    # lua5.4 has a handler of its own for INT, and exits with 1.
    same(process.returncode, 1 if number == signal.SIGINT else -number, what)
    same(holder(), None, "the holder after " + what)


@rule
def every_wait_is_ended_and_what_was_held_is_free() -> None:
    for what in WAITS:
        ends(what, signal.SIGINT)
        ends(what, signal.SIGTERM)
    ends("a lock", signal.SIGHUP)


@rule
def a_signal_that_comes_twice_is_one() -> None:
    """timeout(1) signals a process and then its group. The lock must still be released. Signals
    that a busy machine delivers more than ECHO_S apart are two, so that attempt is repeated."""
    def survives() -> "Optional[subprocess.Popen[bytes]]":
        process = start_holder(WAITS["a call"])
        cluster.dev("pause", "--node", "1")
        began = signal_in_wait(process, signal.SIGTERM)
        assert process.stderr is not None
        same(process.stderr.read(8), b"unwound ", "what it said")
        process.terminate()
        wait_for(lambda: process.poll() is not None or not int(status(process, "ShdPnd"), 16),
                 "it takes the signal")
        try:
            process.wait(0.02)
        except subprocess.TimeoutExpired:
            pass
        is_alive, took = process.returncode is None, time.monotonic() - began
        cluster.dev("resume", "--node", "1")
        assert is_alive or took > ECHO_S, "it did not wait for the server"
        return process if is_alive else None

    process = wait_for(survives, "two signals arrive together")
    process.communicate(timeout=20)
    same(process.returncode, -signal.SIGTERM, "its end")
    same(holder(), None, "the holder")


@rule
def a_program_that_catches_the_error_ends_all_the_same() -> None:
    """It sends the close, but does not wait for the response. An expiry would take over 6 s."""
    process = start_holder('while true do pcall(c.call, c, "queue.take", { path = "/queue" }) end')
    signal_in_wait(process, signal.SIGTERM)
    process.communicate(timeout=20)
    same(process.returncode, -signal.SIGTERM, "its end")
    wait_for(lambda: holder() is None, "the lock is released", 5)


@rule
def a_handler_that_catches_the_error_does_not_finish_its_item() -> None:
    process = start("""
        local c <const> = assert(require("tidelock").connect())
        assert(c:queue("/work"):add("item", { max_attempts = 1 }))
        c:queue("/work"):work(function()
          io.stderr:write("ready ")
          pcall(c.call, c, "queue.take", { path = "/queue" })
        end)""")
    assert process.stderr is not None
    same(process.stderr.read(6), b"ready ", "what it said")
    signal_in_wait(process, signal.SIGTERM)
    process.communicate(timeout=20)
    same(process.returncode, -signal.SIGTERM, "its end")
    with cluster.connect(1) as connection:
        state = connection.call("query", "queue.peek", {"path": "/work"})["value"]
    assert state.get("next"), "no item awaits delivery: %s" % state


@rule
def a_signal_that_is_ignored_ends_no_wait() -> None:
    process = start_holder('assert(c:lock("/taken"))', signal.SIGHUP)
    signal_in_wait(process, signal.SIGHUP)
    with cluster.connect(1) as connection:
        grant = connection.call("query", "lock.holder", {"path": "/taken"})["value"]
        connection.call("call", "lock.release", grant)
    same(process.communicate(timeout=20)[1], b"unwound ", "what it said")
    same(process.returncode, 0, "its end")


@rule
def a_program_without_a_server_is_ended_too() -> None:
    process = start('io.stderr:write("ready ") '
                    'require("tidelock").connect { servers = "127.0.0.1:1", timeout_ms = 60000 }')
    assert process.stderr is not None
    same(process.stderr.read(6), b"ready ", "what it said")
    wait_for(lambda: len(os.listdir("/proc/%d/task" % process.pid)) > 1, "it connects")
    process.send_signal(signal.SIGTERM)
    process.communicate(timeout=20)
    same(process.returncode, -signal.SIGTERM, "its end")


@rule
def a_child_of_fork_is_told_and_its_parent_goes_on() -> None:
    program = os.path.join(HERE, "../../lib/lua_fork.py")
    done = subprocess.run([sys.executable, "-B", program], timeout=30, check=False,
                          capture_output=True,
                          env=environment(TIDELOCK_SERVERS=cluster.servers))
    same((done.returncode, done.stderr.decode()), (0, ""), "how it ended")


if __name__ == "__main__":
    run()
