"""upgrade_kills.py -- a cluster of released and current servers keeps its guarantees under SIGKILL:
each write applies once, a lock has one holder, and watches miss no change.

Method: for each mix of two versions on three servers, the leader and then a follower are killed.
Each restarts with the same or the other version, which must open the interrupted data. At the end,
all states must be equal.
"""
import os
import random
import signal
import sys
from typing import List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Load, Mixed, released  # noqa: E402
from tidelock import begin, rule, run  # noqa: E402

KILLS = int(os.environ.get("KILLS", "6"))
seed = int(os.environ.get("SEED", random.randrange(1 << 32)))
print("# SEED=%d" % seed)
random.seed(seed)
begin(300)
OLD = released()
cluster = Mixed([OLD, OLD, OLD])
VERSIONS = [OLD, NEW]
cluster.roll(2, NEW)
load = Load(cluster)


def kill(node: int, programs: str) -> None:
    cluster.stop(node, signal.SIGKILL)
    load.get_on(5)
    cluster.start(node, programs)
    load.get_on(5)


def mix() -> List[str]:
    return ["new" if s.programs == NEW else "old" for _, s in sorted(cluster.running.items())]


@rule
def two_versions_keep_their_promises_while_their_servers_are_killed() -> None:
    for count in range(KILLS):
        node = cluster.leader() if count % 2 == 0 else cluster.follower()
        kill(node, random.choice(VERSIONS))
        print("# server %d was killed; now they are %s" % (node, " ".join(mix())))


@rule
def every_promise_to_the_clients_was_kept() -> None:
    load.end()


run(cluster.log_tails)
