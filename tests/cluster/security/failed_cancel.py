"""failed_cancel.py -- a call whose `cancel` function is denied does not block its lock."""
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import PATIENT, Server, begin, refusal, rule, run, same, wait_for  # noqa: E402

begin(120)

LOCK = {"path": "/locks/x"}
WRAPPER = """return { begin = function(tx, args) return tx:call("lock.acquire", args) end,
                      cancel = function(tx, args) tx:call("lock.cancel", args) end }"""


class WaitingCall:
    """Bob waits in Ann's recipe for a lock that an administrator holds."""

    def __init__(self):
        self.cluster = Secured(1, *PATIENT)
        self.root = self.cluster.root()
        self.cluster.add_user("ann", "own ann_* /ann", "lock /locks")
        with self.cluster.connect("ann") as ann:
            ann.call("create", "/tidelock/recipes/ann_job", WRAPPER, parents=True)
        self.cluster.add_user("bob", "lock,ann_job /locks")
        holder = self.root.call("session.open", timeout_ms=120000)["id"]
        self.root.call("call", "lock.acquire", LOCK, session=holder, seq=1)
        self.bob = self.cluster.connect("bob")
        self.session = self.bob.call("session.open", timeout_ms=120000)
        self.bob.send("call", "ann_job.begin", LOCK, session=self.session["id"], seq=1)
        self.wait_for_queue(1)

    def wait_for_queue(self, length):
        wait_for(lambda: self.root.call("query", "lock.state", LOCK)["value"]["waiting"] == length,
                 "the queue has %d entries" % length, 20)


@rule
def the_entry_goes_after_the_recipe_has_changed_its_owner():
    call = WaitingCall()
    call.cluster.add_user("zed", "own ann_job /zed", "lock /locks")
    call.root.call("set", "/tidelock/owners/ann_job", "zed")
    call.bob.call("call.cancel", call.session["id"], 1)
    call.wait_for_queue(0)


@rule
def the_entry_goes_when_a_new_leader_denies_the_resent_call():
    call = WaitingCall()
    cluster, session = call.cluster, call.session
    call.root.call("set", "/tidelock/access/users/bob", "allow read /other")
    cluster.servers[0].end(signal.SIGKILL)
    cluster.servers[0] = Server(*cluster.servers[0].process.args[1:])
    cluster.wait_current()
    call.root, bob = cluster.root(), cluster.connect("bob")
    call.wait_for_queue(1)
    bob.call("session.attach", session["id"], session["secret"])
    same(refusal(bob, "call", "ann_job.begin", LOCK, session=session["id"], seq=1), "not_permitted")
    call.wait_for_queue(0)


run()
