"""Runs an engine on the application's asyncio event loop."""
from __future__ import annotations

import asyncio
import contextlib
import math
from typing import Any, Callable, List, Optional, TypeVar

from ._access import Access
from ._core.connection import Connection
from ._core.engine import Engine
from ._core.nearest import Sample
from ._core.request import Request
from ._core.timers import clock
from ._fork import Inheritable
from ._operations import Operation
from ._sockets import survey
from ._tls import as_rejection, verify_server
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
        self.connection: Optional[Connection] = None
        self.transport: Optional[asyncio.Transport] = None
        self.dialling: Optional[asyncio.Task[None]] = None
        self.timer: Optional[asyncio.TimerHandle] = None
        self.timer_due = math.inf
        self.scheduled = False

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
        self.engine.submit(request)
        if not self.scheduled:
            self._schedule_turn()
        elif self.connection and len(self.connection.output) >= BATCH_MAX:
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
        self.require_loop()
        finished = request.future = self.loop.create_future()
        self.post(command, *args)
        return finished

    async def wait_closed(self) -> None:
        self._turn()
        if self.dialling:
            await asyncio.wait([self.dialling])
        await asyncio.sleep(0)  # the transport closes its socket in the next iteration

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
        connection = self.connection
        if self.transport and connection and connection is self.engine.link.connection \
                and connection.output and not self.transport.is_closing() and not self.forked:
            self.transport.write(connection.take_output())

    def _turn(self) -> None:
        self.scheduled = False
        if self.forked:
            return
        self.engine.poll()
        if self.connection is not self.engine.link.connection:
            self._replace_connection()
        self._write()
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

    def _replace_connection(self) -> None:
        if self.transport:
            self.transport.abort()
        if self.dialling:
            self.dialling.cancel()
        self.transport = self.socket = None
        self.connection = self.engine.link.connection
        if self.connection:
            self.dialling = self.loop.create_task(self._dial(self.connection))

    async def _dial(self, connection: Connection) -> None:
        try:
            target = self.access.target(connection.address)
            receiver = _Receiver(self, connection)
            if target.unix_path:
                transport, _ = await self.loop.create_unix_connection(lambda: receiver,
                                                                      target.unix_path)
            else:
                transport, _ = await self.loop.create_connection(
                    lambda: receiver, target.host, target.port, ssl=target.context)
            self.transport = transport
            self.socket = transport.get_extra_info("socket")
            if target.context:
                verify_server(transport.get_extra_info("peercert"), target.host, target.cluster)
        except (OSError, ValueError, Error) as cause:
            self.post(self.engine.link.failed, connection, as_rejection(cause))
        else:
            self.post(self.engine.link.established, connection, target.key, target.servers)


class _Receiver(asyncio.BufferedProtocol):
    """For a plain Protocol, asyncio would allocate 256 KiB for each read."""

    def __init__(self, driver: LoopDriver, connection: Connection) -> None:
        self.driver, self.connection = driver, connection
        self.buffer = memoryview(bytearray(READ_BYTES))

    def get_buffer(self, sizehint: int) -> memoryview:
        return self.buffer

    def buffer_updated(self, nbytes: int) -> None:
        self.driver.post(self.driver.engine.receive, self.connection, bytes(self.buffer[:nbytes]))

    def connection_lost(self, exc: Optional[Exception]) -> None:
        cause = as_rejection(exc) if exc else EOFError("the server closed the connection")
        self.driver.post(self.driver.engine.link.failed, self.connection, cause)
