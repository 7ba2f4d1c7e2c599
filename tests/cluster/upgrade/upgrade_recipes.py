"""upgrade_recipes.py -- the built-in recipes' features of format level 3: during an upgrade, and
across a crash and a restore."""
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Mixed, released  # noqa: E402
from tidelock import (  # noqa: E402
    TIDELOCKD, Refused, Server, Session, begin, free_port, make_folder, rule, run, same, wait_for)

begin(300)
cluster = Mixed([released("0.2.0")])
session = Session(cluster.addresses, 120000)
FEATURES = [
    ("lock.acquire", {"path": "/l", "max_hold": 600000, "delay": 0}),
    ("lock.acquire_all", {"paths": ["/a", "/b"], "max_hold": 1000, "delay": 0}),
    ("queue.add", {"path": "/q", "value": "new", "id": "job", "delay": 100}),
    ("queue.claim", {"path": "/q", "lease": 600000}),
    ("queue.retry", {"path": "/q", "token": 1}),
    ("registry.join", {"path": "/g", "id": "a", "health_timeout": 1000}),
]


def call(function, args):
    return session.write("call", function, args)["value"]


def errors():
    names = set()
    for function, args in FEATURES:
        try:
            names.add("%s returned %r" % (function, call(function, args)))
        except Refused as e:
            names.add(e.name)
    return names


@rule
def the_features_are_rejected_until_the_upgrade_is_finished():
    call("queue.add", {"path": "/q", "value": "old"})
    same(errors(), {"refused", "no_function"}, "the errors of 0.2.0")
    cluster.stop(1)
    cluster.start(1, NEW)
    cluster.leader()
    same(errors(), {"not_all_ready"}, "the errors below level 3")
    cluster.succeed(NEW, "upgrade", "finish")
    claim = [call(function, args) for function, args in FEATURES][3]
    same([claim["value"], claim["attempts"]], ["old", 1], "the claim of an item of 0.2.0")


@rule
def deadlines_survive_a_crash():
    cluster.stop(1, signal.SIGKILL)
    cluster.start(1, NEW)
    call("lock.acquire", {"path": "/b"})
    wait_for(lambda: call("registry.get", {"path": "/g", "id": "a"})["state"] == "down",
             "the silent member is marked down")
    assert call("lock.holder", {"path": "/l"})


@rule
def a_restore_ends_leases_and_keeps_tracked_items():
    backup, address = os.path.join(make_folder(), "backup"), "127.0.0.1:%d" % free_port()
    cluster.succeed(NEW, "backup", "save", backup)
    cluster.close()
    flags = ["--data", os.path.join(make_folder(), "data"), "--client", address]
    subprocess.run([TIDELOCKD, "restore", "--from", backup, *flags], check=True,
                   capture_output=True)
    server = Server("--id", "1", *flags, "--admin", "off")
    server.wait_serving(address)
    restored = Session([address], 120000)
    restored.write("call", "lock.acquire", {"path": "/l"})
    items = [restored.write("call", "queue.take", {"path": "/q"})["value"] for _ in range(2)]
    same(sorted([item["value"], item["attempts"]] for item in items), [["new", 1], ["old", 2]])
    server.end()


run()
