"""No queue: one update and one commit for each job, the bound for any worker on one key."""

from __future__ import annotations

import threading

import psycopg

from .base import Backlog, Calls, Connection, System, Trial, numbers
from .meter import Meter


class BareLoop(System):
    def version(self) -> str:
        return "a bare loop on libpq"

    def fill(self, dsn: str, backlog: Backlog) -> None:
        with psycopg.connect(dsn) as conn:
            conn.execute("create table mark (id integer primary key, done bigint)")
            conn.execute("insert into mark values (1, 0)")

    def work(self, trial: Trial) -> Calls:
        is_over = threading.Event()
        meter, number = Meter(trial.cell, is_over.set), 0
        with psycopg.connect(trial.dsn, autocommit=True) as conn:
            conn.pgconn.prepare(b"mark", b"update mark set done = done + 1 where id = 1")
            while not is_over.is_set():
                meter.handle(number)
                conn.pgconn.exec_prepared(b"mark", [])
                number += 1
        return meter.calls

    def completed(self, conn: Connection, backlog: Backlog) -> set[int]:
        return numbers(conn, "select generate_series(0, done - 1) from mark")


SYSTEM = BareLoop()
