"""secured_loads.py -- the secured rows of tests/bench/compare.sh really use TLS and permissions."""
import contextlib
import json
import os
import socket
import ssl
import subprocess
import sys
import threading

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
sys.path.insert(0, os.path.join(HERE, "../../bench/compare"))
os.environ.setdefault("TIDELOCK_PEERS", "")
from measure import LOAD  # noqa: E402
from secured_systems import SecuredTidelock  # noqa: E402
from tidelock import (TIDELOCK, Connection, Refused, adopt, begin, make_folder, rule,  # noqa: E402
                      run, same)

begin(200)
system = SecuredTidelock(make_folder())
system.start()
for pid in system.pids:
    adopt(pid)
CA, IDENTITY = (os.path.join(system.dir, name) for name in ("ca.pem", "server.pem"))


def execute(*command):
    return subprocess.run(command, capture_output=True, text=True, timeout=100)


def create(path, *flags):
    return execute(TIDELOCK, "create", path, "x", "--servers", ",".join(system.addresses), *flags)


@rule
def the_user_may_write_only_below_its_prefix():
    done = create("/bench", *system.client_flags())
    same(done.returncode, 0, done.stderr)
    done = create("/other", *system.client_flags())
    assert done.returncode != 0 and "not_permitted" in done.stderr, done


class TlsWithoutKey(Connection):
    def dial(self, address, timeout):
        tls = ssl.create_default_context(cafile=CA)
        tls.check_hostname = False
        return tls.wrap_socket(super().dial(address, timeout))


@rule
def a_client_without_a_key_is_denied():
    with TlsWithoutKey(system.address(system.await_leader()), 60) as client:
        try:
            outcome = client.call("get", "/bench")
        except Refused as error:
            outcome = error
    assert "not_permitted" in str(outcome), outcome


@rule
def a_client_without_tls_is_rejected():
    done = create("/bench/c")
    assert done.returncode != 0 and "TLS" in done.stderr, done


def echo_one_client(listener):
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=CA)
    tls.load_cert_chain(IDENTITY)
    tls.verify_mode = ssl.CERT_REQUIRED
    with contextlib.suppress(OSError), tls.wrap_socket(listener.accept()[0], True) as client:
        while data := client.recv(1 << 16):
            client.sendall(data)


def load_over_tls(ca):
    """The requests in flight fill many TLS records."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=echo_one_client, args=[listener], daemon=True).start()
        return execute(LOAD, "echo", "create", "--servers", "%s:%d" % listener.getsockname(),
                       "--depth", "4000", "--count", "20000", "--warmup", "0",
                       "--ca", ca, "--identity", IDENTITY)


@rule
def the_load_generator_receives_every_response_over_tls():
    done = load_over_tls(CA)
    same(done.returncode, 0, done.stderr)
    same(json.loads(done.stdout)["errors"], 0)


@rule
def the_load_generator_rejects_a_server_of_another_ca():
    folder = make_folder()
    subprocess.run([TIDELOCK, "cert", "new", "other"], cwd=folder, check=True, capture_output=True)
    done = load_over_tls(os.path.join(folder, "ca.pem"))
    assert done.returncode == 1 and "certificate verify failed" in done.stderr, done


run()
