"""protocol_basics.py -- `tidelockd --print-protocol` is enough to write a first client in any
language.

Method: Debian's python3-msgpack with its default settings, and pynvim's unmodified MessagePack-RPC
client, against one server. npm's msgpack5rpc and neovim behave the same way.
"""
import os
import socket
import sys
from typing import Any

import msgpack
from pynvim.msgpack_rpc import tcp_session

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import Cluster, begin, rule, run, same, wait_for  # noqa: E402

begin(60)
cluster = Cluster(1)
host, port = cluster.addresses[0].rsplit(":", 1)
PROTO_1_LATER = 3  # no server speaks it yet


class Plain:
    """A socket with an unconfigured msgpack decoder."""

    def __init__(self) -> None:
        self.socket = socket.create_connection((host, int(port)), 10)
        self.unpacker = msgpack.Unpacker()

    def __enter__(self) -> "Plain":
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def send(self, *message: Any) -> None:
        self.socket.sendall(msgpack.packb(message))

    def receive(self) -> Any:
        """The next message; None when the server has closed the connection."""
        while True:
            for message in self.unpacker:
                return message
            got = self.socket.recv(1 << 16)
            if not got:
                return None
            self.unpacker.feed(got)

    def ask(self, method: Any, *params: Any) -> Any:
        """Returns the response's raw error and result."""
        self.send(0, 7, method, params)
        message = self.receive()
        while message[:2] == [2, "progress"]:  # a connection with a watch can get one at any time
            message = self.receive()
        same(message[:2], [1, 7], "the head of an answer")
        return message[2:]

    def result(self, method: Any, *params: Any) -> Any:
        error, result = self.ask(method, *params)
        same(error, None, "the error of %r" % (method,))
        return result


def member() -> dict[str, Any]:
    return {"id": 1, "client": cluster.addresses[0]}


@rule
def a_client_with_default_settings_reads_every_answer() -> None:
    greetings: list[list[Any]] = [[], [2], [{"members": True}],
                                  [2, {"colour": "blue", "members": True}]]
    for params in greetings:
        with Plain() as c:
            hello = c.result("hello", *params)
            same((hello["proto"], hello["members"]), (2, [member()]), "hello %r" % params)
            same({type(name) for name in hello["features"]}, {str}, "features")
            told = c.result("status")["members"]
            same([m["id"] for m in told], [1], "members of status")
            same(c.result("member.list")["members"][0]["kind"], "voter", "member.list")


@rule
def a_result_has_a_packed_stat_only_if_hello_asks_for_it() -> None:
    with Plain() as named, Plain() as packed:
        named.result("hello")
        packed.result("hello", {"packed_stat": True})

        def stat() -> dict[str, Any]:
            return dict(named.result("stat", "/packed")["stat"])

        for request in (["create", "/packed", b"a", {"ttl_ms": 600000}], ["set", "/packed", b"bc"],
                        ["touch", "/packed"], ["get", "/packed"], ["stat", "/packed"],
                        ["children", "/packed"], ["watch", "/packed", 1]):
            same(packed.result(*request)["stat"], list(stat().values()), request[0])
        same(packed.result("watch", "/missing", 2)["stat"], None, "a missing node")
        same(packed.result("tree", "/packed")["nodes"][0]["stat"], stat(), "tree")
        same(packed.result("multi", [["stat", "/packed"]])["results"][0]["stat"], stat(), "multi")
        named.result("delete", "/packed")


@rule
def changes_of_the_members_are_told_in_the_form_of_hello() -> None:
    with Plain() as c:
        c.result("hello", {"members": True})
        c.send(0, 8, "member.add", ["127.0.0.1:1", {"client": "127.0.0.1:2"}])
        note = c.receive()
        while note[0] != 2:
            note = c.receive()
        same(note[1:], ["members", [[member(), {"id": 2, "client": "127.0.0.1:2"}]]], "the notice")
        c.send(0, 9, "member.remove", [2])
        while note[:2] != [1, 9]:
            note = c.receive()
        same(note[2], None, "its removal")


@rule
def protocol_1_answers_as_it_always_did() -> None:
    with Plain() as c:
        c.unpacker = msgpack.Unpacker(strict_map_key=False)
        hello = c.result("hello", 1)
        same((hello["proto"], hello["members"]), (1, {1: cluster.addresses[0]}), "hello")
        told = c.result("status")["members"]
        same((list(told), told[1]["kind"]), ([1], "voter"), "members of status")


@rule
def maps_of_recipes_have_text_for_keys() -> None:
    recipe = """local keys = {}
    function keys.odd(tx, args) return { [3] = { [-1] = "a" }, b = 1 } end
    function keys.no(tx, args) tx:fail("no", { [3] = 1 }) end
    return keys"""
    with Plain() as c:
        c.result("hello")
        c.result("create", "/tidelock/recipes/keys", recipe, {"parents": True})
        for method in ("call", "query"):
            same(c.result(method, "keys.odd", {})["value"], {"3": {"-1": "a"}, "b": 1}, method)
        same(c.ask("call", "keys.no", {})[0]["details"]["value"]["3"], 1, "details")


@rule
def a_protocol_that_is_not_spoken_is_refused_with_those_that_are() -> None:
    with Plain() as c:
        for proto in (0, PROTO_1_LATER, 1 << 40):
            error = c.ask("hello", proto)[0]
            same((error["name"], error["details"]), ("bad_protocol", {"min": 1, "max": 2}),
                 "hello %d" % proto)
        same(c.result("hello", 2)["proto"], 2, "the next try")


@rule
def texts_of_type_bin_are_taken_everywhere() -> None:
    with Plain() as c:
        c.result(b"hello", {b"cluster": cluster_name()})
        czxid = c.result(b"create", b"/bin", b"1", {b"parents": True})["stat"]["czxid"]
        same(c.result(b"get", b"/bin", {b"consistency": b"any"})["data"], b"1", "data")
        c.result(b"multi", [[b"set", b"/bin", b"2"], [b"check", b"/bin"]],
                 {b"guard": [[b"/bin", czxid]]})
        c.result(b"watch.many", [[1, b"/bin", {b"value": True}]])
        same(c.result(b"call", b"counter.add", {b"path": b"/n", b"by": 2})["value"]["value"], 2,
             "a recipe's answer")


@rule
def an_error_that_shows_what_was_given_can_be_read() -> None:
    """Decoders reject a str that is not UTF-8, and with it the whole response."""
    with Plain() as c:
        c.result("hello")
        session = {"session": c.result("session.open")["id"]}
        for method, *params in (("get", b"/\xff"), ("create", b"/\xff", b""), (b"\xff",),
                                ("get", "/", {b"\xff": 1}), ("call", b"\xff.f", None),
                                ("call", b"lock.\xff", None),
                                ("multi", [["delete", b"/\xff"]]),
                                ("call", "lock.acquire", {"path": b"/\xff"}),
                                ("call", "lock.acquire", {b"\xff": 1})):
            options = [dict(session, seq=1)] if method in ("multi", "call") else []
            error = c.ask(method, *params, *options)[0]
            assert error["code"] < 0, error
            assert "\\xff" in error["message"] or "?" in error["message"], error


def cluster_name() -> bytes:
    with Plain() as c:
        return bytes(c.result("hello")["cluster"], "ascii")


@rule
def floats_without_a_fraction_are_integers() -> None:
    """msgpack-lite sends integers above 32 bits as floats, and R sends all numbers so."""
    with Plain() as c:
        c.result("hello", 2.0)
        c.result("create", "/floats", "x")
        c.result("set", "/floats", "y", {"version": 0.0})
        grant = c.result("call", "counter.add", {"path": "/far", "by": float(1 << 33)})
        same(grant["value"]["value"], 1 << 33, "a recipe's integer")
        same(c.ask("set", "/floats", "z", {"version": 0.5})[0]["name"], "bad_option", "0.5")


@rule
def notifications_before_hello_do_no_harm() -> None:
    with Plain() as c:
        for name, params in (("client_info", ["me", {}]), (b"client_info", [b"me"]), ("x", None)):
            c.send(2, name, params)
        same(c.result("hello")["node"], 1, "hello")


@rule
def a_call_before_hello_is_told_what_to_do() -> None:
    for data in (b"", b"x" * 10000):  # the second exceeds the limit before the handshake
        with Plain() as c:
            error = c.ask("create", "/early", data)[0]
            same(error["name"], "no_hello", "the error")
            assert '[0, 1, "hello", []]' in error["message"], error["message"]


@rule
def whoever_is_disconnected_hears_why() -> None:
    for sent, part in ((msgpack.packb([0, 7, "get", {"path": "/"}]), "parameters"),
                       (msgpack.packb({"method": "hello"}), "a message must be an array"),
                       (b"GET / HTTP/1.1\r\n\r\n", "a message must be an array")):
        with Plain() as c:
            c.socket.sendall(sent)
            last = c.receive()
            text = last[2]["message"] if last[0] == 1 else last[2][0]
            assert part in text, last
            same(c.receive(), None, "what follows")


@rule
def a_standard_library_connects_and_calls() -> None:
    session = tcp_session(host, int(port))  # it notifies the server at once
    same(session.request("hello")["members"], [member()], "hello")
    same(session.request("create", "/nvim", "x")["path"], "/nvim", "create")
    same(session.request("get", "/nvim")["data"], b"x", "get")
    same(session.request("call", "counter.add", {"path": "/calls"})["value"]["value"], 1, "call")
    session.close()


def timer(local: int, remote: int) -> int:
    """Returns the kernel's timer for the server's end of a connection; 2 is keepalive."""
    with open("/proc/net/tcp", encoding="ascii") as file:
        for line in file.readlines()[1:]:
            word = line.split()
            if (int(word[1].split(":")[1], 16), int(word[2].split(":")[1], 16)) == (local, remote):
                return int(word[5].split(":")[0], 16)
    return -1


@rule
def the_server_probes_clients_that_are_silent() -> None:
    with Plain() as c:
        c.result("hello")
        own = c.socket.getsockname()[1]
        wait_for(lambda: timer(int(port), own) == 2, "a keepalive timer runs")


run(cluster.log_tails)
