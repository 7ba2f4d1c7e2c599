"""Each example serves the requests for one account one at a time."""
import contextlib
import http.client
import os
import signal
import socket
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tidelock.testing import Server

ROOT = Path(__file__).resolve().parents[4]
COMMANDS = {
    "fastapi": [sys.executable, "-m", "uvicorn", "fastapi_accounts:app", "--port", "PORT"],
    "django": [sys.executable, "-m", "gunicorn", "django_accounts:application", "--threads", "16",
               "--bind", "127.0.0.1:PORT", "--no-control-socket"],
    "express": ["node", str(ROOT / "clients/javascript/express-accounts.js")],
}


class Service:
    def __init__(self, process, port, client):
        self.process, self.port, self.client = process, port, client

    def send(self, name, action):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        connection.request("POST" if action == "deposit" else "GET", f"/accounts/{name}/{action}")
        return connection

    def fetch(self, name, action):
        with contextlib.closing(self.send(name, action)) as connection:
            response = connection.getresponse()
            return response.status, response.read()

    def start(self, name, action):
        """Returns the connection of a request that has got its lock."""
        with self.client.watch(f"/locks/{name}/holder") as watch:
            while watch.next(60).kind != "ready":
                pass
            connection = self.send(name, action)
            while watch.next(60).kind != "created":
                pass
        return connection


@pytest.fixture(scope="module", params=COMMANDS)
def service(request):
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
    with Server() as server:
        env = {name: value for name, value in os.environ.items() if "TIDELOCK" not in name}
        process = subprocess.Popen(
            [f"{word[:-4]}{port}" if word.endswith("PORT") else word
             for word in COMMANDS[request.param]],
            env={**env, "TIDELOCK_SERVERS": server.address, "PORT": str(port)},
            stdin=subprocess.DEVNULL, start_new_session=True)
        try:
            while True:
                assert process.poll() is None, "the example has exited"
                with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
                    break
                time.sleep(0.1)
            yield Service(process, port, server.client())
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()


def test_concurrent_requests_take_turns_and_a_taken_lock_gives_503(service):
    with service.client.lock("/locks/taken"), ThreadPoolExecutor(9) as pool:
        late = pool.submit(service.fetch, "taken", "deposit")
        responses = pool.map(lambda _: service.fetch("ann", "deposit"), range(8))
        assert sorted(responses) == [(200, b"%d" % balance) for balance in range(1, 9)]
        assert late.result()[0] == 503


def test_a_disconnect_keeps_the_lock_until_the_handler_has_finished(service):
    for deposits in (2, 4, 6):
        service.start("bob", "deposit").close()
        assert service.fetch("bob", "deposit") == (200, b"%d" % deposits)


def test_the_lock_covers_a_streamed_body(service):
    with contextlib.closing(service.start("cay", "statement")) as connection:
        assert service.fetch("cay", "deposit") == (200, b"1")
        assert connection.getresponse().read() == b"0\n" * 5


def test_a_disconnect_during_a_stream_or_a_wait_leaves_the_lock_free(service):
    with contextlib.closing(service.start("dan", "statement")) as streaming:
        response = streaming.getresponse()
        assert response.readline() == b"0\n"
        service.send("dan", "statement").close()
        response.close()
    assert service.fetch("dan", "deposit") == (200, b"1")


def test_a_paused_handler_does_not_overwrite_its_successor(service):
    client = service.client
    with contextlib.closing(service.start("eve", "deposit")) as connection:
        os.killpg(service.process.pid, signal.SIGSTOP)
        try:
            if holder := client.query("lock.holder", {"path": "/locks/eve"}):
                client.call("lock.release", {"path": "/locks/eve", "token": holder["token"]})
            client.counter("/balances/eve").set(100)
        finally:
            os.killpg(service.process.pid, signal.SIGCONT)
        connection.getresponse().read()
    assert service.fetch("eve", "deposit") == (200, b"101")
