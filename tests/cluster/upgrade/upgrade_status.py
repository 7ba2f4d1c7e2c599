"""upgrade_status.py -- what `tidelock upgrade` prints and requests in each state of a cluster.

Method: scripted servers (tests/lib/scripted_cluster.py) report the levels and return the errors.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import OK, UNREACHABLE, USAGE, answers, cli, fails  # noqa: E402
from scripted_cluster import ScriptedCluster  # noqa: E402
from tidelock import begin, rule, run, same  # noqa: E402

begin(60)
NO_QUORUM = 7
MINUTE = 60000


def upgrade(cluster, verb, *flags):
    return cli("upgrade", verb, "--servers", cluster.addresses, *flags)


def summary(cluster):
    return upgrade(cluster, "status")[1].splitlines()[0]


def requested(cluster):
    return [(node, params[0]) for node, params in cluster.received("upgrade")]


@rule
def status_lists_each_server_as_text_and_as_json():
    cluster = ScriptedCluster(level=2, level_stored=2, level_newest=3, uptime_ms=5 * MINUTE)
    cluster[2].status.update(level=1, level_newest=2, level_stored=1, uptime_ms=9 * MINUTE)
    cluster[3].stop()
    report = answers("upgrade", "status", "--servers", cluster.addresses)
    error = report["servers"][2].pop("error")
    assert "refused" in error, error
    same(report, {"level": 2, "next": 3, "ready": False, "open_ms": 5 * MINUTE, "servers": [
        {"id": 1, "client": cluster[1].address, "newest": 3, "stored": 2, "version": "9.1"},
        {"id": 2, "client": cluster[2].address, "newest": 2, "stored": 1, "version": "9.2"},
        {"id": 0, "client": cluster[3].address}]}, "the report")
    same([" ".join(line.split()) for line in upgrade(cluster, "status")[1].splitlines()],
         ["the cluster is at format level 2; an upgrade to level 3 has been in progress for "
          "5 min: 2 of 3 servers are not upgraded yet or do not respond",
          "id client version speaks stores",
          f"1 {cluster[1].address} 9.1 3 level 2",
          f"2 {cluster[2].address} 9.2 2 level 1",
          f"- {cluster[3].address} {error}"], "the text")


@rule
def an_upgrade_is_ready_only_if_all_servers_support_a_higher_level():
    for newest, following, ready in ((1, None, False), (2, 2, True)):
        cluster = ScriptedCluster(level_newest=newest)
        report = answers("upgrade", "status", "--servers", cluster.addresses)
        same((report["next"], report["ready"]), (following, ready), "next and ready")
        same(summary(cluster).rsplit(": ", 1)[1],
             "complete it with `tidelock upgrade finish`" if ready else "no upgrade is in progress")


@rule
def an_upgrade_has_been_open_for_the_longest_uptime_of_a_new_server():
    cluster = ScriptedCluster(level_newest=2, uptime_ms=MINUTE)
    for minutes, text in ((119, "119 min"), (120, "2 h"), (2879, "47 h"), (2880, "2 days")):
        cluster[2].status["uptime_ms"] = minutes * MINUTE
        assert f"in progress for {text}:" in summary(cluster), summary(cluster)


@rule
def finish_requests_each_level_from_the_leader_and_prints_the_result():
    cluster = ScriptedCluster(level_newest=3, leader=2, role="follower")
    cluster[2].status["role"] = "leader"
    for _ in range(2):  # the second run has nothing to do
        status, out, err = upgrade(cluster, "finish")
        same((status, out.splitlines()[0], err),
             (OK, "the cluster is at format level 3: no upgrade is in progress", ""))
        same(requested(cluster), [(2, 2), (2, 3)], "the requests")


@rule
def finish_reports_a_partial_result_only_if_it_raised_the_level():
    for errors, notes in ((["not_all_ready"], []), ([None, "not_all_ready"], ["2"])):
        cluster = ScriptedCluster(level_newest=3)
        cluster[3].status["level_newest"] = len(errors)
        cluster.errors["upgrade"] = list(errors)
        status, out, err = upgrade(cluster, "finish")
        same((status != OK, out, len(requested(cluster))), (True, "", len(errors)), err)
        assert "not_all_ready" in err and "scripted" in err, err
        same([line.split("raised to ")[1] for line in err.splitlines() if "raised" in line], notes)


@rule
def finish_retries_temporary_errors_until_its_timeout():
    cluster = ScriptedCluster(level_newest=2)
    cluster.errors["upgrade"] = ["not_all_ready", "not_all_ready"]
    same(upgrade(cluster, "finish")[0], OK, "the exit status")
    same(requested(cluster), [(1, 2)] * 3, "the requests")
    cluster.set(level=1)
    cluster.errors["upgrade"] = ["not_all_ready"] * 1000
    assert "not_all_ready" in upgrade(cluster, "finish", "--timeout", "2s")[2]
    assert len(requested(cluster)) < 48, "it does not pause between requests"


@rule
def finish_does_not_retry_a_rejection_or_wait_for_a_server_that_is_down():
    for error, down in (("bad_params", False), ("not_all_ready", True)):
        cluster = ScriptedCluster(level_newest=2)
        cluster.errors["upgrade"] = [error]
        if down:
            cluster[3].stop()
        assert error in upgrade(cluster, "finish")[2]
        same(requested(cluster), [(1, 2)], "the requests")


@rule
def a_leader_that_does_not_support_the_level_gets_no_request():
    cluster = ScriptedCluster(level_newest=2)
    cluster[1].status["level_newest"] = 1
    assert "server 1 runs an older version" in upgrade(cluster, "finish")[2]
    same(requested(cluster), [], "the requests")


@rule
def only_status_works_without_a_leader_and_nothing_without_a_server():
    cluster = ScriptedCluster(1, leader=0, role="follower", level_newest=2)
    same(upgrade(cluster, "status")[0], OK, "the exit status")
    flags = ("--servers", cluster.addresses)
    fails(NO_QUORUM, "the cluster has no leader", "upgrade", "finish", *flags, "--timeout", "100ms")
    cluster[1].stop()
    for verb in ("status", "finish"):
        fails(UNREACHABLE, "refused", "upgrade", verb, *flags)
        fails(USAGE, "127.0.0.1:port", "upgrade", verb, "--servers", "127.0.0.1:port")


@rule
def finish_retries_while_the_leader_changes_and_stops_if_none_follows():
    for error in ("stopping", "no_quorum"):
        cluster = ScriptedCluster(level_newest=2)
        cluster.errors["upgrade"] = [error] * 3
        same(upgrade(cluster, "finish")[0], OK, "the exit status after " + error)
    cluster = ScriptedCluster(level_newest=3)
    cluster.on_request = lambda *_: cluster.set(leader=0, role="follower")
    status, _, err = upgrade(cluster, "finish", "--timeout", "1500ms")
    same((status, requested(cluster), "no leader" in err), (NO_QUORUM, [(1, 2)], True), err)


run()
