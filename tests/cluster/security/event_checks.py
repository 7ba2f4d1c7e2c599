"""event_checks.py -- checking events against many matching rules loses none of them.

Method: one server with `access = closed`. Each of a user's 512 rules matches every event.
"""
import itertools
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import begin, rule, run, same  # noqa: E402

begin(120)
TOP = "/a" + "/x" * 9
RULES = "".join("allow read /a%s\n" % "".join(parts)
                for parts in itertools.product(["/x", "/*"], repeat=9))
cluster = Secured(1)
root = cluster.root()
root.call("create", TOP, b"", parents=True)
for user in ("ann", "bob"):
    cluster.add_user(user)
    root.call("set", "/tidelock/access/users/" + user, RULES)


def lagging(users):
    """How many connections of these users lag behind one write of 800 nodes."""
    clients = [cluster.connect(name) for name in users]
    for client in clients:
        client.call("watch", TOP, 1, recursive=True)
    root.call("multi", [["create", TOP + "/n", b"", {"sequential": True}]] * 800)
    for client in clients:
        client.call("get", TOP)
        client.close()
    return sum(any(kind == "lagged" for kind, _ in client.notes) for client in clients)


@rule
def expensive_checks_delay_events_but_end_no_watch():
    same(lagging(["ann", "bob"] * 20), 0)


run(cluster.log_tails)
