"""wire.py -- stands between a client and the servers, reads along, and makes trouble on request.

One relay in front of each server; servers are told to the client by the addresses of their
relays, so it never goes past them. What is wanted happens to the next request that fits, once: so
a fault comes at the very place where it hurts, and not now and then.
"""
import socket
import threading
import time
from typing import Any, Callable, Dict, List, Optional, Tuple

from tidelock import Incomplete, pack, unpack

CODES = {"lagged": -21, "no_quorum": -30, "busy": -31, "stopping": -33, "disk_full": -62}
CAUSE = "the relay rejects this request"
LOST = 0xffffffff  # msgid of our own requests
LATER = {"since": 2, "why": ["later", None]}  # what no client of today knows


def rejection(name: str) -> Dict[str, Any]:
    """The error of this name. The prefix "persistent " sets that detail."""
    persistent, _, name = name.rpartition(" ")
    details = {"retry_ms": 20} if name == "busy" else None
    if persistent:
        details = {"retry_ms": 20, "persistent": True}
    return {"code": CODES[name], "name": name, "message": CAUSE, "details": details}


class Asked:
    """A request as it came from the client."""

    def __init__(self, connection: int, method: str, params: List[Any]) -> None:
        self.connection, self.method = connection, method
        self.options = params[-1] if params and isinstance(params[-1], dict) else {}
        self.args = params[:-1] if self.options else params
        self.error: Any = None
        self.result: Any = None
        self.answered = False


class Wire:
    """All relays of one client."""

    def __init__(self, servers: List[str]) -> None:
        self.asked: List[Asked] = []
        self.refusals: List[Tuple[str, str]] = []  # method, error; see rejection()
        self.after_loss: List[Tuple[str, str]] = []  # become refusals once an answer is lost
        self.hidden: List[str] = []  # features and notifications that the client does not get
        self.losing = ""  # the method whose next answer is lost
        self.grown = False
        self.silent: Optional[int] = None  # no byte passes this connection, nor its relay
        self.connections: Dict[int, Tuple[socket.socket, "Relay"]] = {}
        self.lines: Dict[int, "Line"] = {}
        self.fronts: Dict[str, str] = {}
        self.relays = [Relay(self, server) for server in servers]

    @property
    def servers(self) -> str:
        return ",".join(r.address for r in self.relays)

    def newest(self) -> int:
        return max(self.connections)

    def cut(self) -> None:
        """Ends every connection at once."""
        for near, _ in list(self.connections.values()):
            close(near)

    def hold(self) -> None:
        """Keeps the server's messages back until drop_watches()."""
        self.lines[self.newest()].held = bytearray()

    def unwatch(self, path: str) -> List[int]:
        """Removes the watches on a path without the client's knowledge."""
        numbers = {a.args[1] for a in self.asked
                   if a.method == "watch" and a.answered and a.args[0] == path}
        for number in numbers:
            self.lines[self.newest()].far.sendall(pack([0, LOST, "unwatch", [number]]))
        return sorted(numbers)

    def drop_watches(self, zxid: int, numbers: List[int]) -> None:
        """Sends `lagged`, as to a client that reads too slowly, and then the held messages."""
        line = self.lines[self.newest()]
        with line.lock:
            line.near.sendall(pack([2, "lagged", [zxid, numbers]]) + (line.held or b""))
            line.held = None

    def silence(self) -> None:
        """The server of the newest connection stands still, as if it were suspended."""
        self.silent = self.newest()

    def is_silent(self, relay: "Relay") -> bool:
        return self.silent is not None and self.connections[self.silent][1] is relay

    def request(self, connection: int, message: List[Any]) -> Tuple[Asked, Any]:
        """Notes it; an error, if the server is not to see it."""
        asked = Asked(connection, message[2], message[3])
        self.asked.append(asked)
        for i, (method, name) in enumerate(self.refusals):
            if method == asked.method and not asked.options.get("abandon"):
                del self.refusals[i]
                return asked, rejection(name)
        return asked, None

    def loses(self, asked: Asked) -> bool:
        if asked.method != self.losing:
            return False
        self.losing = ""
        self.refusals += self.after_loss
        self.after_loss = []
        return True

    def told(self, message: List[Any]) -> bytes:
        """What the client gets in place of it: other addresses, and more than it knows."""
        if message[0] == 1 and isinstance(message[3], dict) and "features" in message[3]:
            message[3]["members"] = self.members(message[3]["members"])
            message[3]["features"] = [f for f in message[3]["features"] if f not in self.hidden]
        if message[0] == 2 and message[1] in self.hidden:
            return b""
        if message[0] == 2 and message[1] == "members":
            message[2][0] = self.members(message[2][0])
        if not self.grown:
            return pack(message)
        if message[0] == 1 and isinstance(message[3], dict):
            message[3]["later"] = LATER
        if message[0] == 2:
            message[2].append(LATER)
        if message[0] == 2 and message[1] == "events":
            message[2][1] = [e + [None] * (4 - len(e)) + [LATER] for e in message[2][1]]
        return pack([2, "weather", ["calm", LATER]]) + pack(message)

    def members(self, members: List[Dict[str, Any]]) -> List[Dict[str, Any]]:
        return [dict(m, client=self.fronts.get(m["client"], "")) for m in members]


class Relay:
    """In front of one server."""

    def __init__(self, wire: Wire, server: str) -> None:
        self.wire, self.server = wire, server
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        wire.fronts[server] = self.address
        start(self.listen)

    def listen(self) -> None:
        while True:
            near, _ = self.listener.accept()
            host, port = self.server.rsplit(":", 1)
            try:
                far = socket.create_connection((host, int(port)), 5)
            except OSError:
                close(near)
                continue
            far.settimeout(None)
            for s in (near, far):
                s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            number = len(self.wire.connections) + 1
            self.wire.connections[number] = near, self
            self.wire.lines[number] = Line(self.wire, self, number, near, far)


class Line:
    """One connection of the client."""

    def __init__(self, wire: Wire, relay: Relay, number: int, near: socket.socket,
                 far: socket.socket) -> None:
        self.wire, self.relay, self.number, self.near, self.far = wire, relay, number, near, far
        self.open: Dict[int, Asked] = {}
        self.lost: Optional[Asked] = None
        self.held: Optional[bytearray] = None
        self.lock = threading.Lock()
        start(self.pump, near, self.from_client)
        start(self.pump, far, self.from_server)

    def pump(self, source: socket.socket, take: Callable[[List[Any]], None]) -> None:
        data = bytearray()
        try:
            while True:
                got = source.recv(1 << 16)
                while self.wire.is_silent(self.relay):
                    time.sleep(0.02)
                if not got:
                    break
                data += got
                at = 0
                try:
                    while True:
                        message, at = unpack(data, at)
                        take(message)
                except Incomplete:
                    del data[:at]
        except OSError:
            pass
        close(self.near)
        close(self.far)

    def from_client(self, message: List[Any]) -> None:
        asked, error = self.wire.request(self.number, message)
        if error:
            with self.lock:
                if asked.method == "hello":  # as a server does at a user's connection limit
                    self.near.sendall(pack([2, "closing", [CAUSE]]))
                self.near.sendall(pack([1, message[1], error, None]))
            if asked.method == "hello":
                raise OSError("the connection is rejected")
            return
        self.open[message[1]] = asked
        if self.wire.loses(asked):
            self.lost = asked
        self.far.sendall(pack(message))

    def from_server(self, message: List[Any]) -> None:
        if message[:2] == [1, LOST]:
            return
        if message[0] == 1:
            asked = self.open.pop(message[1])
            if asked is self.lost:
                raise OSError("the answer is lost, and the connection with it")
            asked.error, asked.result, asked.answered = message[2], message[3], True
        with self.lock:
            if self.held is None:
                self.near.sendall(self.wire.told(message))
            else:
                self.held += self.wire.told(message)


def start(function: Callable[..., None], *args: Any) -> None:
    threading.Thread(target=function, args=args, daemon=True).start()


def close(s: socket.socket) -> None:
    try:
        s.shutdown(socket.SHUT_RDWR)
    except OSError:
        pass
    s.close()
