"""pgbaton's Worker. The options are its arguments."""

from __future__ import annotations

import logging
from contextlib import ExitStack
from datetime import timedelta
from importlib.metadata import version

import psycopg

from pgbaton import Client, NewJob, RunningJob, Worker, task
from pgbaton.install import install

from . import production
from .base import (
    JOB_TYPE,
    QUEUE,
    Backlog,
    Calls,
    Connection,
    PlannedFailure,
    System,
    Trial,
    numbers,
)
from .meter import Meter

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
            create_queue(client, backlog)
            if backlog.singly:
                enqueue_singly(dsn, backlog)
            elif backlog.job_types > 1 or backlog.tenants:
                client.enqueue_jobs(QUEUE, mixed_jobs(backlog))
            else:
                payloads = [{"i": i} for i in range(backlog.jobs)]
                keys = backlog.keys_of_jobs() if backlog.keys else None
                client.enqueue_batch(QUEUE, payloads, keys, job_type=JOB_TYPE)

    def enqueue(self, conn: Connection, number: int, key: str | None) -> None:
        conn.execute(
            "select pgbaton.enqueue_job(%s, %s::jsonb, singleton_key => %s, job_type => %s)",
            (QUEUE, f'{{"i": {number}}}', key, JOB_TYPE),
        )

    def work(self, trial: Trial) -> Calls:
        backlog = trial.cell.backlog
        dsn = production.worker_dsn(trial.dsn) if backlog.production else trial.dsn
        worker = Worker(dsn, **trial.cell.options)
        meter = Meter(trial.cell, worker.stop)

        async def in_loop(job: RunningJob) -> None:
            await meter.handle_async(job.payload["i"])

        async def with_outcome(job: RunningJob) -> dict[str, int] | None:
            number = job.payload["i"]
            if backlog.fails(number, job.attempt):
                raise PlannedFailure
            await meter.handle_async(number)
            return backlog.result(number)

        def in_thread(job: RunningJob) -> None:
            meter.handle(job.payload["i"])

        def add_task(queue: str, job_type: str) -> None:
            async def as_task(i: int) -> None:
                await meter.handle_async(i)

            worker.add(task(queue, job_type)(as_task))

        if backlog.production:
            for queue, job_type in production.TASKS:
                add_task(queue, job_type)
        elif backlog.job_types > 1 or backlog.results or backlog.fail_every:
            logging.getLogger("pgbaton").setLevel(logging.ERROR)  # as quiet as the peers
            for job_type in backlog.type_names():
                worker.handler(QUEUE, job_type)(with_outcome)
        elif trial.cell.handler == "task":
            add_task(QUEUE, JOB_TYPE)
        else:
            worker.handler(QUEUE)(in_thread if trial.cell.handler == "thread" else in_loop)
        worker.run()
        return meter.calls

    def completed(self, conn: Connection, backlog: Backlog) -> set[int]:
        query = "select payload ->> 'i' from pgbaton.finished_jobs where state = 'completed'"
        return numbers(conn, query + " and result -> 'ok' = payload -> 'i'" * backlog.results)


def create_queue(client: Client, backlog: Backlog) -> None:
    (client.create_fifo_queue if backlog.keys else client.create_queue)(QUEUE)
    if backlog.fail_every:
        client.update_queue(QUEUE, retry_delay=timedelta(0))
    if backlog.max_attempts:
        client.update_queue(QUEUE, max_attempts=backlog.max_attempts)
    if backlog.max_running:
        client.set_queue_limits(QUEUE, max_running=backlog.max_running)
    if backlog.tenants:
        client.set_tenant_mode(QUEUE)


def mixed_jobs(backlog: Backlog) -> list[NewJob]:
    """Tenants take turns like the keys, so a key has one tenant if the counts divide evenly."""
    jobs = zip(backlog.keys_of_jobs(), backlog.types_of_jobs(), strict=True)
    return [
        {
            "payload": {"i": i},
            "singleton_key": key,
            "job_type": job_type,
            "tags": [f"tenant:{i % backlog.tenants}"] if backlog.tenants else [],
        }
        for i, (key, job_type) in enumerate(jobs)
    ]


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
