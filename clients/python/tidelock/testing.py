"""A real server for the tests of an application. `tidelock.pytest_plugin` provides fixtures."""
from __future__ import annotations

import contextvars
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from typing import Any, List, Optional, Union

from .async_client import AsyncClient
from .client import Client
from .errors import Error, Unavailable, make_error

START_S = 30
START_ATTEMPTS = 5  # another process can take the port before the server binds it


class Server:
    """Runs one ``tidelockd --dev`` on a free loopback port, with a temporary data directory.

    Args:
        *flags: Additional flags for the server.
        binary: The server's path. Default: ``$TIDELOCKD``, or ``tidelockd`` on ``PATH``.

    Attributes:
        address: The address for clients.
        admin_address: A Unix socket that grants all permissions.
    """

    def __init__(self, *flags: str, binary: Optional[str] = None) -> None:
        found = shutil.which(binary or os.environ.get("TIDELOCKD") or "tidelockd")
        if not found:
            raise make_error("config", "tidelockd was not found: add its directory to PATH, or "
                                       "set TIDELOCKD to its path")
        self._command = [found, "--dev", "--admin", "off", *flags]
        self._directory = tempfile.mkdtemp(prefix="tidelock-")
        self._process: Optional[subprocess.Popen[bytes]] = None
        self._clients: List[Client] = []
        self._pid = os.getpid()
        self.admin_address = f"unix:{self._directory}/data/admin.sock"
        try:
            self._start_on_free_port()
        except BaseException:
            self.close()
            raise

    def client(self, **options: Any) -> Client:
        """Returns a connected client, which is closed with the server."""
        self._clients.append(Client(self.address, **options))
        return self._clients[-1]

    def async_client(self, **options: Any) -> AsyncClient:
        """Returns a client to use with ``async with``."""
        return AsyncClient(self.address, **options)

    def expire_session(self, client: Union[Client, AsyncClient, int]) -> None:
        """Ends the session of a client, or the session with this ID, as an expiry would.

        For a `Client`, it returns after the client has noticed. An `AsyncClient` notices once its
        event loop runs again.
        """
        session = client if isinstance(client, int) else client.session_id
        if session is None:
            raise make_error("session_expired", "the client has no session to expire")
        # In an empty context, the loss of a term that the caller holds cannot cancel the request.
        contextvars.Context().run(self._end_session, session)
        limit = time.monotonic() + START_S
        while isinstance(client, Client) and client.session_id == session:
            if time.monotonic() > limit:
                raise make_error("timeout", "the client did not notice that its session had ended")
            time.sleep(0.002)

    def _end_session(self, session: int) -> None:
        with self._admin(START_S) as admin:
            admin.read("session.end", session, timeout=START_S)

    def pause(self) -> None:
        """Freezes the server, so that connections stay open but get no responses."""
        if self._process:
            self._process.send_signal(signal.SIGSTOP)
            os.waitpid(self._process.pid, os.WUNTRACED)

    def resume(self) -> None:
        """Continues after `pause`."""
        if self._process:
            self._process.send_signal(signal.SIGCONT)

    def stop(self) -> None:
        """Kills the server and keeps its data."""
        if self._process:
            self._process.kill()
            self._process.wait()
            self._process = None

    def start(self) -> None:
        """Starts the server again after `stop`, at the same address."""
        if self._process:
            return
        log = os.path.join(self._directory, "log")
        with open(log, "wb") as output:
            self._process = subprocess.Popen(
                [*self._command, "--data", f"{self._directory}/data", "--client", self.address],
                stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        limit = time.monotonic() + START_S
        while self._process.poll() is None and time.monotonic() < limit:
            if self._is_ready():
                return
            time.sleep(0.005)
        self.stop()
        with open(log, errors="replace") as text:
            raise make_error("unreachable", "tidelockd did not start:\n" + text.read()[-2000:])

    def close(self) -> None:
        """Closes the clients, kills the server and deletes its data."""
        if self._pid != os.getpid():
            return
        self.resume()
        while self._clients:
            self._clients.pop().close()
        self.stop()
        shutil.rmtree(self._directory, ignore_errors=True)

    def __enter__(self) -> Server:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _admin(self, timeout: float) -> Client:
        # An empty access file keeps the environment's credentials away from this server.
        access = os.path.join(self._directory, "empty.access")
        open(access, "wb").close()
        return Client(self.admin_address, access=access, session=None, timeout=timeout)

    def _is_ready(self) -> bool:
        if not os.path.exists(self.admin_address[len("unix:"):]):
            return False
        try:
            with self._admin(1) as admin:
                return admin.exists("/")
        except Error:
            return False

    def _start_on_free_port(self) -> None:
        for attempts_left in reversed(range(START_ATTEMPTS)):
            with socket.socket() as probe:
                probe.bind(("127.0.0.1", 0))
                self.address = f"127.0.0.1:{probe.getsockname()[1]}"
            try:
                self.start()
                return
            except Unavailable as error:
                if not attempts_left or "in use" not in error.message:
                    raise
