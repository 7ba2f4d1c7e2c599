"""Exceptions. Every failure is an `Error`, and the common ones have their own subclass."""
from __future__ import annotations

from typing import Any, Dict, Optional, Tuple, Type


class Error(Exception):
    """A failed call.

    Attributes:
        name: The stable name of the error, such as ``no_node``.
        message: A description for people. It may change between releases.
        details: Additional fields from the server, such as ``index`` or ``value``.
        maybe_done: True if the write was sent and may have been applied, or may still be.
        operation: The protocol method or recipe function that failed, or None.
        path: The path of that operation, or None.
    """

    def __init__(self, name: str, message: Optional[str] = None,
                 details: Optional[Dict[str, Any]] = None) -> None:
        if message is None:  # Celery and others rebuild an exception as type(e)(*e.args)
            name, message = name.partition(":")[0], name
        super().__init__(message if message.startswith(name) else f"{name}: {message}")
        self.name, self.message, self.details = name, message, details or {}
        self.maybe_done = False
        self.operation: Optional[str] = None
        self.path: Optional[str] = None

    def __reduce__(self) -> Tuple[Any, ...]:
        state = {**self.__dict__, "args": self.args}
        return type(self), (self.name, self.message, self.details), state


class NoNode(Error):
    """The node does not exist."""


class NodeExists(Error):
    """The node already exists."""


class BadVersion(Error):
    """The node has a different version."""


class NotEmpty(Error):
    """The node has children."""


class GuardFailed(Error):
    """The write was rejected because its guard is no longer held."""


class LockLost(Error):
    """A grant was lost before it was released. ``__cause__`` is the reason."""


class SessionExpired(Error):
    """The session has expired, so its grants and ephemeral nodes are lost."""


class Timeout(Error, TimeoutError):
    """The call's time limit has passed."""


class Cancelled(Error):
    """The call was cancelled."""


class Deadlock(Error):
    """The call waited in a cycle of locks, which the message names. Leave the blocks and retry."""


class Refused(Error):
    """A recipe rejected the call."""

    @property
    def code(self) -> Optional[str]:
        """The recipe's own error code, such as ``conflict``, ``full`` or ``taken``."""
        value = self.details.get("value")
        return value.get("code") if isinstance(value, dict) else None

    @property
    def recipe_details(self) -> Any:
        """The details that were passed to ``tx:fail``, such as ``{"limit": 100}``, or None."""
        value = self.details.get("value")
        if not isinstance(value, dict):
            return value
        fields = {name: field for name, field in value.items() if name != "code"}
        return fields["details"] if fields.keys() == {"details"} else fields or None


class BadArgument(Error):
    """An argument, option or path is invalid, or cannot be encoded."""


class TooLarge(Error):
    """The request or its result exceeds a size limit."""


class NotPermitted(Error):
    """The key is invalid, or its user lacks a permission."""


class Unavailable(Error):
    """No server can be reached, or the cluster cannot accept the request now."""


class ConfigError(Error):
    """The client's options or access file are invalid, or do not match the cluster."""


class Closed(Error):
    """The client or watch was closed, or the grant was released."""


class Forked(Error):
    """The client was opened by the parent of this process."""


_CLASSES: Dict[str, Type[Error]] = {
    "no_node": NoNode,
    "node_exists": NodeExists,
    "bad_version": BadVersion,
    "not_empty": NotEmpty,
    "guard_failed": GuardFailed,
    "lock_lost": LockLost,
    "session_expired": SessionExpired,
    "timeout": Timeout,
    "cancelled": Cancelled,
    "deadlock": Deadlock,
    "refused": Refused,
    "too_large": TooLarge,
    "closed": Closed,
    "released": Closed,
    "forked": Forked,
    **dict.fromkeys(("bad_params", "bad_option", "bad_path"), BadArgument),
    **dict.fromkeys(("not_permitted", "bad_key"), NotPermitted),
    **dict.fromkeys(("unreachable", "no_quorum", "busy", "disk_full", "stale"), Unavailable),
    **dict.fromkeys(("config", "wrong_cluster", "tls_required", "bad_protocol"), ConfigError),
}


def make_error(name: str, message: str, details: Optional[Dict[str, Any]] = None) -> Error:
    """Returns an instance of the class for this name. An unknown name gives a plain `Error`."""
    return _CLASSES.get(name, Error)(name, message, details)


def copy_error(error: Error) -> Error:
    """Each caller needs its own instance, because raising one modifies its traceback."""
    return make_error(error.name, error.message, error.details)


def name_subject(error: Error, operation: str, path: Optional[str]) -> Error:
    """Returns a copy whose text names the operation and its path. `message` stays the same."""
    named = copy_error(error)
    named.maybe_done, named.operation, named.path = error.maybe_done, operation, path
    text = "timeout: the call was still waiting at its time limit" \
        if error.message == "timeout" else str(named)
    named.args = (f"{text} ({operation} {path})" if path else f"{text} ({operation})",)
    return named
