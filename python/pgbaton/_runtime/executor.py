"""Takes claimed jobs to their outcomes: admission, timeouts, key batches, hung handlers."""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Iterable
from datetime import timedelta

from pgbaton._runtime.calling import outcome_without_call
from pgbaton._runtime.context import Context
from pgbaton._runtime.outcomes import Completed, Outcome, Released
from pgbaton._runtime.registry import REGISTRY
from pgbaton._runtime.reporter import Reporter
from pgbaton._runtime.runner import Ended, Runner
from pgbaton._runtime.running import FIELDS, Run, RunningJob
from pgbaton._runtime.slots import Slot
from pgbaton.models import Exchange

BUSY_KEY_DELAY = timedelta(seconds=1)
HUNG_AFTER = 1.0
"""Seconds that a handler gets to end after its timeout or lease, before it counts as hung."""


class Executor:
    """Lives in the control thread; the runner does what happens in the others."""

    def __init__(self, context: Context, reporter: Reporter) -> None:
        self._context = context
        self._slots = context.slots
        self._log = context.log
        self._reporter = reporter
        self._stopping = context.lifecycle.stopping
        self._loop = asyncio.get_running_loop()
        self.runner = Runner(context, self._on_ended)

    def admit(self, exchange: Exchange) -> list[Slot]:
        """Gives each key batch of a claim a slot."""
        context, slots = self._context, []
        state, worker_id = context.app.state, context.settings.worker_id
        for jobs in exchange.key_batches:
            runs: deque[Run] = deque()
            run = None
            for job in reversed(jobs):
                handler = context.handlers.find(job)
                run = Run(RunningJob(*FIELDS(job)), handler, state, worker_id, next=run)
                run.is_reserved = job is not jobs[0]
                runs.appendleft(run)
            first = jobs[0]
            is_exclusive = first.id in exchange.exclusive
            own = first.singleton_key if is_exclusive else first.id
            slots.append(Slot(runs, (context.database.address, first.queue, own), is_exclusive))
        self._slots.occupied.update(slots)
        return slots

    def start(self, slots: Iterable[Slot]) -> None:
        """Starts the first job of each."""
        starting = {}
        for slot in slots:
            if not slot.runs:  # abandoned
                continue
            run = slot.runs[0]
            if (outcome := self._refusal(slot, run)) is None:
                starting[run] = slot
                self._note_start(slot, run)
            else:
                run.is_running = False
                self._settle(slot, run, outcome)
        self.runner.start(starting)

    def interrupt(self) -> None:
        for run in self._slots.runs():
            run.cancel("shutdown")

    def abandon(self) -> None:
        """Releases the jobs whose handlers could not be interrupted."""
        self.runner.collect()
        for slot in list(self._slots.occupied):
            if not slot.is_given_up:
                run = slot.runs[0]
                message = "is released while its handler is still running"
                self._log.job(logging.WARNING, "abandoned", run.job, message)
                self._reporter.add(slot, run, Released())
            slot.lose()
            self._slots.vacate(slot)
        self._context.wake.set()

    def expect_end(self, slot: Slot) -> None:
        """The attempt is over; a handler that goes on is hung."""
        self._loop.call_later(HUNG_AFTER, self._check_hung, slot)

    def _refusal(self, slot: Slot, run: Run) -> Outcome | None:
        if self._stopping.is_set() or slot.is_overdue:
            run.cancel("shutdown")
        outcome = outcome_without_call(run)
        if outcome is None and not REGISTRY.enter(slot):
            message = (
                "is deferred for a second: a handler that lost its lease is still running its key"
            )
            self._log.job(logging.WARNING, "key is busy", run.job, message)
            return Released(BUSY_KEY_DELAY)
        return outcome

    def _note_start(self, slot: Slot, run: Run) -> None:
        if run.job.attempt > 1:
            self._log.retry(run.job)
        if run.handler.timeout is not None:
            seconds = run.handler.timeout.total_seconds()
            run.timer = self._loop.call_later(seconds, self._time_out, slot, run)

    def _on_ended(self, ended: list[Ended]) -> None:
        waiting = []
        for slot, run, outcome, goes_on in ended:
            if run.timer is not None:
                run.timer.cancel()
            if not slot.runs:  # abandoned
                continue
            self._settle(slot, run, outcome, goes_on)
            if goes_on:
                self._note_start(slot, slot.runs[0])
            elif slot.runs:
                waiting.append(slot)
        if waiting:
            self.start(waiting)

    def _settle(self, slot: Slot, run: Run, outcome: Outcome, goes_on: bool = False) -> None:
        slot.runs.popleft()
        if run.is_lost:
            self._log.job(
                logging.WARNING, "dropped", run.job, "lost its lease: its outcome is dropped"
            )
        else:
            self._reporter.add(slot, run, outcome)
        if not goes_on and not (slot.runs and isinstance(outcome, Completed)):
            REGISTRY.leave(slot)
            self._slots.vacate(slot)
        self._context.wake.set()

    def _time_out(self, slot: Slot, run: Run) -> None:
        if run.is_running:
            message = f"exceeded its timeout of {run.handler.timeout}: interrupted"
            self._log.job(logging.WARNING, "timeout", run.job, message)
            slot.is_overdue = True
            run.cancel("timeout")
            self.expect_end(slot)

    def _check_hung(self, slot: Slot) -> None:
        if not slot.runs:
            return
        if slot not in self._slots.hung:
            self._slots.hung.add(slot)
            message = f"has a hung handler; {len(self._slots.hung)} hung in total"
            level = logging.WARNING if self._slots.is_live else logging.ERROR
            self._log.job(level, "hung", slot.runs[0].job, message)
        self._context.wake.set()
