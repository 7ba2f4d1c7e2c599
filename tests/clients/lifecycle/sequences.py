"""Generates sequences of steps, and shortens those that fail.

A step is the name of a method of `Run`, followed by its arguments. A step that does not apply in
the current state does nothing, so every subsequence of a sequence is valid.
"""
import random
from typing import Any, Callable, List, Tuple

Step = Tuple[Any, ...]
KINDS = {"lock": 2, "locks": 4, "read": 2, "write": 1, "semaphore": 1, "term": 1, "claim": 2,
         "join": 2, "timed_lock": 1.5, "timed_claim": 0.5, "loop": 5}


def fault(rng: random.Random, kind: str) -> List[Step]:
    network = rng.choice([("hold_responses",), ("hold_responses",), ("hold_requests",),
                          ("throttle",), ("cut",), ("outage",)])
    loss = rng.choice([("delete", kind, 0), ("delete", kind, -1), ("end_session",)])
    choices = [
        (3, [network]),
        (2, [loss]),
        (4, [network, loss]),
        (2, [network, loss, ("write", kind)]),
        (2, [("settle",), ("hold_responses",), loss, ("cut",), ("settle",)]),  # no notification
        (1, [("cut",), ("fail_recovery", rng.choice(["session.attach", "grant.watch"])), loss]),
        (1, [("refuse", rng.choice(["sessions", "key"])), ("end_session",)]),
        (1, [("write", kind)]),
        (1, [("cancel", kind)]),
        (2, [("settle",)]),
        (20 * kind.startswith("timed"), [("overstay", kind)]),
        (8 * (kind == "read"), [("abandon_upgrade",)]),
    ]
    return rng.choices([steps for _, steps in choices], [weight for weight, _ in choices])[0]


def use(rng: random.Random, kind: str) -> List[Step]:
    """What an application does with one grant or leader loop."""
    def leave() -> Step:
        return ("leave", kind, rng.choice(["return", "return", "throw"]))

    if kind == "loop":
        return [("loop",), leave(), leave()][:rng.randint(1, 3)]
    steps: List[Step] = [("acquire", kind)]
    if rng.random() < 0.3:
        steps.insert(0, ("abandon", kind, rng.choice(["cancel", "timeout"])))
    block = [("enter", kind), leave()]
    return steps + rng.choice([block, block, block, block[:1], block[:1], block * 2, [],
                               [("release", kind), *block]])


def generate(seed: int, uses_copies: bool) -> List[Step]:
    rng = random.Random(seed)
    kinds = rng.choices(list(KINDS), list(KINDS.values()), k=rng.randint(1, 3))
    steps: List[Step] = [("impatient",)] if rng.random() < 0.06 else []
    for kind in kinds:
        for step in use(rng, kind):
            steps.append(step)
            while rng.random() < 0.35:
                steps += fault(rng, kind if rng.random() < 0.8 else rng.choice(kinds))
    if rng.random() < 0.5:
        context = rng.choices(["outside", "twice", "callback", "body"], [8, 3, 3, 1])[0]
        steps += [("close", context, rng.choice(kinds)), ("enter", rng.choice(kinds))]
    rng = random.Random(-seed)
    return [("copies",)] * uses_copies + with_bare_writes(rng, with_inner_writes(rng, steps))


def with_bare_writes(rng: random.Random, steps: List[Step]) -> List[Step]:
    """Adds writes without a guard. Some come between a loss and the release of a grant."""
    result: List[Step] = []
    for step in steps:
        result.append(step)
        if step[0] == "acquire" and rng.random() < 0.05:
            result += [("end_session",), ("write_bare",), ("settle",), ("release", step[1])]
        elif step[0] in ("delete", "end_session") and rng.random() < 0.5:
            result.append(("write_bare",))
    return result


def with_inner_writes(rng: random.Random, steps: List[Step]) -> List[Step]:
    """Adds writes of the bodies that have started, nests some blocks, and slows some bodies."""
    result: List[Step] = []
    started: List[str] = []
    for step in steps:
        if step[0] == "enter" and started and rng.random() < 0.5:
            step = (*step, rng.choice(started))
        if step[0] == "close" and rng.random() < 0.06:
            result.append(("linger",))
        result.append(step)
        if step[0] in ("enter", "loop"):
            started.append(step[1] if step[0] == "enter" else "loop")
        if started and rng.random() < (0.6 if step[0] in ("delete", "end_session") else 0.2):
            how = rng.choices(["implicit", "unguarded", "null"], [10, 2, 1])[0]
            result.append(("write_inside", rng.choice([started[-1], *started]), how))
    return result


def shorten(steps: List[Step], fails: Callable[[List[Step]], bool]) -> List[Step]:
    """Removes ever smaller groups of steps while the sequence still fails."""
    size = max(len(steps) // 2, 1)
    while size:
        at = 0
        while at < len(steps):
            shorter = steps[:at] + steps[at + size:]
            if fails(shorter):
                steps = shorter
            else:
                at += size
        size //= 2
    return steps


def describe(steps: List[Step]) -> str:
    return ", ".join(" ".join(map(str, step)) for step in steps)


def parse(text: str) -> List[Step]:
    """The inverse of describe()."""
    return [tuple(int(word) if word.lstrip("-").isdigit() else word for word in step.split())
            for step in text.split(",")]
