"""Runs an engine on its own thread, for the blocking client.

Application threads only append commands to a queue, so neither a KeyboardInterrupt nor a signal
handler can catch the engine in an inconsistent state. Sockets, locks and threads are looked up when
they are needed, because gevent may replace them after this module was imported.
"""
from __future__ import annotations

import collections
import functools
import logging
import selectors
import socket
import ssl
import threading
from typing import Any, Callable, Deque, Optional, Tuple, TypeVar

from ._access import Access, Target
from ._core.connection import Connection
from ._core.engine import Engine
from ._core.request import Request
from ._core.timers import clock
from ._fork import Inheritable
from ._operations import Operation
from ._sockets import open_socket, survey
from ._tls import as_rejection
from .cancel import active_scopes
from .errors import Error, make_error

T = TypeVar("T")
READ_BYTES = 1 << 16
SLEEP_S_MAX = 3600
_WOULD_BLOCK = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)


class ThreadDriver(Inheritable):
    def __init__(self, engine: Engine, access: Access) -> None:
        super().__init__()
        self.engine, self.access = engine, access
        engine.link.nearest.survey = lambda samples, then: survey(
            access, samples, lambda: self.post(then))
        self.commands: Deque[Tuple[Callable[..., object], Tuple[Any, ...]]] = collections.deque()
        self.ended = False
        self.sleep: Optional[object] = None  # identifies the thread's current wait for sockets
        self.interrupted_sleep: Optional[object] = None
        self.wake_lock = threading.RLock()  # keeps the descriptor from being closed and reused
        self.waker: Optional[socket.socket] = None
        self.is_alarmed = False  # the waker's bytes have not been read yet
        self.connection: Optional[Connection] = None
        self.unsent = memoryview(b"")
        self.interest = 0
        self.callbacks: Deque[Callable[[], object]] = collections.deque()
        self.callback_lock = threading.Lock()
        self.is_calling_back = False
        self.thread = threading.Thread(target=self._run, name="tidelock", daemon=True)

    # --- any thread ---

    def start(self) -> None:
        self.selector = selectors.DefaultSelector()
        self.alarm, waker = socket.socketpair()
        self.alarm.setblocking(False)
        waker.setblocking(False)
        self.waker = waker
        self.selector.register(self.alarm, selectors.EVENT_READ)
        self.thread.start()

    def post(self, command: Callable[..., object], *args: Any) -> None:
        self.commands.append((command, args))
        sleep = self.sleep
        if self.ended:  # a stopped engine only fails what it is given
            self._run_commands()
        elif sleep is not None and sleep is not self.interrupted_sleep:
            # If the thread is ending, its side is closed, but it still runs the command.
            with self.wake_lock:
                try:
                    if self.waker:
                        self.waker.send(b"\0")
                except (BlockingIOError, ConnectionError):
                    pass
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
        finished = latch(request)
        scopes = () if request.uncancellable else active_scopes.get()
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
            raise request.error
        return request.result

    def call_back(self, callback: Callable[[], object]) -> None:
        """Runs application code on another thread, in order, so that it may use the client."""
        with self.callback_lock:
            self.callbacks.append(callback)
            if self.is_calling_back:
                return
            self.is_calling_back = True
        threading.Thread(target=self._run_callbacks, name="tidelock-callback", daemon=True).start()

    def _run_callbacks(self) -> None:
        while True:
            with self.callback_lock:
                if not self.callbacks:
                    self.is_calling_back = False
                    return
                callback = self.callbacks.popleft()
            try:
                callback()
            except BaseException:  # even SystemExit must not keep later callbacks from running
                logging.getLogger("tidelock").exception("an application callback raised an error")

    def _run_commands(self) -> None:
        while self.commands:
            try:
                command, args = self.commands.popleft()
            except IndexError:
                return
            command(*args)

    # --- the engine's thread ---

    def _run(self) -> None:
        try:
            while not self.engine.stopped and not self.forked:  # a greenlet survives fork()
                self._turn()
        finally:
            self.selector.close()
            self.alarm.close()
            if self.socket:
                self.socket.close()
            if self.forked:  # `threading` has forgotten this thread, and would fail at its end
                threading.Event().wait()
            self.engine.stop(make_error("closed", "the client's background thread failed"))
            with self.wake_lock:
                waker, self.waker = self.waker, None
                if waker:
                    waker.close()
            self.ended = True
            self._run_commands()

    def _turn(self) -> None:
        self._run_commands()
        self.engine.poll()
        self._send()
        if self.is_alarmed:  # only now, because a caller is waiting for the request to be sent
            self._clear_alarm()
        if self.connection is not self.engine.link.connection:
            self._replace_connection()
        if self.engine.stopped:
            return
        self.sleep = object()
        pause = 0 if self.commands else min(self.engine.timers.due - clock(), SLEEP_S_MAX)
        ready = self.selector.select(max(pause, 0))
        self.sleep = None
        for key, events in () if self.forked else ready:
            if key.fileobj is self.alarm:
                self.is_alarmed = True
            elif events & selectors.EVENT_READ:
                self._receive()

    def _clear_alarm(self) -> None:
        self.is_alarmed = False
        try:
            self.alarm.recv(4096)
        except BlockingIOError:
            pass

    def _replace_connection(self) -> None:
        if self.socket:
            self.selector.unregister(self.socket)
            self.socket.close()
        self.socket, self.unsent = None, memoryview(b"")
        self.connection = self.engine.link.connection
        if self.connection:  # resolving a name can block for longer than a session lasts
            threading.Thread(target=self._dial, args=(self.connection, self.engine.link.patience),
                             name="tidelock-connect", daemon=True).start()

    def _dial(self, connection: Connection, timeout: float) -> None:
        try:
            target = self.access.target(connection.address)
            opened = open_socket(target, timeout)
        except (OSError, ValueError, Error) as cause:
            self.post(self.engine.link.failed, connection, as_rejection(cause))
        else:
            self.post(self._dialled, connection, opened, target)

    def _dialled(self, connection: Connection, opened: socket.socket, target: Target) -> None:
        if connection is not self.engine.link.connection:
            opened.close()
            return
        self.socket, self.interest = opened, selectors.EVENT_READ
        self.selector.register(opened, self.interest)
        self.engine.link.established(connection, target.key, target.servers)

    def _receive(self) -> None:
        assert self.socket and self.connection
        try:
            data = self.socket.recv(READ_BYTES)
        except _WOULD_BLOCK:
            return
        except OSError as cause:
            self.engine.link.failed(self.connection, as_rejection(cause))
            return
        if data:
            self.engine.receive(self.connection, data)
        else:
            self.engine.link.failed(self.connection, EOFError("the server closed the connection"))

    def _send(self) -> None:
        connection = self.connection
        if not self.socket or not connection or connection is not self.engine.link.connection:
            return
        try:
            while self.unsent or connection.output:
                self.unsent = self.unsent or memoryview(connection.take_output())
                self.unsent = self.unsent[self.socket.send(self.unsent):]
        except _WOULD_BLOCK:
            pass
        except OSError:  # the next read reports the failure, after the server's last messages
            self.unsent = memoryview(b"")
        interest = selectors.EVENT_READ | (selectors.EVENT_WRITE if self.unsent else 0)
        if interest != self.interest:
            self.interest = interest
            self.selector.modify(self.socket, interest)


def latch(request: Request) -> threading.Lock:
    """Returns a lock that can be acquired once the request has finished."""
    finished = threading.Lock()
    finished.acquire()
    request.callback = lambda _: finished.release()
    return finished
