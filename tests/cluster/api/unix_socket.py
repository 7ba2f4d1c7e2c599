"""unix_socket.py -- clients on the server's machine come by a Unix socket, beside TCP or in its
place; and what a SIGHUP does.

Method: single servers, each with a socket in a folder of its own. What stands in the way of
a socket is put there by hand, or left by a server that was killed.
"""
import os
import signal
import socket
import stat
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (
    SECURITY, TIDELOCK, Connection, Server, Skip, begin, free_port, make_folder, rule, run, same,
    wait_for)

begin(60)
folder = make_folder()
path = os.path.join(folder, "tidelock.sock")
place = "unix:" + path


def server(*client):
    return Server("--dev", "--client", *client)


def tidelock(*args, servers=place):
    return subprocess.run([TIDELOCK, *args], capture_output=True, text=True, timeout=30,
                          env=dict(os.environ, TIDELOCK_SERVERS=servers),
                          stdin=subprocess.DEVNULL, check=False)


def refused(*client):
    """The last line of a server that does not start."""
    s = server(*client)
    assert s.process.wait(10) in (1, 75), "exit status"
    return s.text()


@rule
def a_unix_socket_serves_in_the_place_of_tcp():
    s = server(place)
    s.wait_serving(place)
    same(tidelock("create", "/a", "one").returncode, 0, "create")
    same(tidelock("get", "/a").stdout, "one", "get")
    with Connection(place) as c:
        same(c.hello["members"], {1: ""}, "nobody elsewhere is told of it")
    same(s.end(), 0, "exit status")
    same(os.path.exists(path), False, "the socket is there after the end")


@rule
def it_serves_beside_tcp_and_sessions_move_between_both():
    tcp = "127.0.0.1:%d" % free_port()
    s = server(tcp + "," + place)
    s.wait_serving(tcp)
    with Connection(place) as here, Connection(tcp) as there:
        opened = here.call("session.open")
        here.call("create", "/e", b"x", session=opened["id"], seq=1, ephemeral=True)
        there.call("session.attach", opened["id"], opened["secret"])
        same(here.receive(), [2, "moved", [opened["id"]]], "told")
        same(there.call("get", "/e")["data"], b"x", "data")
    held = tidelock("lock", "/l", "--", "echo", "held", servers=place + "," + tcp)
    same((held.returncode, held.stdout), (0, "held\n"), held.stderr)
    same(s.end(), 0, "exit status")


@rule
def what_a_killed_server_left_is_replaced():
    s = server(place)
    s.wait_serving(place)
    s.end(signal.SIGKILL)
    gone = tidelock("get", "/", "--timeout", "1s")
    assert gone.returncode != 0, gone
    assert "the server that created this socket has exited" in gone.stderr, gone
    s = server(place)
    s.wait_serving(place)
    same(s.end(), 0, "exit status")
    gone = tidelock("get", "/", "--timeout", "1s")
    assert gone.returncode != 0 and "check that the server is running" in gone.stderr, gone


@rule
def what_is_not_its_own_is_left_alone():
    s = server(place)
    s.wait_serving(place)
    assert "another process is listening on this socket" in refused(place)
    with Connection(place) as c:
        c.call("ping")  # it serves on
    s.end()
    with open(path, "w", encoding="utf-8") as file:
        file.write("precious")
    assert "exists and is not a socket" in refused(place)
    with open(path, encoding="utf-8") as file:
        same(file.read(), "precious", "the file")
    os.remove(path)
    assert "the directory does not exist" in refused("unix:%s/none/s" % folder)


@rule
def permissions_say_who_may_connect():
    for flags, mode in ([], 0o660), (["--client-mode", "600"], 0o600):
        s = server(place, *flags)
        s.wait_serving(place)
        same(stat.S_IMODE(os.stat(path).st_mode), mode, "permissions")
        s.end()


def connects_as_nobody():
    """Whether a process of another user can connect."""
    child = os.fork()
    if child == 0:
        code = 1
        try:
            os.setgroups([])
            os.setgid(65534)
            os.setuid(65534)
            socket.socket(socket.AF_UNIX).connect(path)
            code = 0
        finally:
            os._exit(code)
    return os.waitpid(child, 0)[1] == 0


@rule
def others_are_kept_out_by_them():
    if os.geteuid() != 0:
        raise Skip("only root can connect as another user")
    os.chmod(folder, 0o755)
    for mode, wanted in ("660", False), ("666", True):
        s = server(place, "--client-mode", mode)
        s.wait_serving(place)
        same(connects_as_nobody(), wanted, "another user connects to mode " + mode)
        s.end()


@rule
@SECURITY.off
def a_sighup_is_answered_in_the_log_and_changes_nothing():
    s = server(place)
    s.wait_serving(place)
    s.process.send_signal(signal.SIGHUP)
    wait_for(lambda: "SIGHUP changes nothing" in s.text(), "a line in the log")
    with Connection(place) as c:
        same(c.call("status")["serving"], True, "serving")
    same(s.end(), 0, "exit status")


run()
