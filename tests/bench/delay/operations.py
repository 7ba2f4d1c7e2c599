"""The same operations for each system, each done with the fewest requests that its API allows.

A client is connected to one server. It is used by one thread at a time.
"""
import base64
import http.client
import json
import struct
from typing import Any, Dict, List, Protocol

import tidelock
import zk_client as zk

KEY, LOCK, VALUE = "/key", "/lock", b"v" * 100
SESSION_SECONDS = 40  # longer than any measurement, so that no client has to renew
TIMEOUT_SECONDS = 10


class Client(Protocol):
    def prepare(self) -> None:
        """Creates the nodes that the other operations need. One client calls it, once."""

    def write(self) -> None: ...

    def read(self) -> None: ...

    def lock(self) -> None: ...

    def unlock(self) -> None: ...

    def watch(self) -> None:
        """Returns when a watch for the next write is registered."""

    def await_event(self) -> None: ...

    def close(self) -> None: ...


class TidelockClient:
    def __init__(self, address: str) -> None:
        self.session = tidelock.Session([address], SESSION_SECONDS * 1000)
        self.grant: Any = None
        self.watch_id = 0

    def prepare(self) -> None:
        self.session.write("create", KEY, VALUE)

    def write(self) -> None:
        self.session.write("set", KEY, VALUE)

    def read(self) -> None:
        self.session.insist("get", KEY)

    def lock(self) -> None:
        self.grant = self.session.write("call", "lock.acquire", {"path": LOCK})["value"]

    def unlock(self) -> None:
        self.session.write("call", "lock.release", self.grant)

    def watch(self) -> None:
        self.watch_id += 1
        self.session.insist("watch", KEY, self.watch_id, once=True)

    def await_event(self) -> None:
        while self.session.connection.receive()[1] != "events":
            pass

    def close(self) -> None:
        self.session.drop()


class ZooKeeperClient:
    def __init__(self, address: str) -> None:
        self.client = zk.Client([address], SESSION_SECONDS * 1000)
        self.own_node = ""

    def request(self, kind: int, body: bytes) -> bytes:
        error, reply = self.client.do(kind, body)
        if error != zk.OK:
            raise RuntimeError("ZooKeeper request %d failed with %d" % (kind, error))
        return bytes(reply)

    def prepare(self) -> None:
        for path in (KEY, LOCK):
            self.request(zk.CREATE, zk.create(path, VALUE))

    def write(self) -> None:
        self.request(zk.SET, zk.text(KEY.encode()) + zk.text(VALUE) + struct.pack(">i", -1))

    def read(self) -> None:
        self.request(zk.SYNC, zk.text(KEY.encode()))
        self.request(zk.GET, zk.seen(KEY))

    def contenders(self) -> List[str]:
        reply, offset, paths = self.request(zk.CHILDREN, zk.seen(LOCK)), 4, []
        while offset < len(reply):
            end = offset + 4 + struct.unpack_from(">i", reply, offset)[0]
            paths.append("%s/%s" % (LOCK, reply[offset + 4:end].decode()))
            offset = end
        return paths

    def lock(self) -> None:
        """The standard recipe: each contender waits for its predecessor."""
        body = zk.create(LOCK + "/n-", flags=zk.EPHEMERAL | zk.SEQUENTIAL)
        self.own_node = self.request(zk.CREATE, body)[4:].decode()
        while ahead := [path for path in self.contenders() if path < self.own_node]:
            if self.client.get(max(ahead), watch=True) is not None:
                self.await_event()

    def unlock(self) -> None:
        self.request(zk.DELETE, zk.at(self.own_node))

    def watch(self) -> None:
        self.client.get(KEY, watch=True)

    def await_event(self) -> None:
        self.client.frame()  # no request is pending, so this is the event

    def close(self) -> None:
        self.client.drop()


def encoded(data: bytes) -> str:
    return base64.b64encode(data).decode()


class EtcdClient:
    """Uses the JSON gateway and the lock service of the server."""

    def __init__(self, address: str) -> None:
        self.requests = http.client.HTTPConnection(address, timeout=TIMEOUT_SECONDS)
        self.watches = http.client.HTTPConnection(address, timeout=TIMEOUT_SECONDS)
        self.lease = self.post("lease/grant", TTL=SESSION_SECONDS)["ID"]
        self.own_key = ""
        self.events: Any = None

    def post(self, path: str, **fields: Any) -> Dict[str, Any]:
        self.requests.request("POST", "/v3/" + path, json.dumps(fields).encode())
        response = self.requests.getresponse()
        body = response.read()
        if response.status != 200:
            raise RuntimeError("etcd request %s failed: %r" % (path, body))
        return dict(json.loads(body))

    def prepare(self) -> None:
        self.write()

    def write(self) -> None:
        self.post("kv/put", key=encoded(KEY.encode()), value=encoded(VALUE))

    def read(self) -> None:
        self.post("kv/range", key=encoded(KEY.encode()))

    def lock(self) -> None:
        self.own_key = self.post("lock/lock", name=encoded(LOCK.encode()), lease=self.lease)["key"]

    def unlock(self) -> None:
        self.post("lock/unlock", key=self.own_key)

    def watch(self) -> None:
        request = {"create_request": {"key": encoded(KEY.encode())}}
        self.watches.close()
        self.watches.request("POST", "/v3/watch", json.dumps(request).encode())
        self.events = self.watches.getresponse()
        self.events.readline()  # the confirmation

    def await_event(self) -> None:
        if "events" not in json.loads(self.events.readline())["result"]:
            raise RuntimeError("etcd ended a watch without an event")

    def close(self) -> None:
        self.requests.close()
        self.watches.close()


CLIENTS = {"tidelock": TidelockClient, "zookeeper": ZooKeeperClient, "etcd": EtcdClient}
