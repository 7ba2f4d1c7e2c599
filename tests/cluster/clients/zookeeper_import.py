"""zookeeper_import.py -- `tidelock import zookeeper` and `export zookeeper`.

Method: the ZooKeeper port of a second server is the ensemble. Both trees are read through
ZooKeeper's protocol and compared by the test itself. To use a real ZooKeeper instead, set
TIDELOCK_TEST_ENSEMBLE to the address of an empty one.
"""
import itertools
import json
import os
import random
import signal
import socket
import struct
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, Connection, Server, adopt, begin, free_port,  # noqa: E402
                      make_folder, rule, run, same, wait_for)
import zk_client as zk  # noqa: E402

GET_ACL, SET_ACL = 6, 7
ANY = struct.pack(">i", -1)
CREATOR_ONLY = struct.pack(">ii", 1, 31) + zk.text(b"auth") + zk.text(b"")
ANN = {"TIDELOCK_ZOOKEEPER_AUTH": "ann:secret"}

begin(180)
folder = make_folder()


def start(*flags):
    native, port = "127.0.0.1:%d" % free_port(), "127.0.0.1:%d" % free_port()
    data = make_folder()
    server = Server("--id", "1", "--data", data, "--client", native, "--admin", "off",
                    "--peer", "127.0.0.1:%d" % free_port(), "--zookeeper", port, *flags)
    server.wait_serving(native)
    return server, "unix:%s/admin.sock" % data, port


target_server, target, target_port = start()
ensemble = os.environ.get("TIDELOCK_TEST_ENSEMBLE") or start()[2]


def connect(address, who=b"ann:secret"):
    client = zk.Client([address], 40000)
    if who:
        must(client, zk.AUTH, bytes(4) + zk.text(b"digest") + zk.text(who))
    return client


def must(client, kind, body):
    error, response = client.do(kind, body)
    same(error, zk.OK)
    return response


def create(client, path, data=b"", flags=0):
    return must(client, zk.CREATE, zk.create(path, data, flags))[4:].decode()


def write(client, path, data):
    must(client, zk.SET, zk.text(path.encode()) + zk.text(data) + ANY)


def restrict(client, path):
    must(client, SET_ACL, zk.text(path.encode()) + CREATOR_ONLY + ANY)


def use_numbers(client, parent, count):
    for _ in range(count):
        must(client, zk.DELETE,
             zk.at(create(client, parent + "/id-", flags=zk.EPHEMERAL | zk.SEQUENTIAL)))


def tree(address, top, times=True):
    """Everything that a client can see of a subtree, except zxids."""
    client, nodes, paths = connect(address), {}, [top]
    for path in paths:
        node = must(client, zk.GET, zk.seen(path))
        stat = struct.unpack(">qqqqiiiqiiq", node[-68:])
        acl = must(client, GET_ACL, zk.text(path.encode()))[:-68]
        nodes[path] = (node[:-68], acl, stat[2:10] if times else stat[4:6])
        names = must(client, zk.CHILDREN, zk.seen(path))[4:] if stat[9] else b""
        while names:
            end = 4 + struct.unpack_from(">i", names)[0]
            paths.append(path + "/" + names[4:end].decode())
            names = names[end:]
    return nodes


def expect_equal(top, times=True):
    theirs, ours = tree(ensemble, top, times), tree(target_port, top, times)
    same([(path, theirs.get(path), ours.get(path)) for path in sorted({*theirs, *ours})
          if theirs.get(path) != ours.get(path)][:3], [])


def command(way, address, *words):
    return [TIDELOCK, way, "zookeeper", address, *words, "--servers", target, "-o", "json"]


def copy(way, address, *words, status=0, env=None):
    """The counts that the command printed, with its standard error as "notes"."""
    done = subprocess.run(command(way, address, *words), capture_output=True, text=True,
                          timeout=90, env={**os.environ, **(ANN if env is None else env)})
    same(done.returncode, status, done.stderr)
    return dict(json.loads(done.stdout or "{}"), notes=done.stderr)


@rule
def an_import_preserves_data_versions_times_acls_and_sequence_counters():
    source = connect(ensemble)
    for path, data in ("/in", b""), ("/in/null", None), ("/in/ids", b"x"), ("/in/queue", b""):
        create(source, path, data)
    use_numbers(source, "/in/ids", 20)
    create(source, "/in/queue/item-", flags=zk.SEQUENTIAL)
    use_numbers(source, "/in/queue", 5)
    for _ in range(7):
        write(source, "/in/ids", b"y")
    restrict(source, "/in/queue")
    same(copy("import", ensemble, "/in")["created"], 5)
    expect_equal("/in")
    same(copy("import", ensemble, "/in")["same"], 5)
    same(connect(target_port, None).do(zk.GET, zk.seen("/in/queue"))[0], zk.NO_AUTH)
    same(create(connect(target_port), "/in/ids/n-", flags=zk.SEQUENTIAL), "/in/ids/n-0000000020")


@rule
def only_a_mirror_deletes_nodes_and_no_import_lowers_a_counter():
    source, ours = connect(ensemble), connect(target_port)
    must(source, zk.DELETE, zk.at("/in/queue/item-0000000000"))
    write(source, "/in", b"")  # Only the version and the time change.
    create(ours, "/in/ids/n-0000000020/below")
    same(copy("import", ensemble, "/in")["deleted"], 0)
    same(create(ours, "/in/ids/n-", flags=zk.SEQUENTIAL), "/in/ids/n-0000000021")
    same(copy("import", ensemble, "/in", "--mirror", "--overwrite")["deleted"], 4)
    use_numbers(source, "/in/ids", 2)
    expect_equal("/in")


@rule
def verify_names_each_difference_and_changes_nothing():
    source, ours = connect(ensemble), connect(target_port)
    same(copy("import", ensemble, "/in", "--verify")["same"], 4)
    write(source, "/in/null", b"")
    use_numbers(source, "/in/ids", 1)
    create(source, "/in/queue/new")
    create(ours, "/in/extra")
    restrict(source, "/in")
    before = tree(target_port, "/in")
    found = copy("import", ensemble, "/in", "--verify", status=5)
    same([found[key] for key in ("different", "missing", "extra")], [4, 1, 1])
    for line in ("/in: differs in ACL, aversion", "/in/null: differs in data, version",
                 "/in/ids: differs in sequence counter", "/in/queue/new: is missing",
                 "/in/extra: exists only"):
        assert line in found["notes"], found["notes"]
    same(tree(target_port, "/in"), before)


@rule
def skipped_nodes_are_counted_and_an_unreadable_one_is_never_deleted():
    source = connect(ensemble)
    must(connect(target_port), zk.DELETE, zk.at("/in/extra"))
    use_numbers(source, "/in", 1)
    denied = copy("import", ensemble, "/in", "--mirror", status=6, env={})
    same((denied["left_out"], denied["deleted"]), (1, 0))
    create(source, "/in/mine", flags=zk.EPHEMERAL)
    same(copy("import", ensemble, "/in", "--mirror")["ephemeral"], 1)
    must(source, zk.DELETE, zk.at("/in/mine"))
    expect_equal("/in")
    create(source, "/in/mine", b"persistent")
    create(connect(target_port), "/in/mine", flags=zk.EPHEMERAL)
    same(copy("import", ensemble, "/in", status=5)["left_out"], 1)
    assert "no_node" in copy("import", ensemble, "/absent", "--mirror", status=4)["notes"]


@rule
def a_repeated_import_undoes_no_change_that_was_made_in_tidelock():
    source, ours = connect(ensemble), connect(target_port)
    for verb, change in (("changed", lambda top: write(ours, top + "/b", b"newer")),
                         ("changed", lambda top: restrict(ours, top + "/b")),
                         ("created", lambda top: create(ours, top + "/c")),
                         ("deleted", lambda top: must(ours, zk.DELETE, zk.at(top + "/b")))):
        top = create(source, "/again-", flags=zk.SEQUENTIAL)
        for name in "/a", "/b":
            create(source, top + name, b"old")
        use_numbers(source, top, 1)
        copy("import", ensemble, top, "--mirror")
        change(top)
        write(source, top, b"not copied")
        before = tree(target_port, top)
        for flags in ["--mirror"], ["--mirror", "--follow"]:
            notes = copy("import", ensemble, top, *flags, status=5)["notes"]
            assert "was %s in Tidelock" % verb in notes and "--overwrite" in notes, notes
        same(tree(target_port, top), before)
        copy("import", ensemble, top, "--mirror", "--overwrite")
        same(copy("import", ensemble, top, "--verify")["same"], 3)


@rule
def an_import_fails_if_its_subtree_keeps_changing():
    source, relay = connect(ensemble), Relay()
    for path in "/moving", "/elsewhere":
        create(source, path)
    for path, status in ("/elsewhere", 0), ("/moving", 5):
        relay.before_request = lambda: write(source, path, b"x")
        notes = copy("import", relay.address, "/moving", status=status)["notes"]
    assert "not of one moment" in notes, notes


@rule
def an_export_is_of_one_moment_and_undoes_no_write_to_zookeeper():
    source, ours, relay = connect(ensemble), connect(target_port), Relay()
    paths, values = ["/moment", "/moment/a", "/moment/a/b"], itertools.count()
    for path in paths:
        create(ours, path)
    with Connection(target) as native:
        def write_all():
            value = b"%d" % next(values)
            native.call("multi", [["set", path, value] for path in paths])

        relay.before_request = write_all
        copy("export", relay.address, "/moment")
        with relay.turn:
            relay.before_request = None
    same(len({source.get(path) for path in paths}), 1)
    copy("export", ensemble, "/moment")
    write(source, "/moment/a", b"newer")
    assert "was changed in ZooKeeper" in copy("export", ensemble, "/moment", status=5)["notes"]


@rule
def a_first_import_fails_if_zxids_would_go_back():
    low = "127.0.0.1:%d" % free_port()
    Server("--dev", "--client", low, "--admin", "off").wait_serving(low)  # It begins at zxid 1.
    _, _, high = start()
    create(connect(high), "/tokens")
    for words, status in (["/tokens"], 5), (["/"], 5), (["/tokens", "--overwrite"], 0), (["/"], 0):
        done = subprocess.run([TIDELOCK, "import", "zookeeper", high, *words, "--servers", low],
                              capture_output=True, text=True, timeout=30)
        same((done.returncode, "fencing tokens" in done.stderr), (status, status != 0))


@rule
def a_missing_ancestor_gets_its_acl():
    source = connect(ensemble)
    for path in "/above", "/above/top":
        create(source, path)
    restrict(source, "/above")
    copy("import", ensemble, "/above/top")
    same(connect(target_port, None).do(zk.DELETE, zk.at("/above/top"))[0], zk.NO_AUTH)
    copy("import", ensemble, "/above")
    expect_equal("/above")


@rule
def connect_strings_may_have_several_servers_and_a_chroot():
    source = connect(ensemble)
    for path in "/apps", "/apps/kafka", "/apps/kafka/a", "/apps/kafka/b", "/apps/kafka2":
        create(source, path)
    servers = "127.0.0.1:%d, %s" % (free_port(), ensemble)
    same(copy("import", servers + "/apps/kafka", "/a")["created"], 1)
    copy("import", servers + "/apps/kafka")
    expect_equal("/apps/kafka")
    same(connect(target_port).get("/apps/kafka2"), None)
    for wrong in "/apps", "127.0.0.1:0", "127.0.0.1:x", "%s/a,%s/a" % (ensemble, ensemble):
        assert "invalid connect string" in copy("import", wrong, status=2)["notes"]
    assert "--mirror" in copy("import", ensemble, "--follow", status=2)["notes"]


@rule
def the_largest_node_and_a_directory_of_many_pages_are_imported():
    source = connect(ensemble)
    create(source, "/big")
    write(source, "/big", b"x" * (0xfffff - 20 - len("/big")))
    for xid in [source.ask(zk.CREATE, zk.create("/big/n%d" % n)) for n in range(1100)]:
        same(source.answer(xid)[0], zk.OK)
    same(copy("import", ensemble, "/big")["created"], 1101)
    same(copy("import", ensemble, "/big", "--verify")["same"], 1101)


class Relay:
    """Forwards connections to the ensemble until they are cut."""

    def __init__(self):
        self.listener, self.sockets = socket.create_server(("127.0.0.1", 0)), []
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        self.open, self.before_request = threading.Event(), None
        self.turn = threading.Lock()  # a command's last request can overlap the next command
        self.open.set()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        host, port = ensemble.rsplit(":", 1)
        while True:
            near = self.listener.accept()[0]
            self.open.wait()
            far = socket.create_connection((host, int(port)))
            self.sockets += [near, far]
            for ends in (near, far, True), (far, near, False):
                threading.Thread(target=self.forward, args=ends, daemon=True).start()

    def forward(self, source, to, has_requests):
        try:
            while data := source.recv(1 << 16):
                if has_requests:
                    with self.turn:
                        if self.before_request:
                            self.before_request()
                to.sendall(data)
        except OSError:
            return

    def cut(self):
        self.open.clear()
        while self.sockets:
            self.sockets.pop().shutdown(socket.SHUT_RDWR)


def change_at_random(source, rng, count):
    for _ in range(count):
        path = "/live" + "".join("/%d" % rng.randrange(3) for _ in range(rng.randint(1, 3)))
        source.do(*rng.choice([
            (zk.CREATE, zk.create(path, rng.randbytes(4))),
            (zk.CREATE, zk.create(path, None)),
            (zk.DELETE, zk.at(path)),
            (zk.DELETE, zk.at(path)),
            (zk.SET, zk.text(path.encode()) + zk.text(rng.randbytes(4)) + ANY)]))


@rule
def follow_copies_changes_as_they_happen_and_after_a_lost_connection():
    seed = int(os.environ.get("SEED") or random.randrange(1 << 32))
    print("# seed %d" % seed)
    rng, relay, log = random.Random(seed), Relay(), os.path.join(folder, "follow.log")
    source, ours = connect(ensemble), connect(target_port)

    def is_following(times):
        with open(log, encoding="utf-8") as file:
            return file.read().count("following the source") >= times

    def are_equal():
        try:
            return tree(ensemble, "/live") == tree(target_port, "/live")
        except AssertionError:  # The import has deleted a node that was just listed.
            return False

    def expect_caught_up(mark):
        write(source, "/live", mark)
        wait_for(lambda: ours.get("/live") == mark, "the change arrives")
        wait_for(are_equal, "the trees are equal before the next walk", 8)

    create(source, "/live")
    with open(log, "wb") as out:
        follower = subprocess.Popen(
            command("import", relay.address + "/live", "--mirror", "--follow"),
            stdout=out, stderr=out, env={**os.environ, **ANN})
    adopt(follower.pid)
    change_at_random(source, rng, 300)
    wait_for(lambda: is_following(1), "the first copy is complete")
    change_at_random(source, rng, 600)
    expect_caught_up(b"1")
    relay.cut()
    change_at_random(source, rng, 100)
    relay.open.set()
    wait_for(lambda: is_following(2), "it has reconnected")
    expect_caught_up(b"2")
    create(source, "/live/last")
    expect_caught_up(b"3")
    use_numbers(source, "/live/last", 3)  # Only the children have events.
    expect_caught_up(b"4")
    restrict(source, "/live/last")  # This has no event.
    follower.send_signal(signal.SIGTERM)
    same(follower.wait(60), 0)
    expect_equal("/live")


@rule
def an_export_preserves_counters_versions_and_acls_and_warns_about_the_rest():
    ours = connect(target_port)
    for path in "/out", "/out/ids", "/out/closed", "/out/gone", "/out/gone/below":
        create(ours, path)
    write(ours, "/out/ids", b"data")
    restrict(ours, "/out/closed")
    with Connection(target) as native:
        native.call("multi", [["restore", "/out/ids", {"version": 1500, "sequence": 1200}]])
        native.call("create", "/out/ttl", b"", ttl_ms=600000)
        notes = copy("export", ensemble, "/out")["notes"]
        assert "TTL nodes and their" in copy("export", ensemble, "/out", "--verify")["notes"]
        native.call("delete", "/out/ttl")
        native.call("delete_tree", "/out/gone")
    for warning in ("timestamps. Affected nodes: 5", "version numbers. Affected nodes: 1",
                    "TTL nodes by default. Affected nodes: 1"):
        assert warning in notes, notes
    same(copy("export", ensemble, "/out", "--mirror")["deleted"], 2)
    expect_equal("/out", times=False)
    same(copy("export", ensemble, "/out")["same"], 3)
    same(copy("export", ensemble, "/out", "--verify")["same"], 3)
    write(ours, "/out/ids", b"newer")
    create(ours, "/out/new")
    notes = copy("export", ensemble, "/out", "--verify", status=5)["notes"]
    assert "differs in data" in notes and "/out/new: is missing in ZooKeeper" in notes, notes
    same(connect(ensemble).get("/out/ids"), b"data", "the node after the comparison")


NAMED = ("--containers", "/kept/locks/**", "--ttl-nodes", "/kept/leases/*=10m")


@rule
def named_nodes_are_imported_as_containers_and_with_a_ttl():
    source = connect(ensemble)
    paths = ["/kept" + name for name in ("", "/locks", "/locks/a", "/locks/a/b", "/leases",
                                         "/leases/x", "/leases/x/below")]
    for path in paths:
        create(source, path, b"x")
    same(copy("import", ensemble, "/kept", *NAMED)["notes"], "")
    expect_equal("/kept")
    with Connection(target) as native:
        stats = [native.call("get", path)["stat"] for path in paths]
    same([bool(stat.get("container")) for stat in stats], [0, 0, 1, 1, 0, 0, 0])
    same([stat.get("ttl", 0) for stat in stats], [0, 0, 0, 0, 0, 600000, 0])
    same(copy("import", ensemble, "/kept", "--verify", *NAMED)["same"], 7)


@rule
def a_mirror_keeps_a_container_that_it_empties_and_deletes_named_ttl_nodes():
    source = connect(ensemble)
    for path in "/kept/locks/a/b", "/kept/leases/x/below", "/kept/leases/x":
        must(source, zk.DELETE, zk.at(path))
    copy("import", ensemble, "/kept", "--mirror", *NAMED)
    expect_equal("/kept")
    create(source, "/kept/locks/a/1")
    copy("import", ensemble, "/kept", *NAMED)
    must(source, zk.DELETE, zk.at("/kept/locks/a/1"))
    create(source, "/kept/locks/a/2")
    copy("import", ensemble, "/kept", "--mirror", *NAMED)
    expect_equal("/kept")
    for xid in [source.ask(zk.CREATE, zk.create("/kept/locks/a/n%d" % n)) for n in range(250)]:
        same(source.answer(xid)[0], zk.OK)
    copy("import", ensemble, "/kept", *NAMED)
    expect_equal("/kept")


@rule
def a_wrong_pattern_or_lifetime_is_reported():
    for flag, wrong in (("--containers", "kept"), ("--containers", "/a,"), ("--containers", "/a/"),
                        ("--containers", "/**/a"), ("--ttl-nodes", "/a"), ("--ttl-nodes", "/a=5"),
                        ("--ttl-nodes", "=5s")):
        assert flag + " needs" in copy("import", ensemble, flag, wrong, status=2)["notes"]
    words = ("import", ensemble, "/kept", "--containers")
    assert "/kep/* applied to no node" in copy(*words, "/kep/*")["notes"]
    assert "/kept/leases: the node exists" in copy(*words, "/kept/leases", status=5)["notes"]


@rule
def long_paths_are_imported_mirrored_and_exported():
    source = connect(ensemble)
    parent = "/long/" + "p" * 2000
    for path in "/long", parent, parent + "/gone", (parent + "/").ljust(4096, "c"):
        create(source, path, b"x")
    restrict(source, parent + "/gone")
    same(copy("import", ensemble, "/long")["created"], 4)
    expect_equal("/long")
    must(source, zk.DELETE, zk.at(parent + "/gone"))
    same(copy("import", ensemble, "/long", "--mirror")["deleted"], 1)
    same(copy("import", ensemble, "/long", "--verify")["same"], 3)
    create(connect(target_port), parent + "/new")
    same(copy("export", ensemble, "/long")["created"], 1)


@rule
def the_importer_logs_in_with_tls_and_sasl():
    def make_keys(name):
        os.mkdir(os.path.join(folder, name))
        subprocess.run([TIDELOCK, "cert", "new", name], cwd=os.path.join(folder, name),
                       check=True, stdout=subprocess.DEVNULL)
        return os.path.join(folder, name)

    keys, other, jaas = make_keys("keys"), make_keys("other"), folder + "/jaas.conf"
    with open(jaas, "w", encoding="utf-8") as file:
        file.write('Server { DigestLoginModule required user_bob="a:b"; };\n')
    server, _, address = start("--tls", keys + "/server.pem", "--access", "permissive",
                               "--zookeeper-sasl-users", jaas)
    bob_only = struct.pack(">ii", 1, 31) + zk.text(b"sasl") + zk.text(b"bob")
    must(connect(address), zk.CREATE, zk.text(b"/bob") + zk.text(b"x") + bob_only + bytes(4))
    words = ["import", address, "/bob", "--zookeeper-tls"]
    login = {"TIDELOCK_ZOOKEEPER_SASL": "bob:a:b"}
    assert "TLS" in copy(*words, other + "/ca.pem", status=3, env=login)["notes"]
    words.append(keys + "/ca.pem")
    same(copy(*words, status=6, env={})["left_out"], 1)
    assert "SASL login" in copy(*words, status=6, env={"TIDELOCK_ZOOKEEPER_SASL": "bob:c"})["notes"]
    same(copy(*words, env=login)["restricted"], 1)
    server.end()


@rule
def the_rejection_of_a_client_of_the_old_ensemble_is_logged_with_its_remedy():
    client = connect(target_port)
    client.zxid = 0x5000000000000123
    for _ in range(3):
        try:
            client.greet(target_port)
            raise AssertionError("the client was accepted")
        except zk.Lost:
            continue
    wait_for(lambda: "restart the client" in target_server.text(), "the rejection is logged")
    same(target_server.text().count("client_zxid=0x5000000000000123"), 1)


run()
