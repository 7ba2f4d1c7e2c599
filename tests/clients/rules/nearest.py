"""Moving to a nearer server. The proxy delays the requests to the distant servers."""
from typing import List

from context import Context, rule
from proxy import Connection
from tidelock import same, wait_for

DISTANT_S = 0.15  # a near server may take half of this on a busy machine
MOVE_S = 150  # the time between checks doubles while the rule prepares


def connect_to_a_distant_server(s: Context, **options: object) -> str:
    """Returns the near server, which reports that it is not ready."""
    near, *distant = s.cluster.addresses
    s.proxy.zone_count = 0
    s.proxy.latency = dict.fromkeys(distant, DISTANT_S)
    s.proxy.unreachable = s.proxy.not_ready = near
    s.connect(**options)
    s.proxy.unreachable = ""
    return near


def used(s: Context) -> List[Connection]:
    """The connections that carried more than a measurement."""
    numbers = {r.connection for r in s.proxy.requests if r.method not in ("hello", "ping")}
    return [c for c in s.proxy.connections if c.number in numbers]


def wait_for_a_survey_of(s: Context, server: str) -> None:
    def has_ended() -> bool:
        pinged = {r.connection for r in s.proxy.requests if r.method == "ping" and r.done}
        probes = [c for c in s.proxy.connections if c not in used(s)]
        return any(c.server == server and c.number in pinged for c in probes) \
            and all(c.closed for c in probes)

    wait_for(has_ended, "the client measures the listed servers", MOVE_S)
    s.driver.do("get", s.path)


@rule
def a_client_moves_to_a_much_nearer_server_once_that_is_ready(s: Context) -> None:
    """If five pings take at least 2 ms each, measure the listed servers on separate connections.
    Move to a much nearer server whose `hello` has `ready`. The session, its grants, its waiting
    calls, its writes and the watches continue there."""
    s.call("lock.acquire", "taken")
    near = connect_to_a_distant_server(s)
    s.watch("node")
    grant = s.driver.do("lock", s.at("lock"), None)
    waiting = s.driver.begin("lock", s.at("taken"), None)
    s.wait_for_waiters("lock", "taken", 1)
    wait_for_a_survey_of(s, near)
    same([c.server for c in used(s) if c.server == near], [], "connections to an unready server")
    s.proxy.not_ready = ""
    written: List[bytes] = []

    def write_and_read() -> bool:
        written.append(b"%d" % len(written))
        same(s.driver.do("set", s.at("node"), written[-1], None, s.at("lock")), len(written),
             "the version after a write")
        same(s.driver.do("get", s.at("node"))[0], written[-1], "the data after a write")
        return used(s)[-1].server == near

    wait_for(write_and_read, "the client moves to the near server", MOVE_S)
    s.expect_changes("node", written)
    same(len(s.requests("session.open")), 1, "the number of sessions")
    same(s.driver.do("held", s.at("lock")), True, "`held` of the lock")
    holder = s.holder("lock")
    same(holder and [holder["path"], holder["token"]], grant, "the holder of the lock")
    s.wait_for_waiters("lock", "taken", 1)
    s.other.write("call", "lock.release", {k: s.holder("taken")[k] for k in ("path", "token")})
    s.driver.result(waiting)
    wait_for(lambda: all(c.closed for c in used(s)[:-1]), "the client closes the old connection")


@rule
def a_client_stays_among_equally_distant_servers(s: Context) -> None:
    """Move only if the round trip is at most half as long. Measure without the user's key, so that
    a measurement does not count against the user's connection limit."""
    s.proxy.zone_count = 3
    s.proxy.latency = dict.fromkeys(s.cluster.addresses, DISTANT_S)
    s.connect()
    first = used(s)[0]
    wait_for_a_survey_of(s, next(a for a in s.cluster.addresses if a != first.server))
    same([c.number for c in used(s)], [first.number], "the connections in use")
    same([r.connection for r in s.requests("hello") if "key" in r.options and r.connection !=
          first.number], [], "the measurements that sent a key")


@rule
def a_client_that_cannot_move_measures_nothing(s: Context) -> None:
    """Measure nothing if `zone_count` is 1, if only one address is listed, or with the option
    `ignore_distance`."""
    s.proxy.latency = dict.fromkeys(s.cluster.addresses, 0.003)
    for zone_count, options in ((1, {}), (0, {"servers": s.proxy.servers.split(",")[0]}),
                                (0, {"ignore_distance": True})):
        s.proxy.zone_count = zone_count
        s.connect(**options)
        for _ in range(10):
            s.driver.do("get", s.path)
        assert len(s.requests("ping")) < 5, \
            "the client measures its server with zone_count %d and %s" % (zone_count, options)
