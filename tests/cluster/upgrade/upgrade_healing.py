"""upgrade_healing.py -- a data directory and a backup that crash 0.3.0 open and heal.

Method: the ephemeral nodes of a session are the last children of long chains of containers. To
delete them all, 0.3.0 builds a transaction that exceeds its own limit.
"""
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor, wait

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Mixed, released  # noqa: E402
from tidelock import (TIDELOCKD, Connection, Server, Session, begin, make_folder,  # noqa: E402
                      rule, run, same, wait_for)

CHAINS, DEPTH = 45, 100

begin(300)
OLD = released("0.3.0")
cluster = Mixed([OLD])
address = cluster.addresses[0]
backup = os.path.join(cluster.dir, "backup")


def fill() -> None:
    leaves = []
    with Connection(address, 60) as client:
        client.call("create", "/kept", b"value")
        client.call("create", "/app", b"")
        for number in range(CHAINS):
            top = "/app/%02d%s" % (number, "x" * 800)
            client.call("multi", [["create", top + "/a" * depth, b"", {"container": True}]
                                  for depth in range(DEPTH)])
            leaves.append(top + "/a" * DEPTH)
    owner = Session([address], 10000)
    for paths in leaves, ["/app/z%d" % number for number in range(1000)]:
        owner.write("multi", [["create", path, b"", {"ephemeral": True}] for path in paths])
    with ThreadPoolExecutor() as pool:
        saved = pool.submit(cluster.succeed, OLD, "backup", "save", backup)
        while not wait([saved], 0.2).done:
            owner.write("set", "/kept", b"value")  # renews the session
        saved.result()
    owner.drop()


def check_healed(server: Server) -> None:
    server.wait_serving(address)
    with Connection(address, 60) as client:
        wait_for(lambda: not client.call("children", "/app")["children"], "the nodes are gone", 60)
        same(client.call("get", "/kept")["data"], b"value")
        same(client.call("status")["background_skipped"], 0, "the skipped work")
    same(server.end(), 0, "the exit status")


@rule
def a_directory_that_crashes_0_3_0_heals() -> None:
    fill()
    old = cluster.running[1].process
    wait_for(lambda: old.poll() is not None, "0.3.0 has crashed", 60)
    assert old.returncode != 0
    cluster.stop(1)
    check_healed(cluster.start(1, NEW))


@rule
def its_backup_heals() -> None:
    flags = ["--data", os.path.join(make_folder(), "data"), "--client", address]
    subprocess.run([TIDELOCKD, "restore", "--from", backup, *flags], capture_output=True,
                   check=True)
    check_healed(Server("--id", "1", *flags))


run(cluster.log_tails)
