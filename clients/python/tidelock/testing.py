"""A real server for the tests of an application. `tidelock.pytest_plugin` provides fixtures."""
from __future__ import annotations

import contextvars
import importlib.metadata
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any, Iterator, List, Optional, Union

from .async_client import AsyncClient
from .client import Client
from .errors import Error, Unavailable, make_error

START_S = 30
ATTACH_S = 10
START_ATTEMPTS = 5  # another process can take the port before the server binds it


def _server_candidates() -> Iterator[str]:
    try:
        package = importlib.metadata.distribution("tidelock-server")
        yield from (str(file.locate()) for file in package.files or () if file.name == "tidelockd")
        yield str(package.locate_file("bin/tidelockd"))  # after `pip install --target`
    except importlib.metadata.PackageNotFoundError:
        pass
    yield "tidelockd"
    for directory in (Path.cwd(), *Path.cwd().parents):
        yield str(directory / ".venv/bin/tidelockd")
        yield str(directory / "node_modules/.bin/tidelockd")
    yield "/usr/local/bin/tidelockd"


def _find_server(named: Optional[str]) -> str:
    for candidate in [named] if named else _server_candidates():
        found = shutil.which(candidate)
        if found:
            return os.path.abspath(found)
    raise make_error("config", f"{named or 'tidelockd'} was not found: install the release's "
                               "tidelock_server wheel, set TIDELOCKD to the program's path, or set "
                               "TIDELOCK_TEST_SERVER to the address of a running server")


class Server:
    """Runs one ``tidelockd --dev`` on a free loopback port, with a temporary data directory.

    Args:
        *flags: Additional flags for the server.
        binary: The server's path. Default: ``$TIDELOCKD``, the installed ``tidelock_server``
            wheel, or ``tidelockd`` on ``PATH``.
        attach: The address of a running server to use instead. Its data is kept, and it cannot be
            paused or stopped. Default without `flags` and `binary`: ``$TIDELOCK_TEST_SERVER``.
        access: An administrator's access file, if the attached server is secured. Default:
            ``$TIDELOCK_TEST_ACCESS``.

    Attributes:
        address: The address for clients.
        access: The access file for clients, or "".
        admin_address: A Unix socket that grants all permissions, or an attached server's address.
    """

    def __init__(self, *flags: str, binary: Optional[str] = None, attach: Optional[str] = None,
                 access: Optional[str] = None) -> None:
        if attach and (flags or binary):
            raise make_error("config", "an attached server takes neither flags nor a binary")
        if attach is None and not flags and not binary:
            attach = os.environ.get("TIDELOCK_TEST_SERVER")
        self._command = [] if attach else [_find_server(binary or os.environ.get("TIDELOCKD")),
                                           "--dev", "--admin", "off", *flags]
        self.access = (access or os.environ.get("TIDELOCK_TEST_ACCESS") or "") if attach else ""
        self._directory = tempfile.mkdtemp(prefix="tidelock-")
        self._process: Optional[subprocess.Popen[bytes]] = None
        self._clients: List[Client] = []
        self._pid = os.getpid()
        self.admin_address = attach or f"unix:{self._directory}/data/admin.sock"
        try:
            if attach:
                self._attach(attach)
            else:
                self._start_on_free_port()
        except BaseException:
            self.close()
            raise

    def client(self, **options: Any) -> Client:
        """Returns a connected client, which is closed with the server."""
        options.setdefault("access", self.access)
        self._clients.append(Client(self.address, **options))
        return self._clients[-1]

    def async_client(self, **options: Any) -> AsyncClient:
        """Returns a client to use with ``async with``."""
        options.setdefault("access", self.access)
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
        self._require_own_process()
        if self._process:
            self._process.send_signal(signal.SIGSTOP)
            # WNOWAIT leaves the state to be reported again, so a second call returns too.
            os.waitid(os.P_PID, self._process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def resume(self) -> None:
        """Continues after `pause`."""
        if self._process:
            self._process.send_signal(signal.SIGCONT)

    def stop(self) -> None:
        """Kills the server and keeps its data."""
        self._require_own_process()
        self._kill()

    def start(self) -> None:
        """Starts the server again after `stop`, at the same address."""
        self._require_own_process()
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
        self._kill()
        with open(log, errors="replace") as text:
            raise make_error("unreachable", "tidelockd did not start:\n" + text.read()[-2000:])

    def close(self) -> None:
        """Closes the clients, kills the server and deletes its data, unless it is attached."""
        if self._pid != os.getpid():
            return
        self.resume()
        while self._clients:
            self._clients.pop().close()
        self._kill()
        shutil.rmtree(self._directory, ignore_errors=True)

    def __enter__(self) -> Server:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _kill(self) -> None:
        if self._process:
            self._process.kill()
            self._process.wait()
            self._process = None

    def _require_own_process(self) -> None:
        if not self._command:
            raise make_error("config", "an attached server cannot be paused, stopped or started: "
                                       "run this test without TIDELOCK_TEST_SERVER")

    def _admin(self, timeout: float) -> Client:
        access = self.access
        if self.admin_address.startswith("unix:") and not access:
            # An empty access file keeps the environment's credentials away from this server.
            access = os.path.join(self._directory, "empty.access")
            open(access, "wb").close()
        return Client(self.admin_address, access=access, session=None, timeout=timeout)

    def _attach(self, address: str) -> None:
        self.address = address
        with self._admin(ATTACH_S) as admin:
            admin.exists("/")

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
