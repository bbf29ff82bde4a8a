"""Ends a call whose handler only snoozes, which uses no attempts and could go on for ever.

Only snoozes, and a wait for jobs that the call does not take, move the clock. So a long job, a
backoff, a slow rate and an outage of the database end nothing.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import dataclass
from math import inf

from pgbaton.spark._remaining import count
from pgbaton.spark._work.driver.database import Database

PROGRESS = ("completed", "failed", "expired", "backing_off")
LEAST_STUCK_SECONDS = 60.0
"""A worker for the other jobs may just be starting."""


@dataclass
class Stall:
    seconds: float = inf
    horizon: float = inf
    is_reached: bool = False
    _since: float = inf
    """The first snooze after the latest progress, as far as is known."""
    _news: tuple[float, float] | None = None
    """The start and end of snoozes that have not been compared with the database."""
    _reset_at: float = 0.0
    _stuck_since: float = inf
    _last_wait: float = 0.0
    _rate_seconds: float = 0.0

    @property
    def seconds_left(self) -> float:
        """How long a new task may snooze."""
        return max(
            0.01, self.seconds - max(0.0, time.monotonic() - self._since - self._rate_seconds)
        )

    def reset(self) -> None:
        """There was nothing to run, or no way to run it."""
        self._reset_at, self._since, self._stuck_since = time.monotonic(), inf, inf
        self._news, self.is_reached = None, False

    def note(self, snoozing_seconds: float) -> None:
        """A task has ended."""
        if snoozing_seconds:
            now = time.monotonic()
            start = min(now - snoozing_seconds, self._news[0] if self._news else inf)
            self._news = max(start, self._reset_at), now

    def note_wait(self, kinds: set[str]) -> None:
        """Why no task runs, as in `reasons`. The clock stands still for a rate limit."""
        now, is_stuck = time.monotonic(), kinds - {"delayed"} == {"other filter"}
        if "rate limit" in kinds:
            self._rate_seconds += now - self._last_wait
        self._last_wait = now
        self._stuck_since = min(self._stuck_since, now) if is_stuck else inf
        if now - self._stuck_since >= max(self.seconds, LEAST_STUCK_SECONDS):
            self._news, self._stuck_since = (self._stuck_since, now), inf

    def look(self, databases: Sequence[Database], is_alone: bool) -> None:
        """Sets is_reached. It is final only if no task runs, since a job may still finish."""

        def has_progress(since: float) -> bool:
            statuses = (*PROGRESS, "running") if is_alone else PROGRESS
            return any(count(each.progress(each.time_of(since)), *statuses) for each in databases)

        if self._news is not None:
            start, end = self._news
            starts = sorted({min(self._since, start), start})
            since = next((each for each in starts if not has_progress(each)), inf)
            if since != self._since:
                self._since, self._rate_seconds = since, 0.0
            self._news, self.is_reached = None, end - since - self._rate_seconds >= self.seconds
        elif self.is_reached and has_progress(self._since):
            self.reset()
