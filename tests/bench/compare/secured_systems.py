"""secured_systems.py -- the systems with TLS for clients and between servers, and with permissions.

The load runs as the user `bench`, which is no administrator. Tidelock identifies it by a key. The
peers identify it by a client certificate, which costs them no work per request to verify."""
import base64
import json
import os
import socket
import ssl
import subprocess
import urllib.request
from typing import Any, List

from systems import SERVERS, Etcd, System, Tidelock, ZooKeeper, wire

USER, PREFIX = "bench", "/bench"


def run_in(folder: str, *command: str) -> None:
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=60)
    if done.returncode != 0:
        raise RuntimeError("%s: %s" % (" ".join(command), done.stderr.strip()))


class SecuredTidelock(Tidelock):
    def admin_socket(self, server: int) -> str:
        return "unix:" + os.path.join(self.folder(server), "data/admin.sock")

    def start(self) -> None:
        run_in(self.dir, wire.TIDELOCK, "cert", "new", "bench")
        super().start()
        sockets = [self.admin_socket(server) for server in range(SERVERS)]
        for words in (["add", USER], ["allow", USER, "read,create,write,delete,lock", PREFIX]):
            run_in(self.dir, wire.TIDELOCK, "user", *words, "--servers", sockets[0])
        wire.wait_reads(*sockets)

    def command(self, server: int) -> List[str]:
        """With a user's default request rate, the pipelined loads would measure that limit."""
        return [*super().command(server), "--tls", os.path.join(self.dir, "server.pem"),
                "--access", "closed", "--user-requests-per-second", "0"]

    def client_flags(self) -> List[str]:
        return ["--access", os.path.join(self.dir, USER + ".access")]

    def leads(self, server: int) -> bool:
        with wire.Connection(self.admin_socket(server), timeout=2) as connection:
            status = connection.call("status")
            return bool(status["role"] == "leader" and status["serving"])


class SecuredPeer(System):
    """A peer with its own CA, a certificate for its servers and a certificate for the user."""

    def pem(self, name: str) -> str:
        return os.path.join(self.dir, name + ".pem")

    def certify(self, name: str, *flags: str) -> None:
        """Writes a P-256 key and its certificate into one file."""
        run_in(self.dir, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
               "ec_paramgen_curve:P-256", "-noenc", "-subj", "/CN=" + name,
               "-keyout", self.pem(name), "-out", self.pem(name), *flags)

    def issue(self, name: str) -> None:
        self.certify(name, "-CA", self.pem("issuer"), "-addext", "basicConstraints=CA:FALSE",
                     "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost")

    def start(self) -> None:
        self.certify("issuer")
        run_in(self.dir, "openssl", "x509", "-in", self.pem("issuer"), "-out", self.pem("ca"))
        self.issue("server")
        self.issue(USER)
        self.tls = ssl.create_default_context(cafile=self.pem("ca"))
        self.tls.load_cert_chain(self.pem(USER))
        super().start()

    def client_flags(self) -> List[str]:
        return ["--ca", self.pem("ca"), "--identity", self.pem(USER)]


class SecuredZooKeeper(SecuredPeer, ZooKeeper):
    """bench-load gives each node an ACL that admits only the user's certificate."""

    def client_settings(self, server: int) -> List[str]:
        settings = ["secureClientPort=%d" % self.port(server), "secureClientPortAddress=127.0.0.1",
                    "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
                    "ssl.sslProvider=OPENSSL", "ssl.clientAuth=need", "sslQuorum=true"]
        for prefix in ("ssl", "ssl.quorum"):
            settings += ["%s.keyStore.location=%s" % (prefix, self.pem("server")),
                         "%s.trustStore.location=%s" % (prefix, self.pem("ca"))]
        return settings

    def connect(self, server: int) -> socket.socket:
        return self.tls.wrap_socket(super().connect(server), server_hostname="127.0.0.1")


class SecuredEtcd(SecuredPeer, Etcd):
    """HTTP has its own port. On a port that is shared with HTTP, gRPC with TLS is much slower."""
    ports_each = 3
    scheme = "https"

    def http_url(self, server: int) -> str:
        return "https://127.0.0.1:%d" % self.port(server, 2)

    def command(self, server: int) -> List[str]:
        flags = ["--listen-client-http-urls", self.http_url(server)]
        for prefix in ("--", "--peer-"):
            flags += [prefix + "cert-file", self.pem("server"),
                      prefix + "key-file", self.pem("server"),
                      prefix + "trusted-ca-file", self.pem("ca"), prefix + "client-cert-auth"]
        return [*super().command(server), *flags]

    def leads(self, server: int) -> bool:
        """The JSON gateway rejects client certificates once authentication is on."""
        with urllib.request.urlopen(self.http_url(server) + "/metrics", timeout=2,
                                    context=self.tls) as page:
            return b"\netcd_server_is_leader 1\n" in page.read()

    def post(self, server: int, path: str, **body: Any) -> None:
        urllib.request.urlopen("%s/v3/auth/%s" % (self.http_url(server), path),
                               json.dumps(body).encode(), timeout=20, context=self.tls).close()

    def start(self) -> None:
        super().start()
        leader = self.await_leader()
        for name in ("root", USER):
            self.post(leader, "user/add", name=name, options={"no_password": True})
            self.post(leader, "role/add", name=name)
            self.post(leader, "user/grant", user=name, role=name)
        first, end = (base64.b64encode(key.encode()).decode() for key in (PREFIX, PREFIX + "0"))
        self.post(leader, "role/grant", name=USER,
                  perm={"permType": "READWRITE", "key": first, "range_end": end})
        self.post(leader, "enable")


SECURED_SYSTEMS = {kind.name: kind for kind in (SecuredTidelock, SecuredZooKeeper, SecuredEtcd)}
