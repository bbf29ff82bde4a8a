"""What a call may spend, and what it has spent."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from math import ceil, inf
from typing import Literal

import psycopg

from pgbaton._connection.transient import is_transient
from pgbaton.models import FailedAttempts
from pgbaton.spark._work.driver.database import Database
from pgbaton.spark._work.driver.early_stop import EarlyStop
from pgbaton.spark._work.driver.monitor import Monitor
from pgbaton.spark._work.driver.stall import Stall
from pgbaton.spark._work.shared.plan import Report, pause_after
from pgbaton.spark._work.shared.usage import Allowance

FEWEST_CALLS = 10
"""Of a task's share, unless fewer are left."""
LOOK_SECONDS = 0.2


@dataclass
class Budget:
    """Each task gets a share of the calls before it starts, so the cap is never exceeded.

    The default has no limits.
    """

    stop: EarlyStop | None = None
    stall: Stall = field(default_factory=Stall)
    max_calls: int | None = None
    calls: int = 0
    snoozes: int = 0
    has_losses: bool = False
    """Whether a task was lost, and its counts with it."""
    errors: list[FailedAttempts] = field(default_factory=list)
    waiting_for: list[str] = field(default_factory=list)
    """These two as in `Processed`."""
    ended_by: Literal["max_calls", "stall", "failures"] | None = None
    _spent: float = 0
    _shares: dict[int, float] = field(default_factory=dict)
    _expected_tasks: int = 1
    _next_look: float = 0.0

    def begin(self) -> None:
        """A new round of the call. Only the calls carry over."""
        self.stop = self.stop and EarlyStop(self.stop.share, self.stop.sample_size)
        self.ended_by = None
        self.stall.reset()

    def allows(self, is_alone: bool) -> bool:
        """Whether another task may start."""
        is_held = self.stall.is_reached or (self.stop and not self.stop.allows(is_alone))
        return self._free > 0 and not is_held

    def is_urgent(self, monitor: Monitor) -> bool:
        """Whether a few more failures may stop the call."""
        return bool(self.stop and monitor.failures.attempts and not self.stop.completed)

    def expect(self, tasks: int) -> None:
        """So many tasks may soon run at once, and should get equal shares."""
        self._expected_tasks = tasks

    def grant(self, task: int) -> Allowance:
        active, share = len(self._shares), self._free
        if share < inf:
            equal = ceil(share / max(1, self._expected_tasks - active))
            share = min(share, max(FEWEST_CALLS, equal))
        self._shares[task] = share
        allowance = Allowance(share, inf, self.stall.seconds_left, horizon=self.stall.horizon)
        if self.stop is None:
            return allowance
        return replace(
            allowance, failures=self.stop.grant(task, not active), credit=self.stop.credit
        )

    def settle(self, task: int, report: Report) -> None:
        """A lost task may have used all of its share."""
        share = self._shares.pop(task)
        self._spent += share if report.is_lost and share < inf else report.usage.counted_calls
        self.calls += report.usage.calls
        self.snoozes += report.usage.snoozes
        self.has_losses |= report.is_lost
        self.stall.note(report.usage.snoozing_seconds)
        if self.stop:
            self.stop.note(task, report.usage)
        self._next_look = 0.0

    def ends_call(
        self, monitor: Monitor, databases: Sequence[Database], is_final: bool = False
    ) -> bool:
        """Call it often, and `is_final` after the tasks stopped: a last job may undo the end."""
        if not is_final and time.monotonic() < self._next_look:
            return False
        started, is_alone, self.ended_by = time.monotonic(), not self._shares, None
        try:
            self.stall.note_wait(monitor.waits)
            self.stall.look(databases, is_alone)
            if self.stop and self.stop.look(databases, monitor.failures, is_alone):
                self.ended_by = "failures"
            elif is_alone and self._free <= 0:
                self.ended_by = "max_calls"
            elif is_alone and self.stall.is_reached:
                self.ended_by = "stall"
        except psycopg.Error as error:
            if not is_transient(error):
                raise
            self.stall.reset()
        monitor.note_hold(self.stop.hold if self.stop else None)
        now = time.monotonic()
        self._next_look = now + pause_after(now - started, LOOK_SECONDS)
        return self.ended_by is not None

    @property
    def _free(self) -> float:
        if self.max_calls is None:
            return inf
        return self.max_calls - self._spent - sum(self._shares.values())
