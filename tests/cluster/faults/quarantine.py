"""quarantine.py -- a request that crashes a server crashes it once, and no other server.

Method: servers with the crash hook of crash_hook/crash_hook.c, restarted when they exit as a
service manager would. The client resends each request until it gets a response.
"""
import os
import resource
import signal
import subprocess
import sys
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (  # noqa: E402
    SECURITY, TIDELOCK, Connection, Refused, Server, Session, begin, free_port, make_folder, rule,
    run, same, wait_for, wait_reads)

begin(180)
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
PROGRAM = os.path.join(os.environ["TIDELOCK_BUILD"], "tests", "tidelockd-crashing")


class Supervised:
    def __init__(self, count, *flags, over_sockets=False) -> None:
        self.folder, self.flags = make_folder(), flags
        self.ports = ["127.0.0.1:%d" % free_port() for _ in range(count)]
        sockets = ["unix:%s/%d/admin.sock" % (self.folder, i) for i in range(count)]
        self.addresses = sockets if over_sockets else self.ports
        self.members = ",".join("%d=127.0.0.1:%d" % (i + 1, free_port()) for i in range(count))
        self.servers = [self.start(i) for i in range(count)]

    def start(self, i: int) -> Server:
        return Server("--id", str(i + 1), "--members", self.members, "--admin", "off",
                      "--client", self.ports[i], "--data", "%s/%d" % (self.folder, i),
                      *self.flags, log="%s/%d.log" % (self.folder, i), program=PROGRAM)

    def crashed(self) -> list[int]:
        return [i for i, server in enumerate(self.servers) if server.process.poll() is not None]

    def reports(self) -> list[str]:
        return [line for server in self.servers for line in server.text().splitlines()
                if "crashed while executing" in line]

    def wait_serving(self) -> None:
        wait_reads(*self.addresses)

    def restart_one(self) -> None:
        crashed = wait_for(self.crashed, "a server has crashed")
        same(len(crashed), 1, "the number of crashed servers")
        self.servers[crashed[0]].end()
        self.servers[crashed[0]] = self.start(crashed[0])
        self.wait_serving()

    def session(self) -> Session:
        self.wait_serving()
        return Session(self.addresses, timeout_ms=60000)


def error_of(send, *args, **options) -> str:
    try:
        send(*args, **options)
    except Refused as e:
        return str(e.name)
    return "ok"


trio = Supervised(3)


def crashes_once(stage: str, logged: str, attempt) -> None:
    """The second attempt comes from a new session, after the crashed server is back."""
    before, session = len(trio.reports()), trio.session()
    same(attempt(session), "quarantined")
    same(error_of(session.write, "create", "/ok-", b"", sequential=True), "ok", "the next write")
    trio.restart_one()
    same(attempt(trio.session()), "quarantined", "a second attempt")
    same(trio.crashed(), [], "crashed servers")
    same(len(trio.reports()), before + 1, "reports")
    assert any("stage=" + stage in line and logged in line for line in trio.reports()), \
        trio.reports()


def wait_log(text: str, *servers: Any) -> None:
    wait_for(lambda: any(text in server.text() for server in servers), "a log has: " + text)


@rule
def a_write_that_fails_a_check_is_not_executed_again() -> None:
    crashes_once("write", 'path="/crash_in_write_by_check"',
                 lambda s: error_of(s.write, "create", "/crash_in_write_by_check", b"secret"))
    assert "secret" not in "".join(trio.reports())
    wait_log("recently crashed a server (quarantined)", *trio.servers)
    doctor = subprocess.run([TIDELOCK, "doctor", "--servers", ",".join(trio.addresses)],
                            capture_output=True, text=True, timeout=60, check=False)
    assert doctor.returncode != 0 and "crashed a server" in doctor.stdout, doctor.stdout


@rule
def a_call_that_damages_the_heap_is_not_executed_again() -> None:
    crashes_once("call", 'operation="lock.acquire"', lambda s: error_of(
        s.write, "call", "lock.acquire", {"path": "/crash_in_call_by_heap"}))


@rule
def a_query_that_overflows_the_stack_is_not_executed_again() -> None:
    crashes_once("query", 'path="lock.state"', lambda s: error_of(
        s.insist, "query", "lock.state", {"path": "/crash_in_query_by_stack"}))


@rule
def a_read_that_crashes_is_not_executed_again() -> None:
    crashes_once("read", 'operation="get"',
                 lambda s: error_of(s.insist, "get", "/crash_in_read_by_signal"))


@rule
def a_message_that_crashes_its_parser_is_not_parsed_again() -> None:
    crashes_once("message", 'operation="stat"',
                 lambda s: error_of(s.insist, "stat", "/crash_in_message_by_signal"))


@rule
def an_empty_method_name_is_an_error_while_the_quarantine_has_entries() -> None:
    for address in trio.addresses:
        with Connection(address) as c:
            assert c.call("status")["quarantined"] > 0
            c.send_raw(b"\x94\x00\x7f\xa0\xdc\x00\x00")  # too unusual for the fast decoder
            same(error_of(c.answer, 0x7f), "unknown_method")


@rule
def a_clean_up_that_crashes_is_skipped() -> None:
    holder, waiter, path = trio.session(), trio.session(), {"path": "/crash_in_cancel_by_signal"}
    holder.write("call", "lock.acquire", path)
    same(error_of(waiter.write, "call", "lock.acquire", path, timeout_ms=50), "timeout")
    trio.restart_one()
    same(trio.crashed(), [], "crashed servers")


@rule
def a_trigger_that_crashes_when_a_node_expires_is_skipped() -> None:
    session = trio.session()
    session.write("create", "/tidelock/recipes/bad", b"""return {
      on = { { path = "/expires", react = "_crash_in_trigger_by_signal" } },
      _crash_in_trigger_by_signal = function() end }""", parents=True)
    session.write("create", "/expires", b"", ttl_ms=50)
    trio.restart_one()
    wait_for(lambda: error_of(session.insist, "stat", "/expires") == "no_node", "it expires")
    same(trio.crashed(), [], "crashed servers")


def doctor_of(cluster: Supervised) -> str:
    return subprocess.run([TIDELOCK, "doctor", "--servers", ",".join(cluster.addresses)],
                          capture_output=True, text=True, timeout=60, check=False).stdout


@rule
def an_expiry_that_crashes_is_skipped_by_the_next_leader() -> None:
    session, bad = trio.session(), "/crash_in_expiry_by_check"
    session.write("create", bad, b"", ttl_ms=200)
    trio.restart_one()
    session.write("create", "/later", b"", ttl_ms=50)
    wait_for(lambda: error_of(session.insist, "stat", "/later") == "no_node", "others expire")
    same(error_of(session.insist, "stat", bad), "ok")
    wait_log('stage=expiry item="%s"' % bad, *trio.servers)
    wait_for(lambda: "that it cannot process" in doctor_of(trio), "doctor reports it")
    session.write("delete", bad)
    same(trio.crashed(), [], "crashed servers")


@rule
def an_operator_can_suspend_background_work_and_delete_its_cause() -> None:
    one, bad = Supervised(1), "/crash_in_expiry_by_signal"
    session = one.session()
    session.write("create", "/harmless", b"", ttl_ms=2000)
    error_of(session.write, "create", bad, b"", ttl_ms=1000)
    wait_for(one.crashed, "the server has crashed")
    os.remove(one.folder + "/0/quarantine")
    one.flags = ("--suspend-background-work",)
    one.restart_one()
    assert "has suspended its background work" in doctor_of(one)
    one.session().write("delete", bad)
    one.servers[0].end()
    one.flags = ()
    one.restart_one()
    session = one.session()
    wait_for(lambda: error_of(session.insist, "stat", "/harmless") == "no_node", "it expires")
    same(len(one.reports()), 1, "reports")


@rule
def a_request_is_quarantined_for_its_cpu_time_and_not_for_waiting() -> None:
    one = Supervised(1)
    session = one.session()
    slow, stalls = "/crash_in_read_by_sleeping", "/crash_in_read_by_spinning"
    for _ in range(2):
        same(error_of(session.insist, "get", slow), "no_node")
    assert "stalled while" not in one.servers[0].text()
    first = error_of(session.insist, "get", stalls)  # on a slow machine, the client resends it
    assert first in ("no_node", "quarantined"), first
    line = wait_for(lambda: [line for line in one.servers[0].text().splitlines()
                             if "stalled while executing" in line], "the report")[0]
    assert "user=" in line and 'stage=read operation="get" path="%s"' % stalls in line, line
    same(error_of(session.insist, "get", stalls), "quarantined")


@rule
def a_slow_iteration_does_not_hide_a_slower_one_in_the_log() -> None:
    one = Supervised(1)
    one.wait_serving()
    with Connection(one.addresses[0], 120) as c:
        for cause in "blinking", "dawdling":
            same(error_of(c.call, "get", "/crash_in_read_by_" + cause), "no_node")
    wait_for(lambda: any("loop was slow" in line and "dawdling" in line
                         for line in one.servers[0].text().splitlines()), "it is logged")


def with_tls() -> Supervised:
    folder = make_folder()
    subprocess.run([TIDELOCK, "cert", "new", "prod"], cwd=folder, check=True,
                   stdout=subprocess.DEVNULL)
    return Supervised(3, "--cluster", "prod", "--tls", folder + "/server.pem",
                      "--access", "closed", over_sockets=True)


def term_of(address: str) -> tuple:
    with Connection(address) as c:
        status = c.call("status")
    return status["leader"], status["round"]


def keeps_leader(cluster: Supervised, path: str, at_leader: bool) -> bool:
    """Holds up the leader, or both followers at once."""
    cluster.wait_serving()
    term = term_of(cluster.addresses[0])
    busy = [Connection(address, 60) for i, address in enumerate(cluster.addresses)
            if (i + 1 == term[0]) == at_leader]
    for c, msgid in [(c, c.send("get", path, consistency="any")) for c in busy]:
        same(error_of(c.answer, msgid), "no_node")
        c.close()
    cluster.wait_serving()
    return term_of(cluster.addresses[0]) == term


def check_that_work_keeps_the_leader(cluster: Supervised) -> None:
    """A loaded machine can cause an election by itself, but not in each attempt."""
    keeps_leader(cluster, "/nothing", True)
    lost = [server.text().count("peer lost") for server in cluster.servers]
    for at_leader in (True, False):
        paths = ("/crash_in_read_by_working/%s/%d" % (at_leader, n) for n in range(5))
        assert any(keeps_leader(cluster, path, at_leader) for path in paths), at_leader
    same([server.text().count("peer lost") for server in cluster.servers], lost, "lost links")


@rule
def a_long_computation_causes_no_election() -> None:
    check_that_work_keeps_the_leader(Supervised(3))


@rule
@SECURITY.off
def a_long_computation_causes_no_election_with_tls() -> None:
    check_that_work_keeps_the_leader(with_tls())


@rule
def a_leader_that_sleeps_or_never_returns_is_replaced() -> None:
    three = Supervised(3)
    paths = ("/crash_in_read_by_sleeping/%d" % n for n in range(5))
    assert not all(keeps_leader(three, path, True) for path in paths)
    leader = wait_for(lambda: term_of(three.addresses[0])[0], "a leader")
    with Connection(three.addresses[leader - 1]) as c:
        c.send("get", "/crash_in_read_by_looping", consistency="any")
        other = three.addresses[leader % 3]
        wait_for(lambda: term_of(other)[0] not in (None, 0, leader), "another leader")
    three.servers[leader - 1].end(signal.SIGKILL)


@rule
@SECURITY.off
def servers_that_use_tls_quarantine_a_request_too() -> None:
    secured = with_tls()
    same(error_of(secured.session().write, "call", "lock.acquire",
                  {"path": "/crash_in_call_by_heap"}), "quarantined")
    secured.restart_one()


@rule
def a_single_server_remembers_the_request_across_its_restart() -> None:
    one = Supervised(1)
    one.wait_serving()
    with subprocess.Popen([TIDELOCK, "lock", "--servers", one.addresses[0], "--session-timeout",
                           "60s", "/crash_in_call_by_signal", "--", "true"], text=True,
                          stderr=subprocess.PIPE) as command:
        one.restart_one()
        error = command.communicate(timeout=60)[1]
    assert command.returncode != 0 and "quarantined" in error, error
    same(one.crashed(), [], "crashed servers")
    wait_log("is still quarantined", *one.servers)


run(lambda: [print("# " + line) for s in trio.servers for line in s.text().splitlines()[-8:]])
