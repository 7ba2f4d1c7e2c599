"""zookeeper_connections.py -- what ends a ZooKeeper connection, what the server logs and measures
about it, and listings that take several steps.

Method: one server, and raw connections for the messages that no client library sends.
"""
import os
import re
import socket
import struct
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (Connection, Server, begin, free_port, make_folder, rule, run,  # noqa: E402
                      same, wait_for)
import zk_client as zk  # noqa: E402

begin(120)
CHILDREN2, CHECK, MULTI_READ, COUNT, SET_WATCHES2, ADD_WATCH = 12, 13, 22, 104, 105, 106
SYSTEM_ERROR, BAD_BYTES, UNIMPLEMENTED, BAD_ARGUMENTS = -1, -5, -6, -8
CREATED, DELETED, CHANGED, CHILDREN_CHANGED = 1, 2, 3, 4
NAMES_AT_ONCE, LISTINGS_MAX, WATCHES_MAX = 2000, 4, 6
END = struct.pack(">i?i", -1, True, -1)

port, address = free_port(), "127.0.0.1:%d" % free_port()
server = Server("--id", "1", "--data", make_folder(), "--client", address, "--admin", "off",
                "--zookeeper", "127.0.0.1:%d" % port, "--zookeeper-watches-max", str(WATCHES_MAX))
server.wait_serving(address)
native = Connection(address)


def connect(timeout_ms=30000):
    return zk.Client(["127.0.0.1:%d" % port], timeout_ms)


def dial():
    return socket.create_connection(("127.0.0.1", port), 20)


def command(word):
    with dial() as connection:
        connection.sendall(word.encode())
        return connection.makefile().read()


def hello(zxid=0, timeout_ms=30000, session=0, secret=bytes(16)):
    return struct.pack(">iqiq", 0, zxid, timeout_ms, session) + zk.text(secret)


def response_to(message):
    """The response to a first message, or None if the server closes the connection."""
    with dial() as connection:
        connection.sendall(zk.text(message))
        stream = connection.makefile("rb")
        size = stream.read(4)
        return stream.read(struct.unpack(">i", size)[0]) if size else None


def is_closed(client):
    try:
        client.do(zk.SYNC, zk.text(b"/"))
    except zk.Lost:
        return True
    return False


def statistics(client):
    line = re.search(r"\((.*sid=0x%016x.*)\)" % client.session, command("cons")).group(1)
    return dict(pair.split("=") for pair in line.split(","))


def metric(name):
    return int(re.search(r"zk_%s\t(\d+)" % name, command("mntr")).group(1))


def multi(kind, bodies):
    return b"".join(struct.pack(">i?i", kind, False, -1) + body for body in bodies) + END


def paths(*lists):
    return b"".join(struct.pack(">i", len(each)) + b"".join(zk.text(p.encode()) for p in each)
                    for each in lists)


def names(body):
    at, found = 4, []
    for _ in range(struct.unpack_from(">i", body)[0]):
        size = struct.unpack_from(">i", body, at)[0]
        found.append(body[at + 4:at + 4 + size].decode())
        at += 4 + size
    return found


@rule
def a_malformed_connect_request_gets_no_response():
    same(len(response_to(hello(secret=None))), 36)
    same(response_to(hello() + b"\1")[36:], b"\0")
    for message in (b"", hello()[:8], hello(secret=None)[:-1], hello()[:-1]):
        same(response_to(message), None, repr(message))


@rule
def a_session_resumes_only_with_its_secret_and_at_most_its_timeout():
    client = connect(10000)
    expired = bytes(16) + zk.text(bytes(16))
    for secret in (bytes(16), client.secret[:15], client.secret + b"x", None):
        same(response_to(hello(session=client.session, secret=secret)), expired)
    same(response_to(hello(session=client.session + 1000, secret=client.secret)), expired)
    assert not is_closed(client)
    for asked, granted in ((20000, 10000), (9000, 9000)):
        same(response_to(hello(0, asked, client.session, client.secret)),
             struct.pack(">iiq", 0, granted, client.session) + zk.text(client.secret))
    assert is_closed(client)


@rule
def a_client_that_has_seen_a_later_zxid_is_rejected_and_logged_once():
    assert response_to(hello(zxid=-1))
    assert response_to(hello(zxid=native.call("status")["zxid"]))
    assert "higher zxid" not in server.text()
    started = time.monotonic()
    for _ in range(3):
        same(response_to(hello(zxid=0x7fffffffabcdef)), None)
    wait_for(lambda: "client_zxid=0x7fffffffabcdef server_zxid=0x" in server.text(), "the log line")
    assert server.text().count("higher zxid") <= 1 + (time.monotonic() - started) // 10


@rule
def a_message_without_a_whole_head_or_of_an_unknown_type_ends_the_connection():
    client = connect()
    client.send(bytes(7))
    assert is_closed(client)
    client = connect()
    same(client.do(9999)[0], UNIMPLEMENTED)
    assert is_closed(client)
    assert "too large" not in server.text()


@rule
def a_check_works_outside_a_multi():
    same(connect().do(CHECK, zk.at("/"))[0], zk.OK)


@rule
def a_truncated_request_is_an_error_and_keeps_the_connection():
    client = connect()
    for kind, body in ((zk.GET, zk.seen("/")), (zk.CREATE, zk.create("/t")),
                       (zk.CHILDREN, zk.seen("/")), (zk.DELETE, zk.at("/t")),
                       (zk.SET_WATCHES, bytes(8) + paths([], [], [])),
                       (zk.MULTI, multi(zk.DELETE, [zk.at("/t")])),
                       (MULTI_READ, multi(zk.GET, [zk.seen("/")]))):
        for size in (3, len(body) - 1):
            same(client.do(kind, body[:size]), (BAD_BYTES, b""), "request %d" % kind)


@rule
def a_message_may_arrive_byte_by_byte():
    client = connect()
    client.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for byte in zk.text(struct.pack(">ii", 7, zk.SYNC) + zk.text(b"/")):
        client.sock.sendall(bytes([byte]))
        time.sleep(0.005)
    same(client.answer(7), (zk.OK, zk.text(b"/")))


@rule
def pings_and_logins_have_the_heads_that_clients_expect():
    client = connect()
    same(client.do(zk.CREATE, zk.create("/heads"))[0], zk.OK)
    client.ask(zk.PING)
    same(struct.unpack(">iqi", client.frame()), (-2, client.zxid, zk.OK))
    xid = client.ask(zk.AUTH, bytes(4) + zk.text(b"digest") + zk.text(b"a:b"))
    same(struct.unpack(">iqi", client.frame()), (xid, 0, zk.OK))
    same(statistics(client)["lop"], "NA")
    same(statistics(connect())["lop"], "SESS")


@rule
def a_connection_has_at_most_16_kib_of_identities():
    client = connect()
    for name, code in ((b"a", zk.OK), (b"b", zk.OK), (b"a", zk.OK), (b"c", -115)):
        same(client.do(zk.AUTH, bytes(4) + zk.text(b"digest") + zk.text(name * 8000 + b":x"))[0],
             code)


@rule
def a_failing_trigger_is_a_system_error_and_its_time_is_the_latency():
    native.call("create", "/tidelock/recipes/slow", b"""return {
        on = { { path = "/slow", validate = "_spin" } },
        _spin = function() while true do end end }""", parents=True)
    client = connect()
    started = time.monotonic()
    same(client.do(zk.CREATE, zk.create("/slow")), (SYSTEM_ERROR, b""))
    first = int(statistics(client)["llat"])
    time.sleep(0.05)
    client.get("/")
    got = {key: int(value) for key, value in statistics(client).items() if "lat" in key}
    second = got["llat"]
    same(got, {"llat": second, "minlat": min(first, second), "maxlat": max(first, second),
               "avglat": (first + second) // 2})
    assert first + second <= (time.monotonic() - started) * 1000 - 40, (first, second)
    assert metric("min_latency") <= got["minlat"] <= got["maxlat"] <= metric("max_latency")
    assert int(statistics(client)["lresp"]) > 0
    native.call("delete", "/tidelock/recipes/slow")


@rule
def restored_watches_report_what_was_missed_and_stay_otherwise():
    writer, client = connect(), connect()
    for path in ("/w", "/w/changed", "/w/parent", "/w/same"):
        writer.do(zk.CREATE, zk.create(path))
    seen = struct.pack(">q", writer.zxid)
    writer.do(zk.SET, zk.text(b"/w/changed") + zk.text(b"x") + struct.pack(">i", -1))
    writer.do(zk.CREATE, zk.create("/w/parent/new"))
    same(client.do(SET_WATCHES2, seen + paths(
        ["/w/changed", "/w/same", "/w/gone"], ["/w/parent/new", "/w/later"],
        ["/w/parent", "/w/same", "/w/gone"], ["/w/changed"], ["/w/parent"]))[0], zk.OK)
    same(client.events, [(CHANGED, "/w/changed"), (DELETED, "/w/gone"), (CREATED, "/w/parent/new"),
                         (CHILDREN_CHANGED, "/w/parent"), (DELETED, "/w/gone")])
    client.events.clear()
    for path in ("/w/later", "/w/same/a", "/w/same/b", "/w/changed/a", "/w/changed/b",
                 "/w/parent/new/deep"):
        writer.do(zk.CREATE, zk.create(path))
    assert not is_closed(client)
    same(client.events, [(CREATED, "/w/later"), (CHILDREN_CHANGED, "/w/same"),
                         (CHILDREN_CHANGED, "/w/changed"), (CHILDREN_CHANGED, "/w/changed"),
                         (CREATED, "/w/parent/new/deep")])


@rule
def restoring_too_many_watches_ends_the_connection_without_a_reply():
    started = time.monotonic()
    for _ in range(3):
        client = connect()
        client.ask(zk.SET_WATCHES,
                   bytes(8) + paths([], ["/no%d" % i for i in range(WATCHES_MAX + 1)], []))
        same(client.sock.recv(1), b"")
    wait_for(lambda: "client has too many watches" in server.text(), "the log line")
    assert server.text().count("too many watches") <= 1 + (time.monotonic() - started) // 1


@rule
def a_reserved_node_is_never_reported_as_created():
    client = connect()
    same(client.do(ADD_WATCH, zk.text(b"/zookeeper") + struct.pack(">i", 1)), (zk.OK, bytes(4)))
    same(client.do(zk.CREATE, zk.create("/zookeeper/quota/q"))[0], zk.OK)
    assert not is_closed(client)
    same(client.events, [(CREATED, "/zookeeper/quota/q")])


@rule
def large_listings_take_no_watches_and_follow_changes():
    writer, reader = connect(), connect()
    parents = ["/l%d" % i for i in range(LISTINGS_MAX + 1)]
    children = ["%04d" % i for i in range(NAMES_AT_ONCE + 1)]
    for parent in parents:
        writer.do(zk.CREATE, zk.create(parent))
        for at in range(0, len(children), 700):
            writer.do(zk.MULTI, multi(zk.CREATE, [zk.create(parent + "/" + name)
                                                  for name in children[at:at + 700]]))
    watches = metric("watch_count")
    for parent in parents:
        same(names(reader.do(CHILDREN2, zk.seen(parent))[1]), children)
    assert metric("watch_count") <= watches
    writer.do(zk.CREATE, zk.create("/l4/new"))
    writer.do(zk.CREATE, zk.create("/l4/new/deeper"))
    writer.do(zk.DELETE, zk.at("/l4/0000"))
    writer.do(zk.SET, zk.text(b"/l4/0001") + zk.text(b"x") + struct.pack(">i", -1))
    for client in (writer, reader):
        same(names(client.do(zk.CHILDREN, zk.seen("/l4"))[1]), children[1:] + ["new"])
    same(reader.events, [])
    xids = [reader.ask(zk.DELETE, zk.at("/l0/0000")), reader.ask(zk.CREATE, zk.create("/l0/new")),
            reader.ask(zk.CHILDREN, zk.seen("/l0"))]
    same(names([reader.answer(xid) for xid in xids][-1][1]), children[1:] + ["new"])
    same(names(reader.do(zk.CHILDREN, zk.seen("/l1"))[1]), children)
    reader.drop()
    writer.do(zk.CREATE, zk.create("/l1/new"))
    same(names(writer.do(zk.CHILDREN, zk.seen("/l1"))[1]), children + ["new"])


@rule
def the_latency_of_pipelined_requests_is_at_most_the_time_that_they_took():
    client = connect()
    same([statistics(client)[key] for key in ("llat", "minlat", "avglat", "maxlat")], ["0"] * 4)
    started = time.monotonic()
    requests = [struct.pack(">ii", xid, zk.SYNC) + zk.text(b"/") for xid in range(1, 9)]
    client.sock.sendall(b"".join(map(zk.text, requests)))
    for xid in range(1, 9):
        same(client.answer(xid)[0], zk.OK)
    got = statistics(client)
    assert int(got["maxlat"]) <= (time.monotonic() - started) * 1000 + 2, got
    same([got[key] for key in ("queued", "recved", "sent", "lcxid")], ["0", "9", "8", "0x8"])


@rule
def a_write_over_a_quota_is_an_error_and_keeps_the_connection():
    client = connect()
    native.call("create", "/limited", b"")
    native.call("quota.set", "/limited", bytes=200)
    same(client.do(zk.CREATE, zk.create("/limited/a", bytes(300))), (zk.QUOTA_EXCEEDED, b""))
    same(client.do(zk.CREATE, zk.create("/limited/a"))[0], zk.OK)


@rule
def pipelined_ephemeral_creates_and_multis_each_get_their_own_result():
    client = connect()
    client.do(zk.CREATE, zk.create("/own"))
    requests, expected = [], []
    for i in range(1, 13):
        path = "/own/" + "n" * i
        create = zk.create(path, flags=zk.EPHEMERAL)
        if i % 3 == 0:
            requests.append((zk.MULTI, multi(zk.CREATE, [create])))
            expected.append((zk.OK, struct.pack(">i?i", zk.CREATE, False, 0)
                             + zk.text(path.encode()) + END))
        else:
            requests += [(zk.CREATE, create)] * 2
            expected += [(zk.OK, zk.text(path.encode())), (zk.NODE_EXISTS, b"")]
    client.sock.sendall(b"".join(zk.text(struct.pack(">ii", xid, kind) + body)
                                 for xid, (kind, body) in enumerate(requests, 100)))
    same([client.answer(100 + i) for i in range(len(requests))], expected)
    same(client.do(zk.CLOSE)[0], zk.OK)


@rule
def a_request_that_waits_for_earlier_ones_follows_their_large_replies():
    """The reads wait for the write, and then fill the output before the client reads it."""
    client = connect()
    native.call("create", "/wide/large", bytes(900000), parents=True)
    requests = [(zk.SET, zk.text(b"/wide") + zk.at(""))] + [(zk.GET, zk.seen("/wide/large"))] * 20
    requests.append((COUNT, zk.text(b"/wide")))
    client.sock.sendall(b"".join(zk.text(struct.pack(">ii", xid, kind) + body)
                                 for xid, (kind, body) in enumerate(requests, 100)))
    same([client.answer(100 + i)[0] for i in range(len(requests))], [zk.OK] * len(requests))


@rule
def a_create_with_an_invalid_name_reports_the_state_of_its_parent_first():
    client = connect()
    read_only = struct.pack(">ii", 1, 1) + zk.text(b"world") + zk.text(b"anyone")
    same(client.do(zk.CREATE, zk.text(b"/fixed") + zk.text(b"") + read_only + bytes(4))[0], zk.OK)
    client.do(zk.CREATE, zk.create("/free"))
    same([client.do(zk.CREATE, zk.create(parent + "/a\1"))[0]
          for parent in ("/free", "/fixed", "/absent")], [BAD_ARGUMENTS, zk.NO_AUTH, zk.NO_NODE])


@rule
def dump_and_mntr_stop_at_10000_ephemeral_nodes():
    client = connect()
    client.sock.settimeout(60)
    client.do(zk.CREATE, zk.create("/e"))
    for _ in range(11):
        client.do(zk.MULTI, multi(zk.CREATE, [zk.create("/e/", flags=3)] * 910))
    same(len(names(client.do(zk.CHILDREN, zk.seen("/e"))[1])), 10010)
    same((command("dump").count("\n\t/"), metric("ephemerals_count")), (10000, 10000))


@rule
def a_listing_of_more_than_32_mib_is_an_error_and_sets_no_watch():
    client = connect()
    client.sock.settimeout(60)
    client.do(zk.CREATE, zk.create("/big"))
    long_name = zk.create("/big/" + "n" * 1000, flags=zk.SEQUENTIAL)
    for _ in range(43):
        error, body = client.do(zk.MULTI, multi(zk.CREATE, [long_name] * 800))
        same((error, body[:9]), (zk.OK, struct.pack(">i?i", zk.CREATE, False, 0)))
    for _ in range(2):
        same(client.do(zk.CHILDREN, zk.seen("/big", True)), (SYSTEM_ERROR, b""))
        same(client.do(zk.CREATE, long_name)[0], zk.OK)
    same(client.events, [])


run()
