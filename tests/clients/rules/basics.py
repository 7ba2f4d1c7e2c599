"""Connecting, nodes, values and calls."""
from typing import Any

from context import Context, rule
from proxy import CAUSE
from tidelock import same, wait_for


@rule
def it_sends_hello_and_opens_a_session(s: Context) -> None:
    """The first request of a connection is `hello` with protocol 2 or 1. Then open a session."""
    s.connect()
    first = s.proxy.requests[0]
    same(first.method, "hello", "the first request")
    assert first.args in ([1], [2]), "it asks for the protocol %r" % first.args
    same(len(s.requests("session.open")), 1, "the number of sessions that it opened")


@rule
def put_creates_or_replaces_a_node(s: Context) -> None:
    """Send the method `put`, with the client's prefix and guards, and return the new version."""
    s.connect(prefix=s.path)
    s.driver.do("lock", "/lock", None)
    for version, data in enumerate((b"1", b"2")):
        same(s.driver.do("put", "/a/b", data, 0, "view:/lock"), version, "the version")
    same(s.other.insist("get", s.at("a/b"))["data"], b"2", "the data")
    s.driver.fails("node_exists", "put", "/a/b", b"3", 600000, None)
    s.driver.do("release", "/lock")
    s.driver.fails("guard_failed", "put", "/a/b", b"4", 0, "view:/lock")


@rule
def it_names_its_process_on_each_connection(s: Context) -> None:
    """Send `client.name` with program@host:pid, so that operators can identify a lock's holder."""
    s.connect()
    wait_for(lambda: s.requests("client.name"), "the client sends client.name")
    s.proxy.cut()
    wait_for(lambda: len(s.requests("client.name")) > 1, "the client repeats client.name")
    name = s.requests("client.name")[-1].args[0]
    assert "@" in name and name.endswith(":%d" % s.driver.process.pid) and len(name) < 64, name


@rule
def invalid_options_fail_immediately(s: Context) -> None:
    """Validate the addresses and the access file before you connect. A file without a CA
    certificate must not lead to an unencrypted connection."""
    text = s.connect_fails("config", servers="127.0.0.1:port")
    assert "127.0.0.1:port" in text, "the error does not name the address: " + text
    s.connect_fails("config", access=__file__)


@rule
def a_rejected_hello_fails_the_connect(s: Context) -> None:
    """An error from `hello` is permanent. Return its name and its message."""
    text = s.connect_fails("wrong_cluster", cluster="another")
    assert "cluster" in text, "the error does not name the cause: " + text


@rule
def a_user_limit_fails_the_connect(s: Context) -> None:
    """Before a session exists, return a persistent `busy` from `hello` or `session.open`. The error
    for `hello` follows the notification `closing`, so read until the connection ends."""
    for method in ("hello", "session.open"):
        s.proxy.rejections = [(method, "persistent busy")] * 10  # a client may try other servers
        text = s.connect_fails("busy")
        assert CAUSE in text, "the error does not include the server's message: " + text


@rule
def it_creates_reads_and_sets_nodes_by_version(s: Context) -> None:
    """Data is sent as bin or str, and is returned as bin. Errors keep the server's names."""
    s.connect()
    same(s.driver.do("create", s.at("node"), b"\x00\xff", {}), s.at("node"), "the path created")
    same(s.driver.do("get", s.at("node")), [b"\x00\xff", 0], "data and version")
    same(s.driver.do("set", s.at("node"), b"two", 0, None), 1, "the version after a set")
    s.driver.fails("bad_version", "set", s.at("node"), b"three", 0, None)
    s.driver.fails("node_exists", "create", s.at("node"), b"", {})
    s.driver.fails("no_node", "get", s.at("nothing"))
    s.driver.fails("not_empty", "delete", s.path)
    large = bytes(range(256)) * 2000
    s.driver.do("create", s.at("large"), large, {})
    assert s.driver.do("get", s.at("large"))[0] == large, "half a megabyte of data was changed"
    same(s.driver.do("children", s.path), ["large", "node"], "the children")
    s.driver.do("delete", s.at("large"))
    same(s.exists(s.at("large")), False, "whether a deleted node exists")


@rule
def a_recipe_takes_and_returns_structured_values(s: Context) -> None:
    """Arguments and results of `call` are MessagePack values. A call that a recipe rejects fails
    with `refused`."""
    s.connect()
    value = {"text": "gr\u00fc\u00df", "list": [1, -1, 2.5, True, {"deep": [[]]}], "many": 2 ** 40}
    same(s.driver.do("call", "echo.back", value), value, "the result")
    put = s.driver.do("call", "config.put", {"path": s.at("config"), "data": "a"})
    same(put["version"], 1, "the version of a configuration")
    s.driver.fails("refused", "call", "config.put",
                   {"path": s.at("config"), "data": "b", "version": 7})
    s.driver.fails("no_function", "call", "config.nonsense", {})


def expect_no_reconnection(s: Context) -> None:
    """Earlier connections do not count: on a busy machine, a client may leave a server that takes
    three seconds for the handshake or for `session.open`."""
    same(s.proxy.requests[-1].connection, s.requests("session.open")[-1].connection,
         "the number of the connection that the last request used")


@rule
def a_value_that_cannot_be_encoded_fails_alone(s: Context) -> None:
    """Encode a request in the caller, before it gets a `seq`."""
    s.connect()
    s.driver.do("lock", s.at("lock"), None)
    s.driver.fails("bad_params", "unencodable")
    s.driver.do("release", s.at("lock"))
    same([r.options["seq"] for r in s.requests("call")], [1, 2], "`seq` of the calls")
    expect_no_reconnection(s)


@rule
def a_request_that_cannot_be_sent_fails_alone(s: Context) -> None:
    """Check the size and nesting depth of a request before it gets a `seq`. A server closes the
    connection on such a request, so every retry would fail."""
    s.write("node", b"")
    s.connect()
    value: Any = 1
    for _ in range(12):  # the most that a recipe accepts
        value = [value]
    s.driver.fails("no_function", "call", "echo.missing", value)
    s.driver.fails("bad_params", "call", "echo.back", [[[value]]])
    s.driver.fails("too_large", "set", s.at("node"), bytes(1100000), None, None)
    s.driver.do("set", s.at("node"), b"after", None, None)
    expect_no_reconnection(s)


@rule
def additions_of_a_later_server_are_ignored(s: Context) -> None:
    """Ignore unknown notifications, unknown map keys and additional array elements."""
    s.connect()
    s.proxy.extended = True
    s.watch("node")
    s.driver.do("set", s.at("node"), b"1", None, None)
    s.expect_changes("node", [b"1"])
    s.proxy.cut()
    s.driver.do("set", s.at("node"), b"2", None, None)
    s.expect_changes("node", [b"2"])
