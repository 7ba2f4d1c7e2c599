"""upgrade_tokens.py -- fencing tokens increase with every restore, whichever backup it uses."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Mixed, released  # noqa: E402
from tidelock import (  # noqa: E402
    TIDELOCKD, Server, Session, begin, free_port, make_folder, rule, run, same)

begin(300)
OLD = released("0.2.0")


def save(cluster):
    backup = os.path.join(make_folder(), "backup")
    cluster.succeed(NEW, "backup", "save", backup)
    return backup


def token_after_restoring(backup):
    address = "127.0.0.1:%d" % free_port()
    flags = ["--data", os.path.join(make_folder(), "data"), "--client", address]
    subprocess.run([TIDELOCKD, "restore", "--from", backup, *flags], check=True,
                   capture_output=True)
    server = Server("--id", "1", *flags, "--admin", "off")
    server.wait_serving(address)
    token = Session([address]).write("call", "lock.acquire", {"path": "/l"})["value"]["token"]
    server.end()
    return token


def check_increasing(*backups):
    tokens = [token_after_restoring(backup) for backup in backups]
    same(tokens, sorted(set(tokens)), "tokens")
    return tokens


@rule
def backups_from_before_and_after_an_upgrade_can_be_restored_in_any_order():
    cluster = Mixed([OLD] * 3)
    cluster.succeed(OLD, "upgrade", "finish")
    for node in cluster.nodes:
        cluster.roll(node, NEW)
    before = save(cluster)
    cluster.succeed(NEW, "upgrade", "finish")
    same(cluster.levels(), [3] * 3, "levels")
    after = save(cluster)
    cluster.close()
    check_increasing(after, before, after)


@rule
def a_new_cluster_keeps_to_the_14_digits_that_luajit_prints():
    cluster = Mixed([NEW])
    backup = save(cluster)
    cluster.close()
    tokens = check_increasing(backup, backup)
    assert tokens[-1] < 10 ** 14, tokens


run()
