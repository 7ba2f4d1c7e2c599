"""slow_reader.py -- responses that wait for buffer space keep their order, and large responses
count against the connection's share.

Method: one server. A client requests far more than the connection can buffer, and starts reading
only after the server has stopped responding. The admin port counts the loop iterations.
"""
import os
import re
import sys
import urllib.request
from typing import List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (Connection, Server, begin, free_port, make_folder, rule,  # noqa: E402
                      run, same)

LARGE, MANY = 500000, 80  # in total, more bytes than the sockets and the server buffer
SLICE = 64 << 10          # response bytes per iteration: core/server/clients/share.h
QUERIES = 100
RECIPE = """
local large = {}
function large.answer() return ("x"):rep(%d) end
return large
""" % SLICE

begin(60)
address, admin = ("127.0.0.1:%d" % free_port() for _ in range(2))
server = Server("--id", "1", "--client", address, "--data", make_folder(), "--admin", admin)
server.wait_serving(address)
other = Connection(address)
other.call("create", "/large", bytes(LARGE))
other.call("create", "/count", b"0")
other.call("create", "/tidelock/recipes/large", RECIPE, parents=True)


def metric(name: str) -> int:
    with urllib.request.urlopen("http://%s/metrics" % admin, timeout=5) as answer:
        found = re.search(r"^tidelock_%s (\S+)$" % name, answer.read().decode(), re.M)
    assert found, "there is a metric " + name
    return int(float(found.group(1)))


@rule
def reads_that_wait_for_room_are_answered_in_order_and_show_no_older_state() -> None:
    client = Connection(address)
    asked: List[int] = []
    for _ in range(MANY):
        asked += [client.send("get", "/large"), client.send("get", "/count"),
                  client.send("stat", "/count")]
    for number in range(100):  # the waiting reads see some of these writes
        other.call("set", "/count", b"%d" % number)
    answers = []
    for number in range(len(asked)):
        answers.append(client.receive())
        if number % 10 == 0:
            other.call("set", "/count", b"x")
    same([answer[1] for answer in answers], asked, "order")
    versions = [answer[3]["stat"]["version"] for answer in answers]
    versions = [version for at, version in enumerate(versions) if at % 3 != 0]
    same(versions, sorted(versions), "versions of what was read")
    assert versions[-1] > versions[0], "some of them waited"
    client.close()


@rule
def large_answers_of_queries_leave_turns_to_others() -> None:
    client = Connection(address)
    before = metric("loop_turn_seconds_count")
    asked = [client.send("query", "large.answer", {}) for _ in range(QUERIES)]
    for msgid in asked:
        same(len(client.answer(msgid)["value"]), SLICE, "bytes")
    turns = metric("loop_turn_seconds_count") - before
    assert turns >= QUERIES, "%d turns for %d slices" % (turns, QUERIES)
    client.close()


run()
