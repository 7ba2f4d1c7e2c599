"""upgrade_declarations.py -- the built-in recipes accept the calls that the previous release did.
"""
import os
import sys
from typing import Any, Dict

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Mixed, released  # noqa: E402
from tidelock import Refused, Session, begin, rule, run, same  # noqa: E402

begin(300)
cluster = Mixed([released()])
session = Session(cluster.addresses, 120000)
BINARY = b"\xff"
# Calls at the edge of what is accepted. Each gets the path of its recipe.
CALLS = [
    ("lock.acquire", {"delay": 60000.0, "try": None}),
    ("lock.release", {"token": -1, "other": 1}),
    ("rwlock.release", {"token": 1.0, "other": {}}),
    ("semaphore.acquire", {"limit": 2 ** 62, "weight": 1.0}),
    ("election.campaign", {"value": BINARY * 4096}),
    ("election.list", {"after": BINARY, "limit": 200}),
    ("election.observe", {"after": -1}),
    ("config.put", {"data": BINARY, "keep": 400, "version": 0}),
    ("config.diff", {"from": 1, "context": 100}),
    ("queue.add", {"value": BINARY, "priority": 999, "max": 1}),
    ("queue.give_back", {"token": 1, "unused": "text"}),
    ("queue.done", {"token": 1, "item": BINARY}),
    ("barrier.enter", {"count": 1}),
    ("barrier.leave", {"member": BINARY, "round": 0}),
    ("latch.create", {"count": 2 ** 62}),
    ("latch.count_down", {"by": 0}),
    ("counter.set", {"value": -2 ** 63}),
    ("id.next", {"count": 10 ** 9}),
    ("registry.join", {"id": "a" * 300, "data": BINARY * 4096, "state": "down"}),
    ("registry.list", {"after": BINARY}),
    ("registry.get", {"id": BINARY}),
    ("registry.leave", {"id": BINARY}),
    ("registry.leave", {"token": 1, "id": BINARY, "other": 1}),
    ("rollout.get", {"member": BINARY}),
    ("limiter.take", {"rate": 10 ** 9, "per": 10 ** 9}),
]


def accepts(function: str, args: Dict[str, Any]) -> bool:
    try:
        session.write("call", function, args)
        return True
    except Refused:
        return False


def accepted_calls(top: str) -> Any:
    return [(function, sorted(args)) for function, args in CALLS
            if accepts(function, {"path": "%s/%s" % (top, function.split(".")[0]), **args})]


@rule
def the_upgrade_rejects_no_call_that_was_accepted() -> None:
    before = accepted_calls("/before")
    assert len(before) >= 19, before
    cluster.stop(1)
    cluster.start(1, NEW)
    cluster.leader()
    after = accepted_calls("/after")
    same([call for call in before if call not in after], [], "the calls that are now rejected")


run()
