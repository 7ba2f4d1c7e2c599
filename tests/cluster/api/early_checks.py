"""early_checks.py -- invalid requests get their error also on the paths that come before the
usual validation: prefetching, admission and the rules for ZooKeeper writes.

Method: one server, which is restarted so that it prefetches.
"""
import os
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (Connection, Refused, Server, begin, free_port, make_folder,  # noqa: E402
                      pack, refusal, rule, run, same)

begin(60)
address = "127.0.0.1:%d" % free_port()
FLAGS = "--id", "1", "--data", make_folder(), "--client", address, "--admin", "off"
server = Server(*FLAGS)
server.wait_serving(address)
with Connection(address) as first:
    first.call("create", "/a/b", b"", parents=True)
server.end()
server = Server(*FLAGS)
server.wait_serving(address)


@rule
def a_cold_server_rejects_an_invalid_cursor():
    with Connection(address) as c:
        for path, after in ("/", "name"), ("/", "a/b"), ("/a", "/"), ("/a", "/b"), ("/a", "/a//b"):
            same(refusal(c, "tree", path, after=after), "bad_path", after)
        same([node["path"] for node in c.call("tree", "/", after="/a")["nodes"]][0], "/a/b")


@rule
def an_invalid_path_is_rejected_after_the_guards_of_a_zookeeper_write():
    with Connection(address) as c:
        guards = [["alive", c.call("session.open")["id"]], ["absent", "/zookeeper/.acl"]]
        for path in "abc", "", "a/b", "//":
            error = refusal(c, "multi", guards + [["create", path, b""]])
            assert error in ("no_node", "bad_path"), error


@rule
def a_call_that_grows_too_large_is_rejected_and_uses_up_its_sequence_number():
    floats = b"\xdd" + struct.pack(">I", 120000) + (b"\xca" + struct.pack(">f", 1e10)) * 120000
    with Connection(address, hello=False, timeout=30) as c:
        c.call("hello", 2)
        session = c.call("session.open")["id"]
        # These wait for the first sequence number, and fill the connection's room for calls.
        waiting = [c.send("call", "lock.state", {"path": "/l", "x": bytes(1000000)},
                          session=session, seq=seq) for seq in range(2, 16)]
        c.send_raw(b"\x94\x00" + pack(1000) + pack("call") + b"\x93" + pack("lock.state") +
                   floats + pack({"session": session, "seq": 1}))
        errors = []
        for number in [1000] + waiting:
            try:
                c.answer(number)
            except Refused as error:
                errors.append(error.name)
        same(errors[0], "too_large")
        c.call("create", "/next", b"", session=session, seq=16)


run()
