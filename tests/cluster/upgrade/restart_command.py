"""restart_command.py -- `tidelock restart` keeps a quorum, and waits for its server to return.

Method: scripted servers (tests/lib/scripted_cluster.py). The command that would restart the
server creates a file instead, and the server reports a new uptime once that file exists.
"""
import os
import socket
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import (CONFLICT, FAILED, NOT_PERMITTED, OK, UNREACHABLE, USAGE, cli,  # noqa: E402
                     fails)
from scripted_cluster import ScriptedCluster  # noqa: E402
from tidelock import TIDELOCK, begin, make_folder, rule, run, same, wait_for  # noqa: E402

begin(120)
NO_QUORUM = 7
BACK = {"uptime_ms": 0, "leader": 1, "applied": 50}


class Restart:
    """A restart of server 2, which then reports each of `reports` once, and the last forever."""

    def __init__(self, count=3, reports=(BACK,)):
        self.cluster, self.reports = ScriptedCluster(count), list(reports)
        self.cluster[1].status["serving"] = True
        self.polls = 0
        self.marker = make_folder() + "/restarted"
        self.server = self.cluster[min(2, count)]
        self.cluster.on_status = self.on_status

    def on_status(self, server):
        self.polls += server is self.server
        if server is self.server and self.has_run() and self.reports:
            server.status.update(self.reports.pop(0))

    def has_run(self):
        return os.path.exists(self.marker)

    def words(self, *flags, command=None):
        return ("restart", self.server.address, "--servers", self.cluster.addresses, *flags,
                "--", *(command or ("touch", self.marker)))


@rule
def it_holds_an_ephemeral_node_on_another_server_during_the_restart():
    restart = Restart()
    same(cli(*restart.words()), (OK, "server 2 is back and runs version 9.2\n", ""))
    (_, (path, host, options)), = restart.cluster.received("create")
    same((path, host, options["ephemeral"], options["parents"]),
         ("/tidelock/restart", socket.gethostname().encode(), True, True), "the create")
    same([method for node, method, _ in restart.cluster.requests if node != 2],
         ["session.open", "create", "session.close"], "the requests to other servers")


@rule
def it_waits_until_the_server_has_restarted_has_a_leader_and_has_caught_up():
    restart = Restart(reports=[dict(BACK, uptime_ms=10**6), dict(BACK, leader=0),
                               dict(BACK, applied=49), BACK])
    same(cli(*restart.words())[0], OK, "the exit status")
    same(restart.reports, [], "the reports that it did not wait for")


@rule
def it_waits_for_the_restart_of_another_server():
    restart = Restart()
    restart.cluster.errors["create"] = ["node_exists"] * 2
    status, _, error = cli(*restart.words())
    same((status, error.count("waiting for another server")), (OK, 1), error)
    same(len(restart.cluster.received("create")), 3, "the number of attempts")


@rule
def it_restarts_nothing_if_the_other_restart_outlasts_its_timeout():
    restart = Restart()
    restart.cluster.errors["create"] = ["node_exists"] * 1000
    same(cli(*restart.words("--timeout", "2s"))[0], CONFLICT, "the exit status")
    assert len(restart.cluster.received("create")) <= 12, "it does not pause between attempts"
    assert not restart.has_run()


@rule
def it_restarts_nothing_if_the_other_servers_are_no_quorum():
    down, leaderless, alone = Restart(), Restart(), Restart(1)
    down.cluster[3].stop()
    leaderless.cluster.set(role="follower", leader=0)

    def is_refused(restart):
        fails(NO_QUORUM, "without a quorum", *restart.words("--timeout", "2s"))
        assert not restart.has_run()

    with ThreadPoolExecutor() as pool:
        list(pool.map(is_refused, (down, leaderless, alone)))


@rule
def it_waits_for_a_server_that_is_about_to_return():
    restart = Restart()
    restart.cluster[3].member["answers"] = False

    def on_status(server):
        restart.on_status(server)
        if restart.cluster.received("create"):
            restart.cluster[3].member["answers"] = True
    restart.cluster.on_status = on_status
    same(cli(*restart.words())[0], OK, "the exit status")


@rule
def a_server_that_is_down_is_restarted_without_a_quorum_check():
    restart = Restart()
    restart.server.stop()
    restart.cluster[3].stop()
    fails(FAILED, "false failed", *restart.words(command=["false"]))
    same(restart.cluster.requests, [], "the requests")


@rule
def a_restart_command_that_fails_is_reported():
    restart = Restart()
    fails(FAILED, "sh failed", *restart.words(command=["sh", "-c", "exit 1"]))
    fails(FAILED, "sh failed", *restart.words(command=["sh", "-c", "kill -KILL $$"]))
    fails(FAILED, "cannot be run", *restart.words(command=[restart.marker]))


@rule
def without_an_address_it_needs_exactly_one_server_on_this_machine():
    cluster = ScriptedCluster(2)
    fails(USAGE, "several servers", "restart", "--servers", cluster.addresses, "--", "true")
    cluster = ScriptedCluster(1)
    aliases = cluster.addresses + "," + cluster.addresses.replace("127.0.0.1", "localhost")
    for servers in (cluster.addresses, aliases):
        fails(NO_QUORUM, "without a quorum", "restart", "--servers", servers, "--timeout", "100ms",
              "--", "true")


@rule
def it_needs_a_valid_address_and_a_server_that_responds():
    restart = Restart(1)
    fails(USAGE, "127.0.0.1:port", "restart", "127.0.0.1:port", "--servers",
          restart.cluster.addresses, "--", "true")
    restart.server.stop()
    fails(UNREACHABLE, restart.server.address + ": ", *restart.words())
    assert not restart.has_run()


@rule
def a_server_that_rejects_the_client_is_not_mistaken_for_one_that_is_down():
    for rejecting in ((2,), (1, 3)):
        restart = Restart()
        for node in rejecting:
            restart.cluster[node].rejection = "not_permitted"
        status, _, error = cli(*restart.words())
        same((status, "was not restarted" in error, restart.has_run()),
             (NOT_PERMITTED, True, False), error)
    restart = Restart()
    restart.cluster[1].rejection = "not_permitted"
    fails(NOT_PERMITTED, restart.cluster[1].address, *restart.words("--timeout", "2s"))
    restart = Restart()
    restart.cluster[3].rejection = "not_permitted"
    same(cli(*restart.words())[0], OK, "the exit status if only a follower rejects it")


@rule
def it_restarts_nothing_without_its_session_and_its_node():
    for method in ("session.open", "create"):
        restart = Restart()
        restart.cluster.errors[method] = ["not_permitted"]
        fails(NOT_PERMITTED, "not_permitted", *restart.words())
        assert not restart.has_run()


@rule
def by_default_systemd_restarts_the_server():
    restart, path = Restart(), make_folder()
    with open(path + "/systemctl", "w", encoding="utf-8") as file:
        file.write('#!/bin/sh\necho "$@" >%s\n' % restart.marker)
    os.chmod(path + "/systemctl", 0o700)
    subprocess.run([TIDELOCK, *restart.words()[:4]], env=dict(os.environ, PATH=path), check=True,
                   capture_output=True, timeout=30)
    with open(restart.marker, encoding="utf-8") as file:
        same(file.read(), "restart tidelockd.service\n")


@rule
def a_signal_ends_each_wait_and_releases_the_node():
    for waits_for in ("turn", "quorum", "server"):
        restart = Restart(reports=[dict(BACK, leader=0)])
        restart.cluster.errors["create"] = ["node_exists"] * 1000 * (waits_for == "turn")
        restart.cluster[3].member["answers"] = waits_for != "quorum"
        with subprocess.Popen([TIDELOCK, *restart.words("--timeout", "50s")], text=True,
                              stderr=subprocess.PIPE) as process:
            try:
                wait_for(lambda r=restart, w=waits_for: r.cluster.received("create")
                         and (w != "server" or not r.reports), "it waits")
                process.terminate()
                error = process.communicate(timeout=20)[1]
            finally:
                process.kill()
        same((process.returncode != OK, "refused" in error, restart.has_run()),
             (True, False, waits_for == "server"), waits_for)
        assert restart.cluster.received("session.close"), waits_for


@rule
def a_server_that_returns_and_requires_tls_ends_the_wait():
    restart = Restart()

    def on_status(server):
        if server is restart.server and restart.has_run():
            server.hello_rejection = "tls_required"
    restart.cluster.on_status = on_status
    status, out, error = cli(*restart.words())
    same((status, out), (FAILED, ""), error)
    assert (f"{restart.server.address} has caught up: the server is running but rejects this "
            "client (tls_required)") in error


@rule
def a_long_wait_for_the_server_is_announced_once():
    restart = Restart(reports=[dict(BACK, leader=0)])
    started = time.monotonic()
    with subprocess.Popen([TIDELOCK, *restart.words()], text=True, stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE) as process:
        try:
            same(process.stderr.readline(), "tidelock: restart: waiting up to 120 s for "
                 f"{restart.server.address} to start and catch up\n")
            assert time.monotonic() - started >= 10
            restart.reports += [dict(BACK, leader=0)] * 2 + [BACK]
            same((process.stderr.read(), process.wait(20)), ("", OK))
        finally:
            process.kill()
    assert restart.polls < (time.monotonic() - started) / 0.1, "it does not pause between polls"


@rule
def the_restart_command_inherits_no_socket():
    restart = Restart()
    status, out, _ = cli(*restart.words(
        command=["sh", "-c", 'touch "$0"; ls -l /proc/self/fd', restart.marker]))
    same((status, "socket:" in out), (OK, False), out)


run()
