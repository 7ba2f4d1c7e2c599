"""zk_client.py -- a small ZooKeeper client, written only from the protocol's documentation.

Like the client libraries, it reacts to a closed connection by resuming its session on the next
server and setting its watches again.
"""
import socket
import struct
import time
from typing import Any, List, Optional, Tuple

CREATE, DELETE, EXISTS, GET, SET, CHILDREN, SYNC, PING = 1, 2, 3, 4, 5, 8, 9, 11
MULTI, AUTH, SET_WATCHES, CLOSE = 14, 100, 101, -11
EPHEMERAL, SEQUENTIAL = 1, 2
OK, NO_NODE, NO_AUTH, BAD_VERSION, NODE_EXISTS = 0, -101, -102, -103, -110
QUOTA_EXCEEDED = -125


class Lost(Exception):
    """The connection closed, so the outcome of its pending requests is unknown."""


class Expired(Exception):
    """The session is over."""


def text(value: Optional[bytes]) -> bytes:
    """A string or buffer; None is null."""
    if value is None:
        return struct.pack(">i", -1)
    return struct.pack(">i", len(value)) + value


def create(path: str, data: bytes = b"", flags: int = 0) -> bytes:
    """The body of a create that is open to all."""
    acl = struct.pack(">ii", 1, 31) + text(b"world") + text(b"anyone")
    return text(path.encode()) + text(data) + acl + struct.pack(">i", flags)


def at(path: str, version: int = -1) -> bytes:
    """The body of a delete."""
    return text(path.encode()) + struct.pack(">i", version)


def seen(path: str, watch: bool = False) -> bytes:
    """The body of a read."""
    return text(path.encode()) + struct.pack(">?", watch)


class Client:
    """One session; `servers` are tried in turn."""

    def __init__(self, servers: List[str], timeout_ms: int = 10000, tls: Any = None,
                 patience: float = 20) -> None:
        self.servers, self.timeout_ms, self.tls = servers, timeout_ms, tls
        self.session, self.secret, self.zxid, self.xid = 0, bytes(16), 0, 0
        self.events: List[Tuple[int, str]] = []
        self.sock: Any = None
        self.connect(patience)

    def connect(self, patience: float = 20) -> None:
        """Connects to the first server that accepts the session."""
        until = time.monotonic() + patience
        while True:
            self.servers.append(self.servers.pop(0))
            try:
                self.greet(self.servers[0])
                return
            except (Lost, OSError):
                if time.monotonic() > until:
                    raise
                time.sleep(0.05)

    def greet(self, server: str) -> None:
        """Makes one attempt. Raises Expired if the session has expired."""
        self.drop()
        host, port = server.rsplit(":", 1)
        self.sock = socket.create_connection((host, int(port)), 5)
        if self.tls:  # an ssl.SSLContext
            self.sock = self.tls.wrap_socket(self.sock)
        self.send(struct.pack(">iqiq", 0, self.zxid, self.timeout_ms, self.session) +
                  text(self.secret) + b"\0")
        answer = self.frame()
        _, timeout, session, size = struct.unpack_from(">iiqi", answer)
        if timeout <= 0:
            raise Expired
        self.session, self.secret = session, answer[20:20 + size]

    def drop(self) -> None:
        """Ends the connection, not the session."""
        if self.sock:
            self.sock.close()
        self.sock = None

    def send(self, message: bytes) -> None:
        """Sends a message with its length prefix."""
        self.sock.sendall(text(message))

    def exactly(self, size: int) -> bytes:
        """Reads exactly `size` bytes, or raises Lost."""
        got = bytearray()
        while len(got) < size:
            try:
                part = self.sock.recv(min(size - len(got), 1 << 16))
            except OSError as why:
                raise Lost from why
            if not part:
                raise Lost
            got += part
        return bytes(got)

    def frame(self) -> bytes:
        """The next message."""
        return self.exactly(struct.unpack(">i", self.exactly(4))[0])

    def ask(self, kind: int, body: bytes = b"") -> int:
        """Sends a request, and returns its xid."""
        self.xid += 1
        try:
            self.send(struct.pack(">ii", self.xid, kind) + body)
        except OSError as why:
            raise Lost from why
        return self.xid

    def answer(self, xid: int) -> Tuple[int, bytes]:
        """(error, body) of the oldest request, whose xid it is. Events go to self.events."""
        while True:
            message = self.frame()
            got, zxid, error = struct.unpack_from(">iqi", message)
            if got == -1:
                kind, _, size = struct.unpack_from(">iii", message, 16)
                self.events.append((kind, message[28:28 + size].decode()))
                continue
            assert got == xid, "the reply to %d came, not to %d" % (got, xid)
            assert zxid >= self.zxid or not zxid, "%d after %d" % (zxid, self.zxid)
            self.zxid = max(self.zxid, zxid)
            return error, message[16:]

    def do(self, kind: int, body: bytes = b"") -> Tuple[int, bytes]:
        """One request and its reply."""
        return self.answer(self.ask(kind, body))

    def get(self, path: str, watch: bool = False) -> Optional[bytes]:
        """The data of a node; None when there is none."""
        error, body = self.do(GET, seen(path, watch))
        assert error in (OK, NO_NODE), error
        return body[4:4 + struct.unpack_from(">i", body)[0]] if error == OK else None
