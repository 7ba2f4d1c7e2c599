"""soak.py -- runs all client libraries together on a secured cluster, under random faults.

usage: TIDELOCK_BUILD=build [SEED=N] python3 tests/clients/soak.py SECONDS [DRIVER...]

DRIVER is a language or NAME=COMMAND. The default is all six languages.

Faults: servers are killed and paused, clients are paused, sessions are ended, and calls are
cancelled or time out. The seed determines the sequence of faults and of each worker's choices, but
not their timing. The test fails if:

- a client receives a grant while the previous holder's `held` is still true;
- a grant stays with nobody, or a waiter remains at the end;
- a watch or a follower misses, repeats or reorders a change;
- a queue item is lost, or is delivered twice without an expired session;
- an acknowledged increment is lost or applied twice;
- a command hangs, fails with an unexpected error, or a library writes to stderr;
- a driver ends with more threads, tasks or descriptors than it had after a short warm-up.
"""
import collections
import contextlib
import os
import random
import signal
import sys
import threading
import time
import traceback
from typing import Any, Callable, Counter, Dict, List, Optional, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from commands import LANGUAGES, Driver, Failed, run_script  # noqa: E402
from servers import SecuredServers  # noqa: E402
from tidelock import Refused, begin, same, wait_for  # noqa: E402

SEED = int(os.environ.get("SEED") or random.SystemRandom().randrange(1 << 32))
SESSION_S = 4
HANG_S = 45  # far longer than any fault
WARM_UP_S = 8
SLACK = {"tasks": 4, "descriptors": 4, "threads": 16}  # runtimes add threads under load
EXPECTED = ("cancelled", "timeout", "session_expired", "unreachable")
EXCLUSIVE = {"lock": ("lock", {"delay_ms": 0}), "write": ("rwlock", {}),
             "semaphore": ("semaphore", {"limit": 1})}


class Client:
    """One library, with a connection that lasts for the whole test."""

    def __init__(self, language: str, command: str, access: str) -> None:
        self.language, self.driver = language, Driver(command)
        self.ended_at = float("-inf")  # when an operator last ended its session
        self.do("connect", {"access": access, "session_ms": SESSION_S * 1000, "timeout_ms": 30000,
                            "reopen": True})

    def do(self, *command: Any) -> Any:
        return self.result(self.driver.begin(*command), command)

    def result(self, number: int, command: Tuple) -> Any:
        return self.driver.result(number, HANG_S, "%s: %.200r" % (self.language, command))

    def interrupted(self, rng: random.Random, *command: Any) -> Any:
        """Runs a command that is cancelled or times out, unless it finishes first."""
        limit = rng.choice((0, 0.001, 0.003, 0.01, 0.05, 0.5, 3, 3))
        if rng.random() < 0.5:
            return self.do("within", max(1, int(limit * 1000)), *command)
        number = self.driver.begin(*command)
        if not self.driver.is_done(number, limit):
            self.do("cancel", number)
        return self.result(number, command)

    def resources(self) -> Dict[str, int]:
        return {"tasks": self.do("tasks"), "descriptors": self.driver.descriptors(),
                "threads": self.driver.threads()}


class Run:
    """The workload below one path."""

    def __init__(self, cluster: SecuredServers, clients: List[Client], path: str) -> None:
        self.cluster, self.clients, self.path = cluster, clients, path
        self.stopping, self.published = threading.Event(), threading.Event()
        self.lock = threading.Lock()
        self.counts: Counter[str] = collections.Counter()
        self.violations: List[str] = []
        self.holders: Dict[str, Tuple[int, Client, str]] = {}  # token, client and key, by name
        self.ticks = 0  # also the number of queue items, and of configuration versions
        self.taken: List[bytes] = []
        self.root = cluster.root()
        for name in ("ticks", "config", *("data/" + kind for kind in (*EXCLUSIVE, "leader"))):
            self.root.write("create", self.at(name), b"0" if name == "ticks" else None,
                            parents=True)

    def at(self, name: str) -> str:
        return self.path + "/" + name

    def count(self, name: str) -> None:
        with self.lock:
            self.counts[name] += 1

    def query(self, function: str, name: str) -> Dict[str, Any]:
        return self.root.insist("query", function, {"path": self.at(name)})["value"] or {}

    def thread(self, name: str, work: Callable[..., None], *args: Any) -> threading.Thread:
        def run() -> None:
            try:
                work(random.Random("%d %s" % (SEED, name)), *args)
            except Exception:  # pylint: disable=broad-except
                self.violations.append("%s: %s" % (name, traceback.format_exc()))
                print("# %s %s failed\n" % (time.strftime("%X"), name), end="", flush=True)
                self.stopping.set()
        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        return thread

    def repeat(self, rng: random.Random, step: Callable[..., None], pause: float,
               *args: Any) -> None:
        while not self.stopping.wait(rng.uniform(0, 2 * pause)):
            try:
                step(rng, *args)
            except Failed as e:
                if e.name not in EXPECTED:
                    raise
                self.count("calls that failed with " + e.name)

    # --- the work of each client ---

    def use_grant(self, client: Client, name: str, key: str, token: int) -> None:
        """A guarded write proves that the grant existed while the previous holder was asked."""
        with self.lock:
            before = self.holders.get(name)
            if not before or before[0] < token:
                self.holders[name] = token, client, key
        overlaps = before and before[0] < token and before[1:] != (client, key) \
            and before[1].do("held", before[2])
        node = self.at("data/" + name)
        version = client.do("get", node)[1]
        try:
            client.do("set", node, b"%d" % token, version, key)
        except Failed as e:
            # The version can differ only if the grant is lost, which fails the guard first.
            if e.name != "guard_failed":
                raise
            return
        # An operator can end a session at any moment, so its holder can only be notified later.
        if before and overlaps and time.monotonic() > before[1].ended_at + 2 * SESSION_S:
            raise AssertionError("%s holds '%s' with token %d, but so does %s with token %d" % (
                client.language, name, token, before[1].language, before[0]))
        self.count("grants used by " + client.language)

    def lock_once(self, rng: random.Random, client: Client, worker: int) -> None:
        kind = rng.choice(list(EXCLUSIVE))
        key = "%s-%d" % (kind, worker)
        _, token = client.interrupted(rng, "acquire", kind, self.at(kind),
                                      {"as": key, **EXCLUSIVE[kind][1]})
        try:
            self.use_grant(client, kind, key, token)
            client.do("lost", key, rng.choice((1, 10, 10, 300)))
        finally:
            client.do("release", key)

    def lead_for_a_while(self, rng: random.Random, client: Client) -> None:
        path, until = self.at("leader"), time.monotonic() + rng.uniform(0, 12)
        client.do("while_leading", path, client.language)
        try:
            while time.monotonic() < until and not self.stopping.is_set():
                event = client.do("next", path, 500)
                if event and event[0] == "elected":
                    self.count("terms")
                    self.use_grant(client, "leader", path, event[2])
        finally:
            client.do("stop", path)

    def take(self, rng: random.Random, client: Client) -> None:
        self.taken.append(client.interrupted(rng, "queue_take", self.at("queue"), None))

    def increment(self, rng: random.Random, client: Client) -> None:
        self.count("increments attempted")
        client.interrupted(rng, "counter_add", self.at("counter"), 1)
        self.count("increments acknowledged")

    def watch_briefly(self, rng: random.Random, client: Client) -> None:
        client.do("watch", self.at("data"), True)
        client.do("next", self.at("data"), rng.choice((1, 100)))
        client.do("stop", self.at("data"))

    def observe(self, _: random.Random, client: Client, name: str, kind: str) -> None:
        """The stream must deliver the values 1, 2, 3 and so on, up to the last one."""
        seen, progressed = 0, time.monotonic()
        while not (self.published.is_set() and seen == self.ticks):
            event = client.do("next", self.at(name), 1000)
            if event:
                seen, progressed = seen + 1, time.monotonic()
                same([event[0], event[2]], [kind, b"%d" % seen], "the next event of " + name)
                self.count("events")
            assert time.monotonic() < progressed + HANG_S, "%s is stuck at %d" % (name, seen)
        client.do("stop", self.at(name))

    # --- the work of the test itself ---

    def publish(self, _: random.Random) -> None:
        root = self.cluster.root()
        try:
            while not self.stopping.wait(0.2):
                value = b"%d" % (self.ticks + 1)
                root.insist("session.renew", root.id)
                root.write("set", self.at("ticks"), value)
                root.write("call", "config.put",
                           {"path": self.at("config"), "data": value, "keep": 400})
                root.write("call", "queue.add", {"path": self.at("queue"), "value": value})
                self.ticks += 1
        finally:
            self.published.set()

    def find_orphans(self, _: random.Random) -> None:
        """No worker holds a grant for long, so a grant that stays has been forgotten."""
        root, first_seen = self.cluster.root(), {}
        while not self.stopping.wait(2):
            root.insist("session.renew", root.id)
            for path, czxid in self.ephemeral_nodes(root):
                since = first_seen.setdefault((path, czxid), time.monotonic())
                assert time.monotonic() < since + HANG_S, "%s was left behind" % path

    def ephemeral_nodes(self, root: Any) -> List[Tuple[str, int]]:
        nodes = []
        for directory in ("lock", "lock/queue", "write", "write/queue", "semaphore/holders",
                          "semaphore/queue", "leader", "leader/queue", "queue/claims",
                          "queue/queue"):
            with contextlib.suppress(Refused):  # the directory or a child has been deleted
                for child in root.insist("children", self.at(directory))["children"]:
                    path = self.at(directory + "/" + child)
                    stat = root.insist("get", path)["stat"]
                    if stat["ephemeralOwner"]:
                        nodes.append((path, stat["czxid"]))
        return nodes

    def inject_fault(self, rng: random.Random) -> None:
        faults = [self.kill_server, self.pause_server, self.pause_client, self.end_session]
        fault = rng.choice(faults * 4 + [self.kill_all_servers])
        server, client = rng.choice((None, None, 0, 1, 2)), rng.choice(self.clients)
        seconds = rng.uniform(0.1, 1.5 * SESSION_S)
        server = self.cluster.leader() if server is None else server
        print("# %s %s: server %d, client %s, %.1f s" % (
            time.strftime("%X"), fault.__name__, server, client.language, seconds), flush=True)
        self.root.insist("session.renew", self.root.id)
        fault(server, client, seconds)
        self.count("faults: " + fault.__name__)

    def kill_server(self, server: int, _: Client, seconds: float) -> None:
        self.cluster.kill(server)
        time.sleep(seconds / 2)
        self.cluster.restart(server)

    def kill_all_servers(self, _: int, __: Client, seconds: float) -> None:
        for server in range(3):
            self.cluster.kill(server)
        time.sleep(seconds)
        for server in range(3):
            self.cluster.restart(server)

    def pause_server(self, server: int, _: Client, seconds: float) -> None:
        process = self.cluster.processes[server].process
        process.send_signal(signal.SIGSTOP)
        time.sleep(seconds)
        process.send_signal(signal.SIGCONT)

    def pause_client(self, _: int, client: Client, seconds: float) -> None:
        with client.driver.paused():
            time.sleep(seconds)

    def end_session(self, _: int, client: Client, __: float) -> None:
        path = client.do("create", self.at("session-"), b"",
                         {"ephemeral": True, "sequential": True})
        with contextlib.suppress(Refused):  # the session has just expired
            session = self.root.insist("get", path)["stat"]["ephemeralOwner"]
            client.ended_at = float("inf")
            self.root.insist("session.end", session)
        client.ended_at = time.monotonic()

    # --- one run ---

    def execute(self, seconds: float, with_faults: bool) -> None:
        threads = []
        for client in self.clients:
            client.do("watch", self.at("ticks"), False)
            same([client.do("next", self.at("ticks"), 20000)[0] for _ in range(2)],
                 ["node", "ready"], "the snapshot")
            client.do("follow", self.at("config"))
        for client in self.clients:
            steps = [(self.lock_once, 0.3, client, 1), (self.lock_once, 0.3, client, 2),
                     (self.lead_for_a_while, 0.5, client), (self.take, 0.5, client),
                     (self.increment, 0.5, client), (self.watch_briefly, 1, client)]
            threads += [self.thread("%s %s %d" % (client.language, step[0].__name__, i),
                                    self.repeat, *step) for i, step in enumerate(steps)]
            threads += [self.thread("%s %s" % (client.language, name), self.observe, client, name,
                                    kind) for name, kind in (("ticks", "changed"),
                                                             ("config", "version"))]
        threads += [self.thread("publisher", self.publish), self.thread("scan", self.find_orphans)]
        if with_faults:
            threads.append(self.thread("faults", self.repeat, self.inject_fault, 2))
        self.stopping.wait(seconds)
        self.stopping.set()
        for thread in threads:
            thread.join()
        if not self.violations:
            self.thread("final state", self.check_final_state).join()

    def check_final_state(self, _: random.Random) -> None:
        with contextlib.suppress(AssertionError):
            wait_for(lambda: not self.ephemeral_nodes(self.root), "", HANG_S)
        same(self.ephemeral_nodes(self.root), [], "the remaining grants and waiters")
        value = self.query("counter.get", "counter")["value"]
        assert self.counts["increments acknowledged"] <= value <= \
            self.counts["increments attempted"], "the counter is %d" % value
        while True:
            item = self.root.write("call", "queue.take", {"path": self.at("queue"), "try": True})
            if not item["value"]:
                break
            self.taken.append(item["value"]["value"].encode())
        same(sorted(set(range(1, self.ticks + 1)) - set(map(int, self.taken))), [], "lost items")
        self.counts["items"] = self.ticks
        self.counts["items delivered twice"] = len(self.taken) - self.ticks
        for client in self.clients:
            for event in iter(lambda: client.do("next", "session", 1), None):
                self.count("sessions " + event[0])
            assert self.counts["grants used by " + client.language], \
                "%s never got a grant" % client.language
        assert self.counts["items delivered twice"] <= self.counts["sessions expired"], \
            "an item was delivered twice although no session expired"


def growth(client: Client, before: Dict[str, int]) -> Optional[str]:
    def has_grown() -> bool:
        return any(count > before[name] + SLACK[name] for name, count in client.resources().items())

    with contextlib.suppress(AssertionError):
        wait_for(lambda: not has_grown(), "", 10)
    change = "%s: from %s to %s" % (client.language, before, client.resources())
    print("# " + change)
    return "resources of " + change if has_grown() else None


def main() -> None:
    if len(sys.argv) < 2 or not sys.argv[1].isdigit():
        sys.exit(__doc__)
    seconds = int(sys.argv[1])
    commands = {name: command or run_script(name, "driver")
                for name, _, command in (arg.partition("=") for arg in sys.argv[2:] or LANGUAGES)}
    begin(seconds + 300)
    print("1..1\n# SEED=%d" % SEED, flush=True)
    cluster = SecuredServers(3)
    clients = [Client(language, command, cluster.access) for language, command in commands.items()]
    run = Run(cluster, clients, "/warm-up")
    run.execute(WARM_UP_S, with_faults=False)
    if not run.violations:
        before = [client.resources() for client in clients]
        run = Run(cluster, clients, "/soak")
        run.execute(seconds, with_faults=True)
        if not run.violations:
            run.violations += filter(None, map(growth, clients, before))
    for client in clients:
        text = client.driver.new_stderr()
        if text:
            run.violations.append("%s wrote to stderr:\n%s" % (client.language, text))
        client.driver.kill()
    for name, count in sorted(run.counts.items()):
        print("# %s: %d" % (name, count))
    print("%sok 1 - %d seconds under faults" % ("not " if run.violations else "", seconds))
    print("".join("# %s\n" % line for text in run.violations for line in text.splitlines()), end="")
    sys.exit(1 if run.violations else 0)


main()
