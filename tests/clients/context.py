"""context.py -- the registry of rules, and the objects with which a rule tests one client."""
import ast
import contextlib
import inspect
import itertools
from typing import Any, Callable, Dict, List, Optional, Sequence, Tuple

from commands import RESPONSE_S, Driver
from proxy import Proxy, Request
from servers import SecuredServers, Servers
from tidelock import Refused, Session, same, wait_for

SHORT_SESSION_MS = 5000  # two thirds of it must outlast a stall of a busy machine
NEVER_MS = 600000  # a time limit that no rule outlasts
WAIT_MS = (RESPONSE_S - 5) * 1000  # of a command that waits for something certain
HAS_OUTLIVING_TASKS = ("python", "javascript", "go")  # a task can inherit the blocks around it
FENCED = ("guard_failed", "session_expired")  # the errors of a write after a loss
LACKING = {"inheriting tasks": ("c", "lua", "java"),
           "own writes": ("c", "python", "javascript")}  # `inside` runs in the block's own task
Rule = Callable[["Context"], None]
RULES: List[Rule] = []
EXEMPT: Dict[str, Tuple[str, ...]] = {}  # languages, by the name of a rule
_numbers = itertools.count(1)


def returns(node: ast.AST) -> bool:
    """Whether a function has a `return` of its own."""
    return any(isinstance(child, ast.Return) or not isinstance(child, ast.FunctionDef)
               and returns(child) for child in ast.iter_child_nodes(node))


def rule(function: Rule) -> Rule:
    """Registers a rule. Its docstring is printed when it fails, and explains what to implement."""
    assert not returns(ast.parse(inspect.getsource(function)).body[0]), \
        "%s could pass without a check: replace its `return` with @needs" % function.__name__
    RULES.append(function)
    return function


def needs(feature: str) -> Callable[[Rule], Rule]:
    """The rule is not run, or counted, for the libraries that lack this feature."""
    def mark(function: Rule) -> Rule:
        EXEMPT[function.__name__] = LACKING[feature]
        return function
    return mark


class Context(contextlib.ExitStack):
    """One run of one rule. It has its own subtree, and cleans up when its block ends.

    `driver` controls the client under test, which connects through `proxy`. `other` is a session
    of another client, which talks to the servers directly.
    """

    def __init__(self, driver: Driver, cluster: Servers) -> None:
        super().__init__()
        self.driver, self.connected = driver, False
        self.language = driver.name.partition(" ")[0]
        driver.events.clear()
        self.path = "/rule-%d" % next(_numbers)
        self.use(cluster)

    def use(self, cluster: Servers) -> None:
        """Switches to another cluster."""
        self.cluster = cluster
        if self.driver.uses_copies:
            cluster.add_copies()
        self.other: Session = cluster.root()
        self.callback(self.other.drop)
        self.other.write("create", self.path, None)
        secured = isinstance(cluster, SecuredServers)
        self.proxy = Proxy(cluster.addresses, cluster.tls_contexts() if secured else None)
        self.callback(self.proxy.close)
        self.options: Dict[str, Any] = {"servers": self.proxy.servers, "session_ms": 60000,
                                        "timeout_ms": 15000, "reopen": False}
        if secured:
            self.options["access"] = cluster.access

    def connect(self, hidden: Sequence[str] = (), **options: Any) -> None:
        """An option that is None is omitted."""
        self.disconnect()
        self.proxy.hidden += hidden
        self.driver.do("connect", self.connect_options(**options))
        self.connected = True

    def connect_options(self, **options: Any) -> Dict[str, Any]:
        return {k: v for k, v in {**self.options, **options}.items() if v is not None}

    def connect_with_short_session(self, hidden: Sequence[str] = (), **options: Any) -> None:
        """The session expires on the client's clock long before it expires on the servers."""
        self.proxy.client_session_ms = SHORT_SESSION_MS
        self.connect(hidden, session_ms=SHORT_SESSION_MS, **options)

    def connect_fails(self, want: str, **options: Any) -> str:
        """Returns the error's text."""
        self.disconnect()
        return self.driver.fails(want, "connect", self.connect_options(**options)).text

    def disconnect(self) -> None:
        if self.connected:
            self.connected = False
            self.driver.do("close")

    def at(self, name: str) -> str:
        return self.path + "/" + name

    # --- actions and observations of the other client ---

    def read(self, name: str) -> Dict[str, Any]:
        return self.other.insist("get", self.at(name))

    def write(self, name: str, data: bytes) -> None:
        """Creates the node or replaces its data."""
        try:
            self.other.write("create", self.at(name), data)
        except Refused:
            self.other.write("set", self.at(name), data)

    def exists(self, path: str) -> bool:
        try:
            return bool(self.other.insist("get", path))
        except Refused as e:
            same(e.name, "no_node", "the error of get")
            return False

    def children(self, path: str) -> List[str]:
        """A busy server returns short pages."""
        page = self.other.insist("children", path)
        names = page["children"]
        while page["more"]:
            page = self.other.insist("children", path, after=names[-1])
            names += page["children"]
        return names

    def call(self, function: str, name: str, **args: Any) -> Any:
        return self.other.write("call", function, {"path": self.at(name), **args})["value"]

    def query(self, function: str, name: str, **args: Any) -> Any:
        return self.other.insist("query", function, {"path": self.at(name), **args})["value"]

    def holder(self, name: str) -> Optional[Dict[str, Any]]:
        return self.query("lock.holder", name)

    def wait_for_waiters(self, recipe: str, name: str, count: int) -> None:
        wait_for(lambda: (self.query(recipe + ".state", name) or {}).get("waiting", 0) == count,
                 "%s.state of '%s' shows %d waiting calls" % (recipe, name, count))

    def end_session(self) -> None:
        """Ends the client's newest session, as an operator does."""
        opened = [r.result for r in self.requests("session.open") if r.result]
        self.other.insist("session.end", opened[-1]["id"])

    # --- observations of the client under test ---

    def requests(self, method: str) -> List[Request]:
        return [r for r in self.proxy.requests if r.method == method]

    def guards(self, method: str, *options: str) -> List[Tuple[str, int]]:
        """The grants in these options of the newest request, by default in its conditions."""
        sent = self.requests(method)[-1].options
        return sorted({(entry[0], entry[1]) for name in options or ("guard", "fence")
                       for entry in sent.get(name, [])})

    def wait_for_result(self, method: str) -> None:
        """Unlike a node with a time limit, a result in the proxy stays there to be seen."""
        wait_for(lambda: any(r.result for r in self.requests(method)), "a result of " + method)

    def wait_for_grant_watches(self, count: int) -> None:
        wait_for(lambda: sum(r.done for r in self.requests("grant.watch")) >= count,
                 "the client sends grant.watch for each grant")

    def expect_event(self, *start: Any, count: int = 1) -> List[Any]:
        """Waits until the driver has reported `count` events that begin like this."""
        def found() -> List[Any]:
            return [e for e in self.driver.events if e[:len(start)] == list(start)][count - 1:]

        with self.driver.changed:
            self.driver.changed.wait_for(lambda: found() or self.driver.exited, RESPONSE_S)
        assert found(), self.driver.exited or "the driver did not report %s" % (start,)
        return found()[0]

    def next(self, key: str) -> List[Any]:
        """The next item of a stream."""
        item = self.driver.do("next", key, WAIT_MS)
        assert item, "the stream %s delivered nothing" % key
        return item

    def expect_kinds(self, key: str, *kinds: str) -> None:
        for kind in kinds:
            same(self.next(key)[0], kind, "the next item of the stream " + key)

    def expect_changes(self, name: str, values: List[bytes]) -> None:
        for data in values:
            same(self.next(self.at(name)), ["changed", self.at(name), data], "the next event")

    def watch(self, name: str) -> None:
        """Creates a node, and lets the client watch it until its snapshot is complete."""
        self.write(name, b"0")
        self.driver.do("watch", self.at(name), False)
        self.expect_kinds(self.at(name), "node", "ready")

    def expect_loss(self, name: str, cause: str) -> None:
        same(self.driver.do("lost", self.at(name), WAIT_MS), cause,
             "the cause in the loss signal of '%s'" % name)
        same(self.driver.do("held", self.at(name)), False, "`held` of the lost grant '%s'" % name)
