"""The asyncio client."""
from __future__ import annotations

import asyncio
import contextlib
import inspect
import sys
from typing import (Any, AsyncGenerator, AsyncIterator, Awaitable, Callable, Coroutine, Dict,
                    Iterable, List, Optional, TypeVar)

from . import _operations as ops
from . import _ticks
from ._access import Credentials, File, Servers
from ._async_partitions import TaskPartitions
from ._base import BaseClient, Operations
from ._core.engine import Engine
from ._core.request import Close
from ._deployment import POLL_S, Deployment, Directory
from ._followers import LeaderSource
from ._guards import IMPLICIT, Guard
from ._leadership import CAMPAIGN, Candidate
from ._loop_driver import LoopDriver
from ._operations import Operation
from .async_grants import (Acquisition, AsyncGrant, AsyncLoopTerm, AsyncPartition, AsyncReadLock,
                           AsyncTerm, AsyncWriteLock, acquisition, must_be_awaited)
from .async_mutexes import AsyncMutex
from .async_recipes import AsyncConfig, AsyncCounter, AsyncQueue, AsyncRegistry
from .async_watches import AsyncFollower, AsyncWatch
from .errors import make_error
from .mirrors import AsyncMirror
from .telemetry import TelemetryHook
from .values import Data, Leader, Lease, Node, State

T = TypeVar("T")
C = TypeVar("C", bound="AsyncClient")


class AsyncClient(BaseClient):
    """A client for asyncio, with the arguments and methods of `Client`.

    It connects in ``async with`` or `connect`, or with `lazy` on first use, and then belongs to
    that event loop and process. Cancelling a task cancels its call. The event loop renews the
    session, so blocking the loop for two thirds of the session timeout can expire it.
    """

    def __init__(self, servers: Servers = "", *, access: File = "", cluster: str = "",
                 session: Optional[float] = 10, timeout: float = 10,
                 request_timeout: Optional[float] = None, reopen_session: bool = True,
                 name: str = "", ignore_distance: bool = False, lazy: bool = False,
                 prefix: str = "", credentials: Credentials = None,
                 telemetry: Optional[TelemetryHook] = None, lease: Optional[float] = None) -> None:
        super().__init__(servers, access, cluster, session, timeout, request_timeout,
                         reopen_session, name, ignore_distance, lazy, prefix, credentials,
                         telemetry, lease)
        self._driver: Optional[LoopDriver] = None
        self._listeners: Dict[Callable[[State], None], None] = {}  # for the next engine

    # --- session ---

    async def connect(self, *, timeout: Optional[float] = None) -> None:
        """Waits for a connection, and opens a new session if there is none.

        It also reopens a client that was closed, or inherited from the parent process. It
        acknowledges the loss of ephemeral nodes, which otherwise fails later writes.
        """
        driver = self._driver
        operation = ops.connect(self._options.timeout if timeout is None else timeout)
        if driver and not (driver.forked or driver.engine.closing or driver.loop.is_closed()):
            await driver.run(operation)
            return
        driver = self._open()
        try:
            await driver.run(operation)
        except BaseException:
            driver.post(driver.engine.close, Close())
            raise

    def add_listener(self, listener: Callable[[State], object]) -> Callable[[], None]:
        """Schedules `listener`, which may be async, on each change of `state`.

        Returns a function that removes it.
        """
        def changed(state: State) -> None:
            self._current().call_back(lambda: listener(state))

        def remove() -> None:
            listeners.pop(changed, None)

        listeners = self._driver.engine.listeners if self._driver else self._listeners
        listeners[changed] = None
        return remove

    async def close(self) -> None:
        """Stops the work under the client's grants, and then closes the session.

        Blocks are cancelled, and their grants are kept until all have ended. This method waits up
        to three seconds for those of other tasks, and the rest continues in the background.
        If no server responds within three more, the session is left to expire.
        In a child process, this leaves the parent's session alone.
        """
        driver = self._driver
        if driver and not driver.forked and not driver.loop.is_closed():
            await driver.close()

    async def keep(self, *, timeout: Optional[float] = None) -> str:
        """Leaves all grants in a lease, closes the client, and returns the lease's secret handle.

        The client needs the option `lease`. After an error, it stays open.
        """
        handle = await self._run(ops.keep(self._options.lease_ms, self._guard(), timeout))
        driver = self._current()
        driver.post(driver.engine.stop)
        await self._root().close()
        return handle

    async def renew_lease(self, handle: str, *, timeout: Optional[float] = None) -> Lease:
        """Restarts a lease's time. Raises `GuardFailed` if it has ended or has lost a grant."""
        return await self._run(ops.renew_lease(handle, timeout))

    async def release_lease(self, handle: str, *, timeout: Optional[float] = None) -> bool:
        """Ends a lease, and returns whether it still had all of its grants."""
        return await self._run(ops.release_lease(handle, timeout))

    async def __aenter__(self: C) -> C:
        await self.connect()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    # --- nodes ---

    async def get(self, path: str, *, timeout: Optional[float] = None, **options: Any) -> Node:
        """Returns a node, or raises `NoNode`. The read is linearizable by default."""
        return ops.as_node(await self._current().perform(
            ops.get_request(self._full(path), options, timeout)))

    async def get_many(self, paths: Iterable[str], *, timeout: Optional[float] = None,
                       **options: Any) -> List[Optional[Node]]:
        """Reads several nodes with pipelined requests. A missing node is returned as None.

        Each read is like `get`, but together they are not an atomic snapshot.
        """
        return await self._run(ops.get_many(self._prefix.add_all(paths), options, timeout))

    async def exists(self, path: str, *, timeout: Optional[float] = None) -> bool:
        """Returns whether the node exists."""
        return await self._run(ops.exists(self._full(path), timeout))

    async def children(self, path: str, *, timeout: Optional[float] = None) -> List[str]:
        """Returns the names of a node's children, in byte order."""
        return await self._run(ops.children(self._full(path), timeout))

    async def create(self, path: str, data: Data = None, *, guard: Guard = IMPLICIT,
                     timeout: Optional[float] = None, **options: Any) -> str:
        """Creates a node and returns its path.

        The options are `parents`, `ephemeral`, `sequential`, `container`, `ttl_ms` and `linger_ms`.
        """
        path, guards = self._full(path, options.get("sequential")), self._guard(guard)
        return self._prefix.strip(await self._run(ops.create(path, data, options, guards, timeout)))

    async def set(self, path: str, data: Data, version: int = -1, guard: Guard = IMPLICIT, *,
                  timeout: Optional[float] = None) -> int:
        """Replaces a node's data and returns its new version. `version` -1 matches any version."""
        return await self._run(
            ops.set_data(self._full(path), data, version, self._guard(guard), timeout))

    async def put(self, path: str, data: Data, *, ttl_ms: Optional[int] = None,
                  guard: Guard = IMPLICIT, timeout: Optional[float] = None) -> int:
        """Creates a node with its parents, or replaces its data. Returns the new version.

        With `ttl_ms`, an existing node must have that TTL.
        """
        return await self._run(ops.put(self._full(path), data, ttl_ms, self._guard(guard), timeout))

    async def delete(self, path: str, version: int = -1, guard: Guard = IMPLICIT, *,
                     timeout: Optional[float] = None) -> None:
        """Deletes a node that has no children."""
        await self._run(ops.delete(self._full(path), version, self._guard(guard), timeout))

    async def commit(self, operations: Operations, *, release: AsyncGrant, guard: Guard = IMPLICIT,
                     timeout: Optional[float] = None) -> List[Dict[str, Any]]:
        """Applies the operations of a ``multi``, and releases a grant in the same round trip.

        The grant always guards the transaction, and is released even if that fails. Returns the
        results of the operations. After a timeout, the release continues in the background.
        Later writes of the grant's block fail. A claim cannot be released this way.
        """
        self._check_release(release)
        transaction, rejection = self._last_write(operations, release, guard, timeout)
        await release._commit(transaction, rejection, timeout)
        return self._results(transaction)

    def watch(self, path: str, recursive: bool = False) -> AsyncWatch:
        """Watches a node, or with `recursive` a subtree. The node need not exist."""
        return AsyncWatch(self._current(), self._full(path), recursive)

    def mirror(self, path: str, *, max_staleness: Optional[float] = None,
               linearizable: bool = False, max_bytes: Optional[int] = None) -> AsyncMirror:
        """Mirrors a subtree in memory, up to `max_bytes` (default 64 MiB).

        A read includes every write that was acknowledged `max_staleness` seconds before it started.
        With `linearizable` instead, it includes every acknowledged write. Such reads come from
        memory only after an administrator has run `tidelock mirror enable` for the subtree.
        """
        return AsyncMirror(
            self._current(), self._full(path), max_staleness, linearizable, max_bytes)

    # --- locks ---

    def mutex(self, path: str, wait: Optional[float] = None, *, reentrant: bool = False,
              delay: Optional[float] = None, max_hold: Optional[float] = None,
              min_hold: Optional[float] = None,
              guard: Guard = IMPLICIT) -> AsyncMutex:
        """Returns a reusable lock, without acquiring it. The options are those of `lock`.

        With `reentrant`, the task that holds the lock, and no other, may acquire it again.
        """
        return AsyncMutex(self, path, wait, reentrant, delay, max_hold, guard, min_hold)

    def once_per_tick(self, path: str, min_hold: float, *,
                      max_hold: Optional[float] = None) -> _ticks.Decorator:
        """Decorates a job that the schedulers of several replicas call, so that only one runs it.

        A call is skipped, and returns None, while a run is in progress or has begun in the last
        `min_hold` seconds. The job runs as the block of the lock at `path`.
        """
        return _ticks.awaiting(self, path, min_hold, max_hold)

    def lock(self, path: str, wait: Optional[float] = None, *, reentrant: bool = False,
             delay: Optional[float] = None, max_hold: Optional[float] = None,
             min_hold: Optional[float] = None,
             label: Optional[str] = None, guard: Guard = IMPLICIT) -> Acquisition[AsyncGrant]:
        """Waits for an exclusive lock.

        Without `reentrant`, a second acquisition by this client waits for the first one's release.
        With it, all tasks of this client count as the same holder. `delay` is how long the lock
        stays unavailable after a loss (default 5). After `max_hold` seconds the lock is lost, and
        the grant reports that before another client can acquire it. `tidelock locks` shows `label`.
        The lock stays taken for `min_hold` seconds from its grant, even if it is released.

        A task that a block has started, but does not await, passes ``guard=UNGUARDED``. Otherwise
        a wait for that block's lock counts as a deadlock.
        """
        args = ops.lock_args(self._full(path), reentrant, delay, max_hold, label, min_hold)
        return acquisition(self, AsyncGrant, self._waiting("lock.acquire", args, wait, guard))

    @must_be_awaited
    async def try_lock(self, path: str, *, reentrant: bool = False, delay: Optional[float] = None,
                       max_hold: Optional[float] = None, label: Optional[str] = None,
                       min_hold: Optional[float] = None,
                       timeout: Optional[float] = None) -> Optional[AsyncGrant]:
        """Like `lock`, but returns None if the lock is not free."""
        args = ops.lock_args(self._full(path), reentrant, delay, max_hold, label, min_hold)
        hold = await self._run(self._trying("lock.acquire", args, timeout))
        return AsyncGrant(self, hold) if hold else None

    def lock_all(self, paths: Iterable[str], wait: Optional[float] = None, *,
                 delay: Optional[float] = None, max_hold: Optional[float] = None,
                 min_hold: Optional[float] = None,
                 guard: Guard = IMPLICIT) -> Acquisition[AsyncGrant]:
        """Waits for up to 64 locks, and acquires them in one transaction, without deadlock.

        The grant is lost when any of them is. As a guard, it covers them all.
        """
        args = ops.lock_all_args(self._prefix.add_all(paths), delay, max_hold, min_hold)
        return acquisition(self, AsyncGrant, self._waiting("lock.acquire_all", args, wait, guard))

    @must_be_awaited
    async def try_lock_all(self, paths: Iterable[str], *, delay: Optional[float] = None,
                           max_hold: Optional[float] = None,
                           min_hold: Optional[float] = None,
                           timeout: Optional[float] = None) -> Optional[AsyncGrant]:
        """Like `lock_all`, but returns None unless all locks are free."""
        args = ops.lock_all_args(self._prefix.add_all(paths), delay, max_hold, min_hold)
        hold = await self._run(self._trying("lock.acquire_all", args, timeout))
        return AsyncGrant(self, hold) if hold else None

    def read_lock(self, path: str, wait: Optional[float] = None, *, reentrant: bool = False,
                  guard: Guard = IMPLICIT) -> Acquisition[AsyncReadLock]:
        """Waits for shared access to a read-write lock."""
        args = ops.lock_args(self._full(path), reentrant)
        return acquisition(self, AsyncReadLock, self._waiting("rwlock.read", args, wait, guard))

    @must_be_awaited
    async def try_read_lock(self, path: str, *, reentrant: bool = False,
                            timeout: Optional[float] = None) -> Optional[AsyncReadLock]:
        """Like `read_lock`, but returns None instead of waiting."""
        hold = await self._run(
            self._trying("rwlock.read", ops.lock_args(self._full(path), reentrant), timeout))
        return AsyncReadLock(self, hold) if hold else None

    def write_lock(self, path: str, wait: Optional[float] = None, *, reentrant: bool = False,
                   guard: Guard = IMPLICIT) -> Acquisition[AsyncWriteLock]:
        """Waits for exclusive access to a read-write lock."""
        args = ops.lock_args(self._full(path), reentrant)
        return acquisition(self, AsyncWriteLock, self._waiting("rwlock.write", args, wait, guard))

    @must_be_awaited
    async def try_write_lock(self, path: str, *, reentrant: bool = False,
                             timeout: Optional[float] = None) -> Optional[AsyncWriteLock]:
        """Like `write_lock`, but returns None instead of waiting."""
        hold = await self._run(
            self._trying("rwlock.write", ops.lock_args(self._full(path), reentrant), timeout))
        return AsyncWriteLock(self, hold) if hold else None

    def semaphore(self, path: str, limit: Optional[int] = None, *, weight: int = 1,
                  wait: Optional[float] = None, guard: Guard = IMPLICIT) -> Acquisition[AsyncGrant]:
        """Waits for `weight` of a semaphore's `limit` permits. The first caller sets the limit."""
        args = ops.semaphore_args(self._full(path), limit, weight)
        return acquisition(self, AsyncGrant, self._waiting("semaphore.acquire", args, wait, guard))

    @must_be_awaited
    async def try_semaphore(self, path: str, limit: Optional[int] = None, *, weight: int = 1,
                            timeout: Optional[float] = None) -> Optional[AsyncGrant]:
        """Like `semaphore`, but returns None instead of waiting."""
        args = ops.semaphore_args(self._full(path), limit, weight)
        hold = await self._run(self._trying("semaphore.acquire", args, timeout))
        return AsyncGrant(self, hold) if hold else None

    # --- elections ---

    def lead(self, path: str, value: Optional[str] = None, wait: Optional[float] = None, *,
             guard: Guard = IMPLICIT) -> Acquisition[AsyncTerm]:
        """Campaigns once and waits to be elected. Observers see `value`, such as an address."""
        args = {"path": self._full(path), "value": value}
        return acquisition(self, AsyncTerm, self._waiting("election.campaign", args, wait, guard))

    @must_be_awaited
    async def try_lead(self, path: str, value: Optional[str] = None, *,
                       timeout: Optional[float] = None) -> Optional[AsyncTerm]:
        """Like `lead`, but returns None if there is a leader or another candidate."""
        args = {"path": self._full(path), "value": value}
        hold = await self._run(self._trying("election.campaign", args, timeout))
        return AsyncTerm(self, hold) if hold else None

    async def terms(self, path: str, value: Optional[str] = None, *, call: str = CAMPAIGN,
                    args: Optional[Dict[str, Any]] = None) -> AsyncGenerator[AsyncLoopTerm, None]:
        """Yields each term that this client wins, until the client is closed.

        Each iteration resigns the previous term and campaigns again. If the session has expired,
        it opens a new one, which then serves the whole client. For an election of your own, `call`
        names its function, which gets `args` besides `path` and `value`.
        """
        driver = self._current()
        candidate = Candidate(driver, self._full(path), value, call, args)
        try:
            while hold := await driver.run(candidate.campaign()):
                term = AsyncLoopTerm(self, hold)
                with candidate.serving(term, asyncio.current_task()):
                    yield term
        finally:
            candidate.loop.end()

    async def while_leading(self, path: str, value: Optional[str],
                            task: Callable[[AsyncTerm], Awaitable[object]], *, call: str = CAMPAIGN,
                            args: Optional[Dict[str, Any]] = None) -> None:
        """Awaits `task` for each term, as in `terms`. The loss of a term cancels the task.

        If it raises an exception, the loop reports that, resigns, pauses and campaigns again.
        """
        wrong_task = "the task must be an async function: use Client for a blocking function"
        if not callable(task):
            raise make_error("bad_params", wrong_task)
        driver, caller, is_wrong = self._current(), asyncio.current_task(), False
        candidate = Candidate(driver, self._full(path), value, call, args)
        try:
            while not is_wrong and (hold := await driver.run(candidate.campaign())):
                term = AsyncLoopTerm(self, hold)
                try:
                    with candidate.serving(term, caller):
                        async with term:
                            work = task(term)
                            if not (is_wrong := not inspect.isawaitable(work)):
                                await work
                except (Exception, asyncio.CancelledError) as error:
                    # Before Python 3.11, any CancelledError may be the caller's own.
                    if getattr(caller, "cancelling", int)() or sys.version_info < (3, 11) \
                            and not isinstance(error, Exception):
                        raise
                    candidate.task_failed(term, error)
        finally:
            candidate.loop.end()
        if is_wrong:
            raise make_error("bad_params", wrong_task)

    async def leader(self, path: str, *, timeout: Optional[float] = None) -> Optional[Leader]:
        """Returns the current leader, or None if there is none."""
        return await self._run(ops.leader(self._full(path), ops.deadline(timeout)))

    def observe(self, path: str) -> AsyncFollower[Optional[Leader]]:
        """Delivers the result of `leader` now, and whenever it has changed."""
        return AsyncFollower(self._current(), LeaderSource(self._full(path)))

    async def leaders(self, path: str) -> AsyncIterator[Optional[str]]:
        """Like `observe`, but yields only each leader's value, and raises `Closed` at the end."""
        async with self.observe(path) as follower:
            while True:
                leader = await follower.next()
                yield leader.value if leader else None

    # --- other recipes ---

    async def run_partitions(self, path: str, count: int,
                             task: Callable[[AsyncPartition], Awaitable[object]]) -> None:
        """Shares `count` partitions with other workers, until it is cancelled or the client closes.

        It awaits `task` for each partition of this worker, and again if the task ends early. Before
        a partition moves, its task is cancelled, and the loop waits for it to end.
        """
        await TaskPartitions(self, self._full(path), count, task).run()

    def config(self, path: str) -> AsyncConfig:
        """Returns the configuration value at this path."""
        return AsyncConfig(self, path)

    def queue(self, path: str) -> AsyncQueue:
        """Returns the queue at this path."""
        return AsyncQueue(self, path)

    def counter(self, path: str) -> AsyncCounter:
        """Returns the counter at this path."""
        return AsyncCounter(self, path)

    def registry(self, path: str) -> AsyncRegistry:
        """Returns the service registry at this path."""
        return AsyncRegistry(self, path)

    async def call(self, function: str, args: Any = None, wait: Optional[float] = None,
                   back: str = "", *, guard: Guard = IMPLICIT,
                   timeout: Optional[float] = None) -> Any:
        """Runs a recipe function as one transaction and returns its result.

        If the result arrives after a cancellation or timeout, it is passed to the function `back`.
        A function that declares a grant does not need this argument.
        """
        return await self._run(
            ops.call(function, self._checked(args), wait, back, self._guard(guard), timeout))

    async def query(self, function: str, args: Any = None, *,
                    timeout: Optional[float] = None) -> Any:
        """Runs a read-only recipe function, which needs no session."""
        return await self._run(ops.query(function, self._checked(args), ops.deadline(timeout)))

    async def put_recipes(self, directory: Directory, *,
                          timeout: Optional[float] = None) -> List[str]:
        """Stores a directory's changed recipes in one transaction, and returns their names.

        It skips tests and waits for data migrations, so a program can call it at every start.
        """
        deployment = Deployment(directory, timeout, self._guard)
        while (stored := await self._run(deployment.step())) is None:
            await asyncio.sleep(POLL_S)
        return stored

    def acquire(self, function: str, args: Any = None, wait: Optional[float] = None, *,
                release: str = "", guard: Guard = IMPLICIT) -> Acquisition[AsyncGrant]:
        """Waits for the grant of a recipe function that declares one.

        For any other function that returns ``{path, token}``, name its `release` function.
        """
        return acquisition(self, AsyncGrant,
                           self._waiting(function, self._checked(args), wait, guard, release))

    @must_be_awaited
    async def try_acquire(self, function: str, args: Optional[Dict[str, Any]] = None, *,
                          release: str = "", timeout: Optional[float] = None,
                          guard: Guard = IMPLICIT) -> Optional[AsyncGrant]:
        """Like `acquire`, but returns None instead of waiting."""
        hold = await self._run(self._trying(function, self._checked(args), timeout, release, guard))
        return AsyncGrant(self, hold) if hold else None

    # --- any protocol method ---

    async def read(self, method: str, *args: Any,
                   timeout: Optional[float] = None, **options: Any) -> Any:
        """Sends a method that changes nothing, such as ``stat`` or ``tree``."""
        request = self._read_request(method, args, options, timeout)
        return self._prefix.result(method, await self._current().perform(request))

    async def write(self, method: str, *args: Any, guard: Guard = IMPLICIT,
                    timeout: Optional[float] = None, **options: Any) -> Any:
        """Sends a method that takes a session, such as ``multi`` or ``delete_tree``."""
        request = self._write_request(method, args, options, guard, timeout)
        return self._prefix.result(method, await self._current().perform(request))

    def _run(self, operation: Operation[T]) -> Coroutine[Any, Any, T]:
        return self._current().run(operation)

    def _own_engine(self) -> Optional[Engine]:
        if self._lazy:
            with contextlib.suppress(RuntimeError):  # no event loop is running
                self._current()
        return self._driver.engine if self._driver and not self._driver.forked else None

    def _open(self) -> LoopDriver:
        driver = self._driver = LoopDriver(self._new_engine(), self._access)
        driver.engine.listeners, self._listeners = self._listeners, {}
        return driver

    def _current(self) -> LoopDriver:
        driver = self._driver
        if self._lazy and (not driver or driver.loop.is_closed() or driver.forked):
            driver = self._open()
            driver.post(driver.engine.link.dial)
        if not driver:
            raise make_error("closed", "the client is not connected: use `async with` or connect()")
        return driver
