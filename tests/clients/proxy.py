"""proxy.py -- records the requests of one client and injects faults.

There is one listener for each server. The proxy replaces the member addresses in responses with
those of its listeners, so the client never bypasses it. A fault applies to the next matching
request, which makes the rules deterministic. For a secured cluster, the proxy terminates TLS with
the servers' certificate.
"""
import contextlib
import socket
import ssl
import threading
import time
from typing import Any, Callable, Dict, Iterator, List, Optional, Set, Tuple

import copies
from tidelock import Incomplete, pack, unpack, wait_for

CODES = {"lagged": -21, "no_quorum": -30, "busy": -31, "stopping": -33,
         "unknown_method": -40, "bad_params": -41, "disk_full": -62, "bad_key": -73}
CAUSE = "the proxy rejects this request"
# The proxy turns off the default lock delay of these functions, which the tests would wait for.
WITH_LOCK_DELAY = ("election.campaign", "rwlock.read", "rwlock.write", "semaphore.acquire",
                   "partitions.acquire")
OWN_MSGID = 0xffffffff
SLICE_BYTES = 2048  # on a slow link
UNKNOWN = {"since": 2, "why": ["later", None]}  # a value that no client knows


def start(function: Callable[..., None], *args: Any) -> None:
    threading.Thread(target=function, args=args, daemon=True).start()


def close(s: socket.socket) -> None:
    with contextlib.suppress(OSError):
        s.shutdown(socket.SHUT_RDWR)
    s.close()


def dial(address: str) -> socket.socket:
    host, port = address.rsplit(":", 1)
    s = socket.create_connection((host, int(port)), 5)
    s.settimeout(None)
    s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return s


def rejection(name: str) -> Dict[str, Any]:
    """The error of this name. The prefix "persistent " sets that detail."""
    persistent, _, name = name.rpartition(" ")
    details = {"retry_ms": 20} if name == "busy" else None
    if persistent:
        details = {"retry_ms": 20, "persistent": True}
    return {"code": CODES[name], "name": name, "message": CAUSE, "details": details}


class Listener:
    """Calls `serve` with each accepted connection, in a new thread."""

    def __init__(self, serve: Callable[[socket.socket], None]) -> None:
        self.socket = socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self.socket.getsockname()[1]
        start(self.listen, serve)

    def listen(self, serve: Callable[[socket.socket], None]) -> None:
        with contextlib.suppress(OSError):  # the listener was closed
            while True:
                accepted, _ = self.socket.accept()
                accepted.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                start(serve, accepted)

    def close(self) -> None:
        close(self.socket)


class TlsStream:
    """Unlike an ssl.SSLSocket, it lets one thread read while another thread writes."""

    def __init__(self, s: socket.socket, context: ssl.SSLContext, server_side: bool) -> None:
        self.socket, self.lock = s, threading.Lock()
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.incoming, self.outgoing, server_side)
        self.run(self.tls.do_handshake)

    def run(self, step: Callable[[], Any]) -> Any:
        while True:
            with self.lock:
                try:
                    return step()
                except ssl.SSLWantReadError:
                    pass
                finally:
                    if self.outgoing.pending:
                        self.socket.sendall(self.outgoing.read())
            data = self.socket.recv(1 << 16)
            if not data:
                raise ConnectionResetError("the peer closed the connection")
            with self.lock:
                self.incoming.write(data)

    def recv(self, size: int) -> bytes:
        return self.run(lambda: self.tls.read(size))

    def sendall(self, data: bytes) -> None:
        if data:
            self.run(lambda: self.tls.write(data))


class Request:
    """A request of the client, and the server's response."""

    def __init__(self, connection: int, method: str, params: List[Any]) -> None:
        self.connection, self.method, self.arrived = connection, method, time.monotonic()
        self.options = params[-1] if params and isinstance(params[-1], dict) else {}
        self.args = params[:-1] if self.options else params
        self.error: Any = None
        self.result: Any = None
        self.done = False


class Proxy:
    """`tls` is the pair of contexts toward the client and toward the servers (None: no TLS)."""

    def __init__(self, servers: List[str],
                 tls: Optional[Tuple[ssl.SSLContext, Any]] = None) -> None:
        self.tls = tls
        self.requests: List[Request] = []
        self.notifications: List[Tuple[str, List[Any]]] = []  # of the servers, with their params
        self.rejections: List[Tuple[str, str]] = []  # method and error; see rejection()
        self.after_loss: List[Tuple[str, str]] = []  # become rejections once a response is lost
        self.hidden: List[str] = []  # features and notifications that the client does not get
        self.unknown = ""  # an option or argument that is renamed, so that the servers reject it
        self.cluster = ""  # the name under which the client knows the cluster; "": the real one
        self.losing = ""  # the method whose next response is lost
        self.extended = False  # add unknown fields and notifications
        self.client_session_ms = 0  # the session timeout that the client sees; 0: the real one
        self.unresponsive = ""  # no byte passes to or from this server
        self.unreachable = ""  # new connections to this server are closed
        self.not_ready = ""  # this server's `hello` says so
        self.zone_count = 1  # in `hello`; in a single zone, a client opens no extra connections
        self.latency: Dict[str, float] = {}  # seconds that requests to each server take
        self.delayed: Set[str] = set()  # "requests", "responses"
        self.rates: Dict[str, int] = {}  # bytes per second of each connection, by direction
        self.without_lock_delay: Tuple[str, ...] = WITH_LOCK_DELAY
        self.holding = False  # see hold_responses()
        self.down, self.refused = False, 0
        self.connections: List[Connection] = []
        self.lock = threading.Lock()
        self.listeners = {server: Listener(lambda s, server=server: self.serve(s, server))
                          for server in servers}
        self.servers = ",".join(listener.address for listener in self.listeners.values())

    def serve(self, client: socket.socket, server: str) -> None:
        sockets = [client]
        try:
            if self.down:
                self.refused += 1
            elif server != self.unreachable:
                sockets.append(dial(server))
                Connection(self, server, *sockets).run()
        except OSError:
            pass
        finally:
            for s in sockets:
                close(s)

    def cut(self) -> None:
        """Closes every connection."""
        for connection in list(self.connections):
            connection.close()

    def close(self) -> None:
        for listener in self.listeners.values():
            listener.close()
        self.cut()
        self.unresponsive = ""

    @contextlib.contextmanager
    def outage(self) -> Iterator[None]:
        """No server is reachable. The block starts when the client has tried to reconnect."""
        self.down, self.refused = True, 0
        try:
            self.cut()
            wait_for(lambda: self.refused, "the client tries to reconnect")
            yield
        finally:
            self.down = False

    @contextlib.contextmanager
    def delaying(self, *directions: str) -> Iterator[None]:
        """The "requests" or "responses" of all connections are delivered after the block."""
        self.delayed = set(directions)
        try:
            yield
        finally:
            self.delayed = set()

    def freeze_server(self) -> None:
        """The server of the newest connection behaves as if it were suspended."""
        self.unresponsive = self.connections[-1].server

    def hold(self) -> None:
        """Keeps the server's messages back until drop_watches()."""
        self.connections[-1].held = bytearray()

    def hold_responses(self) -> None:
        """Records the servers' messages on all connections, but keeps them until deliver()."""
        self.holding = True

    def deliver(self) -> None:
        self.holding = False
        for connection in list(self.connections):
            with contextlib.suppress(OSError):
                connection.to_client(b"")

    def unwatch(self, path: str) -> List[int]:
        """Removes the watches on a path without the client's knowledge."""
        numbers = {r.args[1] for r in self.requests
                   if r.method == "watch" and r.done and r.args[0] == path}
        for number in numbers:
            self.connections[-1].upstream.sendall(pack([0, OWN_MSGID, "unwatch", [number]]))
        return sorted(numbers)

    def drop_watches(self, zxid: int, numbers: List[int]) -> None:
        """Sends `lagged`, as to a client that reads too slowly, and then the held messages."""
        connection = self.connections[-1]
        with connection.lock:
            connection.client.sendall(
                pack([2, "lagged", [zxid, numbers]]) + (connection.held or b""))
            connection.held = None

    def take_rejection(self, request: Request) -> Optional[Dict[str, Any]]:
        for i, (method, name) in enumerate(self.rejections):
            if method == request.method and not request.options.get("abandon"):
                del self.rejections[i]
                return rejection(name)
        return None

    def loses(self, request: Request) -> bool:
        if request.method != self.losing:
            return False
        self.losing = ""
        self.rejections += self.after_loss
        self.after_loss = []
        return True

    def rewrite(self, message: List[Any]) -> bytes:
        """The bytes that the client receives instead of a server's message."""
        result = message[3] if message[0] == 1 and isinstance(message[3], dict) else {}
        if "features" in result:
            result["cluster"] = self.cluster or result["cluster"]
            result["members"] = self.members(result["members"])
            result["features"] = [f for f in result["features"] if f not in self.hidden]
        if "timeout_ms" in result and self.client_session_ms:
            result["timeout_ms"] = self.client_session_ms
        if message[0] == 2 and message[1] in self.hidden:
            return b""
        if message[0] == 2 and message[1] == "members":
            message[2][0] = self.members(message[2][0])
        if not self.extended:
            return pack(message)
        result["later"] = UNKNOWN
        if isinstance(result.get("stat"), list):
            result["stat"].append(UNKNOWN)
        if message[0] == 2:
            message[2].append(UNKNOWN)
        if message[0] == 2 and message[1] == "events":
            message[2][1] = [e + [None] * (4 - len(e)) + [UNKNOWN] for e in message[2][1]]
        return pack([2, "weather", ["calm", UNKNOWN]]) + pack(message)

    def members(self, members: Any) -> Any:
        addresses = {server: listener.address for server, listener in self.listeners.items()}
        if isinstance(members, dict):  # protocol 1
            return {number: addresses.get(client, "") for number, client in members.items()}
        return [dict(m, client=addresses.get(m["client"], "")) for m in members]


class Connection:
    """One connection of the client, and the proxy's connection to the server."""

    def __init__(self, proxy: Proxy, server: str, client: socket.socket,
                 upstream: socket.socket) -> None:
        self.proxy, self.server, self.sockets = proxy, server, (client, upstream)
        self.client: Any = TlsStream(client, proxy.tls[0], True) if proxy.tls else client
        self.upstream: Any = upstream
        if proxy.tls and proxy.tls[1]:
            self.upstream = TlsStream(upstream, proxy.tls[1], False)
        self.pending: Dict[int, List[Request]] = {}  # the C client shares a msgid among cancels
        self.lost: Optional[Request] = None
        self.held: Optional[bytearray] = None
        self.undelivered = b""
        self.lock, self.closed = threading.RLock(), False
        with proxy.lock:
            self.number = len(proxy.connections)
            proxy.connections.append(self)

    def run(self) -> None:
        if not self.proxy.down:  # an outage may have begun during the handshakes
            start(self.pump, self.upstream, "responses", self.from_server)
            self.pump(self.client, "requests", self.from_client)

    def close(self) -> None:
        self.closed = True
        for s in self.sockets:
            close(s)

    def pump(self, source: Any, direction: str, take: Callable[[List[Any]], None]) -> None:
        data = bytearray()
        with contextlib.suppress(OSError):
            while True:
                rate = self.proxy.rates.get(direction) if direction == "requests" else None
                received = source.recv(SLICE_BYTES if rate else 1 << 16)
                if rate:
                    time.sleep(len(received) / rate)
                while self.proxy.unresponsive == self.server or direction in self.proxy.delayed:
                    time.sleep(0.01)
                if not received:
                    break
                if direction == "requests" and self.server in self.proxy.latency:
                    time.sleep(self.proxy.latency[self.server])
                data += received
                at = 0
                try:
                    while True:
                        message, at = unpack(data, at)
                        take(message)
                except Incomplete:
                    del data[:at]
        self.close()

    def from_client(self, message: List[Any]) -> None:
        request = Request(self.number, message[2], message[3])
        error = self.proxy.take_rejection(request)
        self.proxy.requests.append(request)
        if error:
            with self.lock:
                if request.method == "hello":  # as a server does at a user's connection limit
                    self.client.sendall(pack([2, "closing", [CAUSE]]))
                self.client.sendall(pack([1, message[1], error, None]))
            if request.method == "hello":
                raise OSError("the connection is rejected")
            return
        self.pending.setdefault(message[1], []).append(request)
        if self.proxy.loses(request):
            self.lost = request
        if request.method == "session.open" and self.proxy.client_session_ms:
            message = message[:3] + [[dict(request.options, timeout_ms=60000)]]
        if request.method == "call" \
                and copies.original(str(message[3][0])) in self.proxy.without_lock_delay:
            function, args, *rest = message[3]
            message = message[:3] + [[function, {"delay": 0, **args}, *rest]]
        if request.method == "hello" and self.proxy.cluster:
            request.options.pop("cluster", None)
        for each in message[3] if self.proxy.unknown else ():
            if isinstance(each, dict) and self.proxy.unknown in each:
                each[self.proxy.unknown + "_"] = each.pop(self.proxy.unknown)
        self.upstream.sendall(pack(message))

    def from_server(self, message: List[Any]) -> None:
        if message[:2] == [1, OWN_MSGID]:
            return
        if message[0] == 1:
            request = self.pending[message[1]].pop(0)
            if request is self.lost:
                raise OSError("the response is lost together with the connection")
            request.error, request.result, request.done = message[2], message[3], True
            if request.method == "hello" and request.result:
                request.result["zone_count"] = self.proxy.zone_count
                request.result["ready"] &= self.server != self.proxy.not_ready
        with self.lock:
            if self.held is None:
                self.to_client(self.proxy.rewrite(message))
            else:
                self.held += self.proxy.rewrite(message)
            if message[0] == 2:
                self.proxy.notifications.append((message[1], message[2]))

    def to_client(self, data: bytes) -> None:
        with self.lock:
            self.undelivered += data
            if self.proxy.holding:
                return
            data, self.undelivered = self.undelivered, b""
            while data and (rate := self.proxy.rates.get("responses")):
                self.client.sendall(data[:SLICE_BYTES])
                time.sleep(len(data[:SLICE_BYTES]) / rate)
                data = data[SLICE_BYTES:]
            if data:
                self.client.sendall(data)
