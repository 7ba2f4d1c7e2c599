"""history_gaps.py -- node history beside the previous release, with gaps, and at its size limit."""
import contextlib
import os
import shutil
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import advice_in  # noqa: E402
from mixed import NEW, Mixed, released  # noqa: E402
from tidelock import Connection, begin, refusal, rule, run, same, wait_for, wait_reads  # noqa: E402

begin(900)  # the previous release may have to be built first
OLD = released()
cluster = Mixed([OLD] * 3)
cluster.roll(1, NEW)


@contextlib.contextmanager
def without_history():
    """Afterwards, the server has the journal that it had before."""
    journal = os.path.join(cluster.data(1), "history")
    cluster.stop(1)
    os.rename(journal, os.path.join(cluster.dir, "journal"))
    cluster.start(1, NEW)
    wait_reads(cluster.nodes[1])
    yield
    cluster.stop(1)
    shutil.rmtree(journal)
    os.rename(os.path.join(cluster.dir, "journal"), journal)
    cluster.start(1, NEW)
    wait_reads(cluster.nodes[1])


def kinds(path):
    with Connection(cluster.nodes[1]) as c:
        return [entry["kind"] for entry in c.call("history", path)["changes"]]


@rule
def both_releases_continue_the_journal_of_the_other():
    with Connection(cluster.nodes[1]) as c:
        zxids = [c.call("create", "/both", b"0")["zxid"]]
    for programs in OLD, NEW:
        cluster.roll(1, programs)
        with Connection(cluster.nodes[1]) as c:
            zxids.append(c.call("set", "/both", b"%d" % len(zxids))["zxid"])
            same([c.call("history.get", "/both", zxid=zxid)["data"] for zxid in zxids],
                 [b"%d" % number for number in range(len(zxids))])
    same(kinds("/both")[:3], ["set", "set", "create"])


@rule
def the_time_without_history_is_a_gap():
    with Connection(cluster.nodes[1]) as c:
        zxid = c.call("create", "/a", b"1")["zxid"]
    with without_history(), Connection(cluster.nodes[1]) as c:
        c.call("set", "/a", b"2")
    with Connection(cluster.nodes[1]) as c:
        c.call("set", "/a", b"3")
        same(refusal(c, "history.get", "/a", zxid=zxid), "lagged")
    same(kinds("/a")[:3], ["set", "gap", "create"])
    cluster.succeed(NEW, "--servers", cluster.nodes[1], "forget", "/a")
    same(kinds("/a")[0], "erased")


@rule
def a_subtree_that_is_deleted_soon_after_a_gap_is_reverted():
    def tidelock(*words):
        return cluster.command(NEW, "--servers", cluster.nodes[1], *words)

    tidelock("create", "/older/a", "1", "--parents")
    with without_history():
        tidelock("set", "/older/a", "2")
    tidelock("create", "/newer/a", "2", "--parents")
    for top in "/newer", "/older":
        tidelock("delete", top, "--recursive")
        proposal = tidelock("revert", top, "--recursive").stderr
        assert top == "/older" or "earlier steps" not in proposal, proposal
        done = tidelock(*advice_in(proposal))
        same((done.returncode, tidelock("get", top + "/a").stdout), (0, "2"), done.stderr)


def is_thinned(c):
    created = c.call("set", "/busy", b"x" * 50000)["stat"]["czxid"]
    oldest = c.call("history", "/busy", before=created + 1)["changes"]
    return all(entry["kind"] != "create" for entry in oldest)


@rule
def a_busy_node_is_thinned_and_a_kill_leaves_no_gap():
    cluster.flags += ["--history-bytes-max", str(8 << 20)]
    cluster.roll(1, NEW)
    with Connection(cluster.nodes[1]) as c:
        for path in ("/quiet", "/busy"):
            c.call("create", path, b"")
        for _ in range(50):
            c.call("set", "/busy", b"x" * 50000)
        wait_for(lambda: is_thinned(c), "the busy node is thinned")
        c.call("delete", "/quiet")
    cluster.restart(1, NEW, signal.SIGKILL)
    cluster.wait_equal()
    same(kinds("/quiet")[:2], ["delete", "create"])


run(cluster.log_tails)
