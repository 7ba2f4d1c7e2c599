"""backup.py -- a backup of a running cluster contains all earlier acknowledged writes, and
restoring it creates a new cluster.

Method: three servers are saved while a client writes without a pause; the backup is restored at
other addresses, twice, and the fencing tokens of all three clusters are compared.
"""
import json
import os
import subprocess
import sys
import threading
from typing import Dict, List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (PATIENT, TIDELOCK, TIDELOCKD, Cluster, Connection, Server,  # noqa: E402
                      Session, begin, free_port, make_folder, refusal, rule, run, same, wait_for)

begin(60)
folder = make_folder()
FILE = os.path.join(folder, "file")
cluster = Cluster(3, *PATIENT)
client = Session(cluster.addresses, 60000)  # it is not renewed between rules
tokens: List[int] = []


def command(*words: str, servers: str = cluster.servers) -> subprocess.CompletedProcess:
    return subprocess.run([TIDELOCK, *words, "--servers", servers], capture_output=True, text=True,
                          timeout=40, check=False)


def granted(session: Session) -> int:
    """Acquires and releases a lock, and returns its fencing token."""
    grant = session.write("call", "lock.acquire", {"path": "/lock"})["value"]
    session.write("call", "lock.release", {"path": "/lock", "token": grant["token"]})
    return grant["token"]


@rule
def a_backup_has_all_that_was_acknowledged_before_and_is_of_one_moment() -> None:
    client.write("create", "/pair", b"")
    client.write("create", "/mine", b"", ephemeral=True)
    client.write("create", "/a", b"0")
    client.write("create", "/b", b"0")
    tokens.append(granted(client))
    stop, done = threading.Event(), [0]

    def write() -> None:
        writer = Session(cluster.addresses)
        while not stop.is_set():
            text = b"%d" % (done[0] + 1)
            writer.write("multi", [["set", "/a", text], ["set", "/b", text]])
            done[0] += 1
        writer.drop()
    thread = threading.Thread(target=write)
    thread.start()
    try:
        for _ in range(3):
            before = done[0]
            saved = command("backup", "save", FILE)
            same(saved.returncode, 0, "exit status: " + saved.stderr)
            first = command("backup", "get", FILE, "/a").stdout
            same(command("backup", "get", FILE, "/b").stdout, first, "what one multi wrote")
            assert int(first) >= before, "%s was saved, and %d acknowledged" % (first, before)
    finally:
        stop.set()
        thread.join()
    same(command("backup", "verify", FILE).returncode, 0, "exit status of verify")


@rule
def an_altered_or_cut_backup_is_refused_with_the_place() -> None:
    bad = os.path.join(folder, "bad")
    with open(FILE, "rb") as file:
        data = file.read()
    for text in (data[:-1], data[:len(data) // 2],
                 data[:500] + bytes([data[500] ^ 1]) + data[501:]):
        with open(bad, "wb") as file:
            file.write(text)
        verified = command("backup", "verify", bad)
        same(verified.returncode, 1, "exit status")
        assert "at byte" in verified.stderr, verified.stderr
        target = os.path.join(folder, "none")
        done = subprocess.run([TIDELOCKD, "restore", "--from", bad, "--data", target],
                              capture_output=True, text=True, check=False)
        same(done.returncode, 1, "exit status of restore")
        assert "at byte" in done.stderr, done.stderr
        same([n for n in os.listdir(target) if n != "lost+found"], [], "what is left of it")


def restored(name: str) -> Dict[str, object]:
    """Starts a server from the restored data. Without peers, it may run beside the cluster."""
    address = "127.0.0.1:%d" % free_port()
    flags = ["--data", os.path.join(folder, name), "--client", address, "--admin", "off"]
    done = subprocess.run([TIDELOCKD, "restore", "--from", FILE, *flags], capture_output=True,
                          text=True, check=False)
    same(done.returncode, 0, "exit status: " + done.stderr)
    again = subprocess.run([TIDELOCKD, "restore", "--from", FILE, *flags], capture_output=True,
                           text=True, check=False)
    same(again.returncode, 1, "exit status over something")
    server = Server("--id", "1", *flags)
    server.wait_serving(address)
    return {"server": server, "address": address}


@rule
def what_is_restored_has_the_data_and_tokens_that_nobody_had() -> None:
    shown = json.loads(command("backup", "show", FILE, "-o", "json").stdout)
    for name in ("one", "two"):
        made = restored(name)
        address = str(made["address"])
        same(command("get", "/a", servers=address).stdout,
             command("backup", "get", FILE, "/a").stdout, "data")
        with Connection(address) as c:
            same(refusal(c, "session.attach", client.id, client.secret), "session_expired",
                 "a session of the cluster that was saved")
            wait_for(lambda at=c: refusal(at, "get", "/mine") == "no_node", "what it held goes")
        same(json.loads(command("quota", "-o", "json", servers=address).stdout)["nodes"],
             shown["nodes"] + 1, "the count of nodes")  # less /mine, plus /tidelock/skipped-ids
        session = Session([address])
        tokens.append(granted(session))
        session.drop()
        server = made["server"]
        assert isinstance(server, Server)
        same(server.end(), 0, "exit status of the server")
    tokens.insert(1, granted(client))
    same(tokens, sorted(set(tokens)), "tokens, in the order in which they were given out")


@rule
def a_folder_gets_backups_and_keeps_those_that_were_asked_for() -> None:
    place = os.path.join(folder, "place")
    os.mkdir(place)
    names = ["tidelock-202512%02dT120000Z.backup" % day for day in (1, 2, 3)]
    cluster_name = json.loads(command("backup", "show", FILE, "-o", "json").stdout)["cluster"]
    names = [name.replace("tidelock", cluster_name) for name in names]
    for name in names + ["other-20251201T120000Z.backup", "notes"]:
        with open(os.path.join(place, name), "w") as file:
            file.write("")
    done = command("backup", "save", "--dir", place, "--keep", "1h,2d")
    same(done.returncode, 0, "exit status: " + done.stderr)
    new = os.path.basename(done.stdout.strip())
    same(sorted(os.listdir(place)),
         sorted([new, names[2], "other-20251201T120000Z.backup", "notes"]), "what is kept")
    client.drop()


@rule
def a_full_tree_does_not_stop_scheduled_backups() -> None:
    place = make_folder()
    with cluster.connect(cluster.leader()) as c:
        c.call("quota.set", "/", nodes=1)
        done = command("backup", "save", "--dir", place)
        c.call("quota.set", "/")
    same(done.returncode, 0, "exit status: " + done.stderr)
    same(len(os.listdir(place)), 1, "backups")


@rule
def a_restarted_server_without_a_quorum_supplies_a_backup() -> None:
    survivor, file = cluster.follower(), os.path.join(folder, "survivor")
    cluster.wait_equal()
    zxid = cluster.told(survivor)["zxid"]
    for node in {1, 2, 3} - {survivor}:
        cluster.kill(node)
    cluster.restart(survivor)  # it flushes its state as it stops, and has nothing to apply again
    done = command("backup", "save", "--any", file, servers=cluster.addresses[survivor - 1])
    same(done.returncode, 0, "exit status: " + done.stderr)
    saved = json.loads(command("backup", "show", file, "-o", "json").stdout)["zxid"]
    same(saved, cluster.told(survivor)["zxid"])
    assert saved >= zxid, (saved, zxid)  # the cluster can elect a leader between the two kills


run(cluster.log_tails)
