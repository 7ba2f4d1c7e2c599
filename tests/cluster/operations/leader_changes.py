"""leader_changes.py -- the metric of leader changes counts terms, not reconnections."""
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import PATIENT, begin, rule, run, wait_for  # noqa: E402

begin(120)


@rule
def a_follower_that_finds_its_leader_again_counts_no_change():
    cluster = Secured(3, *PATIENT)
    follower = (cluster.leader() + 1) % 3

    def term():
        status = cluster.status(follower)
        return status["leader"] and (status["round"], status["leader"])

    first = wait_for(term, "it follows")
    before = cluster.metric("leader_changes_total", follower)
    assert before >= 1, before
    others = [server.pid for i, server in enumerate(cluster.servers) if i != follower]
    try:
        for pid in others:
            os.kill(pid, signal.SIGSTOP)
        wait_for(lambda: not term(), "it loses its leader")
    finally:
        for pid in others:
            os.kill(pid, signal.SIGCONT)
    wait_for(term, "it has a leader")
    counted = cluster.metric("leader_changes_total", follower) - before
    assert counted == 0 or wait_for(term, "it has a leader") != first, counted


run()
