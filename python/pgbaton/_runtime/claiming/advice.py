"""Warnings about configurations that work, but probably not as intended.

Each is logged once in `WARNING_INTERVAL`.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Sequence
from dataclasses import dataclass
from math import inf

from pgbaton._runtime import timing
from pgbaton._runtime.jobs.run import Run
from pgbaton._runtime.shared.context import Context
from pgbaton.models import ClaimedJob, Exchange, elapsed

PERIOD = 10.0
"""Seconds for which a bottleneck must last before it is mentioned."""
MIN_GROWTH = 0.1
"""Seconds by which the wait of jobs must grow each second."""
MAX_IDLE = 0.2
"""The share of the time for which a slot may be without a running handler."""
MAX_CPU = 0.25
"""The share of a core up to which handlers count as waiting."""
MIN_CLAIMING = 0.25
"""The share of the time that the claims for busy keys must take."""
MIN_WAIT = 1.0
"""Seconds that the jobs of a key must have waited for the key to count as behind."""


@dataclass
class _Period:
    """A run of claims that each got all the jobs that they asked for."""

    start: float
    cpu: float
    first_wait: float
    idle: float = 0.0
    """Seconds for which slots were empty during claims, summed over them."""
    in_handlers: float | None = None
    """Seconds of the period that finished handlers took; None until one ends."""


class CapacityAdvice:
    """Detects a growing backlog from the waits of claimed jobs: a worker may not count jobs."""

    def __init__(self, context: Context, queues: list[str]) -> None:
        self._context = context
        self._queues = queues
        self._period: _Period | None = None
        self._ended: Sequence[Run] = ()
        # The CPU time of other processes is unknown.
        kinds = {one.kind for queue in queues for one in context.handlers.of_queue(queue)}
        self._watch_from = inf if "process" in kinds else -inf

    def note_ended(self, runs: Sequence[Run]) -> None:
        self._ended = runs
        if runs and (period := self._period) is not None:
            length = time.monotonic() - period.start
            seconds = sum([run.seconds if run.seconds < length else length for run in runs])
            period.in_handlers = (period.in_handlers or 0.0) + seconds

    def note_claim(self, exchange: Exchange, free: int, sent_at: float) -> None:
        if len(exchange.key_batches) < free or self._has_only_successors(exchange):
            self._period = None
        elif exchange.jobs and sent_at >= self._watch_from:
            self._note_full_claim(exchange, free, sent_at)
        self._ended = ()

    def _has_only_successors(self, exchange: Exchange) -> bool:
        """Other claimable jobs would have come first, so further slots would stay empty."""
        if not self._ended or not exchange.exclusive:
            return False
        keys = {(run.job.queue, run.job.singleton_key) for run in self._ended}
        return all((job.queue, job.singleton_key) in keys for job in exchange.jobs)

    def _idle_share(self, period: _Period, now: float) -> float:
        slot_seconds = (now - period.start) * self._context.settings.capacity
        if period.in_handlers is None:
            return period.idle / slot_seconds
        slots = self._context.slots
        running = sum(
            now - max(slot.started_at, period.start)
            for slot in slots.occupied
            if slot.started_at is not None and not slots.is_shared(slot)
        )
        return max(period.idle, slot_seconds - period.in_handlers - running) / slot_seconds

    def _note_full_claim(self, exchange: Exchange, free: int, sent_at: float) -> None:
        now, period, job = time.monotonic(), self._period, exchange.jobs[0]
        if period is not None:
            period.idle += free * (now - sent_at)
            if now - period.start < PERIOD:
                return
        self._period = new = _Period(now, time.process_time(), seconds_waited(job))
        if period is None:
            return
        seconds, capacity = now - period.start, self._context.settings.capacity
        if (
            new.first_wait - period.first_wait >= MIN_GROWTH * seconds
            and self._idle_share(period, now) <= MAX_IDLE
            and new.cpu - period.cpu <= MAX_CPU * seconds
        ):
            self._period, self._watch_from = None, now + timing.WARNING_INTERVAL
            is_own = self._queues[0] in self._context.settings.queue_capacity
            message = (
                f"is falling behind: all its {capacity} slots hold handlers that mostly wait, and"
                f" jobs start after {new.first_wait:.0f} s. Raise"
                f" {'queue_capacity' if is_own else 'capacity'} to run more jobs at once"
            )
            self._context.log.worker(logging.WARNING, "at capacity", message)


class BusyKeyAdvice:
    """Detects a backlog on a few keys, whose jobs spend more time in claims than in handlers."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._watch_from = inf if context.settings.key_batch_size > 1 else -inf
        self._since: float | None = None
        self._in_claims = self._in_handlers = 0.0

    def note_claim(
        self, ended: Sequence[Run], exchange: Exchange, free: int, sent_at: float
    ) -> None:
        if sent_at < self._watch_from:
            return
        jobs = exchange.jobs
        has_drained = ended and not exchange.exclusive and self._context.slots.is_idle
        if len(jobs) > free or has_drained:
            self._since = None
            return
        seconds = {(run.job.queue, run.job.singleton_key): run.seconds for run in ended}
        successors = [
            job
            for job in jobs
            if job.id in exchange.exclusive and (job.queue, job.singleton_key) in seconds
        ]
        if len(successors) < len(jobs) == free:  # other jobs fill the slots
            self._since = None
        elif successors:
            job = successors[0]
            self._note_successor(job, seconds[job.queue, job.singleton_key], sent_at)

    def _note_successor(self, job: ClaimedJob, in_handler: float, sent_at: float) -> None:
        now = time.monotonic()
        if self._since is None:
            self._since, self._in_claims, self._in_handlers = sent_at, 0.0, 0.0
        self._in_claims += now - sent_at
        self._in_handlers += in_handler
        if (seconds := now - self._since) < PERIOD:
            return
        self._since, wait = None, seconds_waited(job)
        if wait >= MIN_WAIT and self._in_claims > max(self._in_handlers, MIN_CLAIMING * seconds):
            self._watch_from = now + timing.WARNING_INTERVAL
            message = (
                f"is held up by a few busy keys of queue {job.queue}: each of their jobs needs a"
                f" round trip to the database, and they start after {wait:.0f} s. In a FIFO queue,"
                " key_batch_size claims several jobs of a key at once, but a crash may then repeat"
                " that many jobs of the key instead of one. In a singleton queue, key_limit lets"
                " several jobs of a key run at the same time"
            )
            self._context.log.worker(logging.WARNING, "busy keys", message)


def seconds_waited(job: ClaimedJob) -> float:
    due = max(job.created_at, job.run_at or job.created_at)
    return elapsed(due, job.claimed_at).total_seconds()
