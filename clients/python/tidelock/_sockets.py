"""Blocking socket operations, for threads other than the engine's."""
from __future__ import annotations

import contextlib
import socket
import threading
from typing import Any, Callable, List

from ._access import Access, Target
from ._core.codec import encode, new_unpacker
from ._core.nearest import PINGS, Sample
from ._core.timers import clock
from ._fork import Inheritable
from ._tls import verify_server
from .errors import Error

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
            opened = secured = target.context.wrap_socket(opened,
                                                          server_hostname=target.server_name)
            verify_server(secured.getpeercert(), target.server_name, target.cluster)
        opened.setblocking(False)
        return opened
    except BaseException:
        opened.close()
        raise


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
