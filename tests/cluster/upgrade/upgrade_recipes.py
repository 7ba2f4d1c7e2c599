"""upgrade_recipes.py -- the deadlines and tracked items that the previous release stored in the
built-in recipes survive a crash into this build, and a restore."""
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Mixed, released  # noqa: E402
from tidelock import (  # noqa: E402
    TIDELOCKD, Server, Session, begin, free_port, make_folder, rule, run, same, wait_for)

begin(300)
cluster = Mixed([released()])
session = Session(cluster.addresses, 120000)
FEATURES = [
    ("queue.add", {"path": "/q", "value": "old"}),
    ("lock.acquire", {"path": "/l", "max_hold": 600000, "delay": 0}),
    ("lock.acquire_all", {"paths": ["/a", "/b"], "max_hold": 1000, "delay": 0}),
    ("queue.add", {"path": "/q", "value": "new", "id": "job", "delay": 100}),
    ("queue.claim", {"path": "/q", "lease": 600000}),
    ("queue.retry", {"path": "/q", "token": 1}),
    ("registry.join", {"path": "/g", "id": "a", "health_timeout": 1000}),
]


def call(function, args):
    return session.write("call", function, args)["value"]


@rule
def deadlines_survive_a_crash():
    for function, args in FEATURES:
        call(function, args)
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
