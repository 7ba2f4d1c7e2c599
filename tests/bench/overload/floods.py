"""floods.py -- loads that exhaust one resource each, again and again for a few seconds."""
import itertools
import socket
import threading
import time
from typing import Any, Callable, Dict, List

from greedy import LARGE, SERVERS, Greedy, Request, packed
from secured import Client
from tidelock import Closed, Refused

SECONDS = 3
Load = Callable[[Greedy], None]


def repeat(g: Greedy, works: List[Callable[[], None]]) -> None:
    """Runs each work in a thread of its own, again and again."""
    def loop(work: Callable[[], None]) -> None:
        while True:
            try:
                work()
            except (Closed, Refused, OSError) as error:
                g.fail(getattr(error, "name", "a connection was closed"))
                time.sleep(0.05)
    for work in works:
        threading.Thread(target=loop, args=(work,), daemon=True).start()
    time.sleep(SECONDS * min(g.scale, 1) + 0.2)


def on_connections(g: Greedy, each: int, load: Callable[[Client], None]) -> None:
    """Runs the load on this many connections to every server, and reconnects when it ends."""
    def work(server: int) -> Callable[[], None]:
        def visit() -> None:
            with g.cluster.connect("greedy", server) as client:
                load(client)
        return visit
    repeat(g, [work(server) for server in list(SERVERS) * g.scaled(each)])


def flood(each: int, count: int, *request: Any) -> Load:
    """Each connection sends the request in batches of `count`."""
    def start(g: Greedy) -> None:
        batch = packed([request] * g.scaled(count))

        def load(client: Client) -> None:
            while True:
                g.exchange(client, batch, g.scaled(count))
        on_connections(g, each, load)
    return start


def unauthenticated(g: Greedy) -> None:
    host, port = g.cluster.addresses[0].rsplit(":", 1)
    held: List[socket.socket] = []

    def connect() -> None:
        held.append(socket.create_connection((host, int(port)), 20, ("127.0.0.2", 0)))
        g.count()
        if len(held) > g.scaled(4000):
            held.pop(0).close()
            time.sleep(0.001)
    repeat(g, [connect])


def connections(g: Greedy) -> None:
    def from_address(source: str) -> Callable[[], None]:
        def connect() -> None:
            g.held.append(g.cluster.connect("greedy", 0, source))
            g.count()
        return connect
    repeat(g, [from_address("127.0.0.2"), from_address("127.0.0.3")])


def watches(g: Greedy) -> None:
    def load(client: Client) -> None:
        for first in itertools.count(0, 1000):
            many = [[i, "/greedy/%d" % i] for i in range(first, first + 1000)]
            g.exchange(client, packed([("watch.many", many)]), 1)
    on_connections(g, 3, load)


def waiting(argument: bytes, count: int) -> Load:
    """Calls wait in one session after the other, and a write wakes them all again and again."""
    def start(g: Greedy) -> None:
        def load(client: Client) -> None:
            while True:
                session = client.call("session.open", timeout_ms=600000)["id"]
                calls: List[Request] = [
                    ("call", "greedy_load.block", argument, {"session": session, "seq": i + 1})
                    for i in range(g.scaled(count))]
                client.send_raw(packed(calls))
                client.answers.clear()
                client.call("set", "/greedy/two", b"")
                g.count(len(calls))
                time.sleep(0.2)
        on_connections(g, 1, load)
    return start


def stored_results(g: Greedy) -> None:
    def load(client: Client) -> None:
        session = client.call("session.open", timeout_ms=600000)["id"]
        for seq in range(1, 41):
            options = {"session": session, "seq": seq}  # never acknowledged
            g.exchange(client, packed([("multi", [["get", "/greedy/one"]], options)]), 1)
    g.ask("set", "/greedy/one", LARGE)
    on_connections(g, 1, load)


def unread_output(g: Greedy) -> None:
    def load(client: Client) -> None:
        client.send_raw(packed([("get", "/greedy/one")] * 100))
        g.count(100)
        time.sleep(SECONDS)
    g.ask("set", "/greedy/one", LARGE)
    on_connections(g, 100, load)


LOADS: Dict[str, Load] = {
    "unauthenticated": unauthenticated,
    "connections": connections,
    "sessions": flood(1, 1000, "session.open", {"timeout_ms": 600000}),
    "watches": watches,
    "waiting-calls": waiting(b"", 2000),
    "waiting-bytes": waiting(LARGE, 4),
    "stored-results": stored_results,
    "requests": flood(4, 4000, "set", "/greedy/one", b"x"),
    "request-bytes": flood(2, 8, "set", "/greedy/one", LARGE),
    "unread-output": unread_output,
    "request-rate": flood(2, 4000, "stat", "/greedy", {"consistency": "any"}),
    "over-budget": flood(1, 1000, "call", "greedy_load.sum", 10**9),
    "costly-queries": flood(1, 100, "query", "greedy_load.sum", 10**9),
    "costly-calls": flood(2, 4000, "call", "greedy_load.sum", 20000),
}
