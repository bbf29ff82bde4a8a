"""Counts a worker's handler calls, keeps it within its allowance, and reports snoozes."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from contextlib import ExitStack
from datetime import timedelta
from functools import partial
from math import inf

from pgbaton._runtime.delays import seconds_of
from pgbaton._runtime.jobs.run import RunningJob
from pgbaton._runtime.outcomes import Completed, Failed, Outcome, Released, Snooze
from pgbaton.spark._remaining import excerpt
from pgbaton.spark._work.shared.notices import Notice
from pgbaton.spark._work.shared.usage import Allowance, Usage

SNOOZE_NOTICE_SECONDS = 10.0
FIRST_SNOOZE_SECONDS = 0.1
"""What a snooze counts for if it follows no other."""


class Meter:
    """Its hooks run in the handlers' threads."""

    def __init__(
        self,
        allowance: Allowance,
        send: Callable[[Usage], None],
        tell: Callable[[Notice], None],
        close: Callable[[RunningJob], None],
    ) -> None:
        """`close` ends the claims, and gives back the jobs that have not started."""
        self._calls_left, self._failures_left = allowance.calls, allowance.failures
        self._send, self._tell, self._close = send, tell, close
        self._lock = threading.Lock()
        self._unsent = Usage()
        self._refused: set[int] = set()
        self._raised: set[int] = set()
        self._snoozing_left = allowance.snoozing_seconds
        self._credit, self._horizon = allowance.credit, allowance.horizon
        self._failed_at: float | None = None
        self._last_snooze: float | None = None
        self._next_notice = 0.0

    def around(self, job: RunningJob) -> ExitStack:
        """A hook. It sees a list as one call."""
        with self._lock:
            if self._calls_left <= 0:  # it was on its way when the last call started
                self._refused.add(job.id)
                raise Snooze(timedelta(0))
            self._calls_left = left = self._calls_left - 1
            self._unsent.calls += 1
        if left < inf:
            self.flush()  # first, since the handler may kill the process
        if left == 0:
            self._close(job)
        stack = ExitStack()  # nullcontext is also asynchronous, and would be entered in the loop
        stack.push(partial(self._note_end, job.id))
        return stack

    def note(self, job: RunningJob, outcome: Outcome) -> None:
        """A hook for the outcome of each job."""
        if job.id in self._raised:
            self._note_raised(job, outcome)
        if isinstance(outcome, Completed):
            self._note_success()
        elif isinstance(outcome, Failed):
            self._note_failure(job)
        elif type(outcome) is Released and outcome.run_in and job.id not in self._refused:
            self._note_snooze(job, outcome)

    def flush(self) -> None:
        """Sends what is new."""
        with self._lock:
            usage, self._unsent = self._unsent, Usage()
        if usage != Usage():
            self._send(usage)

    def _note_end(self, job_id: int, error_type: type[BaseException] | None, *_: object) -> None:
        """A list that returned may have paid for some jobs, whatever became of its first."""
        if error_type is not None:
            self._raised.add(job_id)

    def _note_raised(self, job: RunningJob, outcome: Outcome) -> None:
        """Only the outcome tells whether an exception is a pause, since a rule may make it one."""
        with self._lock:
            self._raised.discard(job.id)
            if isinstance(outcome, Released) and outcome.pause:
                self._calls_left += 1
                self._unsent.free_calls += 1

    def _note_success(self) -> None:
        with self._lock:
            self._last_snooze = None
            self._failures_left += self._credit
            self._unsent.completed += 1

    def _note_failure(self, job: RunningJob) -> None:
        with self._lock:
            usage, now = self._unsent, time.monotonic()
            usage.failures += 1
            usage.failed_ids.append(job.id)
            usage.failing_seconds += now - (self._failed_at or now)
            usage.max_attempts = job.max_attempts or 0
            self._failed_at, self._last_snooze = now, None
            self._failures_left = left = self._failures_left - 1
        if -1 < left <= 0:
            self._close(job)

    def _note_snooze(self, job: RunningJob, snooze: Released) -> None:
        with self._lock:
            now = time.monotonic()
            self._unsent.snoozes += 1
            if snooze.reason and now >= self._next_notice:
                self._next_notice = now + SNOOZE_NOTICE_SECONDS
                self._tell(Notice("snooze", excerpt(snooze.reason), job.queue, job.id))
            if seconds_of(snooze.run_in, inf) > self._horizon:
                return
            seconds = now - self._last_snooze if self._last_snooze else FIRST_SNOOZE_SECONDS
            self._last_snooze = now
            self._unsent.snoozing_seconds += seconds
            self._snoozing_left = left = self._snoozing_left - seconds
        if left <= 0:
            self._close(job)
