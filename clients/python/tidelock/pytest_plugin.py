"""Fixtures for pytest. Installing the package with pip registers them."""
from __future__ import annotations

from typing import Iterator

import pytest

from .client import Client
from .testing import Server


@pytest.fixture
def tidelock_server(monkeypatch: pytest.MonkeyPatch) -> Iterator[Server]:
    """An empty server for one test, or the running server that ``$TIDELOCK_TEST_SERVER`` names.

    During the test, ``tidelock.Client()`` connects to it.
    """
    monkeypatch.delenv("TIDELOCK_ACCESS", raising=False)
    monkeypatch.delenv("TIDELOCK_TLS", raising=False)
    with Server() as server:
        monkeypatch.setenv("TIDELOCK_SERVERS", server.address)
        if server.access:
            monkeypatch.setenv("TIDELOCK_ACCESS", server.access)
        yield server


@pytest.fixture
def tidelock_client(tidelock_server: Server) -> Client:
    """A client that is connected to `tidelock_server`."""
    return tidelock_server.client()
