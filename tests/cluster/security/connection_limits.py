"""connection_limits.py -- who gets a connection when a closed server runs short of them.

Method: one server with 240 descriptors, and therefore 120 connections. Clients come from several
loopback addresses.
"""
import functools
import os
import select
import signal
import socket
import sys
from typing import List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Client, Secured  # noqa: E402
from tidelock import Closed, Refused, begin, pack, refusal, rule, run, same, wait_for  # noqa: E402

CONNECTIONS, RESERVED, PENDING = 120, 3, 64

begin(240)
cluster = Secured(1, files=2 * CONNECTIONS)
for name in "a", "b", "c":
    cluster.add_user(name, "read /")
cluster.add_user("operator", "admin /")


def idle(source: str, count: int, address: str = cluster.addresses[0]) -> List[socket.socket]:
    host, port = address.rsplit(":", 1)
    return [socket.create_connection((host, int(port)), 5, (source, 0)) for _ in range(count)]


def closed(sockets: List[socket.socket]) -> List[int]:
    ended = select.select(sockets, [], [], 0)[0]
    return [i for i, s in enumerate(sockets) if s in ended]


def has_closed(sockets: List[socket.socket], count: int) -> bool:
    return len(closed(sockets)) >= count


def fill(user: str, source: str, count: int = CONNECTIONS // 2) -> List[Client]:
    return [cluster.connect(user, source=source) for _ in range(count)]


def close(*groups: list) -> None:  # type: ignore[type-arg]
    for group in groups:
        for connection in group:
            connection.close()
    wait_for(lambda: cluster.metric("connections") == 0, "all connections are closed")


@rule
def the_oldest_unauthenticated_connection_of_the_largest_address_is_closed() -> None:
    few, many = idle("127.0.0.2", 4), idle("127.0.0.3", PENDING - 4 + 10)
    wait_for(lambda: closed(many) == list(range(10)), "the ten oldest are closed")
    cluster.connect("a", source="127.0.0.3").close()
    same((closed(few), closed(many)), ([], list(range(11))))
    same(cluster.metric("connections_evicted_total"), 11)
    same(cluster.metric("connections_refused_total"), 11)
    wait_for(lambda: 'unauthenticated connections" address=127.0.0.3' in cluster.servers[0].text(),
             "the log names the address")
    close(few, many)
    assert "the limit on unauthenticated connections" in cluster.cli("doctor")[1]


@rule
def a_user_has_half_of_the_connections_from_all_addresses_together() -> None:
    held = fill("a", "127.0.0.2", 30) + fill("a", "127.0.0.3", 30)
    try:
        cluster.connect("a", source="127.0.0.4")
        raise AssertionError("the user got more than its share")
    except Refused as error:
        assert error.message.startswith("busy: limit user-connections-max reached"), error
    same(cluster.hits("user-connections-max"), 1)
    said = cluster.cli("get", "/", user="a")[1]
    assert "limit user-connections-max reached" in said and "unreachable" not in said, said
    said = cluster.cli("doctor", user="a")[1]
    assert "close some connections" in said and "access file" not in said, said
    same(cluster.cli("get", "/", user="b")[0], 0)
    held.pop().close()
    wait_for(lambda: cluster.cli("get", "/", user="a")[0] == 0, "the slot is free again")
    close(held)


@rule
def a_second_hello_counts_against_the_connections_of_its_user() -> None:
    held, other = fill("a", "127.0.0.2"), cluster.connect("b")
    held[0].call("hello", 1, key=cluster.keys["a"])
    same(refusal(other, "hello", 1, key=cluster.keys["a"]), "busy")
    held[0].call("hello", 1, key=cluster.keys["b"])
    close(held, [other, cluster.connect("a")])


@rule
def ended_sessions_count_toward_a_page_of_the_session_list() -> None:
    clients = [cluster.connect("a"), cluster.connect("a")]
    for asked in [clients[0].send("session.open", timeout_ms=1000) for _ in range(1001)]:
        clients[0].answer(asked)
    live = clients[1].call("session.open", timeout_ms=600000)["id"]
    with cluster.root() as root:
        wait_for(lambda: len(root.call("session.list", all=True)["sessions"]) == 1,
                 "the others have expired")
        page = root.call("session.list")
        same(page["sessions"], [])
        same([s["id"] for s in root.call("session.list", after=page["next"])["sessions"]], [live])
    clients[1].call("session.close", live)
    close(clients)


@rule
def waiting_queries_are_answered_after_a_second_hello() -> None:
    with cluster.root() as root:
        root.call("create", "/tidelock/recipes/slow",
                  b"return { run = function() for _ = 1, 500000 do end end }", parents=True)
    client = cluster.connect("a")
    client.send_raw(pack([0, 99, "query", ["slow.run", None]]) * 50)
    same(client.receive()[2], None)
    client.send("hello", 1, key=cluster.keys["operator"])
    same([client.receive()[2] for _ in range(50)], [None] * 50)
    close([client])


@rule
def the_last_slots_are_kept_for_users_with_few_connections() -> None:
    held = fill("a", "127.0.0.2") + fill("b", "127.0.0.3", CONNECTIONS // 2 - RESERVED)
    assert "users with few connections" in cluster.cli("get", "/", user="b")[1]
    held += fill("c", "127.0.0.4", RESERVED)
    try:
        held[-1].call("hello", 1, key=cluster.keys["b"])
        raise AssertionError("a reserved slot went to a user with many connections")
    except Closed:
        pass
    close(held)


@rule
def such_users_also_pass_the_limit_of_their_address() -> None:
    held = fill("a", "127.0.0.2") + fill("b", "127.0.0.2", CONNECTIONS // 4)
    held += fill("c", "127.0.0.2", 16)
    for user in "b", "c":
        try:
            cluster.connect(user, source="127.0.0.2")
            raise AssertionError("%s exceeded the limit of the address" % user)
        except Closed:
            pass
    close(held)


@rule
def a_full_server_reports_the_cause_inside_tls_and_admits_administrators() -> None:
    held = fill("a", "127.0.0.2") + fill("b", "127.0.0.3", CONNECTIONS // 2 - RESERVED)
    held += fill("c", "127.0.0.3", RESERVED)
    session = held[0].call("session.open", timeout_ms=600000)["id"]
    strangers = idle("127.0.0.4", 2 * PENDING)
    said = cluster.cli("get", "/", user="c")[1]
    assert "this server has %d connections" % CONNECTIONS in said, said
    for said in (said, cluster.cli("status", user="c")[1], cluster.cli("top", user="c")[1]):
        assert "busy: " in said and "unreachable" not in said, said
    cluster.cli("session", "end", str(session), user="operator", check=True)
    cluster.cli("create", "/a", "", check=True)
    cluster.cli("delete", "/a", user="operator", check=True)
    close(held, strangers)


@rule
def a_backlog_at_the_admin_or_peer_port_is_accepted_and_the_oldest_are_closed() -> None:
    for address in cluster.admin_ports[0], cluster.peer_ports[0]:
        cluster.servers[0].process.send_signal(signal.SIGSTOP)
        burst = idle("127.0.0.2", 500, address)
        cluster.servers[0].process.send_signal(signal.SIGCONT)
        wait_for(functools.partial(has_closed, burst, 500 - 64), "all but 64 are closed")
        assert closed(burst[-10:]) == [], "the newest stay open"
        close(burst)


@rule
def unfinished_handshakes_count_as_partly_received_messages() -> None:
    own = Secured(1)
    own.add_user("a", "read /")
    # Only the header: bytes of later reads count too, and how reads divide them depends on timing.
    hello = b"\x16\x03\x01\x00\x04" + b"\x01\x01\xff\x00"
    fit = (64 << 20) // (129 << 10)  # each counts as the largest ClientHello
    crowd = idle("127.0.0.2", fit + 100, own.addresses[0])
    for connection in crowd:
        connection.sendall(hello)
    wait_for(functools.partial(has_closed, crowd, 100), "the excess is closed")
    own.connect("a", source="127.0.0.2").close()
    assert len(closed(crowd)) < 150
    same(own.metric("connections_evicted_total"), 0)
    close(crowd)
    own.servers[0].end()


run(cluster.log_tails)
