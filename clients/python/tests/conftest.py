"""The tests share one server, and each has its own subtree. Tests of outages start their own."""
import itertools
import subprocess
import time

import pytest

from tidelock.testing import Server

numbers = itertools.count()


@pytest.fixture(scope="session")
def server():
    with Server() as running:
        yield running


@pytest.fixture
def client(server):
    with server.client() as connected:
        yield connected


@pytest.fixture
def other(server):
    with server.client() as connected:
        yield connected


@pytest.fixture
def path():
    return f"/test-{next(numbers)}"


@pytest.fixture
def eventually():
    def wait(condition):
        limit = time.monotonic() + 20
        while not condition():
            assert time.monotonic() < limit, "the condition did not become true"
            time.sleep(0.002)
    return wait


@pytest.fixture(scope="session")
def pki(tmp_path_factory):
    """PEM texts by file name. The server's certificate comes from an issuing CA below a root."""
    directory = tmp_path_factory.mktemp("pki")

    def issue(name, issuer, *extensions, key="", days="2"):
        signer = ["-CA", issuer + ".crt", "-CAkey", issuer + ".key"] if issuer else []
        own = ["-key", key] if key else ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                                         "-nodes", "-keyout", name + ".key"]
        subprocess.run(["openssl", "req", "-x509", *own, *signer, "-days", days,
                        "-subj", "/CN=" + name, "-out", name + ".crt",
                        *(word for text in extensions for word in ("-addext", text))],
                       cwd=directory, check=True, capture_output=True)

    leaf = "basicConstraints=CA:FALSE"
    issue("root", "")
    issue("ca", "root")
    issue("server", "ca", leaf, "subjectAltName=DNS:localhost,IP:127.0.0.1")
    issue("web", "ca", leaf, "subjectAltName=URI:spiffe://prod/web")
    issue("former", "ca", leaf, "subjectAltName=URI:spiffe://prod/old", key="web.key", days="1")
    return {"directory": directory, **{f.name: f.read_text() for f in directory.iterdir()}}


@pytest.fixture(scope="session")
def secured(pki):
    files = "{0}/server.key,{0}/server.crt,{0}/ca.crt".format(pki["directory"])
    with Server("--tls", files, "--tls-peers", "localhost", "--access", "closed") as server:
        subprocess.run(["tidelock", "user", "add", "web", "--admin", "--cert", "spiffe://prod/web",
                        "--servers", server.admin_address], check=True, capture_output=True,
                       cwd=pki["directory"])
        yield server
