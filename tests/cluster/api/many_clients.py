"""many_clients.py -- work that exceeds the budget of one loop iteration is delayed, never lost.

Method: one server and more clients than fit into its budgets. The server is stopped while their
connections and requests arrive, so it finds all of them in one iteration.
"""
import contextlib
import os
import resource
import signal
import sys
from typing import Iterator, List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (Connection, Server, begin, free_port, make_folder, rule, run,  # noqa: E402
                      same, wait_for)

CLIENTS = 900

begin(240)
files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
data = os.path.join(make_folder(), "data")
address = "127.0.0.1:%d" % free_port()
server = Server("--dev", "--data", data, "--client", address, "--admin", "off")
server.wait_serving(address)
writer = Connection(address, 60)
writer.call("create", "/config", b"")
clients: List[Connection] = []


@contextlib.contextmanager
def stopped() -> Iterator[None]:
    os.kill(server.pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(server.pid, signal.SIGCONT)


def events_of(client: Connection) -> int:
    return sum(note[0] == "events" for note in client.notes)


@rule
def a_burst_of_connections_and_session_opens_is_served_completely() -> None:
    with open("/proc/sys/net/core/somaxconn", encoding="ascii") as file:
        burst = min(CLIENTS, int(file.read()))
    socket = "unix:" + os.path.join(data, "admin.sock")  # connecting needs no TLS handshake
    while len(clients) < CLIENTS:
        with stopped():
            for _ in range(min(burst, CLIENTS - len(clients))):
                clients.append(Connection(socket, 60, hello=False))
                clients[-1].send("hello", 1)
                clients[-1].send("session.open", timeout_ms=60000)
        clients[-1].answer(1)
    same(len({client.answer(2)["id"] for client in clients}), CLIENTS, "sessions")


@rule
def every_watcher_gets_each_event_without_further_activity() -> None:
    for client in clients:
        client.call("watch", "/config", 1)
    zxid = writer.call("set", "/config", b"1")["zxid"]
    for client in clients:
        while (message := client.receive())[1] == "progress":
            pass  # a progress notification
        same(message[2][0], zxid, "zxid of the event")


@rule
def an_event_precedes_every_response_that_shows_its_change() -> None:
    last = clients[-1]
    last.notes.clear()
    last.call("set", "/config", b"2")
    same(events_of(last), 1, "events before the writer's response")
    asked = [(c, c.send("get", "/config", consistency="any")) for c in clients[-2::-1]]
    for client, msgid in asked:
        client.notes.clear()
        same(client.answer(msgid)["data"], b"2")
        same(events_of(client), 1, "events before the response")


@rule
def watchers_of_large_values_get_them_intact_and_before_later_responses() -> None:
    watchers = clients[:20]
    values = [("/large/a", b"a" * 200000), ("/large/b", b"b"), ("/large/c", b"c" * 300)]
    writer.call("create", "/large", b"")
    for client in watchers:
        client.call("watch", "/large", 2, recursive=True, value=True)
    writer.call("multi", [["create", path, value] for path, value in values])
    writer.call("set", "/large/a", b"A" * 70000)
    for client in watchers:
        client.notes.clear()
        client.call("get", "/large")
        events = [e for name, params in client.notes if name == "events" for e in params[1]]
        assert [(e[2], e[3]) for e in events] == values + [("/large/a", b"A" * 70000)]


@rule
def connections_that_close_together_are_all_released() -> None:
    with stopped():
        for client in clients:
            client.close()
    wait_for(lambda: writer.call("status")["connections"] == 1, "only the writer is left")
    same(server.end(), 0, "exit status")


run()
