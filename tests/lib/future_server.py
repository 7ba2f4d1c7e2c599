"""future_server.py -- simulates a later release, which sends more than its clients know.

It is a proxy that extends the servers' messages as "Compatibility" in `tidelockd --print-protocol`
allows: map members, trailing array elements, notifications, kinds of members, roles, features, and
an unknown error code. Recipe results are unchanged. Clients learn only the proxies' addresses, so
they cannot bypass them.
"""
import socket
import threading
from typing import Any

from tidelock import Incomplete, pack, unpack

LATER = {"since": 2, "why": ["later", None, {"deep": True}]}
UNHEARD = {"code": -999, "name": "unheard", "message": "no client of today knows this",
           "details": {"later": LATER}}


def grown(value: Any) -> Any:
    """Returns a copy with an additional member in every map, except in recipe results."""
    if isinstance(value, list):
        return [grown(v) for v in value]
    if not isinstance(value, dict):
        return value
    more = {k: v if k == "value" else grown(v) for k, v in value.items()}
    if more.get("role") == "follower":
        more["role"] = "witness"
    if "kind" in more and "peer" in more:
        more["kind"] = "witness"
    if all(isinstance(k, str) for k in more):
        more["later"] = LATER
    return more


def events(told: list[Any], kinds: bool) -> list[Any]:
    """Extends the events. With `kinds`, also adds events of an unknown kind."""
    more = [e + [None] * (4 - len(e)) + [LATER] for e in told]
    return [[e[0], "renamed", e[2], None, LATER] for e in more if kinds] + more


class Front:
    """The proxy for one server."""

    def __init__(self, server: str, fronts: dict[str, str], kinds: bool) -> None:
        self.server, self.fronts, self.kinds = server, fronts, kinds
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        fronts[server] = self.address
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self) -> None:
        while True:
            near, _ = self.listener.accept()
            host, port = self.server.rsplit(":", 1)
            try:
                far = socket.create_connection((host, int(port)), 5)
            except OSError:
                near.close()
                continue
            far.settimeout(None)
            for s in (near, far):
                s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=self.ask, args=(near, far), daemon=True).start()
            threading.Thread(target=self.answer, args=(far, near), daemon=True).start()

    def ask(self, near: socket.socket, far: socket.socket) -> None:
        """Forwards the client's data unchanged."""
        self.pump(near, far, lambda data: data)

    def answer(self, far: socket.socket, near: socket.socket) -> None:
        """Forwards the server's messages, and extends each."""
        rest = bytearray()

        def more(data: bytes) -> bytes:
            rest.extend(data)
            out, at = b"", 0
            try:
                while True:
                    message, at = unpack(rest, at)
                    out += pack([2, "weather", ["calm", LATER]]) + pack(self.message(message))
            except Incomplete:
                del rest[:at]
            return out
        self.pump(far, near, more)

    @staticmethod
    def pump(source: socket.socket, sink: socket.socket, change: Any) -> None:
        try:
            while True:
                data = source.recv(1 << 16)
                if not data:
                    break
                sink.sendall(change(data))
        except OSError:
            pass
        for s in (source, sink):
            try:
                s.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def message(self, m: list[Any]) -> list[Any]:
        if m[0] == 2 and m[1] == "events":
            return [2, "events", [m[2][0], events(m[2][1], self.kinds), LATER]]
        if m[0] == 2 and m[1] == "nodes":
            zxid, watch, nodes, more = m[2]
            return [2, "nodes", [zxid, watch, [n + [None] * (3 - len(n)) + [LATER] for n in nodes],
                                 more, LATER]]
        if m[0] == 2 and m[1] == "members":
            return [2, "members", [self.members(m[2][0]), LATER]]
        if m[0] == 2:
            return [2, m[1], m[2] + [LATER]]
        error, result = m[2:]
        if isinstance(result, dict) and "features" in result:
            result = dict(result, members=self.members(result["members"]), version="9.9.9",
                          features=result["features"] + ["weather"])
        if error and "/strange" in error["message"]:
            error = UNHEARD
        return [1, m[1], grown(error), grown(result)]

    def members(self, members: Any) -> Any:
        if isinstance(members, dict):  # protocol 1
            return {i: self.fronts.get(address, "") for i, address in members.items()}
        return [dict(m, client=self.fronts.get(m["client"], "")) for m in members]


def grow(servers: list[str], kinds: bool = False) -> str:
    """Starts a proxy for each server, and returns their addresses. `kinds` adds unknown event
    kinds. The rules allow those only for watches that request them, and 0.1.0 clients fail on
    them."""
    fronts: dict[str, str] = {}
    return ",".join([Front(server, fronts, kinds).address for server in servers])
