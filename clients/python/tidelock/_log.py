"""Sends the client's events to the logger `tidelock`. clients/README.md lists them."""
from __future__ import annotations

import logging
from typing import Any, Callable, Dict

logger = logging.getLogger("tidelock")


def log_later(schedule: Callable[[Callable[[], None]], object], level: int, event: str,
              fields: Dict[str, Any]) -> None:
    """Handlers are application code, so they never run inside the engine."""
    def log() -> None:
        text = " ".join(f"{name}={value!r}" for name, value in fields.items())
        logger.log(level, "%s %s", event, text,
                   extra={"tidelock_event": event, "tidelock_fields": fields})

    # Without a handler, Python would print the warnings on standard error.
    if logger.isEnabledFor(level) and logger.hasHandlers():
        schedule(log)
