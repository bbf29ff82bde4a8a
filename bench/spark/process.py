"""Measures `process` beside plain Workers and beside a loop over `claim`, and prints a table.

Every time is the median of repetitions that take turns on one durable server.
"""

from __future__ import annotations

import argparse
import multiprocessing
import time
from collections.abc import Iterator
from datetime import timedelta
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any

import psycopg
from pyspark.sql import SparkSession

from bench.spark.write_and_read import SETTINGS, fresh_database, spark_session
from pgbaton import Client, RunningJob, Worker
from pgbaton.embedded import Server, temporary_server
from pgbaton.spark import claim, process

QUEUE = "bench"
TASKS = 2
KEYS = 2_000
SKEWED_JOBS = 5_000
FILL = """
    select count(*) from pgbaton.enqueue_batch(
        %(queue)s, array(select to_jsonb(n) from generate_series(%(first)s::int, %(last)s) as n),
        array(
            select case when %(is_skewed)s and n %% 5 = 0 then 'hot' else 'k' || n %% %(keys)s end
            from generate_series(%(first)s::int, %(last)s) as n
        )
    )
"""
FIRST_CLAIM_TO_LAST_END = """
    select extract(epoch from max(finished_at) - min(claimed_at))::float, count(*)
    from pgbaton.finished_jobs where queue = %s
"""


def backlog(server: Server, jobs: int, is_skewed: bool = False) -> str:
    """A new database. A skewed backlog has 200 keys, and a fifth of its jobs in one of them."""
    dsn = fresh_database(server)
    with psycopg.connect(dsn, autocommit=True) as conn:
        Client(connection=conn).create_fifo_queue(QUEUE, retry_delay=timedelta(milliseconds=50))
        given = {"queue": QUEUE, "is_skewed": is_skewed, "keys": 199 if is_skewed else KEYS}
        for first in range(0, jobs, 50_000):
            conn.execute(FILL, given | {"first": first, "last": min(first + 50_000, jobs) - 1})
        conn.execute("vacuum analyze")
    return dsn


def working_seconds(dsn: str, jobs: int) -> float:
    """By the server's clock, so without start-up."""
    with psycopg.connect(dsn) as conn:
        [(seconds, finished)] = conn.execute(FIRST_CLAIM_TO_LAST_END, [QUEUE])
    if finished != jobs:
        raise SystemExit(f"{finished} of {jobs} jobs finished")
    return float(seconds)


def nothing(job: RunningJob) -> None:
    """An empty handler."""


def plain_worker(dsn: str) -> None:
    worker = Worker(dsn)
    worker.handler(QUEUE)(nothing)
    worker.run(burst=True)


def by_workers(spark: SparkSession, dsn: str) -> None:
    context = multiprocessing.get_context("spawn")
    workers = [context.Process(target=plain_worker, args=(dsn,)) for _ in range(TASKS)]
    for worker in workers:
        worker.start()
    for worker in workers:
        worker.join()


def by_process(spark: SparkSession, dsn: str) -> None:
    process(spark, dsn, QUEUE, nothing, tasks=TASKS)


def is_transient_failure(n: int, attempt: int) -> bool:
    return n % 101 == 0 and attempt == 1


def skewed_by_process(spark: SparkSession, dsn: str, key_batch_size: int) -> None:
    def push(job: RunningJob) -> None:
        if is_transient_failure(job.payload, job.attempt):
            raise ConnectionError("503")

    process(spark, dsn, QUEUE, push, tasks=TASKS, key_batch_size=key_batch_size)


def skewed_by_claims(spark: SparkSession, dsn: str, settles: bool) -> None:
    """With key batches of 1,000. `settle` takes one Spark job, `ack` and `fail` take two."""

    def push(frames: Iterator[Any]) -> Iterator[Any]:
        for frame in frames:
            attempts = zip(frame.payload, frame.attempt, strict=True)
            errors = ["503" if is_transient_failure(int(n), a) else None for n, a in attempts]
            yield frame[["id"]].assign(error=errors)

    with Client(dsn) as client:
        while client.queue_progress([QUEUE], quick=True):
            with claim(spark, dsn, QUEUE, 50_000, partitions=TASKS, key_batch_size=1000) as held:
                if not len(held):
                    continue
                results = held.jobs.mapInPandas(push, "id bigint, error string")
                if settles:
                    held.settle(results)
                else:
                    held.ack(results.persist().where("error is null"))
                    held.fail(results.where("error is not null"))
                    results.unpersist()


SKEWED = {
    "loop over `claim`, `ack` and `fail`": partial(skewed_by_claims, settles=False),
    "loop over `claim` and `settle`": partial(skewed_by_claims, settles=True),
    "`process`": partial(skewed_by_process, key_batch_size=1),
    "`process` with key batches of 100": partial(skewed_by_process, key_batch_size=100),
}


def driver_megabytes(spark: SparkSession) -> tuple[float, float]:
    """The peak resident memory of this process, and the JVM's heap after a collection."""
    peak = Path("/proc/self/status").read_text().split("VmHWM:")[1].split()[0]
    runtime = spark.sparkContext._jvm.java.lang.Runtime.getRuntime()
    runtime.gc()
    return int(peak) / 1024, (runtime.totalMemory() - runtime.freeMemory()) / 2**20


def throughput(spark: SparkSession, server: Server, jobs: int, repetitions: int) -> Iterator[str]:
    for size in (jobs // 10, jobs):
        by_process(spark, dsn := backlog(server, size))
        python, heap = driver_megabytes(spark)
        yield f"| driver after {size:,} jobs | Python {python:.0f} MB, heap {heap:.0f} MB |"
    times = {by_process: [working_seconds(dsn, jobs)], by_workers: []}
    for way in [by_workers, *[by_process, by_workers] * (repetitions - 1)]:
        way(spark, dsn := backlog(server, jobs))
        times[way].append(working_seconds(dsn, jobs))
    workers, ours = median(times[by_workers]), median(times[by_process])
    yield f"| two plain Workers | {jobs / workers:,.0f} jobs/s |"
    yield f"| `process`, two tasks | {jobs / ours:,.0f} jobs/s, {workers / ours:.2f} of that |"


def skew(spark: SparkSession, server: Server, repetitions: int) -> Iterator[str]:
    """Whole calls, with their start-up."""
    times: dict[str, list[float]] = {name: [] for name in SKEWED}
    for name in list(SKEWED) * repetitions:
        dsn = backlog(server, SKEWED_JOBS, is_skewed=True)
        started = time.monotonic()
        SKEWED[name](spark, dsn)
        times[name].append(time.monotonic() - started)
        working_seconds(dsn, SKEWED_JOBS)
    baseline = median(next(iter(times.values())))
    for name, seconds in times.items():
        took = median(seconds)
        yield f"| skewed, {name} | {took:.1f} s, speed {baseline / took:.1f} |"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--jobs", type=int, default=300_000, help="0 measures only the skew")
    parser.add_argument("--repetitions", type=int, default=3)
    given = parser.parse_args()
    with spark_session() as session, temporary_server(settings=SETTINGS) as database:
        rows = list(
            throughput(session, database, given.jobs, given.repetitions) if given.jobs else ()
        )
        rows += skew(session, database, given.repetitions)
    print("| what | result |", "|---|---|", *rows, sep="\n")
