"""Tells whether the caller runs in a signal handler, for which Python has no function."""
from __future__ import annotations

import inspect
import signal
from types import FrameType


def in_signal_handler() -> bool:
    """A handler may have discarded its arguments or replaced itself, so both signs are tested."""
    handlers = [getattr(signal.getsignal(number), "__code__", None)
                for number in signal.valid_signals()]
    frame = inspect.currentframe()
    while frame and frame.f_back:
        if frame.f_code in handlers or _was_passed_its_caller(frame):
            return True
        frame = frame.f_back
    return False


def _was_passed_its_caller(frame: FrameType) -> bool:
    """A handler receives the frame that it has interrupted."""
    names, rest, _, values = inspect.getargvalues(frame)
    others = values.get(rest or "")
    arguments = [*map(values.get, names), *(others if isinstance(others, tuple) else ())]
    return any(argument is frame.f_back for argument in arguments)
