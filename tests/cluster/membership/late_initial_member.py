"""late_initial_member.py -- the last initial member to join reports its format level to all
others, who send it nothing until then.

Method: relays hold server 3's outgoing connections, and release them one at a time. It therefore
joins while its earlier hello is still on its way to the leader.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from initial_members import IDS, log_of, peers, start, tails, told  # noqa: E402
from relay import Cut, Relay  # noqa: E402
from tidelock import begin, rule, run, wait_for  # noqa: E402

begin(60)


@rule
def it_catches_up() -> None:
    cuts = {i: Cut() for i in IDS}
    cuts[1].set(3)
    cuts[2].set(3)
    named = ",".join("%d=%s" % (i, Relay(i, peers[i], cuts[i]).address) for i in IDS)
    for node in IDS:
        start(node, "--members", named, "--peer", peers[node])
    leader = wait_for(lambda: told(1)["leader"], "one of the others leads")
    wait_for(lambda: told(leader)["level"] == 4, "the cluster starts without server 3")
    cuts[3 - leader].set()
    wait_for(lambda: "all members have contacted each other" in log_of(3), "server 3 joins")
    cuts[leader].set()
    wait_for(lambda: told(3)["level"] == 4, "server 3 has the first transaction")


run(tails)
