"""Measures how long an upgrade from another checkout keeps calls waiting, and prints a table.

Half of the stored jobs are finished and half are live. All have keys, so each has a row of its own.
"""

from __future__ import annotations

import argparse
import statistics
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Event

import psycopg

from bench.server import SETTINGS, Connection
from bench.sql.instructions import install_script
from pgbaton import embedded
from pgbaton.install import upgrade

BATCH = 1000
ENQUEUE = f"""
    select count(*) from pgbaton.enqueue_batch(
        'stored', array_fill(jsonb '{{"order": 17}}', array[{BATCH}]),
        array(select n::text from generate_series(1, {BATCH}) as n)
    )
"""
FINISH = f"""
    select count(*) from (
        select array_agg(id) as ids, min(lease_token) as token
        from pgbaton.claim_job_batch('filler', '{{stored}}', batch_size => {BATCH})
    ) as c, pgbaton.complete_jobs(c.ids, c.token)
"""
CALLS = (
    "select pgbaton.enqueue_job('busy', singleton_key => 'k')",
    "select pgbaton.complete_job(id, lease_token => lease_token)"
    " from pgbaton.claim_job_batch('worker', '{busy}')",
)
IS_LOCKED = "select from pg_locks where relation = %s and mode = 'AccessExclusiveLock' and granted"


def fill(conn: Connection, jobs: int) -> None:
    conn.execute("select pgbaton.create_fifo_queue('stored'), pgbaton.create_fifo_queue('busy')")
    for number in range(jobs // BATCH):
        conn.execute(ENQUEUE.encode())
        if number < jobs // BATCH // 2:
            assert conn.execute(FINISH.encode()).fetchall() == [(BATCH,)]
    conn.execute("vacuum analyze")


def longest_call(conn: Connection, is_over: Event) -> float:
    longest = 0.0
    while not is_over.wait(0.005):
        for call in CALLS:
            began = time.monotonic()
            conn.execute(call)
            longest = max(longest, time.monotonic() - began)
    return longest


def time_locked(conn: Connection, is_over: Event) -> float:
    [[table]] = conn.execute("select 'pgbaton.job'::regclass::oid").fetchall()
    times = []
    while not is_over.wait(0.005):
        if conn.execute(IS_LOCKED, [table]).rowcount:
            times.append(time.monotonic())
    return times[-1] - times[0] if times else 0.0


def during_upgrade(dsn: str, watch: Callable[[Connection, Event], float]) -> float:
    is_over = Event()
    with psycopg.connect(dsn, autocommit=True) as conn, ThreadPoolExecutor(1) as threads:
        watching = threads.submit(watch, conn, is_over)
        try:
            upgrade(dsn)
        finally:
            is_over.set()
        return watching.result()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checkout", type=Path, help="has the version to start from")
    parser.add_argument("--jobs", type=int, nargs="+", default=[10_000, 1_000_000])
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--idle", action="store_true", help="time the locks, without any calls")
    args = parser.parse_args()
    watch = time_locked if args.idle else longest_call
    with tempfile.TemporaryDirectory() as folder:
        script = install_script(args.checkout, Path(folder))
    print(f"| Jobs | {'Locked' if args.idle else 'Longest call'}, median s |\n|--:|--:|")
    with (
        embedded.temporary_server(settings=SETTINGS) as server,
        psycopg.connect(server.dsn(), autocommit=True) as admin,
    ):
        for jobs in args.jobs:
            admin.execute("create database earlier")
            with psycopg.connect(server.dsn(dbname="earlier"), autocommit=True) as conn:
                conn.execute(script.encode())
                fill(conn, jobs)
            seconds = []
            for _ in range(args.runs):
                admin.execute("create database upgraded template earlier strategy file_copy")
                seconds.append(during_upgrade(server.dsn(dbname="upgraded"), watch))
                admin.execute("drop database upgraded with (force)")
            admin.execute("drop database earlier with (force)")
            print(f"| {jobs:,} | {statistics.median(seconds):.2f} |", flush=True)


if __name__ == "__main__":
    main()
