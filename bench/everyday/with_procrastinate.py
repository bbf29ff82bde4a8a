"""Procrastinate's worker on psycopg. Keys are its locks."""

from __future__ import annotations

from importlib.metadata import version

import psycopg
from procrastinate import App, PsycopgConnector
from procrastinate.schema import SchemaManager

from bench.real_workers.base import Connection

from .base import CONCURRENCY, TASKS, Job, System, Variant
from .journal import Journal

ENQUEUE = """
    select procrastinate_defer_jobs_v1(
        array[row(%s, %s, 0, %s, null, %s::jsonb, null)::procrastinate_job_to_defer_v1]
    )
"""


class Procrastinate(System):
    def version(self) -> str:
        return f"Procrastinate {version('procrastinate')}"

    def install(self, dsn: str, variant: Variant) -> None:
        with psycopg.connect(dsn, autocommit=True) as conn:
            conn.execute(SchemaManager.get_schema())

    def enqueue(self, conn: Connection, job: Job) -> None:
        conn.execute(ENQUEUE, [job.queue, job.task, job.global_key, job.payload])

    def work(self, dsn: str, journal: Journal) -> None:
        async def handle(i: int, ms: float) -> None:
            await journal.handle(i, ms)

        app = App(connector=PsycopgConnector(conninfo=dsn))
        for queue, task in TASKS:
            app.task(name=task, queue=queue)(handle)
        journal.note_ready()
        app.run_worker(concurrency=CONCURRENCY)


SYSTEM = Procrastinate()
