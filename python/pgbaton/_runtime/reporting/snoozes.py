"""Snoozes whose time has passed: quick at first, so that a burst stays for them, and then slow."""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import replace

from pgbaton._runtime.delays import SHORTEST_SNOOZE
from pgbaton._runtime.outcomes import Released

QUICK_SNOOZES = 3
MAX_JOBS = 10_000


class ImmediateSnoozes:
    def __init__(self) -> None:
        self._counts: OrderedDict[int, int] = OrderedDict()

    def paced(self, job_id: int, snooze: Released) -> Released:
        """One that is quick by itself ends a chunk of work, after which the count starts again."""
        count = self._counts.pop(job_id, 0) + 1
        if snooze.run_in == SHORTEST_SNOOZE:
            return snooze
        self._counts[job_id] = count
        if len(self._counts) > MAX_JOBS:
            self._counts.popitem(last=False)
        if count > QUICK_SNOOZES:
            return snooze
        return replace(snooze, run_in=SHORTEST_SNOOZE)
