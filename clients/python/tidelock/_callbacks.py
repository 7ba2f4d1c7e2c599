"""Runs application code for the blocking client, so that it cannot block the engine."""
from __future__ import annotations

import collections
import threading
import time
from typing import Callable, Deque, Optional

from ._log import logger


class Callbacks:
    """Runs functions in order, on a thread that exists only while there are some.

    With a `pause`, the thread waits that many seconds for more before it ends.
    """

    def __init__(self, name: str, pause: float = 0) -> None:
        self.name, self.pause = name, pause
        self.waiting: Deque[Callable[[], object]] = collections.deque()
        self.running = threading.Lock()  # nothing ever waits for it
        self.thread: Optional[threading.Thread] = None

    def add(self, callback: Callable[[], object]) -> None:
        self.waiting.append(callback)
        if self.running.acquire(blocking=False):
            try:
                thread = threading.Thread(target=self._run, name=self.name, daemon=True)
                thread.start()
                self.thread = thread
            except RuntimeError:  # the next callback tries again
                self.running.release()

    def join(self, timeout: float) -> None:
        if self.thread and self.thread is not threading.current_thread():
            self.thread.join(timeout)

    def _run(self) -> None:
        while True:
            while self.waiting:
                try:
                    self.waiting.popleft()()
                except BaseException:  # even SystemExit must not keep later callbacks from running
                    logger.exception("an application callback raised an error")
                if self.pause and not self.waiting:
                    time.sleep(self.pause)
            self.running.release()
            if not self.waiting or not self.running.acquire(blocking=False):
                return
