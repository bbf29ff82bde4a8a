"""Calls handlers where they run: in the application's loop, a thread or a process."""

from __future__ import annotations

import asyncio
import time
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

from pgbaton._client.tracing import is_used
from pgbaton._runtime import timing
from pgbaton._runtime.decisions.held_jobs import after_waiting, outcome_without_call
from pgbaton._runtime.execution.handover import Handover
from pgbaton._runtime.handlers.application import post
from pgbaton._runtime.handlers.batch import Batch
from pgbaton._runtime.handlers.invoke import (
    run_async,
    run_async_untraced,
    run_sync,
    run_within,
)
from pgbaton._runtime.handlers.offloading import wait_for_offloaded
from pgbaton._runtime.handlers.tracing import consumer_span
from pgbaton._runtime.jobs.registry import REGISTRY
from pgbaton._runtime.jobs.run import Run
from pgbaton._runtime.jobs.slots import Slot
from pgbaton._runtime.outcomes import NO_RESULT, Completed, Outcome, Stopped, Unstarted, of_error
from pgbaton._runtime.shared.context import Context

if TYPE_CHECKING:
    from pgbaton._runtime.handlers.processes import Processes

End = Callable[[Run, Outcome], "Call | None"]
"""Takes an outcome where its handler ran, and returns what to run there next."""
Call = tuple[Run, End]


@dataclass(slots=True)
class Ended:
    """An outcome on its way to the control thread."""

    slot: Slot
    run: Run
    outcome: Outcome
    next_has_started: bool
    """The following job of its key batch did not wait for the control thread."""
    at: float


class HandlerPool:
    """Hands outcomes to `on_ended` in the control thread, many for one thread switch.

    Those of a failed list that needs a trial go to `on_trial` instead.
    """

    def __init__(
        self,
        context: Context,
        handover: Handover,
        on_ended: Callable[[list[Ended]], None],
        on_trial: Callable[[list[Ended], Run], None],
    ) -> None:
        self.announce_at = 0
        """The control thread is told when only this many jobs are left waiting."""
        self._slots = context.slots
        self._waiting = context.slots.waiting
        self._lifecycle = context.lifecycle
        self._pauses = context.pauses
        self._threads = context.threads
        self._app = context.app
        self._around = tuple(context.app.hooks.around)
        self._on_outcome = tuple(context.app.hooks.on_outcome)
        self._stopping = context.lifecycle.stopping
        self._max_memory = context.settings.max_memory
        self._handover = handover
        self._on_ended = on_ended
        self._on_trial = on_trial
        self._loop = asyncio.get_running_loop()
        self._processes: Processes | None = None
        self._ended: deque[Ended] = deque()
        self._will_announce = False
        self._is_announced = self._is_lingering = False

    # In the control thread

    def start(self, slots: Iterable[Slot]) -> None:
        """Calls the handler of each slot's first job."""
        in_loop = []
        for slot in slots:
            run = slot.runs[0]
            run.state = "started"
            call: Call = run, partial(self._end, slot)
            if run.handler.kind == "async":
                self._handover.offer(run, (slot,))
                in_loop.append(call)
            else:
                self.prepare(run)
                self._threads.run(partial(self._in_thread, call))
        if in_loop:
            post(self._app.loop, self._spawn, in_loop)

    def start_list(self, slots: dict[Run, Slot]) -> None:
        """Calls a batch handler."""
        batch = Batch(list(slots))
        for run in slots:
            run.state = "started"
        self._hand_over((batch.call, partial(self._end_list, batch, slots)), [*slots.values()])

    def prepare(self, run: Run) -> None:
        if run.handler.kind == "process" and self._processes is None:
            from pgbaton._runtime.handlers.processes import Processes  # needs Unix

            self._processes = Processes(self._max_memory)

    def collect(self) -> None:
        """Passes on what has ended so far."""
        self._is_announced = self._is_lingering = False
        if ended := [self._ended.popleft() for _ in range(len(self._ended))]:
            self._on_ended(ended)

    def close(self) -> None:
        if self._processes is not None:
            self._processes.close()

    # In any thread

    def take_waiting(self, now: float) -> Slot | None:
        """The next job that was claimed ahead, if it may still start."""
        try:
            slot = self._waiting.popleft()
        except IndexError:
            return None
        if after_waiting(slot, now, may_start_ahead=self._lifecycle.may_start_ahead) == "give_back":
            self._waiting.appendleft(slot)  # the control thread releases it
            return None
        slot.started_at = now
        return slot

    def _hand_over(self, call: Call, slots: Sequence[Slot]) -> None:
        if call[0].handler.kind == "async":
            self._handover.offer(call[0], slots)
            post(self._app.loop, self._spawn, [call])
        else:
            self._threads.run(partial(self._in_thread, call))

    # Where the handler runs: in the application's loop, or in a handler thread

    def _spawn(self, calls: list[Call]) -> None:
        for run, end in calls:
            self._app.spawn_handler(self._in_task(run, end))

    async def _in_task(self, run: Run, end: End) -> None:
        task = asyncio.current_task(self._app.loop)
        assert task is not None
        if not self._handover.accept(run):
            self._app.forget(task)
            return
        run.task = task
        run.interrupt = partial(post, self._app.loop, run.cancel_task)
        call = run_async if is_used() else run_async_untraced
        began = time.monotonic()
        try:
            if run.is_snoozed:
                outcome: Outcome = Unstarted()
            else:
                outcome = Stopped() if run.cancel_reason else await call(run, self._around)
            if run.offloaded:
                await wait_for_offloaded(run)
        except Exception as error:  # raised by a tracer
            outcome = of_error(error)
        finally:
            self._app.forget(task)
        run.seconds = time.monotonic() - began
        if following := end(run, outcome):
            self._app.spawn_handler(self._in_task(*following))
        elif not self._app.has_tasks:
            self._announce()
        elif not self._will_announce:  # after the other handlers that are ready
            self._will_announce = True
            self._app.loop.call_soon(self._announce)

    def _in_thread(self, call: Call | None) -> Callable[[], None]:
        while call is not None:
            run, end = call
            began = time.monotonic()
            try:
                if run.is_snoozed:
                    outcome: Outcome = Unstarted()
                else:
                    with consumer_span(run) as note:
                        note(outcome := self._call(run))
            except BaseException as error:
                outcome = of_error(error)
            run.seconds = time.monotonic() - began
            call = end(run, outcome)
        return self._announce

    def _call(self, run: Run) -> Outcome:
        if run.cancel_reason:
            return Stopped()
        if run.handler.kind == "thread":
            return run_sync(run, self._around, self._app.loop)
        assert self._processes is not None
        return run_within(run, self._around, self._app.loop, partial(self._processes.run, run))

    def _end(self, slot: Slot, run: Run, outcome: Outcome) -> Call | None:
        """Returns the next job of the key batch, or a waiting one, if it can run right here."""
        outcome, following, now = run.conclude(outcome), run.next, time.monotonic()
        for observer in self._on_outcome:
            observer(run.job, outcome)
        has_paused = outcome is not NO_RESULT and self._pauses.note(run.job, outcome)
        if following is None or run.cancel_reason or not isinstance(outcome, Completed):
            REGISTRY.leave(slot)  # here, since a thread may outlive its worker
            following = None
        elif now > slot.start_by or not self._can_follow(run, following):
            following = None
        else:
            following.state = "started"
        # Taken before the control thread sees a free slot, or both would start a job. An
        # interrupted handler takes none, because its slot may have been reused. Nor does one that
        # asks for a pause, which is to be announced at once.
        goes_on = self._waiting and not (run.cancel_reason or has_paused)
        successor = self.take_waiting(now) if goes_on else None
        self._ended.append(Ended(slot, run, outcome, following is not None, now))
        if successor is not None:
            return self._continue_with(run, successor)
        if following is None:
            return None
        if following.handler.timeout is not None:
            self._announce()  # its timer has to start
        elif not self._is_lingering:
            self._is_lingering = True
            post(self._loop, self._loop.call_later, timing.KEY_BATCH_LINGER, self.collect)
        if following.handler.kind == "async":
            self._handover.offer(following, (slot,))
        return following, partial(self._end, slot)

    def _continue_with(self, ended: Run, slot: Slot) -> Call | None:
        """Starts a job that was claimed ahead. Returns its call if it can run right here."""
        if len(self._waiting) <= self.announce_at:
            self.announce_at = 0
            self._announce()
        try:
            run = slot.runs[0]
        except IndexError:  # abandoned
            return None
        run.state = "started"
        call = run, partial(self._end, slot)
        if (is_async := run.handler.kind == "async") != (ended.handler.kind == "async"):
            self._hand_over(call, (slot,))
            return None
        if is_async:
            self._handover.offer(run, (slot,))
        return call

    def _can_follow(self, run: Run, following: Run) -> bool:
        """A shortcut for the plain case. In any other, the control thread decides."""
        return (
            following.handler.kind == run.handler.kind
            and following.handler.max_size is None
            and not (self._stopping.is_set() or self._lifecycle.is_over_memory)
            and outcome_without_call(following) is None
        )

    def _end_list(self, batch: Batch, slots: dict[Run, Slot], _: Run, of_call: Outcome) -> None:
        """A key's jobs count up to the first that did not complete; the rest run again."""
        ended, closed, now = [], set(), time.monotonic()
        for (run, slot), outcome in zip(slots.items(), batch.outcomes(of_call), strict=True):
            if slot not in closed:
                for observer in self._on_outcome:
                    observer(run.job, outcome)
                self._pauses.note(run.job, outcome)
                goes_on = run.rest_started and isinstance(outcome, Completed)
                ended.append(Ended(slot, run, outcome, goes_on, now))
                if not goes_on:
                    run.seconds = 0.0 if self._slots.is_shared(slot) else batch.call.seconds
                    closed.add(slot)
                    REGISTRY.leave(slot)
        if batch.trial and batch.needs_trial(of_call):
            post(self._loop, self._on_trial, ended, batch.trial)
        else:
            self._ended.extend(ended)

    def _announce(self) -> None:
        """Has the control thread collect, unless it is about to."""
        self._will_announce = False
        if self._ended and not self._is_announced:
            self._is_announced = True
            post(self._loop, self.collect)
