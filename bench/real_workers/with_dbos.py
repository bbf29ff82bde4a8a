"""A partitioned queue of DBOS, one workflow of a key at a time. The options are the queue's.

It retries only steps, so a job that fails runs one. The other jobs are spared that cost.
"""

from __future__ import annotations

import threading
import time
from importlib.metadata import version

import psycopg
from dbos import DBOS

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

APPLICATION = "bench"
# Workflows with the same creation time run in the order of their ids.
ENQUEUE = """
    select count(dbos.enqueue_workflow(
        workflow, %s, array[to_json(i)], workflow_id => lpad(i::text, 9, '0'),
        queue_partition_key => key, application_name => %s
    ))
    from unnest(%s::integer[], %s::text[], %s::text[]) as j (i, key, workflow)
"""


class Dbos(System):
    def version(self) -> str:
        return f"DBOS {version('dbos')}"

    def fill(self, dsn: str, backlog: Backlog) -> None:
        configure(dsn)
        DBOS.launch()
        DBOS.destroy()
        with psycopg.connect(dsn) as conn:
            jobs = list(range(backlog.jobs)), backlog.keys_of_jobs(), backlog.types_of_jobs()
            conn.execute(ENQUEUE, (QUEUE, APPLICATION, *jobs))

    def enqueue(self, conn: Connection, number: int, key: str | None) -> None:
        conn.execute(ENQUEUE, (QUEUE, APPLICATION, [number], [key], [JOB_TYPE]))

    def work(self, trial: Trial) -> Calls:
        is_over = threading.Event()
        meter = Meter(trial.cell, is_over.set)
        backlog = trial.cell.backlog
        failed: set[int] = set()

        def fail_once(i: int) -> None:
            if i not in failed:
                failed.add(i)
                raise PlannedFailure

        step = DBOS.step(retries_allowed=True, interval_seconds=0)(fail_once)

        def add_workflow(name: str) -> None:
            def handle(i: int) -> dict[str, int] | None:
                if is_over.is_set():
                    threading.Event().wait()  # until the process exits
                if backlog.fails(i, attempt=1):
                    step(i)
                meter.handle(i)
                return backlog.result(i)

            DBOS.workflow(name=name)(handle)

        configure(trial.dsn)
        for name in backlog.type_names():
            add_workflow(name)
        DBOS.launch()
        DBOS.register_queue(QUEUE, partition_concurrency=1, **trial.cell.options)
        is_over.wait()
        # A graceful stop would first run all that it has claimed, a workflow of every key.
        with psycopg.connect(trial.dsn, autocommit=True) as conn:
            while self.completed(conn, backlog) != set(meter.calls.numbers):
                time.sleep(0.1)
        return meter.calls

    def completed(self, conn: Connection, backlog: Backlog) -> set[int]:
        return numbers(
            conn, "select workflow_uuid from dbos.workflow_status where status = 'SUCCESS'"
        )


def configure(dsn: str) -> None:
    """Without a Conductor key or OTLP, DBOS connects to nothing but the database."""
    DBOS(
        config={
            "name": APPLICATION,
            "application_version": "1",
            "system_database_url": dsn,
            "enable_otlp": False,
            "log_level": "ERROR",
        }
    )


SYSTEM = Dbos()
