"""The partitions loop of the asyncio client. Each slot is a task. `_partitions` has the rules."""
from __future__ import annotations

import asyncio
import contextlib
import inspect
from typing import TYPE_CHECKING, Awaitable, Callable, Optional

from ._core.grants import Hold
from ._partitions import _Partitions, _Slot
from .async_grants import AsyncPartition
from .errors import make_error

if TYPE_CHECKING:
    from .async_client import AsyncClient


class _TaskSlot(_Slot):
    owner: TaskPartitions

    def start(self) -> None:
        self.task = asyncio.ensure_future(self._run())

    def stop(self) -> None:
        super().stop()
        self.task.cancel()

    def has_ended(self) -> bool:
        return self.task.done()

    async def _run(self) -> None:
        try:
            while self.earlier:
                await asyncio.wait([self.earlier.pop().task])
            while hold := await self.owner.driver.run(self.acquire()):
                await self._serve(AsyncPartition(self.owner.asynchronous, hold, self.number))
        except Exception as error:
            self.owner.errors.append(error)
            self.owner.follower.cancel()

    async def _serve(self, partition: AsyncPartition) -> None:
        is_wrong = False
        try:
            async with partition:
                self.backoff.activate()
                work = self.owner.task(partition)
                is_wrong = not inspect.isawaitable(work)
                if not is_wrong:
                    await work
        except (Exception, asyncio.CancelledError) as error:  # also of a future that it awaits
            self.task_ended(error)
        else:
            self.task_ended(None)
        if is_wrong:
            raise make_error("bad_params", TaskPartitions.WRONG_TASK)


class TaskPartitions(_Partitions[_TaskSlot]):
    WRONG_TASK = "the task must be an async function: use Client for a blocking function"

    def __init__(self, client: AsyncClient, path: str, count: int,
                 task: Callable[[AsyncPartition], Awaitable[object]]) -> None:
        if not callable(task):
            raise make_error("bad_params", self.WRONG_TASK)
        self.asynchronous, self.driver, self.task = client, client._current(), task
        super().__init__(client, self.driver, path, count, _TaskSlot)

    async def run(self) -> None:
        try:
            while not self.errors and (member := await self.driver.run(self.join())):
                self.follower = asyncio.ensure_future(self.driver.run(self.follow(member)))
                try:
                    await asyncio.wait([self.follower])
                finally:
                    await self._leave(member)
                with contextlib.suppress(asyncio.CancelledError):  # by a slot that has failed
                    self.follower.result()
        finally:
            self.loop.end()
        if self.errors:
            raise self.errors[0]

    async def _leave(self, member: Hold) -> None:
        """A further cancellation is passed on to the tasks, and does not end the wait for them."""
        cancellation: Optional[BaseException] = None
        self.follower.cancel()
        self.assign(member, set())
        while tasks := [slot.task for slot in self.slots if not slot.has_ended()]:
            try:
                await asyncio.wait(tasks)
            except asyncio.CancelledError as error:
                cancellation = error
                for task in tasks:
                    task.cancel()
        self.post(self.engine.grants.release, member, member.release_call())
        if cancellation:
            raise cancellation
