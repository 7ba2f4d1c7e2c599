"""Runs an engine on the application's asyncio event loop."""
from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
import math
from typing import Any, AsyncGenerator, Callable, Dict, List, Optional, Set, TypeVar

from ._access import Access
from ._core.connection import Connection
from ._core.engine import Engine
from ._core.nearest import Sample
from ._core.request import Close, Request
from ._core.timers import clock
from ._fork import Inheritable
from ._guards import leave_all_blocks
from ._log import log_later
from ._operations import Operation
from ._sockets import as_rejection, survey
from ._tls import verify_server
from .errors import Error, make_error

T = TypeVar("T")
READ_BYTES = 1 << 16
BATCH_MAX = 32  # the server starts on these requests while the application prepares more


class LoopDriver(Inheritable):
    def __init__(self, engine: Engine, access: Access) -> None:
        super().__init__()
        self.engine, self.access = engine, access
        self.loop = asyncio.get_running_loop()
        engine.link.nearest.survey = self._survey
        engine.emit = functools.partial(log_later, self._call_soon)
        if engine.reporter:
            engine.reporter.schedule = self._call_soon
        self.channels: Dict[Connection, _Channel] = {}
        self.dialling: Set[asyncio.Task[None]] = set()
        self.timer: Optional[asyncio.TimerHandle] = None
        self.timer_due = math.inf
        self.scheduled = False
        self.callbacks: Set[asyncio.Future[object]] = set()
        self.exit_hook: Optional[AsyncGenerator[None, None]] = self._close_with_loop()
        _step(self.exit_hook.__anext__())

    def post(self, command: Callable[..., object], *args: Any) -> None:
        """Runs a command. The output of one iteration of the event loop is sent together."""
        command(*args)
        if not self.scheduled:
            self._schedule_turn()

    def require_loop(self) -> None:
        if asyncio.get_running_loop() is not self.loop:  # asyncio forgets its loop in a child
            self.require_owner()
            raise make_error("config", "the client belongs to another event loop: open an "
                                       "AsyncClient in this loop")

    async def run(self, operation: Operation[T],
                  started: Optional[Callable[[Request], None]] = None) -> T:
        try:
            request = next(operation)
            while True:
                if started:
                    started(request)
                try:
                    result = await self.perform(request)
                except Error as error:
                    request = operation.throw(error)
                else:
                    request = operation.send(result)
        except StopIteration as done:
            return done.value  # type: ignore[no-any-return]

    async def perform(self, request: Request) -> Any:
        """Returns the result of one request. Every call passes here, so `start` is inlined."""
        if asyncio.get_running_loop() is not self.loop:
            self.require_loop()
        finished = request.future = self.loop.create_future()
        if self.engine.reporter:
            self.engine.reporter.observe(request)
        self.engine.submit(request)
        if not self.scheduled:
            self._schedule_turn()
        elif self.engine.link.ready and len(self.engine.link.ready.output) >= BATCH_MAX:
            self._write()
        try:
            await finished
        except asyncio.CancelledError:
            self.post(self.engine.withdraw, request)
            raise
        if request.error:
            raise request.error
        return request.result

    def start(self, request: Request, command: Callable[..., object],
              *args: Any) -> asyncio.Future[None]:
        """Runs a command, and returns a future that is done when the request has finished."""
        finished = self.latch(request)
        self.post(command, *args)
        return finished

    def latch(self, request: Request) -> asyncio.Future[None]:
        self.require_loop()
        finished = request.future = self.loop.create_future()
        if self.engine.reporter:
            self.engine.reporter.observe(request)
        return finished

    def call_back(self, callback: Callable[[], object]) -> None:
        """Schedules application code. If it returns a coroutine, that runs as a task."""
        def run() -> None:
            leave_all_blocks()
            result = callback()
            if inspect.iscoroutine(result):
                task = self.loop.create_task(result)
                self.callbacks.add(task)
                task.add_done_callback(self.callbacks.discard)

        self._call_soon(run)

    async def close(self) -> None:
        callers, caller = self.engine.shutdown.callers, asyncio.current_task()
        request = Close(caller)
        callers.append(caller)
        try:
            self.engine.shutdown.forget_mutexes(caller)
            await self.start(request, self.engine.close, request)
            if self.engine.stopped:
                await self._wait_closed()
        finally:
            callers.remove(caller)

    async def _close_with_loop(self) -> AsyncGenerator[None, None]:
        """`asyncio.run` closes all async generators at its end, which finishes pending releases."""
        try:
            yield
        finally:
            self.exit_hook = None
            if not self.engine.stopped and not self.forked and not self.loop.is_closed():
                await self.close()

    async def _wait_closed(self) -> None:
        self._turn()
        if self.dialling:
            await asyncio.wait(self.dialling)
        await asyncio.sleep(0)  # the transport closes its socket in the next iteration

    def _call_soon(self, callback: Callable[[], object]) -> None:
        if not self.loop.is_closed():
            self.loop.call_soon(callback)

    def _survey(self, samples: List[Sample], then: Callable[[], None]) -> None:
        """Uses threads, because other tasks on the event loop would distort the measurements."""
        def done() -> None:
            with contextlib.suppress(RuntimeError):  # the event loop is closed
                self.loop.call_soon_threadsafe(self.post, then)

        survey(self.access, samples, done)

    def _schedule_turn(self) -> None:
        if not self.loop.is_closed():
            self.scheduled = True
            self.loop.call_soon(self._turn)

    def _write(self) -> None:
        for connection in self.engine.link.connections():
            channel = self.channels.get(connection)
            if connection.output and channel and channel.transport \
                    and not channel.transport.is_closing() and not self.forked:
                channel.transport.write(connection.take_output())

    def _turn(self) -> None:
        self.scheduled = False
        if self.forked:
            return
        self.engine.poll()
        wanted = self.engine.link.connections()
        if wanted != list(self.channels):
            self._replace_channels(wanted)
        self._write()
        if self.engine.stopped and self.exit_hook:
            _step(self.exit_hook.aclose())
        due = self.engine.timers.due
        if due < self.timer_due or self.engine.stopped:
            if self.timer:
                self.timer.cancel()
            self.timer_due = due
            if due != math.inf:
                self.timer = self.loop.call_later(due - clock(), self._timer_fired)

    def _timer_fired(self) -> None:
        self.timer_due = math.inf
        self._turn()

    def _replace_channels(self, wanted: List[Connection]) -> None:
        old = self.channels
        self.channels = {c: old.pop(c) if c in old else _Channel(self, c) for c in wanted}
        for channel in old.values():
            channel.close()


def _step(awaitable: Any) -> None:
    """Runs an awaitable that does not wait."""
    with contextlib.suppress(StopIteration):
        awaitable.send(None)


class _Channel(asyncio.BufferedProtocol, Inheritable):
    """The socket of one connection. A plain Protocol would allocate 256 KiB for each read."""

    def __init__(self, driver: LoopDriver, connection: Connection) -> None:
        Inheritable.__init__(self)
        self.driver, self.connection = driver, connection
        self.buffer = memoryview(bytearray(READ_BYTES))
        self.transport: Optional[asyncio.Transport] = None
        self.dialling = driver.loop.create_task(self._dial())
        driver.dialling.add(self.dialling)
        self.dialling.add_done_callback(driver.dialling.discard)

    def close(self) -> None:
        if self.transport:
            self.transport.abort()
        self.dialling.cancel()
        self.transport = self.socket = None

    async def _dial(self) -> None:
        driver, link = self.driver, self.driver.engine.link
        try:
            target = driver.access.target(self.connection.address)
            if target.unix_path:
                transport, _ = await driver.loop.create_unix_connection(lambda: self,
                                                                        target.unix_path)
            else:
                transport, _ = await driver.loop.create_connection(
                    lambda: self, target.host, target.port, ssl=target.context,
                    server_hostname=target.server_name if target.context else None)
            self.transport, self.socket = transport, transport.get_extra_info("socket")
            if target.context:
                verify_server(transport.get_extra_info("peercert"), target.server_name,
                              target.cluster)
        except (OSError, ValueError, Error) as cause:
            driver.post(link.failed, self.connection, as_rejection(cause))
        else:
            driver.post(link.established, self.connection, target.key, target.servers,
                        target.identity)

    def get_buffer(self, sizehint: int) -> memoryview:
        return self.buffer

    def buffer_updated(self, nbytes: int) -> None:
        self.driver.post(self.driver.engine.receive, self.connection, bytes(self.buffer[:nbytes]))

    def connection_lost(self, exc: Optional[Exception]) -> None:
        cause = as_rejection(exc) if exc else EOFError("the server closed the connection")
        self.driver.post(self.driver.engine.link.failed, self.connection, cause)
