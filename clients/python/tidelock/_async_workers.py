"""The worker loop of the asyncio client. Each slot is a task."""
from __future__ import annotations

import asyncio
import contextlib
import inspect
from typing import TYPE_CHECKING, Any, Awaitable, Callable, List, Optional, Set

from ._workers import _Worker
from .async_grants import AsyncClaim
from .errors import Error, make_error
from .grants import runs_later, unfinished

if TYPE_CHECKING:
    from .async_client import AsyncClient


class TaskWorker(_Worker[object]):
    WRONG_HANDLER = "the handler must be an async function: use Client for a blocking function"

    def __init__(self, client: AsyncClient, path: str,
                 handler: Callable[[AsyncClaim], Awaitable[object]], *options: Any) -> None:
        if not callable(handler):
            raise make_error("bad_params", self.WRONG_HANDLER)
        self.client, self.driver, self.handler = client, client._current(), handler
        super().__init__(client, self.driver, path, *options)
        self.is_stopped = False
        self.slots: Set[Any] = set()
        self.errors: List[BaseException] = []
        self.changed = asyncio.Event()  # a slot has ended
        self.busy: Set[object] = set()  # the slots that are running a handler
        self.interruption = asyncio.get_running_loop().create_future()  # it is only cancelled

    async def _await_interruption(self) -> None:
        """`asyncio.run` ends by cancelling all tasks. That cancels the future which this task
        awaits, before any handler resumes."""
        await self.interruption

    async def run(self) -> None:
        asyncio.ensure_future(self._await_interruption())
        self.post(self.supervise)
        for _ in range(self.concurrency):
            self._start_slot()
        try:
            while not self.is_stopped:
                await self._await_change()
        finally:
            self.is_stopped = True
            self.loop.end()
            await self._finish()
            self.stop_supervising()
            self.interruption.cancel()
        if self.errors:
            raise self.errors[0]

    async def _await_change(self) -> None:
        self.changed.clear()
        await self.changed.wait()

    async def _finish(self) -> None:
        """Lets the running handlers finish. Only a further cancellation interrupts them."""
        doomed = self.slots - self.busy
        while self.slots:
            for slot in doomed:
                slot.cancel()
            try:
                doomed = set()
                await self._await_change()
            except asyncio.CancelledError as error:
                self.errors.insert(0, error)
                self.interruption.cancel()
                doomed = set(self.slots)

    def _start_slot(self) -> None:
        slot = self.context.run(lambda: self.driver.loop.create_task(self._slot()))
        self.slots.add(slot)
        slot.add_done_callback(self._slot_ended)

    def _slot_ended(self, slot: asyncio.Task[None]) -> None:
        error = None if slot.cancelled() else slot.exception()
        if slot in self.slots:
            self.errors += filter(None, [error])
            self.is_stopped |= not slot.cancelled() or self.interruption.cancelled()
            self.replace_slot(slot)

    def replace_slot(self, slot: object) -> None:
        self.slots.discard(slot)
        self.busy.discard(slot)
        self.changed.set()
        if not self.is_stopped:
            self._start_slot()

    async def _slot(self) -> None:
        slot = asyncio.current_task()
        while slot in self.slots and not self.is_stopped \
                and (hold := await self.driver.run(self.claim())):
            claim = AsyncClaim(self.client, hold)
            if self.may_start(claim, self.is_stopped):
                self.busy.add(slot)
                await self._handle(claim)
                self.busy.discard(slot)

    async def _run(self, claim: AsyncClaim) -> Optional[Error]:
        """An interrupted handler may return without having finished its item.

        Returns the error that ends the loop if the handler is of the wrong kind.
        """
        self.started(claim._hold, asyncio.current_task())
        try:
            work = self.handler(claim)
            if not inspect.isawaitable(work):
                return make_error("bad_params", self.WRONG_HANDLER)
            result = await work
            return unfinished("the handler", result) if runs_later(result) else None
        finally:
            self.running.pop(claim._hold, None)
            if self.interruption.cancelled():
                claim._release_soon(unused=True)

    async def _handle(self, claim: AsyncClaim) -> None:
        rejection = None
        with contextlib.suppress(Error):  # the item of a lost claim is delivered again
            async with claim:
                try:
                    if rejection := await self._run(claim):
                        await claim.give_back(unused=True)
                except (Exception, asyncio.CancelledError) as error:  # also of an awaited future
                    is_interrupted = self.interruption.cancelled() or claim.error
                    if is_interrupted and isinstance(error, asyncio.CancelledError):
                        raise
                    await self.driver.run(self.retry(claim, error))
        if rejection:
            raise rejection
