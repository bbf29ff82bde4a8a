"""pgbaton's Worker. The options are its arguments."""

from __future__ import annotations

from contextlib import ExitStack
from importlib.metadata import version

import psycopg

from pgbaton import Client, RunningJob, Worker, task
from pgbaton.install import install

from . import production
from .base import QUEUE, Backlog, Calls, Connection, System, Trial, numbers
from .meter import Meter

JOB_TYPE = "handle"
PRODUCERS = 4


class Pgbaton(System):
    def version(self) -> str:
        return f"pgbaton {version('pgbaton')}"

    def fill(self, dsn: str, backlog: Backlog) -> None:
        install(dsn)
        if backlog.production:
            production.fill(dsn, backlog.jobs)
            return
        with Client(dsn) as client:
            if backlog.keys:
                client.create_fifo_queue(QUEUE)
            else:
                client.create_queue(QUEUE)
            if backlog.singly:
                enqueue_singly(dsn, backlog)
                return
            payloads = [{"i": i} for i in range(backlog.jobs)]
            keys = backlog.keys_of_jobs() if backlog.keys else None
            client.enqueue_batch(QUEUE, payloads, keys, job_type=JOB_TYPE)

    def enqueue(self, conn: Connection, number: int, key: str | None) -> None:
        conn.execute(
            "select pgbaton.enqueue_job(%s, %s::jsonb, singleton_key => %s, job_type => %s)",
            (QUEUE, f'{{"i": {number}}}', key, JOB_TYPE),
        )

    def work(self, trial: Trial) -> Calls:
        is_production = trial.cell.backlog.production
        dsn = production.worker_dsn(trial.dsn) if is_production else trial.dsn
        worker = Worker(dsn, **trial.cell.options)
        meter = Meter(trial.cell, worker.stop)

        async def in_loop(job: RunningJob) -> None:
            await meter.handle_async(job.payload["i"])

        def in_thread(job: RunningJob) -> None:
            meter.handle(job.payload["i"])

        def add_task(queue: str, job_type: str) -> None:
            async def as_task(i: int) -> None:
                await meter.handle_async(i)

            worker.add(task(queue, job_type)(as_task))

        if is_production:
            for queue, job_type in production.TASKS:
                add_task(queue, job_type)
        elif trial.cell.handler == "task":
            add_task(QUEUE, JOB_TYPE)
        else:
            worker.handler(QUEUE)(in_thread if trial.cell.handler == "thread" else in_loop)
        worker.run()
        return meter.calls

    def completed(self, conn: Connection, backlog: Backlog) -> set[int]:
        return numbers(
            conn, "select payload ->> 'i' from pgbaton.finished_jobs where state = 'completed'"
        )


def enqueue_singly(dsn: str, backlog: Backlog) -> None:
    """One transaction for each job, from several sessions in turn, as web requests would."""
    with ExitStack() as stack:
        sessions = [
            stack.enter_context(
                psycopg.connect(dsn, autocommit=True, options="-c synchronous_commit=off")
            )
            for _ in range(PRODUCERS)
        ]
        for i, key in enumerate(backlog.keys_of_jobs()):
            SYSTEM.enqueue(sessions[i % PRODUCERS], i, key)


SYSTEM = Pgbaton()
