"""Starts the servers on loopback, with the nodes that the workers write.

Each function in STARTERS is a context manager that yields the servers' address and process ids.
"""
import contextlib
import glob
import os
import shutil
import signal
import socket
import subprocess
import sys
from pathlib import Path
from typing import Any, Iterator, List, NamedTuple, Sequence

TESTS = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get("TIDELOCK_BUILD") or TESTS.parent / "build").resolve()
os.environ["TIDELOCK_BUILD"] = str(BUILD)
os.environ.setdefault("TIDELOCK_PEERS", str(BUILD / "peers"))
sys.path.insert(1, str(TESTS / "bench/compare"))
import kazoo.client  # noqa: E402
import psycopg2  # noqa: E402
from systems import SYSTEMS, Missing, wait_for, wire  # noqa: E402

SINGLE_SERVERS = {"redis": ("Redis", "redis-server"), "postgresql": ("PostgreSQL", "postgres")}


class Service(NamedTuple):
    address: str  # of the leader
    pids: List[int]


@contextlib.contextmanager
def running(command: Sequence[object], stop: int = signal.SIGKILL,
            **options: Any) -> Iterator[subprocess.Popen]:
    with subprocess.Popen(list(map(str, command)), text=True, **options) as process:
        try:
            yield process
        finally:
            process.send_signal(stop)


@contextlib.contextmanager
def cluster(name: str, folder: str) -> Iterator[Service]:
    system = SYSTEMS[name](folder)
    try:
        system.start()
        yield Service(system.address(system.await_leader()), system.pids)
    finally:
        system.stop()


@contextlib.contextmanager
def tidelock(folder: str, nodes: Sequence[str]) -> Iterator[Service]:
    with cluster("tidelock", folder) as service:
        for node in nodes:
            subprocess.run([BUILD / "bin/tidelock", "create", node, "", "--servers",
                            service.address], check=True, stdout=subprocess.DEVNULL)
        yield service


@contextlib.contextmanager
def zookeeper(folder: str, nodes: Sequence[str]) -> Iterator[Service]:
    with cluster("zookeeper", folder) as service:
        client = kazoo.client.KazooClient(service.address)
        client.start(timeout=60)
        # Curator would create a lock's directory as a container, which ZooKeeper deletes at times.
        for node in nodes:
            client.create(node)
            client.create("/locks" + node, makepath=True)
        client.stop()
        yield service


def etcd(folder: str, _: Sequence[str]) -> "contextlib.AbstractContextManager[Service]":
    return cluster("etcd", folder)


def program(name: str) -> str:
    found = shutil.which(name) or max(glob.glob(f"/usr/lib/postgresql/*/bin/{name}"), default=None)
    if not found:
        raise Missing(f"{name} is not installed: run sh .ci/packages ci bench")
    return found


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def redis(folder: str, _: Sequence[str]) -> Iterator[Service]:
    port = wire.free_port()
    with running([program("redis-server"), "--bind", "127.0.0.1", "--port", port, "--dir", folder,
                  "--save", "", "--appendonly", "yes", "--appendfsync", "always"],
                 signal.SIGTERM, stdout=subprocess.DEVNULL) as server:
        wait_for(lambda: is_listening(port), "Redis listens")
        yield Service(f"127.0.0.1:{port}", [server.pid])


def connect_postgresql(port: int) -> Any:
    with contextlib.suppress(psycopg2.OperationalError):
        return psycopg2.connect(f"postgresql://bench@127.0.0.1:{port}/postgres")


@contextlib.contextmanager
def postgresql(folder: str, nodes: Sequence[str]) -> Iterator[Service]:
    data, port = Path(folder, "postgresql"), wire.free_port()
    data.mkdir()
    user = "postgres" if os.getuid() == 0 else None  # PostgreSQL does not run as root
    if user:
        os.chmod(folder, 0o711)
        shutil.chown(data, user)
    subprocess.run([program("initdb"), "--auth=trust", "--username=bench", "--no-sync", data],
                   user=user, cwd=data, check=True, stdout=subprocess.DEVNULL)
    with running([program("postgres"), "-D", data, "-h", "127.0.0.1", "-p", port, "-k", "",
                  "--log_min_messages=panic"], signal.SIGINT, user=user, cwd=data) as server:
        connection = wait_for(lambda: connect_postgresql(port), "PostgreSQL accepts connections")
        with contextlib.closing(connection), connection, connection.cursor() as cursor:
            cursor.execute("CREATE TABLE nodes (id serial PRIMARY KEY, path text, data bytea, "
                           "version bigint DEFAULT 0)")
            cursor.execute("INSERT INTO nodes (path) SELECT unnest(%s)", [list(nodes)])
        yield Service(f"127.0.0.1:{port}", [server.pid])


def version(name: str) -> str:
    if name in SYSTEMS:
        return SYSTEMS[name].version()
    title, file = SINGLE_SERVERS[name]
    words = subprocess.check_output([program(file), "--version"], text=True).split()
    return f"{title} {words[2].removeprefix('v=')}"


STARTERS = {start.__name__: start for start in (tidelock, zookeeper, etcd, redis, postgresql)}
