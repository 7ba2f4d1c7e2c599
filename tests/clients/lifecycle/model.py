"""What the ten rules of clients/README.md allow, given what has certainly happened.

The model uses only the order of causes and effects. Where a race has two correct outcomes, it
accepts both. Its one use of a clock is a lower bound, which a busy machine cannot break.
"""
from dataclasses import dataclass, field
from typing import Dict, List, Optional, Set, Tuple

Node = Tuple[str, int]  # path and token


class Violation(AssertionError):
    """`summary` is the same for all occurrences of one defect."""

    def __init__(self, rule: int, summary: str, details: object = "") -> None:
        self.summary = "rule %d: %s" % (rule, summary) if rule else summary
        super().__init__(self.summary + (" (%s)" % (details,) if details else ""))


def require(condition: object, rule: int, summary: str, details: object = "") -> None:
    if not condition:
        raise Violation(rule, summary, details)


@dataclass
class Grant:
    kind: str
    key: str
    token: int
    nodes: List[Node]
    session: int
    finished: bool = False  # the application has begun to give it back
    known_over: bool = False  # the client has shown that it knows of its end
    may_be_released: bool = False  # by a block that did not start, or by an upgrade
    overdue: bool = False  # the client has signalled the end of its time limit


@dataclass
class Body:
    """One run of a block, or of a leader loop's task."""
    id: int
    command: int
    grant: Grant
    told: str = ""  # "return" or "throw"
    must_fail: bool = False
    cancelled: bool = False
    outer: Optional["Body"] = None  # the body that has started this one
    fenced: bool = False  # it has ended after a loss, so its tasks can never write again
    lifted: bool = False  # it has released its grant, so that guards nothing any more

    def enclosing(self) -> List["Body"]:
        """The bodies whose grants may guard a write of this one."""
        outer = self.outer.enclosing() if self.outer else []
        return outer if self.lifted else [self, *outer]


@dataclass
class Model:
    impatient: bool = False  # the client's timeout is so short that any call may time out
    has_timed_grants: bool = False
    refusing: bool = False  # the proxy has rejected sessions or keys
    closing_since: Optional[float] = None
    closed: bool = False  # the client has shown that it is closing
    deleted: Set[Node] = field(default_factory=set)  # by the administrator
    ended_sessions: Set[int] = field(default_factory=set)
    grants: Dict[str, Grant] = field(default_factory=dict)  # the newest of each kind

    def is_lost(self, grant: Grant) -> bool:
        """On the servers, whether or not the client knows it."""
        return grant.session in self.ended_sessions or bool(self.deleted & set(grant.nodes))

    def may_be_lost(self, grant: Grant) -> bool:
        return self.is_lost(grant) or grant.kind.startswith("timed") or bool(self.closing_since)

    def excuses(self, error: str) -> bool:
        """Whether a fault explains this error of any call."""
        return bool(self.closing_since or self.refusing
                    or self.ended_sessions and error in ("session_expired", "lock_lost")
                    or self.impatient and error in ("timeout", "pending", "unreachable"))

    def acquisition_failed(self, kind: str, error: str) -> None:
        require(self.excuses(error) or kind.startswith("timed"), 5,
                "an acquisition failed without a reason", error)

    def entered(self, grant: Grant, was_over: bool) -> None:
        require(not was_over, 1, "a block started after the end of its grant", grant.kind)

    def entry_failed(self, grant: Grant, was_over: bool, error: str) -> None:
        require(error, 1, "a block that did not run reported success", grant.kind)
        require(was_over or self.may_be_lost(grant), 1, "a held grant was not entered", error)
        require(error == "lock_lost" or self.excuses(error), 1,
                "entering a grant that is not held gave the wrong error", error)

    def leaving(self, body: Body, how: str) -> None:
        grant = body.grant
        body.told, grant.finished = how, True
        body.fenced = grant.known_over and self.is_lost(grant)
        body.must_fail = self.is_lost(grant) or grant.overdue or self.closed

    def block_ended(self, body: Body, error: str) -> None:
        grant = body.grant
        grant.known_over = True
        body.fenced |= error == "lock_lost" and self.is_lost(grant)
        body.lifted = not error or error == "thrown" and not self.may_be_lost(grant)
        if body.told == "throw":
            require(error == "thrown" or error and body.cancelled
                    or error == "lock_lost" and self.may_be_lost(grant), 2,
                    "a block hid its body's error", error)
        elif not error:
            require(not body.must_fail, 2, "a block reported success after %s" % (
                "the loss of its grant" if self.is_lost(grant) else
                "its time limit" if grant.overdue else "a close"), grant.kind)
        else:
            require(error == "lock_lost" and self.may_be_lost(grant) or self.excuses(error)
                    or error == "cancelled" and body.cancelled, 2,
                    "a block failed although its grant was held", error)

    def loss_signalled(self, grant: Grant, cause: Optional[str]) -> None:
        grant.known_over = True
        causes = {"closed": self.closing_since,
                  "session_expired": grant.session in self.ended_sessions,
                  "no_node": self.is_lost(grant) or grant.kind.startswith("timed")}
        require(causes.get(cause or ""), 3, "%s was not signalled as a loss" % (
            "a close" if self.closing_since else "the end of a grant"),
            "%s: %s" % (grant.kind, cause))

    def write_ended(self, grant: Grant, was_lost: bool, error: str) -> None:
        require(error or not was_lost, 7, "a write succeeded with the guard of a lost grant",
                grant.kind)
        require(not error or self.may_be_lost(grant) or grant.finished or self.excuses(error), 7,
                "a write failed with the guard of a held grant", error)

    def may_fence(self, error: str) -> bool:
        """Whether the loss of any grant explains this error of a write without a guard."""
        return error == "guard_failed" and bool(self.deleted or self.has_timed_grants
                                                or self.ended_sessions)

    def fencing_grants(self) -> List[Grant]:
        """Those that must stop a write without a guard."""
        return [grant for grant in self.grants.values()
                if self.is_lost(grant) and not grant.finished and not grant.may_be_released]

    def bare_write_ended(self, fencing_before: List[Grant], error: str) -> None:
        kinds = [grant.kind for grant in self.fencing_grants() if grant in fencing_before]
        require(error or not kinds, 7,
                "a write without a guard succeeded before a lost grant was released", kinds)
        require(not error or self.excuses(error) or self.may_fence(error), 7,
                "a write without a guard failed", error)

    def fences(self, bodies: List[Body]) -> bool:
        """Whether a write inside these bodies must fail."""
        return any(body.fenced if body.told else self.is_lost(body.grant) or body.grant.overdue
                   for body in bodies)

    def inner_write_ended(self, bodies: List[Body], was_fenced: bool, error: str,
                          is_inherited: bool = False) -> None:
        require(error or not was_fenced, 7, "a block wrote after the loss of its grant",
                [body.grant.kind for body in bodies])
        require(not error or self.excuses(error) or is_inherited and self.may_fence(error)
                or any(b.told or b.cancelled or self.may_be_lost(b.grant) for b in bodies), 7,
                "a write failed although no lost grant guards it", error)

    def loop_ended(self, may_end: bool, error: str) -> None:
        require(may_end or self.closing_since, 6, "a leader loop ended by itself", error)
