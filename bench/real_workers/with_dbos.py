"""A partitioned queue of DBOS, one workflow of a key at a time. The options are the queue's."""

from __future__ import annotations

import threading
import time
from importlib.metadata import version

import psycopg
from dbos import DBOS

from .base import QUEUE, Backlog, Calls, Connection, System, Trial, numbers
from .meter import Meter

APPLICATION = "bench"
WORKFLOW = "handle"
# Workflows with the same creation time run in the order of their ids.
ENQUEUE = """
    select count(dbos.enqueue_workflow(
        %(workflow)s, %(queue)s, array[to_json(i)], workflow_id => lpad(i::text, 9, '0'),
        queue_partition_key => (%(keys)s::text[])[i + 1 - %(first)s],
        application_name => %(application)s
    ))
    from generate_series(%(first)s::integer, %(last)s::integer) as i
"""


class Dbos(System):
    def version(self) -> str:
        return f"DBOS {version('dbos')}"

    def fill(self, dsn: str, backlog: Backlog) -> None:
        configure(dsn)
        DBOS.launch()
        DBOS.destroy()
        with psycopg.connect(dsn) as conn:
            enqueue_from(conn, 0, backlog.keys_of_jobs())

    def enqueue(self, conn: Connection, number: int, key: str | None) -> None:
        enqueue_from(conn, number, [key])

    def work(self, trial: Trial) -> Calls:
        is_over = threading.Event()
        meter = Meter(trial.cell, is_over.set)

        def handle(i: int) -> None:
            if is_over.is_set():
                threading.Event().wait()  # until the process exits
            meter.handle(i)

        configure(trial.dsn)
        DBOS.workflow(name=WORKFLOW)(handle)
        DBOS.launch()
        DBOS.register_queue(QUEUE, partition_concurrency=1, **trial.cell.options)
        is_over.wait()
        # A graceful stop would first run all that it has claimed, a workflow of every key.
        with psycopg.connect(trial.dsn, autocommit=True) as conn:
            while self.completed(conn, trial.cell.backlog) != set(meter.calls.numbers):
                time.sleep(0.1)
        return meter.calls

    def completed(self, conn: Connection, backlog: Backlog) -> set[int]:
        return numbers(
            conn, "select workflow_uuid from dbos.workflow_status where status = 'SUCCESS'"
        )


def enqueue_from(conn: Connection, first: int, keys: list[str | None]) -> None:
    names = {"workflow": WORKFLOW, "queue": QUEUE, "application": APPLICATION}
    conn.execute(ENQUEUE, {**names, "keys": keys, "first": first, "last": first + len(keys) - 1})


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
