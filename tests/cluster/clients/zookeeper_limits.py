"""zookeeper_limits.py -- a server applies its ZooKeeper settings, and logs why it closes a
connection that exceeds a limit.

Method: one server with changed limits. tests/unit/server/t_zookeeper_limits.c has the other rules.
"""
import os
import socket
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import Server, begin, free_port, make_folder, rule, run, same, wait_for  # noqa: E402
import zk_client as zk  # noqa: E402

begin(60)
MESSAGE_BYTES_MAX = 0xfffff
port, address = free_port(), "127.0.0.1:%d" % free_port()
server = Server("--id", "1", "--data", make_folder() + "/data", "--client", address,
                "--admin", "off", "--zookeeper", "127.0.0.1:%d" % port,
                "--zookeeper-session-max-ms", "90000", "--zookeeper-watches-max", "2")
server.wait_serving(address)


def connect():
    return zk.Client(["127.0.0.1:%d" % port])


def is_closed(client):
    try:
        client.do(zk.SYNC, zk.text(b"/"))
    except zk.Lost:
        return True
    return False


@rule
def conf_reports_the_configured_session_timeouts():
    with socket.create_connection(("127.0.0.1", port), 10) as connection:
        connection.sendall(b"conf")
        text = connection.makefile().read()
    assert "minSessionTimeout=4000\nmaxSessionTimeout=90000\n" in text, text


@rule
def the_log_names_the_setting_when_a_connection_has_too_many_watches():
    client = connect()
    codes = [client.do(zk.EXISTS, zk.seen(path, True))[0] for path in ("/a", "/b", "/c")]
    same(codes, [zk.NO_NODE, zk.NO_NODE, zk.QUOTA_EXCEEDED], "no server would restore the third")
    assert not is_closed(client)
    wait_for(lambda: 'zookeeper-watches-max" limit=2 ' in server.text(), "the log line")


@rule
def a_watch_on_a_path_that_is_too_long_keeps_the_connection():
    client = connect()
    same(client.do(zk.EXISTS, zk.seen("/" + "n" * 4096, True))[0], zk.NO_NODE)
    assert not is_closed(client)


@rule
def the_largest_request_is_served_and_a_larger_one_is_logged():
    client = connect()
    data = b"x" * (MESSAGE_BYTES_MAX - 8 - len(zk.create("/large")))
    same(client.do(zk.CREATE, zk.create("/large", data))[0], zk.OK)
    same(len(client.get("/large")), len(data))

    def is_logged():  # the server logs one such line a second
        other = connect()
        other.sock.sendall(struct.pack(">i", MESSAGE_BYTES_MAX + 1))
        assert is_closed(other)
        return "the client's request is too large" in server.text()
    wait_for(is_logged, "the log line")


run()
