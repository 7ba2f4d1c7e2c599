"""greedy.py -- the user who generates the load, in a process of its own."""
import functools
import itertools
import multiprocessing
import select
import struct
import sys
import time
from typing import Any, Callable, Dict, Iterable, List, Set, Tuple

from secured import Client, Secured
from tidelock import Refused, pack, refusal, wait_for

SERVERS = range(3)
LARGE = bytes(1000000)
LAST = 0x7EADBEEF  # the id of a batch's last request, which is easy to find in the responses
ERROR = pack("message")  # only an error has this key
Request = Tuple[Any, ...]  # the method, then its parameters
RECIPE = b"""
local m = {}
m.on = { { path = "/greedy/fuse/*", react = "_write" } }
local function filler(kilobytes) return ("x"):rep(1000):rep(kilobytes) end
function m._write(tx, event)
  local kilobytes = tonumber(event.path:match("%d*$"))
  if event.kind ~= "delete" or not kilobytes then return end
  tx:set("/greedy/one", filler(kilobytes // 2))
  tx:set("/greedy/two", filler(kilobytes // 2))
end
function m.create(tx, args)
  for _, path in ipairs(args.paths) do
    tx:create(path, nil, { [args.kind] = true, parents = true })
  end
end
function m.wait(tx, args)
  local prefix = "/greedy/" .. args.n .. ("x"):rep(980)
  for i = 1, args.paths do tx:exists(prefix .. i) end
  return tx:wait()
end
function m.change(tx, args)
  for i = args.first, args.first + 999 do tx[args.op](tx, "/greedy/d/n" .. i) end
end
function m.fill(tx, args)
  for i = args.first, args.last do
    local ttl = args.deadline and math.max(args.deadline - tx:clock(), 1)
    tx:create("/greedy/d/" .. i, "1", { ttl = ttl })
  end
end
function m.now(tx) return tx:clock() end
function m.block(tx) return tx:wait("/greedy/two") end
function m.last(tx, path) return tx:last(path) end
function m.sum(tx, n) local s = 0 for i = 1, n do s = s + i end return s end
return m
"""


def spawn(function: Callable[..., None], *arguments: Any) -> Any:
    process = multiprocessing.get_context("fork").Process(target=function, args=arguments,
                                                          daemon=True)
    process.start()
    return process


def packed(requests: List[Request]) -> bytes:
    ids = range(LAST - len(requests) + 1, LAST + 1)
    return b"".join(pack([0, id_, r[0], list(r[1:])]) for id_, r in zip(ids, requests))


class Progress:
    """What a load has done. It is in shared memory, because the load may be killed at any time."""

    def __init__(self) -> None:
        self.done, self.errors = multiprocessing.RawValue("q"), multiprocessing.RawValue("q")
        self.began = multiprocessing.RawValue("d")
        self.unit = multiprocessing.RawArray("c", 32)
        self.restart("requests")

    def restart(self, unit: str) -> None:
        self.unit[:] = unit.encode().ljust(len(self.unit))
        self.done.value, self.began.value = 0, time.monotonic()

    def rate(self) -> str:
        return "%.0f %s/s" % (self.done.value / (time.monotonic() - self.began.value),
                              bytes(self.unit).decode().strip())


def prepare(cluster: Secured) -> None:
    cluster.add_user("greedy", "own greedy_* /greedy", "admin /greedy", "read,create,write /public")
    cluster.cli("user", "allow", "anybody", "read", "/public", check=True)
    with cluster.root() as root:
        for path in "/greedy/one", "/greedy/two", "/public":
            root.call("create", path, b"", parents=True)
    with cluster.connect("greedy") as greedy:
        greedy.call("create", "/tidelock/recipes/greedy_load", RECIPE, parents=True)


class Greedy:
    """The greedy user, with a connection to the leader and a session on it."""

    def __init__(self, cluster: Secured, scale: float, progress: Progress) -> None:
        self.cluster, self.scale, self.leader = cluster, scale, cluster.leader()
        self.progress = progress
        self.reported: Set[str] = set()
        self.held: List[Client] = []
        self.client = self.connect(self.leader)
        self.open_session(600000)

    def scaled(self, limit: int) -> int:
        return max(1, round(limit * self.scale))

    def count(self, done: int = 1) -> None:
        self.progress.done.value += done

    def fail(self, why: str, errors: int = 1) -> None:
        """Prints each cause once."""
        self.progress.errors.value += errors
        if why not in self.reported:
            self.reported.add(why)
            print("# greedy: " + why, file=sys.stderr, flush=True)

    def exchange(self, client: Client, batch: bytes, done: int) -> None:
        """Decodes nothing, so that the load takes little CPU time from the servers."""
        client.send_raw(batch)
        errors = 0
        while LAST.to_bytes(4, "big") not in client.buffer:
            errors += client.buffer.count(ERROR)
            del client.buffer[:1 - len(ERROR)]
            client.fill()
        errors += client.buffer.count(ERROR)
        client.buffer.clear()
        self.count(done)
        if errors:
            self.fail("pipelined requests were rejected", errors)

    def connect(self, server: int) -> Client:
        """The connection stays open until the load ends."""
        self.held.append(self.cluster.connect("greedy", server))
        self.held[-1].socket.settimeout(90)
        return self.held[-1]

    def open_session(self, timeout_ms: int) -> None:
        self.session = self.client.call("session.open", timeout_ms=timeout_ms)
        self.seqs = itertools.count(1)

    def numbered(self) -> Dict[str, int]:
        return {"session": self.session["id"], "seq": next(self.seqs)}

    def ask(self, method: str, *arguments: Any, on: Any = None, **options: Any) -> Any:
        client = on or self.client
        number = client.send(method, *arguments, **options)
        # The client decodes a partial response again after each read, which would slow the load.
        client.fill()
        while len(client.buffer) > 8192 and select.select([client.socket], [], [], 0.005)[0]:
            client.fill()
        return self.outcome(method, functools.partial(client.answer, number))

    def outcome(self, method: str, request: Callable[[], Any]) -> Any:
        """The result, or None after an error."""
        try:
            result = request()
        except Refused as error:
            self.fail("%s: %s" % (method, error.name))
            return None
        self.count()
        return result

    def multi(self, ops: Iterable[List[Any]], in_session: bool = False) -> None:
        """In as few requests as the limits allow."""
        part: List[List[Any]] = []
        size = 0
        for op in itertools.chain(ops, [[]]):
            size += len(pack(op))
            if part and (not op or len(part) == 1024 or size > 1040000):
                self.ask("multi", part, **(self.numbered() if in_session else {}))
                part, size = [], len(pack(op))
            part.append(op)

    def create(self, paths: Iterable[str], **options: Any) -> None:
        self.multi((["create", path, None, dict(options, parents=True)] for path in paths),
                   "ephemeral" in options)

    def watch(self, server: int, count: int, path: str, *options: Dict[str, bool]) -> None:
        """The watches take their options in turn. Nobody reads their events."""
        tails = [pack(path) + pack(one) for one in options]  # packing each watch takes too long
        for first in range(0, count, 1000):
            if first % 100000 == 0:
                client = self.connect(server)
            ids = range(first + 1, min(count, first + 1000) + 1)
            head = pack([0, LAST, "watch.many", [[]]])[:-1] + struct.pack(">BH", 0xDC, len(ids))
            client.send_raw(head + b"".join(b"\x93\xce" + struct.pack(">I", i) +
                                            tails[i % len(tails)] for i in ids))
            self.outcome("watch.many", functools.partial(client.answer, LAST))

    def wait_gone(self, path: str, seconds: float) -> None:
        with self.cluster.root(self.leader) as root:
            wait_for(lambda: time.sleep(0.1) or refusal(root, "stat", path) == "no_node",
                     path + " is deleted", seconds)
