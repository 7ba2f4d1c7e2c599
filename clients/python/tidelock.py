"""A client of Tidelock in one file: install it, or copy it beside your program.

    import tidelock

    with tidelock.Client("10.0.0.1:7400,10.0.0.2:7400") as client:
        with client.lock("/locks/report") as lock:         # waits for its turn
            client.create("/report", "done", guard=lock)   # refused if the lock was lost

It needs Python 3.8 and nothing else. A `Client` has one session, which it keeps alive from a
thread of its own, on whichever server can be reached. Each write is done once, also when a
connection or a server is lost in the middle; reads see everything that was written before. When
no server was reached for the session's whole time, the client is over: what it held is free,
everything fails with `session_expired`, and the program makes another one. Threads may share a
client, processes may not. In a program with asyncio call it by `asyncio.to_thread`.

Every failure is an `Error` with the `name` that the server gave it, such as `no_node`. A write
that fails with `busy` or `disk_full` had no effect.
"""
import asyncio
import bisect
import contextlib
import math
import os
import queue
import random
import re
import socket
import ssl
import struct
import threading
import time
from typing import Any, Callable, Coroutine, Dict, Iterator, List, NamedTuple, Optional, Sequence, \
    Set, Tuple, TypeVar, Union

__all__ = ["Client", "Error", "Event", "Grant", "Node", "Watch"]

Data = Union[str, bytes, None]
Self = TypeVar("Self")
AGAIN = ("busy", "pending")  # the same server will do it later
ELSEWHERE = ("no_quorum", "stopping", "disk_full", "closed", "not_attached")
REJECTED = ("busy", "disk_full")  # this copy of the request had no effect
# The client's own requests, which are retried even after a persistent rejection.
UPKEEP = ("session.renew", "session.close", "session.ack", "call.cancel", "grant.watch", "unwatch")
NEEDS = {"session.ack": "session_ack", "grant.watch": "grant_watch"}  # skipped without the feature
RETRY_S = {"busy": 10, "disk_full": 5}  # how long a rejected write is retried
# Limits for the results that no write has acknowledged. The overhead also limits their number.
ACK_SOON_BYTES, ACK_NOW_BYTES, RESULT_OVERHEAD_BYTES = 8 << 10, 1 << 20, 128
ACK_EXCEPT_MAX = 8192
REQUEST_BYTES_MAX, DEPTH_MAX = (1 << 20) + 3072, 16  # leaves room for the session's options
ADDRESS = r"unix:.+|(\[[^\]]+\]|[^:\[\]]+)(?::(\d+))?"
ROLE = "tidelock:server:"  # in certificates of `tidelock cert new`, before the cluster's name


class Error(Exception):
    """A refusal. `name` is for programs, the text for people; `details` of a recipe's refusal hold
    its `value`, with a `code`."""

    def __init__(self, name: str, message: str, details: Optional[Dict[str, Any]] = None) -> None:
        super().__init__(message if message.startswith(name) else "%s: %s" % (name, message))
        self.name, self.message, self.details = name, message, details or {}


def is_temporary(error: Error) -> bool:
    """Whether a retry can succeed, on this server or on another."""
    return error.name in AGAIN + ELSEWHERE and not error.details.get("persistent")


class Node(NamedTuple):
    """What stands at a path. `token` is the number of the transaction that created it."""
    data: Optional[bytes]
    version: int
    token: int
    stat: Dict[str, Any]


class Event(NamedTuple):
    """What a watch tells: `node` (stands there already), `ready` (those were all), `created`,
    `changed`, `deleted`; `lagged`: forget what you know of it, all nodes are told anew."""
    kind: str
    path: str
    data: Optional[bytes]
    zxid: int


class Closing:
    """Closed at the end of a `with` block."""

    def close(self) -> None:
        raise NotImplementedError

    def __enter__(self: Self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


# --- MessagePack ---


def pack(value: Any) -> bytes:
    """One value as MessagePack."""
    if value is None or isinstance(value, bool):
        return {None: b"\xc0", False: b"\xc2", True: b"\xc3"}[value]
    if isinstance(value, int):
        if -32 <= value < 128:
            return struct.pack("b" if value < 0 else "B", value)
        return struct.pack(">Bq", 0xd3, value) if value < 0 else struct.pack(">BQ", 0xcf, value)
    if isinstance(value, float):
        return struct.pack(">Bd", 0xcb, value)
    if isinstance(value, str):
        text = value.encode("utf-8", "surrogateescape")
        return struct.pack(">BI", 0xdb, len(text)) + text
    if isinstance(value, (bytes, bytearray)):
        return struct.pack(">BI", 0xc6, len(value)) + value
    if isinstance(value, dict):
        body = b"".join(pack(k) + pack(v) for k, v in value.items())
        return struct.pack(">BI", 0xdf, len(value)) + body
    if isinstance(value, (list, tuple)):
        return struct.pack(">BI", 0xdd, len(value)) + b"".join(map(pack, value))
    raise TypeError("MessagePack has no %s" % type(value).__name__)


NUMBERS = {0xca: ">f", 0xcb: ">d", 0xcc: ">B", 0xcd: ">H", 0xce: ">I", 0xcf: ">Q",
           0xd0: ">b", 0xd1: ">h", 0xd2: ">i", 0xd3: ">q"}
SIZES = {0xc4: ("b", ">B"), 0xc5: ("b", ">H"), 0xc6: ("b", ">I"), 0xd9: ("s", ">B"),
         0xda: ("s", ">H"), 0xdb: ("s", ">I"), 0xdc: ("a", ">H"), 0xdd: ("a", ">I"),
         0xde: ("m", ">H"), 0xdf: ("m", ">I")}


def unpack(data: bytes, at: int = 0) -> Tuple[Any, int]:
    """A value and where it ends; IndexError or struct.error when more bytes must come first."""
    code, at = data[at], at + 1
    if code < 0x80 or code >= 0xe0:
        return (code if code < 0x80 else code - 256), at
    if code in (0xc0, 0xc2, 0xc3):
        return {0xc0: None, 0xc2: False, 0xc3: True}[code], at
    if code in NUMBERS:
        return struct.unpack_from(NUMBERS[code], data, at)[0], at + struct.calcsize(NUMBERS[code])
    if code < 0xc0:
        kind, size = ("m", code & 15) if code < 0x90 else ("a", code & 15) if code < 0xa0 \
            else ("s", code & 31)
    else:
        kind, form = SIZES[code]
        size, at = struct.unpack_from(form, data, at)[0], at + struct.calcsize(form)
    if kind in "sb":
        if at + size > len(data):
            raise IndexError("more is to come")
        raw = bytes(data[at:at + size])
        return (raw.decode("utf-8", "surrogateescape") if kind == "s" else raw), at + size
    values: List[Any] = []
    for _ in range(size * 2 if kind == "m" else size):
        value, at = unpack(data, at)
        values.append(value)
    return (dict(zip(values[::2], values[1::2])) if kind == "m" else values), at


def is_too_deep(value: Any, levels: int) -> bool:
    if not isinstance(value, (dict, list, tuple)) or not value:
        return False
    inner = [*value, *value.values()] if isinstance(value, dict) else value
    return levels == 0 or any(is_too_deep(one, levels - 1) for one in inner)


def check_request(method: str, args: Sequence[Any], options: Dict[str, Any]) -> None:
    """Rejects a request that cannot be sent, which would otherwise be retried forever."""
    message = [0, 0, method, [*args, options]]
    if is_too_deep(message, DEPTH_MAX):
        raise Error("bad_params", "the request is nested more than %d levels deep" % DEPTH_MAX)
    try:
        size = len(pack(message))
    except (TypeError, ValueError, struct.error) as e:
        raise Error("bad_params", "the request cannot be encoded: %s" % e) from e
    if size > REQUEST_BYTES_MAX:
        raise Error("too_large", "the request exceeds 1 MiB")


# --- one connection; this and the session are used by the client's own thread alone ---


class Link:
    """Requests go out, answers find who asked, and `told` gets what the server says unasked."""

    def __init__(self, told: Callable[["Link", str, List[Any]], None]) -> None:
        self.told, self.msgid = told, 0
        self.writer: Any = None
        self.features: List[str] = []
        self.farewell = ""  # the reason in a `closing` notification
        self.unsent: List[int] = []  # the numbers of writes that have to be sent here, lowest first
        self.waiting: "Dict[int, asyncio.Future[Any]]" = {}
        self.lost: "asyncio.Future[Exception]" = asyncio.get_running_loop().create_future()

    async def open(self, address: str, seal: Optional[ssl.SSLContext], role: str) -> None:
        if address.startswith("unix:"):
            reader, self.writer = await asyncio.open_unix_connection(address[5:])
        else:
            host, port = re.fullmatch(ADDRESS, address).groups()  # type: ignore
            reader, self.writer = await asyncio.open_connection(host.strip("[]"), port or 7400,
                                                                ssl=seal)
            info = self.writer.get_extra_info
            info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if seal:
                check_role(host, role, info("peercert"))
        self.reading = asyncio.ensure_future(self.read(reader))

    async def read(self, reader: asyncio.StreamReader) -> None:
        data = bytearray()
        try:
            while True:
                got, at = await reader.read(1 << 18), 0
                if not got:
                    raise EOFError("the server closed the connection")
                data += got
                while not self.lost.done():  # events after `lagged` would hide the gap
                    try:
                        message, at = unpack(data, at)
                    except (IndexError, struct.error):
                        del data[:at]
                        break  # more is to come
                    if message[0] == 2:
                        self.told(self, *message[1:3])
                    else:
                        self.answered(*message[1:4])
        except Exception as e:  # pylint: disable=broad-except
            self.close(EOFError(self.farewell) if self.farewell else e)

    def answered(self, msgid: int, error: Any, result: Any) -> None:
        waiting = self.waiting.pop(msgid)
        if waiting.done():
            return  # nobody waits any more
        if error:
            waiting.set_exception(Error(error["name"], error["message"], error["details"]))
        else:
            waiting.set_result(result)

    def ask(self, method: str, *params: Any) -> "asyncio.Future[Any]":
        """Sends at once. An `Error` is the server's refusal, any other exception means that the
        link is lost."""
        answer = asyncio.get_running_loop().create_future()
        if self.lost.done():
            answer.set_exception(self.lost.result())
            return answer
        self.msgid += 1
        self.waiting[self.msgid] = answer
        self.writer.write(pack([0, self.msgid, method, list(params)]))
        return answer

    def close(self, why: Exception) -> None:
        if self.lost.done():
            return
        self.lost.set_result(why)
        if self.writer:
            self.writer.transport.abort()
        for waiting in self.waiting.values():
            if not waiting.done():
                waiting.set_exception(why)


def check_role(host: str, cluster: str, certificate: Dict[str, Any]) -> None:
    """The CA vouches for it already; here: that it is a server's, of the access file's cluster."""
    names = [name for _, name in certificate.get("subjectAltName", ())]
    roles = [name[len(ROLE):] for name in names if name.startswith(ROLE)]
    if roles and cluster and cluster not in roles:
        raise Error("wrong_cluster", "its certificate is for cluster " + roles[0])
    if not roles and host not in names and "*." + host.partition(".")[2] not in names:
        raise Error("unreachable", "its certificate is for %s, not for %s" % (names, host))


# --- one session, on one connection after the other ---


def read_access(file: str) -> Tuple[Dict[str, str], str]:
    """Lines `name = value`, then the CA."""
    text = ""
    if file:
        with open(file, encoding="utf-8") as opened:
            text = opened.read()
    head, dashes, ca = text.partition("-----BEGIN")
    lines = re.findall(r"^[ \t]*(\w+)[ \t]*=[ \t]*(.*?)[ \t\r]*$", head, re.M)
    return dict(lines), dashes + ca


class Write:
    """A write from its first copy to its final response, which the caller may not wait for."""

    def __init__(self, seq: int, method: str, args: Sequence[Any], options: Dict[str, Any]) -> None:
        self.seq, self.method, self.options = seq, method, options
        self.function = str(args[0]) if method == "call" and args else ""
        limit_ms = options.get("timeout_ms", 0)
        limited = isinstance(limit_ms, int) and limit_ms > 0
        self.deadline = time.monotonic() + limit_ms / 1000 if limited else math.inf
        self.rejected_at = math.inf
        self.unsure = False  # a copy without a response may still take effect
        self.withdrawn = False
        self.abandoned: Optional[Error] = None  # the rejection that ended the retries
        self.outcome: "asyncio.Future[Any]" = asyncio.get_running_loop().create_future()

    def should_abandon(self, error: Error) -> bool:
        now = time.monotonic()
        self.rejected_at = min(self.rejected_at, now)
        if self.abandoned or self.function.endswith((".release", ".resign")) \
                or self.method.startswith("user."):  # these methods lack the option
            return False
        if error.details.get("persistent") or self.withdrawn or now + 0.2 >= self.deadline:
            return True
        rejected_for = now - self.rejected_at
        return self.function != "election.campaign" and rejected_for >= RETRY_S[error.name]

    def fail(self, error: Error) -> None:
        if not self.outcome.done():
            self.outcome.set_exception(error)


class Session:
    def __init__(self, servers: str, access: str, cluster: str, timeout: float) -> None:
        self.access = access
        known, ca = read_access(access)
        servers = servers or known.get("servers", "") or os.environ.get("TIDELOCK_SERVERS", "")
        if not servers:
            raise Error("config", "no servers are named: set TIDELOCK_SERVERS")
        self.given = re.split(r"[\s,]+", servers.strip(", "))
        for address in self.given:
            if not re.fullmatch(ADDRESS, address):
                raise Error("config", "'%s' is no address: write host:port" % address)
        if access and not ca:
            raise Error("config", access + " is no access file: it holds no certificate of a CA")
        self.learnt: List[str] = []
        self.cluster, self.role = cluster, known.get("cluster", "")  # in hello; in certificates
        self.seal = ssl.create_default_context(cadata=ca) if ca else None
        if self.seal:
            self.seal.check_hostname = False  # check_role() looks whose it is
        self.id, self.secret, self.timeout = 0, b"", timeout
        self.until = 0.0  # it lives at least so long
        self.expiry: Optional[asyncio.TimerHandle] = None
        self.seq = 0
        self.open: Dict[int, bool] = {}  # the numbers of writes without an answer, lowest first
        self.newest, self.unacked = 0, 0  # the highest seq with a result; unacknowledged bytes
        self.ack_timer: Optional[asyncio.TimerHandle] = None
        self.grants: Set[Grant] = set()  # those still held
        self.background: "Set[asyncio.Future[Any]]" = set()
        self.closing = False
        self.watches: Dict[int, Watch] = {}  # by their numbers
        self.numbers = 0
        self.link: Optional[Link] = None
        self.over: Optional[Error] = None  # what ended it
        self.trouble = "no server was tried"

    async def begin(self, timeout: float) -> None:
        self.changed = asyncio.Event()
        self.tasks = [asyncio.ensure_future(self.live())]
        try:
            await asyncio.wait_for(self.linked(), timeout)
        except asyncio.TimeoutError:
            self.end(Error("unreachable", self.trouble))
            raise self.over from None  # type: ignore
        self.tasks.append(asyncio.ensure_future(self.keep()))

    async def close(self) -> None:
        self.closing = True
        for grant in list(self.grants):
            self.drop(grant, None)
        with contextlib.suppress(Error, asyncio.TimeoutError):  # else it expires by itself
            await asyncio.wait_for(self.ask("session.close", (self.id,), dict), 3)
        self.end(Error("closed", "this client was closed"))

    def spawn(self, work: "Coroutine[Any, Any, Any]") -> "asyncio.Future[Any]":
        """Starts a task whose `Error` needs no handling."""
        def finished(task: "asyncio.Future[Any]") -> None:
            self.background.remove(task)
            if not task.cancelled() and not isinstance(task.exception(), Error):
                task.result()  # the event loop logs any other exception
        task = asyncio.ensure_future(work)
        self.background.add(task)
        task.add_done_callback(finished)
        return task

    async def ask(self, method: str, args: Sequence[Any], options: Callable[[], Dict[str, Any]],
                  write: Optional[Write] = None) -> Any:
        """Asks until there is an answer. A write is done once all the same: its `seq` stays. On
        each connection writes go in that order, for a read between them waits for those before."""
        while True:
            link = await self.linked(write.seq if write else 0)
            if method in NEEDS and NEEDS[method] not in link.features:
                return None
            try:
                given = self.numbered(write, link) if write else options()
                answer = link.ask(method, *args, *([given] if given else []))
                if write:
                    self.sent(link, write.seq)
                    if write.withdrawn:
                        self.cancel(write)
                return await answer
            except Error as e:
                insists = e.name in AGAIN + ELSEWHERE and (write or method in UPKEEP)
                if not insists and not is_temporary(e):
                    raise
                if write and self.rejected(write, link, e):
                    continue
                if e.name in AGAIN or not is_temporary(e):
                    await asyncio.sleep(e.details.get("retry_ms", random.uniform(20, 200)) / 1000)
                else:
                    link.close(EOFError(str(e)))  # the other requests were not rejected
            except Exception:  # pylint: disable=broad-except
                if write:
                    write.unsure = True
                await asyncio.shield(link.lost)  # again on the next one

    def numbered(self, write: Write, link: Link) -> Dict[str, Any]:
        """The options of the write's next copy."""
        ack = next(iter(self.open)) - 1
        if ack >= self.newest:
            self.unacked = 0
        options: Dict[str, Any] = {**write.options, "session": self.id, "seq": write.seq,
                                   "ack": ack}
        if write.abandoned and "abandon" in link.features:
            options["abandon"] = True
        elif write.abandoned:  # on an older server, a guard that cannot hold has the same effect
            options["guard"] = [["/", (1 << 63) - 1]]
        return options

    def rejected(self, write: Write, link: Link, error: Error) -> bool:
        """Prepares the write's next copy. Returns true if the write is abandoned from now on."""
        bisect.insort(link.unsent, write.seq)
        if error.name not in REJECTED:
            write.unsure = True
        elif "abandon" in link.features and write.should_abandon(error):
            write.abandoned = error
            if not write.unsure:  # otherwise only the final response shows what happened
                write.fail(error)
            return True
        return False

    async def write(self, method: str, args: Sequence[Any], options: Dict[str, Any],
                    back: str = "") -> Any:
        """`back` is the function that returns what was granted when nobody waits any more."""
        check_request(method, args, options)
        write = Write(self.seq + 1, method, args, options)
        self.seq = write.seq
        self.open[write.seq] = True
        if self.link:
            self.link.unsent.append(write.seq)
        work = self.spawn(self.complete(write, args))  # for its number must get an answer
        try:
            return await write.outcome
        except asyncio.CancelledError:
            write.withdrawn = True
            self.cancel(write)
            if back:
                self.spawn(self.release_late(work, back))
            raise

    async def complete(self, write: Write, args: Sequence[Any]) -> Any:
        try:
            result = await self.ask(write.method, args, dict, write)
        except Error as e:
            self.done(write.seq, e.details)
            if e.name == "session_expired":
                self.end(e)
            confirmed = e.name in ("cancelled", "guard_failed")
            write.fail(write.abandoned if write.abandoned and confirmed else e)
            raise
        self.done(write.seq, result)
        if not write.outcome.done():
            write.outcome.set_result(result)
        return result

    def cancel(self, write: Write) -> None:
        """Follows each copy of a withdrawn call: a server ignores a cancellation that is early."""
        if write.method == "call":
            self.spawn(self.ask("call.cancel", (self.id, write.seq), dict))

    async def release_late(self, work: "asyncio.Future[Any]", back: str) -> None:
        await self.write("call", (back, (await work)["value"]), {})

    def done(self, seq: int, result: Any) -> None:
        del self.open[seq]
        self.sent(self.link, seq)  # the answer may have come on the connection before
        self.newest = max(self.newest, seq)
        self.unacked += RESULT_OVERHEAD_BYTES + len(pack(result))
        if self.unacked >= ACK_NOW_BYTES:
            self.acknowledge()
        elif self.unacked >= ACK_SOON_BYTES and not self.ack_timer:
            # The next write usually makes a separate request unnecessary.
            self.ack_timer = asyncio.get_running_loop().call_later(0.1, self.acknowledge)

    def acknowledge(self) -> None:
        """Lets the servers drop the results that follow a waiting call or the last write."""
        if self.ack_timer:
            self.ack_timer.cancel()
        self.ack_timer = None
        if self.unacked < ACK_SOON_BYTES or self.over:
            return
        self.unacked = 0
        through, waiting = self.newest, [seq for seq in self.open if seq < self.newest]
        if len(waiting) > ACK_EXCEPT_MAX:
            through, waiting = waiting[ACK_EXCEPT_MAX] - 1, waiting[:ACK_EXCEPT_MAX]
        self.spawn(self.ask("session.ack", (self.id, through, waiting), dict))

    def sent(self, link: Optional[Link], seq: int) -> None:
        """Lets the writes behind this one go."""
        if link and seq in link.unsent:
            link.unsent.remove(seq)
            self.changed.set()

    async def linked(self, seq: int = 0) -> Link:
        """The connection, as soon as there is one and it is this write's turn there."""
        while not self.over and (not self.link or self.link.lost.done()
                                 or self.link.unsent and self.link.unsent[0] < seq):
            self.changed.clear()
            await self.changed.wait()
        if self.over:
            raise self.over
        assert self.link
        return self.link

    async def live(self) -> None:
        """Makes one connection after the other."""
        turn = random.randrange(1000)
        while not self.over:
            servers = self.given + [a for a in self.learnt if a not in self.given]
            turn += 1
            link, address = Link(self.told), servers[turn % len(servers)]
            try:
                # A session leaves time for others; a refusal of the key takes a second.
                limit = self.timeout / 6 + 0.2 if self.id else 3
                await asyncio.wait_for(self.greet(link, address), limit)
                self.link, link.unsent = link, list(self.open)
                self.changed.set()
                for grant in self.grants:
                    self.spawn(self.check(grant))
                self.trouble = "%s: %s" % (address, await asyncio.shield(link.lost))
            except asyncio.CancelledError:  # the session ended, possibly during the handshake
                link.close(EOFError("the session has ended"))
                raise
            except Exception as e:  # pylint: disable=broad-except
                self.trouble = "%s: %s" % (address, e if str(e) else "no answer came in time")
                link.close(e)
                # What is refused before there is a session would be refused for ever.
                if not self.id and isinstance(e, Error) and not is_temporary(e):
                    self.end(e)
                if not self.id and isinstance(e, ssl.SSLError):
                    self.end(Error("unreachable", self.trouble))
            await asyncio.sleep(random.uniform(0.02, 0.2))

    async def greet(self, link: Link, address: str) -> None:
        """Says hello, and opens the session or attaches it."""
        await link.open(address, self.seal, self.role)
        options: Dict[str, Any] = {"members": True}
        if self.cluster:
            options["cluster"] = self.cluster
        key = read_access(self.access)[0].get("key")  # it may be another one by now
        if key:  # never in the clear: there is a CA, too
            options["key"] = key
        hello = await link.ask("hello", 2, options)
        self.cluster = hello["cluster"]  # from now on this one and no other
        link.features = hello.get("features", [])
        self.learn(hello["members"])
        sent = time.monotonic()
        if not self.id:
            made = await link.ask("session.open", {"timeout_ms": int(self.timeout * 1000)})
            self.id, self.secret = made["id"], made["secret"]
            self.timeout = made["timeout_ms"] / 1000
        else:
            try:
                await link.ask("session.attach", self.id, self.secret)
            except Error as e:
                if e.name in ("session_expired", "bad_secret"):
                    self.end(e)
                raise
        self.renewed(sent)

    def renewed(self, sent: float) -> None:
        """Moves the local deadline to one timeout after the renewal was sent."""
        self.until = max(self.until, sent + self.timeout)
        if self.expiry:
            self.expiry.cancel()
        left = self.until - time.monotonic()
        self.expiry = asyncio.get_running_loop().call_later(left, self.expire)

    def expire(self) -> None:
        self.end(Error("session_expired", "no server was reached: " + self.trouble))

    def learn(self, members: List[Dict[str, Any]]) -> None:
        named = [m["client"] for m in members]
        self.learnt = [a for a in named if a and not a.startswith(("0.0.0.0:", "[::]:"))]

    async def keep(self) -> None:
        """Renews the session after each third of its time, and leaves a server that is silent until
        half of it. By our own clock it lives for its time from when the renewal was sent."""
        while not self.over:
            await asyncio.sleep(self.timeout / 3)
            sent = time.monotonic()
            renewal = self.spawn(self.ask("session.renew", (self.id,), dict))
            while not renewal.done() and not self.over:
                await asyncio.wait([renewal], timeout=self.timeout / 6)
                if not renewal.done() and self.link:
                    self.link.close(EOFError("the server fell silent"))
            if renewal.exception():
                self.end(renewal.exception())  # type: ignore
            self.renewed(sent)

    def end(self, error: Error) -> None:
        """Nothing comes after this."""
        self.over = self.over or error
        if self.link:
            self.link.close(error)
        for watch in self.watches.values():
            watch.queue.put(error)
        for grant in list(self.grants):
            self.drop(grant, self.over)
        for task in self.tasks:
            task.cancel()
        self.changed.set()

    async def hold(self, grant: "Grant") -> None:
        if time.monotonic() >= self.until:  # the process was paused after the response arrived
            self.expire()
        if self.over:
            raise self.over
        self.grants.add(grant)
        self.spawn(self.check(grant))

    async def check(self, grant: "Grant") -> None:
        """Checks that the node exists, and subscribes this connection to its deletion."""
        try:
            state = await self.ask("grant.watch", (self.id, grant.path, grant.token), dict)
            if state and not state["held"]:
                self.drop(grant, Error("no_node", "the grant %s was deleted" % grant.path))
        except Error as e:
            self.drop(grant, e)

    def drop(self, grant: "Grant", error: Optional[Error]) -> None:
        if grant in self.grants:
            self.grants.remove(grant)
            grant.error = error
            grant.lost.set()

    async def release(self, grant: "Grant") -> None:
        self.drop(grant, None)  # before another client can acquire it
        await self.write("call", (grant.back, {"path": grant.path, "token": grant.token}), {})

    async def enter(self, watch: "Watch") -> None:
        self.numbers += 1
        watch.number = self.numbers
        self.watches[watch.number] = watch
        self.spawn(self.follow(watch))

    async def leave(self, watch: "Watch") -> None:
        if self.watches.pop(watch.number, None):
            watch.queue.put(Error("closed", "this watch was closed"))
            await self.ask("unwatch", (watch.number,), dict)

    async def follow(self, watch: "Watch") -> None:
        """Arms the watch on each connection: behind what was told, or from the beginning."""
        def options() -> Dict[str, Any]:
            begin = {"since": watch.since} if watch.since else {"snapshot": True}
            return {"value": True, "recursive": watch.recursive, **begin}
        while watch.number in self.watches:
            if watch.told and not watch.since:
                watch.queue.put(Event("lagged", watch.path, None, 0))
            try:
                await self.ask("watch", (watch.path, watch.number), options)
                watch.live = True
                assert self.link
                await asyncio.shield(self.link.lost)  # also when it is lost by now
            except Error as e:
                if e.name != "lagged":
                    watch.queue.put(e)
                    return
                watch.since = 0
            watch.live = False

    def told(self, link: Link, what: str, params: List[Any]) -> None:
        """What a server says unasked; what a later one may add is passed over."""
        zxid = params[0]
        if what == "members":
            self.learn(zxid)
        elif what == "closing":
            link.farewell = params[0]  # the error for a rejected `hello` may still follow
        elif what == "lagged":
            link.close(EOFError("this client was too slow"))  # watches go on with the next one
        elif what == "session_ended" and params[0] == self.id and not self.closing:
            self.end(Error("session_expired", "the server ended the session"))
        elif what == "ephemeral_deleted" and params[0] == self.id:
            path, token, by_owner = params[1:4]
            error = None if by_owner else Error("no_node", "the grant %s was deleted" % path)
            for grant in [g for g in self.grants if g.token == token and g.path == path]:
                self.drop(grant, error)
        elif what == "nodes" and params[1] in self.watches:
            watch = self.watches[params[1]]
            for path, changed, data, *_ in params[2]:
                watch.queue.put(Event("node", path, data, changed))
            watch.told = True
            if not params[3]:
                watch.queue.put(Event("ready", watch.path, None, zxid))
                watch.since = zxid
        elif what == "events":
            for numbers, kind, path, *data in params[1]:
                for number in numbers if isinstance(numbers, list) else [numbers]:
                    if number in self.watches and kind in ("created", "changed", "deleted"):
                        watch = self.watches[number]
                        watch.queue.put(Event(kind, path, data[0] if data else None, zxid))
                        watch.since = watch.since and zxid
        if what in ("events", "progress"):  # so much was told to all that are armed
            for watch in self.watches.values():
                if watch.live and watch.since:
                    watch.since = zxid


# --- what programs use ---


class Watch(Closing):
    """Iterate over it: what stands there, then each change, none left out."""

    def __init__(self, path: str, recursive: bool, close: Callable[[], None]) -> None:
        self.path, self.recursive, self.close = path, recursive, close  # type: ignore
        self.number = 0
        self.since = 0  # everything up to this zxid was told; 0: not even all that stands there
        self.told = self.live = False
        self.queue: "queue.Queue[Union[Event, Error]]" = queue.Queue()

    def next(self, timeout: Optional[float] = None) -> Optional[Event]:
        """The next event; None when none comes in so many seconds."""
        try:
            event = self.queue.get(timeout=timeout)
        except queue.Empty:
            return None
        if isinstance(event, Error):
            self.queue.put(event)  # also for whoever asks next
            raise event
        return event

    def __iter__(self) -> Iterator[Event]:
        return iter(self.next, None)


class Grant(Closing):
    """What this client holds: a lock, or the lead. As a `guard` of a write it makes sure that
    nobody else has got it since. Its `token` is higher than that of any holder before.

    The event `lost` is set when the grant ends. `error` is then the cause: `no_node` if its node
    was deleted, `session_expired`, or None if this client released it or was closed."""

    def __init__(self, client: "Client", grant: Dict[str, Any], back: str) -> None:
        self.client, self.path, self.token, self.back = client, grant["path"], grant["token"], back
        self.lost = threading.Event()
        self.error: Optional[Error] = None
        client._run(client._session.hold(self))

    @property
    def held(self) -> bool:
        """False once it is released or lost, or the session may be over by this machine's clock."""
        return not self.lost.is_set() and time.monotonic() < self.client._session.until

    def close(self) -> None:
        """Gives it back. When the session is over it is free by itself."""
        try:
            self.client._run(self.client._session.release(self))
        except Error:
            if not self.client._session.over:
                raise


class Client(Closing):
    """Opens a session.

    servers     "host:port,host:port"; one is enough. Else $TIDELOCK_SERVERS
    access      an access file, or one with the CA alone: encrypts. Else $TIDELOCK_ACCESS or
                $TIDELOCK_TLS
    cluster     its name: another one is refused
    session     seconds after which others get what this client held when it is gone
    timeout     seconds to wait for a first server
    """

    def __init__(self, servers: str = "", *, access: str = "", cluster: str = "",
                 session: float = 10, timeout: float = 10) -> None:
        access = access or os.environ.get("TIDELOCK_ACCESS", os.environ.get("TIDELOCK_TLS", ""))
        self._session = Session(servers, access, cluster, session)
        self._loop, self._lock, self._closed = asyncio.new_event_loop(), threading.Lock(), False
        threading.Thread(target=self._loop.run_forever, name="tidelock", daemon=True).start()
        try:
            self._run(self._session.begin(timeout))
        except BaseException:
            self.close()
            raise

    def get(self, path: str) -> Node:
        """The node, with all that was written before; `no_node` when there is none."""
        got = self.read("get", path)
        return Node(got["data"], got["stat"]["version"], got["stat"]["czxid"], got["stat"])

    def children(self, path: str) -> List[str]:
        """The names below a node, in order."""
        names: List[str] = []
        more: Dict[str, Any] = {}
        while True:
            page = self.read("children", path, **more)
            names += page["children"]
            if not page["more"]:
                return names
            more = {"after": names[-1]}

    def create(self, path: str, data: Data = None, *, guard: Optional[Grant] = None,
               **options: Any) -> str:
        """Creates a node and returns its path. Options: parents, ephemeral (it goes with the
        session), sequential (a number is put behind the path), container, ttl_ms."""
        return self.write("create", path, data, guard=guard, **options)["path"]

    def set(self, path: str, data: Data, version: int = -1, guard: Optional[Grant] = None) -> int:
        """Replaces a node's data and returns its version; `bad_version` unless it was at
        `version`."""
        done = self.write("set", path, data, guard=guard, version=version)
        return done["stat"]["version"]

    def delete(self, path: str, version: int = -1, guard: Optional[Grant] = None) -> None:
        """Deletes a node without children."""
        self.write("delete", path, guard=guard, version=version)

    def call(self, function: str, args: Any = None, wait: Optional[float] = None,
             back: str = "") -> Any:
        """Runs a recipe's function as one transaction. It may wait, for so many seconds at most."""
        limit = {} if wait is None else {"timeout_ms": max(1, int(wait * 1000))}
        return self._run(self._session.write("call", (function, args), limit, back))["value"]

    def lock(self, path: str, wait: Optional[float] = None) -> Grant:
        """Waits for the lock, for so many seconds at most: then `timeout`."""
        back = "lock.release"
        return Grant(self, self.call("lock.acquire", {"path": path}, wait, back), back)

    def lead(self, path: str, value: Optional[str] = None, wait: Optional[float] = None) -> Grant:
        """Stands for election and waits to lead. Others see `value`, such as an address."""
        back, args = "election.resign", {"path": path, "value": value}
        return Grant(self, self.call("election.campaign", args, wait, back), back)

    def leaders(self, path: str) -> Iterator[Optional[str]]:
        """The value of who leads now, and of each who leads later; None while nobody does."""
        after = None
        while True:
            seen = self.call("election.observe", {"path": path, "after": after}) or {}
            yield seen.get("value")
            after = seen.get("after", 0)

    def watch(self, path: str, recursive: bool = False) -> Watch:
        """What stands there, then each change; with `recursive` of all nodes below it, too."""
        watch = Watch(path, recursive, lambda: self._run(self._session.leave(watch)))
        self._run(self._session.enter(watch))
        return watch

    def read(self, method: str, *args: Any, **options: Any) -> Any:
        """Asks any method that changes nothing: stat, tree, query, ..."""
        check_request(method, args, options)
        return self._run(self._session.ask(method, args, lambda: options))

    def write(self, method: str, *args: Any, guard: Optional[Grant] = None, **options: Any) -> Any:
        """Asks any method that takes a session: multi, touch, delete_tree, copy, ..."""
        if guard:
            options["guard"] = [[guard.path, guard.token]]
        return self._run(self._session.write(method, args, options))

    def close(self) -> None:
        """Ends the session: what it held is free at once."""
        with contextlib.suppress(Error):
            self._run(self._session.close())
        with self._lock:
            self._closed = True
        self._loop.call_soon_threadsafe(self._loop.call_later, 0.1, self._loop.stop)

    def _run(self, work: "Coroutine[Any, Any, Any]") -> Any:
        """Has the client's thread do it."""
        with self._lock:
            if self._closed:
                work.close()
                raise Error("closed", "this client was closed")
            future = asyncio.run_coroutine_threadsafe(work, self._loop)
        try:
            return future.result()
        except BaseException:
            future.cancel()  # such as a KeyboardInterrupt: nobody waits any more
            raise
