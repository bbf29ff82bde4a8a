"""Workloads that measure the locks of keys: concurrent web transactions and bulk enqueues."""

from __future__ import annotations

import statistics
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any, NamedTuple

import psycopg

from bench.server import Bench, Cost

OPEN_SECONDS = 0.02  # the application's own work in each transaction
ENQUEUE = "select pgbaton.enqueue_job(%s, singleton_key => %s)"
WAITING = "select from pg_stat_activity where wait_event in ('advisory', 'transactionid', 'tuple')"


class WebRun(NamedTuple):
    """One run of concurrent clients. Lock waits are sampled 20 times a second."""

    per_second: float
    deadlocks: int
    lock_waits: int


def web_client(
    dsn: str, queue: str, jobs: int, seconds: float, start: threading.Barrier
) -> tuple[float, int]:
    """Enqueues for new keys, one call each; returns its commits a second and its deadlocks."""
    commits = deadlocks = 0
    with psycopg.connect(dsn) as conn:
        conn.execute(ENQUEUE, (queue, uuid.uuid4().hex))  # compiles the functions
        conn.commit()
        start.wait()
        began = time.monotonic()
        while (elapsed := time.monotonic() - began) < seconds:
            try:
                for key in sorted(uuid.uuid4().hex for _ in range(jobs)):
                    conn.execute(ENQUEUE, (queue, key if queue == "ordered" else None))
                    time.sleep(OPEN_SECONDS / jobs)
                conn.commit()
                commits += 1
            except psycopg.errors.DeadlockDetected:
                conn.rollback()
                deadlocks += 1
    return commits / elapsed, deadlocks


def web_run(bench: Bench, queue: str, connections: int, jobs: int) -> WebRun:
    """Runs the clients on one queue of a fresh database."""
    start = threading.Barrier(connections + 1, timeout=60)
    seconds = max(1.0, 5 * bench.scale)
    waits = 0
    with (
        bench.database() as database,
        bench.connect(database) as observer,
        ThreadPoolExecutor(connections) as pool,
    ):
        client = partial(web_client, bench.server.dsn(dbname=database), queue, jobs, seconds, start)
        clients = [pool.submit(client) for _ in range(connections)]
        start.wait()
        while not all(each.done() for each in clients):
            waits += observer.execute(WAITING).rowcount
            time.sleep(0.05)
    rates, deadlocks = zip(*(each.result() for each in clients), strict=True)
    return WebRun(sum(rates), sum(deadlocks), waits)


def web_transactions(bench: Bench, connections: int, jobs: int) -> dict[str, Any]:
    """Transactions a second on a FIFO queue, alternating with keyless jobs of a standard queue."""
    fifo, standard = [], []
    for _ in range(bench.runs):
        fifo.append(web_run(bench, "ordered", connections, jobs))
        standard.append(web_run(bench, "plain", connections, jobs))
    ratios = [a.per_second / b.per_second for a, b in zip(fifo, standard, strict=True)]
    return {
        "runs": bench.runs,
        "transactions_per_s": round(statistics.median(run.per_second for run in fifo)),
        "standard_per_s": round(statistics.median(run.per_second for run in standard)),
        "ratio": round(statistics.median(ratios), 3),
        "ratio_spread": [round(min(ratios), 3), round(max(ratios), 3)],
        "deadlocks": sum(run.deadlocks for run in fifo),
        "lock_waits": sum(run.lock_waits for run in fifo),
    }


def import_keys(bench: Bench, database: str, keys: int) -> None:
    """One empty job for each key, in batches of 1,000 and one transaction."""
    with bench.connect(database) as conn, conn.transaction():
        for first in range(0, keys, 1000):
            conn.execute(
                "select count(*) from pgbaton.enqueue_batch('ordered',"
                " array_fill('{}'::jsonb, '{1000}'),"
                " array(select 'key-' || %s + n from generate_series(1, 1000) as n))",
                (first,),
            )


def new_keys(bench: Bench, keys: int) -> list[Cost]:
    """The cost of importing new keys, in each run."""
    costs = []
    for _ in range(bench.runs):
        with bench.database() as database:
            costs.append(bench.measure(database, keys, partial(import_keys, bench, database, keys)))
    return costs
