"""rows.py -- what is measured, as one table, and what Tidelock must reach in each row.

A row's figures come under a variant: the name of the system, CLIENTS for recipes that the
clients build on our servers, as they must on ZooKeeper's, or PORT for ZooKeeper's requests to
our servers."""

CLIENTS, PORT = "tidelock without recipes", "tidelock's ZooKeeper port"
PEERS = ("zookeeper", "etcd")
VARIANTS = ("tidelock", CLIENTS) + PEERS  # of the main table and the chart


class Row:
    """`figure` is the figure that is compared, a key of what a measurement gives; more of
    them is better if it is a rate. `must`: (figure, bound, text)."""

    def __init__(self, key, group, title, figure="ops_per_s", must=(), **load):
        self.key, self.group, self.title, self.figure = key, group, title, figure
        self.must, self.load = must, load

    @property
    def more_is_better(self):
        return self.figure == "ops_per_s"

    @property
    def warmup_load(self):
        """Queues also create nodes, but they leave none behind."""
        return dict(self.load, op="queue", depth=1) if self.group == "create" else self.load

    def ratio(self, ours, theirs):
        """How many times better ours is."""
        if not ours or not theirs:
            return None
        return ours / theirs if self.more_is_better else theirs / ours


def rate(bound):
    return ("ops_per_s", bound, "%s/s" % format(bound, ","))


def at_most(figure, bound, text):
    return (figure, bound, text)


LOADS = (
    Row("set-1x1", "set", "latency of set, 1 client", figure="p50_us", op="set", clients=1,
        depth=1, must=[at_most("p50_us", 350, "p50 0.35 ms")]),
    Row("set-64x1", "set", "set, 64 clients", op="set", clients=64, depth=1,
        must=[rate(50000)]),
    Row("set-12x100", "set", "set, 12 pipelining clients", op="set", clients=12, depth=100,
        must=[rate(150000), at_most("p99_us", 20000, "p99 20 ms")]),
    Row("create-12x100", "create", "create, 12 pipelining clients", op="create", clients=12, depth=100,
        must=[rate(120000)]),
    Row("get-64x1", "get", "get, 64 clients", op="get", clients=64, depth=1,
        must=[rate(75000)]),
    Row("get-12x100", "get", "get, 12 pipelining clients", op="get", clients=12, depth=100,
        must=[rate(500000)]),
    Row("counter-100", "counter", "shared counter, 100 clients", op="counter", clients=100,
        depth=1, must=[rate(40000)]),
    Row("lock-100", "lock", "one contended lock, 100 clients", op="lock", clients=100,
        depth=1, locks=1,
        must=[rate(2500), at_most("handover_p50_us", 450, "hand-over p50 0.45 ms")]),
    Row("locks-100", "lock", "100 locks shared by 100 clients", op="lock", clients=100, depth=1,
        locks=100, must=[rate(15000)]),
    Row("queue-100", "queue", "shared queue, 100 clients", op="queue", clients=100, depth=1,
        must=[rate(18000)]),
)

# These loads also run with TLS and permissions.
SECURED = tuple(Row("secured-" + row.key, "secured", row.title, row.figure, **row.load)
                for row in LOADS if row.group in ("set", "get", "lock"))

OUTAGE = Row("outage", "outage", "write outage after kill -9 of the leader",
             figure="gap_ms", must=[at_most("gap_ms", 150, "150 ms"),
                                    at_most("gap_ms_max", 300, "300 ms at most")])
IDLE = Row("idle-memory", "nodes", "memory of an idle server", figure="idle_mb",
           must=[at_most("idle_mb", 20, "20 MB")])
IDLE_CPU = Row("idle-cpu", "nodes", "CPU use of an idle server", figure="idle_percent",
               must=[at_most("idle_percent", 0.5, "0.5 % of a core")])
FULL = Row("full-memory", "nodes", "memory of a server with 1,000,000 nodes", figure="full_mb",
           must=[at_most("full_mb", 150, "150 MB")])
ONE = Row("restart-one", "nodes", "time to restart one server", figure="one_s",
          must=[at_most("one_s", 1, "1 s")])
ALL = Row("restart-all", "nodes", "time to restart all three servers", figure="all_s")
BIG = (IDLE, IDLE_CPU, FULL, ONE, ALL)

ROWS = LOADS + (OUTAGE,) + BIG
GROUPS = tuple(dict.fromkeys(row.group for row in ROWS + SECURED))

RECIPES = ("counter", "lock", "queue")


def stages(rows):
    """The rows in groups, each of which finishes all its rounds before the next begins. Creates
    come last, because their nodes would slow down ZooKeeper's snapshots in the other rows."""
    groups = ([row for row in rows if row.group != "create"],
              [row for row in rows if row.group == "create"])
    return [group for group in groups if group]


def loads_of(system, rows, systems):
    """Each (row, variant) of a system, in the order in which they are measured."""
    for row in rows:
        is_recipe = row.load["op"] in RECIPES
        if system == "etcd" and is_recipe and row.load["op"] != "lock":
            continue  # its server has a lock service, but no counter or queue
        yield row, system
        if system == "tidelock" and row not in SECURED and (is_recipe or "zookeeper" in systems):
            yield row, CLIENTS if is_recipe else PORT
