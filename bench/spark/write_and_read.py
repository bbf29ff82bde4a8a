"""Measures what Spark writes and reads, each beside what plain JDBC does, and prints a table.

Every figure is the median of several repetitions on a server of its own that is durable; the ways
take turns, so that what else the machine does falls on all of them.
"""

from __future__ import annotations

import argparse
import re
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from statistics import median

import psycopg
from psycopg.conninfo import make_conninfo
from pyspark.sql import DataFrame, SparkSession

from pgbaton.embedded import Server, temporary_server
from pgbaton.install import install
from pgbaton.spark import _jdbc, enqueue, jdbc_options, read_history, register

SETTINGS = {
    "shared_buffers": "1GB",
    "max_wal_size": "8GB",
    "checkpoint_timeout": "30min",
    "fsync": "on",
    "full_page_writes": "on",
    "synchronous_commit": "on",
}
PARTITIONS = 8
KEYS = 10_000


@dataclass(frozen=True)
class Way:
    """One way to write or read."""

    name: str
    run: Callable[[DataFrame, str], None]
    baseline: Way | None = None
    """Plain JDBC with the same indexes and order."""


def to_plain(df: DataFrame, dsn: str) -> None:
    write_jdbc(df, dsn, "public.plain")


def to_indexed(df: DataFrame, dsn: str) -> None:
    write_jdbc(df, dsn, "public.indexed")


def to_keyed(df: DataFrame, dsn: str) -> None:
    ordered = df.repartition(PARTITIONS, "key").sortWithinPartitions("key", "n")
    write_jdbc(ordered.withColumnRenamed("key", "singleton_key"), dsn, "public.keyed")


def to_inbox(df: DataFrame, dsn: str) -> None:
    write_jdbc(df, dsn, "pgbaton.enqueue_inbox")


def write_jdbc(df: DataFrame, dsn: str, table: str) -> None:
    writer = df.drop("key", "n").write.format("jdbc").options(**jdbc_options(dsn))
    writer.option("dbtable", table).mode("append").save()


def to_data_source(df: DataFrame, dsn: str) -> None:
    register(df.sparkSession)
    writer = df.select("payload").write.format("pgbaton").mode("append")
    writer.options(dsn=dsn, queue="mail").save()


def by_enqueue(df: DataFrame, dsn: str, **options: object) -> None:
    enqueue(df, dsn, payload="payload", partitions=PARTITIONS, **options)


def in_order(method: str) -> Callable[[DataFrame, str], None]:
    return lambda df, dsn: by_enqueue(
        df, dsn, queue="orders", key="key", order_by="n", method=method
    )


def without_order(method: str) -> Callable[[DataFrame, str], None]:
    return lambda df, dsn: by_enqueue(df, dsn, queue="mail", method=method)


def read_flat(df: DataFrame, dsn: str) -> None:
    reader = df.sparkSession.read.format("jdbc").options(**jdbc_options(dsn))
    bounds = {"partitionColumn": "id", "lowerBound": "1", "upperBound": str(df.count())}
    flat = reader.option("dbtable", "public.flat").options(**bounds, numPartitions=PARTITIONS)
    flat.load().write.format("noop").mode("overwrite").save()


def read_finished(df: DataFrame, dsn: str) -> None:
    history = read_history(df.sparkSession, dsn, "mail", partitions=PARTITIONS)
    history.write.format("noop").mode("overwrite").save()


INDEXED = Way("plain `df.write.jdbc`, primary key", to_indexed)
KEYED = Way("plain `df.write.jdbc`, sorted, two indexes", to_keyed)
FLAT = Way("`spark.read.jdbc` of a flat table", read_flat)
WRITING = [
    Way("plain `df.write.jdbc`, no index", to_plain),
    INDEXED,
    Way('`enqueue`, "jdbc"', without_order("jdbc"), INDEXED),
    Way('`enqueue`, "datasource"', without_order("datasource"), INDEXED),
    Way("data source", to_data_source, INDEXED),
    Way("view `enqueue_inbox` over JDBC", to_inbox, INDEXED),
    KEYED,
    Way('`enqueue` in order per key, "jdbc"', in_order("jdbc"), KEYED),
    Way('`enqueue` in order per key, "datasource"', in_order("datasource"), KEYED),
]
READING = [FLAT, Way("`read_history`", read_finished, FLAT)]


@contextmanager
def spark_session() -> Iterator[SparkSession]:
    from pgbaton.demo._flights import spark_session
    from pgbaton.demo._java import java_for_spark

    # Over TCP each Python task waits 40 ms for an acknowledgement.
    settings = {"spark.python.unix.domain.socket.enabled": "true"}
    with java_for_spark(), spark_session(settings) as spark:
        if obstacle := _jdbc.load_driver(spark):
            raise SystemExit(obstacle)
        yield spark


def fresh_database(server: Server) -> str:
    dsn = server.dsn(tcp=True)
    with psycopg.connect(dsn, autocommit=True) as admin:
        admin.execute("drop database if exists bench with (force)")
        admin.execute("create database bench")
    dsn = make_conninfo(dsn, dbname="bench")
    install(dsn)
    with psycopg.connect(dsn, autocommit=True) as conn:
        conn.execute("select pgbaton.create_queue('mail'), pgbaton.create_fifo_queue('orders')")
        conn.execute("select pgbaton.run_maintenance()")
        # Queues in use: the first job of a lane makes it, and those beside it wait for the commit.
        conn.execute("select pgbaton.enqueue_job('mail')")
        conn.execute("select pgbaton.enqueue_job('orders', singleton_key => 'k0')")
        conn.execute(
            "create table public.plain (queue text, payload jsonb, priority integer,"
            " singleton_key text, job_type text, tags text[], run_at timestamptz)"
        )
        conn.execute("create table public.indexed (id bigserial primary key, like public.plain)")
        conn.execute("create table public.keyed (id bigserial primary key, like public.plain)")
        conn.execute("create index on public.keyed (singleton_key, id)")
    return dsn


def fill_history(df: DataFrame, dsn: str) -> None:
    """Works all jobs off, and puts the same rows into a flat table."""
    to_data_source(df, dsn)
    with psycopg.connect(dsn, autocommit=True) as conn:
        while claimed := conn.execute(
            "select lease_token from"
            " pgbaton.claim_job_batch('bench', '{mail}', batch_size => 10000) limit 1"
        ).fetchone():
            conn.execute("select pgbaton.complete_claim(%s)", claimed)
        conn.execute("create table public.flat as select * from pgbaton.finished_jobs")
        conn.execute("alter table public.flat add primary key (id)")
        conn.execute("vacuum analyze")


def selected(ways: list[Way], pattern: str) -> list[Way]:
    """Those whose name matches, and their baselines."""
    found = [way for way in ways if re.search(pattern, way.name)]
    return [way for way in ways if any(way in (one, one.baseline) for one in found)]


def measure(rows: int, repetitions: int, pattern: str) -> dict[str, float]:
    """Seconds of each way, the median of its repetitions."""
    times: dict[str, list[float]] = {}
    writing, reading = selected(WRITING, pattern), selected(READING, pattern)
    with spark_session() as spark, temporary_server(settings=SETTINGS) as server:
        df = spark.range(0, rows, 1, PARTITIONS).selectExpr(
            "'mail' as queue",
            "to_json(named_struct('n', id, 'text', repeat('x', 80))) as payload",
            f"concat('k', id % {KEYS}) as key",
            "id as n",
        )
        dsn = fresh_database(server)
        for way in writing:
            way.run(df.limit(1000), dsn)  # Java and Python get warm
        for way in writing * repetitions:
            dsn = fresh_database(server)
            note(times, way, df, dsn)
        if reading:
            fill_history(df, dsn := fresh_database(server))
        for way in reading * repetitions:
            note(times, way, df, dsn)
    return {name: median(seconds) for name, seconds in times.items()}


def note(times: dict[str, list[float]], way: Way, df: DataFrame, dsn: str) -> None:
    started = time.monotonic()
    way.run(df, dsn)
    seconds = time.monotonic() - started
    times.setdefault(way.name, []).append(seconds)
    print(f"{way.name}: {seconds:.1f} s", file=sys.stderr)


def table(seconds: dict[str, float], rows: int) -> str:
    lines = ["| way | rows/s | ratio | baseline |", "|---|---:|---:|---|"]
    for way in WRITING + READING:
        if own := seconds.get(way.name):
            base = way.baseline
            ratio = f"{seconds[base.name] / own:.2f} | {base.name}" if base else "|"
            lines.append(f"| {way.name} | {rows / own:,.0f} | {ratio} |")
    return "\n".join(lines)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--repetitions", type=int, default=3)
    parser.add_argument("--ways", default="", metavar="REGEX", help="only these, with baselines")
    given = parser.parse_args()
    print(table(measure(given.rows, given.repetitions, given.ways), given.rows))
