"""input_table.py -- certificates, host names, access files and values, each with the result that
all libraries and the command line must give. rules/inputs.py and cli_inputs.py run the table."""
import functools
import re
import shlex
import ssl
import threading
from typing import Any, Iterator, List, NamedTuple

from proxy import Proxy
from servers import Files, SecuredServers, Servers, SmallDisk

ACCEPTED = ""
BOM = "\ufeff"
HOSTS = """127.0.0.2 two.zone.test
127.0.0.1 localhost db.zone.test db.zone.test. a.db.zone.test zone.test two.zone.test
"""

# The subject alternative names (or a common name), the host that the client dials, and the result.
HOST_NAMES = [
    ("DNS:db.zone.test", "db.zone.test", ACCEPTED),
    ("DNS:DB.Zone.test", "db.zone.TEST", ACCEPTED),
    ("DNS:db.zone.test", "db.zone.test.", ACCEPTED),
    ("DNS:db.zone.test", "zone.test", "unreachable"),
    ("DNS:db.zone.test", "127.0.0.1", "unreachable"),
    ("DNS:two.zone.test", "two.zone.test", ACCEPTED),  # only its second address has a server
    ("IP:127.0.0.1", "127.0.0.1", ACCEPTED),
    ("IP:127.0.0.1", "localhost", "unreachable"),
    ("DNS:127.0.0.1", "127.0.0.1", ACCEPTED),
    ("DNS:*.0.0.1", "127.0.0.1", "unreachable"),
    ("DNS:*.zone.test", "db.zone.test", ACCEPTED),
    ("DNS:d*.zone.test", "db.zone.test", ACCEPTED),
    ("DNS:*.zone.test", "a.db.zone.test", "unreachable"),
    ("DNS:*.test", "zone.test", ACCEPTED),
    ("DNS:*", "localhost", "unreachable"),
    ("CN:db.zone.test", "db.zone.test", ACCEPTED),
    ("CN:db.zone.test,DNS:other.test", "db.zone.test", "unreachable"),
]
CLUSTER_NAMES = ["eu|1", "50%", "a%zz", "a%41", "a,b", 'a"b', "a:b?c"]

# Data of nodes, and arguments and results of a recipe.
DATA = [b"", b"\0", b"a\0b\n", BOM.encode() + b"a", b"\xff\xfe\x80", b" \r\n"]
VALUES: List[Any] = [
    2 ** 63 - 1, -2 ** 63, 2 ** 53 + 1, -2 ** 31 - 1, 2 ** 32, 0.1, 1e300, False, "",
    "\U0001f512\0" + BOM, BOM + "a", BOM + "a" * 300, {"__proto__": 1}, {"": 1}, {BOM + "a": 1},
    {"a\0b": 1, "a\0c": 2}]
BINARY_VALUES: List[Any] = [b"\xff\x00\xfe", {b"\0\x80": "a", b"\0\x81": "b", "text": "c"}]


class Case(NamedTuple):
    """`error` is the name of the expected error, and `word` is a part of its text."""
    what: str
    access: str
    error: str = ACCEPTED
    word: str = ""


class Certificates(Files):
    """Each certificate gets a proxy that presents it in front of one server without TLS."""

    def __init__(self) -> None:
        super().__init__()
        self.server, self.count = Servers(1), 0
        self.server.add_echo_recipe()
        self.issue("ca")
        self.issue("other")
        self.openssl("req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=server "
                     "-keyout server.key -out server.csr")

    def case(self, what: str, names: List[str], host: str, error: str, *, cluster: str = "",
             issuer: str = "ca", days: int = 2, extension: str = "") -> Case:
        self.count += 1
        subject = next((name[3:] for name in names if name.startswith("CN:")), "server")
        listed = "".join("%s.%d = %s\n" % (kind, i, re.sub(r'(["#$])', r"\\\1", value))
                         for i, (kind, value) in enumerate(name.split(":", 1) for name in names)
                         if kind != "CN")
        self.write("extensions", ("basicConstraints = CA:FALSE\n%s\n%s" % (
            extension, listed and "subjectAltName = @names\n[names]\n" + listed)).encode())
        self.openssl("x509 -req -in server.csr -subj /CN=%s -CA %s.pem -CAkey %s.key -days %d "
                     "-extfile extensions -out server.pem" % (subject, issuer, issuer, days))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.path("server.pem"), self.path("server.key"))
        proxy = Proxy(self.server.addresses, (context, None))
        proxy.cluster = cluster
        text = "servers = %s\n%s" % (proxy.servers.replace("127.0.0.1", host),
                                     cluster and "cluster = '%s'\n" % cluster)
        return Case(what, self.write("%d.access" % self.count, text.encode() + self.read("ca.pem")),
                    error)

    def cases(self) -> Iterator[Case]:
        for names, host, error in HOST_NAMES:
            yield self.case("%s for %s" % (names, host), names.split(","), host, error)
        for name in CLUSTER_NAMES:
            yield self.case("the cluster name " + name, ["URI:tidelock:server:" + name],
                            "127.0.0.1", ACCEPTED, cluster=name)
        yield self.case("another cluster's certificate", ["URI:tidelock:server:a%41"], "127.0.0.1",
                        "wrong_cluster", cluster="aA")
        for what, flaw in (("an expired certificate", {"days": -1}),
                           ("another CA's certificate", {"issuer": "other"}),
                           ("a client certificate", {"extension": "extendedKeyUsage=clientAuth"})):
            yield self.case(what, ["IP:127.0.0.1"], "127.0.0.1", "unreachable", **flaw)


def access_files(certificates: Certificates) -> Iterator[Case]:
    cluster = SecuredServers(1)
    files = cluster.certificates
    key = re.findall(r"^key = (\S+)", cluster.read("app.access").decode(), re.M)[0]
    ca, other = files.read("prod/ca.pem").decode(), certificates.read("other.pem").decode()
    files.openssl("pkcs12 -export -nokeys -in prod/ca.pem -passout pass: -out pkcs12")
    servers = "servers = %s\n" % cluster.servers
    settings = "%skey = %s\n" % (servers, key)
    disabled = "".join("# " + line for line in ca.splitlines(True))
    comment = "# F\u0151tan\u00fas\u00edtv\u00e1ny\n"
    table = [
        ("quotes and comments",
         "%sKey = \"%s\" # mine\nCLUSTER='prod'\n; key = old\n%s" % (servers, key, ca)),
        ("no-break spaces", "%s\u00a0key\u00a0=\u00a0%s\t# mine\n%s" % (servers, key, ca)),
        ("a repeated setting", "key = old\n" + settings + disabled + ca),
        ("CR line ends", (settings + ca).replace("\n", "\r")),
        ("byte order marks and CRLF",
         (BOM + settings + other + BOM + ca[ca.index("-----"):]).replace("\n", "\r\n")),
        ("a bundle with comments", settings + comment + other + comment + ca),
        ("indentation", "".join("  " + line for line in (settings + ca).splitlines(True))),
        ("no final line end", ca + settings.strip()),
        ("a CA in a comment", settings + disabled + other, "unreachable"),
        ("a typo", "%skye = %s\n%s" % (servers, key, ca), "config", "did you mean key"),
        ("an open quote", "%skey = '%s\n%s" % (servers, key, ca), "config", "closing quote"),
        ("half a block", settings + ca + "-----END CERTIFICATE-----\n", "config", "BEGIN"),
        ("PKCS#7", settings + ca + other.replace("CERTIFICATE", "PKCS7"), "config", "PKCS#7"),
        ("UTF-16", (settings + ca).encode("utf-16"), "config", "UTF-16"),
        ("PKCS#12", files.read("pkcs12"), "config", "PEM"),
    ]
    for number, (what, text, *result) in enumerate(table):
        data = text if isinstance(text, bytes) else text.encode()
        yield Case("an access file with " + what, files.write("%d.access" % number, data), *result)


class Table:
    """The certificates' access files all have servers and a CA, but no key."""

    def __init__(self) -> None:
        files = Certificates()
        self.server, self.hosts = files.server, files.write("hosts", HOSTS.encode())
        self.certificates, self.access_files = list(files.cases()), list(access_files(files))

    def with_hosts(self, command: str) -> str:
        """Runs a shell command in a mount namespace in which the names of HOSTS resolve."""
        script = 'mount --bind "$0" /etc/hosts && exec ' + command
        return shlex.join([*SmallDisk.UNSHARE, "sh", "-c", script, self.hosts])


def shows_key(case: Case, text: str) -> bool:
    with open(case.access, "rb") as file:
        secrets = re.findall(rb"\w+\.\w+\.([\w-]{16,})", file.read())
    return any(secret.decode() in text for secret in secrets)


_lock, _table = threading.Lock(), functools.cache(Table)


def table() -> Table:
    """One table serves all drivers."""
    with _lock:
        return _table()
