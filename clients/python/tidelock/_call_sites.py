"""Finds out from the bytecode whether a caller ignores a function's result."""
from __future__ import annotations

import dis
import inspect
import sys
from types import CodeType, FrameType
from typing import List, Optional, Tuple

Site = Tuple[CodeType, int]  # the calling code, and the offset of the call
_SITES_MAX = 8
_AWAITING = ("YIELD_FROM", "SEND", "YIELD_VALUE", "RESUME", "JUMP_BACKWARD_NO_INTERRUPT",
             "END_SEND")


def call_sites() -> List[Site]:
    """The calls that led to the function that calls this one, innermost first."""
    sites: List[Site] = []
    frame: Optional[FrameType] = sys._getframe(1).f_back
    while frame is not None and len(sites) < _SITES_MAX:
        if sites and not _returns_to(sites[-1][0], frame.f_code):
            break
        sites.append((frame.f_code, frame.f_lasti))
        frame = frame.f_back
    return sites


def _returns_to(code: CodeType, caller: CodeType) -> bool:
    """The result of a task's coroutine goes to the task, not to the event loop that runs it."""
    if code.co_flags & inspect.CO_COROUTINE:
        return bool(caller.co_flags & inspect.CO_COROUTINE)
    return not code.co_flags & inspect.CO_GENERATOR


def _instructions_after(code: CodeType, offset: int) -> List[str]:
    """Their names. A branch of a conditional expression ends with a jump, which is followed."""
    names: List[str] = []
    for instruction in dis.get_instructions(code):
        if instruction.offset > offset and instruction.opname == "JUMP_FORWARD":
            offset = instruction.argval - 1
        elif instruction.offset > offset:
            names.append(instruction.opname)
    return names


def _consumer(code: CodeType, call_at: int) -> str:
    """The name of the instruction that gets the result of a call, whether awaited or not."""
    later = _instructions_after(code, call_at)
    if later[:1] == ["GET_AWAITABLE"]:
        later = later[2:]
    elif not code.co_flags & inspect.CO_COROUTINE:
        return later[0] if later else ""
    return next((name for name in later if name not in _AWAITING), "")


def discard_result(sites: List[Site]) -> bool:
    """Follows the result through wrappers that return it directly."""
    consumers = (_consumer(*site) for site in sites)
    return next((name for name in consumers if name != "RETURN_VALUE"), "") == "POP_TOP"
