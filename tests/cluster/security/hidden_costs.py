"""hidden_costs.py -- work and memory stay bounded where a short response does not show them.

Method: one secured server. The rules check memory and CPU time, but no elapsed time.
"""
import glob
import os
import signal
import socket
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import (Connection, Skip, begin, memory_kb, pack, refusal, rule, run,  # noqa: E402
                      same, wait_for)
import zk_client as zk  # noqa: E402

begin(120)
cluster = Secured(1, "--audit", "writes", "--user-work-percent", "0")
pid, root = cluster.servers[0].pid, cluster.root()
cluster.add_user("ann", "own ann_* /app")
cluster.cli("user", "allow", "anybody", "read,write", "/app", check=True)
LARGE = bytes(1000000)
CHECK, MULTI_READ = 13, 22
held = []  # connections stay open, so that no rule can reuse the memory of an earlier one
root.call("create", "/app/large", LARGE, parents=True)
root.call("create", "/app/medium", bytes(400000))


def zookeeper():
    c = zk.Client(cluster.zookeeper, 40000, cluster.tls)
    c.sock.settimeout(90)
    return c


def repeated(kind, body, count):
    return (struct.pack(">i?i", kind, False, -1) + body) * count + struct.pack(">i?i", -1, True, -1)


def skip_with_sanitizer(why):
    with open("/proc/%d/maps" % pid, encoding="utf-8") as maps:
        if "san.so" in maps.read():
            raise Skip(why)


def assert_little_memory(connect, count):
    skip_with_sanitizer("a sanitizer keeps freed memory")
    before = memory_kb(pid)
    held.extend(connect() for _ in range(count))
    grown_mib = (memory_kb(pid) - before) // 1024
    assert grown_mib < 70, "%d connections hold %d MiB" % (count, grown_mib)


def clients():
    return root.call("client.list")["clients"]


def cpu_seconds():
    with open("/proc/%d/task/%d/stat" % (pid, pid), encoding="ascii") as stat:
        return int(stat.read().split()[13]) / os.sysconf("SC_CLK_TCK")


@rule
def the_start_of_a_message_does_not_keep_the_buffer_of_the_previous_one():
    def connect():
        c = cluster.connect("ann")
        c.send_raw(pack([0, 9, "ping", [LARGE]]) + b"\x94")
        c.receive()
        return c
    assert_little_memory(connect, 100)


@rule
def a_zookeeper_connection_does_not_keep_the_paths_of_a_finished_multi():
    def connect():
        c = zookeeper()
        c.do(zk.MULTI, repeated(CHECK, zk.at("/" + "x" * 4000), 250))
        return c
    assert_little_memory(connect, 100)


@rule
def an_unread_error_does_not_keep_the_buffer_of_the_discarded_reply():
    def unread_bytes(c, kind, body):
        count = clients()[-1]["requests"]
        c.ask(kind, body)
        wait_for(lambda: clients()[-1]["requests"] > count and clients()[-1]["pending"] == 0,
                 "the request is answered")
        return clients()[-1]["unread_bytes"]

    def connect():
        c = zookeeper()
        c.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        wait_for(lambda: unread_bytes(c, zk.GET, zk.seen("/app/medium")), "the socket is full")
        unread_bytes(c, MULTI_READ, repeated(zk.GET, zk.seen("/app/large"), 40))
        return c
    assert_little_memory(connect, 6)


@rule
def denied_zookeeper_listings_do_not_take_the_slots_of_others():
    denied = ["/denied-%d" % i for i in range(4)]
    for parent in denied + ["/app/many"]:
        root.call("create", parent, b"")
        for part in range(3):
            root.call("multi", [["create", "%s/%d-%d" % (parent, part, i), b""]
                                for i in range(700)])
    one, other = zookeeper(), zookeeper()
    same([one.do(zk.CHILDREN, zk.seen(path))[0] for path in denied], [-102] * 4, "NoAuth")
    other.sock.settimeout(30)  # a slot would stay taken for a minute
    same(other.do(zk.CHILDREN, zk.seen("/app/many"))[0], zk.OK)
    one.drop()
    other.drop()


@rule
def a_denial_keeps_only_the_start_of_a_path_of_over_1024_bytes():
    c = zookeeper()
    for length in 1023, 4095, 1000000:
        same(c.do(zk.EXISTS, zk.seen("/" + "y" * length))[0], zk.NO_AUTH)
    same([len(row["path"]) for row in root.call("user.refused")["refused"][:3]], [259, 259, 1024])


@rule
def the_audit_log_takes_linear_time_for_a_multi():
    def lines():
        count = 0
        for name in glob.glob(cluster.folder + "/0/audit/*"):
            with open(name, "rb") as file:
                count += file.read().count(b" do=set path=/app result=ok\n")
        return count
    before = cpu_seconds()
    zookeeper().do(zk.MULTI, repeated(zk.SET, zk.text(b"/app") + zk.at(""), 16000))
    wait_for(lambda: lines() == 16000, "each operation has a line")
    assert cpu_seconds() - before < 2, "%.1f s of CPU time" % (cpu_seconds() - before)


@rule
def a_large_result_that_is_requested_again_many_times_does_not_stall_the_server():
    skip_with_sanitizer("a sanitizer makes iterations slow")
    own = Secured(1)  # a server logs only one slow iteration in ten seconds
    source = "return { f = function() local t = {} for i = 1, 2e5 do t[i] = 1 end return t end }"
    with own.root() as observer, Connection(own.socket_of(0), 60, hello=False) as c:
        c.call("hello", 2)
        c.call("create", "/tidelock/recipes/app", source, parents=True)
        options = {"session": c.call("session.open", timeout_ms=60000)["id"], "seq": 1}
        zxid = c.call("call", "app.f", None, **options)["zxid"]
        c.send_raw(pack([0, 9, "call", ["app.f", None, options]]) * 600)
        wait_for(lambda: observer.call("status")["zxid"] > zxid + 5, "the result is repeated")
    own.servers[0].end()
    assert "event loop was slow" not in own.servers[0].text(), own.servers[0].text()


@rule
def a_declaration_that_uses_an_emptied_table_many_times_ends_at_the_time_limit():
    skip_with_sanitizer("a sanitizer raises the time limit")
    source = """
        local emptied, args = { "string" }, {}
        for i = 2, 100000 do emptied[i] = 1 end
        for i = 2, 100000 do emptied[i] = nil end
        for i = 1, 9000 do args["k" .. i] = emptied end
        return { f = function() end, about = { _declarations = 1, f = { args = args } } }"""
    with cluster.connect("ann") as c:
        before = cpu_seconds()
        same(refusal(c, "create", "/tidelock/recipes/ann_emptied", source, parents=True),
             "over_budget")
    assert cpu_seconds() - before < 0.25, "%.1f s of CPU time" % (cpu_seconds() - before)


@rule
def a_waiting_call_does_not_load_a_version_for_each_migration_that_it_missed():
    skip_with_sanitizer("a sanitizer makes loads slow")
    count = 100
    library = 'return { _up = function() end, on = { { version = %d, migrate = "_up" } } }'
    recipe = """require "ann_lib%d" for i = 1, 3e5 do local x = i // 3 end
        return { f = function(tx) return tx:exists("/app/go") and %d or tx:wait() end }"""
    with cluster.connect("ann") as c:
        c.call("create", "/tidelock/recipes/ann_lib0", library % 2, parents=True)
        c.call("create", "/tidelock/recipes/ann_chain", recipe % (0, 0))
        session = c.call("session.open", timeout_ms=60000)["id"]
        call = c.send("call", "ann_chain.f", None, session=session, seq=1)
        wait_for(lambda: c.call("recipe.waiting")["calls"], "the call waits")
        for i in range(1, count + 1):
            c.call("create", "/tidelock/recipes/ann_lib%d" % i, library % 2)
            c.call("set", "/tidelock/recipes/ann_chain", recipe % (i, i))
            c.call("set", "/tidelock/recipes/ann_lib%d" % (i - 1), library % 3)
            migration = "/tidelock/migrations/ann_lib%d" % (i - 1)
            wait_for(lambda: refusal(root, "get", migration) == "no_node", "the migration ends")
        before = cpu_seconds()
        root.call("create", "/app/go", "")
        same(c.answer(call)["value"], count)
    assert cpu_seconds() - before < 0.25, "%.2f s of CPU time" % (cpu_seconds() - before)


@rule
def a_migration_step_that_deletes_the_nodes_of_many_steps_does_not_stall_the_server():
    skip_with_sanitizer("a sanitizer makes iterations slow")
    source = """return { on = { { version = 2, migrate = "_up" } }, _up = function(tx, event)
        local n = event.at or 0
        if n == 60000 then tx:delete_tree("/app/first") return end
        tx:create(n < 9000 and "/app/first/" .. n * 7919 % 9001 or "/app/rest/" .. n, "",
                  { parents = true })
        return n + 1 end }"""
    server = cluster.servers[0]
    with cluster.connect("ann") as c:
        c.call("create", "/tidelock/recipes/ann_steps", "return { n = 1 }", parents=True)
        c.call("set", "/tidelock/recipes/ann_steps", source)
    wait_for(lambda: refusal(root, "get", "/tidelock/migrations/ann_steps") == "no_node" or
             "stalled" in server.text(), "the migration ends")
    assert "stalled" not in server.text(), server.text()
    same([refusal(root, "get", "/app/" + name) for name in ("first", "rest")], ["no_node", "ok"])


@rule
def pipelined_requests_on_the_admin_port_do_not_stall_the_server():
    skip_with_sanitizer("a sanitizer makes iterations slow")
    own = Secured(1)  # a server logs only one slow iteration in ten seconds
    host, port = own.admin_ports[0].split(":")
    request = b"HEAD / HTTP/1.1\r\nHost: localhost\r\n\r\n"
    sockets = [socket.create_connection((host, int(port)), 20) for _ in range(60)]
    for s in sockets:
        s.sendall(request)
        assert s.recv(4096)
    own.servers[0].process.send_signal(signal.SIGSTOP)
    for s in sockets:
        s.setblocking(False)
        s.send(request * 2000)
    own.servers[0].process.send_signal(signal.SIGCONT)
    for _ in range(2):
        own.status(0)
    for s in sockets:
        s.close()
    own.servers[0].end()
    assert "event loop was slow" not in own.servers[0].text(), own.servers[0].text()


def assert_no_slow_iteration(own, sockets, data):
    """The data arrives on all sockets in one iteration. Ends the server."""
    own.status(0)
    own.servers[0].process.send_signal(signal.SIGSTOP)
    for s in sockets:
        s.sendall(data)
    own.servers[0].process.send_signal(signal.SIGCONT)
    for s in sockets:
        assert s.recv(1)
    for s in sockets:
        s.close()
    own.servers[0].end()
    assert "event loop was slow" not in own.servers[0].text(), own.servers[0].text()


@rule
def large_messages_that_end_together_do_not_stall_the_server():
    skip_with_sanitizer("a sanitizer makes iterations slow")
    own = Secured(1)
    own.add_user("bob", "read /app")
    message = pack([0, 9, "ping", [[1] * 400000]])
    senders = [own.connect("bob") for _ in range(40)]
    for c in senders:
        c.call("hello", 2, key=own.keys["bob"])
        c.send_raw(message[:-1])
    wait_for(lambda: own.metric("client_received_bytes_total") > 40 * len(message), "it has read")
    assert_no_slow_iteration(own, [c.socket for c in senders], message[-1:])


@rule
def large_reports_for_many_connections_do_not_stall_the_server():
    skip_with_sanitizer("a sanitizer makes iterations slow")
    own = Secured(1)
    own.add_user("bob", "@monitor /")
    with own.connect("bob") as c:
        for i in range(1000):
            same(refusal(c, "get", "/%01000d" % i), "not_permitted")
    readers = [own.connect("bob") for _ in range(40)]
    assert_no_slow_iteration(own, [c.socket for c in readers], pack([0, 9, "user.refused", []]))


@rule
def editing_a_long_rule_does_not_compare_all_pairs_of_words():
    skip_with_sanitizer("a sanitizer makes iterations slow")
    root.call("user.add", "wordy")
    root.call("user.allow", "wordy", "read," * 12000 + "write /a")
    before = cpu_seconds()
    for removes in False, True:
        root.call("user.allow", "wordy", "write," * 10000 + "write /a", remove=removes)
    assert cpu_seconds() - before < 0.25, "%.1f s of CPU time" % (cpu_seconds() - before)
    same(refusal(root, "user.allow", "wordy", "read," * 14000 + "read /a"), "too_large")


run(cluster.log_tails)
