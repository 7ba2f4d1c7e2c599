"""restore.py -- a cluster is backed up, restored and recovered without `tidelock deploy`.

Method: three directories stand for three machines, each with its own /etc, /var/lib and the sample
configuration with different addresses and ID. The commands run line by line. `systemctl`
starts and stops the server with the unit's command line.
"""
import os
import re
import shutil
import subprocess
import sys
import time
from typing import Dict, List, Set

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, TIDELOCKD, Connection, Server, Session, begin,  # noqa: E402
                      free_port, make_folder, rule, run, same, wait_for)

TOP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
PAGE = "docs/operations/backup-restore.md"
IDS = (1, 2, 3)
CONFIG = " --config /etc/tidelock/tidelockd.conf"
RESTORE = "tidelockd restore --from /backup/tidelock-2026-01-31" + CONFIG
RECOVER = "tidelockd recover --i-lost-the-majority" + CONFIG
START, STOP = "systemctl start tidelockd", "systemctl stop tidelockd"

begin(240)
world = make_folder()
clients: Dict[int, str] = {}
servers: Dict[int, Server] = {}
target_time = ""  # replaces the time in --to-time


def text_of(*path: str) -> str:
    with open(os.path.join(*path)) as file:
        return file.read()


def machine(node: int) -> str:
    return os.path.join(world, "machine-%d" % node)


def configure() -> None:
    """All get new addresses."""
    peers = {i: "127.0.0.1:%d" % free_port() for i in IDS}
    sample = text_of(TOP, "cli/tidelockd/tidelockd.conf")
    for node in IDS:
        clients[node] = "127.0.0.1:%d" % free_port()
        lines = {"id": node, "client": clients[node], "peer": peers[node],
                 "data": machine(node) + "/var/lib/tidelock", "admin": "off",
                 "members": ", ".join("%d=%s" % (i, peers[i]) for i in IDS)}
        text = sample
        for key, value in lines.items():
            text = re.sub(r"(?m)^%s *=.*$" % key, "%s = %s" % (key, value), text)
        os.makedirs(machine(node) + "/etc/tidelock", exist_ok=True)
        os.makedirs(machine(node) + "/var/lib/tidelock", exist_ok=True)  # as systemd does
        with open(machine(node) + "/etc/tidelock/tidelockd.conf", "w") as file:
            file.write(text + "archive = %s/archive\n" % machine(node))


def console(word: str) -> List[str]:
    """The commands of the first block of the page that contains `word`."""
    blocks = re.findall(r"```console\n(.*?)\n *```", text_of(TOP, PAGE), re.S)
    return next([line.strip() for line in b.splitlines()] for b in blocks if word in b)


def systemctl(node: int, verb: str) -> None:
    if verb == "stop":
        if node in servers:
            same(servers.pop(node).end(), 0, "exit status")
        return
    os.makedirs(machine(node) + "/var/lib/tidelock", exist_ok=True)
    servers[node] = Server("--config", machine(node) + "/etc/tidelock/tidelockd.conf",
                           log=os.path.join(world, "log-%d" % node))


def type_at(node: int, commands: List[str]) -> None:
    for command in commands:
        if command.startswith("systemctl"):
            systemctl(node, command.split()[1])
            continue
        command = command.replace("$(date +%F)", "2026-01-31")
        command = re.sub("^tidelock(d?) ", os.path.dirname(TIDELOCK) + r"/tidelock\1 ", command)
        command = command.replace("2026-01-31T14:04:59Z", target_time)
        command = command.replace("/tmp/tidelock-trial", world + "/trial")
        command = command.replace(" /archive", " %s/archive" % machine(node))
        command = re.sub(r"(^| )/(var|etc)", r"\1%s/\2" % machine(node), command)
        command = command.replace(" /backup", " %s/backup" % world)
        done = subprocess.run(command, shell=True, capture_output=True, text=True, check=False,
                              env=dict(os.environ, TIDELOCK_SERVERS=clients[node]))
        same(done.returncode, 0, command + ": " + done.stderr)


def write(method: str, data: bytes) -> None:
    session = Session(list(clients.values()), 60000)
    session.write(method, "/pay", data)
    session.drop()


def give_away(folder: str) -> None:
    """If running as root, gives the directory to the unit's user."""
    if os.getuid() == 0:
        os.chown(folder, 65534, 65534)


def owners(folder: str) -> Set[int]:
    return {os.stat(os.path.join(at, name)).st_uid
            for at, folders, files in os.walk(folder) for name in folders + files}


def check(data: bytes) -> None:
    """Checks that three servers vote and that each has `data`."""
    def whole() -> bool:
        done = subprocess.run([TIDELOCK, "member", "list", "--servers", ",".join(clients.values())],
                              capture_output=True, text=True, check=False)
        return done.stdout.count("voter") == 3
    wait_for(whole, "all three vote", 30)
    for node in IDS:
        reader = Session([clients[node]], 60000)
        same(reader.insist("get", "/pay")["data"], data, "data at server %d" % node)
        reader.drop()


@rule
def a_backup_is_taken_while_the_cluster_serves() -> None:
    global target_time
    os.mkdir(os.path.join(world, "backup"))
    configure()
    for node in IDS:
        systemctl(node, "start")
    wait_for(lambda: os.path.isdir(machine(1) + "/archive"), "the archive has started")
    write("create", b"good")
    check(b"good")
    type_at(1, console("tidelock backup save"))
    write("set", b"after the backup")
    second = int(time.time()) + 1
    target_time = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second))
    wait_for(lambda: time.time() > second + 1, "the target time has passed")
    write("set", b"mistake")
    check(b"mistake")


@rule
def a_backup_can_be_tested_on_any_machine() -> None:
    restore_line, start_line = console("tidelock-trial")
    type_at(1, [restore_line])
    flags = start_line.replace("/tmp/tidelock-", world + "/")
    trial = Server(*flags.split()[1:], log=os.path.join(world, "log-trial"))
    reader = Session(["unix:%s/trial/admin.sock" % world], 60000)
    same(reader.insist("get", "/pay")["data"], b"good", "the restored value")
    reader.drop()
    same(trial.end(), 0, "exit status")


def restore(command: str, data: bytes, foreign_owner: bool = False) -> None:
    """Runs the command on machine 1, and lets the others join. All get new addresses."""
    for node in IDS:
        type_at(node, [STOP, "tidelockd set-aside" + CONFIG])
    configure()
    if foreign_owner:
        give_away(machine(1) + "/var/lib/tidelock")
    folder = machine(1) + "/var/lib/tidelock"
    type_at(1, [command])
    same(owners(folder), {os.stat(folder).st_uid}, "whose files these are")
    type_at(1, [START])
    for node in (2, 3):
        systemctl(node, "start")
    check(data)
    with Connection(clients[1]) as c:
        same(sorted(c.call("status")["members"]), list(IDS), "the ids")
        same(c.call("status")["node"], 1, "the id on machine 1")


@rule
def an_archive_restores_a_point_in_time() -> None:
    restore(RESTORE + " --archive /archive --to-time 2026-01-31T14:04:59Z", b"after the backup")


@rule
def it_is_restored_at_other_addresses_with_the_whole_archive() -> None:
    restore(RESTORE + " --accept-loss", b"mistake")  # the former addresses never respond


@rule
def a_copy_of_a_data_directory_is_made_while_the_others_go_on() -> None:
    type_at(3, [STOP, "mkdir /backup/copy-2026-01-31",
                "cp -a /var/lib/tidelock/. /backup/copy-2026-01-31", START])
    write("set", b"another mistake")
    check(b"another mistake")


@rule
def it_is_restored_on_another_machine() -> None:
    restore(RECOVER + " --from /backup/copy-2026-01-31", b"mistake", foreign_owner=True)


@rule
def a_lost_quorum_is_recovered_from_the_survivor() -> None:
    for node in (2, 3):
        systemctl(node, "stop")
        shutil.rmtree(machine(node) + "/var/lib/tidelock")
    type_at(1, [STOP, RECOVER, START])
    for node in (2, 3):
        systemctl(node, "start")
    check(b"mistake")


@rule
def a_copy_that_landed_inside_is_refused() -> None:
    systemctl(2, "stop")
    data = machine(2) + "/var/lib/tidelock"
    subprocess.run(["cp", "-a", world + "/backup/copy-2026-01-31", data], check=True)
    done = subprocess.run([TIDELOCKD, "recover", "--data", data, "--i-lost-the-majority"],
                          capture_output=True, text=True, check=False)
    same(done.returncode, 1, "exit status")
    assert "inside another data directory" in done.stderr and "--from" in done.stderr, done.stderr


def tails() -> None:
    for node in IDS:
        for line in text_of(world, "log-%d" % node)[-2500:].splitlines():
            print("# server %d: %s" % (node, line))


run(tails)
