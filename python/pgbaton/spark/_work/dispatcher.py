"""The driver's loop in `process`: starts tasks when work is due, and stops them at the end."""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from typing import Any

import psycopg
from pyspark.errors import PythonException

from pgbaton._connection.idle import LOCKED_POLL
from pgbaton._connection.transient import is_transient
from pgbaton._util.text import printable_lines
from pgbaton.spark._errors import advice_for
from pgbaton.spark._remaining import UNFINISHED, count
from pgbaton.spark._work.database import Database
from pgbaton.spark._work.monitor import Monitor, State
from pgbaton.spark._work.plan import LEAD, Plan, Report, pause_after
from pgbaton.spark._work.task_pool import TaskPool

CHECK_SECONDS = 0.1
CANCEL_SECONDS = 2.0
"""Spark logs a cancelled task as lost, so tasks first get this long to end by themselves."""
RETRY_SECONDS = 10.0
"""After a worker could not start, a single task is enough for this long."""
MOST_FAILED_STARTS = 4


@dataclass
class Dispatcher:
    plan: Plan
    databases: Sequence[Database]
    pool: TaskPool
    monitor: Monitor
    most_tasks: int
    deadline: float
    stream: Any
    completed: int = 0
    """As the tasks report it."""
    _failed_starts: int = 0
    _retry_at: float = 0.0
    _lead_seconds: float = 0.0
    _has_worked: bool = False
    _error: str | None = None
    _fatal_error: str | None = None

    def drain(self) -> State:
        """Runs tasks until nothing is left or the deadline has passed; returns the final state."""
        while True:  # jobs may arrive while the tasks stop
            is_streaming, state = self._is_streaming(), self.monitor.state()
            has_work = is_streaming or count(state.rows, *UNFINISHED)
            if not has_work or time.monotonic() >= self.deadline:
                return state
            self._run()

    def _is_streaming(self) -> bool:
        """Whether the stream may still add jobs. Raises its error if it has failed."""
        if self.stream is None:
            return False
        if self.stream.isActive:
            return True
        if (error := self.stream.exception()) is not None:
            raise error
        return False

    def _run(self) -> None:
        try:
            with ExitStack() as stack:
                for database in self.databases:
                    stack.enter_context(database.registered(self.deadline))
                stack.callback(self.pool.placeholder.close)
                self.pool.start(is_early=True)  # so that a wrong set-up shows at once
                self._dispatch()
            self._await_tasks()
        finally:
            for number in self.pool.active:
                self.pool.cancel(number)
            self._unregister(*self.pool.active)
        if error := self._fatal_error or (None if self._has_worked else self._error):
            raise PythonException(printable_lines(error + advice_for(error)))

    def _dispatch(self) -> None:
        while not self._fatal_error and time.monotonic() < self.deadline:
            if self.pool.is_session_stopped:
                raise RuntimeError("the Spark session was stopped before the queues were drained")
            self.pool.placeholder.check()
            is_streaming = self._is_streaming()  # first, so that its last jobs are counted
            started = time.monotonic()
            demands = [self._demand(database) for database in self.databases]
            if not is_streaming and all(demand is None for demand in demands):
                return
            pause = pause_after(time.monotonic() - started, CHECK_SECONDS)
            wanted = min(sum(demand or 0 for demand in demands), self._allowed_tasks())
            while len(self.pool.active) < wanted:
                self.pool.start(is_early=not self.pool.active)
            if not self.pool.active:
                self.pool.placeholder.hold()
            self.monitor.watch(is_idle=not self.pool.active)
            self._collect(min(pause, self.deadline - time.monotonic()))

    def _allowed_tasks(self) -> int:
        return 1 if time.monotonic() < self._retry_at else self.most_tasks

    def _demand(self, database: Database) -> int | None:
        """How many tasks could have a job, if more are of use; None if the database is drained."""
        try:
            if len(self.pool.active) < self._allowed_tasks() and self._is_due(database):
                rows = database.progress()
                jobs = max(1, count(rows, "ready", "running"))
            else:
                rows, jobs = database.progress(quick=True), 0
        except psycopg.Error as error:
            if not is_transient(error):
                raise
            return 0  # the heartbeat logs an outage
        return jobs if count(rows, *UNFINISHED) else None

    def _is_due(self, database: Database) -> bool:
        """One task starts ahead, so that a retry need not wait for its worker to start."""
        seconds = database.due_in()  # LOCKED_POLL only says to ask again
        return not seconds or (not self.pool.active and LOCKED_POLL < seconds <= self._lead_seconds)

    def _await_tasks(self) -> None:
        """Tasks that wait for a slot, or cannot reach the database, do not stop by themselves."""
        late_at = max(self.deadline, time.monotonic()) + self.plan.stop_seconds + CANCEL_SECONDS
        while self.pool.active:
            if not self._collect(CANCEL_SECONDS):
                is_late = time.monotonic() > late_at
                for number in self.pool.active:
                    if is_late or not any(each.may_have_worker(number) for each in self.databases):
                        self.pool.cancel(number)

    def _collect(self, seconds: float) -> bool:
        """Whether a task ended within this time."""
        if (ended := self.pool.wait(seconds)) is None:
            return False
        number, report = ended
        self._unregister(number)
        self._note(report)
        return True

    def _note(self, report: Report) -> None:
        """Workers that cannot start fail the call only if no other task does the work."""
        self.completed += report.completed
        self._fatal_error = self._fatal_error or report.fatal_error
        self._lead_seconds = LEAD * report.start_seconds or self._lead_seconds
        self.monitor.note(report.notices, report.crashes)
        if report.has_worked or report.crashes:
            self._has_worked, self._failed_starts = True, 0
        if report.error is not None:
            self.monitor.warn(report.error)
            self._error, self._retry_at = report.error, time.monotonic() + RETRY_SECONDS
            self._failed_starts += 1
            # The last try must have been alone, since tasks compete for connections.
            if self.pool.active:
                self._failed_starts = min(self._failed_starts, MOST_FAILED_STARTS - 2)
            elif self._failed_starts >= MOST_FAILED_STARTS:
                self._fatal_error = self._fatal_error or report.error

    def _unregister(self, *tasks: int) -> None:
        for database in self.databases:
            database.unregister(*map(self.plan.task_id, tasks))
