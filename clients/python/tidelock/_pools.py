"""Carries one context variable from the code that submits a job to a thread pool into that job.

`ThreadPoolExecutor`, and so `run_in_executor`, passes no context on and has no hook, so this wraps
its `submit`. A job is left alone unless the variable has a value.
"""
from __future__ import annotations

import concurrent.futures
import contextvars
import functools
from typing import Any, Callable, Tuple


class _Job:
    def __init__(self, variable: contextvars.ContextVar[Any], value: object,
                 function: Callable[..., object]) -> None:
        self.variable, self.value, self.function = variable, value, function

    def __call__(self, /, *args: Any, **named: Any) -> object:
        token = self.variable.set(self.value)
        try:
            return self.function(*args, **named)
        finally:
            self.variable.reset(token)

    def __reduce__(self) -> Tuple[Any, ...]:
        """A subclass may send its jobs to other interpreters, which share no client."""
        return functools.partial, (self.function,)


def pass_to_jobs(variable: contextvars.ContextVar[Any], value_now: Callable[[], object]) -> None:
    try:
        executor: Any = concurrent.futures.ThreadPoolExecutor
    except RuntimeError:  # the interpreter is exiting, and pools accept no more jobs
        return
    plain_submit = executor.submit

    @functools.wraps(plain_submit)
    def submit(self: object, /, *args: Any, **named: Any) -> Any:
        if args and (value := value_now()):
            args = _Job(variable, value, args[0]), *args[1:]
        return plain_submit(self, *args, **named)

    executor.submit = submit
