"""workload.py -- random ZooKeeper requests for a small subtree, so that they often conflict."""
import base64
import hashlib


def digest(login):
    hashed = base64.b64encode(hashlib.sha1(login.encode()).digest()).decode()
    return "%s:%s" % (login.split(":")[0], hashed)


SUPERUSER = "super:test"
LOGINS = ("ann:secret", "bob:secret", "ann:other") * 3 + (SUPERUSER, "nameless")
OPEN_ACL = ((31, "world", "anyone"),)
IDENTITIES = (("world", "anyone"), ("auth", ""), ("digest", digest("ann:secret")),
              ("digest", digest("bob:secret")), ("ip", "127.0.0.1"), ("ip", "127.0.0.0/8"),
              ("ip", "192.0.2.0/24"))
ODD_IDENTITIES = (("world", "all"), ("unknown", "x"), ("digest", "ann"), ("digest", "a:b:c"),
                  ("digest", "ann:"), ("digest", ":x"), ("digest", "a:b:"), ("digest", ""),
                  ("ip", "127.0.0"), ("ip", "127.0.0.1/33"), ("ip", "0.0.0.0/0"),
                  ("ip", "127.0.0.256"), ("super", ""), ("auth", "ann"))
ODD_SUFFIXES = ("/", "//a", "/.", "/..", "/../a", "/...", "/.a", "/\x01", "/\0", "/\x7f", "/\u00e9",
                "/\ue000", "/\U0001f600", "/a b")
DAY_MS = 86400000
ONE_TIME, PERSISTENT, RECURSIVE = "one-time", 0, 1


class Watcher:
    """Gives each path one kind of watch for a session, because in ZooKeeper 3.8 a watch replaces
    one of another kind."""

    def __init__(self, rng):
        self.rng, self.kinds = rng, {}

    def kind(self, path):
        if path not in self.kinds:
            self.kinds[path] = self.rng.choice((ONE_TIME,) * 4 + (PERSISTENT, RECURSIVE))
        return self.kinds[path]


class Workload:
    """The requests depend only on the seed and on the replies that `learn` has seen."""

    def __init__(self, rng, root):
        self.rng, self.root = rng, root
        self.nodes = [root]  # these probably exist
        self.acl_share = rng.choice((0, 0.1, 0.4))
        self.odd_share = rng.choice((0, 0.02, 0.1))
        self.makers = [maker for maker, weight in (
            (self.create, 9), (self.delete, 6), (self.set_data, 5), (self.set_acl, 1),
            (self.multi, 6), (self.read, 12), (self.multi_read, 1), (self.change_watch, 4),
            (self.inspect, 4)) for _ in range(weight)]

    def request(self, watcher):
        return self.rng.choice(self.makers)(watcher)

    def learn(self, request, reply):
        """`reply` is the name, the error and the fields."""
        if request[0] == "multi" and reply[1] == 0:
            for operation, result in zip(request[1], reply[2]):
                self.learn(operation, result)
        elif reply[0] == "error" or reply[1] != 0:
            return
        elif request[0].startswith("create") and reply[2] not in self.nodes:
            self.nodes.append(reply[2])
        elif request[0] == "delete" and request[1] in self.nodes[1:]:
            self.nodes.remove(request[1])

    # --- fields ---

    def is_odd(self):
        return self.rng.random() < self.odd_share

    def child(self):
        parent = self.rng.choice(self.nodes[:self.rng.choice((2, 6, 1000))])
        if self.is_odd():
            return parent + self.rng.choice(ODD_SUFFIXES)
        return parent + self.rng.choice(("/a", "/ab", "/b"))

    def path(self):
        if self.rng.random() < 0.25:
            return self.child()
        return self.rng.choice(self.nodes[:self.rng.choice((6, 1000))])

    def data(self):
        return self.rng.choice((None, "", "x", "%d" % self.rng.getrandbits(30), "long" * 80))

    def version(self):
        return -2 if self.is_odd() else self.rng.choice((-1, -1, -1, -1, -1, 0, 0, 1, 2))

    def acl(self):
        if self.is_odd():
            odd = ((31, *self.rng.choice(ODD_IDENTITIES)),)
            alone = (odd,) if self.acl_share > 0 else ()
            return self.rng.choice(((), odd + OPEN_ACL, OPEN_ACL * 2, *alone))
        if self.rng.random() >= self.acl_share:
            return OPEN_ACL
        return tuple((self.rng.choice((31, self.rng.randrange(64))), *self.rng.choice(IDENTITIES))
                     for _ in range(self.rng.randint(1, 3)))

    # --- requests ---

    def create(self, _):
        name = self.rng.choice(("create",) * 4 + ("create2",) * 2 +
                               ("createContainer", "createTTL"))
        flags = self.rng.choice({"createContainer": (4,), "createTTL": (5, 6)}.get(
            name, (0, 0, 0, 0, 1, 1, 2, 3)))
        if self.is_odd() and name != "createContainer":
            flags = self.rng.choice((-1, 7))
        request = (name, self.child(), self.data(), self.acl(), flags)
        if name != "createTTL":
            return request
        return (*request, self.rng.choice((0, 1 << 40)) if self.is_odd() else DAY_MS)

    def delete(self, _):
        path = self.path() if self.rng.random() < 0.5 else self.rng.choice(self.nodes)
        return "delete", self.child() if path == self.root else path, self.version()

    def set_data(self, _):
        return "setData", self.path(), self.data(), self.version()

    def set_acl(self, _):
        path = self.path()
        acl = self.acl()
        return "setACL", path, acl + OPEN_ACL if path == self.root else acl, self.version()

    def check(self, _):
        return "check", self.path(), self.version()

    def multi(self, watcher):
        operations = []
        for _ in range(self.rng.choice((0, 1, 2, 2, 2, 3, 3, 5))):
            maker = self.rng.choice((self.create, self.delete, self.set_data, self.check))
            operations.append(maker(watcher))
            while self.rng.random() < 0.3:
                operations.append(self.follow_up(operations[-1]))
        return "multi", tuple(operations)

    def follow_up(self, previous):
        """An operation that depends on the previous one in the same transaction."""
        path = previous[1]
        if previous[0] == "delete":
            return "create", path, self.data(), self.acl(), self.rng.randrange(2)
        return self.rng.choice((
            ("setData", path, self.data(), self.version()), ("check", path, self.version()),
            ("delete", path + "/a" if path == self.root else path, -1),
            ("create", path + "/a", self.data(), self.acl(), self.rng.randrange(4))))

    def read(self, watcher):
        path = self.path()
        name = self.rng.choice(("exists", "getData", "getChildren", "getChildren2"))
        if name == "exists" and self.acl_share > 0:  # ZooKeeper 3.8.0 watches unreadable nodes
            return name, path, False
        return name, path, watcher.kind(path) == ONE_TIME and self.rng.random() < 0.7

    def multi_read(self, _):
        return "multiRead", tuple((self.rng.choice(("getData", "getChildren")), self.path(), False)
                                  for _ in range(self.rng.randrange(4)))

    def change_watch(self, watcher):
        path = self.path()
        kind = watcher.kind(path)
        if kind != ONE_TIME and self.rng.random() < 0.7:
            return "addWatch", path, kind
        # Before 3.9, the types 1 and 2 also match a part of a persistent watch.
        return (self.rng.choice(("checkWatches", "removeWatches")), path,
                self.rng.randint(1, 3) if kind == ONE_TIME else 3)

    def inspect(self, _):
        name = self.rng.choice(("getACL", "getACL", "getACL", "getAllChildrenNumber",
                                "getEphemerals", "sync", "whoAmI"))
        return (name,) if name == "whoAmI" else (name, self.path())

    def watch_lists(self, watcher):
        """The five lists of setWatches2."""
        lists = {ONE_TIME: ([], [], []), PERSISTENT: ([],), RECURSIVE: ([],)}
        for _ in range(self.rng.randrange(12)):
            path = self.path()
            self.rng.choice(lists[watcher.kind(path)]).append(path)
        return [*lists[ONE_TIME], *lists[PERSISTENT], *lists[RECURSIVE]]
