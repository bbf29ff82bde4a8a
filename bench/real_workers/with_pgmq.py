"""pgmq's read_grouped_head, from the SQL in its PyPI package. The option `qty` is the batch size.

pgmq has no worker, so this is the loop that its users write: read, handle in turn, delete. It has
no concurrency, job types or lease renewal, and keeps no results or history. A failed message is
made visible again. The package's client lacks this read, so the loop calls SQL directly. It polls
an empty queue without a pause.
"""

from __future__ import annotations

import threading

import psycopg
from pgmq.install import get_embedded_install_sql, get_embedded_sql_version
from psycopg.types.json import Jsonb

from .base import QUEUE, Backlog, Calls, Connection, System, Trial, numbers
from .meter import Meter

SEND = """
    select count(*) from pgmq.send_batch(
        %s,
        array(select jsonb_build_object('i', n - 1) from generate_series(1, %s::integer) as n),
        array(select jsonb_build_object('x-pgmq-group', key) from unnest(%s::text[]) as key)
    )
"""
# One message of each group at most, so the order of the rows does not matter.
READ = "select msg_id, read_ct, message from pgmq.read_grouped_head(%s, vt => 30, qty => %s::int)"
RETRY = "select count(*) from pgmq.set_vt(%s, %s::bigint[], 0)"
DELETE = "select count(*) from pgmq.delete(%s, %s::bigint[])"


class Pgmq(System):
    def version(self) -> str:
        return f"pgmq {get_embedded_sql_version()}"

    def fill(self, dsn: str, backlog: Backlog) -> None:
        with psycopg.connect(dsn) as conn:
            conn.execute(get_embedded_install_sql())
            conn.execute("select pgmq.create(%s)", (QUEUE,))
            conn.execute("select pgmq.create_fifo_index(%s)", (QUEUE,))
            conn.execute(SEND, (QUEUE, backlog.jobs, backlog.keys_of_jobs()))

    def enqueue(self, conn: Connection, number: int, key: str | None) -> None:
        conn.execute(
            "select pgmq.send(%s, %s, %s)",
            (QUEUE, Jsonb({"i": number}), Jsonb({"x-pgmq-group": key})),
        )

    def work(self, trial: Trial) -> Calls:
        is_over = threading.Event()
        meter = Meter(trial.cell, is_over.set)
        with psycopg.connect(trial.dsn, autocommit=True) as conn:
            while not is_over.is_set():
                rows = conn.execute(READ, (QUEUE, trial.cell.options["qty"])).fetchall()
                done, failed = [], []
                for message_id, attempt, message in rows:
                    if trial.cell.backlog.fails(message["i"], attempt):
                        failed.append(message_id)
                    else:
                        meter.handle(message["i"])
                        done.append(message_id)
                conn.execute(DELETE, (QUEUE, done))
                if failed:
                    conn.execute(RETRY, (QUEUE, failed))
        return meter.calls

    def completed(self, conn: Connection, backlog: Backlog) -> set[int]:
        left = numbers(conn, f"select message ->> 'i' from pgmq.q_{QUEUE}")
        return set(range(backlog.jobs)) - left


SYSTEM = Pgmq()
