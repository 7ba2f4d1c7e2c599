"""ordinary.py -- heavy loads of ordinary applications. Each must finish without an error."""
import selectors
import ssl
import struct
import threading
import time
from typing import Any, Callable, Dict, List

import zk_client
from greedy import LARGE, SERVERS, Greedy, Request, packed
from tidelock import wait_for

ZOOKEEPER_ADD_WATCH, ZOOKEEPER_RECURSIVE = 106, 1
MIGRATION = """
local m = { on = { { version = 2, migrate = "_step" } } }
function m._step(tx, event)
  local count = 0
  for name in tx:each("/greedy/d", event.at) do
    tx:set("/greedy/d/" .. name, "2")
    count = count + 1
    if count == 1000 then return name end
  end
  tx:set("/greedy/one", "done")
end
return m
"""


def pipeline(g: Greedy, connections: int, requests: List[Request], times: int) -> None:
    """Each connection sends the requests that many times. The servers share the connections."""
    batch = packed(requests)

    def send(client: Any) -> None:
        for _ in range(times):
            g.exchange(client, batch, len(requests))
        finished.append(client)
    finished: List[Any] = []
    threads = [threading.Thread(target=send, args=(g.connect(i % len(SERVERS)),))
               for i in range(connections)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert len(finished) == connections, "a connection failed"


def fill(g: Greedy, count: int, **arguments: int) -> None:
    g.create(["/greedy/d"])
    for first in range(0, count, 1000):
        g.ask("call", "greedy_load.fill", dict(arguments, first=first,
                                               last=min(first + 1000, count) - 1))


def children(g: Greedy, path: str) -> int:
    return int(g.client.call("stat", path)["stat"]["numChildren"])


def bulk_writes(g: Greedy) -> None:
    g.create(["/greedy/d"])
    g.progress.restart("creates")
    create = ("create", "/greedy/d/n", bytes(100), {"sequential": True})
    pipeline(g, 3, [create] * 1000, g.scaled(50))


def large_values(g: Greedy) -> None:
    paths = ["/greedy/large/%d" % i for i in range(4)]
    g.create(paths)
    g.progress.restart("MB")
    writes: List[Request] = [("set", path, LARGE) for path in paths]
    pipeline(g, 3, writes, g.scaled(15))


def mass_expiry(g: Greedy) -> None:
    """The nodes have one deadline, and one other node expires much later."""
    count, delay = g.scaled(100000), 0.5 + 4 * g.scale
    g.create(["/greedy/later"], ttl_ms=3600000)
    due = time.monotonic() + delay
    fill(g, count, deadline=g.ask("call", "greedy_load.now", None)["value"] + int(delay * 1000))
    time.sleep(max(0, due - time.monotonic()))
    g.progress.restart("nodes")
    left = count
    while left > 0:
        time.sleep(0.02)
        before, left = left, children(g, "/greedy/d")
        g.count(before - left)


def export(g: Greedy) -> None:
    count = g.scaled(150000)
    fill(g, count)
    g.progress.restart("nodes")
    output = g.cluster.cli("export", "json", "/greedy/d", user="greedy", check=True)[1]
    assert output.count('"/greedy/d/') == count, "the export is incomplete"
    g.count(count)


def large_queue(g: Greedy) -> None:
    """The rate is that of draining the queue."""
    add = ("call", "queue.add", {"path": "/greedy/queue", "value": bytes(100)})
    take = ("call", "queue.take", {"path": "/greedy/queue", "try": True})
    pipeline(g, 3, [add] * 100, g.scaled(100))
    g.progress.restart("items")
    pipeline(g, 3, [take] * 100, g.scaled(100))
    assert g.client.call(*take)["value"] is None, "the queue is not empty"


def receive_events(g: Greedy, sockets: List[Any], path: str, count: int) -> None:
    """Reads from all sockets until each has had `count` events whose path begins with `path`."""
    selector, mark = selectors.DefaultSelector(), path.encode()
    for one in sockets:
        one.setblocking(False)
        selector.register(one, selectors.EVENT_READ, {"left": count, "tail": b""})
    while selector.get_map():
        for key, _ in selector.select():
            one, state = key.fileobj, key.data
            try:
                data = one.recv(1 << 16)  # type: ignore[union-attr]
            except ssl.SSLWantReadError:
                continue
            except OSError:
                data = b""
            text = state["tail"] + data
            state["left"], state["tail"] = state["left"] - text.count(mark), text[1 - len(mark):]
            g.count(text.count(mark))
            if not data or b"lagged" in text:
                g.fail("a watcher lost events")
            elif state["left"] > 0:
                continue
            selector.unregister(one)


def burst(g: Greedy, watch: Callable[[int], Any]) -> None:
    """One multi sets 1,000 nodes that 300 clients watch."""
    paths = ["/public/node-%d" % i for i in range(1000)]
    g.create(paths)
    sockets = [watch(i % len(SERVERS)) for i in range(g.scaled(300))]
    g.progress.restart("events")
    number = g.client.send("multi", [["set", path, b"x"] for path in paths])
    receive_events(g, sockets, "/public/node-", len(paths))
    g.client.answer(number)


def watchers(g: Greedy) -> None:
    def watch(server: int) -> Any:
        client = g.connect(server)
        client.call("watch", "/public", 1, recursive=True)
        return client.socket
    burst(g, watch)


def zookeeper_watchers(g: Greedy) -> None:
    def watch(server: int) -> Any:
        client = zk_client.Client([g.cluster.zookeeper[server]], 40000, g.cluster.tls)
        client.do(zk_client.SYNC, zk_client.text(b"/public"))
        body = zk_client.text(b"/public") + struct.pack(">i", ZOOKEEPER_RECURSIVE)
        assert client.do(ZOOKEEPER_ADD_WATCH, body)[0] == zk_client.OK
        return client.sock
    burst(g, watch)


def migration(g: Greedy) -> None:
    count = g.scaled(100000)
    g.ask("create", "/tidelock/recipes/greedy_moving", "return { f = function() end }")
    fill(g, count)
    g.progress.restart("nodes")
    g.client.call("set", "/tidelock/recipes/greedy_moving", MIGRATION)
    wait_for(lambda: g.client.call("get", "/greedy/one")["data"] == b"done", "the migration", 3600)
    g.count(count)


def busy_recipes(g: Greedy) -> None:
    """Every other call computes for about 50 microseconds."""
    calls: List[Request] = [("call", "counter.add", {"path": "/greedy/counter"}),
                            ("call", "greedy_load.sum", 5000)]
    g.progress.restart("calls")
    pipeline(g, 12, calls * 25, g.scaled(80))


LOADS: Dict[str, Callable[[Greedy], None]] = {
    "idle": lambda g: time.sleep(1),
    **{load.__name__.replace("_", "-"): load for load in (
        bulk_writes, large_values, mass_expiry, export, large_queue, watchers, zookeeper_watchers,
        migration, busy_recipes)},
}
