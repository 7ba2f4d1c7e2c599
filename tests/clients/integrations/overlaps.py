"""Judges the lines of faults.py. It uses only their order and times, and asks no server.

Two holds conflict if they overlap or if the later one has the lower token, unless both are shared.
The hold with the lower token is then stale. No lock can prevent that if its worker is paused or its
session is ended, so a stale hold is accepted if such a fault hit it and it ends within GRACE_S of
the fault. A pause explains only one stale hold, because the worker checks its lock before the
next. The exception is a framework that `polls` its lock, and so notices a loss later.
"""
import math
from dataclasses import dataclass, field

GRACE_S = 3


@dataclass(eq=False)
class Hold:
    worker: str
    token: int
    shared: bool
    entered: float
    exited: float = math.inf


@dataclass
class Fault:
    kind: str
    worker: str
    began: float
    ended: float = math.inf
    explained: list = field(default_factory=list)

    def explains(self, hold, polls):
        return (hold.worker == self.worker and self.began <= hold.exited <= self.ended + GRACE_S
                and (polls or self.kind == "end" or not self.explained))


class History:
    def __init__(self):
        self.count, self.running, self.stale, self.faults = 0, [], [], []
        self.newest = {}  # the hold with the highest token, for shared and for exclusive holds

    def enter(self, hold):
        self.count += 1
        for other in self.running + list(self.newest.values()):
            if hold.shared and other.shared:
                continue
            running = other in self.running
            assert hold.token != other.token or hold.worker == other.worker and not running, (
                "one token for two holders: %s and %s" % (other, hold))
            if hold.token < other.token or running:
                self.stale.append(min(hold, other, key=lambda h: h.token))
        if hold.token >= self.newest.get(hold.shared, hold).token:
            self.newest[hold.shared] = hold
        self.running.append(hold)

    def take(self, time, verb, worker=None, *rest):
        if verb == "enter":
            self.enter(Hold(worker, int(rest[0]), "shared" in rest, time))
        elif verb in ("exit", "gone"):
            for hold in [h for h in self.running if h.worker == worker]:
                if verb == "gone" or hold.token == int(rest[0]):
                    hold.exited = time
                    self.running.remove(hold)
        elif verb in ("pause", "end"):
            self.faults.append(Fault(verb, worker, time))
        elif verb in ("resume", "ended"):
            self.faults[-1].ended = time


def judge(lines, polls=False):
    """Takes pairs of a time and a list of words. Raises AssertionError, or returns a summary."""
    history = History()
    last = {words[1]: i for i, (_, words) in enumerate(lines)
            if len(words) > 1 and words[0] in ("enter", "exit", "stop")}
    for i, (time, words) in enumerate(lines):
        if words:
            history.take(time, *words)
        if len(words) > 1 and last.get(words[1]) == i:  # SIGTERM may cut a hold short
            history.take(time, "gone", words[1])
    stale = list(dict.fromkeys(history.stale))
    for hold in stale:
        fault = next((f for f in history.faults if f.explains(hold, polls)), None)
        assert fault, "no fault explains the stale hold %s; faults: %s" % (hold, history.faults)
        fault.explained.append(hold)
    return "%d holds, %d stale holds of paused or ended workers" % (history.count, len(stale))
