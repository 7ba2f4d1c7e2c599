"""hosts.py -- servers with configuration files, operated with the manual's commands."""
import os
import signal
import subprocess
from typing import Any, Dict, List, Optional

from tidelock import (SECURITY, TIDELOCK, TIDELOCKD, Cluster, Connection, Server, Session,
                      free_port, make_folder, same, wait_for, wait_reads)

SMALL = {"log-segment-bytes": "256K", "admin": "off"}


class Host:
    def __init__(self, folder: str, number: int) -> None:
        self.client, self.peer = ("127.0.0.1:%d" % free_port() for _ in range(2))
        self.data, self.config, self.log = (os.path.join(folder, "%s-%d" % (name, number))
                                            for name in ("data", "config", "log"))
        self.server: Optional[Server] = None

    def configure(self, **settings: Any) -> None:
        settings = {"data": self.data, "cluster": "prod", "client": self.client, "peer": self.peer,
                    **SMALL, **settings}
        with open(self.config, "w") as file:
            file.writelines("%s = %s\n" % pair for pair in settings.items())

    def start(self, *flags: str) -> None:
        open(self.log, "w").close()
        self.server = Server("--config", self.config, *flags, log=self.log)

    def stop(self, signo: int = signal.SIGTERM) -> None:
        if self.server:
            self.server.end(signo)
        self.server = None

    def has_exited(self) -> bool:
        return self.server is None or self.server.process.poll() is not None

    def wait_log(self, text: str) -> None:
        wait_for(lambda: self.server and text in self.server.text(), "the log has: " + text, 40)

    def wait_failure(self, text: str) -> None:
        wait_for(self.has_exited, "the server exits", 40)
        assert self.server
        same(self.server.end(), 1, "exit status")
        assert text in self.server.text(), self.server.text()

    def status(self) -> Dict[str, Any]:
        return Cluster.told_at(self.client) or {"serving": False, "leader": 0, "members": {}}

    def command(self, verb: str, *flags: str) -> List[str]:
        return [TIDELOCKD, verb, "--config", self.config, *flags]

    def run(self, verb: str, *flags: str, status: int = 0) -> str:
        extra = SECURITY.secure(()) if verb == "--check-config" else ()
        return run_command(self.command(verb, *flags, *extra), status)

    def tidelock(self, *words: str, status: Optional[int] = 0) -> str:
        return run_command([TIDELOCK, "--servers", self.client, *words], status)


def run_command(words: List[str], status: Optional[int] = 0) -> str:
    """Returns all output. A `status` of None accepts any exit status."""
    done = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=90, check=False)
    assert status in (None, done.returncode), (words, done.returncode, done.stdout)
    return done.stdout


class Hosts(List[Host]):
    """The first `initial` hosts are configured as initial members, and the others with `join`."""

    latest: List[Host] = []

    def __init__(self, count: int = 3, initial: int = 3, **settings: Any) -> None:
        self.folder = make_folder()
        super().__init__(Host(self.folder, n + 1) for n in range(count))
        self.members = ",".join("%d=%s" % (n + 1, h.peer) for n, h in enumerate(self[:initial]))
        for n, host in enumerate(self[:initial]):
            host.configure(id=n + 1, members=self.members, **{"bootstrap": "auto", **settings})
        for host in self[initial:]:
            host.configure(join=",".join(h.client for h in self[:initial]))
        self.written: List[str] = []
        self.zxid = 0
        for host in Hosts.latest:
            host.stop(signal.SIGKILL)
        Hosts.latest = self

    def start(self) -> "Hosts":
        for host in self:
            host.start()
        wait_voters(*self)
        return self

    def stop(self) -> None:
        for host in self:
            host.stop()

    def write(self) -> None:
        """An acknowledged write, whose zxid must be the highest so far."""
        session = Session([h.client for h in self if not h.has_exited()], 60000)
        path = "/w%d" % len(self.written)
        zxid = session.write("create", path, b"")["zxid"]
        session.drop()
        assert zxid > self.zxid, "zxid %d follows %d" % (zxid, self.zxid)
        self.zxid = zxid
        self.written.append(path)

    def check_writes(self, host: Host) -> None:
        session = Session([host.client], 60000)
        for path in self.written:
            session.insist("get", path)
        session.drop()

    def wait_applied(self, host: Host) -> None:
        wait_for(lambda: host.status().get("zxid", 0) >= self.zxid, "the server has all writes")

    def backup(self) -> str:
        path = os.path.join(self.folder, "backup")
        run_command([TIDELOCK, "--servers", ",".join(h.client for h in self), "backup", "save",
                     path])
        return path


def wait_voters(*hosts: Host) -> None:
    """Waits until exactly these servers are the voters of one cluster with a leader."""
    def is_complete(host: Host) -> bool:
        status = host.status()
        voters = {m["peer"] for m in status["members"].values() if m["kind"] == "voter"}
        return status["leader"] != 0 and voters == {h.peer for h in hosts}
    wait_for(lambda: all(map(is_complete, hosts)), "%d servers vote" % len(hosts), 60)
    wait_reads(*(host.client for host in hosts))  # the leader may still be syncing its first entry


def call(host: Host, method: str, *args: Any, **options: Any) -> Any:
    with Connection(host.client) as connection:
        return connection.call(method, *args, **options)


def print_logs() -> None:
    for number, host in enumerate(Hosts.latest, 1):
        for line in (host.server.text() if host.server else "")[-2000:].splitlines():
            print("# host %d: %s" % (number, line))
