"""slow_relay.py -- a loopback relay with limited bandwidth and a delay, in front of one server.

Each direction of each connection is an ordered byte stream with an unlimited buffer: whatever
a sender writes delays everything that it writes later.
"""
import queue
import socket
import threading
import time
from dataclasses import dataclass
from typing import Any, Callable, Tuple

READ_BYTES = 8192  # at a time on a limited link, which delivers them together
UNLIMITED_READ_BYTES = 1 << 18


@dataclass
class Shape:
    """The properties of all links. They may change while the relays run."""

    bytes_per_second: float = float("inf")
    one_way_seconds: float = 0.0


def start(function: Callable[..., None], *args: Any) -> None:
    threading.Thread(target=function, args=args, daemon=True).start()


class SlowRelay:
    """Forwards connections from `address` to `target`."""

    def __init__(self, target_port: int, shape: Shape) -> None:
        self.target = "127.0.0.1:%d" % target_port
        self.carried = 0  # bytes towards the target
        self._target_port, self._shape, self._lock = target_port, shape, threading.Lock()
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self._listener.getsockname()[1]
        start(self._listen)

    def _listen(self) -> None:
        while True:
            start(self._connect, self._listener.accept()[0])

    def _connect(self, near: socket.socket) -> None:
        time.sleep(2 * self._shape.one_way_seconds)  # the TCP handshake
        try:
            far = socket.create_connection(("127.0.0.1", self._target_port))
        except OSError:
            near.close()
            return
        for source, sink in ((near, far), (far, near)):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            line: "queue.SimpleQueue[Tuple[float, bytes]]" = queue.SimpleQueue()
            start(self._read, source, line, source is near)
            start(self._write, sink, line)

    def _read(self, source: socket.socket, line: "queue.SimpleQueue[Tuple[float, bytes]]",
              is_counted: bool) -> None:
        free = 0.0
        while True:
            is_limited = self._shape.bytes_per_second != float("inf")
            try:
                data = source.recv(READ_BYTES if is_limited else UNLIMITED_READ_BYTES)
            except OSError:
                data = b""
            with self._lock:
                self.carried += len(data) if is_counted else 0
            free = max(free, time.monotonic()) + len(data) / self._shape.bytes_per_second
            line.put((free + self._shape.one_way_seconds, data))
            if not data:
                return

    @staticmethod
    def _write(sink: socket.socket, line: "queue.SimpleQueue[Tuple[float, bytes]]") -> None:
        try:
            while True:
                due, data = line.get()
                time.sleep(max(0.0, due - time.monotonic()))
                if not data:
                    sink.shutdown(socket.SHUT_RDWR)
                    return
                sink.sendall(data)
        except OSError:
            return  # the reader of this socket notices the failure too
