"""Executes one sequence with one client, and passes what it observes to the model.

A step waits for its outcome only while the network works. Otherwise the outcome is left for the
step `settle`, which repairs the network and waits for everything that the client owes.
"""
import contextlib
import itertools
import time
from typing import Any, Callable, Dict, List, Optional, Set, Tuple

import copies
from commands import Driver, Failed
from context import HAS_OUTLIVING_TASKS, Context
from servers import Servers
from tidelock import Refused

from .model import Body, Grant, Model, Node, Violation, require
from .sequences import Step

# clients/README.md lists these differences between the libraries.
HAS_UPGRADE = ("python", "javascript", "go")
TRACKS_BLOCKS = (*HAS_UPGRADE, "lua")
LIMIT_MS = 200  # the maximum hold time or lease of a timed grant
TIMED_WAIT_MS = 10000
IMPATIENT_MS = 300
LINGER_S = 3.3  # longer than `close` waits
GLANCE_S = 0.02  # time for something that need not happen, or must not
ACQUIRING = ("lock.acquire", "lock.acquire_all", "rwlock.read", "rwlock.write", "rwlock.upgrade",
             "semaphore.acquire", "election.campaign", "queue.claim", "registry.join")
RELEASING = (".release", ".resign", ".done", ".give_back", ".leave")
_ids = itertools.count(1)


class Loop:
    def __init__(self, command: int, number: int) -> None:
        self.command, self.id = command, number
        self.terms, self.may_end = 0, False
        self.stopped_since: Optional[float] = None


class Run(Context):
    def __init__(self, driver: Driver, cluster: Servers, language: str, patience_s: float) -> None:
        super().__init__(driver, cluster)
        self.language, self.patience_s, self.model = language, patience_s, Model()
        self.calm, self.closed_calmly, self.faulty_since = True, False, 0.0
        self.awaited: Dict[int, Tuple[str, Callable[[str, Any], None]]] = {}  # by command
        self.acquiring: Dict[str, int] = {}  # the command, by kind
        self.entering: Dict[str, Tuple[Body, bool]] = {}
        self.bodies: Dict[str, Body] = {}  # those that are running, by kind
        self.former: Dict[str, Body] = {}  # the last one that has left, by kind
        self.inner_writes: List[int] = []  # their commands
        self.lingers = False
        self.leader: Optional[Loop] = None
        self.gone: Set[Node] = set()

    def execute(self, steps: List[Step]) -> None:
        self.model.impatient = ("impatient",) in steps
        self.model.has_timed_grants = any("timed" in str(step) for step in steps)
        self.driver.uses_copies = ("copies",) in steps
        self.open_client()
        for name, *args in steps:
            self.observe()
            if not self.model.closing_since or name == "enter":
                getattr(self, "step_" + name)(*args)
        self.step_settle()
        for kind in list(self.bodies):
            if kind != "loop":
                self.step_leave(kind, "return")
        self.step_settle()
        if not self.model.closing_since:
            self.step_cancel("loop")
            self.step_leave("loop", "return")
            self.step_settle()
            self.disconnect()

    def open_client(self) -> None:
        for remaining in reversed(range(50)):
            try:
                return self.connect(reopen=None,
                                    timeout_ms=IMPATIENT_MS if self.model.impatient else 60000)
            except Failed as e:
                if not (remaining and self.model.excuses(e.name)):
                    raise

    # --- observations ---

    def count(self, event: str, number: int) -> int:
        return sum(e[:2] == [event, number] for e in self.driver.events)

    def given(self) -> Dict[Node, Tuple[List[Node], int]]:
        """All grants in the servers' responses, with their nodes and their session."""
        found = {}
        for r in self.requests("call"):
            value = r.result and copies.original(r.args[0]) in ACQUIRING and r.result.get("value")
            if value:
                nodes = [(path, value["token"]) for path in value.get("paths") or [value["path"]]]
                found[nodes[0]] = nodes, r.options["session"]
        return found

    def is_present(self, node: Node) -> bool:
        if node not in self.gone:
            with contextlib.suppress(Refused):
                if self.other.insist("stat", node[0])["stat"]["czxid"] == node[1]:
                    return True
            self.gone.add(node)
        return False

    def keep(self, kind: str, key: str, token: int) -> Grant:
        nodes, session = next(found for (path, t), found in self.given().items()
                              if t == token and path.startswith(self.at(kind) + "/"))
        self.model.grants[kind] = Grant(kind, key, token, nodes, session)
        return self.model.grants[kind]

    def observe(self) -> None:
        """Passes the responses and events that have arrived to the model."""
        assert not self.driver.exited, self.driver.exited
        answered = [number for number in self.awaited if number in self.driver.responses]
        for kind, (body, was_over) in list(self.entering.items()):
            if self.count("entered", body.id):
                self.model.entered(body.grant, was_over)
                body.grant.may_be_released = False
                self.bodies[kind] = self.entering.pop(kind)[0]
        loop = self.leader
        if loop and self.count("entered", loop.id) > loop.terms:
            token = [e[2] for e in self.driver.events if e[:2] == ["entered", loop.id]][loop.terms]
            require("loop" not in self.bodies, 3, "a leader's task started before the last ended")
            loop.terms, loop.may_end = loop.terms + 1, bool(loop.stopped_since)
            self.bodies["loop"] = Body(loop.id, loop.command,
                                       self.keep("loop", self.at("loop"), token))
        for number in answered:
            error, value = self.driver.responses.pop(number)
            self.awaited.pop(number)[1](error[0] if error else "", value)

    def within(self, seconds: float, condition: Callable[[], object]) -> bool:
        until, pause = time.monotonic() + seconds, 0.002
        while True:
            seen = len(self.driver.events)
            self.observe()
            if condition():
                return True
            if time.monotonic() > until:
                return False
            with self.driver.changed:
                self.driver.changed.wait_for(
                    lambda: len(self.driver.events) > seen
                    or any(number in self.driver.responses for number in self.awaited), pause)
            pause = min(2 * pause, 0.1)

    def eventually(self, condition: Callable[[], object], rule: int, summary: str) -> None:
        require(self.within(self.patience_s, condition), rule, summary)

    def send(self, then: Callable[[str, Any], None], *command: Any) -> int:
        number = self.driver.begin(*command)
        self.awaited[number] = command[0], then
        return number

    def finish(self, number: int) -> None:
        if number in self.awaited:
            name = self.awaited[number][0]
            self.eventually(lambda: number not in self.awaited, 4 if name == "close" else 8,
                            "the command '%s' did not return" % name)

    def pace(self, number: int) -> None:
        if self.calm:
            self.finish(number)
        else:
            self.within(GLANCE_S, lambda: number not in self.awaited)

    def ask(self, *command: Any) -> Tuple[str, Any]:
        outcome: List[Tuple[str, Any]] = []
        self.finish(self.send(lambda *found: outcome.append(found), *command))
        return outcome[0]

    # --- faults ---

    def disturb(self) -> None:
        self.calm, self.faulty_since = False, time.monotonic()

    def repair(self) -> None:
        if self.model.impatient and not self.calm:
            time.sleep(max(0.0, self.faulty_since + IMPATIENT_MS / 800 - time.monotonic()))
        self.proxy.down, self.proxy.delayed, self.proxy.rates = False, set(), {}
        self.proxy.deliver()

    def step_impatient(self) -> None:
        """execute() has already opened the client with a short timeout."""

    def step_copies(self) -> None:
        """execute() has already replaced the built-in recipes."""

    def step_hold_responses(self) -> None:
        self.disturb()
        self.proxy.hold_responses()

    def step_hold_requests(self) -> None:
        self.disturb()
        self.proxy.delayed = {"requests"}

    def step_throttle(self) -> None:
        self.disturb()
        self.proxy.rates = {"requests": 5000, "responses": 5000}

    def step_cut(self) -> None:
        self.disturb()
        self.proxy.cut()

    def step_outage(self) -> None:
        self.proxy.down = True
        self.step_cut()

    def step_fail_recovery(self, method: str) -> None:
        self.disturb()
        self.proxy.losing = method

    def step_refuse(self, what: str) -> None:
        self.model.refusing = True
        self.disturb()
        if what == "sessions":
            self.proxy.rejections += [("session.open", "persistent busy")] * 2
        else:
            self.proxy.rejections += [("hello", "bad_key")] * 3
            self.proxy.cut()

    def step_delete(self, kind: str, index: int) -> None:
        grant = self.current(kind)
        if grant:
            node = grant.nodes[index]
            with contextlib.suppress(Refused):
                self.other.write("delete", node[0], guard=[list(node)])
                self.model.deleted.add(node)

    def step_end_session(self) -> None:
        session = [r.result["id"] for r in self.requests("session.open") if r.result][-1]
        if session not in self.model.ended_sessions:
            self.model.ended_sessions.add(session)
            self.other.insist("session.end", session)

    def step_overstay(self, kind: str) -> None:
        """The time limit of a grant passes while the servers cannot report that."""
        grant = self.current(kind)
        if grant and not grant.finished:
            self.step_hold_responses()
            self.expect_signal(grant)
            grant.overdue = True

    # --- actions of the application ---

    def current(self, kind: str) -> Optional[Grant]:
        """The newest grant of this kind, after waiting for one that is on its way."""
        if kind in self.acquiring:
            self.repair()
            self.finish(self.acquiring[kind])
        return self.model.grants.get(kind)

    def acquisition(self, kind: str, key: str) -> Optional[List[Any]]:
        """The command that acquires a grant, unless the application has one of this kind."""
        old = self.model.grants.get(kind)
        if kind in self.acquiring or old and not (old.finished and old.known_over):
            return None
        path, base = self.at(kind), kind.replace("timed_", "")
        if base == "claim":
            self.call("queue.add", kind, value="item")
        if kind == "term":
            return ["lead", path, "", None]
        options = {"lock": {"delay_ms": 0}, "semaphore": {"limit": 1},
                   "locks": {"delay_ms": 0, "paths": [path + "/a", path + "/b"]},
                   "timed_lock": {"delay_ms": 0, "max_hold_ms": LIMIT_MS},
                   "timed_claim": {"lease_ms": LIMIT_MS}, "join": {"id": "a", "data": "x"}}
        return ["acquire", base, path, {"as": key, **options.get(kind, {})}]

    def acquire(self, kind: str, *prefix: Any, abandoned: bool = False) -> Optional[int]:
        def acquired(error: str, value: Any) -> None:
            del self.acquiring[kind]
            if not error:
                self.keep(kind, key, value[1])
            elif not abandoned:
                self.model.acquisition_failed(kind, error)

        key = self.at(kind) if kind == "term" else "%s-%d" % (kind, next(_ids))
        command = self.acquisition(kind, key)
        if not command:
            return None
        self.model.grants.pop(kind, None)
        self.acquiring[kind] = self.send(acquired, *prefix, *command)
        return self.acquiring[kind]

    def step_acquire(self, kind: str) -> None:
        # A library waits again for a grant that ran out on its way. That lasts as long as the
        # machine needs more than LIMIT_MS for an acquisition.
        limit = ("within", TIMED_WAIT_MS) if kind.startswith("timed") else ()
        number = self.acquire(kind, *limit)
        if number:
            self.pace(number)

    def step_abandon(self, kind: str, how: str) -> None:
        """The application gives up while the response to its acquisition is on its way."""
        self.step_hold_responses()
        before = len(self.given())
        number = self.acquire(kind, *(("within", 40) if how == "timeout" else ()), abandoned=True)
        if number and how == "cancel":
            self.within(2 * GLANCE_S, lambda: len(self.given()) > before)
            self.ask("cancel", number)
        if number:
            self.finish(number)

    def step_abandon_upgrade(self) -> None:
        """The servers grant an upgrade, which the application cancels before it learns that."""
        self.proxy.losing = ""  # a client cannot reconnect while its responses are held
        self.step_settle()
        grant = self.model.grants.get("read")
        if self.language not in HAS_UPGRADE or self.driver.uses_copies or not grant \
                or grant.finished or grant.known_over:
            return
        self.step_hold_responses()
        grant.may_be_released = True
        number = self.send(lambda *_: None, "acquire", "upgrade", grant.key, {"as": "upgraded"})
        self.eventually(lambda: not self.is_present(grant.nodes[0]), 8, "an upgrade was not sent")
        self.model.deleted.add(grant.nodes[0])
        self.ask("cancel", number)
        self.finish(number)

    def step_release(self, kind: str) -> None:
        def released(error: str, _: Any) -> None:
            grant.known_over = True
            require(not error or error in ("timeout", "pending", "unreachable")
                    or self.model.excuses(error), 10, "a release failed", error)

        grant = self.current(kind)
        if grant and not grant.finished and kind not in self.bodies and kind not in self.entering:
            grant.finished = True
            self.pace(self.send(released, *(() if self.calm else ("within", 10)), "release",
                                grant.key))

    def step_enter(self, kind: str, outer_kind: str = "") -> None:
        def ended(error: str, _: Any) -> None:
            if not self.count("entered", number):
                del self.entering[kind]
                self.model.entry_failed(grant, was_over, error)
                if not self.model.closing_since:
                    self.step_release(kind)
            else:
                require(body.told, 2, "a block ended before its body", error)
                self.model.block_ended(body, error)

        grant = self.current(kind)
        if not grant or kind == "loop" or kind in self.bodies or kind in self.entering \
                or grant.finished and not grant.known_over:
            return
        grant.may_be_released = True
        number, was_over = next(_ids), grant.known_over or self.model.closed
        outer = self.writer(outer_kind) if self.language in HAS_OUTLIVING_TASKS else None
        inside = ("inside", outer.id) if outer else ()
        body = Body(number, self.send(ended, *inside, "block", number, grant.key), grant,
                    outer=outer if outer and not outer.told else None)  # it replaces an old fence
        self.entering[kind] = body, was_over
        if not self.within(0 if was_over else 5 * GLANCE_S, lambda: kind not in self.entering):
            self.repair()
            self.eventually(lambda: kind not in self.entering, 1, "a block did not start or fail")

    def step_loop(self) -> None:
        def ended(error: str, _: Any) -> None:
            self.leader = None
            self.model.loop_ended(loop.may_end, error)

        if not self.leader and "loop" not in self.bodies:
            number = next(_ids)
            loop = self.leader = Loop(self.send(ended, "loop", number, self.at("loop")), number)
            self.await_term(self.calm)

    def await_term(self, insist: bool) -> None:
        def runs() -> bool:
            return "loop" in self.bodies or not self.leader
        if insist:
            self.eventually(runs, 6, "a leader loop did not lead again")
        else:
            self.within(GLANCE_S, runs)

    def step_leave(self, kind: str, how: str) -> None:
        body = self.bodies.pop(kind, None)
        if not body:
            return
        self.finish_inner_writes()
        self.check_handover(body)
        self.former[kind] = body
        loop, left = self.leader if kind == "loop" else None, self.count("left", body.id)
        if loop:  # In C, a task has no other way to fail than to stop its loop.
            loop.may_end |= not body.grant.known_over or (how, self.language) == ("throw", "c")
        self.model.leaving(body, how)
        self.ask("tell", body.id, how)
        self.eventually(lambda: self.count("left", body.id) > left, 3, "a body did not return")
        self.faulty_since = time.monotonic()
        if kind == "loop":
            self.await_term(self.calm and not self.model.closing_since)
        elif not self.model.closing_since:
            self.pace(body.command)

    def step_cancel(self, kind: str) -> None:
        if kind == "loop" and self.leader and not self.leader.stopped_since:
            self.leader.may_end, self.leader.stopped_since = True, time.monotonic()
            self.send(lambda *_: None, "cancel", self.leader.command)
        elif kind != "loop" and kind in self.bodies:
            self.bodies[kind].cancelled = True
            self.ask("cancel", self.bodies[kind].command)
        if kind in self.bodies:
            self.bodies[kind].cancelled = True
            time.sleep(GLANCE_S)

    def step_write(self, kind: str) -> None:
        grant = self.current(kind)
        if grant and kind != "loop":
            was_lost = self.model.is_lost(grant)
            self.pace(self.send(lambda error, _: self.model.write_ended(grant, was_lost, error),
                                "set", self.path, b"", None, grant.key))

    def step_write_bare(self) -> None:
        fencing = self.model.fencing_grants()
        self.pace(self.send(lambda error, _: self.model.bare_write_ended(fencing, error),
                            "set", self.path, b"", None, None))

    def writer(self, kind: str) -> Optional[Body]:
        """The body in which `inside` runs a command. A loop's next task replaces the last one."""
        if self.language == "c":  # its guards are explicit
            return None
        may_outlive = self.language in HAS_OUTLIVING_TASKS and kind != "loop"
        return self.bodies.get(kind) or (self.former.get(kind) if may_outlive else None)

    def step_write_inside(self, kind: str, how: str) -> None:
        def ended(error: str, _: Any) -> None:
            if how == "null":
                require(error, 7, "a write succeeded with a null guard")
            elif how == "implicit" or self.language in HAS_OUTLIVING_TASKS:
                self.model.inner_write_ended(
                    bodies, was_fenced, error,
                    how == "implicit" and self.language in HAS_OUTLIVING_TASKS)
            else:  # a loss interrupts the thread, and so the write
                self.model.inner_write_ended([body], False, error)

        body = self.writer(kind)
        if body:
            bodies = body.enclosing() if how == "implicit" else []
            was_fenced = self.model.fences(bodies)
            self.inner_writes.append(self.send(ended, "inside", body.id, "set", self.path, b"",
                                               None, None if how == "implicit" else how))
            self.pace(self.inner_writes[-1])

    def finish_inner_writes(self) -> None:
        """A body cannot leave or close the client while it is writing."""
        while self.inner_writes:
            if self.inner_writes[-1] in self.awaited:
                self.repair()
            self.finish(self.inner_writes.pop())

    def step_linger(self) -> None:
        """After a close, the bodies take longer to stop than `close` waits."""
        self.lingers = True

    def step_close(self, context: str, kind: str) -> None:
        def closed(error: str, _: Any) -> None:
            require(not error or not self.closed_calmly, 4, "close failed", error)

        self.finish_inner_writes()
        if context == "callback":
            self.step_settle()
        grant, body = self.model.grants.get(kind), self.bodies.get(kind)
        held = [g for g in self.model.grants.values() if not g.finished and g.kind != "loop"]
        is_safe = grant in held and not self.model.may_be_lost(grant)
        self.connected, self.model.closing_since = False, time.monotonic()
        self.closed_calmly = self.calm and not self.model.impatient
        if context == "body" and body:
            self.ask("tell", body.id, "close")
            for other in [k for k in self.bodies if k != kind]:
                self.expect_interruption(self.bodies[other])
                self.leave_closing(other)
            self.repair()
            self.eventually(lambda: self.count("closed", body.id), 4, "close in a task hangs")
            self.check_handover(body)
            self.model.closed, body.cancelled = True, True
            self.model.leaving(self.bodies.pop(kind), "return")
            self.ask("tell", body.id, "return")
        elif context == "callback" and grant and is_safe:
            self.send(closed, "close", grant.key)
            self.step_delete(kind, 0)
        else:
            for _ in range(1 + (context == "twice")):
                self.send(closed, "close")
        for each in held:
            self.expect_signal(each)
        for each in list(self.bodies.values()):
            self.expect_interruption(each)
        if self.bodies:
            time.sleep(LINGER_S if self.lingers else GLANCE_S)
        for other in list(self.bodies):
            self.leave_closing(other)

    def leave_closing(self, kind: str) -> None:
        grant = self.bodies[kind].grant
        if kind != "loop" and not grant.known_over:
            self.expect_signal(grant)
        self.step_leave(kind, "return")

    # --- what the client owes ---

    def expect_signal(self, grant: Grant) -> None:
        outcome: List[Any] = []
        self.send(lambda _, cause: outcome.append(cause), "lost", grant.key,
                  int(self.patience_s * 1000))
        self.within(2 * self.patience_s, lambda: outcome)
        self.model.loss_signalled(grant, outcome[0] if outcome else None)
        self.model.closed |= outcome == ["closed"]
        require(self.ask("held", grant.key)[1] is False, 3, "a lost grant is `held`", grant.kind)

    def expect_interruption(self, body: Body) -> None:
        def interrupted() -> bool:
            events = [e[0] for e in self.driver.events if e[1] == body.id]
            return "interrupted" in events[len(events) - events[::-1].index("entered"):]

        self.eventually(interrupted, 3, "%s did not interrupt a %s" % (
            "a close" if self.model.closing_since else "a loss",
            "leader's task" if body.grant.kind == "loop" else "block"))
        body.grant.known_over |= not body.cancelled

    def check_handover(self, body: Body) -> None:
        """Nothing gives a grant away while the library knows that its task is running."""
        grant, is_task = body.grant, body.grant.kind == "loop"
        if not (is_task or self.language in TRACKS_BLOCKS) or self.model.is_lost(grant) \
                or grant.kind.startswith("timed"):
            return
        for r in list(self.proxy.requests):
            if (r.method, r.args) == ("session.close", [grant.session]) or r.method == "call" and \
                    r.args[0].endswith(RELEASING) and r.args[1].get("token") == grant.token:
                require(False, 4, "a grant was handed over while its task ran",
                        "%s: %s" % (grant.kind, r.method))

    def step_settle(self) -> None:
        was_calm, self.calm = self.calm, False
        if not was_calm:
            self.repair()
        self.calm = True
        self.await_term(True)
        if self.model.closing_since:
            self.step_leave("loop", "return")  # of a term that began just before the close
        while owed := self.owed_commands():
            self.finish(owed[0])
        if self.model.closing_since:
            is_prompt = time.monotonic() - self.model.closing_since < 1
            if self.closed_calmly and is_prompt:  # otherwise it may have given up on the servers
                self.eventually(self.nothing_is_left, 10, "a closed client kept a grant")
            return
        self.await_recovery()
        for grant in list(self.model.grants.values()):
            if not grant.finished:
                self.check_held(grant)
        self.eventually(self.nothing_is_left, 10, "a grant without a holder was not given back")

    def await_recovery(self) -> None:
        """A lost grant stops writes without a guard, until the application is done with it."""
        def succeeds(*command: Any) -> bool:
            return not self.ask(*command)[0]

        if all(g.finished or not self.model.may_be_lost(g) for g in self.model.grants.values()):
            self.eventually(lambda: succeeds("set", self.path, b"", None, None), 6,
                            "the client did not recover")
            return
        key = "probe-%d" % next(_ids)
        self.eventually(lambda: succeeds("acquire", "read", self.at("probe"), {"as": key}), 6,
                        "the client did not recover")
        self.ask("release", key)
        self.step_write_bare()

    def owed_commands(self) -> List[int]:
        """Those that do not wait for a running body."""
        running = {body.command for body in self.bodies.values()}
        return [number for number, (name, _) in self.awaited.items()
                if number not in running and not (name == "cancel" and "loop" in self.bodies)]

    def check_held(self, grant: Grant) -> None:
        body = self.bodies.get(grant.kind)
        if self.model.is_lost(grant):
            if grant.kind != "loop":
                self.expect_signal(grant)
            if body:
                self.expect_interruption(body)
        elif not self.model.may_be_lost(grant):
            require(all(map(self.is_present, grant.nodes)), 5,
                    "the client gave away a grant that the application holds", grant.kind)
            require(body and body.cancelled or self.ask("held", grant.key)[1], 3,
                    "a grant ended without a reason", grant.kind)

    def nothing_is_left(self) -> bool:
        nodes = [node for nodes, _ in self.given().values() for node in nodes]
        held = {node for grant in self.model.grants.values() for node in grant.nodes
                if not grant.finished and not self.model.closing_since}
        return not any(self.is_present(node) for node in nodes if node not in held)


def attempt(driver: Driver, cluster: Servers, language: str, steps: List[Step],
            patience_s: float) -> Optional[Violation]:
    """Returns the first violation. After one, the driver is in an unknown state."""
    with Run(driver, cluster, language, patience_s) as run:
        try:
            run.execute(steps)
            stderr = driver.new_stderr()
            require(not stderr, 0, "the driver wrote to stderr", stderr[:2000])
        except Violation as violation:
            return violation
        except (AssertionError, Failed) as error:
            return Violation(0, "the driver failed", "%s %s" % (error, driver.new_stderr()[:2000]))
    return None
