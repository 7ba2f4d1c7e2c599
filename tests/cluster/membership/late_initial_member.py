"""late_initial_member.py -- the last initial member to join reports its format levels to all
others. They wait for it only for a limited time, and then start the cluster at level 1.

Method: relays hold server 3's outgoing connections, and release them one at a time. It therefore
joins while its earlier hello is still on its way to the leader.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from initial_members import IDS, clients, log_of, peers, start, tails, told  # noqa: E402
from relay import Cut, Relay  # noqa: E402
from tidelock import Connection, begin, refusal, rule, run, same, wait_for  # noqa: E402

begin(60)


@rule
def the_cluster_can_go_to_the_next_level() -> None:
    cuts = {i: Cut() for i in IDS}
    cuts[1].set(3)
    cuts[2].set(3)
    named = ",".join("%d=%s" % (i, Relay(i, peers[i], cuts[i]).address) for i in IDS)
    for node in IDS:
        start(node, "--members", named, "--peer", peers[node])
    leader = wait_for(lambda: told(1)["leader"], "one of the others leads")
    same(told(leader)["level_stored"], 1, "the level without a report from server 3")
    assert "has not reported its format level" in log_of(leader)
    cuts[3 - leader].set()
    wait_for(lambda: "all members have contacted each other" in log_of(3), "server 3 joins")
    cuts[leader].set()
    with Connection(clients[leader]) as c:
        wait_for(lambda: refusal(c, "upgrade", 2) == "ok", "all are known to speak level 2")


run(tails)
