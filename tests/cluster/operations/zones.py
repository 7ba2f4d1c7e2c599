"""zones.py -- zones and leader priorities are shown, the preferred server leads, and the command
line moves to a near server.

Method: three real servers. tests/sim/scenarios/zones.c has the exceptions to the preference, and
tests/clients/rules/nearest.py has the rules for the libraries.
"""
import json
import os
import signal
import subprocess
import sys
import urllib.request
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from slow_relay import Shape, SlowRelay  # noqa: E402
from tidelock import (TIDELOCK, TIDELOCKD, Closed, Connection, Refused, Server,  # noqa: E402
                      begin, free_port, make_folder, rule, run, same, wait_for)

IDS = (1, 2, 3)
ZONES = {1: "west-a", 2: "west-a", 3: "east.1"}
PREFERRED = 3
TIMEOUTS = ("--heartbeat-ms", "100", "--election-min-ms", "1000", "--election-max-ms", "1300")

begin(240)
os.environ.pop("TIDELOCK_IGNORE_DISTANCE", None)
folder = make_folder()
ports = {i: free_port() for i in IDS}
clients = {i: "127.0.0.1:%d" % ports[i] for i in IDS}
admins = {i: "127.0.0.1:%d" % free_port() for i in IDS}
members = ",".join("%d=127.0.0.1:%d" % (i, free_port()) for i in IDS)


def start(node: int, *flags: str) -> Server:
    return Server("--id", str(node), "--client", clients[node], "--members", members,
                  "--admin", admins[node], "--data", os.path.join(folder, str(node)),
                  *TIMEOUTS, *flags)


def start_in_zone(node: int) -> Server:
    return start(node, "--zone", ZONES[node], "--lead-priority", str(7 * (node == PREFERRED)))


def ask(node: int, method: str, *args: Any) -> Any:
    try:
        with Connection(clients[node], hello=method != "hello") as connection:
            return connection.call(method, *args)
    except (Closed, Refused):
        return {}


def cli(*words: str) -> str:
    return subprocess.run([TIDELOCK, *words, "--servers", ",".join(clients.values())], text=True,
                          capture_output=True, timeout=60, check=False).stdout


def wait_for_zones() -> None:
    wait_for(lambda: all(ask(i, "hello", 2).get("zone_count") == 2
                         and ask(i, "hello", 2).get("ready") for i in IDS),
             "all servers are ready and know all zones", 60)


servers = {i: start_in_zone(i) for i in IDS}


@rule
def the_settings_are_shown():
    wait_for_zones()
    hello = ask(PREFERRED, "hello", 2)
    same((hello["zone"], hello["lead_priority"]), ("east.1", 7), "hello")
    same({m["id"]: m["zone"] for m in hello["members"]}, ZONES, "the members in hello")
    for words, key in ((["status"], "servers"), (["member", "list"], "members")):
        rows = json.loads(cli(*words, "-o", "json"))[key]
        same({row["id"]: (row["zone"], row["lead_priority"]) for row in rows},
             {1: ("west-a", 0), 2: ("west-a", 0), 3: ("east.1", 7)}, words[0])
        text = cli(*words)
        assert " priority zone\n" in text and " 7 east.1\n" in text, text
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    metrics = opener.open("http://%s/metrics" % admins[PREFERRED], timeout=20).read().decode()
    for line in ('tidelock_zone_info{zone="east.1"} 1', "tidelock_lead_priority 7"):
        assert line in metrics.splitlines(), line


@rule
def invalid_settings_are_rejected():
    for key, value in (("zone", 'a"b'), ("zone", "z" * 64), ("lead-priority", "1001")):
        done = subprocess.run([TIDELOCKD, "--check-config", "--data", folder, "--" + key, value],
                              capture_output=True, text=True, timeout=60, check=False)
        assert done.returncode != 0 and key + " must be" in done.stderr, done.stderr


@rule
def a_command_moves_to_a_near_server_that_returns():
    servers[PREFERRED].end(signal.SIGKILL)
    relays = [SlowRelay(ports[i], Shape(one_way_seconds=0.075)).address for i in (1, 2)]
    holder = subprocess.Popen(
        [TIDELOCK, "lock", "/lock", "--servers", ",".join([*relays, clients[PREFERRED]]),
         "--", "sh", "-c", "echo held; cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def distant_connections() -> int:
        return sum(ask(i, "status").get("connections", 9) - 1 for i in (1, 2))

    try:
        same(holder.stdout.readline(), b"held\n", "the output of the command")
        assert distant_connections() > 0, "the command is not on a distant server"
        servers[PREFERRED] = start_in_zone(PREFERRED)
        wait_for(lambda: distant_connections() == 0, "the command leaves its server", 60)
    finally:
        holder.stdin.close()
        status = holder.wait(60)
    same(status, 0, "the exit status of the command")


@rule
def the_preferred_server_leads_again():
    wait_for(lambda: ask(PREFERRED, "status").get("serving"), "the preferred server leads", 120)


@rule
def doctor_reports_that_a_manual_transfer_overrides_the_preference():
    def findings():
        return [line for line in cli("doctor").splitlines() if "lead-priority" in line]

    def transfer(node):
        wait_for(lambda: cli("transfer", "--node", str(node)), "the transfer", 60)

    transfer(1)
    wait_for(lambda: findings() == ["warn  server 1 is the leader, although server 3 has a higher "
                                    "lead-priority"], "the warning", 60)
    transfer(PREFERRED)
    wait_for(lambda: not findings(), "the warning ends", 60)


@rule
def a_transfer_to_a_server_that_is_no_member_says_so():
    done = subprocess.run([TIDELOCK, "transfer", "--node", "9", "--servers", clients[PREFERRED]],
                          capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode != 0 and "server 9 is not a member" in done.stderr, done.stderr


@rule
def a_single_command_uses_the_near_server():
    wait_for(lambda: ask(PREFERRED, "hello", 2).get("ready"), "the near server is ready", 60)
    relays = [SlowRelay(ports[i], Shape(one_way_seconds=0.45)) for i in (1, 2)]
    listed = ",".join([*(relay.address for relay in relays), clients[PREFERRED]])
    for number in range(8):
        subprocess.run([TIDELOCK, "create", "/near%d" % number, "v" * 50000, "--servers", listed],
                       capture_output=True, timeout=60, check=True)
    assert sum(relay.carried for relay in relays) < 50000, "a value went to a distant server"


@rule
def a_restart_with_default_settings_removes_the_zone():
    servers[1].end()
    servers[1] = start(1)
    wait_for(lambda: ask(2, "hello", 2).get("zone_count") == 0, "the zone is forgotten", 60)


@rule
def a_server_without_a_quorum_is_not_ready():
    for node in (1, 2):
        servers[node].end(signal.SIGKILL)
    wait_for(lambda: ask(PREFERRED, "hello", 2).get("ready") is False, "`ready` is false", 60)


run()
