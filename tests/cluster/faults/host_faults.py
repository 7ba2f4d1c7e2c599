"""host_faults.py -- a stalled log reader, closed descriptors or a hanging disk cannot block a
server.

Method: single servers whose stderr is a pipe that the test controls, or whose disk faults come from
a preloaded library (bad_disk/). Every wait is for a condition.
"""
import fcntl
import os
import re
import signal
import subprocess
import sys
from typing import List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (  # noqa: E402
    SECURITY, TIDELOCKD, Closed, Connection, Refused, Server, adopt, begin, free_port, make_folder,
    rule, run, same, wait_for)

BAD_DISK = os.path.join(os.environ["TIDELOCK_BUILD"], "tests", "libbad_disk.so")
PIPE_BYTES = 4096
LINES = 3000  # more than the server buffers for a stalled reader

begin(90)


def write_works(address: str, path: str) -> bool:
    with Connection(address, timeout=5) as client:
        client.call("create", path, b"x")
        return bool(client.call("stat", path))


def send(server: Server, number: int, times: int) -> None:
    """Waits for each signal to be handled, because pending signals are merged."""
    pending = 1 << (number - 1)
    for _ in range(times):
        os.kill(server.pid, number)
        wait_for(lambda: not int(status_of(server.pid, "ShdPnd"), 16) & pending, "it is taken")


def status_of(pid: int, key: str) -> str:
    with open("/proc/%d/status" % pid, encoding="ascii") as file:
        return next(line.split()[1] for line in file if line.startswith(key))


def read_all(pipe: int) -> str:
    got = b""
    while True:
        try:
            got += os.read(pipe, 1 << 20)
        except BlockingIOError:
            return got.decode()


@rule
@SECURITY.off
def a_log_reader_that_stops_holds_up_nobody_and_is_told_what_it_missed() -> None:
    fifo = os.path.join(make_folder(), "log")
    os.mkfifo(fifo)
    pipe = os.open(fifo, os.O_RDWR | os.O_NONBLOCK)
    fcntl.fcntl(pipe, 1031, PIPE_BYTES)  # F_SETPIPE_SZ
    address = "127.0.0.1:%d" % free_port()
    server = Server("--dev", "--client", address, "--data", make_folder() + "/data", log=fifo)
    server.wait_serving(address)
    send(server, signal.SIGHUP, LINES)  # each is a line in the log
    assert write_works(address, "/a")

    seen: List[str] = [read_all(pipe)]

    def told() -> bool:
        seen.append(read_all(pipe))
        return re.search(r"log lines were dropped.* lines=\d+.*\n", "".join(seen)) is not None
    wait_for(told, "the log says that lines are missing")
    text = "".join(seen)
    missing = int(re.search(r"were dropped.* lines=(\d+)", text).group(1))  # type: ignore
    same(text.count("SIGHUP changes nothing") + missing, LINES, "lines that came or are counted")
    assert all(line.startswith("time=") for line in text.splitlines()), text
    same(server.end(), 0, "the exit status")
    assert "stopped" in read_all(pipe).splitlines()[-1]
    os.close(pipe)


@rule
@SECURITY.off
def a_server_with_a_full_log_pipe_hears_sigterm() -> None:
    fifo = os.path.join(make_folder(), "log")
    os.mkfifo(fifo)
    pipe = os.open(fifo, os.O_RDWR | os.O_NONBLOCK)
    os.write(pipe, bytes(fcntl.fcntl(pipe, 1032)))  # F_GETPIPE_SZ: it is full
    address = "127.0.0.1:%d" % free_port()
    server = Server("--dev", "--client", address, "--data", make_folder() + "/data", log=fifo)
    server.wait_serving(address)
    same(server.end(), 0, "the exit status")
    os.close(pipe)


@rule
@SECURITY.off
def closed_standard_descriptors_are_not_taken_for_files_of_the_server() -> None:
    data, address = make_folder() + "/data", "127.0.0.1:%d" % free_port()
    with subprocess.Popen(["sh", "-c", 'exec "$@" <&- >&- 2>&-', "sh", TIDELOCKD, "--dev",
                           "--client", address, "--data", data]) as process:
        adopt(process.pid)

        def serves() -> bool:
            try:
                return write_works(address, "/a")
            except (Closed, Refused):
                return False
        wait_for(serves, "the server serves")
        for number in (0, 1, 2):
            same(os.readlink("/proc/%d/fd/%d" % (process.pid, number)), "/dev/null", "it")
        process.terminate()
        same(process.wait(10), 0, "the exit status")
    with open(data + "/lock", encoding="utf-8") as file:
        assert "time=" not in file.read()


@rule
def a_signal_that_comes_twice_is_one() -> None:
    """timeout(1) signals a process and then its group, which must not force an exit."""
    address = "127.0.0.1:%d" % free_port()
    server = Server("--dev", "--client", address, "--data", make_folder() + "/data")
    server.wait_serving(address)
    send(server, signal.SIGTERM, 2)
    same(server.end(), 0, "the exit status")


@rule
def sigterm_ends_a_server_whose_disk_hangs() -> None:
    hangs, address = make_folder() + "/hangs", "127.0.0.1:%d" % free_port()
    os.environ.update(LD_PRELOAD=BAD_DISK, BAD_DISK=hangs)
    try:
        server = Server("--dev", "--client", address, "--data", make_folder() + "/data")
    finally:
        del os.environ["LD_PRELOAD"]
    server.wait_serving(address)
    with Connection(address) as client, open(hangs, "w", encoding="ascii") as file:
        file.write("h")
        file.flush()
        client.send("create", "/a", b"x")
        wait_for(lambda: os.path.exists(hangs + ".hangs"), "its disk hangs")
        same(server.end(), 1, "the exit status")
    assert "shutdown timed out" in server.text()


run()
