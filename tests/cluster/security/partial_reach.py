"""partial_reach.py -- commands on a secured cluster of which they can use only some servers.

Method: three closed servers. A command either names an admin.sock and has no credentials for the
other servers, or has an access file while one follower is frozen.
"""
import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from typing import Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import TIDELOCK, begin, rule, run, same, wait_for  # noqa: E402

begin(180)
cluster = Secured(3, "--election-min-ms", "1500", "--election-max-ms", "2000")
cluster.add_user("ann", "admin /")
os.chdir(cluster.folder)
ENV = {k: v for k, v in os.environ.items()
       if not k.startswith("TIDELOCK_") or k == "TIDELOCK_IGNORE_DISTANCE"}


def follower() -> int:
    return (cluster.leader() + 1) % 3


def by_socket(server: int, *words: str, **env: str) -> Tuple[int, str]:
    done = subprocess.run([TIDELOCK, *words], timeout=60, text=True, check=False,
                          env={**ENV, "TIDELOCK_SERVERS": cluster.socket_of(server), **env},
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.returncode, done.stdout


@rule
def servers_for_which_a_command_has_no_credentials_are_not_reported_as_down() -> None:
    wait_for(lambda: cluster.cli("status", "--check", user="ann")[0] == 0, "all servers have met")
    for words in (("status",), ("doctor",), ("cert", "show"), ("transfer",)):
        status, text = by_socket(follower(), *words)
        assert status != 0 and "no credentials" in text and "TIDELOCK_TLS" in text, text
        for wrong in ("down", "no_quorum", "restart", "not respond", "bad  "):
            assert wrong not in text.replace(cluster.folder, ""), text
    rows = json.loads(by_socket(follower(), "status", "-o", "json")[1].splitlines()[0])["servers"]
    same([row["role"] for row in rows], ["follower", "unknown", "unknown"], "the roles")
    status, text = by_socket(follower(), "cert", "show", TIDELOCK_TLS="server.pem")
    assert status == 0 and text.count("root CA") == 3, text


@rule
def restart_runs_nothing_without_credentials_for_the_servers() -> None:
    for server, named in ((follower(), True), (cluster.leader(), True), (cluster.leader(), False)):
        address = cluster.addresses[server] if named else cluster.socket_of(server)
        status, text = by_socket(server, "restart", address, "--", "touch", "restarted")
        assert status != 0 and "no credentials" in text and "not restarted" in text, text
        assert not os.path.exists("restarted")


@rule
def a_terminated_restart_releases_its_turn() -> None:
    for number, then in enumerate(("true", "exec cat")):  # after its command, and during it
        with subprocess.Popen([TIDELOCK, "restart", cluster.addresses[follower()], "--access",
                               "ann.access", "--", "sh", "-c", "touch ran%d; %s" % (number, then)],
                              env=ENV, stdin=subprocess.PIPE, stderr=subprocess.PIPE) as restart:
            wait_for(lambda n=number: os.path.exists("ran%d" % n), "the command runs", 30)
            restart.terminate()
            restart.wait(30)
            text = restart.communicate()[1]
        same(restart.returncode, -signal.SIGTERM, "the exit status")
        assert b"has not come back" not in text, text
        wait_for(lambda: cluster.cli("get", "/tidelock/restart")[0] == 4, "the turn is free", 30)


@rule
def new_clients_get_past_a_frozen_follower() -> None:
    frozen = cluster.servers[follower()].process
    frozen.send_signal(signal.SIGSTOP)
    try:
        commands = [("get", "/")] * 12 + [("backup", "save", "--dir", "backups")]
        clients = [subprocess.Popen([TIDELOCK, *words, "--access", "ann.access"], env=ENV,
                                    stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
                   for words in commands]
        results = [(client.communicate(timeout=90)[0], client.returncode) for client in clients]
    finally:
        frozen.send_signal(signal.SIGCONT)
    same([result for result in results if result[1] != 0], [], "the failures")


@rule
def a_client_waits_longer_if_every_server_is_slow_to_start_a_handshake() -> None:
    def pump(source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)

    def relay_late(listener: socket.socket) -> None:
        with listener:
            while True:
                client = listener.accept()[0]
                time.sleep(2.5)  # longer than the first limit
                host, port = cluster.addresses[0].split(":")
                server = socket.create_connection((host, int(port)))
                for ends in ((client, server), (server, client)):
                    threading.Thread(target=pump, args=ends, daemon=True).start()

    listeners = [socket.create_server(("127.0.0.1", 0)) for _ in range(2)]
    for each in listeners:
        threading.Thread(target=relay_late, args=(each,), daemon=True).start()
    addresses = ",".join("127.0.0.1:%d" % each.getsockname()[1] for each in listeners)
    cluster.cli("get", "/", "--servers", addresses, "--timeout", "40s", user="ann", check=True)


run(cluster.log_tails)
