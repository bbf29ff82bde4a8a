"""Snoozes without a wait: quick at first, so that a burst stays for them, and then slow."""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import replace
from datetime import timedelta

from pgbaton._runtime import timing
from pgbaton._runtime.outcomes import Released

QUICK_SNOOZES = 3
MAX_JOBS = 10_000


class ImmediateSnoozes:
    def __init__(self) -> None:
        self._counts: OrderedDict[int, int] = OrderedDict()

    def paced(self, job_id: int, snooze: Released) -> Released:
        self._counts[job_id] = count = self._counts.pop(job_id, 0) + 1
        if len(self._counts) > MAX_JOBS:
            self._counts.popitem(last=False)
        if count > QUICK_SNOOZES:
            return snooze
        return replace(snooze, run_in=timedelta(seconds=timing.SHORTEST_SNOOZE))
