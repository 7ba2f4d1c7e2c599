"""Backing off during an outage, and resuming after it."""
import time
from typing import List

from context import Context, rule
from servers import SecuredServers, Servers
from tidelock import same, wait_for

from .mirrors import LONG_MS, catch_up, enable, expect, expect_local


@rule
def reconnection_backs_off_in_a_long_outage(s: Context) -> None:
    """Pause 20 to 200 ms between attempts for five seconds. Later, pause for up to a quarter of the
    outage after each round through the servers."""
    s.connect()
    with s.proxy.outage():
        time.sleep(7)
        s.proxy.refused, started = 0, time.monotonic()
        time.sleep(3)
        rate = s.proxy.refused / (time.monotonic() - started)
    assert rate < 4.5, "it still made %.1f attempts per second after seven seconds" % rate
    s.driver.do("set", s.path, b"", None, None)


@rule
def a_client_with_one_address_tries_another_server_after_a_failure(s: Context) -> None:
    """The server that has just failed may be frozen, and a second attempt there would cost a sixth
    of the session timeout. Learning the members must not make the client return to it."""
    for _ in range(12):
        s.connect(servers=s.proxy.servers.split(",")[0])
        s.driver.do("get", s.path)
        failed, count = s.proxy.connections[-1].server, len(s.proxy.connections)
        s.proxy.cut()
        s.driver.do("get", s.path)
        assert s.proxy.connections[count].server != failed, "it tried the same server first"


@rule
def a_leader_loop_backs_off_between_failures(s: Context) -> None:
    """Double the pause after each failure, starting with 50 to 100 ms. Log each failure, and show
    the last one in the status."""
    def loops() -> List[List[str]]:
        return [[each["kind"], each["path"], each["state"], each["error"][:4]]
                for each in s.driver.do("status")["loops"]]

    s.connect(log=True)
    s.driver.do("while_leading", s.at("term"), "me")
    s.expect_kinds(s.at("term"), "elected")
    same(loops(), [["leader", s.at("term"), "active", ""]], "the loops")
    s.proxy.rejections += [("session.open", "persistent busy")] * 100
    s.end_session()
    wait_for(lambda: loops() == [["leader", s.at("term"), "retrying", "busy"]],
             "the status shows the loop's failure")
    wait_for(lambda: len(s.requests("session.open")) > 5, "the loop keeps trying")
    s.proxy.rejections.clear()
    opened = s.requests("session.open")
    assert opened[5].arrived - opened[1].arrived > 0.7, "five attempts took less than 0.7 s"
    s.expect_kinds(s.at("term"), "deposed", "elected")
    pauses = [e[2]["delay_ms"] for e in s.driver.events
              if e[:2] == ["log", "retrying"] and e[2].get("path") == s.at("term")]
    assert len(pauses) >= 4 and pauses[0] <= 100 and pauses[3] >= 399, "it logged %s" % pauses
    s.driver.do("stop", s.at("term"))
    wait_for(lambda: not loops(), "the status drops the stopped loop")


def snapshots(s: Context) -> int:
    return sum(bool(r.options.get("snapshot")) for r in s.requests("watch"))


def check_resumption(s: Context) -> None:
    for name in ("changed", "deleted"):
        expect_local(s, "get", s.at(name))
    catch_up(s)
    before = snapshots(s)
    with s.proxy.outage():
        s.other.write("multi", [["set", s.at("changed"), b"1"], ["delete", s.at("deleted")],
                                ["create", s.at("created"), b"1"]])
        s.proxy.losing = "watch"  # a second fault, after the missed events have arrived
    for name in ("changed", "deleted", "created"):
        expect(s, "get", s.at(name))
        expect_local(s, "get", s.at(name))
    expect_local(s, "children", s.path)
    same(snapshots(s), before, "the number of snapshots that the mirror has requested")


def open_mirror(s: Context, linearizable: bool) -> None:
    for name in ("changed", "deleted"):
        s.write(name, b"0")
    s.connect(session_ms=0)
    s.driver.do("mirror", s.path, None if linearizable else LONG_MS, None, linearizable)


@rule
def a_mirror_resumes_after_a_reconnection(s: Context) -> None:
    """Keep a complete copy, and send `watch` with `since`. Serve nothing until it is confirmed."""
    open_mirror(s, False)
    check_resumption(s)


@rule
def a_linearizable_mirror_resumes_after_a_reconnection(s: Context) -> None:
    """The copy survives the connection, but the lease does not."""
    s.use(s.enter_context(Servers(1)))
    enable(s, 400)
    open_mirror(s, True)
    check_resumption(s)


@rule
def a_mirror_that_cannot_resume_is_loaded_again(s: Context) -> None:
    """If the server rejects `since` with `lagged`, discard the copy."""
    open_mirror(s, False)
    expect_local(s, "get", s.at("deleted"))
    with s.proxy.outage():
        s.other.write("delete", s.at("deleted"))
        s.proxy.rejections.append(("watch", "lagged"))
    catch_up(s)
    expect_local(s, "children", s.path)


@rule
def a_mirror_is_not_resumed_for_another_user(s: Context) -> None:
    """The access file may name another user after a reconnection, who may see other nodes."""
    cluster = s.enter_context(SecuredServers(1))
    s.use(cluster)
    for user, hidden in (("first", "changed"), ("second", "deleted")):
        cluster.cli("user", "add", user)
        cluster.cli("user", "allow", user, "read", s.path)
        cluster.cli("user", "deny", user, "read", s.at(hidden))
    s.options["access"] = cluster.path("first.access")
    open_mirror(s, False)
    expect_local(s, "get", s.at("deleted"))
    cluster.write("first.access", cluster.read("second.access"))
    s.proxy.cut()
    catch_up(s)
    expect_local(s, "get", s.at("changed"))
    s.driver.fails("not_permitted", "mirror_get", s.at("deleted"))
