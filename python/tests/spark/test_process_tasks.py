"""The tasks of `process` and what the driver learns from them. These tests need no JVM."""

import os
import sys
import threading
from contextlib import ExitStack, closing
from datetime import UTC, datetime, timedelta
from math import inf
from types import SimpleNamespace

import pytest
from drivers import until

from pgbaton import Client
from pgbaton.spark._work.driver.database import Database
from pgbaton.spark._work.driver.dispatcher import Dispatcher
from pgbaton.spark._work.driver.monitor import Monitor
from pgbaton.spark._work.shared.plan import Plan, Report
from pgbaton.spark._work.shared.shipping import Pickled, TaskState
from pgbaton.spark._work.shared.spec import WorkerSpec
from pgbaton.spark._work.task import worker_process
from pgbaton.spark._work.task.supervisor import Supervisor


@pytest.fixture
def client(dsn):
    with Client(dsn) as client:
        client.create_queue("q", max_attempts=2)
        yield client


class Call:
    """A driver and one task. The test's process stands in for Spark's Python worker."""

    def __init__(self, stack, dsn, handler, job_timeout=None, lifespan=None, **options):
        of_handler = {"job_type": None, "timeout": job_timeout, "rules": None}
        spec = WorkerSpec(("q",), handler, False, lifespan, None, of_handler, options)
        self.plan = Plan(Pickled.of(spec), "driver", ("q",), None, (), (), 60)
        self.database = stack.enter_context(closing(Database(dsn, self.plan, timedelta(days=1))))
        stack.enter_context(self.database.registered(inf))
        self.monitor, self.report = Monitor(self.plan, [self.database]), Report()
        self.task = Supervisor(self.plan, Pickled.of(dsn), 0, self.report)
        stack.callback(self.task.close)

    def step(self):
        self.monitor.watch(is_idle=False)
        return self.task.step()

    def finish(self):
        until(lambda: not self.step())
        self.monitor.note(self.report.notices, self.report.crashes)
        self.monitor.conclude(self.monitor.state())


@pytest.fixture
def call(dsn, client, monkeypatch):
    monkeypatch.setattr(TaskState, "capture", lambda number: TaskState({}, ""))
    with ExitStack() as stack:
        yield lambda *given, **named: Call(stack, dsn, *given, **named)


def logged(caplog, text):
    """By the driver."""
    return [r.message for r in caplog.records if r.module != "supervisor" and text in r.message]


def test_a_crash_is_reported_once_while_the_task_runs(call, client, caplog):
    poison, _ = client.enqueue_batch("q", [1, 0])
    running = call(lambda job: os._exit(3) if job.payload else None)
    until(lambda: running.step() and logged(caplog, "died while it held 2 jobs"))
    until(lambda: running.step() and logged(caplog, f"job {poison} in queue 'q' failed"))
    running.finish()
    [cause] = running.monitor.failures.causes
    assert (cause.job_id, cause.attempts, running.monitor.failures.retries) == (poison, 2, 1)
    assert len(logged(caplog, "exited with code 3")) == 1


def test_a_job_that_crashed_waits_for_a_new_worker(call, client):
    job = client.enqueue_job("q")
    client.claim_job_batch("w", ["q"])
    client.report_crash(["w"], f"{worker_process.CRASH} was killed by SIGSEGV")
    [reason] = call(print).monitor.state().waiting_for
    assert f"a new worker to run job {job} again" in reason.sentence


def test_a_hung_thread_is_reported_while_the_task_runs(call, client, caplog):
    def hang(job):
        if job.attempt == 1:
            sys.modules["pgbaton._runtime.timing"].STUCK_AFTER = 3  # in the worker's process
            threading.Event().wait()

    job = client.enqueue_job("q")
    running = call(hang, timedelta(seconds=0.5))
    until(lambda: running.step() and logged(caplog, f"job {job} in queue 'q': the handler exc"))
    running.finish()
    [cause] = running.monitor.failures.causes
    assert (cause.job_id, cause.attempts, cause.retries) == (job, 1, 1)
    assert len(logged(caplog, "exceeded its timeout")) == 1


def test_a_thread_that_returns_late_is_reported_and_completes(call, client, caplog):
    def overrun(job):
        while job._run.cancel_reason is None:
            threading.Event().wait(0.01)

    client.enqueue_job("q")
    (running := call(overrun, timedelta(seconds=0.5))).finish()
    assert (running.report.completed, running.monitor.failures.causes) == (1, [])
    assert len(logged(caplog, "exceeded its timeout")) == 1


def test_a_task_starts_early_by_the_measured_worker_startup_time(call, client):
    client.enqueue_job("q", run_at=datetime.now(UTC) + timedelta(seconds=55))
    idle, pool = call(print), SimpleNamespace(active={})
    dispatcher = Dispatcher(idle.plan, [idle.database], pool, idle.monitor, 8, inf, None)
    dispatcher._note(Report(start_seconds=30))
    until(lambda: dispatcher._demand(idle.database) == 1)
    dispatcher._note(Report(start_seconds=1))
    assert dispatcher._demand(idle.database) == 0
