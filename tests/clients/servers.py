"""sealed.py -- a cluster that encrypts, files for it, and a server that is none of its own."""
import os
import socket
import ssl
import subprocess
from typing import List

from wire import close, start
from tidelock import TIDELOCK, Cluster, Connection, make_folder


class Sealed:
    """A cluster that encrypts, and the files of another one."""

    def __init__(self) -> None:
        self.folder = make_folder()
        for name in ("prod", "other"):
            os.mkdir(os.path.join(self.folder, name))
            subprocess.run([TIDELOCK, "cert", "new", name], cwd=os.path.join(self.folder, name),
                           check=True, stdout=subprocess.DEVNULL)
        os.environ["TIDELOCK_TLS"] = self.file("prod", "ca.pem")  # for `tidelock dev`
        self.cluster = Cluster(1, "--tls", self.file("prod", "server.pem"))
        del os.environ["TIDELOCK_TLS"]
        with self.root() as root:
            root.call("upgrade", 2)
            self.key = root.call("user.add", "web")["key"]

        self.make_strange()

    def root(self) -> Connection:
        return Connection("unix:" + os.path.join(self.cluster.dir, "node-1", "admin.sock"))

    def make_strange(self) -> None:
        """A certificate of the same CA that is not one of the cluster's servers."""
        with open(self.file("names"), "w", encoding="utf-8") as file:
            file.write("subjectAltName = URI:spiffe://prod/web, DNS:web.example\n")
        for command in ("req -newkey ed25519 -nodes -keyout own.key -out own.csr -subj /CN=web",
                        "x509 -req -in own.csr -CA prod/ca.pem -CAkey prod/ca.key -CAcreateserial "
                        "-days 2 -extfile names -out own.pem"):
            subprocess.run(["openssl", *command.split()], cwd=self.folder, check=True,
                           capture_output=True)

    def stranger(self) -> "Stranger":
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.file("own.pem"), self.file("own.key"))
        return Stranger(context)

    def file(self, *names: str) -> str:
        return os.path.join(self.folder, *names)

    def access(self, name: str, key: str) -> str:
        """An access file of this name, as `tidelock user add` writes them."""
        with open(self.file("prod", "ca.pem"), encoding="utf-8") as ca:
            text = "# web, for a test\ncluster = prod\nservers = %s\nkey = %s\n%s" % (
                self.cluster.servers, key, ca.read())
        with open(self.file(name), "w", encoding="utf-8") as file:
            file.write(text)
        return file.name


class Pipe:
    """Passes bytes to a server, until its connections are cut."""

    def __init__(self, server: str) -> None:
        self.server, self.ends = server, []  # type: str, List[socket.socket]
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        start(self.listen)

    def listen(self) -> None:
        while True:
            near, _ = self.listener.accept()
            host, port = self.server.rsplit(":", 1)
            far = socket.create_connection((host, int(port)), 5)
            far.settimeout(None)
            self.ends += [near, far]
            start(self.pass_on, near, far)
            start(self.pass_on, far, near)

    def pass_on(self, source: socket.socket, sink: socket.socket) -> None:
        try:
            for data in iter(lambda: source.recv(1 << 16), b""):
                sink.sendall(data)
        except OSError:
            pass
        close(sink)

    def cut(self) -> None:
        for end in self.ends:
            close(end)


class Stranger:
    """A server that has such a certificate, and listens to what it is told."""

    def __init__(self, context: ssl.SSLContext) -> None:
        self.context, self.heard = context, b""
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        start(self.serve)

    def serve(self) -> None:
        while True:
            plain, _ = self.listener.accept()
            try:
                plain.settimeout(5)
                with self.context.wrap_socket(plain, server_side=True) as s:
                    self.heard += s.recv(1000)
            except OSError:
                pass  # the client does not trust it
