"""pgbaton's Worker. The options are its arguments."""

from __future__ import annotations

from contextlib import ExitStack
from importlib.metadata import version

import psycopg

from pgbaton import Client, RunningJob, Worker, task
from pgbaton.install import install

from .base import QUEUE, Backlog, Calls, Connection, System, Trial, numbers
from .meter import Meter

JOB_TYPE = "handle"
PRODUCERS = 4


class Pgbaton(System):
    def version(self) -> str:
        return f"pgbaton {version('pgbaton')}"

    def fill(self, dsn: str, backlog: Backlog) -> None:
        install(dsn)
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
        worker = Worker(trial.dsn, **trial.cell.options)
        meter = Meter(trial.cell, worker.stop)

        async def in_loop(job: RunningJob) -> None:
            await meter.handle_async(job.payload["i"])

        def in_thread(job: RunningJob) -> None:
            meter.handle(job.payload["i"])

        async def as_task(i: int) -> None:
            await meter.handle_async(i)

        if trial.cell.handler == "task":
            worker.add(task(QUEUE, JOB_TYPE)(as_task))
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
