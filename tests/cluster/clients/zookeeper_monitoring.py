"""zookeeper_monitoring.py -- the four-letter commands report what the server's clients did.

Method: one server, two ZooKeeper sessions with known requests, nodes and watches, and one client
of the native protocol, which these commands must not list.
"""
import itertools
import os
import re
import resource
import socket
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (Connection, Server, begin, free_port, make_folder, rule, run,  # noqa: E402
                      same, wait_for)
import zk_client as zk  # noqa: E402

begin(60)
VERSION = "3.8.0-tidelock, built on 01/01/2026 00:00 GMT"
NODES = 4  # the root, and three of the clients
port, address, data = free_port(), "127.0.0.1:%d" % free_port(), make_folder() + "/data"
started = time.time()
server = Server("--id", "1", "--data", data, "--client", address, "--admin", "off",
                "--zookeeper", "127.0.0.1:%d" % port)
server.wait_serving(address)
native = Connection(address)
ann, bob = sorted((zk.Client(["127.0.0.1:%d" % port], 30000) for _ in range(2)),
                  key=lambda client: client.session)
for client, paths in ((bob, ["/b"]), (ann, ["/c", "/a"])):
    for path in paths:
        same(client.do(zk.CREATE, zk.create(path, b"12345", zk.EPHEMERAL))[0], zk.OK)
for client, kind, path in ((bob, zk.GET, "/b"), (bob, zk.EXISTS, "/a"), (ann, zk.GET, "/c"),
                           (ann, zk.GET, "/b"), (ann, zk.CHILDREN, "/b")):
    same(client.do(kind, zk.seen(path, True))[0], zk.OK)


def command(word, at=port):
    with socket.create_connection(("127.0.0.1", at), 10) as connection:
        connection.sendall(word.encode())
        return connection.makefile().read()


def fields(text, separator):
    return dict(line.split(separator, 1) for line in text.splitlines() if separator in line)


def connection_of(client, text):
    """The values that `cons` or `stat` lists for a client."""
    found = re.search(r"^ /127\.0\.0\.1:%d\[1\]\((.*)\)$" % client.sock.getsockname()[1],
                      text, re.M)
    assert found, text
    return fields(found.group(1).replace(",", "\n"), "=")


@rule
def srvr_and_stat_describe_the_server():
    for word in ("srvr", "stat"):
        got = fields(command(word), ": ")
        low, average, high = map(int, got.pop("Latency min/avg/max").split("/"))
        assert low <= average <= high <= (time.time() - started) * 1000, (low, average, high)
        same(got, {"Zookeeper version": VERSION, "Received": "10", "Sent": "8",
                   "Connections": "2", "Outstanding": "0", "Mode": "standalone",
                   "Zxid": hex(native.call("status")["zxid"]),
                   "Node count": str(NODES)}, word)


@rule
def stat_and_cons_list_each_zookeeper_connection():
    same(connection_of(bob, command("stat")), {"queued": "0", "recved": "4", "sent": "3"})
    for word in ("stat", "cons"):
        assert re.search(r"(^|Clients:\n)( /.*\)\n){3}\n", command(word)), command(word)
    for client, operation, requests in ((ann, "GETC", 5), (bob, "EXIS", 3)):
        got = connection_of(client, command("cons"))
        assert abs(int(got["est"]) / 1000 - started) < 60, got
        assert int(got["minlat"]) <= int(got["avglat"]) <= int(got["maxlat"]) < 60000, got
        same([got[key] for key in ("sid", "lop", "to", "lcxid", "lzxid", "recved")],
             ["0x%016x" % client.session, operation, "30000", hex(requests), hex(client.zxid),
              str(requests + 1)])


@rule
def mntr_has_a_value_for_each_key_that_monitors_read():
    got = fields(command("mntr"), "\t")
    same((got.pop("zk_version"), got.pop("zk_server_state")), (VERSION, "standalone"))
    got = {key.removeprefix("zk_"): int(value) for key, value in got.items()}
    assert got.pop("min_latency") <= got.pop("avg_latency") <= got.pop("max_latency")
    assert got.pop("uptime") <= (time.time() - started) * 1000
    assert got.pop("approximate_data_size") >= 15
    files = len(os.listdir("/proc/%d/fd" % server.pid))
    assert abs(got.pop("open_file_descriptor_count") - files) <= 3
    same(got, {"packets_received": 10, "packets_sent": 8, "num_alive_connections": 2,
               "outstanding_requests": 0, "znode_count": NODES,
               "watch_count": 5, "ephemerals_count": 3,
               "max_file_descriptor_count": resource.prlimit(server.pid,
                                                             resource.RLIMIT_NOFILE)[0]})


@rule
def conf_and_envi_describe_the_configuration_and_the_machine():
    got = fields(command("conf"), "=")
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    fit = max(files - max(1024, files // 16), files // 2)
    same(int(got.pop("maxClientCnxns")), min(fit, 1000000) * 75 // 100)
    assert 0 < int(got.pop("minSessionTimeout")) < int(got.pop("maxSessionTimeout"))
    same(got, {"clientPort": str(port), "secureClientPort": "-1", "dataDir": data,
               "dataLogDir": data, "tickTime": "2000", "serverId": "1"})
    got, system = fields(command("envi"), "="), os.uname()
    assert got.pop("user.name")
    same(got, {"zookeeper.version": VERSION, "host.name": system.nodename,
               "os.name": system.sysname, "os.arch": system.machine, "os.version": system.release})


@rule
def dump_lists_the_ephemeral_nodes_of_each_session():
    same(command("dump"), "SessionTracker dump:\nephemeral nodes dump:\n"
         f"Sessions with Ephemerals (2):\n{ann.session:#x}:\n\t/a\n\t/c\n{bob.session:#x}:\n\t/b\n")


@rule
def watches_are_listed_by_session_and_by_path():
    same(command("wchs"), "2 connections watching 3 paths\nTotal watches:5\n")
    native.call("watch", "/native", 1)
    a, b = "0x%016x" % ann.session, "0x%016x" % bob.session
    same(command("wchc"), f"{a}\n\t/b\n\t/c\n{b}\n\t/a\n\t/b\n\n")
    same(command("wchp"), f"/a\n\t{b}\n/b\n\t{a}\n\t{b}\n/c\n\t{a}\n\n")


@rule
def a_watch_report_ends_after_8_mib_of_paths():
    for i in range(2100):
        ann.do(zk.EXISTS, zk.seen("/%04095d" % i, True))
    same(command("wchp").count("/0"), 2048)


@rule
def a_server_without_a_leader_reports_that_it_is_not_serving():
    same((command("ruok"), command("isro")), ("imok", "rw"))
    members = ",".join("%d=127.0.0.1:%d" % (node, free_port()) for node in (1, 2, 3))
    alone = free_port()
    other = Server("--id", "1", "--members", members, "--data", make_folder(), "--admin", "off",
                   "--client", "127.0.0.1:%d" % free_port(), "--zookeeper", "127.0.0.1:%d" % alone)
    wait_for(lambda: " zookeeper=" in other.text(), "the server listens")
    same((command("ruok", alone), command("isro", alone)), ("imok", "null"))
    for word in ("srvr", "stat", "mntr"):
        same(command(word, alone), "This ZooKeeper instance is not currently serving requests\n")


@rule
def an_expensive_response_is_reused_for_a_second():
    def count():
        return int(fields(command("mntr"), "\t")["zk_ephemerals_count"])

    def add(name):
        same(ann.do(zk.CREATE, zk.create(name.ljust(4000, "x"), b"", zk.EPHEMERAL))[0], zk.OK)

    for i in range(300):
        add("/many%d" % i)
    names = ("/more%d" % i for i in itertools.count())

    def misses_a_new_node():
        before = count()
        add(next(names))
        return count() == before

    wait_for(misses_a_new_node, "a response is reused")
    stale = count()
    add(next(names))
    wait_for(lambda: count() > stale, "the response is renewed")


@rule
def a_watch_report_limits_its_lookups_of_directories():
    """On a server of its own, because the watches of earlier rules would fill the report."""
    at, native_at = free_port(), "127.0.0.1:%d" % free_port()
    Server("--id", "1", "--data", make_folder() + "/data", "--client", native_at, "--admin", "off",
           "--zookeeper", "127.0.0.1:%d" % at).wait_serving(native_at)
    client = zk.Client(["127.0.0.1:%d" % at], 30000)
    for i in range(300):
        client.do(zk.EXISTS, zk.seen("/%d" % i + "/d" * 500, True))
    assert "The list is incomplete" in command("wchc", at)


run()
