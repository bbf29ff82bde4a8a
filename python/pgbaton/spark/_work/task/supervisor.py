"""The Spark task of `process`: runs a worker process for each database that has work."""

from __future__ import annotations

import json
import logging
import secrets
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing
from dataclasses import asdict, dataclass, replace
from datetime import timedelta
from math import inf
from multiprocessing.connection import wait
from typing import TYPE_CHECKING

import psycopg
from pyspark import TaskContext

from pgbaton._connection.transient import is_transient
from pgbaton._util.safe_log import SafeLog
from pgbaton._util.text import sentence
from pgbaton.client import Client
from pgbaton.spark._collector import spare_imports
from pgbaton.spark._work.shared.notices import Notice
from pgbaton.spark._work.shared.plan import LONGEST_OUTAGE, Plan, Report, pause_after
from pgbaton.spark._work.shared.protocol import Assignment, Exit
from pgbaton.spark._work.shared.shipping import Pickled, TaskState
from pgbaton.spark._work.shared.usage import Allowance
from pgbaton.spark._work.task.speculation import BEAT_SECONDS, await_turn, keep_turn
from pgbaton.spark._work.task.worker_process import SLOW_START, WorkerProcess

if TYPE_CHECKING:
    import pyarrow as pa

TICK_SECONDS = 0.05
CHECK_SECONDS = 0.1
RETRY_SECONDS = 0.5
RESTART_SECONDS = 10.0
SLOW_START_SECONDS = 120.0
"""The driver warns of a start that takes longer."""
DRIVER_TIMEOUT = timedelta(seconds=30)
LATE_CLAIM_SECONDS = 2.0
"""A claim that a process sent just before it died may commit this much later."""
FEWEST_ISOLATED_JOBS = 10
log = SafeLog(logging.getLogger("pgbaton.spark"))


def run_task(
    plan: Plan, dsns: Sequence[Pickled], number: int, batches: Iterator[pa.RecordBatch]
) -> Iterator[pa.RecordBatch]:
    """Works until there is nothing to run or the driver stops; yields its Report as JSON."""
    import pyarrow as pa

    context = TaskContext.get()
    plan = replace(plan, attempt=context.attemptNumber() if context else 0)
    for _ in batches:
        # The report of a lost attempt is lost too, so that attempt is taken to have worked.
        is_lost = plan.attempt > 0
        report, started = Report(has_worked=is_lost, is_lost=is_lost), time.monotonic()
        if is_lost and plan.allowance.calls < inf:  # it may have used them all
            plan = replace(plan, allowance=Allowance(calls=0))
        with ExitStack() as stack:
            supervisors = [
                stack.enter_context(closing(Supervisor(plan, dsn, number, report))) for dsn in dsns
            ]
            if plan.may_be_copied:
                await_turn(
                    [each.client for each in supervisors], plan.task_id(number), plan.attempt
                )
            while busy := [supervisor for supervisor in supervisors if supervisor.step()]:
                wait([each.process.pipe for each in busy if each.process], TICK_SECONDS)
        report.seconds = time.monotonic() - started
        yield pa.RecordBatch.from_pydict({"report": [json.dumps(asdict(report))]})
    spare_imports()


@dataclass
class Crash:
    worker_id: str
    message: str
    at: float
    is_reported: bool = False


class Supervisor:
    """Keeps a worker running for one database while it has work.

    A crash costs an attempt only if the process held a single job. Otherwise the jobs go back to
    the front of their queue, and the next process runs jobs one at a time to find the cause.
    """

    def __init__(self, plan: Plan, dsn: Pickled, number: int, report: Report) -> None:
        self.process: WorkerProcess | None = None
        self._plan = plan
        self._dsn = dsn
        self._number = number
        self._report = report
        self._client = Client(dsn.load())
        self._worker_id = ""
        self._crashes: list[Crash] = []
        self._isolated_jobs = 0
        self._has_warned = False
        self._next_check = self._next_start = self._next_beat = 0.0
        self._kill_at = inf  # set when it stops

    @property
    def client(self) -> Client:
        return self._client

    def step(self) -> bool:
        """Does what is due, and returns whether it needs the task to go on."""
        if self.process is not None and (ended := self.process.poll()) is not None:
            self._report.start_seconds = self.process.start_seconds
            self._report.has_worked |= self.process.has_run_jobs
            self._report.opening_seconds = self.process.opening_seconds
            self._report.usage.add(self.process.usage)
            self.process = None
            self._note_exit(ended)
        try:
            if self._plan.may_be_copied and time.monotonic() >= self._next_beat:
                self._next_beat = time.monotonic() + BEAT_SECONDS
                keep_turn(self._client, self._plan.task_id(self._number))
            self._report_crashes()
            if self._kill_at == inf and time.monotonic() >= self._next_check:
                self._check()
        except psycopg.Error as error:
            if not is_transient(error):
                raise
            if not self._worker_id:
                self._note_error(f"a task cannot reach the database: {sentence(error)}")
            elif self.process is not None or self._crashes:
                log.warning("pgbaton: cannot reach the database, trying again: %s", error)
                time.sleep(RETRY_SECONDS)
        is_overdue = time.monotonic() > self._kill_at
        if self.process is not None:
            self._warn_of_slow_start(self.process)
            if is_overdue or self.process.opening_seconds > LONGEST_OUTAGE:
                self.process.kill()
        return self.process is not None or (bool(self._crashes) and not is_overdue)

    def close(self) -> None:
        if self.process is not None:
            self.process.close()
        self._client.close()

    def _check(self) -> None:
        """Starts, retires or stops the worker."""
        started, task_id = time.monotonic(), self._plan.task_id(self._number)
        if started < self._next_start:
            return
        is_needed = self._isolated_jobs > 0 or (self._plan.is_early and not self._worker_id)
        allowance = self._plan.allowance.after(self._report.usage)
        starts = (
            self.process is None
            and not allowance.is_used_up
            and all(crash.is_reported for crash in self._crashes)
            and (is_needed or not self._plan.due_in(self._client, task_id))
        )
        if starts:  # first: a driver that stops cancels the tasks that have not registered
            self._client.worker_heartbeat(task_id, 0)
        silence = self._client.worker_last_seen(self._plan.driver_id)
        now = time.monotonic()
        self._next_check = now + pause_after(now - started if self.process else 0, CHECK_SECONDS)
        if silence is None or silence >= DRIVER_TIMEOUT or self._report.fatal_error:
            self._kill_at = now + self._plan.stop_seconds
            if self.process is not None:
                self.process.send("stop")
        elif starts:
            self._worker_id = f"{self._plan.driver_id}-{secrets.token_hex(4)}"
            spec, dsn = self._plan.spec.for_child(), self._dsn.for_child()
            task = TaskState.capture(self._plan.partition_id(self._number, self._report.workers))
            self._report.workers += 1
            assignment = Assignment(
                spec, dsn, task, self._worker_id, self._isolated_jobs, allowance
            )
            self.process = WorkerProcess(assignment, self._tell)
            self.process.limit_orphan(self._plan.orphan_seconds)
        elif self.process and self.process.idle_seconds > self.process.start_seconds:
            due_in = self._plan.due_in(self._client, task_id)
            if self.process.has_idled_enough(due_in):
                self.process.send("retire")

    def _warn_of_slow_start(self, process: WorkerProcess) -> None:
        if process.opening_seconds > SLOW_START_SECONDS and not self._has_warned:
            self._has_warned = True
            self._tell(
                Notice(
                    "warning",
                    f"after {SLOW_START_SECONDS:.0f} s, a worker runs no jobs: {SLOW_START}",
                )
            )

    def _tell(self, notice: Notice) -> None:
        self._report.notices.append(notice)
        notice.send(self._client, self._plan.driver_id)

    def _note_exit(self, ended: Exit) -> None:
        self._report.completed += ended.completed
        self._next_check = 0.0
        if ended.end_error is not None and self._report.end_error is None:
            self._report.end_error = ended.end_error
        if ended.crash is not None:
            log.warning("pgbaton: worker %s: %s", self._worker_id, ended.crash)
            self._crashes.append(Crash(self._worker_id, ended.crash, time.monotonic()))
        elif ended.error is not None and time.monotonic() > self._kill_at:
            self._tell(Notice("warning", ended.error))  # the call was ending anyway
        elif ended.is_fatal:
            self._report.fatal_error = ended.error
        elif ended.error is not None:
            self._report.is_wrong_setup = ended.is_wrong_setup
            self._note_error(ended.error)
        else:
            self._isolated_jobs = 0
            self._report.has_worked = True

    def _note_error(self, error: str) -> None:
        """The task ends, unless another database keeps it busy."""
        self._report.error = error
        self._next_start = time.monotonic() + RESTART_SECONDS

    def _report_crashes(self) -> None:
        for crash in list(self._crashes):
            age = time.monotonic() - crash.at
            if age < (LATE_CLAIM_SECONDS if crash.is_reported else TICK_SECONDS):
                continue
            worker_ids = self._plan.worker_ids(crash.worker_id)
            held = self._client.report_crash(worker_ids, crash.message)
            if crash.is_reported:
                self._crashes.remove(crash)
                for worker_id in worker_ids:
                    self._client.unregister_worker(worker_id)
            else:
                crash.is_reported = True
                self._next_check = 0.0
                self._isolate(held, crash.message)

    def _isolate(self, held: int, cause: str) -> None:
        if held == 0:
            self._note_error(f"{cause} while it held no job: see the executor's log")
            return
        self._isolated_jobs = max(FEWEST_ISOLATED_JOBS, 2 * held)
        if held > 1:  # otherwise the server has recorded a failed attempt
            message = (
                f"a worker's process died while it held {held} jobs. Those with another attempt run"
                " one at a time to find the cause"
            )
            self._tell(Notice("crash", message))
        if cause not in self._report.crashes:
            self._report.crashes.append(cause)
