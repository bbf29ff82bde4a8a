"""Jobs on their way to the application's event loop, which may be blocked."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Callable, Sequence

from pgbaton._runtime import timing
from pgbaton._runtime.handlers.application import post
from pgbaton._runtime.jobs.run import Run
from pgbaton._runtime.jobs.slots import Slot
from pgbaton._runtime.shared.context import Context


class Handover:
    """Takes back the calls that the loop does not start, and knows whether the loop is blocked.

    A call belongs to the thread that removes it from `_calls`, so it cannot both start and go back.
    """

    def __init__(self, context: Context, give_back: Callable[[Sequence[Slot]], None]) -> None:
        self.is_blocked = False
        self._context = context
        self._give_back = give_back
        self._loop = asyncio.get_running_loop()
        self._calls: dict[Run, tuple[Sequence[Slot], float]] = {}
        self._patience = timing.LOOP_PATIENCE
        self._is_watching = False
        self._warn_from = 0.0

    def offer(self, run: Run, slots: Sequence[Slot]) -> None:
        """From any thread, before the call is passed to the loop."""
        self._calls[run] = slots, time.monotonic()
        if not self._is_watching:
            self._is_watching = True
            post(self._loop, self._loop.call_later, timing.LOOP_PATIENCE / 4, self._check)

    def accept(self, run: Run) -> bool:
        """In the loop: whether the call may start."""
        offered = self._calls.pop(run, None)
        if (
            offered
            and self._patience > timing.LOOP_PATIENCE
            and time.monotonic() < offered[1] + timing.LOOP_PATIENCE
        ):
            self._patience = timing.LOOP_PATIENCE
        return offered is not None

    def withdraw(self, slot: Slot) -> bool:
        """Takes back the slot's call, unless it has started."""
        return self._take_back(lambda slots, _: slot in slots)

    def _check(self) -> None:
        self._is_watching = False  # first, so that a concurrent offer is never left unwatched
        long_ago = time.monotonic() - self._patience
        if self._take_back(lambda _, at: at < long_ago):
            self._take_back(lambda *_: True)
        if self._calls and not self._is_watching:
            self._is_watching = True
            self._loop.call_later(timing.LOOP_PATIENCE / 4, self._check)

    def _take_back(self, is_meant: Callable[[Sequence[Slot], float], bool]) -> bool:
        taken = [
            slot
            for run, (slots, at) in self._calls.copy().items()
            if is_meant(slots, at) and self._calls.pop(run, None) is not None
            for slot in slots
        ]
        if taken:
            self._note_blocked()
            self._give_back(taken)
        return bool(taken)

    def _note_blocked(self) -> None:
        if self.is_blocked:
            return
        self.is_blocked = True
        self._patience *= 2  # or a loop that is blocked most of the time would never start a job
        post(self._context.app.loop, post, self._loop, self._note_running)
        if (now := time.monotonic()) >= self._warn_from:
            self._warn_from = now + timing.WARNING_INTERVAL
            message = (
                "has a blocked event loop, and takes no jobs for async handlers until it runs"
                " again. Move blocking calls to a thread, or to a handler that is not async"
            )
            self._context.log.worker(logging.WARNING, "loop blocked", message)

    def _note_running(self) -> None:
        self.is_blocked = False
        self._context.wake.set()
