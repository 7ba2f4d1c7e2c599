"""The blocking client."""
from __future__ import annotations

import math
import os
import threading
import time
from typing import Any, Callable, Dict, Generator, Iterable, Iterator, List, Optional, TypeVar

from . import _operations as ops
from . import _ticks
from ._access import Credentials, File, Servers
from ._base import BaseClient, Operations
from ._core.engine import Engine
from ._core.request import Close, Request
from ._deployment import POLL_S, Deployment, Directory
from ._followers import LeaderSource
from ._guards import IMPLICIT, Guard
from ._leadership import CAMPAIGN, Candidate
from ._operations import Operation
from ._partitions import ThreadPartitions
from ._thread_driver import ThreadDriver
from .cancel import active_scopes, wait_slices
from .errors import make_error
from .grants import (Grant, LoopTerm, Partition, ReadLock, Term, WriteLock, require_plain,
                     runs_later, unfinished)
from .mirrors import Mirror
from .mutexes import Mutex
from .recipes import Config, Counter, Queue, Registry
from .telemetry import TelemetryHook
from .values import Data, Leader, Lease, Node, State
from .watches import Follower, Watch

T = TypeVar("T")
C = TypeVar("C", bound="Client")


class Client(BaseClient):
    """Connects to a cluster and opens a session. Threads and greenlets can share a client.

    All durations are in seconds. `wait` limits how long a call waits for its turn, and `timeout`
    limits any other call. Both raise `Timeout`.

    Args:
        servers: ``"host:port,host:port"`` or a list. Default: the access file's servers, or
            ``$TIDELOCK_SERVERS``.
        access: An access file, or a file with only the CA. Default: ``$TIDELOCK_ACCESS``, or
            ``$TIDELOCK_TLS``.
        credentials: Instead of `access`: the text of an access file, PEM certificates and a key,
            or a function that returns that text for each connection.
        prefix: A path such as ``/apps/a``, which the client treats as the root.
        telemetry: A function that receives the events of `tidelock.telemetry`.
        cluster: The cluster's name. Servers of another cluster are rejected.
        session: The session timeout, or None for a client that only reads and watches.
        lease: How long the grants stay held after `keep` or a renewal, up to 30 days.
        timeout: How long to wait for the first server.
        request_timeout: The default `timeout` of calls.
        reopen_session: With False, all writes fail after an expiry until `connect`.
        ignore_distance: Stay on the current server although another listed one is much nearer.
        reopen_after_fork: In a child process, open a new connection and session on first use,
            instead of raising `Forked`.
        lazy: Read the environment and connect on first use, instead of now.
        name: The name that operators see. Default: ``program@host:pid``.
    """

    def __init__(self, servers: Servers = "", *, access: File = "", cluster: str = "",
                 session: Optional[float] = 10, timeout: float = 10,
                 request_timeout: Optional[float] = None, reopen_session: bool = True,
                 reopen_after_fork: bool = False, name: str = "",
                 ignore_distance: bool = False, lazy: bool = False,
                 prefix: str = "", credentials: Credentials = None,
                 telemetry: Optional[TelemetryHook] = None, lease: Optional[float] = None) -> None:
        super().__init__(servers, access, cluster, session, timeout, request_timeout,
                         reopen_session, name, ignore_distance, lazy, prefix, credentials,
                         telemetry, lease)
        self._reopen_after_fork = reopen_after_fork
        self._successors: Dict[int, ThreadDriver] = {}  # by process ID
        self._driver: Optional[ThreadDriver] = None
        self._is_closed = False
        if lazy:
            return
        self._driver = ThreadDriver(self._new_engine(), self._access)
        self._driver.start()
        try:
            self.connect()
        except BaseException:
            self._driver.post(self._driver.engine.close, Close())
            raise

    # --- session ---

    def connect(self, *, timeout: Optional[float] = None) -> None:
        """Waits for a connection, and opens a new session if the previous one has expired.

        It acknowledges the loss of ephemeral nodes, which otherwise fails later writes.
        """
        self._run(ops.connect(self._options.timeout if timeout is None else timeout))

    def add_listener(self, listener: Callable[[State], object]) -> Callable[[], None]:
        """Calls `listener` on each change of `state`. Returns a function that removes it.

        Listeners run in order on the client's callback thread, and may use the client.
        """
        require_plain(listener, "the listener")
        driver = self._current()

        def changed(state: State) -> None:
            driver.call_back(lambda: listener(state))

        driver.post(driver.engine.listeners.__setitem__, changed, None)
        return lambda: driver.post(driver.engine.listeners.pop, changed, None)

    def close(self) -> None:
        """Stops the work under the client's grants, and then closes the session.

        Every grant reports a loss, but is kept until all blocks have returned. This method waits
        up to three seconds for those of other threads, and the rest continues in the background.
        If no server responds within three more, the session is left to expire.
        In a child process, this leaves the parent's session alone.
        """
        self._is_closed = True
        if self._driver and not self._driver.forked:
            self._driver.close()

    def keep(self, *, timeout: Optional[float] = None) -> str:
        """Leaves all grants in a lease, closes the client, and returns the lease's secret handle.

        The client needs the option `lease`. After an error, it stays open.
        """
        handle = self._run(ops.keep(self._options.lease_ms, self._guard(), timeout))
        driver = self._current()
        driver.post(driver.engine.stop)
        self._root().close()
        return handle

    def renew_lease(self, handle: str, *, timeout: Optional[float] = None) -> Lease:
        """Restarts a lease's time. Raises `GuardFailed` if it has ended or has lost a grant."""
        return self._run(ops.renew_lease(handle, timeout))

    def release_lease(self, handle: str, *, timeout: Optional[float] = None) -> bool:
        """Ends a lease, and returns whether it still had all of its grants."""
        return self._run(ops.release_lease(handle, timeout))

    def __enter__(self: C) -> C:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    # --- nodes ---

    def get(self, path: str, *, timeout: Optional[float] = None, **options: Any) -> Node:
        """Returns a node, or raises `NoNode`. The read is linearizable by default."""
        return ops.as_node(self._perform(ops.get_request(self._full(path), options, timeout)))

    def get_many(self, paths: Iterable[str], *, timeout: Optional[float] = None,
                 **options: Any) -> List[Optional[Node]]:
        """Reads several nodes with pipelined requests. A missing node is returned as None.

        Each read is like `get`, but together they are not an atomic snapshot.
        """
        return self._run(ops.get_many(self._prefix.add_all(paths), options, timeout))

    def exists(self, path: str, *, timeout: Optional[float] = None) -> bool:
        """Returns whether the node exists."""
        return self._run(ops.exists(self._full(path), timeout))

    def children(self, path: str, *, timeout: Optional[float] = None) -> List[str]:
        """Returns the names of a node's children, in byte order."""
        return self._run(ops.children(self._full(path), timeout))

    def create(self, path: str, data: Data = None, *, guard: Guard = IMPLICIT,
               timeout: Optional[float] = None, **options: Any) -> str:
        """Creates a node and returns its path.

        The options are `parents`, `ephemeral`, `sequential`, `container`, `ttl_ms` and `linger_ms`.
        """
        path, guards = self._full(path, options.get("sequential")), self._guard(guard)
        return self._prefix.strip(self._run(ops.create(path, data, options, guards, timeout)))

    def set(self, path: str, data: Data, version: int = -1, guard: Guard = IMPLICIT, *,
            timeout: Optional[float] = None) -> int:
        """Replaces a node's data and returns its new version. `version` -1 matches any version."""
        return self._run(ops.set_data(self._full(path), data, version, self._guard(guard), timeout))

    def put(self, path: str, data: Data, *, ttl_ms: Optional[int] = None, guard: Guard = IMPLICIT,
            timeout: Optional[float] = None) -> int:
        """Creates a node with its parents, or replaces its data. Returns the new version.

        With `ttl_ms`, an existing node must have that TTL.
        """
        return self._run(ops.put(self._full(path), data, ttl_ms, self._guard(guard), timeout))

    def delete(self, path: str, version: int = -1, guard: Guard = IMPLICIT, *,
               timeout: Optional[float] = None) -> None:
        """Deletes a node that has no children."""
        self._run(ops.delete(self._full(path), version, self._guard(guard), timeout))

    def commit(self, operations: Operations, *, release: Grant, guard: Guard = IMPLICIT,
               timeout: Optional[float] = None) -> List[Dict[str, Any]]:
        """Applies the operations of a ``multi``, and releases a grant in the same round trip.

        The grant always guards the transaction, and is released even if that fails. Returns the
        results of the operations. After a timeout, the release continues in the background.
        Later writes of the grant's block fail. A claim cannot be released this way.
        """
        self._check_release(release)
        transaction, rejection = self._last_write(operations, release, guard, timeout)
        release._commit(transaction, rejection, timeout)
        return self._results(transaction)

    def watch(self, path: str, recursive: bool = False) -> Watch:
        """Watches a node, or with `recursive` a subtree. The node need not exist."""
        return Watch(self._current(), self._full(path), recursive)

    def mirror(self, path: str, *, max_staleness: Optional[float] = None,
               linearizable: bool = False, max_bytes: Optional[int] = None) -> Mirror:
        """Mirrors a subtree in memory, up to `max_bytes` (default 64 MiB).

        A read includes every write that was acknowledged `max_staleness` seconds before it started.
        With `linearizable` instead, it includes every acknowledged write. Such reads come from
        memory only after an administrator has run `tidelock mirror enable` for the subtree.
        """
        return Mirror(self._current(), self._full(path), max_staleness, linearizable, max_bytes)

    # --- locks ---

    def mutex(self, path: str, wait: Optional[float] = None, *, reentrant: bool = False,
              delay: Optional[float] = None, max_hold: Optional[float] = None,
              min_hold: Optional[float] = None,
              guard: Guard = IMPLICIT) -> Mutex:
        """Returns a reusable lock, without acquiring it. The options are those of `lock`.

        With `reentrant`, the thread that holds the lock, and no other, may acquire it again.
        """
        return Mutex(self, path, wait, reentrant, delay, max_hold, guard, min_hold)

    def once_per_tick(self, path: str, min_hold: float, *,
                      max_hold: Optional[float] = None) -> _ticks.Decorator:
        """Decorates a job that the schedulers of several replicas call, so that only one runs it.

        A call is skipped, and returns None, while a run is in progress or has begun in the last
        `min_hold` seconds. The job runs as the block of the lock at `path`.
        """
        return _ticks.blocking(self, path, min_hold, max_hold)

    def lock(self, path: str, wait: Optional[float] = None, *, reentrant: bool = False,
             delay: Optional[float] = None, max_hold: Optional[float] = None,
             min_hold: Optional[float] = None,
             label: Optional[str] = None, guard: Guard = IMPLICIT) -> Grant:
        """Waits for an exclusive lock.

        Without `reentrant`, a second acquisition by this client waits for the first one's release.
        With it, all threads of this client count as the same holder. `delay` is how long the lock
        stays unavailable after a loss (default 5). After `max_hold` seconds the lock is lost, and
        the grant reports that before another client can acquire it. `tidelock locks` shows `label`.
        The lock stays taken for `min_hold` seconds from its grant, even if it is released.

        A task that a block has started, but does not await, passes ``guard=UNGUARDED``. Otherwise
        a wait for that block's lock counts as a deadlock.
        """
        args = ops.lock_args(self._full(path), reentrant, delay, max_hold, label, min_hold)
        return Grant(self, self._run(self._waiting("lock.acquire", args, wait, guard)))

    def try_lock(self, path: str, *, reentrant: bool = False, delay: Optional[float] = None,
                 max_hold: Optional[float] = None, label: Optional[str] = None,
                 min_hold: Optional[float] = None,
                 timeout: Optional[float] = None) -> Optional[Grant]:
        """Like `lock`, but returns None if the lock is not free."""
        args = ops.lock_args(self._full(path), reentrant, delay, max_hold, label, min_hold)
        hold = self._run(self._trying("lock.acquire", args, timeout))
        return Grant(self, hold) if hold else None

    def lock_all(self, paths: Iterable[str], wait: Optional[float] = None, *,
                 delay: Optional[float] = None, max_hold: Optional[float] = None,
                 min_hold: Optional[float] = None,
                 guard: Guard = IMPLICIT) -> Grant:
        """Waits for up to 64 locks, and acquires them in one transaction, without deadlock.

        The grant is lost when any of them is. As a guard, it covers them all.
        """
        args = ops.lock_all_args(self._prefix.add_all(paths), delay, max_hold, min_hold)
        return Grant(self, self._run(self._waiting("lock.acquire_all", args, wait, guard)))

    def try_lock_all(self, paths: Iterable[str], *, delay: Optional[float] = None,
                     max_hold: Optional[float] = None,
                     min_hold: Optional[float] = None,
                     timeout: Optional[float] = None) -> Optional[Grant]:
        """Like `lock_all`, but returns None unless all locks are free."""
        args = ops.lock_all_args(self._prefix.add_all(paths), delay, max_hold, min_hold)
        hold = self._run(self._trying("lock.acquire_all", args, timeout))
        return Grant(self, hold) if hold else None

    def read_lock(self, path: str, wait: Optional[float] = None, *, reentrant: bool = False,
                  guard: Guard = IMPLICIT) -> ReadLock:
        """Waits for shared access to a read-write lock."""
        args = ops.lock_args(self._full(path), reentrant)
        return ReadLock(self, self._run(self._waiting("rwlock.read", args, wait, guard)))

    def try_read_lock(self, path: str, *, reentrant: bool = False,
                      timeout: Optional[float] = None) -> Optional[ReadLock]:
        """Like `read_lock`, but returns None instead of waiting."""
        hold = self._run(
            self._trying("rwlock.read", ops.lock_args(self._full(path), reentrant), timeout))
        return ReadLock(self, hold) if hold else None

    def write_lock(self, path: str, wait: Optional[float] = None, *, reentrant: bool = False,
                   guard: Guard = IMPLICIT) -> WriteLock:
        """Waits for exclusive access to a read-write lock."""
        args = ops.lock_args(self._full(path), reentrant)
        return WriteLock(self, self._run(self._waiting("rwlock.write", args, wait, guard)))

    def try_write_lock(self, path: str, *, reentrant: bool = False,
                       timeout: Optional[float] = None) -> Optional[WriteLock]:
        """Like `write_lock`, but returns None instead of waiting."""
        hold = self._run(
            self._trying("rwlock.write", ops.lock_args(self._full(path), reentrant), timeout))
        return WriteLock(self, hold) if hold else None

    def semaphore(self, path: str, limit: Optional[int] = None, *, weight: int = 1,
                  wait: Optional[float] = None, guard: Guard = IMPLICIT) -> Grant:
        """Waits for `weight` of a semaphore's `limit` permits. The first caller sets the limit."""
        args = ops.semaphore_args(self._full(path), limit, weight)
        return Grant(self, self._run(self._waiting("semaphore.acquire", args, wait, guard)))

    def try_semaphore(self, path: str, limit: Optional[int] = None, *, weight: int = 1,
                      timeout: Optional[float] = None) -> Optional[Grant]:
        """Like `semaphore`, but returns None instead of waiting."""
        args = ops.semaphore_args(self._full(path), limit, weight)
        hold = self._run(self._trying("semaphore.acquire", args, timeout))
        return Grant(self, hold) if hold else None

    # --- elections ---

    def lead(self, path: str, value: Optional[str] = None, wait: Optional[float] = None, *,
             guard: Guard = IMPLICIT) -> Term:
        """Campaigns once and waits to be elected. Observers see `value`, such as an address."""
        args = {"path": self._full(path), "value": value}
        return Term(self, self._run(self._waiting("election.campaign", args, wait, guard)))

    def try_lead(self, path: str, value: Optional[str] = None, *,
                 timeout: Optional[float] = None) -> Optional[Term]:
        """Like `lead`, but returns None if there is a leader or another candidate."""
        args = {"path": self._full(path), "value": value}
        hold = self._run(self._trying("election.campaign", args, timeout))
        return Term(self, hold) if hold else None

    def terms(self, path: str, value: Optional[str] = None, *, call: str = CAMPAIGN,
              args: Optional[Dict[str, Any]] = None) -> Generator[LoopTerm, None, None]:
        """Yields each term that this client wins, until the client is closed.

        Each iteration resigns the previous term and campaigns again. If the session has expired,
        it opens a new one, which then serves the whole client. For an election of your own, `call`
        names its function, which gets `args` besides `path` and `value`.
        """
        driver = self._current()
        candidate = Candidate(driver, self._full(path), value, call, args)
        try:
            while hold := driver.run(candidate.campaign()):
                term = LoopTerm(self, hold)
                with candidate.serving(term, threading.get_ident()):
                    yield term
        finally:
            candidate.loop.end()

    def while_leading(self, path: str, value: Optional[str], task: Callable[[Term], object], *,
                      call: str = CAMPAIGN, args: Optional[Dict[str, Any]] = None) -> None:
        """Calls `task` for each term, as in `terms`. It must return once ``term.stopping`` is set.

        If it raises an exception, the loop reports that, resigns, pauses and campaigns again.
        """
        require_plain(task, "the task")
        driver, result = self._current(), None
        candidate = Candidate(driver, self._full(path), value, call, args)
        try:
            while hold := driver.run(candidate.campaign()):
                term = LoopTerm(self, hold)
                try:
                    with candidate.serving(term, threading.get_ident()), term:
                        result = task(term)
                except Exception as error:
                    if driver.forked or any(scope.cancelled for scope in active_scopes.get()):
                        raise
                    candidate.task_failed(term, error)
                if runs_later(result):
                    raise unfinished("the task", result)
        finally:
            candidate.loop.end()

    def leader(self, path: str, *, timeout: Optional[float] = None) -> Optional[Leader]:
        """Returns the current leader, or None if there is none."""
        return self._run(ops.leader(self._full(path), ops.deadline(timeout)))

    def observe(self, path: str) -> Follower[Optional[Leader]]:
        """Delivers the result of `leader` now, and whenever it has changed."""
        return Follower(self._current(), LeaderSource(self._full(path)))

    def leaders(self, path: str) -> Iterator[Optional[str]]:
        """Like `observe`, but yields only each leader's value, and raises `Closed` at the end."""
        with self.observe(path) as follower:
            while True:
                leader = follower.next()
                yield leader.value if leader else None

    # --- other recipes ---

    def run_partitions(self, path: str, count: int, task: Callable[[Partition], object]) -> None:
        """Shares `count` partitions with other workers, until the client is closed.

        It calls `task` on a thread for each partition of this worker, and again if the task ends
        early. The task must return once ``partition.stopping`` is set; only then does the partition
        move. A `CancelScope` or a KeyboardInterrupt stops the tasks and ends the loop.
        """
        ThreadPartitions(self, self._full(path), count, task).run()

    def config(self, path: str) -> Config:
        """Returns the configuration value at this path."""
        return Config(self, path)

    def queue(self, path: str) -> Queue:
        """Returns the queue at this path."""
        return Queue(self, path)

    def counter(self, path: str) -> Counter:
        """Returns the counter at this path."""
        return Counter(self, path)

    def registry(self, path: str) -> Registry:
        """Returns the service registry at this path."""
        return Registry(self, path)

    def call(self, function: str, args: Any = None, wait: Optional[float] = None, back: str = "", *,
             guard: Guard = IMPLICIT, timeout: Optional[float] = None) -> Any:
        """Runs a recipe function as one transaction and returns its result.

        If the result arrives after a cancellation or timeout, it is passed to the function `back`.
        A function that declares a grant does not need this argument.
        """
        return self._run(
            ops.call(function, self._checked(args), wait, back, self._guard(guard), timeout))

    def query(self, function: str, args: Any = None, *, timeout: Optional[float] = None) -> Any:
        """Runs a read-only recipe function, which needs no session."""
        return self._run(ops.query(function, self._checked(args), ops.deadline(timeout)))

    def put_recipes(self, directory: Directory, *, timeout: Optional[float] = None) -> List[str]:
        """Stores a directory's changed recipes in one transaction, and returns their names.

        It skips tests and waits for data migrations, so a program can call it at every start.
        """
        deployment = Deployment(directory, timeout, self._guard)
        while (stored := self._run(deployment.step())) is None:
            time.sleep(POLL_S)
        return stored

    def acquire(self, function: str, args: Any = None, wait: Optional[float] = None, *,
                release: str = "", guard: Guard = IMPLICIT) -> Grant:
        """Waits for the grant of a recipe function that declares one.

        For any other function that returns ``{path, token}``, name its `release` function.
        """
        hold = self._run(self._waiting(function, self._checked(args), wait, guard, release))
        return Grant(self, hold)

    def try_acquire(self, function: str, args: Optional[Dict[str, Any]] = None, *,
                    release: str = "", timeout: Optional[float] = None,
                    guard: Guard = IMPLICIT) -> Optional[Grant]:
        """Like `acquire`, but returns None instead of waiting."""
        hold = self._run(self._trying(function, self._checked(args), timeout, release, guard))
        return Grant(self, hold) if hold else None

    # --- any protocol method ---

    def read(self, method: str, *args: Any, timeout: Optional[float] = None, **options: Any) -> Any:
        """Sends a method that changes nothing, such as ``stat`` or ``tree``."""
        request = self._read_request(method, args, options, timeout)
        return self._prefix.result(method, self._perform(request))

    def write(self, method: str, *args: Any, guard: Guard = IMPLICIT,
              timeout: Optional[float] = None, **options: Any) -> Any:
        """Sends a method that takes a session, such as ``multi`` or ``delete_tree``."""
        request = self._write_request(method, args, options, guard, timeout)
        return self._prefix.result(method, self._perform(request))

    def start_read(self, method: str, *args: Any, timeout: Optional[float] = None,
                   **options: Any) -> Pending:
        """Like `read`, but returns without waiting for the response."""
        return Pending(self._current(), self._read_request(method, args, options, timeout))

    def start_write(self, method: str, *args: Any, guard: Guard = IMPLICIT,
                    timeout: Optional[float] = None, **options: Any) -> Pending:
        """Like `write`, but returns without waiting. Writes apply in the order of their start."""
        return Pending(self._current(), self._write_request(method, args, options, guard, timeout))

    def _run(self, operation: Operation[T]) -> T:
        return self._current().run(operation)

    def _perform(self, request: Request) -> Any:
        driver = self._current()
        return driver.perform(request, driver.engine.submit, request)

    def _own_engine(self) -> Optional[Engine]:
        driver = self._driver
        if driver and not driver.forked:
            return driver.engine
        return self._current().engine if self._may_open() else None

    def _may_open(self) -> bool:
        return not self._is_closed and (self._reopen_after_fork or not self._driver)

    def _current(self) -> ThreadDriver:
        driver = self._driver
        if driver and not driver.forked:
            return driver
        if not self._may_open():
            if driver:
                driver.require_owner()
            raise make_error("closed", "this client was closed")
        # A lock could have been held at the fork, so setdefault() picks one thread's driver.
        fresh = ThreadDriver(self._new_engine(), self._access)
        driver = self._driver = self._successors.setdefault(os.getpid(), fresh)
        if driver is fresh:
            driver.start()
            driver.post(driver.engine.link.dial)
        return driver


class Pending:
    """A request that was started by `Client.start_read` or `Client.start_write`."""

    def __init__(self, driver: ThreadDriver, request: Request) -> None:
        self._driver, self._request, self._method = driver, request, request.method
        self._finished = driver.latch(request)
        driver.post(driver.engine.submit, request)

    def done(self) -> bool:
        """Returns whether `result` would return immediately."""
        return self._request.finished

    def cancel(self) -> None:
        """Makes `result` raise `Cancelled`, unless the response has already arrived."""
        self._driver.require_owner()
        self._driver.post(self._driver.engine.withdraw_unfinished, self._request)

    def result(self, timeout: Optional[float] = None) -> Any:
        """Waits for the response. If `timeout` passes first, the request continues."""
        request = self._request
        if not request.finished:
            self._driver.require_owner()
            slices = wait_slices(ops.deadline(timeout) or math.inf, request.is_unguarded)
            if not any(self._finished.acquire(timeout=seconds) for seconds in slices):
                raise make_error("timeout", "no response has arrived yet")
            self._finished.release()
        if request.error:
            raise request.error
        return self._driver.engine.prefix.result(self._method, request.result)
