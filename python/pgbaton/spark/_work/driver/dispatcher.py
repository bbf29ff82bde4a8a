"""The driver's loop in `process`: starts tasks when work is due, and stops them at the end."""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import Any

import psycopg
from pyspark.errors import PythonException

from pgbaton._connection.idle import LOCKED_POLL
from pgbaton._connection.transient import is_transient
from pgbaton._util.text import printable_lines
from pgbaton.spark._errors import advice_for
from pgbaton.spark._remaining import UNFINISHED, count
from pgbaton.spark._work.driver.budget import Budget
from pgbaton.spark._work.driver.database import Database
from pgbaton.spark._work.driver.demand import Demand
from pgbaton.spark._work.driver.losses import Losses
from pgbaton.spark._work.driver.monitor import Monitor, State
from pgbaton.spark._work.driver.starts import Starts
from pgbaton.spark._work.driver.task_pool import TaskPool
from pgbaton.spark._work.shared.plan import LEAD, Plan, Report, pause_after

CHECK_SECONDS = 0.1
CANCEL_SECONDS = 2.0
"""Spark logs a cancelled task as lost, so tasks first get this long to end by themselves."""
OUTAGE = (
    "a worker could not start. The call tries again with growing pauses, until its timeout or"
    " until no worker could start for an hour"
)
LOSS = (
    "Spark gave up on a task that lost its executor or Python worker. The call starts new tasks"
    " for as long as jobs finish"
)


@dataclass
class Dispatcher:
    plan: Plan
    databases: Sequence[Database]
    pool: TaskPool
    monitor: Monitor
    most_tasks: int
    deadline: float
    stream: Any
    budget: Budget = field(default_factory=Budget)
    completed: int = 0
    """As the tasks report it."""
    end_error: str | None = None
    """The first failure at the end of a lifespan."""
    _starts: Starts = field(default_factory=Starts)
    _lead_seconds: float = 0.0
    _most_wanted: int = 0
    _fatal_error: str | None = None

    def __post_init__(self) -> None:
        self._demands = {database: Demand(self.plan.capacities) for database in self.databases}
        self._losses = Losses(self.databases)

    def drain(self) -> State:
        """Runs tasks until nothing is left or the deadline has passed; returns the final state."""
        while True:  # jobs may arrive while the tasks stop
            is_streaming, state = self._is_streaming(), self.monitor.state()
            has_work = is_streaming or count(state.rows, *UNFINISHED)
            self.monitor.failures.refresh()
            if self.budget.ends_call(self.monitor, self.databases, is_final=True) or not has_work:
                return state
            if time.monotonic() >= self.deadline:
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
                if not self._starts.has_worked:  # so that a wrong set-up shows at once
                    self.budget.expect(self.most_tasks)
                    self.pool.start(is_early=True)
                self._dispatch()
            self._await_tasks()
        finally:
            for number in self.pool.active:
                self.pool.cancel(number)
            self._unregister(*self.pool.active)
        if error := self._fatal_error or (None if self._starts.has_worked else self._starts.error):
            raise task_error(error)

    def _dispatch(self) -> None:
        while not self._fatal_error and time.monotonic() < self.deadline:
            if self.pool.is_session_stopped:
                raise RuntimeError("the Spark session was stopped before the queues were drained")
            self.pool.placeholder.check()
            if self.budget.ends_call(self.monitor, self.databases):
                return
            is_streaming = self._is_streaming()  # first, so that its last jobs are counted
            started, could_start = time.monotonic(), self._has_room()
            demands = [self._demand(database) for database in self.databases]
            if all(demand is None for demand in demands):
                if not is_streaming:
                    return
                self.budget.stall.reset()
            pause = pause_after(time.monotonic() - started, CHECK_SECONDS)
            self._start_tasks(max(demand or 0 for demand in demands))  # each serves all databases
            if could_start and not self.pool.active:
                self._starts.note_rest()
            if not self.pool.active:
                self.pool.placeholder.hold()
            self.monitor.start_error = self._starts.recent_error(time.monotonic())
            self.monitor.watch(not self.pool.active, self.budget.is_urgent(self.monitor))
            self._collect(min(pause, self.deadline - time.monotonic()))

    def _start_tasks(self, wanted: int) -> None:
        self._most_wanted = max(self._most_wanted, wanted)
        self.budget.expect(min(self.most_tasks, 2 * self._most_wanted))
        while len(self.pool.active) < wanted and self._has_room():
            self.pool.start(is_early=not self.pool.active)
            self._starts.note_start(time.monotonic())

    def _has_room(self) -> bool:
        active = len(self.pool.active)
        has_room = active < self.most_tasks and self.budget.allows(not active)
        return has_room and self._starts.allows(time.monotonic(), not active)

    def _demand(self, database: Database) -> int | None:
        """How many tasks its jobs need, if more are of use; None if the database is drained."""
        demand = self._demands[database]
        try:
            if (has_room := self._has_room()) and self._is_due(database):
                rows = database.progress()
                tasks = demand.tasks(rows, len(self.pool.active), time.monotonic())
            else:
                rows, tasks = database.progress(quick=True), 0
                demand.note_none()
                if has_room and demand.has_asked and not demand.is_limited:
                    # Claims have stopped. If ready jobs are left, something holds them back.
                    has_ready = count(database.progress(), "ready") > 0
                    demand.is_limited, demand.has_asked = has_ready and database.due_in() > 0, False
        except psycopg.Error as error:
            if not is_transient(error):
                raise
            self.budget.stall.reset()
            return 0  # the heartbeat logs an outage
        return tasks if count(rows, *UNFINISHED) else None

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
        if isinstance(report, BaseException):
            if not self._losses.forgives(number, report, self.pool.active):
                raise report
            self.monitor.warn(LOSS)
            report = Report(has_worked=True, is_lost=True)  # as for any lost attempt
        self.budget.settle(number, report)
        self._note(report)
        return True

    def _note(self, report: Report) -> None:
        self.completed += report.completed
        self._lead_seconds = LEAD * report.start_seconds or self._lead_seconds
        self.monitor.note(report.notices, report.crashes)
        if report.end_error is not None:
            self.end_error = self.end_error or report.end_error
            self.monitor.warn(report.end_error)
        if report.has_worked or report.crashes:
            self._starts.note_work()
        if report.fatal_error is not None:
            self._fatal_error = report.fatal_error
        elif report.error is not None:
            self._note_failed_start(report, report.error)

    def _note_failed_start(self, report: Report, error: str) -> None:
        if self._starts.note_failure(report, time.monotonic(), is_alone=not self.pool.active):
            cause = "no worker could start for an hour: " if self._starts.has_worked else ""
            self._fatal_error = cause + error
            return
        self.monitor.warn(error)
        if self._starts.has_worked:
            self.monitor.warn(OUTAGE)

    def _unregister(self, *tasks: int) -> None:
        for database in self.databases:
            database.unregister(*map(self.plan.task_id, tasks))


def task_error(error: str) -> PythonException:
    """What the call raises for the error of a task."""
    return PythonException(printable_lines(error + advice_for(error)))
