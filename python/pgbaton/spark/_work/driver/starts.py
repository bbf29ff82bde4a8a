"""When the driver of `process` tries again to start a worker, and when it gives up."""

from __future__ import annotations

from dataclasses import dataclass
from math import inf

from pgbaton.spark._work.shared.plan import LONGEST_OUTAGE, Report

FIRST_PAUSE = 1.0
LONGEST_PAUSE = 30.0
TRIAL_SECONDS = 10.0
"""After a failed start one task tries alone. If it lasts this much longer, others follow."""
MOST_FAILED_STARTS = 4
"""For a call in which no worker has worked, so that a wrong set-up shows quickly."""


@dataclass
class Starts:
    """The failed starts since a worker last worked. Times are those of time.monotonic."""

    has_worked: bool = False
    error: str | None = None
    """Of the last failed start."""
    _failures: int = 0
    _pause: float = 0.0
    _failing_since: float = inf
    _retry_at: float = 0.0
    _is_trial_next: bool = False
    _slowest: float = 0.0
    """How long a task has needed to fail, as with a login that times out."""

    def allows(self, now: float, is_alone: bool = True) -> bool:
        """Whether a task may start. Others first get the time to fail, or none would fail alone."""
        return now >= self._retry_at + (0 if is_alone else self._slowest)

    def recent_error(self, now: float) -> str | None:
        """That of the last start, until a later one seems to have succeeded."""
        return self.error if self._is_trial_next or not self.allows(now, is_alone=False) else None

    def note_start(self, now: float) -> None:
        if self._is_trial_next:
            self._is_trial_next, self._retry_at = False, now + TRIAL_SECONDS

    def note_work(self) -> None:
        self.has_worked, self.error, self._is_trial_next = True, None, False
        self._failures, self._pause, self._retry_at, self._failing_since = 0, 0.0, 0.0, inf
        self._slowest = 0.0

    def note_rest(self) -> None:
        """Time in which no worker is needed does not count as an outage."""
        self._failing_since = inf

    def note_failure(self, report: Report, now: float, is_alone: bool) -> bool:
        """Returns whether the call gives up, which it never does while another task runs."""
        if not self._is_trial_next:  # tasks that started together share a pause
            self._pause = min(max(FIRST_PAUSE, 2 * self._pause), LONGEST_PAUSE)
        self.error, self._is_trial_next, self._retry_at = report.error, True, now + self._pause
        self._failing_since = min(self._failing_since, now - report.opening_seconds)
        self._slowest = max(self._slowest, 0.0 if report.has_worked else report.seconds)
        self._failures += 1
        if not is_alone:  # the last try must be alone, since tasks compete for connections
            self._failures = min(self._failures, MOST_FAILED_STARTS - 2)
            return False
        if now - self._failing_since >= LONGEST_OUTAGE:
            return True
        is_hopeless = report.is_wrong_setup or self._failures >= MOST_FAILED_STARTS
        return is_hopeless and not self.has_worked
