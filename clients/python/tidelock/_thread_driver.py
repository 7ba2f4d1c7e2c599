"""Runs an engine on its own thread, for the blocking client.

Application threads only append commands to a queue and take no lock, so neither a KeyboardInterrupt
nor a signal handler can block the engine or catch it in an inconsistent state. Sockets, locks and
threads are looked up when they are needed, because gevent may replace them after the import.
"""
from __future__ import annotations

import atexit
import collections
import functools
import selectors
import socket
import threading
import weakref
from typing import Any, Callable, Deque, Dict, List, Optional, Tuple, TypeVar

from ._access import Access, Target
from ._callbacks import Callbacks
from ._core.connection import Connection
from ._core.engine import Engine
from ._core.request import Close, Request, Write
from ._core.shutdown import BLOCKS_S, CLOSE_S
from ._core.timers import clock
from ._fork import Inheritable
from ._guards import running_loop
from ._log import log_later
from ._operations import Operation
from ._sockets import as_rejection, open_socket, survey, would_block
from .cancel import scopes_of
from .errors import Error, make_error

T = TypeVar("T")
READ_BYTES = 1 << 16
SLEEP_S_MAX = 3600
LINGER_S = 1  # for the library's threads to end
EVENTS_PAUSE_S = 0.02  # starting a thread for each event would cost as much as a request
_drivers: weakref.WeakSet[ThreadDriver] = weakref.WeakSet()


def would_block_loop() -> Error:
    return make_error("bad_params", "this call has to wait for other clients, which would block "
                                    "the thread's event loop: use AsyncClient, or another thread")


def _forbid_wait(call: Request) -> bool:
    """A call may not wait on an event loop, whose other tasks may hold what it waits for."""
    if not isinstance(call, Write) or call.is_release or not running_loop() \
            or call.wait_until is not None and call.wait_until <= clock():
        return False
    call.extra = {"timeout_ms": 1}
    return True


class _Waker:
    """Closes its socket with the last reference, so no thread sends to a reused descriptor."""

    def __init__(self, opened: socket.socket) -> None:
        self.socket = opened

    def wake(self) -> None:
        try:
            self.socket.send(b"\0")
        except (BlockingIOError, ConnectionError):  # an ending thread still runs the command
            pass

    def __del__(self) -> None:
        self.socket.close()


class _Channel(Inheritable):
    """The socket of one connection."""

    def __init__(self, connection: Connection) -> None:
        super().__init__()
        self.connection, self.unsent, self.interest = connection, memoryview(b""), 0


class ThreadDriver(Inheritable):
    def __init__(self, engine: Engine, access: Access) -> None:
        super().__init__()
        self.engine, self.access = engine, access
        engine.link.nearest.survey = lambda samples, then: survey(
            access, samples, lambda: self.post(then))
        self.commands: Deque[Tuple[Callable[..., object], Tuple[Any, ...]]] = collections.deque()
        self.latches: Deque[threading.Lock] = collections.deque()  # of finished requests
        self.ended = False
        self.sleep: Optional[object] = None  # identifies the thread's current wait for sockets
        self.interrupted_sleep: Optional[object] = None
        self.waker: Optional[_Waker] = None
        self.is_alarmed = False  # the waker's bytes have not been read yet
        self.channels: Dict[Connection, _Channel] = {}
        self.callbacks = Callbacks("tidelock-callback")
        self.call_back = self.callbacks.add
        self.records = Callbacks("tidelock-log")  # a slow log handler must not delay a renewal
        engine.emit = functools.partial(log_later, self.records.add)
        self.events = Callbacks("tidelock-telemetry", EVENTS_PAUSE_S)
        if engine.reporter:
            engine.reporter.schedule = self.events.add
        self.thread = threading.Thread(target=self._run, name="tidelock", daemon=True)

    # --- any thread ---

    def start(self) -> None:
        self.selector = selectors.DefaultSelector()
        self.alarm, waker = socket.socketpair()
        self.alarm.setblocking(False)
        waker.setblocking(False)
        self.waker = _Waker(waker)
        self.selector.register(self.alarm, selectors.EVENT_READ)
        self.thread.start()
        _drivers.add(self)

    def close(self) -> None:
        """The waits are bounded, because the caller may have interrupted any other code."""
        callers, caller = self.engine.shutdown.callers, threading.get_ident()
        if any(block.owner == caller and not block.hold.ended_with and not block.is_abandoned
               for block in list(self.engine.grants.blocks)):
            self.post(self.engine.close, Close())  # the caller's own block has yet to return
            return
        callers.append(caller)
        try:
            self.engine.shutdown.forget_mutexes(caller)
            request = Close(caller)
            finished = self.latch(request)
            self.post(self.engine.close, request)
            if caller != self.thread.ident or self.ended:  # a finalizer can run on any thread
                finished.acquire(timeout=BLOCKS_S + CLOSE_S + LINGER_S)
                if self.engine.stopped and not self.ended:
                    self.thread.join(LINGER_S)
                self.records.join(LINGER_S)
                self.events.join(LINGER_S)
        finally:
            callers.remove(caller)

    def post(self, command: Callable[..., object], *args: Any) -> None:
        self.commands.append((command, args))
        sleep = self.sleep
        if self.ended:  # a stopped engine only fails what it is given
            self._run_commands()
            self._wake_callers()
        elif sleep is not None and sleep is not self.interrupted_sleep:
            waker = self.waker
            if waker:
                waker.wake()
            self.interrupted_sleep = sleep

    def run(self, operation: Operation[T]) -> T:
        self.require_owner()
        try:
            request = next(operation)
            while True:
                try:
                    result = self.perform(request, self.engine.submit, request)
                except Error as error:
                    request = operation.throw(error)
                else:
                    request = operation.send(result)
        except StopIteration as done:
            return done.value  # type: ignore[no-any-return]

    def perform(self, request: Request, command: Callable[..., object], *args: Any) -> Any:
        """Posts a command that finishes the request, and returns the request's result."""
        is_limited = request.may_wait and _forbid_wait(request)
        finished = self.latch(request)
        scopes = () if request.uncancellable else scopes_of(request.is_unguarded)
        if scopes:
            withdraw = functools.partial(self.post, self.engine.withdraw_unfinished, request)
            for scope in scopes:
                scope._waiters.add(withdraw)
                if scope.cancelled:
                    withdraw()
        try:
            self.post(command, *args)
            finished.acquire()
        except BaseException:  # such as KeyboardInterrupt, or a killed greenlet
            if not self.forked:
                self.post(self.engine.withdraw, request)
            raise
        finally:
            for scope in scopes:
                scope._waiters.discard(withdraw)
        if request.error:
            if is_limited and request.error.name == "timeout" and not request.error.maybe_done:
                raise would_block_loop()
            raise request.error
        return request.result

    def latch(self, request: Request) -> threading.Lock:
        """Returns a lock that can be acquired once the request has finished."""
        finished = threading.Lock()
        finished.acquire()
        request.callback = lambda _: self.latches.append(finished)
        if self.engine.reporter:
            self.engine.reporter.observe(request)
        return finished

    def _run_commands(self) -> None:
        while self.commands:
            try:
                command, args = self.commands.popleft()
            except IndexError:
                return
            command(*args)

    def _wake_callers(self) -> None:
        while self.latches:
            try:
                self.latches.popleft().release()
            except IndexError:
                return

    # --- the engine's thread ---

    def _run(self) -> None:
        try:
            while not self.engine.stopped and not self.forked:  # a greenlet survives fork()
                self._turn()
        finally:
            self.selector.close()
            self.alarm.close()
            for channel in self.channels.values():
                if channel.socket:
                    channel.socket.close()
            if self.forked:  # `threading` has forgotten this thread, and would fail at its end
                threading.Event().wait()
            self.engine.stop(make_error("closed", "the client's background thread failed"))
            self.waker, self.ended = None, True
            self._run_commands()
            self._wake_callers()

    def _turn(self) -> None:
        self._run_commands()
        self.engine.poll()
        wanted = self.engine.link.connections()
        for connection, channel in self.channels.items():
            if (connection.output or channel.unsent) and channel.socket and connection in wanted:
                self._send(channel, channel.socket)
        if self.is_alarmed:  # only now, because a caller is waiting for the request to be sent
            self._clear_alarm()
        if wanted != list(self.channels):
            self._replace_channels(wanted)
        if self.engine.stopped:
            return
        self.sleep = object()
        pause = 0 if self.commands else min(self.engine.timers.due - clock(), SLEEP_S_MAX)
        self._wake_callers()  # any earlier, they would sleep again until this thread frees the GIL
        ready = self.selector.select(max(pause, 0))
        self.sleep = None
        for key, events in () if self.forked else ready:
            if key.fileobj is self.alarm:
                self.is_alarmed = True
            elif events & selectors.EVENT_READ:
                self._receive(key.data.connection, key.data.socket)

    def _clear_alarm(self) -> None:
        self.is_alarmed = False
        try:
            self.alarm.recv(4096)
        except BlockingIOError:
            pass

    def _replace_channels(self, wanted: List[Connection]) -> None:
        old = self.channels
        self.channels = {c: old.pop(c) if c in old else self._open(c) for c in wanted}
        for channel in old.values():
            if channel.socket:
                self.selector.unregister(channel.socket)
                channel.socket.close()

    def _open(self, connection: Connection) -> _Channel:
        """Uses a thread, because resolving a name can block for longer than a session lasts."""
        try:
            threading.Thread(target=self._dial, args=(connection, self.engine.link.patience),
                             name="tidelock-connect", daemon=True).start()
        except RuntimeError as cause:  # too many threads, or the interpreter is exiting
            self.post(self.engine.link.failed, connection, cause)
        return _Channel(connection)

    def _dial(self, connection: Connection, timeout: float) -> None:
        try:
            target = self.access.target(connection.address)
            opened = open_socket(target, timeout)
        except (OSError, ValueError, Error) as cause:
            self.post(self.engine.link.failed, connection, as_rejection(cause))
        else:
            self.post(self._dialled, connection, opened, target)

    def _dialled(self, connection: Connection, opened: socket.socket, target: Target) -> None:
        if connection not in self.engine.link.connections():
            opened.close()
            return
        channel = self.channels[connection]
        channel.socket, channel.interest = opened, selectors.EVENT_READ
        self.selector.register(opened, channel.interest, channel)
        self.engine.link.established(connection, target.key, target.servers, target.identity)

    def _receive(self, connection: Connection, opened: socket.socket) -> None:
        try:
            data = opened.recv(READ_BYTES)
        except OSError as cause:
            if not would_block(cause):
                self.engine.link.failed(connection, as_rejection(cause))
            return
        if data:
            self.engine.receive(connection, data)
        else:
            self.engine.link.failed(connection, EOFError("the server closed the connection"))

    def _send(self, channel: _Channel, opened: socket.socket) -> None:
        connection = channel.connection
        try:
            while channel.unsent or connection.output:
                channel.unsent = channel.unsent or memoryview(connection.take_output())
                channel.unsent = channel.unsent[opened.send(channel.unsent):]
        except OSError as cause:
            if not would_block(cause):  # the next read reports it, after the server's last messages
                channel.unsent = memoryview(b"")
        interest = selectors.EVENT_READ | (selectors.EVENT_WRITE if channel.unsent else 0)
        if interest != channel.interest:
            channel.interest = interest
            self.selector.modify(opened, interest, channel)


@atexit.register
def _close_at_exit() -> None:
    """Finishes pending releases. The daemon threads that this interrupts end silently."""
    def report(args: Any) -> None:
        if not isinstance(args.exc_value, Error):
            report_thread_error(args)

    drivers = [driver for driver in list(_drivers) if not driver.forked and not driver.ended]
    if drivers:
        report_thread_error, threading.excepthook = threading.excepthook, report
    for driver in drivers:  # all at once, so that their waits overlap
        for block in list(driver.engine.grants.blocks):
            if block.owner == threading.get_ident():  # such as a suspended generator's
                driver.engine.grants.blocks.pop(block, None)
        driver.post(driver.engine.close, Close())
    for driver in drivers:
        driver.close()
        driver.callbacks.join(LINGER_S)
