"""cut_off.py -- `tidelock status` reports a server that is partitioned in either direction, and
fails. A server that is merely stopped does not make it fail.

Method: the servers communicate through relays, which block one server's traffic. All servers keep
responding to clients.
"""
import json
import os
import subprocess
import sys
from typing import Any, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from relay import Cut, Relay  # noqa: E402
from tidelock import (PATIENT, TIDELOCK, Server, begin, free_port, make_folder,  # noqa: E402
                      rule, run, same, wait_for)

IDS = (1, 2, 3)

begin(240)
folder = make_folder()
cut = Cut()
clients = {i: "127.0.0.1:%d" % free_port() for i in IDS}
relays = {i: Relay(i, "127.0.0.1:%d" % free_port(), cut) for i in IDS}
members = ",".join("%d=%s" % (i, relays[i].address) for i in IDS)
servers = {i: Server("--id", str(i), "--client", clients[i], "--peer", relays[i].to, "--members",
                     members, "--data", os.path.join(folder, str(i)), *PATIENT) for i in IDS}


def status(*words: str) -> Tuple[int, str, str]:
    done = subprocess.run([TIDELOCK, "status", "--servers", clients[1], *words],
                          capture_output=True, text=True, timeout=30, check=False)
    return done.returncode, done.stdout, done.stderr


def roles() -> Any:
    return {s["id"]: (s["role"], s.get("cut_off", False))
            for s in json.loads(status("-o", "json")[1])["servers"]}


@rule
def a_server_that_is_cut_off_is_shown_and_fails_the_command() -> None:
    wait_for(lambda: status()[0] == 0, "the cluster serves")
    follower = next(i for i, (role, _) in roles().items() if role == "follower")
    cut.set(follower)
    code, shown, _ = wait_for(
        lambda: "server %d is cut off" % follower in (got := status())[2] and got, "status says so")
    same(code, 1, "exit status")
    assert any(line.startswith("%d " % follower) and "cut off" in line
               for line in shown.splitlines()), shown
    same(roles()[follower], ("follower", True), "for programs")
    cut.set()
    wait_for(lambda: status()[0] == 0, "it is back")


@rule
def a_server_that_is_down_is_shown_and_does_not_fail_it() -> None:
    servers[3].end()
    wait_for(lambda: status()[0] == 0, "the others serve")
    same(roles()[3], ("down", False), "the role")


run()
