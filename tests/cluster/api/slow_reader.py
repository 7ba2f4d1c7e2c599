"""slow_reader.py -- responses that wait for buffer space keep their order.

Method: one server. A client requests far more than the connection can buffer, and starts reading
only after the server has stopped responding.
"""
import os
import sys
from typing import List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (Connection, Server, begin, free_port, make_folder, rule,  # noqa: E402
                      run, same)

LARGE, MANY = 500000, 80  # in total, more bytes than the sockets and the server buffer

begin(60)
address = "127.0.0.1:%d" % free_port()
server = Server("--id", "1", "--client", address, "--data", make_folder(), "--admin", "off")
server.wait_serving(address)
other = Connection(address)
other.call("create", "/large", bytes(LARGE))
other.call("create", "/count", b"0")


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


run()
