"""servers.py -- the clusters, certificates and access files of the client tests."""
import os
import signal
import ssl
import subprocess
from typing import List, Optional, Tuple

import copies
from tidelock import (TIDELOCK, TIDELOCKD, Closed, Connection, Refused, Server, Session, free_port,
                      make_folder, wait_for)

ECHO = "return { back = function(_, args) return args end }\n"


def execute(directory: str, *words: str) -> None:
    done = subprocess.run(words, cwd=directory, capture_output=True, text=True, timeout=60,
                          stdin=subprocess.DEVNULL, check=False)
    assert done.returncode == 0, "%s: %s" % (" ".join(words), done.stderr)


class Files:
    """A temporary directory."""

    def __init__(self) -> None:
        self.directory = make_folder()

    def path(self, name: str) -> str:
        return os.path.join(self.directory, name)

    def read(self, *names: str) -> bytes:
        """The concatenation of these files."""
        data = b""
        for name in names:
            with open(self.path(name), "rb") as file:
                data += file.read()
        return data

    def write(self, name: str, data: bytes) -> str:
        """Replaces a file atomically, and returns its path."""
        new = self.path(name + ".new")
        with open(os.open(new, os.O_WRONLY | os.O_CREAT, 0o600), "wb") as file:
            file.write(data)
        os.rename(new, self.path(name))
        return self.path(name)

    def cluster_certificate(self, name: str) -> str:
        """Creates NAME/ca.pem and NAME/server.pem for the cluster `prod`."""
        os.mkdir(self.path(name))
        execute(self.path(name), TIDELOCK, "cert", "new", "prod")
        return self.path(name + "/server.pem")

    def openssl(self, arguments: str) -> None:
        execute(self.directory, "openssl", *arguments.split())

    def issue(self, name: str, issuer: str = "", names: str = "", rsa: bool = False) -> None:
        """Creates NAME.pem and NAME.key. A certificate without `names` is a CA."""
        key = "rsa:2048" if rsa else "ec -pkeyopt ec_paramgen_curve:P-256"
        signer = "-CA %s.pem -CAkey %s.key" % (issuer, issuer) if issuer else ""
        usage = "basicConstraints=CA:FALSE -addext subjectAltName=" + names if names \
            else "keyUsage=critical,keyCertSign"
        self.openssl("req -x509 -newkey %s -nodes -days 2 -subj /CN=%s -keyout %s.key -out %s.pem "
                     "%s -addext %s" % (key, name, name, name, signer, usage))


class Servers(Files):
    """The cluster `prod`. Its servers are numbered from 0, and are killed when a block ends."""

    SEGMENT_BYTES = 2 << 20

    def __init__(self, count: int, *flags: str) -> None:
        super().__init__()
        self.flags = flags
        self.addresses, peers = (["127.0.0.1:%d" % free_port() for _ in range(count)]
                                 for _ in range(2))
        self.servers = ",".join(self.addresses)
        self.members = ",".join("%d=%s" % peer for peer in enumerate(peers, 1))
        self.sockets = ["unix:" + self.path("%d/admin.sock" % i) for i in range(count)]
        self.processes = [self.launch(i) for i in range(count)]
        self.has_copies = False
        self.leader()

    def __enter__(self):
        return self

    def __exit__(self, *_: object) -> None:
        for number in range(len(self.processes)):
            self.kill(number)

    def data(self, number: int) -> str:
        return self.path(str(number))

    def arguments(self, number: int) -> List[str]:
        return ["--id", str(number + 1), "--cluster", "prod", "--members", self.members,
                "--data", self.data(number), "--client", self.addresses[number],
                "--admin", "off", "--log-segment-bytes", str(self.SEGMENT_BYTES), *self.flags]

    def launch(self, number: int) -> Server:
        return Server(*self.arguments(number), log=self.path("%d.log" % number))

    def kill(self, number: int) -> None:
        self.processes[number].end(signal.SIGKILL)

    def restart(self, number: int) -> None:
        self.kill(number)
        self.processes[number] = self.launch(number)

    def leader(self) -> int:
        def serves(address: str) -> bool:
            try:
                with Connection(address, 1) as c:
                    return c.call("status")["serving"]
            except (Closed, Refused):
                return False
        return wait_for(lambda: [i for i, a in enumerate(self.sockets) if serves(a)],
                        "a server leads", 30)[0]

    def root(self) -> Session:
        """A session with all permissions, which bypasses the client under test."""
        return Session(self.sockets, timeout_ms=600000)

    def cli(self, *words: str) -> None:
        execute(self.directory, TIDELOCK, *words, "--servers", ",".join(self.sockets))

    def add_echo_recipe(self) -> None:
        self.cli("recipe", "put", self.write("echo.lua", ECHO.encode()))

    def add_copies(self) -> None:
        if not self.has_copies:
            self.has_copies, root = True, self.root()
            copies.store(root)
            root.drop()


class SecuredServers(Servers):
    """A cluster with `access = closed`. `access` is the access file of the administrator `app`."""

    def __init__(self, count: int, *flags: str) -> None:
        self.certificates = Files()
        self.certificate = self.certificates.cluster_certificate("prod")
        super().__init__(count, "--tls", self.certificate, "--access", "closed", *flags)
        self.cli("user", "add", "app", "--admin")
        self.access = self.path("app.access")
        for address in self.sockets:  # a linearizable read waits until the server knows the user
            Session([address]).insist("stat", "/")

    def tls_contexts(self) -> Tuple[ssl.SSLContext, ssl.SSLContext]:
        """For a proxy: the contexts toward a client and toward the servers."""
        server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        server.load_cert_chain(self.certificate)
        client = ssl.create_default_context(cafile=self.certificates.path("prod/ca.pem"))
        client.check_hostname = False
        return server, client


class SmallDisk(Servers):
    """One server whose data is on a tmpfs in its own mount namespace."""

    SEGMENT_BYTES = 256 << 10
    UNSHARE = ["unshare", "-m" if os.geteuid() == 0 else "-rm"]

    @classmethod
    def obstacle(cls) -> Optional[str]:
        """The reason why this machine cannot mount the disk."""
        done = subprocess.run([*cls.UNSHARE, "mount", "-t", "tmpfs", "none", make_folder()],
                              capture_output=True, text=True, check=False)
        return "cannot mount a tmpfs: " + done.stderr.strip() if done.returncode else None

    def __init__(self) -> None:
        super().__init__(1)

    def data(self, number: int) -> str:
        return self.path("disk/data")

    def launch(self, number: int) -> Server:
        self.sockets = self.addresses  # admin.sock is not visible outside the namespace
        os.mkdir(self.path("disk"))
        script = 'mount -t tmpfs -o size=24m,mode=700 none "$0" && exec "$@"'
        return Server(self.UNSHARE[1], "sh", "-c", script, self.path("disk"), TIDELOCKD,
                      *self.arguments(0), program="unshare")

    def filler(self) -> str:
        return "/proc/%d/root%s" % (self.processes[0].pid, self.path("disk/filler"))

    def fill(self) -> None:
        with open(self.filler(), "ab", 0) as file:
            for size in (1 << 20, 4096):
                try:
                    while True:
                        file.write(bytes(size))
                except OSError:
                    pass

    def free(self) -> None:
        os.remove(self.filler())
