"""Blocking socket operations, for threads other than the engine's, and the errors of sockets."""
from __future__ import annotations

import contextlib
import socket
import sys
import threading
from typing import Any, Callable, List

from ._access import Access, Target
from ._core.codec import encode, new_unpacker
from ._core.nearest import PINGS, Sample
from ._core.timers import clock
from ._fork import Inheritable
from .errors import Error, make_error

PROBE_TIMEOUT_S = 3  # for each step


def open_socket(target: Target, timeout: float) -> socket.socket:
    if target.unix_path:
        opened = socket.socket(socket.AF_UNIX)
    else:
        opened = socket.create_connection((target.host, target.port), timeout)
    try:
        if target.unix_path:
            opened.settimeout(timeout)
            opened.connect(target.unix_path)
        else:
            opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if target.context:
            from ._tls import verify_server
            opened = secured = target.context.wrap_socket(opened,
                                                          server_hostname=target.server_name)
            verify_server(secured.getpeercert(), target.server_name, target.cluster)
        opened.setblocking(False)
        return opened
    except BaseException:
        opened.close()
        raise


def _is_tls_error(cause: BaseException, *codes: str) -> bool:
    """A client without TLS does not load the ssl module."""
    ssl: Any = sys.modules.get("ssl")
    return isinstance(cause, getattr(ssl, "SSLError", ())) \
        and any(getattr(cause, "errno") == getattr(ssl, code) for code in codes)


def would_block(cause: OSError) -> bool:
    return isinstance(cause, BlockingIOError) \
        or _is_tls_error(cause, "SSL_ERROR_WANT_READ", "SSL_ERROR_WANT_WRITE")


def as_rejection(cause: BaseException) -> BaseException:
    """Turns a TLS failure that a retry would not fix into an `Error`."""
    if _is_tls_error(cause, "SSL_ERROR_SSL") and "EOF" not in str(cause):
        return make_error("unreachable", f"the TLS handshake failed: {cause}")
    return cause


def survey(access: Access, samples: List[Sample], done: Callable[[], object]) -> None:
    """Measures the servers concurrently. `done` runs on the thread of the first sample."""
    finished = threading.Event()

    def measure(sample: Sample) -> None:
        with contextlib.suppress(OSError, ValueError, TypeError, LookupError, Error):
            _Probe().run(access.target(sample.address), sample, finished)
        if sample is samples[0]:  # the servers that need longer are not nearer
            finished.set()
            done()

    for sample in reversed(samples):
        with contextlib.suppress(RuntimeError):  # the process cannot start another thread
            threading.Thread(target=measure, args=(sample,), name="tidelock-probe",
                             daemon=True).start()


class _Probe(Inheritable):
    """It sends no key, so that it does not count as a connection of the user."""

    def run(self, target: Target, sample: Sample, finished: threading.Event) -> None:
        self.unpacker = new_unpacker()
        with open_socket(target, PROBE_TIMEOUT_S) as opened:
            self.socket = opened
            opened.settimeout(PROBE_TIMEOUT_S)
            sample.hello = dict(self._call(opened, "hello", 2))
            for _ in range(PINGS):
                if finished.is_set() or self.forked:
                    return
                sent = clock()
                self._call(opened, "ping")
                sample.round_trip = min(sample.round_trip, clock() - sent)

    def _call(self, opened: socket.socket, method: str, *args: Any) -> Any:
        opened.sendall(b"\x94\x00\x01" + encode(method, list(args)))
        while True:
            for message in self.unpacker:
                if message[0] != 1 or message[2]:
                    raise ValueError("the server rejected the request")
                return message[3]
            data = opened.recv(4096)
            if not data:
                raise ValueError("the server closed the connection")
            self.unpacker.feed(data)
