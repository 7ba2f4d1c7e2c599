"""TLS and access files. These rules connect to their own servers without the proxy."""
import contextlib
import re
import socket
import ssl
from typing import Any, List

from context import Context, rule
from proxy import Listener, close, dial, start
from servers import Files, SecuredServers, Servers
from tidelock import same, wait_for


def direct(s: Context, access: str, **options: Any) -> None:
    """Connects to the servers in the access file, and checks that writes are permitted."""
    s.connect(**{"servers": None, "access": access, **options})
    s.driver.do("create", "/node-", b"", {"sequential": True})


def key_of(access: bytes) -> str:
    return re.findall(r"^key = (\S+)", access.decode(), re.M)[0]


def external_ca(s: Context, names: str, *flags: str) -> "tuple[Files, Servers]":
    """A server whose certificate comes from an issuing CA. No side has the root certificate."""
    files = Files()
    files.issue("root")
    files.issue("ca", "root")
    files.issue("server", "ca", names)
    tls = ",".join(files.path(name) for name in ("server.key", "server.pem", "ca.pem"))
    peers = re.findall(r"DNS:([^,]+)", names)[0]
    return files, s.enter_context(Servers(1, "--tls", tls, "--tls-peers", peers, *flags))


@rule
def only_a_server_of_the_cluster_gets_the_key(s: Context) -> None:
    """Verify that the server's certificate is signed by the CA of the access file and has the URI
    tidelock:server:CLUSTER. Send the key in `hello`, and only after this check."""
    def impostor(plain: socket.socket) -> None:
        plain.settimeout(5)
        with contextlib.suppress(OSError), context.wrap_socket(plain, server_side=True) as tls:
            received.append(tls.recv(1000))
        received.append(b"")

    def refuses(word: str, **options: Any) -> bool:
        """C and Lua keep trying until their timeout, which may be too short for one handshake."""
        connect = s.driver.begin("connect", s.connect_options(timeout_ms=500, **options))
        error = s.driver.error(connect, what="a connection to the wrong server")
        return error.name in ("unreachable", "tls_required") and word.lower() in error.text.lower()

    cluster = s.enter_context(SecuredServers(1))
    files = cluster.certificates
    files.cluster_certificate("other")
    wait_for(lambda: refuses("TLS", servers=cluster.servers, access=None), "the error names TLS")
    wait_for(lambda: refuses("certificate", servers=cluster.servers,
                             access=files.path("other/ca.pem")), "the error names the certificate")

    files.issue("user", "prod/ca", "URI:spiffe://prod/web,DNS:web.example")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(files.path("user.pem"), files.path("user.key"))
    received: List[bytes] = []
    listener = Listener(impostor)
    s.callback(listener.close)
    wait_for(lambda: refuses("", servers=listener.address, access=cluster.access) and received,
             "the client has tried the server with a user's certificate")
    same(b"".join(received), b"", "the data sent to a server with a user's certificate")

    access = cluster.read("app.access")
    wrong = key_of(access)[:-4] + "AAAA"
    file = cluster.write("wrong.access", access.replace(key_of(access).encode(), wrong.encode()))
    text = s.connect_fails("bad_key", servers=None, access=file)
    assert wrong.split(".")[2] not in text, "the error contains the key"
    direct(s, cluster.access)
    s.disconnect()


@rule
def a_server_that_is_silent_in_the_tls_handshake_is_left(s: Context) -> None:
    """A frozen server accepts connections. Limit the TLS handshake like the `hello` after it."""
    def pump(source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)
        close(target)

    def stall_first(client: socket.socket) -> None:
        accepted.append(client)
        if client is not accepted[0]:
            server = dial(cluster.addresses[0])
            start(pump, server, client)
            pump(client, server)

    cluster = s.enter_context(SecuredServers(1))
    accepted: List[socket.socket] = []
    listeners = [Listener(stall_first), Listener(stall_first)]
    s.callback(lambda: [close(client) for client in accepted])
    for listener in listeners:
        s.callback(listener.close)
    direct(s, cluster.access, servers=",".join(each.address for each in listeners), timeout_ms=9500)
    assert len(accepted) > 1, "the client did not use the listeners"
    s.disconnect()


@rule
def keys_and_cas_are_rotated_without_losing_the_session(s: Context) -> None:
    """Read the whole access file again for each connection."""
    cluster = s.enter_context(SecuredServers(1))
    direct(s, cluster.access)
    s.driver.do("lock", "/lock", None)
    old_key = key_of(cluster.read("app.access"))
    cluster.cli("user", "add", "app", "--to", "new.access")
    files = cluster.certificates
    files.cluster_certificate("new")
    cluster.write("app.access", cluster.read("new.access") + files.read("new/ca.pem"))
    cluster.cli("user", "remove", "app", "--key", old_key.split(".")[1])
    s.driver.do("create", "/new-key", b"", {})
    files.write("prod/server.pem", files.read("new/server.pem"))
    cluster.restart(0)
    s.driver.do("set", "/new-key", b"new CA", None, "/lock")
    same(s.driver.do("held", "/lock"), True, "`held` after the rotation")
    s.disconnect()


@rule
def a_user_certificate_authenticates_the_client(s: Context) -> None:
    """If the access file has a private key, present the certificate that matches it. The blocks may
    be in any order, and the key may be in PKCS#8 or the traditional EC or RSA format."""
    files, cluster = external_ca(s, "DNS:localhost,IP:127.0.0.1", "--access", "closed")
    cluster.cli("user", "add", "web", "--admin", "--cert", "spiffe://prod/web")
    for name in ("ec", "rsa"):
        files.issue(name, "ca", "URI:spiffe://prod/web", rsa=name == "rsa")
        files.openssl("pkey -traditional -in %s.key -out %s.traditional" % (name, name))
    for blocks in ("ec.pem ec.key ca.pem", "ca.pem ec.traditional ec.pem",
                   "rsa.traditional ca.pem rsa.pem"):
        text = b"servers = %s\n" % cluster.servers.encode() + files.read(*blocks.split())
        direct(s, files.write("web.access", text))
    s.disconnect()


@rule
def a_certificate_of_an_external_ca_must_name_the_host(s: Context) -> None:
    """Verify a certificate without a tidelock:server URI against the host name or IP address that
    you connected to, ignoring case. Trust every CA in the file, even without its root."""
    files, cluster = external_ca(s, "DNS:other.example,IP:127.0.0.1", "--access", "open")
    by_name = cluster.servers.replace("127.0.0.1", "localhost")
    direct(s, files.path("ca.pem"), servers=cluster.servers)
    s.connect_fails("unreachable", servers=by_name, access=files.path("ca.pem"), timeout_ms=1500)

    files, cluster = external_ca(s, "DNS:LocalHost", "--access", "open")
    by_name = cluster.servers.replace("127.0.0.1", "localHOST")
    direct(s, files.path("ca.pem"), servers=by_name)
    s.connect_fails("unreachable", servers=cluster.servers, access=files.path("ca.pem"),
                    timeout_ms=1500)
