"""Stopping a worker: by signals to a real process, by stop(), and by kill -9."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from datetime import timedelta
from pathlib import Path
from typing import Any

import process_handlers
import psycopg
import pytest
from internals import (
    block_heartbeats,
    idle_workers,
    lock_idle_workers,
    lock_job_states,
)
from workers import PATIENCE, Running, consumer_of, running, wait_for_state, wait_until

from pgbaton import Client, RunningJob, Worker
from pgbaton._util.signals import SAME_REQUEST
from pgbaton.worker import Counts

pytestmark = pytest.mark.slow


PROGRAM = Path(__file__).with_name("program.py")


class Process:
    """program.py, running."""

    def __init__(self, dsn: str, capacity: int, shutdown_seconds: float) -> None:
        arguments = [sys.executable, "-u", str(PROGRAM), dsn, str(capacity), str(shutdown_seconds)]
        self._process = subprocess.Popen(
            arguments, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        )
        self.said: list[str] = []
        self.logged: list[str] = []
        self._readers = [
            threading.Thread(target=self._read, args=pair, daemon=True)
            for pair in ((self._process.stdout, self.said), (self._process.stderr, self.logged))
        ]
        for reader in self._readers:
            reader.start()

    def _read(self, pipe: Any, lines: list[str]) -> None:
        with pipe:
            lines.extend(line.rstrip() for line in pipe)

    def send(self, number: signal.Signals) -> None:
        self._process.send_signal(number)

    def has_said(self, line: str) -> bool:
        return line in self.said

    def has_logged(self, part: str) -> bool:
        return any(part in line for line in self.logged)

    def end(self) -> int:
        """The exit code, once all output is read."""
        code = self._process.wait(PATIENCE)
        for reader in self._readers:
            reader.join(PATIENCE)
        return code

    def kill(self) -> None:
        self._process.kill()
        self._process.wait()


@pytest.fixture
def start(dsn: str) -> Iterator[Callable[[int, float], Process]]:
    processes: list[Process] = []

    def start(capacity: int, shutdown_seconds: float) -> Process:
        processes.append(Process(dsn, capacity, shutdown_seconds))
        return processes[-1]

    yield start
    for process in processes:
        process.kill()


@pytest.fixture
def door(tmp_path: Path) -> Path:
    return tmp_path / "door"


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_running_jobs_finish_and_no_new_ones_start(
    client: Client, start: Callable[..., Process], door: Path, number: signal.Signals
) -> None:
    ids = [
        client.enqueue_job("mail", str(door), job_type=kind)
        for kind in ("sync", "async", "process")
    ]
    process = start(3, 60)
    for job_id in ids[:2]:
        wait_until(lambda job_id=job_id: process.has_said(f"begun {job_id}"))
    wait_until(lambda: client.get_job(ids[2]).progress)
    later = client.enqueue_job("mail", str(door), job_type="sync")
    process.send(number)
    wait_until(lambda: process.has_logged("is stopping, 3 jobs still running"))
    door.touch()
    assert process.end() == 0
    assert process.said[-1] == "returned"
    assert [str(client.get_job(job_id).state) for job_id in ids] == ["completed"] * 3
    assert client.get_job(later).worker_id is None


def test_jobs_that_outlast_shutdown_are_released_without_an_attempt(
    client: Client, start: Callable[..., Process], door: Path
) -> None:
    ids = [
        client.enqueue_job("mail", str(door), job_type=kind)
        for kind in ("sync", "async", "process")
    ]
    process = start(3, 0.1)
    for job_id in ids[:2]:
        wait_until(lambda job_id=job_id: process.has_said(f"begun {job_id}"))
    wait_until(lambda: client.get_job(ids[2]).progress)
    process.send(signal.SIGTERM)
    assert process.end() == 0
    assert process.has_said(f"interrupted {ids[1]}")
    assert process.has_logged(
        f"job {ids[0]} of queue mail is released, since its handler ends with the process"
    )
    for job in map(client.get_job, ids):
        assert (job.state, job.attempt, job.error_message) == ("retry", 0, None)
    claimed = []
    wait_until(
        lambda: claimed.extend(client.claim_job_batch("next", ["mail"])) or len(claimed) == 3
    )


def test_a_program_has_its_own_signal_handlers_again_after_a_run(dsn: str, client: Client) -> None:
    worker = Worker(dsn)
    worker.handler("mail")(lambda job: None)
    numbers = (signal.SIGTERM, signal.SIGINT)
    at_first = [signal.getsignal(number) for number in numbers]
    try:
        for handler in (signal.SIG_IGN, lambda number, frame: None):
            for number in numbers:
                signal.signal(number, handler)
            worker.run(burst=True)
            assert [signal.getsignal(number) for number in numbers] == [handler] * 2
    finally:
        for number, handler in zip(numbers, at_first, strict=True):
            signal.signal(number, handler)
    worker.run(burst=True)
    assert [signal.getsignal(number) for number in numbers] == at_first


def test_a_second_signal_stops_the_worker_at_once(
    client: Client, start: Callable[..., Process], door: Path
) -> None:
    job_id = client.enqueue_job("mail", str(door), job_type="async")
    process = start(3, 3600)
    wait_until(lambda: process.has_said(f"begun {job_id}"))
    process.send(signal.SIGINT)
    wait_until(lambda: process.has_logged("is stopping, 1 jobs still running"))
    time.sleep(SAME_REQUEST)
    process.send(signal.SIGINT)
    assert process.end() == 0
    job = client.get_job(job_id)
    assert (job.state, job.attempt) == ("retry", 0)


def test_claimed_but_unstarted_jobs_are_released(
    dsn: str, client: Client, conn: psycopg.Connection[Any]
) -> None:
    """The claim waits for a lock when the worker is stopped, and then brings a job."""
    seen: list[int] = []
    worker = Worker(dsn, maintenance=False)  # which could meet the lock first
    worker.handler("orders")(lambda job: seen.append(job.id))
    job_id = client.enqueue_job("orders", singleton_key="a")
    conn.execute("begin")
    lock_job_states(conn, allow_reads=True)
    with running(worker) as it:
        wait_until(lambda: waits_for_a_lock(dsn, "report_and_claim"))
        it.stop()
        wait_until(worker._supervisor.lifecycle.stopping.is_set)
        conn.execute("rollback")
        it.join()
    job = client.get_job(job_id)
    assert (job.state, job.attempt, seen) == ("pending", 0, [])


@pytest.mark.parametrize("end", ["stopped", "cancelled"])
def test_a_queued_async_job_does_not_start_after_stop_or_cancel(dsn, client, monkeypatch, end):
    monkeypatch.setattr("pgbaton._runtime.timing.LOOP_PATIENCE", 600.0)
    seen = []
    worker = Worker(dsn)
    first, second = client.enqueue_batch("mail", range(2))

    @worker.handler("mail")
    async def handle(job):
        seen.append(job.id)
        [run] = [run for run in consumer_of(worker).context.slots.runs() if run.job.id == second]
        worker.stop(now=True) if end == "stopped" else client.cancel_jobs(job_ids=[second])
        wait_until(lambda: run.cancel_reason)

    worker.run(burst=True)
    job = client.get_job(second)
    assert seen == [first]
    assert (job.state, job.attempt) == (("retry", 0) if end == "stopped" else ("stopped", 1))


def test_a_worker_can_be_stopped_while_it_begins(
    dsn: str, client: Client, conn: psycopg.Connection[Any]
) -> None:
    worker = Worker(dsn)
    worker.handler("mail")(lambda job: None)
    conn.execute("begin")
    block_heartbeats(conn)
    with running(worker) as it:
        wait_until(lambda: waits_for_a_lock(dsn, "worker_heartbeat"))
        it.stop()
        it.join()
    conn.execute("rollback")


def test_a_run_that_is_cancelled_while_it_begins_leaves_nothing_behind(
    dsn: str, client: Client, conn: psycopg.Connection[Any]
) -> None:
    worker = Worker(dsn)
    worker.handler("mail")(lambda job: None)
    conn.execute("begin")
    block_heartbeats(conn)

    async def program() -> None:
        task = asyncio.create_task(worker.run_async())
        while not await asyncio.to_thread(waits_for_a_lock, dsn, "worker_heartbeat"):
            pass
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        assert asyncio.all_tasks() == {asyncio.current_task()}

    asyncio.run(program())
    assert not waits_for_a_lock(dsn, "worker_heartbeat")
    conn.execute("rollback")
    assert client.list_workers() == []


def test_a_run_that_is_cancelled_again_leaves_no_process_and_no_connection(
    dsn: str, client: Client
) -> None:
    """The program would wait for the process when it ends, and the process for the program."""
    worker = Worker(dsn)
    worker.handler("mail", process=True)(process_handlers.work)
    job_id = client.enqueue_job("mail", "pid")

    async def program() -> None:
        task = asyncio.create_task(worker.run_async())
        await asyncio.to_thread(wait_for_state, client, job_id, "completed")
        consumer, loop = consumer_of(worker), worker._supervisor.loop
        may_end = threading.Event()
        loop.call_soon_threadsafe(may_end.wait, PATIENCE)
        task.cancel()
        while not worker._supervisor._is_stopped:
            await asyncio.sleep(0)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        may_end.set()
        wait_until(loop.is_closed)
        assert consumer.context.database._connection.closed
        assert not consumer.waiter.listener.is_up

    asyncio.run(program())
    with pytest.raises(ProcessLookupError):
        os.kill(client.get_job(job_id).result, 0)


def waits_for_a_lock(dsn: str, what: str) -> bool:
    with psycopg.connect(dsn) as conn:
        found = conn.execute(
            "select from pg_stat_activity where datname = current_database()"
            " and wait_event_type = 'Lock' and query like %s",
            [f"%{what}%"],
        ).fetchone()
    return found is not None


def test_a_stopped_worker_is_no_longer_listed(
    dsn: str, client: Client, conn: psycopg.Connection[Any]
) -> None:
    worker = Worker(dsn, worker_id="leaving")
    worker.handler("mail")(lambda job: None)
    with running(worker) as it:
        wait_until(lambda: [w.asleep_at for w in client.list_workers()] not in ([], [None]))
        it.stop()
        it.join()
    assert client.list_workers() == []
    assert idle_workers(conn) == 0


@pytest.mark.parametrize("way", ["a lock", "a server that hangs"])
def test_shutdown_ends_in_time_whatever_the_server_does(
    dsn: str, client: Client, conn: psycopg.Connection[Any], way: str
) -> None:
    worker = Worker(dsn, shutdown_timeout=timedelta(milliseconds=100))
    worker.handler("mail")(lambda job: None)
    backends: list[int] = []
    with running(worker) as it:
        wait_until(lambda: [w.asleep_at for w in client.list_workers()] not in ([], [None]))
        conn.execute("begin")
        lock_idle_workers(conn)
        try:
            worker._supervisor.loop.call_soon_threadsafe(consumer_of(worker).context.wake.set)
            wait_until(lambda: waits_for_a_lock(dsn, ""))
            if way != "a lock":
                backends += [
                    pid for (pid,) in conn.execute(
                        "select pid from pg_stat_activity where datname = current_database()"
                        " and (wait_event_type = 'Lock' or application_name = 'pgbaton listener')"
                    )
                ]  # fmt: skip
                for pid in backends:
                    os.kill(pid, signal.SIGSTOP)
            it.stop()
            it.join()
        finally:
            for pid in backends:
                os.kill(pid, signal.SIGCONT)
            conn.execute("rollback")


def test_a_database_call_is_retried_after_call_timeout(
    dsn: str, client: Client, conn: psycopg.Connection[Any], caplog
) -> None:
    # A slow call at the start is not repeated, so the first connection has a timeout of its own.
    first = iter([psycopg.conninfo.make_conninfo(dsn, options="-c statement_timeout=60s")])
    worker = Worker(
        lambda: next(first, dsn), call_timeout=timedelta(milliseconds=200), maintenance=False
    )
    worker.handler("mail")(lambda job: None)
    conn.execute("begin")
    lock_idle_workers(conn)
    with running(worker):
        wait_until(lambda: waits_for_a_lock(dsn, "wait_for_subscriptions"))
        backend = consumer_of(worker).context.database._connection.info.backend_pid
        conn.execute("select pg_terminate_backend(%s)", [backend])
        wait_until(lambda: caplog.text.count("due to statement timeout") >= 2)
        conn.execute("rollback")
        wait_for_state(client, client.enqueue_job("mail"), "completed")


def test_stop_applies_before_the_first_run_and_is_ignored_between_runs(
    dsn: str, client: Client
) -> None:
    worker = Worker(dsn)
    worker.handler("mail")(lambda job: None)
    waiting = client.enqueue_job("mail")
    worker.stop()
    assert worker.run() == Counts()
    assert client.get_job(waiting).state == "pending"
    for _ in range(2):  # a worker may run again
        job_id = client.enqueue_job("mail")
        with running(worker):
            wait_for_state(client, job_id, "completed")
        worker.stop()


def test_a_thread_that_is_stopped_at_any_moment_of_its_start_ends(dsn: str) -> None:
    for number in range(20):
        worker = Worker(dsn)
        worker.handler("mail")(lambda job: None)
        it = Running(worker)
        time.sleep(number / 1000)  # any moment will do
        it.stop()
        it.join()


def test_a_stop_before_the_first_run_applies_to_all_queues(dsn: str, client: Client) -> None:
    client.create_queue("post")
    worker = Worker(dsn, queue_capacity={"post": 1})
    for queue in ("mail", "post"):
        worker.handler(queue)(lambda job: None)
    worker.stop(now=True)
    client.enqueue_job("post")
    assert worker.run(burst=True) == Counts()


def test_a_worker_runs_once_at_a_time(dsn: str, client: Client) -> None:
    worker = Worker(dsn)
    worker.handler("mail")(lambda job: None)
    with running(worker):
        wait_until(lambda: worker._supervisor)
        with pytest.raises(ValueError, match="is already running"):
            asyncio.run(worker.run_async())


def test_a_cancelled_run_gives_its_jobs_back(dsn: str, client: Client) -> None:
    """run_async inside another program, which ends its tasks in its own way."""
    begun = asyncio.Event()
    worker = Worker(dsn)

    @worker.handler("mail")
    async def handle(job: RunningJob) -> None:
        begun.set()
        await asyncio.Event().wait()

    job_id = client.enqueue_job("mail")

    async def program() -> None:
        task = asyncio.create_task(worker.run_async())
        await begun.wait()
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task

    asyncio.run(program())
    job = client.get_job(job_id)
    assert (job.state, job.attempt) == ("retry", 0)
