"""How many Spark tasks the jobs of a database need."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import ceil, inf

from pgbaton.models import JobProgress
from pgbaton.spark._remaining import count
from pgbaton.spark._work.shared.plan import Capacities

PATIENCE_SECONDS = 5.0


@dataclass
class Demand:
    capacities: Capacities
    is_limited: bool = False
    """Whether ready jobs were seen to be held back."""
    has_asked: bool = False
    """Whether it has asked for several tasks since the last look for a limit."""
    _waiting_since: float = inf
    _patience: float = PATIENCE_SECONDS

    def tasks(self, rows: Sequence[JobProgress], active: int, now: float) -> int:
        """While a job is due; at least one.

        A worker that only finishes its jobs, as after max_jobs, does not use its room. So one more
        task is needed if jobs stay due beside running ones. The patience for that grows, since the
        cause may also be a slow start.
        """
        needed = max([1, *(self._needed(rows, queues) for queues in self.capacities)])
        self.has_asked = self.has_asked or needed > 1
        if needed > active or not count(rows, "running"):
            self._waiting_since = inf
            return needed
        self._waiting_since = min(self._waiting_since, now)
        if now < self._waiting_since + self._patience:
            return needed
        self._waiting_since, self._patience = inf, 2 * self._patience
        return active + 1

    def note_none(self) -> None:
        """No job is due, or no task may start."""
        self._waiting_since, self._patience = inf, PATIENCE_SECONDS

    def _needed(self, rows: Sequence[JobProgress], queues: tuple[str, ...]) -> int:
        """Under a limit, at most as many ready jobs count as are running.

        The tasks then double until the limit keeps them from filling up.
        """
        own = [row for row in rows if row.queue in queues]
        running, ready = count(own, "running"), count(own, "ready")
        jobs = running + (min(ready, max(1, running)) if self.is_limited else ready)
        return ceil(jobs / self.capacities[queues])
