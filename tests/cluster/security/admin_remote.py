"""admin_remote.py -- who reaches the admin page from another machine, and on a Unix socket.

Method: in a network namespace of its own, the test connects from an address that is not loopback.
"""
import http.client
import json
import os
import re
import socket
import ssl
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import machines  # noqa: E402
from tidelock import (TIDELOCK, Connection, Server, begin, make_folder, rule, run,  # noqa: E402
                      same, wait_reads)

SERVER, BROWSER = "10.0.0.1", "10.0.0.2"
AS_ANOTHER_ACCOUNT = """
import os, socket, sys
os.setgid(12345); os.setuid(12345)
s = socket.socket(socket.AF_UNIX)
s.connect(sys.argv[1])
s.sendall(("GET /api/cluster HTTP/1.1\\r\\nHost: localhost\\r\\n%s\\r\\n" % sys.argv[2]).encode())
print(s.makefile().readline().split()[1])
"""

if machines.missing():
    print("1..0 # SKIP " + machines.missing())
    sys.exit(0)
machines.enter()
begin(60)
machines.tell("ip", "link", "set", "lo", "up")
for own in (SERVER, BROWSER):
    machines.tell("ip", "addr", "add", own + "/32", "dev", "lo")
os.chdir(make_folder())
machines.tell(TIDELOCK, "cert", "new", "prod", SERVER)
machines.write("empty.cnf", "[req]\ndistinguished_name=dn\n[dn]\n")
sockets = tempfile.TemporaryDirectory(dir="/tmp")  # which every account can enter
os.chmod(sockets.name, 0o755)
page_socket = sockets.name + "/page"


def start(name, port, admin, *flags):
    """Returns the key of a user who may monitor."""
    data = os.path.abspath(name)
    Server("--id", "1", "--cluster", "prod", "--data", data, "--client", "127.0.0.1:%d" % port,
           "--peer", "127.0.0.1:%d" % (port + 1), "--admin", admin, "--access", "closed",
           "--tls", os.path.abspath("server.pem"), *flags)
    wait_reads("unix:%s/admin.sock" % data)
    with Connection("unix:%s/admin.sock" % data) as root:
        root.call("user.add", "robot", cert="spiffe://prod/robot")
        return root.call("user.add", "ann", admin=True)["key"]


def certificate(name, *issuer):
    subprocess.run(["openssl", "req", "-config", "empty.cnf", "-x509", "-newkey", "ed25519",
                    "-nodes", "-subj", "/CN=" + name, "-keyout", "client.key", "-out",
                    "client.crt", *issuer, "-addext", "subjectAltName=URI:spiffe://prod/" + name],
                   check=True, capture_output=True)
    return "client.crt", "client.key"


def get(port, path, key=None, https=True, files=None):
    """The server's certificate is verified as a browser does, with the host name."""
    tls = ssl.create_default_context(cafile="ca.pem")
    if files:
        tls.load_cert_chain(*files)
    options = {"timeout": 20, "source_address": (BROWSER, 0)}
    connection = (http.client.HTTPSConnection(SERVER, port, context=tls, **options) if https
                  else http.client.HTTPConnection(SERVER, port, **options))
    try:
        connection.request("GET", path, headers={"Authorization": "Bearer " + key} if key else {})
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


LOCAL, ALL = 7402, 7502
local_key = start("local", 7400, "%s:%d,unix:%s" % (SERVER, LOCAL, page_socket),
                  "--client-mode", "0666")
key = start("all", 7500, "%s:%d" % (SERVER, ALL), "--admin-ui", "all")


@rule
def by_default_another_machine_gets_only_probes_and_metrics():
    for path in ("/", "/api/cluster"):
        status, text = get(LOCAL, path, local_key)
        assert status == 403 and "admin-ui = all" in text, (status, text)
    for path in ("/livez", "/metrics"):
        same(get(LOCAL, path, https=False)[0], 200, path)


@rule
def another_machine_gets_the_api_of_a_closed_server_but_not_of_an_open_one():
    same(get(LOCAL, "/v1/nodes/", local_key)[0], 200)
    with Connection("unix:%s/admin.sock" % os.path.abspath("local")) as root:
        root.call("user.allow", "anybody", "read /")
        same(get(LOCAL, "/v1/nodes/")[0], 401)
        root.call("user.remove", "anybody")
    Server("--id", "1", "--data", os.path.abspath("open"), "--client", "127.0.0.1:7600", "--peer",
           "127.0.0.1:7601", "--admin", SERVER + ":7602", "--access", "open", "--admin-ui", "all")
    wait_reads("127.0.0.1:7600")
    status, text = get(7602, "/v1/nodes/", https=False)
    assert status == 403 and "http-api = all" in text, (status, text)


@rule
def another_machine_signs_in_only_over_https():
    status, text = get(ALL, "/api/cluster", key, https=False)
    assert status == 403 and "https://" in text, (status, text)
    status, text = get(ALL, "/")
    assert status == 401 and "<script" in text, (status, text)
    same(get(ALL, "/api/cluster")[0], 401)
    same(json.loads(get(ALL, "/api/cluster", key)[1])["user"], "ann")


@rule
def a_client_certificate_gives_the_permissions_of_its_user():
    issuer = ("-CA", "ca.pem", "-CAkey", "ca.key")
    files = certificate("robot", *issuer)
    same(json.loads(get(ALL, "/api/cluster", files=files)[1])["user"], "robot")
    same(get(ALL, "/api/holds", files=files)[0], 403)
    same(get(ALL, "/api/cluster", files=certificate("unregistered", *issuer))[0], 401)


@rule
def a_certificate_of_another_ca_is_no_credential():
    try:
        same(get(ALL, "/api/cluster", files=certificate("robot"))[0], 401)
    except (ssl.SSLError, ConnectionError):
        same(get(ALL, "/livez")[0], 200, "after the rejected handshake, /livez")


@rule
def on_a_unix_socket_root_needs_no_key():
    with socket.socket(socket.AF_UNIX) as root:
        root.connect(page_socket)
        root.sendall(b"GET /api/cluster HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
        text = root.makefile().read()
    assert re.match(r'HTTP/1.1 200 .*"user":"admin"', text, re.S), text


@rule
def on_a_unix_socket_another_account_needs_a_key():
    for header, status in (("", "401"), ("Authorization: Bearer %s\r\n" % local_key, "200")):
        done = subprocess.run([sys.executable, "-c", AS_ANOTHER_ACCOUNT, page_socket, header],
                              capture_output=True, text=True, timeout=30, check=False)
        same(done.stdout.strip(), status, "the status (%s)" % done.stderr)


run()
