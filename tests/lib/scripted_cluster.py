"""scripted_cluster.py -- mock servers for tests of commands that inspect a whole cluster.

A test sets what each server reports in `status`, and which errors other requests get. No real
server runs, so states that are slow to reach, such as a two-day uptime, cost nothing.
"""
import contextlib
import socket
import threading

from tidelock import Incomplete, free_port, pack, unpack

CODES = {"no_node": -1, "node_exists": -2, "bad_version": -3, "stale": -35, "not_all_ready": -39,
         "unknown_method": -40, "bad_params": -41, "damaged": -61, "not_permitted": -67,
         "no_quorum": -30, "stopping": -33, "in_use": -63, "bad_key": -73, "busy": -31,
         "tls_required": -72}


class Rejection(Exception):
    """Raised by a result function, to respond with an error."""

    def __init__(self, name, message="scripted"):
        super().__init__(name)
        self.error = {"code": CODES[name], "name": name, "message": message, "details": None}


class ScriptedServer:
    def __init__(self, cluster, node):
        self.cluster, self.node = cluster, node
        self.status = {"node": node, "leader": 1, "role": "leader" if node == 1 else "follower",
                       "applied": 50, "chosen": 50, "level": 1, "level_newest": 1,
                       "level_stored": 1, "uptime_ms": 10**6, "version": "9.%d" % node}
        self.member = {"kind": "voter", "chosen": 50, "answers": True}
        self.results = {}  # for each method, its result or a function of its parameters
        self.rejection = None  # the error of every request after `hello`
        self.hello_rejection = None
        self.listener = socket.create_server(("127.0.0.1", free_port()))
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def stop(self):
        self.member["answers"] = False
        self.listener.shutdown(socket.SHUT_RDWR)

    def accept(self):
        try:
            while True:
                threading.Thread(target=self.serve, args=self.listener.accept()[:1],
                                 daemon=True).start()
        except OSError:
            self.listener.close()

    def serve(self, connection):
        received = b""
        with connection, contextlib.suppress(OSError):
            while True:
                try:
                    (_, msgid, method, params), end = unpack(received)
                    received = received[end:]
                    connection.sendall(pack([1, msgid, *self.respond(method, params)]))
                except Incomplete:
                    more = connection.recv(1 << 16)
                    if not more:
                        return
                    received += more

    def respond(self, method, params):
        """Returns the error and the result."""
        try:
            return None, self.result_of(method, params)
        except Rejection as rejection:
            return rejection.error, None

    def result_of(self, method, params):
        servers = self.cluster.servers.values()
        if self.rejection and method != "hello":
            raise Rejection(self.rejection)
        if self.hello_rejection and method == "hello":
            raise Rejection(self.hello_rejection)
        if method == "hello":
            return {"proto": params[0], "node": self.node, "leader": self.status["leader"],
                    "cluster": "tidelock", "features": [], "members": []}
        if method == "client.name":  # part of connecting
            return {}
        if method == "status":
            self.cluster.on_status(self)
            members = [dict(s.member, id=s.node, client=s.address) for s in servers]
            return dict(self.status, members=members)
        self.cluster.requests.append((self.node, method, params))
        self.cluster.on_request(method, params)
        if self.cluster.errors.get(method):
            name = self.cluster.errors[method].pop(0)
            if name is not None:
                raise Rejection(name)
        if method in self.results:
            result = self.results[method]
            return result(*params) if callable(result) else result
        if method == "upgrade":
            self.cluster.set(level=params[0])
        return {"id": 7, "secret": bytes(16), "timeout_ms": 150000, "zxid": 1}


class ScriptedCluster:
    """Servers 1 to `count`, of which server 1 leads."""

    def __init__(self, count=3, **status):
        self.requests = []  # (server, method, params) of everything but `hello` and `status`
        self.errors = {}  # for each method, the errors of its next requests; None is a success
        self.on_status = lambda server: None
        self.on_request = lambda method, params: None  # may raise Rejection
        self.servers = {}
        self.servers.update((node, ScriptedServer(self, node)) for node in range(1, count + 1))
        self.addresses = ",".join(server.address for server in self.servers.values())
        self.set(**status)

    def __getitem__(self, node):
        return self.servers[node]

    def set(self, **status):
        for server in self.servers.values():
            server.status.update(status)

    def respond(self, method, result):
        for server in self.servers.values():
            server.results[method] = result

    def serve_tree(self, tree):
        """Responds to reads from `tree`, which maps a path to its data and its stat fields."""
        def get(path, *_):
            if path not in tree:
                raise Rejection("no_node")
            return {"data": tree[path][0], "stat": tree[path][1]}

        def children(path, *_):
            names = sorted(p.rsplit("/", 1)[1] for p in tree if p.rsplit("/", 1)[0] == path)
            return {"children": names} if names or get(path) else None

        self.respond("get", get)
        self.respond("children", children)

    def received(self, method):
        return [(node, params) for node, name, params in self.requests if name == method]
