"""The partitions loop. Each assigned partition has a slot: a thread or a task that runs its task.

1. A partition's grant is released only after its task has returned.
2. A slot starts its task only after the earlier slots of its partition have ended, because a task
   can outlast its lost grant.
3. The membership ends after all slots.
"""
from __future__ import annotations

import contextvars
import threading
from typing import TYPE_CHECKING, Any, Callable, Generic, List, Optional, Set, Type, TypeVar

from . import _guards
from . import _operations as ops
from ._base import BaseClient, Driver, describe_failure
from ._core.grants import Hold
from ._core.loops import PAUSE_S_MIN, Loop
from ._core.request import NO_GUARDS, Pause
from ._core.timers import clock
from ._operations import Operation
from .cancel import CancelScope, active_scopes
from .errors import Cancelled, Error, Refused, make_error
from .grants import Partition, require_plain, runs_later, unfinished

if TYPE_CHECKING:
    from .client import Client

S = TypeVar("S", bound="_Slot")
T = TypeVar("T")


class _Slot:
    def __init__(self, owner: _Partitions[Any], member: Hold, number: int) -> None:
        self.owner, self.member, self.number = owner, member, number
        self.earlier = [slot for slot in owner.slots if slot.number == number]
        self.backoff = Loop(owner.engine, "partitions", owner.path, is_listed=False)
        self.next_at, self.is_stopped = 0.0, False
        self.hold: Optional[Hold] = None

    def acquire(self) -> Operation[Optional[Hold]]:
        """Returns the partition's next grant, or None once the slot has to end."""
        args = {"path": self.owner.path, "member": self.member.token, "partition": self.number}
        while not self.is_stopped and ops.is_held(self.member):
            try:
                if clock() < self.next_at:
                    yield Pause(self.next_at)
                    self.next_at = 0.0
                    continue
                _guards.enclosing(self.owner.client, True)
                self.hold = yield from ops.acquire("partitions.acquire", args, None)
                return self.hold
            except Error as error:
                if self.is_stopped or self.owner.engine.closing:
                    break
                if isinstance(error, Refused) and error.code == "not_assigned":
                    self.next_at = clock() + PAUSE_S_MIN  # `follow` is about to stop this slot
                    continue
                # After another refusal, `follow` learns that the member is gone.
                if not isinstance(error, Refused) and not self.backoff.survives(error):
                    raise
                self.pause("partitions.acquire", str(error))
        return None

    def task_ended(self, error: Optional[BaseException]) -> None:
        is_wanted = not self.is_stopped and not self.owner.engine.closing
        is_interrupted = not is_wanted or self.hold and self.hold.loss()
        cause = ops.as_text(describe_failure(error)) if error \
            else f"the task of partition {self.number} has returned"
        if is_interrupted and (isinstance(error, Error) or not isinstance(error, Exception)):
            error = None  # only a consequence of the stop or the loss
        if is_wanted or error:
            self.pause("partitions.run", cause, error)

    def pause(self, operation: str, cause: str, error: Optional[BaseException] = None) -> None:
        self.next_at = clock() + self.backoff.failed(operation, cause, error=error)

    def start(self) -> None:
        raise NotImplementedError

    def stop(self) -> None:
        self.is_stopped = True
        if self.hold and not self.hold.ended:
            self.hold.is_recalled = True
            self.owner.post(self.hold.signal_stop)

    def has_ended(self) -> bool:
        raise NotImplementedError


class _Partitions(Generic[S]):
    """The part without I/O, which both clients share."""

    def __init__(self, client: BaseClient, driver: Driver, path: str, count: int,
                 slot_class: Type[S]) -> None:
        if isinstance(count, bool) or not isinstance(count, int) or count < 1:
            raise make_error("bad_params", f"count must be 1 or more, not {count!r}")
        ops.check_path(path)
        self.client, self.engine, self.post = client, driver.engine, driver.post
        self.path, self.count, self.slot_class = path, count, slot_class
        self.slots: List[S] = []
        self.errors: List[BaseException] = []  # of slots, which end the loop
        self.next_at = 0.0
        self.loop = Loop(driver.engine, "partitions", path)

    def join(self) -> Operation[Optional[Hold]]:
        """Returns the next membership, or None once the client is closed."""
        def attempt() -> Operation[Hold]:
            self.loop.wait()
            _guards.enclosing(self.client, True)
            return ops.acquire("partitions.join", {"path": self.path, "count": self.count}, None,
                               opens_session=True)

        member = yield from self._retried("partitions.join", attempt, lambda: True)
        if member:
            member.lift_fence()
        return member

    def follow(self, member: Hold) -> Operation[None]:
        """Starts and stops the slots, until the membership is lost or the client is closed."""
        def attempt() -> Operation[Any]:
            return ops.call("partitions.assigned", args, None, "", NO_GUARDS, None)

        args = {"path": self.path, "member": member.token}
        try:
            while assigned := (yield from self._retried("partitions.assigned", attempt,
                                                        lambda: ops.is_held(member))):
                self.loop.activate()
                args = {**args, "known": assigned["partitions"]}
                self.assign(member, set(assigned["partitions"]))
        except Refused as error:  # the member is gone
            self.next_at = clock() + self.loop.failed("partitions.assigned", str(error))

    def assign(self, member: Hold, numbers: Set[int]) -> None:
        self.slots = [slot for slot in self.slots if not slot.has_ended()]
        for slot in self.slots:
            if slot.number not in numbers and not slot.is_stopped:
                slot.stop()
        for number in sorted(numbers - {slot.number for slot in self.slots if not slot.is_stopped}):
            self.slots.append(self.slot_class(self, member, number))
            self.slots[-1].start()  # last, because an interrupt can come while a thread starts

    def _retried(self, function: str, attempt: Callable[[], Operation[T]],
                 may_retry: Callable[[], bool]) -> Operation[Optional[T]]:
        while may_retry():
            try:
                if clock() < self.next_at:
                    yield Pause(self.next_at)
                return (yield from attempt())
            except Error as error:
                if self.engine.closing:
                    break
                if not self.loop.survives(error) or not self.engine.options.session_ms:
                    raise
                self.next_at = clock() + self.loop.failed(function, str(error))
        return None


class _ThreadSlot(_Slot):
    owner: ThreadPartitions

    def __init__(self, owner: ThreadPartitions, member: Hold, number: int) -> None:
        super().__init__(owner, member, number)
        self.scope, self.ended = CancelScope(), threading.Event()
        self.partition: Optional[Partition] = None
        self.has_begun = False

    def start(self) -> None:
        threading.Thread(target=contextvars.copy_context().run, args=(self._run,),
                         name=f"tidelock-partition-{self.number}", daemon=True).start()

    def stop(self) -> None:
        super().stop()
        self.scope.cancel()
        if self.partition:
            self.partition.stopping.set()

    def has_ended(self) -> bool:
        return self.ended.is_set()

    def _run(self) -> None:
        self.has_begun = True
        try:
            while self.earlier:
                self.earlier.pop().ended.wait()
            while True:
                active_scopes.set((self.scope,))
                hold = self.owner.driver.run(self.acquire())
                if not hold:
                    return
                active_scopes.set(())
                self._serve(Partition(self.owner.blocking, hold, self.number))
        except BaseException as error:
            self.owner.errors.append(error)
            self.owner.scope.cancel()
        finally:
            self.ended.set()

    def _serve(self, partition: Partition) -> None:
        result, self.partition = None, partition  # before the test, so that `stop` cannot miss it
        try:
            with partition:
                if not self.is_stopped:
                    self.backoff.activate()
                    result = self.owner.task(partition)
        except Exception as error:
            self.task_ended(error)
        else:
            self.task_ended(None)
        if runs_later(result):
            raise unfinished("the task", result)


class ThreadPartitions(_Partitions[_ThreadSlot]):
    def __init__(self, client: Client, path: str, count: int,
                 task: Callable[[Partition], object]) -> None:
        require_plain(task, "the task")
        self.blocking, self.driver, self.task = client, client._current(), task
        self.scope = CancelScope()
        super().__init__(client, self.driver, path, count, _ThreadSlot)

    def run(self) -> None:
        """The caller only follows the assignment, so a KeyboardInterrupt interrupts no task."""
        try:
            with self.scope:
                while member := self.driver.run(self.join()):
                    try:
                        self.driver.run(self.follow(member))
                    finally:
                        self._leave(member)
        except Cancelled:
            if not self.errors:
                raise
        finally:
            self.loop.end()
        if self.errors:
            raise self.errors[0]

    def _leave(self, member: Hold) -> None:
        try:
            self.assign(member, set())
            for slot in self.slots:
                if slot.has_begun:  # a slot that begins later sees that it was stopped
                    slot.ended.wait()
        finally:  # after a second KeyboardInterrupt, the tasks still have their grants
            self.post(self.engine.grants.release, member, member.release_call())
