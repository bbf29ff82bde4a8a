"""Measures `map_rows` beside `enqueue`, `process`, `outcomes` and a join, and prints a table.

Each time covers a new queue, the work with a trivial handler, and writing the answered rows as
Parquet. It is the median of repetitions that take turns on one durable server.
"""

from __future__ import annotations

import argparse
import tempfile
import time
from collections.abc import Callable, Iterator
from statistics import median

from pyspark.sql import DataFrame, SparkSession

from bench.spark.process import KEYS, QUEUE, TASKS, driver_megabytes
from bench.spark.write_and_read import SETTINGS, fresh_database, spark_session
from pgbaton import Client, RunningJob
from pgbaton.embedded import Server, temporary_server
from pgbaton.spark import enqueue, map_rows, outcomes, process

WRITE = {"key": "customer", "order_by": "n", "partitions": TASKS}
RESULT = "twice bigint"
Way = Callable[[DataFrame, str], DataFrame]


def double(job: RunningJob) -> dict[str, int]:
    return {"twice": 2 * job.payload["n"]}


def by_map_rows(df: DataFrame, dsn: str) -> DataFrame:
    return map_rows(df, dsn, QUEUE, double, id="event", result_schema=RESULT, tasks=TASKS, **WRITE)


def by_hand(df: DataFrame, dsn: str) -> DataFrame:
    """It neither checks the ids nor keeps the rows or their order."""
    spark = df.sparkSession
    with Client(dsn) as client:
        client.create_fifo_queue(QUEUE)
    run = enqueue(df, dsn, QUEUE, dedup="event", **WRITE)
    process(spark, dsn, QUEUE, double, tasks=TASKS, payload_schema=df.schema)
    ends = outcomes(spark, dsn, run, partitions=TASKS, result_schema=RESULT)
    answers = ends.selectExpr("dedup_id as event", "state", "result", "last_error")
    return df.join(answers, "event", "left")


def seconds(way: Way, spark: SparkSession, dsn: str, rows: int) -> float:
    columns = ("id as n", "concat('e', id) as event", f"concat('k', id % {KEYS}) as customer")
    df = spark.range(rows).selectExpr(*columns, "sha2(string(id), 256) as text")
    with tempfile.TemporaryDirectory() as folder:
        started = time.monotonic()
        way(df, dsn).write.parquet(folder, mode="overwrite")
        took = time.monotonic() - started
        if (right := spark.read.parquet(folder).where("result.twice = 2 * n").count()) != rows:
            raise SystemExit(f"{right} of {rows} rows have their answer")
    return took


def measure(spark: SparkSession, server: Server, rows: int, repetitions: int) -> Iterator[str]:
    def memory(size: int) -> str:
        python, heap = driver_megabytes(spark)  # a local session's heap is also the executor's
        return f"| driver after {size:,} rows | Python {python:.0f} MB, heap {heap:.0f} MB |"

    for way in (by_hand, by_map_rows):  # warms the JVM up
        seconds(way, spark, fresh_database(server), rows // 10)
    yield memory(rows // 10)
    times: dict[Way, list[float]] = {by_hand: [], by_map_rows: []}
    repeats = []
    for way in list(times) * repetitions:
        times[way].append(seconds(way, spark, dsn := fresh_database(server), rows))
        if way is by_map_rows:
            repeats.append(seconds(way, spark, dsn, rows))
    yield memory(rows)
    hand, ours = median(times[by_hand]), median(times[by_map_rows])
    yield f"| {rows:,} rows by hand | {hand:.1f} s |"
    yield f"| `map_rows` | {ours:.1f} s, {ours / hand:.2f} times as long |"
    yield f"| `map_rows` again, all answered | {median(repeats):.1f} s |"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=50_000)
    parser.add_argument("--repetitions", type=int, default=3)
    given = parser.parse_args()
    with spark_session() as session, temporary_server(settings=SETTINGS) as database:
        lines = list(measure(session, database, given.rows, given.repetitions))
    print("| what | result |", "|---|---|", *lines, sep="\n")
