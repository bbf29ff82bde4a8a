"""Two places for plain code in which no event loop is running."""

from __future__ import annotations

import asyncio
import threading
from collections import deque
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from functools import partial
from queue import SimpleQueue
from typing import Any


class HomeThread(threading.Thread):
    """Runs the calls of other threads, so that they can share a client that is bound to it."""

    daemon = True  # a plain attribute, which new threads inherit

    def __init__(self) -> None:
        super().__init__(name="pgbaton-lifespan", daemon=True)
        self.busy = threading.Lock()
        self._calls: SimpleQueue[Callable[[], None] | None] = SimpleQueue()
        self.start()

    def run(self) -> None:
        while (call := self._calls.get()) is not None:
            call()

    def call[T](self, work: Callable[[], T]) -> T:
        """If this thread is busy, as with a hung handler, the caller does the work itself."""
        if not self.busy.acquire(blocking=False):
            return work()
        try:
            self.daemon = threading.current_thread().daemon
            outcome: Future[T] = Future()
            self._calls.put(partial(_settle, outcome, work))
            return outcome.result()
        finally:
            self.busy.release()

    def close(self) -> None:
        self._calls.put(None)


class PausableLoop:
    """Runs a coroutine as `Runner.run` does, but can stop the loop for a plain call."""

    def __init__(self, runner: asyncio.Runner) -> None:
        self._runner = runner
        self._calls: deque[Callable[[], None]] = deque()
        self._wanted = asyncio.Event()
        self._task: asyncio.Task[Any]

    def run[T](self, work: Coroutine[Any, Any, T]) -> T:
        self._task = task = self._runner.get_loop().create_task(work)
        task.add_done_callback(lambda _: self._wanted.set())
        self._drive()
        return task.result()

    async def paused[T](self, work: Callable[[], T]) -> T:
        """Calls it in the loop's thread. No timeout of the loop can interrupt it."""
        outcome: Future[T] = Future()
        resumed = asyncio.get_running_loop().create_future()

        def call() -> None:
            if not resumed.cancelled():
                _settle(outcome, work)
                resumed.set_result(None)

        self._calls.append(call)
        self._wanted.set()
        await resumed
        return outcome.result()

    async def move_to(self, thread: HomeThread) -> None:
        """The loop goes on in that thread, unless it is busy."""
        if not thread.busy.locked():
            self._calls.append(partial(thread.call, self._drive))
            await self.paused(lambda: None)

    def _drive(self) -> None:
        while not self._task.done():
            asyncio.set_event_loop(self._runner.get_loop())  # asyncio.run unsets it
            if self._calls:
                self._calls.popleft()()
            else:
                self._wanted.clear()
                self._runner.run(self._wanted.wait())


def _settle[T](outcome: Future[T], work: Callable[[], T]) -> None:
    try:
        outcome.set_result(work())
    except BaseException as error:
        outcome.set_exception(error)
