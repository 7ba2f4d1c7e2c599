"""time_shares.py -- each kind of expensive work makes way for another user.

Method: a new secured server for each rule. The rules check order, counters and data, but no time.
"""
import contextlib
import os
import re
import signal
import socket
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import begin, pack, refusal, rule, run, same, wait_for  # noqa: E402

begin(180)


@contextlib.contextmanager
def server():
    """Yields the cluster, and a connection of each of the users bob and eve."""
    own = Secured(1)
    own.add_user("bob", "@monitor /", "own bob_* /app")
    own.add_user("eve", "@monitor /", "read /app")
    with own.root() as root:
        root.call("create", "/app", b"")
    try:
        with own.connect("bob") as bob, own.connect("eve") as eve:
            yield own, bob, eve
    finally:
        own.servers[0].end()


def assert_is_paused(own, eve, work):
    def pauses():
        return int(re.search(r'limit="user-work-percent"} (\d+)', own.metrics(0)).group(1))

    def was_paused():
        eve.call("stat", "/app")
        work()
        return pauses() > before
    before = pauses()
    wait_for(was_paused, "the work is paused")


@rule
def messages_with_many_values_wait_for_their_users_share_of_time():
    request = pack([0, 9, "ping", [{"unknown": [1] * 500000}]])

    def work():
        bob.send_raw(request * 2)
        refusal(bob, "ping")
    with server() as (own, bob, eve):
        assert_is_paused(own, eve, work)


@rule
def replays_wait_for_their_users_share_of_time_and_miss_no_event():
    deep = "/app" + "/a" * 490

    def work():
        for _ in range(2):
            bob.call("watch", deep + "/0", 1, recursive=True, since=before)
            bob.call("unwatch", 1)
            same([note[0] for note in bob.notes if note[0] != "progress"], ["events"])
            bob.notes.clear()
    with server() as (own, bob, eve):
        bob.call("create", deep, b"", parents=True)
        for first in 0, 1000:
            bob.call("multi", [["create", "%s/%d" % (deep, first + i), b""] for i in range(1000)])
        before = bob.call("touch", "/app")["zxid"]
        bob.call("delete_tree", deep)
        eve.call("watch", "/app/other", 1, recursive=True)
        assert_is_paused(own, eve, work)


@rule
def logins_are_not_reported_as_a_user_who_reached_a_limit():
    def log_in_together():
        clients = [own.tls.wrap_socket(socket.create_connection(own.addresses[0].split(":")))
                   for _ in range(100)]
        requests = pack([0, 1, "hello", [1, {"key": own.keys["bob"]}]])
        requests += pack([0, 2, "ping", []]) * 500
        os.kill(own.servers[0].pid, signal.SIGSTOP)
        for client in clients:
            with contextlib.suppress(OSError):  # on a slow machine, the first ones time out
                client.sendall(requests)
        os.kill(own.servers[0].pid, signal.SIGCONT)
        for client in clients:
            with client, contextlib.suppress(OSError):
                client.recv(1)
    with server() as (own, _, _):
        log_in_together()
        assert "unauthenticated)" not in repr(own.status(0)["limits_reached"])


@rule
def a_large_backlog_arrives_whole_and_in_order():
    with server() as (own, bob, _):
        values = [bytes([i]) * 1000000 for i in range(2)]
        for i, value in enumerate(values):
            bob.call("create", "/app/%d" % i, value)
        ids = [bob.send("multi", [["get", "/app/0"], ["get", "/app/1"]]) for _ in range(12)]
        wait_for(lambda: own.metric("client_unread_bytes") > 12 << 20, "a backlog exists")
        for i in ids:
            same([part["data"] for part in bob.answer(i)["results"]], values)


run()
