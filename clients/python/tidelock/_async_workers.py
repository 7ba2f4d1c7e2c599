"""The worker loop of the asyncio client. Each slot is a task."""
from __future__ import annotations

import asyncio
import inspect
from typing import TYPE_CHECKING, Awaitable, Callable, List, Optional, Set

from ._workers import _Worker
from .async_grants import AsyncClaim
from .errors import Error, make_error

if TYPE_CHECKING:
    from .async_client import AsyncClient


class TaskWorker(_Worker):
    WRONG_HANDLER = "the handler must be an async function: use Client for a blocking function"

    def __init__(self, client: AsyncClient, path: str,
                 handler: Callable[[AsyncClaim], Awaitable[object]], concurrency: int,
                 lease: Optional[float], retry_delay: float) -> None:
        if not callable(handler):
            raise make_error("bad_params", self.WRONG_HANDLER)
        self.client, self.driver, self.handler = client, client._current(), handler
        super().__init__(client, self.driver, path, concurrency, lease, retry_delay)
        self.is_stopped = False
        self.busy: Set[object] = set()  # the slots that are running a handler
        self.interruption = asyncio.get_running_loop().create_future()  # it is only cancelled

    async def _await_interruption(self) -> None:
        """`asyncio.run` ends by cancelling all tasks. That cancels the future which this task
        awaits, before any handler resumes."""
        await self.interruption

    async def run(self) -> None:
        asyncio.ensure_future(self._await_interruption())
        slots = [asyncio.ensure_future(self._slot()) for _ in range(self.concurrency)]
        try:
            await asyncio.wait(slots, return_when=asyncio.FIRST_EXCEPTION)
        finally:
            self.is_stopped = True
            self.loop.end()
            errors = await self._finish(slots)
            self.interruption.cancel()
        if errors:
            raise errors[0]

    async def _finish(self, slots: List[asyncio.Task[None]]) -> List[BaseException]:
        """Lets the running handlers finish. Only a further cancellation interrupts them."""
        cancellation: List[BaseException] = []
        while not all(slot.done() for slot in slots):
            for slot in slots:
                if cancellation or slot not in self.busy:
                    slot.cancel()
            try:
                await asyncio.wait(slots)
            except asyncio.CancelledError as error:
                cancellation = [error]
                self.interruption.cancel()
        return [*cancellation, *filter(None, (s.exception() for s in slots if not s.cancelled()))]

    async def _slot(self) -> None:
        while not self.is_stopped and (hold := await self.driver.run(self.claim())):
            claim = AsyncClaim(self.client, hold)
            if self.may_start(claim, self.is_stopped):
                self.busy.add(asyncio.current_task())
                await self._handle(claim)
                self.busy.discard(asyncio.current_task())

    async def _run(self, claim: AsyncClaim, work: Awaitable[object]) -> None:
        """An interrupted handler may return without having finished its item."""
        try:
            await work
        finally:
            if self.interruption.cancelled():
                claim._release_soon(unused=True)

    async def _handle(self, claim: AsyncClaim) -> None:
        is_wrong = False
        try:
            async with claim:
                self.started(claim._hold)
                try:
                    work = self.handler(claim)
                    is_wrong = not inspect.isawaitable(work)
                    await (claim.give_back(unused=True) if is_wrong else self._run(claim, work))
                except Exception as error:
                    await self.driver.run(self.retry(claim, error))
        except Error:  # the claim was lost, so its item is delivered again
            pass
        finally:
            self.running.discard(claim._hold)
        if is_wrong:
            raise make_error("bad_params", self.WRONG_HANDLER)
