"""Times the handler calls of a worker, and checks them afterwards."""

from __future__ import annotations

import asyncio
import threading
import time
from collections import defaultdict, deque
from collections.abc import Callable

from .base import Backlog, Calls, Cell


class WrongResult(Exception):
    """A worker lost, repeated or reordered jobs."""


class Meter:
    """Times from the first call to the first one after the cell's seconds, or to the last job's.

    It then calls `stop`, once. Handlers may call it from several threads.
    """

    def __init__(self, cell: Cell, stop: Callable[[], object]) -> None:
        self._jobs = cell.backlog.jobs
        self._seconds = cell.seconds
        self._pause = cell.handler_ms / 1000
        self._stop = stop
        self._lock = threading.Lock()
        self._numbers: list[int] = []
        self._started_at: list[float] = []
        self._began = self._began_cpu = 0.0
        self._calls: Calls | None = None

    async def handle_async(self, number: int) -> None:
        self._record(number)
        if self._pause:
            await asyncio.sleep(self._pause)

    def handle(self, number: int) -> None:
        self._record(number)
        if self._pause:
            time.sleep(self._pause)

    def _record(self, number: int) -> None:
        with self._lock:
            now, earlier = time.monotonic(), len(self._numbers)
            self._numbers.append(number)
            self._started_at.append(now)
            if not earlier:
                self._began, self._began_cpu = now, time.process_time()
            elapsed = now - self._began
            if self._calls is None and (elapsed >= self._seconds or earlier + 1 == self._jobs):
                cpu = time.process_time() - self._began_cpu
                self._calls = Calls(self._numbers, earlier, elapsed, cpu, self._started_at)
                self._stop()

    @property
    def calls(self) -> Calls:
        """Includes the calls that started while the worker was stopping."""
        if self._calls is None:
            raise WrongResult(f"the worker stopped early, after {len(self._numbers)} jobs")
        return self._calls


def verify(calls: Calls, backlog: Backlog, completed: set[int]) -> None:
    """Raises WrongResult unless each timed job ran once, in its key's order, and was completed."""
    handled = set(calls.numbers)
    if repeats := len(calls.numbers) - len(handled):
        raise WrongResult(f"{repeats} handler calls repeated a job")
    if unrecorded := set(calls.numbers[: calls.timed]) - completed:
        raise WrongResult(f"{len(unrecorded)} jobs were handled but not completed")
    if unhandled := completed - handled:
        raise WrongResult(f"{len(unhandled)} jobs were completed but not handled")
    if backlog.keys:
        keys = backlog.keys_of_jobs()
        lines: dict[str | None, deque[int]] = defaultdict(deque)
        for number, key in enumerate(keys):
            lines[key].append(number)
        for number in calls.numbers:
            if number != (due := lines[keys[number]].popleft()):
                raise WrongResult(f"job {number} ran before job {due} of its key")
