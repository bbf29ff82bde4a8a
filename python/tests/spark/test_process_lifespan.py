"""What a plain `lifespan` may do, and how its worker ends. These tests need no JVM."""

import asyncio
import os
import signal
import sqlite3
import sys
import threading
from contextlib import closing
from datetime import timedelta
from math import inf
from types import SimpleNamespace

import pytest
from drivers import until
from test_process_forks import is_running, short_idle_time  # noqa: F401
from test_process_tasks import call, client  # noqa: F401

from pgbaton import Fail, current_job, task
from pgbaton.spark._work.driver.dispatcher import Dispatcher
from pgbaton.spark._work.driver.starts import Starts
from pgbaton.spark._work.shared.plan import Plan

# ruff: noqa: F811


def handler_of(kind, use):
    """One that returns `use(job.state)`."""

    async def use_async(job):
        return use(job.state)

    return {
        "plain": lambda job: use(job.state),
        "async": use_async,
        "coroutine": lambda job: use_async(job),
        "task": task("q", "t")(lambda: use(current_job().state)),
    }[kind]


@pytest.fixture
def results(call, client):
    """Of three jobs in one worker, which must start and end well."""

    def results(handler, lifespan, **options):
        jobs = client.enqueue_batch("q", [{}] * 3, job_type="t")
        (done := call(handler, lifespan=lifespan, **options)).finish()
        assert (done.report.error, done.report.end_error, done.report.workers) == (None, None, 1)
        return [client.get_job(job).result for job in jobs]

    return results


@pytest.mark.parametrize("kind", ["plain", "async", "coroutine", "task"])
@pytest.mark.sample(2)
def test_a_client_that_is_bound_to_its_thread(results, kind):
    def connect():
        with closing(sqlite3.connect(":memory:")) as database:
            yield database

    handler = handler_of(kind, lambda database: database.execute("select 7").fetchone()[0])
    assert results(handler, connect, capacity=1) == [7] * 3


@pytest.mark.parametrize(("kind", "capacity"), [("plain", 1), ("plain", 2), ("async", 2)])
@pytest.mark.sample(1)
def test_asyncio_run_at_the_start_and_the_end(results, kind, capacity):
    def log_in():
        yield asyncio.run(asyncio.sleep(0, "token"))
        asyncio.run(asyncio.sleep(0))

    assert results(handler_of(kind, str), log_in, capacity=capacity) == ["token"] * 3


def test_signals_and_the_running_loop_are_available(results):
    def connect():
        signal.signal(signal.SIGUSR1, print)
        yield asyncio.get_running_loop()

    handler = handler_of("coroutine", lambda loop: loop is asyncio.get_running_loop())
    assert results(handler, connect, capacity=1) == [True] * 3


def test_a_library_may_wrap_the_error_about_the_loop(results):
    def connect():
        try:
            asyncio.get_running_loop()
        except RuntimeError as error:
            raise ConnectionError("could not open the client") from error
        yield "open"

    assert results(handler_of("plain", str), connect, capacity=1) == ["open"] * 3


def test_the_end_alone_may_need_the_loop(results):
    def connect():
        yield "open"
        asyncio.get_running_loop()

    assert results(handler_of("plain", str), connect) == ["open"] * 3


def test_only_the_threads_of_a_handler_are_daemons(results):
    def start():
        yield threading.Thread().daemon

    handler = handler_of("plain", lambda state: [state, threading.Thread().daemon])
    assert results(handler, start, capacity=1) == [[False, True]] * 3


@pytest.mark.parametrize("is_bound", [pytest.param(False, marks=pytest.mark.proof), True])
def test_a_hung_handler_costs_the_other_jobs_no_attempt(call, client, is_bound):
    def connect():
        yield sqlite3.connect(":memory:", check_same_thread=is_bound)

    def look_up(job):
        if job.payload == "hangs" and job.attempt == 1:
            sys.modules["pgbaton._runtime.timing"].STUCK_AFTER = 3  # in the worker's process
            threading.Event().wait()
        job.state.execute("select 1")

    jobs = client.enqueue_batch("q", ["hangs", "fine", "fine"])
    options = {"lifespan": connect, "capacity": 1}
    running = call(look_up, timedelta(seconds=1), **options)
    until(lambda: not running.step() and not client.queue_progress(["q"]))
    assert [client.get_job(job).attempt for job in jobs] == [2, 1, 1]


@pytest.mark.parametrize("permanent", [True, False])
def test_fail_ends_even_a_call_that_has_worked(call, client, permanent):
    def log_in():
        raise Fail("wrong password", permanent=permanent)
        yield

    job = client.enqueue_job("q")
    (refused := call(print, lifespan=log_in)).finish()
    pool, starts = SimpleNamespace(active={1: "busy"}), Starts(has_worked=True)
    driver = Dispatcher(refused.plan, [], pool, refused.monitor, 8, inf, None, _starts=starts)
    driver._note(refused.report)
    assert ("wrong password" in (driver._fatal_error or "")) == permanent
    assert (refused.report.workers, client.get_job(job).attempt) == (1, 0)


@pytest.mark.parametrize("place", ["import", "start", "end"])
@pytest.mark.sample(1)
def test_a_worker_that_hangs_does_not_outlive_its_task(call, client, tmp_path, monkeypatch, place):
    def reach(here):
        if here == place:
            (tmp_path / f"{os.getpid()}.pid").touch()
            threading.Event().wait()
        return id

    class Handler:
        def __reduce__(self):
            return reach, ("import",)

    def log_in():
        yield reach("start")
        reach("end")

    monkeypatch.setattr(Plan, "orphan_seconds", 0)
    client.enqueue_job("q")
    hanging = call(Handler(), lifespan=log_in)
    [file] = until(lambda: hanging.step() and list(tmp_path.glob("*.pid")))
    assert is_running(int(file.stem))
    hanging.task.process = None  # closes its pipes, as the death of the task does
    until(lambda: not is_running(int(file.stem)))


def test_a_worker_without_a_task_finishes_its_job(call, client, tmp_path):
    def work(job):
        (tmp_path / "started").touch()
        threading.Event().wait(3)  # longer than a worker of unknown settings may stay

    job = client.enqueue_job("q")
    lost = call(work)
    until(lambda: lost.step() and (tmp_path / "started").exists())
    lost.task.process = None
    until(lambda: not client.queue_progress(["q"]))
    assert client.get_job(job).attempt == 1
