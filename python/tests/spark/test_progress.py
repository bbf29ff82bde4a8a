"""What is seen while a DataFrame is enqueued."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import psycopg
import pytest
from drivers import Work, driver, enqueue_in_a_plain_session, until
from pyspark.sql import SparkSession
from test_exactly_once import OF_A_TASK, gate, waiting

from pgbaton.spark import _progress, enqueue

Conn = psycopg.Connection[Any]


def test_a_short_call_prints_nothing(
    spark: SparkSession, dsn: str, queues: None, method: str, capfd: pytest.CaptureFixture[str]
) -> None:
    assert enqueue(spark.range(10), dsn, "mail", method=method).inserted == 10
    assert capfd.readouterr() == ("", "")


def test_a_long_call_reports_its_tasks(spark, dsn, conn, queues, capsys, monkeypatch):
    monkeypatch.setattr(_progress, "INTERVAL_SECONDS", 0.2)
    with ThreadPoolExecutor(1) as thread, gate(conn, "spark_chunk", OF_A_TASK):
        work = Work(thread.submit(enqueue, spark.range(5), dsn, "mail", run_id="r", partitions=1))
        until(lambda: waiting(conn, "advisory"), work)
        until(lambda: ": 0 of 1 tasks" in capsys.readouterr().err, work)
        context = spark.sparkContext
        job = max(until(context.statusTracker().getActiveJobsIds, work))
        description = context._jsc.sc().statusStore().job(job).description().get()
    assert description == 'pgbaton: enqueue run "r" into "mail"'
    assert work.result().inserted == 5


@pytest.mark.proof
@pytest.mark.timeout(600)
def test_spark_shows_its_stages_unless_told_otherwise(
    dsn: str, conn: Conn, queues: None, tmp_path: Path
) -> None:
    with driver(None, tmp_path) as found, gate(conn, "spark_chunk", OF_A_TASK) as holder:
        work = found.start(enqueue_in_a_plain_session, dsn)
        until(lambda: waiting(conn, "advisory"), work)
        until(lambda: "[Stage" in found.log(), work)
        holder.close()
        work.result()
