"""Client for the Tidelock coordination service.

    import tidelock

    with tidelock.Client("10.0.0.1:7400,10.0.0.2:7400") as client:
        with client.lock("/locks/report"):    # waits until the lock is free
            client.create("/report", "done")  # fails if the lock has been lost

`Client` blocks, and `AsyncClient` has the same methods for asyncio. Both move to another server
when one fails, and apply each write only once. Every failure is an `Error`.
"""
import typing as _typing

from ._core.codec import pack, unpack
from ._guards import UNGUARDED, Guard
from .cancel import CancelScope
from .client import Client, Pending
from .errors import (BadArgument, BadVersion, Cancelled, Closed, ConfigError, Deadlock, Error,
                     Forked, GuardFailed, LockLost, NodeExists, NoNode, NotEmpty, NotPermitted,
                     Refused, SessionExpired, Timeout, TooLarge, Unavailable)
from .grants import Claim, Grant, LoopTerm, Membership, Partition, ReadLock, Term, WriteLock
from .mirrors import AsyncMirror, Mirror
from .mutexes import Mutex
from .recipes import Config, Counter, Queue, Registry
from .registrations import AsyncRegistration, Registration
from .telemetry import HoldEvent, LossEvent, RequestEvent, TelemetryEvent, WaitEvent
from .values import (Data, DeadLetter, Event, Leader, Lease, LoopStatus, Member, MemberState,
                     MirrorNode, MirrorStats, Node, State, Status, Version)
from .watches import Follower, Watch

__version__ = "0.6.0"
__all__ = [
    "Acquisition", "AsyncClaim", "AsyncClient", "AsyncConfig", "AsyncCounter", "AsyncFollower",
    "AsyncGrant", "AsyncLoopTerm", "AsyncMembership", "AsyncQueue", "AsyncReadLock",
    "AsyncRegistry", "AsyncTerm", "AsyncWatch", "AsyncWriteLock", "BadArgument", "BadVersion",
    "CancelScope", "Cancelled", "Claim", "Client", "Closed", "Config", "ConfigError", "Counter",
    "Data", "DeadLetter", "Error", "Event", "Follower", "Forked", "Grant", "Guard", "GuardFailed",
    "Leader", "LockLost", "LoopTerm", "Member", "Membership", "NoNode", "Node", "NodeExists",
    "NotEmpty", "NotPermitted", "Pending", "Queue", "ReadLock", "Refused", "Registry",
    "SessionExpired", "State", "Term", "Timeout", "TooLarge", "Unavailable", "Version", "Watch",
    "WriteLock", "pack", "unpack",
    "AsyncMirror", "Mirror", "MirrorNode", "MirrorStats",
    "AsyncMutex", "AsyncRegistration", "LoopStatus", "MemberState", "Mutex", "Registration",
    "Status", "HoldEvent", "LossEvent", "RequestEvent", "TelemetryEvent", "WaitEvent",
    "UNGUARDED", "Deadlock", "AsyncPartition", "Partition", "Lease",
]

if _typing.TYPE_CHECKING:
    from .async_client import AsyncClient
    from .async_grants import (Acquisition, AsyncClaim, AsyncGrant, AsyncLoopTerm, AsyncMembership,
                               AsyncPartition, AsyncReadLock, AsyncTerm, AsyncWriteLock)
    from .async_mutexes import AsyncMutex
    from .async_recipes import AsyncConfig, AsyncCounter, AsyncQueue, AsyncRegistry
    from .async_watches import AsyncFollower, AsyncWatch
else:
    def __getattr__(name: str) -> object:
        """Loads the asyncio client on first use, because asyncio doubles the time of the import."""
        if name in __all__:
            from . import async_client, async_grants, async_mutexes, async_recipes, async_watches
            for module in async_client, async_grants, async_mutexes, async_recipes, async_watches:
                if hasattr(module, name):
                    return globals().setdefault(name, getattr(module, name))
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

    def __dir__() -> _typing.List[str]:
        return sorted({*globals(), *__all__})
