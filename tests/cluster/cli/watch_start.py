"""watch_start.py -- `tidelock watch` keeps running once its watch is armed.

The command starts with a read that checks whether the cluster is reachable. A proxy drops that
read, as a server does that fails right after it has armed the watch.
"""
import os
import socket
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (  # noqa: E402
    TIDELOCK, Closed, Cluster, Connection, adopt, begin, make_folder, pack, rule, run, same)

TIMEOUT_MS = 1500

begin(60)
cluster = Cluster(1)
dropped = threading.Event()


class Accepted(Connection):
    def dial(self, address, timeout):
        return address.accept()[0]


def forward(source, sink):
    try:
        while True:
            message = source.receive()
            if message[0] == 0 and message[2] == "stat":
                dropped.set()
            else:
                sink.send_raw(pack(message))
    except Closed:
        pass


def proxy(listener):
    client = Accepted(listener, hello=False)
    server = Connection(cluster.addresses[0], 60, hello=False)
    threading.Thread(target=forward, args=(server, client), daemon=True).start()
    forward(client, server)


@rule
def a_watch_outlives_the_timeout_of_its_first_read():
    path = os.path.join(make_folder(), "proxy")
    listener = socket.create_server(path, family=socket.AF_UNIX)
    threading.Thread(target=proxy, args=(listener,), daemon=True).start()
    watch = subprocess.Popen([TIDELOCK, "watch", "/w", "--servers", "unix:" + path, "--timeout",
                              "%dms" % TIMEOUT_MS], stdout=subprocess.PIPE, text=True)
    adopt(watch.pid)
    same(watch.stdout.readline().split()[1:], ["armed", "/w"], "the first line")
    assert dropped.wait(10), "the command sent no read"
    time.sleep(TIMEOUT_MS / 1000 + 0.5)
    with cluster.connect(1) as connection:
        connection.call("create", "/w", b"")
    same(watch.stdout.readline().split()[1:], ["created", "/w"], "the second line")


run(cluster.log_tails)
