"""lua_signals.py -- INT, TERM and HUP stop a Lua program that is blocked in a call. The program
releases what it held, and exits as the signal demands. In a forked child, calls fail.

Method: stock lua5.4 processes. They cannot fork, so that case embeds the same Lua in Python.
"""
import os
import signal
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from lua_process import environment  # noqa: E402
from tidelock import Cluster, adopt, begin, rule, run, same, wait_for  # noqa: E402

HOLDER = """
tidelock = require "tidelock"
c = assert(tidelock.connect { session = true })
other = assert(tidelock.connect { session = true })
assert(other:lock("/taken"))
local held <close> = assert(c:lock("/held"))
local last <close> = setmetatable({}, { __close = function() io.stderr:write("unwound ") end })
io.stderr:write("ready ")
"""
WAITS = {
    "a lock": 'c:lock("/taken")',
    "a call": 'c:call("queue.take", { path = "/queue" })',
    "a watch": 'local w = c:watch("/watched") while w:next() do end',
    "an election": 'c:election("/e"):campaign() c:election("/e"):campaign()',
    "a configuration": 'for v in c:config("/config"):follow() do end',
}

begin(90)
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


def waiting(code: str, ignored: int = 0) -> "subprocess.Popen[bytes]":
    """Starts the program, and returns once it has reported that it is ready and all its threads
    sleep."""
    process = start(HOLDER + code, ignored)
    assert process.stderr is not None
    same(process.stderr.read(6), b"ready ", "what it said")

    def sleeps() -> bool:
        """It may also sleep before the wait begins, but only a wait catches SIGTERM."""
        with open("/proc/%d/status" % process.pid, encoding="ascii") as file:
            status = dict(line.split()[:2] for line in file if line.startswith(("State", "SigCgt")))
        catches = int(status["SigCgt:"], 16) >> (signal.SIGTERM - 1) & 1
        return status["State:"] == "S" and catches == 1
    wait_for(sleeps, "it waits")
    wait_for(sleeps, "it goes on waiting")
    return process


def holder() -> object:
    with cluster.connect(1) as connection:
        return connection.call("query", "lock.holder", {"path": "/held"})["value"]


def ends(what: str, number: int) -> None:
    process = waiting(WAITS[what])
    process.send_signal(number)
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
    """timeout(1) signals a process and then its group. The lock must still be released."""
    process = waiting(WAITS["a call"])
    cluster.dev("pause", "--node", "1")
    process.terminate()
    assert process.stderr is not None
    same(process.stderr.read(8), b"unwound ", "what it said")
    process.terminate()
    try:
        process.wait(0.05)
    except subprocess.TimeoutExpired:
        pass
    same(process.returncode, None, "it waits for the server")
    cluster.dev("resume", "--node", "1")
    process.communicate(timeout=20)
    same(process.returncode, -signal.SIGTERM, "its end")
    same(holder(), None, "the holder")


@rule
def a_program_that_catches_the_error_ends_all_the_same() -> None:
    """It sends the close, but does not wait for the response. An expiry would take over 6 s."""
    process = waiting('while true do pcall(c.call, c, "queue.take", { path = "/queue" }) end')
    process.send_signal(signal.SIGTERM)
    process.communicate(timeout=20)
    same(process.returncode, -signal.SIGTERM, "its end")
    wait_for(lambda: holder() is None, "the lock is released", 5)


@rule
def a_signal_that_is_ignored_ends_no_wait() -> None:
    process = waiting('assert(c:lock("/mine")) c:lock("/mine", { wait_ms = 500 })', signal.SIGHUP)
    process.send_signal(signal.SIGHUP)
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
