"""rejected_writes.py -- a rejected request affects neither later requests nor the session.

Method: the test speaks the protocol itself, so that it can send what no client library would.
"""
import os
import sys
from typing import Any, Dict, List, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (PATIENT, Cluster, Connection, Refused, Session, begin, refusal,  # noqa: E402
                      rule, run, same)

begin(60)
cluster = Cluster(3, *PATIENT)

# The mistake, the method, its arguments, its options, and the expected error.
Wrong = Tuple[str, str, List[Any], Dict[str, Any], str]
WRONG: List[Wrong] = [
    ("an unknown option", "set", ["/a", b"x"], {"colour": 1}, "bad_option"),
    ("an option of a wrong type", "set", ["/a", b"x"], {"version": "new"}, "bad_option"),
    ("an option out of range", "set", ["/a", b"x"], {"version": 1 << 40}, "bad_option"),
    ("an argument of a wrong type", "set", ["/a", 7], {}, "bad_params"),
    ("an argument too few", "set", ["/a"], {}, "bad_params"),
    ("an argument too many", "set", ["/a", b"x", b"y"], {}, "bad_params"),
    ("a bad path", "set", ["a//b", b"x"], {}, "bad_path"),
    ("a path that is too long", "set", ["/" + "a" * 2000, b"x"], {}, "too_large"),
    ("an unknown method", "append", ["/a", b"x"], {}, "unknown_method"),
    ("a bad guard", "set", ["/a", b"x"], {"guard": [["/a"]]}, "bad_option"),
    ("a guard that fails", "set", ["/a", b"x"], {"guard": [["/a", 1]]}, "guard_failed"),
    ("too much data", "set", ["/a", bytes(3 << 20)], {}, "too_large"),
    ("too much data in many parts", "multi", [[["create", "/a", bytes(600 << 10)]] * 9], {},
     "too_large"),
    ("a bad op", "multi", [[["paint", "/a"]]], {}, "bad_params"),
    ("too many ops", "multi", [[["check", "/"]] * 1025], {}, "too_large"),
    ("a bad name of a function", "call", ["acquire", {}], {}, "bad_params"),
    ("an unknown recipe", "call", ["nobody.has", {}], {}, "no_recipe"),
    ("too long a wait", "call", ["lock.acquire", {"path": "/l"}], {"timeout_ms": 1 << 40},
     "bad_option"),
]


@rule
def after_a_refused_write_the_next_one_and_the_renewal_go_on() -> None:
    for node in cluster.nodes:
        session = Session([cluster.nodes[node]])
        client = session.connection
        for what, method, args, options, want in WRONG:
            session.seq += 1
            options = dict(options, session=session.id, seq=session.seq)
            refused = client.send(method, *args, **options)  # pipelined: none waits for its answer
            renewed = client.send("session.renew", session.id)
            session.seq += 1
            written = client.send("create", "/n-", b"", sequential=True, session=session.id,
                                  seq=session.seq, ack=session.seq - 1)
            try:
                client.answer(refused)
                got = "ok"
            except Refused as e:
                got = e.name
            same(got, want, what)
            assert client.answer(written)["path"].startswith("/n-"), what
            client.answer(renewed)
        session.insist("session.close", session.id)


@rule
def a_malformed_message_that_is_also_too_large_only_closes_its_connection() -> None:
    limit = (1 << 20) + 4096
    for start in (b"\x93\x02\xa1x", b"\x94\x00\x01\xa3set"):
        session = Session(cluster.addresses)
        session.connection.send_raw(start + b"\xdd\x00\x20\x00\x00" + b"\xc0" * (limit - 100))
        with Connection(cluster.addresses[0]) as other:
            for _ in range(100):  # in each iteration, the server also reads from the first
                other.call("ping")
        session.connection.send_raw(b"\xc1" + b"\xc0" * 150)
        assert "0xc1" in repr(session.connection.receive())
    cluster.wait_equal()


@rule
def a_mended_request_takes_the_refused_ones_seq_and_is_done_once() -> None:
    session = Session(cluster.addresses)
    client = session.connection
    mine = {"session": session.id, "sequential": True}
    same(refusal(client, "create", "/m-", b"", colour=1, seq=1, **mine), "bad_option", "it")
    client.call("create", "/m-", b"", seq=2, **mine)
    with Connection(cluster.addresses[1]) as other:
        other.call("session.attach", session.id, session.secret)
        same(refusal(other, "create", "/m-", b"", colour=1, seq=1, **mine), "bad_option", "again")
        first = other.call("create", "/m-", b"", seq=1, **mine)
        same(other.call("create", "/m-", b"", seq=1, **mine), first, "the repeated one")
        same(len([n for n in other.call("children", "/")["children"] if n.startswith("m-")]), 2,
             "the nodes")


@rule
def a_write_whose_forerunner_never_comes_is_told_so_and_its_connection_goes_on() -> None:
    session = Session(cluster.addresses, 60000)
    client = session.connection
    client.socket.settimeout(20)
    late = client.send("set", "/", b"", session=session.id, seq=2)
    client.call("session.renew", session.id)
    read = client.send("get", "/")
    try:
        client.answer(late)
        raise AssertionError("it was done without the one before it")
    except Refused as e:
        same(e.name, "busy", "the refusal")
        assert "seq 1 is missing" in str(e), e
    client.answer(read)
    client.call("set", "/", b"", session=session.id, seq=1)
    client.call("set", "/", b"", session=session.id, seq=2)


@rule
def nobody_uses_up_the_seq_of_a_session_that_is_not_theirs() -> None:
    session = Session(cluster.addresses)
    with Connection(cluster.addresses[0]) as other:
        same(refusal(other, "set", "/", b"", colour=1, session=session.id, seq=1), "bad_option",
             "the refusal")
    with Connection(cluster.addresses[0]) as other:
        other.call("session.attach", session.id, session.secret)
        same(other.call("session.attach", session.id, session.secret)["last"], 0, "its last seq")


@rule
def a_seq_that_is_repeated_with_another_request_gets_the_first_result() -> None:
    session = Session(cluster.addresses)
    client = session.connection
    mine = {"session": session.id, "seq": 1}
    first = client.call("set", "/", b"x", **mine)
    root = client.call("stat", "/")["stat"]["czxid"]
    for method, args in (("multi", [[["check", "/"]]]), ("delete_tree", ["/none"]),
                         ("create", ["/none", b""]), ("call", ["counter.add", {"path": "/c"}])):
        got = client.call(method, *args, guard=[["/", root]] * 3, **mine)
        if isinstance(got, dict) and "zxid" in got:
            same(got["zxid"], first["zxid"], method)
    same(refusal(client, "stat", "/none"), "no_node", "the node")


run(cluster.log_tails)
