"""admin.py -- the admin port reports its server's true state, and its clients cannot slow the
server down.

Method: three servers are queried over HTTP while some are paused or stopped. A single server then
gets incomplete requests, idle connections and scrapers that never read.
"""
import contextlib
import http.client
import os
import re
import signal
import socket
import subprocess
import sys
from typing import Dict, List, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (PATIENT, SECURITY, TIDELOCK, Connection, Server, Session,  # noqa: E402
                      begin, free_port, make_folder, rule, run, same, wait_for)

IDS = (1, 2, 3)
VISITORS_MAX = 64

begin(60)
folder = make_folder()
clients = {i: "127.0.0.1:%d" % free_port() for i in IDS}
admins = {i: free_port() for i in IDS}
servers: Dict[int, Server] = {}


def start(node: int, members: str) -> None:
    servers[node] = Server("--id", str(node), "--client", clients[node], "--members", members,
                           "--data", os.path.join(folder, str(node)),
                           "--admin", "127.0.0.1:%d" % admins[node], *PATIENT)


def ask(port: int, path: str, **headers: str) -> Tuple[int, str]:
    """Returns the status and the body. The status is 0 if there is no response."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
    try:
        connection.request("GET", path, headers=headers)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    except (OSError, http.client.HTTPException):
        return 0, ""
    finally:
        connection.close()


def status_of(node: int, path: str) -> int:
    return ask(admins[node], path)[0]


def metric(node: int, name: str) -> float:
    found = re.search(r"^tidelock_%s (\S+)$" % re.escape(name), ask(admins[node], "/metrics")[1],
                      re.M)
    return float(found.group(1)) if found else float("nan")


def leader() -> int:
    return wait_for(lambda: next((i for i in servers if status_of(i, "/leader") == 200), 0),
                    "one leads")


@rule
def servers_are_ready_once_they_serve_and_one_leads() -> None:
    members = ",".join("%d=127.0.0.1:%d" % (i, free_port()) for i in IDS)
    start(1, members)
    wait_for(lambda: "waiting for members 2, 3" in ask(admins[1], "/readyz")[1], "it waits")
    same(status_of(1, "/livez"), 200, "whether it lives")
    start(2, members)
    start(3, members)
    for node in IDS:
        wait_for(lambda i=node: status_of(i, "/readyz") == 200, "server %d is ready" % node)
    same([status_of(i, "/leader") for i in IDS].count(200), 1, "how many lead")
    wait_for(lambda: metric(leader(), "failures_tolerated") == 1, "one more may fail")


@rule
def one_that_is_cut_off_lives_and_is_not_ready() -> None:
    first = leader()
    others = [i for i in IDS if i != first]
    for node in others:
        os.kill(servers[node].pid, signal.SIGSTOP)
    try:
        wait_for(lambda: status_of(first, "/readyz") == 503, "it is not ready")
        same(status_of(first, "/livez"), 200, "whether it lives")
        same(status_of(first, "/readyz?reads=any"), 200, "whether it reads")
        wait_for(lambda: status_of(first, "/leader") == 503, "it does not lead")
    finally:
        for node in others:
            os.kill(servers[node].pid, signal.SIGCONT)
    for node in IDS:
        wait_for(lambda i=node: status_of(i, "/readyz") == 200, "server %d is ready again" % node)


def command(*words: str) -> Tuple[int, str]:
    done = subprocess.run([TIDELOCK, *words, "--servers", clients[leader()]], text=True,
                          capture_output=True, timeout=20, check=False)
    return done.returncode, done.stdout


@rule
def the_leader_says_when_the_next_failure_is_an_outage() -> None:
    wait_for(lambda: metric(leader(), "failures_tolerated") == 1, "all have caught up")
    same(command("status", "--check")[0], 0, "tidelock status --check")
    status, text = command("doctor")
    assert status == 1 and "no scheduled backup" in text, text
    assert "ok    1 of 3 voting servers can fail" in text, text
    gone = next(i for i in IDS if i != leader())
    same(servers.pop(gone).end(signal.SIGKILL), -signal.SIGKILL, "its end")
    wait_for(lambda: metric(leader(), "failures_tolerated") == 0, "none may fail")
    same(status_of(leader(), "/readyz"), 200, "whether it is ready")
    same(command("status", "--check")[0], 1, "tidelock status --check")
    status, text = command("doctor")
    assert status == 2 and "one more server failure will cause an outage" in text, text


@rule
def names_of_users_stay_within_their_label() -> None:
    node = leader()
    session = Session([clients[node]], 60000)
    path = '/a"} 1 \\x'
    session.write("quota.set", path, nodes=5)
    session.write("call", "queue.add", {"path": path + "/q", "value": "without a worker"})
    text = SECURITY.metrics("127.0.0.1:%d" % admins[node])
    assert 'tidelock_queue_items{path="/a\\"} 1 \\\\x/q",state="ready"} 1\n' in text, text
    assert 'tidelock_queue_oldest_item_seconds{path="/a' in text, text
    assert 'tidelock_quota_nodes_limit{path="/a\\"} 1 \\\\x"} 5\n' in text, text
    for line in text.splitlines():
        assert re.match(r'# (HELP|TYPE) |[a-z_]+(\{([a-z]+="([^"\\]|\\.)*",?)+\})? [-+.0-9e]+$',
                        line), line
    session.write("quota.set", path)


@rule
def expensive_queues_are_counted_over_several_scrapes() -> None:
    node, count = leader(), 8
    session = Session([clients[node]], 60000)
    for number in range(count):
        path = "/dear/%d" % number
        session.write("call", "queue.add", {"path": path, "value": ""})
        session.write("multi", [["create", "%s/items/%03d-0000000099" % (path, priority), b""]
                                for priority in range(1000)])

    def shown() -> int:
        text = SECURITY.metrics("127.0.0.1:%d" % admins[node])
        return len(re.findall(r'path="/dear/\d+",state="ready"} 1001\n', text))

    assert shown() < count
    wait_for(lambda: shown() == count, "every queue has its row")


@rule
def no_guest_costs_another_one_anything() -> None:
    node = leader()
    port = admins[node]
    guests: List[socket.socket] = []
    for number in range(VISITORS_MAX + 16):
        guest = socket.create_connection(("127.0.0.1", port), 5)
        if number % 3 == 0:
            guest.sendall(b"GET /metr")  # and no more
        elif number % 3 == 1:
            guest.sendall(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n" * 200)  # unread
        guests.append(guest)
    with Connection(clients[node]) as c:
        assert c.call("status")["serving"]
    for guest in guests:
        guest.close()
    wait_for(lambda: ask(port, "/livez")[0] == 200, "it answers again")


@rule
def incomplete_requests_cannot_keep_a_probe_out() -> None:
    port = admins[leader()]
    with contextlib.ExitStack() as guests:
        for _ in range(2 * VISITORS_MAX):
            guest = guests.enter_context(socket.create_connection(("127.0.0.1", port), 20))
            guest.sendall(b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\nGET /liv")
            assert guest.recv(4096).startswith(b"HTTP/1.1 200 ")


def exchange(port: int, requests: bytes) -> bytes:
    """Closes the sending side at once, and reads until the server closes the connection."""
    with socket.create_connection(("127.0.0.1", port), 20) as guest:
        guest.sendall(requests)
        guest.shutdown(socket.SHUT_WR)
        return b"".join(iter(lambda: guest.recv(1 << 16), b""))


@rule
def a_client_that_half_closes_gets_the_responses_to_its_complete_requests() -> None:
    requests = b"".join(b"GET %s HTTP/1.1\r\nHost: localhost\r\n\r\n" % path
                        for path in (b"/metrics", b"/readyz", b"/metrics"))
    for node in servers:
        same(exchange(admins[node], requests + b"GET /liv").count(b"HTTP/1.1 "), 3, "responses")
        same(exchange(admins[node], b""), b"", "the response to nothing")


@rule
def options_gets_the_status_of_get_and_an_empty_body() -> None:
    response = exchange(admins[leader()], b"OPTIONS /livez HTTP/1.0\r\n\r\n")
    assert response.startswith(b"HTTP/1.1 200 ") and response.endswith(b"\r\n\r\n"), response
    assert b"Content-Length: 0\r\n" in response and b"Allow: GET" in response, response
    follower = next(i for i in servers if i != leader())
    assert b" 503 " in exchange(admins[follower], b"OPTIONS /leader HTTP/1.0\r\n\r\n")


@rule
def doctor_tells_a_removed_server_from_one_that_is_down() -> None:
    def doctor() -> str:
        return subprocess.run([TIDELOCK, "doctor", "--servers", ",".join(clients.values())],
                              text=True, capture_output=True, timeout=40, check=False).stdout
    gone = next(i for i in IDS if i not in servers)
    wait_for(lambda: "member remove" in doctor(), "doctor suggests to remove it")
    same(command("member", "remove", str(gone))[0], 0, "tidelock member remove")
    wait_for(lambda: clients[gone] + " is not the address of a member" in doctor(),
             "doctor reports the obsolete address")
    text = doctor()
    assert "obsolete address from --servers" in text and "member remove" not in text, text


@rule
def who_comes_by_another_name_is_turned_away() -> None:
    port = admins[leader()]
    same(ask(port, "/livez", Host="elsewhere.example")[0], 421, "another name")
    same(ask(port, "/livez", Host="localhost:1")[0], 200, "its own")
    same(ask(port, "/secrets")[0], 404, "another path")


run()
