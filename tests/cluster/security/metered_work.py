"""metered_work.py -- no product of two quantities stalls a server or affects another user's
watches (core/server/clients/meter.h).

Method: one secured server. The rules check outcomes, peak memory and CPU time, but no elapsed time.
"""
import os
import socket
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import (Connection, Server, begin, free_port, loop_cpu_s,  # noqa: E402
                      make_folder, pack, refusal, rule, run, same, wait_for)
import zk_client as zk  # noqa: E402

begin(180)
cluster = Secured(1)
root = cluster.root(cluster.leader())
for user in "greedy", "modest":
    cluster.add_user(user, "read /app")
NODES = ["/app/%d" % i for i in range(1000)]
root.call("multi", [["create", path, b""] for path in ["/app"] + NODES])

port, address = "127.0.0.1:%d" % free_port(), "127.0.0.1:%d" % free_port()
folder = make_folder()
open_server = Server("--id", "1", "--data", folder, "--client", address, "--admin", "off",
                     "--zookeeper", port, "--log-keep-bytes", str(256 << 20))
open_server.wait_serving(address)
CHECK, MULTI_READ, ADD_WATCH, SYSTEM_ERROR, DELETED = 13, 22, 106, -1, 2


def peak_mib():
    with open("/proc/%d/status" % cluster.servers[0].pid, encoding="ascii") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) // 1024


def watcher(user, count, path, options=lambda i: {"recursive": True}):
    c = cluster.connect(user)
    for first in range(0, count, 1000):
        c.call("watch.many", [[i + 1, path, options(i)]
                              for i in range(first, min(first + 1000, count))])
    return c


def notes_of(c, readable="/app"):
    c.call("stat", readable)
    notes, c.notes = [note for note in c.notes if note[0] != "progress"], []
    return notes


@rule
def watches_times_operations_lag_early_and_only_for_their_user():
    with watcher("greedy", 20000, "/app") as greedy, watcher("modest", 1, "/app") as modest:
        before = peak_mib()
        zxid = root.call("multi", [["set", path, b"x"] for path in NODES])["zxid"]
        same(notes_of(greedy), [["lagged", [zxid - 1, list(range(1, 20001))]]])
        same([len(note[1][1]) for note in notes_of(modest)], [1000])
        assert peak_mib() - before < 64


@rule
def a_burst_reaches_every_connection_of_every_user():
    watchers = [watcher("greedy", 2, "/app") for _ in range(100)] + [watcher("modest", 1, "/app")]
    root.call("multi", [["set", path, b"y"] for path in NODES])
    for c in watchers:
        same([(note[0], len(note[1][1])) for note in notes_of(c)], [("events", len(NODES))])
        c.close()


@rule
def a_value_is_sent_once_to_a_connection_however_its_watches_alternate():
    with watcher("greedy", 600, "/app/0", lambda i: {"value": i % 2 == 0}) as c:
        root.call("set", "/app/0", bytes(1000000))
        (name, (_, events)), = notes_of(c)
        same((name, events), ("events", [
            [list(range(1, 601, 2)), "changed", "/app/0", bytes(1000000)],
            [list(range(2, 601, 2)), "changed", "/app/0"]]))


@rule
def requests_that_no_meter_counts_still_end_their_connections_slice():
    own = "127.0.0.1:%d" % free_port()
    server = Server("--id", "1", "--data", make_folder(), "--client", own, "--admin", "off")
    server.wait_serving(own)
    rules = "".join("allow read write /apps/team-%04d/config\n" % i for i in range(999))
    with Connection(own, timeout=60) as c:
        c.call("create", "/tidelock/access/users/role", rules.encode(), parents=True)
        c.send_raw(pack([0, 99, "user.allow", ["role", "read /gone", {"remove": True}]]) * 1000)
        for _ in range(1000):
            c.receive()
    server.end()
    assert "an iteration of the event loop was slow" not in server.text(), server.text()


@rule
def writes_that_no_meter_counts_still_end_the_leaders_turn():
    """Each removal reads all users and all keys."""
    own = Secured(1)
    with own.root() as c:
        for first in range(0, 3000, 100):
            for number in [c.send("user.add", "u%d" % i) for i in range(first, first + 100)]:
                c.answer(number)
        c.send_raw(b"".join(pack([0, 99, "user.remove", ["u%d" % i]]) for i in range(150)))
        for _ in range(150):
            same(c.receive()[2], None)
    assert "an iteration of the event loop was slow" not in own.servers[0].text()


@rule
def a_multi_whose_work_no_meter_counts_ends_by_the_clock():
    """Each copy passes the marks of 20,000 deleted nodes, in two gaps that displace each other."""
    own = "127.0.0.1:%d" % free_port()
    flags = "--id", "1", "--data", make_folder(), "--client", own, "--admin", "off"
    deleted = ["/d/%s%d" % (gap, i) for gap in "bn" for i in range(10000)]
    server = Server(*flags)
    server.wait_serving(own)
    with Connection(own, timeout=120) as c:
        c.call("multi", [["create", path, b""] for path in ("/d", "/d/a", "/d/m", "/d/z")])
        for first in range(0, len(deleted), 1000):
            c.call("multi", [["create", path, b""] for path in deleted[first:first + 1000]])
    server.end()
    server = Server(*flags)
    server.wait_serving(own)
    with Connection(own, timeout=120) as c:
        for first in range(0, len(deleted), 1000):
            c.call("multi", [["delete", path] for path in deleted[first:first + 1000]])
        before = loop_cpu_s(server.pid)
        outcome = refusal(c, "multi", [["copy", "/d", "/c%d" % i] for i in range(1000)])
        assert loop_cpu_s(server.pid) - before < 10
        assert (outcome, refusal(c, "stat", "/c0")) in (("too_large", "no_node"), ("ok", "ok"))
    server.end()


@rule
def a_listing_without_data_does_not_read_large_nodes():
    def loop_read_bytes():
        with open("/proc/{0}/task/{0}/io".format(open_server.pid), encoding="ascii") as file:
            return int(file.readline().split()[1])

    names = ["%03d" % i for i in range(150)]  # more than the cache holds
    with Connection(address, timeout=60) as c:
        for name in names:
            c.call("create", "/large/" + name, bytes(1000000), parents=True)
        before = loop_read_bytes()
        page = c.call("tree", "/large", data=False)
        paths = [node["path"] for node in page["nodes"]]
        while page["more"]:  # the CPU time of the reads decides the size of a page
            page = c.call("tree", "/large", data=False, after=paths[-1])
            assert page["nodes"] or not page["more"]
            paths += [node["path"] for node in page["nodes"]]
        same(paths, ["/large"] + ["/large/" + name for name in names])
        print("# read %d bytes" % (loop_read_bytes() - before))
        assert loop_read_bytes() - before < 50 * 1000000


@rule
def large_values_for_many_watchers_wait_for_memory_and_all_arrive():
    def value_watcher():  # a Unix socket buffers little
        c = Connection("unix:" + os.path.join(folder, "admin.sock"), timeout=60)
        c.call("watch", "/values", 1, recursive=True, value=True)
        return c

    paths = ["/values/%d" % i for i in range(5)]
    with Connection(address, timeout=60) as writer:
        writer.call("create", "/values", b"")
        slow = [value_watcher() for _ in range(60)]  # their events exceed 256 MiB
        for path in paths:
            writer.call("create", path, bytes(1000000))
    for c in slow:
        same([note[1][1][0][2] for note in notes_of(c, "/")], paths)
        c.close()


def client_with_logins():
    client = zk.Client([port], 40000)
    for i in range(100):
        login = struct.pack(">i", 0) + zk.text(b"digest") + zk.text(b"user%d:secret" % i)
        same(client.do(zk.AUTH, login)[0], zk.OK)
    return client


def create_with_acl(client, path, entries):
    acl = b"".join(struct.pack(">i", 31) + zk.text(scheme) + zk.text(name)
                   for scheme, name in entries)
    return client.do(zk.CREATE, zk.text(path) + zk.text(b"") + struct.pack(">i", len(entries))
                     + acl + bytes(4))[0]


@rule
def repeated_acl_entries_times_logins_take_linear_time():
    client, before = client_with_logins(), loop_cpu_s(open_server.pid)
    same(create_with_acl(client, b"/auth", [(b"auth", b"")] * 60000), zk.OK)
    assert loop_cpu_s(open_server.pid) - before < 5  # a quadratic search takes half a minute
    same(struct.unpack_from(">i", client.do(6, zk.text(b"/auth"))[1])[0], 100)


def multi_read(client, path, count, kind=zk.GET):
    read = struct.pack(">i?i", kind, False, -1) + zk.seen(path)
    return client.do(MULTI_READ, read * count + struct.pack(">i?i", -1, True, -1))[0]


@rule
def reads_times_acl_entries_times_logins_fail_at_the_limit():
    client = client_with_logins()
    same(create_with_acl(client, b"/acl", [(b"digest", b"u%d:h" % i) for i in range(600)]), zk.OK)
    same([multi_read(client, "/acl", count) for count in (10, 20000)], [zk.OK, SYSTEM_ERROR])


@rule
def reads_times_children_fail_at_the_limit():
    with Connection(address, timeout=60) as c:
        c.call("multi", [["create", path, b""] for path in ["/app"] + NODES])
    client = zk.Client([port], 40000)
    same([multi_read(client, "/app", count, zk.CHILDREN) for count in (2, 2000)],
         [zk.OK, SYSTEM_ERROR])


@rule
def the_children_of_a_long_path_cost_more_to_list():
    client, short, long = zk.Client([port], 40000), "/s", "/" + "l" * 3990
    for parent in short, long:
        create_all(client, [parent] + ["%s/%d" % (parent, i) for i in range(100)])
    same([multi_read(client, parent, 130, zk.CHILDREN) for parent in (short, long)],
         [zk.OK, SYSTEM_ERROR])


@rule
def a_long_set_watches_continues_in_pieces_and_reports_each_path_once():
    client, paths = zk.Client([port], 40000), ["/m%d" % i for i in range(30000)]
    body = struct.pack(">qi", 0, len(paths)) + b"".join(zk.text(p.encode()) for p in paths)
    first, second = client.ask(zk.SET_WATCHES, body + bytes(8)), client.ask(zk.GET, zk.seen("/"))
    same((client.answer(first)[0], len(client.events)), (zk.OK, len(paths)))
    same(client.answer(second)[0], zk.OK)
    assert client.events == [(DELETED, path) for path in paths]


def multi_body(kind, bodies):
    head = struct.pack(">i?i", kind, False, -1)
    return b"".join(head + body for body in bodies) + struct.pack(">i?i", -1, True, -1)


def create_all(client, paths, flags=0):
    for i in range(0, len(paths), 200):
        creates = [zk.create(path, flags=flags) for path in paths[i:i + 200]]
        same(client.do(zk.MULTI, multi_body(zk.CREATE, creates))[0], zk.OK)


def large_directory(client, path):
    """The server keeps its listing for a few seconds after each read."""
    create_all(client, [path] + ["%s/%0500d" % (path, i) for i in range(2001)])


@rule
def the_listings_of_a_connection_do_not_multiply_the_cost_of_its_events():
    client, deep = zk.Client([port], 40000), "/d" * 500
    directories = ["/%03500d" % i for i in range(4)]
    for path in directories:
        large_directory(client, path)
    for depth in range(1, 501):
        same(client.do(ADD_WATCH, zk.text(b"/d" * depth) + struct.pack(">i", 1))[0], zk.OK)
    with Connection(address, timeout=60) as c:
        def seconds_of(ops):
            before = loop_cpu_s(open_server.pid)
            c.call("multi", ops)
            same(client.do(zk.EXISTS, zk.seen("/"))[0], zk.OK)
            return loop_cpu_s(open_server.pid) - before
        paths = ["%s/%d" % (deep, i) for i in range(900)]
        seconds_of([["create", path, b"", {"parents": True}] for path in paths[:1]])
        seconds_of([["create", path, b""] for path in paths[1:]])
        sets = [["set", path, b""] for path in paths]
        without = seconds_of(sets)
        for path in directories:
            same(client.do(zk.CHILDREN, zk.seen(path))[0], zk.OK)
        assert min(seconds_of(sets) for _ in range(2)) < 2 * without + 0.05


@rule
def a_zookeeper_multi_that_must_fail_does_not_keep_its_paths_while_it_waits():
    def resident_mib():
        with open("/proc/%d/statm" % open_server.pid, encoding="ascii") as statm:
            return int(statm.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") >> 20

    client, body = zk.Client([port], 40000), multi_body(CHECK, [zk.at("bad"), zk.at("/" * 1000000)])
    with Connection(address, timeout=60) as mirror:
        mirror.call("create", "/mirrored", b"")
        mirror.call("mirror.enable", "/mirrored", lease_ms=10000)
        mirror.call("watch", "/mirrored", 1, recursive=True)
        wait_for(lambda: mirror.call("mirror.lease", 1)["lease_ms"], "it has a lease")
        before = resident_mib()
        xids = [client.ask(zk.SET, zk.text(b"/mirrored") + zk.at("")),  # it waits for the lease
                client.ask(zk.SYNC, zk.text(b"/"))]
        xids += [client.ask(zk.MULTI, body) for _ in range(600)]
        grown_mib = resident_mib() - before
        mirror.call("unwatch", 1)
    same({client.answer(xid)[0] for xid in xids}, {zk.OK})
    assert grown_mib < 350, "%d MiB" % grown_mib  # a sanitizer keeps 256 MiB of freed memory


@rule
def a_dump_ends_after_8_mib():
    client, (host, number) = zk.Client([port], 40000), port.split(":")
    create_all(client, ["/%03999d" % i for i in range(2200)], zk.EPHEMERAL)
    with socket.create_connection((host, int(number)), 20) as s, s.makefile("rb") as dump:
        s.sendall(b"dump")
        same(dump.read().count(b"\t/"), 2097)
    client.do(zk.CLOSE)


run(cluster.log_tails)
