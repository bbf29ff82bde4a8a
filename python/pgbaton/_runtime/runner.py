"""Calls handlers where they run: in the application's loop, a thread or a process."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Mapping
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from pgbaton._runtime.application import post
from pgbaton._runtime.batches import Batch, calls_of
from pgbaton._runtime.calling import outcome_without_call, run_async, run_sync, run_within
from pgbaton._runtime.context import Context
from pgbaton._runtime.outcomes import Completed, Outcome, Stopped, of_error
from pgbaton._runtime.registry import REGISTRY
from pgbaton._runtime.running import Run
from pgbaton._runtime.slots import Slot
from pgbaton._runtime.tracing import consuming

if TYPE_CHECKING:
    from pgbaton._runtime.processes import Processes

End = Callable[[Run, Outcome], Run | None]
KEY_BATCH_LINGER = 0.05
"""Seconds that the outcomes of a key batch are collected while it goes on."""


class Ended(NamedTuple):
    slot: Slot
    run: Run
    outcome: Outcome
    goes_on: bool
    """The next job of the key batch has started."""


class Runner:
    """Hands outcomes to `on_ended` in the control thread, many for one thread switch."""

    def __init__(self, context: Context, on_ended: Callable[[list[Ended]], None]) -> None:
        self._threads = context.threads
        self._app = context.app
        self._around = tuple(context.app.hooks.around)
        self._stopping = context.lifecycle.stopping
        self._max_memory = context.settings.max_memory
        self._on_ended = on_ended
        self._loop = asyncio.get_running_loop()
        self._processes: Processes | None = None
        self._ended: deque[Ended] = deque()
        self._will_announce = False
        self._is_announced = self._is_lingering = False

    def start(self, slots: Mapping[Run, Slot]) -> None:
        in_loop = []
        for runs in calls_of(list(slots)):
            run, handler = runs[0], runs[0].handler
            end: End = partial(self._end, slots[run])
            if handler.max_size is not None:
                batch = Batch(runs)
                run, end = batch.call, partial(self._end_batch, batch, {r: slots[r] for r in runs})
            if handler.kind == "async":
                in_loop.append((run, end))
            else:
                if handler.kind == "process" and self._processes is None:
                    from pgbaton._runtime.processes import Processes  # needs Unix

                    self._processes = Processes(self._max_memory)
                self._threads.run(partial(self._in_thread, run, end))
        if in_loop:
            post(self._app.loop, self._spawn, in_loop)

    def collect(self) -> None:
        """Passes on what has ended so far."""
        self._is_announced = self._is_lingering = False
        if ended := [self._ended.popleft() for _ in range(len(self._ended))]:
            self._on_ended(ended)

    def close(self) -> None:
        if self._processes is not None:
            self._processes.close()

    def _spawn(self, calls: list[tuple[Run, End]]) -> None:
        for run, end in calls:
            self._app.spawn(self._in_task(run, end))

    async def _in_task(self, run: Run, end: End) -> None:
        task = asyncio.current_task()
        assert task is not None
        run.interrupt = partial(post, self._app.loop, task.cancel)
        try:
            outcome = Stopped() if run.cancel_reason else await run_async(run, self._around)
        except Exception as error:  # of a tracer
            outcome = of_error(error)
        if following := end(run, outcome):
            self._app.spawn(self._in_task(following, end))
        elif not self._will_announce:  # after the other handlers that are ready
            self._will_announce = True
            self._app.loop.call_soon(self._announce)

    def _in_thread(self, run: Run | None, end: End) -> Callable[[], None]:
        while run is not None:
            try:
                with consuming(run) as note:
                    note(outcome := self._call(run))
            except BaseException as error:
                outcome = of_error(error)
            run = end(run, outcome)
        return self._announce

    def _call(self, run: Run) -> Outcome:
        if run.cancel_reason:
            return Stopped()
        if run.handler.kind == "thread":
            return run_sync(run, self._around, self._app.loop)
        assert self._processes is not None
        return run_within(run, self._around, self._app.loop, partial(self._processes.run, run))

    def _end(self, slot: Slot, run: Run, outcome: Outcome) -> Run | None:
        """Returns the next job of the key batch if it can run right here."""
        outcome, following = run.conclude(outcome), run.next
        if following is None or run.cancel_reason or not isinstance(outcome, Completed):
            REGISTRY.leave(slot)  # here, since a thread may outlive its worker
            following = None
        elif not self._can_follow(run, following):
            following = None
        self._ended.append(Ended(slot, run, outcome, following is not None))
        if following is not None and following.handler.timeout is not None:
            self._announce()  # its timer has to start
        elif following is not None and not self._is_lingering:
            self._is_lingering = True
            post(self._loop, self._loop.call_later, KEY_BATCH_LINGER, self.collect)
        return following

    def _can_follow(self, run: Run, following: Run) -> bool:
        return (
            following.handler.kind == run.handler.kind
            and following.handler.max_size is None
            and not self._stopping.is_set()
            and outcome_without_call(following) is None
        )

    def _end_batch(self, batch: Batch, slots: dict[Run, Slot], _: Run, of_call: Outcome) -> None:
        ended = []
        for (run, slot), outcome in zip(slots.items(), batch.outcomes(of_call), strict=True):
            REGISTRY.leave(slot)
            ended.append(Ended(slot, run, outcome, False))
        self._ended.extend(ended)

    def _announce(self) -> None:
        self._will_announce = False
        if self._ended and not self._is_announced:
            self._is_announced = True
            post(self._loop, self.collect)
