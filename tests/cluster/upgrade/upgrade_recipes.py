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


def leave_items_in_every_state(path):
    """Returns their values."""
    ends = [None, ("give_back", {"unused": True}), ("give_back", {}), ("retry", {"delay": 100})]
    cases = [(end, options) for end in ends for options in ({}, {"max_attempts": 2})]
    cases.append((("retry", {}), {"max_attempts": 1, "id": "dead"}))
    for number, (_, options) in enumerate(cases):
        call("queue.add", {"path": path, "value": str(number), **options})
    claims = [call("queue.claim", {"path": path}) for _ in cases]
    for claim, (end, _) in zip(claims, cases):
        if end:
            call("queue." + end[0], {**claim, **end[1]})
        else:
            session.write("delete", claim["path"])
    return [str(number) for number in range(len(cases))]


def drain(path, values):
    call("queue.requeue", {"path": path, "id": "dead"})
    same(sorted(call("queue.take", {"path": path})["value"] for _ in values), values)
    same({key: count for key, count in call("queue.state", {"path": path}).items() if count}, {})


@rule
def queues_drain_after_an_upgrade_and_after_a_rollback():
    for path, build in (("/up", NEW), ("/down", released())):
        values = leave_items_in_every_state(path)
        cluster.stop(1)
        cluster.start(1, build)
        drain(path, values)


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
