"""health_reports.py -- each fault shows in `doctor`, in the metrics, on the admin page and in an
alert, and none of the four reports a fault that is not there.

Method: a secured cluster of three servers has one fault after the other. A browser stays signed
in to the page of a follower, which must also report the faults of the other servers. promtool
evaluates the packaged alerts on the scraped metrics.
"""
import json
import os
import shutil
import signal
import subprocess
import sys
import time
from typing import Callable, List, Optional, Set, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from browser import Browser, skip_without_browser  # noqa: E402
from promtool import SLOW_MACHINE, Scrapes, firing, is_settled, scrape, value  # noqa: E402
from secured import Secured  # noqa: E402
from tidelock import Refused, begin, make_folder, rule, run, same, wait_for  # noqa: E402

SERVERS = range(3)
TIMER = """return {
  on = { { every = 1000, run = "_tick" } },
  _tick = function(tx) assert(tx:exists("/repaired"), "not repaired") end,
}"""

skip_without_browser()
begin(300)
browser = Browser()
archive, bad_disk = (os.path.join(make_folder(), name) for name in ("archive", "bad-disk"))
with open(archive, "w", encoding="utf-8"):
    pass  # a file instead of a directory, because root may write to any directory
os.environ.update(BAD_DISK=bad_disk, LD_PRELOAD=os.path.join(
    os.environ["TIDELOCK_BUILD"], "tests", "libbad_disk.so"))
cluster = Secured(3, "--archive", archive, "--log-segment-bytes", "65536")
del os.environ["LD_PRELOAD"]
cluster.add_user("ann", "admin /")
cluster.add_user("oncall", "monitor /", "read /locks")
frozen: Set[int] = set()
healthy: Scrapes = {}


def here(name: str) -> str:
    return os.path.join(cluster.folder, name)


def ann(*words: str) -> None:
    cluster.cli(*words, user="ann", check=True)


def metrics_when(condition: Callable[[Scrapes], bool], tolerated: Optional[int] = 1) -> Scrapes:
    def scrapes() -> Optional[Scrapes]:
        got = {i: scrape(cluster.admin_ports[i], 0.5 if i in frozen else 5) for i in SERVERS}
        steady = tolerated is None or is_settled(got, tolerated, len(frozen))
        return got if steady and condition(got) else None
    return wait_for(scrapes, "the metrics show it", 40)


def alerts(during: Scrapes) -> Set[str]:
    """The leader changes add up over all the faults since the healthy scrape."""
    return firing(healthy or during, during) - SLOW_MACHINE - {"TidelockLeadersChange"}


def doctor() -> Tuple[int, List[str]]:
    """The exit status and the problems, without the test machine's slow disk."""
    status, text = cluster.cli("doctor", "-o", "json", user="oncall")
    findings = json.loads(next(line for line in text.splitlines() if line.startswith("[")))
    return status, ["%s: %s; %s" % (f["level"], f["what"], f["to_do"]) for f in findings
                    if f["level"] in ("warn", "bad") and f["check"] != "disk_latency"]


def doctor_reports(status: int, *parts: str) -> str:
    def reports() -> str:
        got, problems = doctor()
        text = "\n".join(problems)
        return text if got == status and all(part in text for part in parts) else ""
    try:
        return wait_for(reports, "doctor exits with %d and reports %r" % (status, parts), 30)
    except AssertionError as error:
        raise AssertionError("%s; it reports %r" % (error, doctor())) from None


def open_page(server: int) -> None:
    browser.open("http://%s/" % cluster.admin_ports[server])
    browser.wait_for("Sign in")
    browser.submit("key", "key = " + cluster.keys["oncall"])
    browser.wait_for("oncall", "Sign out")


def recovers() -> None:
    wait_for(lambda: not doctor()[1], "doctor finds no problem", 40)


observer = (cluster.leader() + 1) % 3


@rule
def the_page_requires_a_valid_key() -> None:
    browser.open("http://%s/" % cluster.admin_ports[cluster.leader()])
    assert "prod" not in browser.wait_for("Sign in")
    browser.submit("key", "oncall.9." + "A" * 43)
    browser.wait_for("The access key is unknown")
    browser.check_layouts("login")
    browser.open("http://%s/livez" % cluster.admin_ports[observer])
    browser.wait_for("ok")
    open_page(observer)


@rule
def an_unwritable_archive_and_no_backup_ever() -> None:
    during = metrics_when(lambda m: value(m, "archive_failing") == [1, 1, 1])
    same(value(during, "has_backup"), [0, 0, 0], "tidelock_has_backup")
    same(alerts(during), {"TidelockArchiveIsFailing", "TidelockHasNoFreshBackup"})
    texts = ["%d cannot write its archive" % (i + 1) for i in SERVERS]
    doctor_reports(1, "no scheduled backup has ever succeeded", *texts)
    browser.wait_for("with warnings", "No scheduled backup has ever succeeded", *texts)


@rule
def a_healthy_cluster_reports_nothing() -> None:
    os.remove(archive)
    os.mkdir(archive)
    metrics_when(lambda m: value(m, "archive_failing") == [0, 0, 0])
    ann("backup", "save", "--dir", make_folder())
    healthy.update(metrics_when(
        lambda m: value(m, "has_backup") == [1, 1, 1] and not any(value(m, "archive_gap"))))
    same(alerts(healthy), set())
    recovers()

    def is_healthy() -> bool:
        text = browser.wait_for("1 of 3 voting servers can fail", "latest scheduled backup is")
        return "archive" not in text and "not respond" not in text

    wait_for(is_healthy, "the page shows no problem", 40)
    browser.check_layouts("healthy")


@rule
def the_locks_tab_names_holders_on_every_server() -> None:
    holders = [cluster.connect("ann", server) for server in SERVERS]
    rows = []
    for server, holder in enumerate(holders):
        holder.call("client.name", "billing@w%d:1" % server)
        session = holder.call("session.open", timeout_ms=600000)["id"]
        holder.call("call", "lock.acquire", {"path": "/locks/%d" % server}, session=session,
                    seq=1, ack=0)
        rows.append("/locks/%d lock holds holder ann billing@w%d:1 %s:%d, on server %d %d" % (
            server, server, *holder.socket.getsockname(), server + 1, session))
    page = "http://%s/#" % cluster.admin_ports[observer]
    browser.open(page + "locks")
    browser.wait_for(*rows)
    browser.check_layouts("locks")
    browser.open(page + "clients")
    browser.wait_for("Clients of this server", "billing@w%d:1 %s:%d ann" % (
        observer, *holders[observer].socket.getsockname()))
    browser.check_layouts("clients")
    browser.open(page + "cluster")
    for holder in holders:
        holder.close()


@rule
def the_tree_opens_at_the_subtree_that_the_user_may_read() -> None:
    page = "http://%s/#" % cluster.admin_ports[observer]
    browser.open(page + "tree")
    browser.wait_for("/ locks", "3 children")
    browser.open(page + "cluster")


@rule
def a_failing_timer() -> None:
    with open(here("nightly.lua"), "w", encoding="utf-8") as file:
        file.write(TIMER)
    ann("recipe", "put", "nightly.lua")
    same(alerts(metrics_when(lambda m: 1 in value(m, "timers_failing"))),
         {"TidelockTimerIsFailing"})
    doctor_reports(1, "1 timer is failing: nightly._tick")
    browser.wait_for("1 timer is failing: nightly._tick")
    ann("create", "/repaired")
    recovers()


def short_lived_certificate(days: int) -> str:
    """It is its own CA."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-days", str(days), "-subj", "/CN=short",
                    "-addext", "subjectAltName=URI:tidelock:server:prod", "-keyout", "short.key",
                    "-out", "short.crt"], cwd=cluster.folder, check=True, capture_output=True)
    with open(here("short.crt"), encoding="utf-8") as file:
        return file.read()


def replace_server_pem(*sources: str) -> None:
    with open(os.open(here("new.pem"), os.O_WRONLY | os.O_CREAT, 0o600), "wb") as out:
        for source in sources:
            with open(here(source), "rb") as file:
                out.write(file.read())
    os.replace(here("new.pem"), here("server.pem"))
    for server in cluster.servers:
        os.kill(server.pid, signal.SIGHUP)


@rule
def an_expiring_certificate() -> None:
    shutil.copy(here("server.pem"), here("lasting.pem"))
    with open(here("oncall.access"), "a", encoding="utf-8") as file:
        file.write(short_lived_certificate(3))
    replace_server_pem("short.key", "short.crt", "ca.pem")
    same(alerts(metrics_when(lambda m: value(m, "tls_days") == [2, 2, 2])),
         {"TidelockCertificateExpires", "TidelockCertificateExpiresNow"})
    texts = ["certificate of server %d expires in 2 days" % (i + 1) for i in SERVERS]
    doctor_reports(2, *texts)
    browser.wait_for("needs attention now", *texts)
    replace_server_pem("lasting.pem")
    recovers()


@rule
def a_full_disk() -> None:
    seen = []

    def is_full(scrapes: Scrapes) -> bool:
        """At first, a server gets room again by reusing the old files of its log."""
        with cluster.root(cluster.leader()) as root:
            try:
                root.call("set", "/", b"x" * 20000)
            except Refused as error:
                assert error.name in ("disk_full", "no_quorum"), error
        full = value(scrapes, "disk_full")
        if not seen or seen[-1][0] != full:
            seen.append((full, time.monotonic()))
        return 1 in full and time.monotonic() - seen[-1][1] > 2 and is_settled(scrapes, 0)
    with open(bad_disk, "w", encoding="utf-8") as file:
        file.write("f")
    try:
        during = metrics_when(is_full, tolerated=None)  # only its writes fill the disk
        # The archive is on the same disk, and pauses if its write of each minute falls here.
        paused = {"TidelockArchiveIsFailing"} if 1 in value(during, "archive_failing") else set()
        same(alerts(during), {"TidelockDiskIsFull", "TidelockNextFailureIsAnOutage"} | paused)
        text = "disk of server %d is full" % (value(during, "disk_full").index(1) + 1)
        doctor_reports(2, text)
        assert "disks, clocks" not in cluster.cli("doctor", user="oncall")[1]
        browser.wait_for("needs attention now", text)
    finally:
        os.remove(bad_disk)
    recovers()


@rule
def a_frozen_follower() -> None:
    victim = next(i for i in SERVERS if i not in (observer, cluster.leader()))
    frozen.add(victim)
    os.kill(cluster.servers[victim].pid, signal.SIGSTOP)
    browser.wait_for("voter not responding")  # first, because its links are given up after 9 s
    during = metrics_when(
        lambda m: value(m, "peer_responding", '{peer="%d"}' % (victim + 1)) == [0], tolerated=0)
    same(alerts(during), {"TidelockNextFailureIsAnOutage", "TidelockMemberDoesNotRespond",
                          "TidelockServerIsAway"})
    doctor_reports(2, "one more server failure", cluster.addresses[victim] + " does not respond")
    browser.wait_for("One more server failure will cause an outage",
                     "Server %d does not respond" % (victim + 1))


@rule
def a_lost_quorum() -> None:
    for server in SERVERS:
        if server != observer:
            cluster.servers[server].end(signal.SIGKILL)
    during = metrics_when(lambda m: value(m, "has_leader") == [0], tolerated=None)
    same(alerts(during), {"TidelockHasNoLeader", "TidelockServerIsAway"})
    assert "member remove" not in doctor_reports(2, "the cluster has no leader")
    browser.wait_for("cannot serve clients", "only 1 of 3 voting servers",
                     "Make sure that a majority")
    browser.check_layouts("outage")


@rule
def all_servers_are_down() -> None:
    cluster.servers[observer].end(signal.SIGKILL)
    during = metrics_when(lambda m: not any(m.values()), tolerated=None)
    same(alerts(during), {"TidelockIsDown", "TidelockServerIsAway"})
    doctor_reports(3, "bad: no server responds", *cluster.addresses)
    assert "healthy" not in browser.wait_for("no response", "This server does not respond")
    browser.check_layouts("down")


run(cluster.log_tails)
