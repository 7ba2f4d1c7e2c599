"""Sends the client's events to the logger `tidelock`. clients/README.md lists them."""
from __future__ import annotations

import contextlib
import functools
import logging
import sys
import traceback
from typing import Any, Callable, Dict, Optional

logger = logging.getLogger("tidelock")


def log_later(schedule: Callable[[Callable[[], None]], object], level: int, event: str,
              fields: Dict[str, Any], error: Optional[BaseException] = None) -> None:
    """Handlers are application code, so they never run inside the engine."""
    def log() -> None:
        text = " ".join(f"{name}={value!r}" for name, value in fields.items())
        logger.log(level, "%s %s", event, text, exc_info=error,
                   extra={"tidelock_event": event, "tidelock_fields": fields})

    # Without a handler, only the application's own `error` belongs on standard error.
    if logger.isEnabledFor(level) and logger.hasHandlers():
        schedule(log)
    elif error and logger.isEnabledFor(level):
        subject = f"{fields['operation']} {fields['path']}"
        schedule(functools.partial(_print_failure, subject, error))


def _print_failure(subject: str, error: BaseException) -> None:
    """The exception's text may contain an item's data, which must not control a terminal."""
    trace = "".join(traceback.format_exception(type(error), error, error.__traceback__))
    text = f"tidelock: {subject} failed:\n" + trace.rstrip()
    text = "".join(c if c.isprintable() or c == "\n" else ascii(c)[1:-1] for c in text)
    with contextlib.suppress(Exception):  # standard error may be closed
        sys.stderr.write(text.replace("\n", "\n    ") + "\n")
