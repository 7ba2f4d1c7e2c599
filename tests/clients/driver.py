"""driver.py -- lets conformance.py drive the Python client.

Each line of the input is an order [number, name, arguments...] in MessagePack, as hexadecimal
digits; each line of the output an answer [number, error, value], where an error is [name, text].
Orders do not wait for each other.
"""
import os
import sys
import threading
from typing import Any, Dict, List, Optional

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "../../clients/python"))
from tidelock import (Client, Error, Grant, Watch, pack,  # type: ignore  # noqa: E402
                      unpack)

client: Optional[Client] = None
grants: Dict[str, Grant] = {}
watches: Dict[str, Watch] = {}


def seconds(ms: Optional[int]) -> Optional[float]:
    return None if ms is None else ms / 1000


def connect(where: Dict[str, Any]) -> None:
    global client
    client = Client(where.get("servers", ""), session=where["session_ms"] / 1000,
                    timeout=where["timeout_ms"] / 1000, cluster=where.get("cluster", ""),
                    access=where.get("access", ""))


def do(name: str, args: List[Any]) -> Any:
    if name == "connect":
        return connect(args[0])
    assert client
    if name == "create":
        return client.create(args[0], args[1], **args[2])
    if name == "get":
        node = client.get(args[0])
        return [node.data, node.version]
    if name == "set":  # path, data, version or nil, path of the lock that guards it or nil
        version = -1 if args[2] is None else args[2]
        return client.set(args[0], args[1], version, guard=grants.get(args[3]))
    if name == "delete":
        return client.delete(args[0])
    if name == "children":
        return client.children(args[0])
    if name == "call":
        return client.call(args[0], args[1])
    if name == "lock":  # path, ms to wait or nil
        grants[args[0]] = client.lock(args[0], seconds(args[1]))
        return [grants[args[0]].path, grants[args[0]].token]
    if name == "lead":  # path, value, ms to wait or nil
        grants[args[0]] = client.lead(args[0], args[1], seconds(args[2]))
        return [grants[args[0]].path, grants[args[0]].token]
    if name == "release":
        return grants[args[0]].close()
    if name == "held":
        return grants[args[0]].held
    if name == "lost":  # path, ms to wait
        return grants[args[0]].error.name if grants[args[0]].lost.wait(args[1] / 1000) else None
    if name == "watch":  # path, recursive
        watches[args[0]] = client.watch(args[0], args[1])
        return None
    if name == "next":  # path of the watch, ms to wait
        event = watches[args[0]].next(args[1] / 1000)
        return event and [event.kind, event.path, event.data]
    if name == "close":
        return client.close()
    raise Error("unknown_order", "this driver has no '%s'" % name)


def answer(number: int, name: str, *args: Any) -> None:
    try:
        told = [number, None, do(name, list(args))]
    except Error as e:
        told = [number, [e.name, str(e)], None]
    sys.stdout.write(pack(told).hex() + "\n")
    sys.stdout.flush()


for line in sys.stdin:
    threading.Thread(target=answer, args=unpack(bytes.fromhex(line))[0], daemon=True).start()
