"""Keeps a child process away from the connections that it inherits."""
from __future__ import annotations

import os
import weakref
from typing import Any, Optional

from .errors import make_error

_owners: weakref.WeakSet[Inheritable] = weakref.WeakSet()


class Inheritable:
    """The owner of a socket. Only the process that created it may use it."""

    def __init__(self) -> None:
        self.pid = os.getpid()
        self.socket: Optional[Any] = None
        _owners.add(self)

    @property
    def forked(self) -> bool:
        # Servers that are written in C can fork without running Python's hooks.
        return self.pid != os.getpid()

    def require_owner(self) -> None:
        if self.pid != os.getpid():
            raise make_error("forked", "a client that was opened before fork() cannot be used in "
                                       "the child process: open a new client, or create the Client "
                                       "with reopen_after_fork=True")


def _detach_in_child() -> None:
    """A child's copy of a socket would keep the connection open after the parent has died.

    The descriptor is replaced instead of closed, because its Python object will close it later.
    """
    for owner in list(_owners):
        if owner.socket is not None and owner.socket.fileno() >= 0:
            placeholder = os.open(os.devnull, os.O_RDWR)
            os.dup2(placeholder, owner.socket.fileno(), inheritable=False)
            os.close(placeholder)
    _owners.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_detach_in_child)
