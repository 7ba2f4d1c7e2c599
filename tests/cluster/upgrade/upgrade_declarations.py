"""upgrade_declarations.py -- declarations change nothing for the recipes and calls of 0.2.0, and
the commands that use them work during an upgrade."""
import os
import subprocess
import sys
from typing import Any, Dict, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Mixed, released  # noqa: E402
from tidelock import TIDELOCK, Refused, Session, begin, rule, run, same  # noqa: E402

begin(300)
cluster = Mixed([released("0.2.0")])
session = Session(cluster.addresses, 120000)
RECIPE = """return { f = function(tx, args) return args.n end,
                     about = { %s, f = { args = { n = "integer" } } } }"""
BINARY = b"\xff"
# Calls at the edge of what 0.2.0 accepts. Each gets the path of its recipe.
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


def cli(*words: str, source: str = "") -> Tuple[int, str]:
    done = subprocess.run([TIDELOCK, "--servers", ",".join(cluster.addresses), *words], text=True,
                          input=source, capture_output=True, timeout=60, check=False)
    return done.returncode, done.stdout + done.stderr


@rule
def the_commands_work_with_a_server_that_ignores_declarations() -> None:
    assert "_declarations = 1" in cli("recipe", "put", "-", "old", source=RECIPE % "owner = 1")[1]
    source = RECIPE % "_declarations = 1"
    status, text = cli("recipe", "put", "-", "new", source=source)
    assert status == 0 and "ignore the argument declarations" in text, text
    assert "n: integer" in cli("call", "new.f", "--help")[1]
    assert '{"n":' in cli("completion", "zsh", "--", "--servers", cluster.addresses[0], "call",
                          "new.f", "")[1]
    same(cli("recipe", "put", "--compatible", "-", "new",
             source=source.replace("integer", "natural"))[0], 5, "the status of a breaking change")
    assert accepts("new.f", {"n": "text"})


@rule
def the_upgrade_rejects_no_call_that_was_accepted() -> None:
    before = accepted_calls("/before")
    assert len(before) >= 19, before
    cluster.stop(1)
    cluster.start(1, NEW)
    cluster.leader()
    after = accepted_calls("/after")
    same([call for call in before if call not in after], [], "the calls that are now rejected")
    same([accepts("old.f", {"n": "text", "m": 1}), accepts("new.f", {"n": "text"})], [True, False])


run()
