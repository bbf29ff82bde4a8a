"""Run by test_connect.py, in a process of its own: all that works through Spark Connect."""

from __future__ import annotations

import gc
import json
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from typing import Any

from drivers import Work, steps, until
from pyspark.sql import DataFrame, SparkSession
from pyspark.sql import functions as F

from pgbaton import Client
from pgbaton.demo import java_for_spark
from pgbaton.errors import UnknownQueue
from pgbaton.spark import (
    claim,
    enqueue,
    jdbc_options,
    map_rows,
    process,
    read_blocked,
    read_history,
    register,
    snapshot,
)
from pgbaton.spark._jdbc import find_jar


def main(dsn: str, empty_dsn: str, folder: str) -> dict[str, Any]:
    """What each way of reading gave; the database has 30 finished jobs and 10 pending ones.

    The other one has only queues, and gets jobs.
    """
    os.environ["PYSPARK_PYTHON"] = sys.executable
    os.environ["SPARK_LOCAL_HOSTNAME"] = "localhost"
    with java_for_spark():
        builder = SparkSession.builder.remote("local[2]").config("spark.jars", str(find_jar()))
        spark = builder.config("spark.sql.session.timeZone", "America/New_York").getOrCreate()
        enqueued = enqueued_twice(spark, empty_dsn)
        register(spark)
        with snapshot(dsn) as moment:
            history = read_history(spark, dsn, "mail", partitions=2, snapshot=moment)
            found: dict[str, Any] = {"session": type(spark).__module__, "history": rows(history)}
        options = {**jdbc_options(dsn), "dbtable": "pgbaton.finished_jobs"}
        through_jdbc = spark.read.format("jdbc").options(**options).load()
        found["jdbc_is_the_same"] = through_jdbc.select(*history.columns).dtypes == history.dtypes
        found["jdbc"] = rows(through_jdbc.select(*history.columns))
        found["filtered"] = {kind: filtered(spark, dsn, kind) for kind in ("live", "finished")}
        live = spark.read.format("pgbaton").options(dsn=dsn, jobs="live").load()
        found["pending"] = live.where("state = 'pending'").count()
        found["blocked"] = read_blocked(spark, dsn).count()
        with claim(spark, dsn, "mail", 6, partitions=2) as held:
            done = held.ack(held.jobs.selectExpr("id", "to_json(struct(attempt)) as result"))
            found["acked"] = done.done
        found["processed"] = process(spark, dsn, "mail", lambda job: None, tasks=2).completed
        stream = spark.readStream.format("pgbaton").options(dsn=dsn).load()
        query = (
            stream.writeStream.format("parquet")
            .options(path=f"{folder}/ended", checkpointLocation=f"{folder}/checkpoint")
            .trigger(availableNow=True)
            .start()
        )
        query.awaitTermination()
        found["streamed"] = spark.read.parquet(f"{folder}/ended").count()
        found["idle calls"] = [idle_call(spark, dsn, cancels) for cancels in (False, True)]
        found["mapped"] = mapped(spark, empty_dsn)
        spark.stop()
    return {**found, **enqueued}


def enqueued_twice(spark: SparkSession, dsn: str) -> dict[str, Any]:
    """What becomes of a run and of its repetition, and what a wrong queue says."""
    counts = []
    for method in (None, "datasource"):
        order = (-F.col("step")).desc()
        done = enqueue(
            steps(spark), dsn, "orders", key="k", order_by=order, run_id="night", method=method
        )
        counts.append((done.inserted, done.already, done.method))
    refusal = ""
    try:
        enqueue(steps(spark), dsn, "nope")
    except UnknownQueue as error:
        refusal = f"UnknownQueue: {error.diag.message_primary}"
    return {"enqueued": counts, "refusal": refusal}


def mapped(spark: SparkSession, dsn: str) -> list[Any]:
    """A trial on one row, and then all rows with another handler."""
    for size, handler in ((1, lambda job: -1), (3, lambda job: 2 * job.payload["id"])):
        df = spark.range(size)
        given = {"id": df["id"], "key": df["id"] % 2, "order_by": df["id"].desc(), "tenant": "id"}
        given |= {"on_changed_row": "rerun", "version": 1, "max_calls": 2}
        answered = map_rows(df, dsn, "api", handler, result_schema="int", **given)
    gc.collect()  # the server drops a checkpoint to which the client no longer refers
    return answered.collect()


def idle_call(spark: SparkSession, dsn: str, cancels: bool) -> str:
    """What `process` raises if it is interrupted, or its job goes away, while it has no task."""
    with Client(dsn) as client, ThreadPoolExecutor(1) as thread:
        job = client.enqueue_job("mail", run_at=datetime.now(UTC) + timedelta(hours=1))
        call = Work(thread.submit(process, spark, dsn, "mail", print, horizon=timedelta(days=1)))
        try:
            until(lambda: any("placeholder" in each.name for each in threading.enumerate()), call)
            if cancels:
                until(lambda: not spark.interruptAll() and call.future.done())
        finally:
            client.cancel_jobs(job_ids=[job])
        return str(call.future.exception() or "")


def filtered(spark: SparkSession, dsn: str, kind: str) -> dict[str, list[int]]:
    """Counts of one DataFrame with disjoint filters: in turn, in unions, joined, and in SQL."""
    spark.conf.set("spark.sql.python.filterPushdown.enabled", "true")
    df = spark.read.format("pgbaton").options(dsn=dsn, queue="mail", jobs=kind, partitions=2).load()
    middle = df.selectExpr("percentile(id, 0.5)").collect()[0][0]
    low, high, never = df.where(f"id < {middle}"), df.where(f"id > {middle}"), df.where("id < 0")
    df.createOrReplaceTempView("jobs_here")
    below, above = (
        spark.sql(text, {"middle": middle})
        for text in (
            "select * from jobs_here where id < :middle",
            "select * from jobs_here where id > :middle",
        )
    )
    return {
        "in turn": [each.count() for each in (df, never, low, df, high, low)],
        "unions": [each.count() for each in (low.union(high), high.union(low), never.union(high))],
        "joins": [low.join(high, "id").count(), low.join(df, "id").count()],
        "in SQL": [below.union(above).union(below).count()],
    }


def rows(df: DataFrame) -> list[list[str]]:
    """Instants as such, whatever the zone of the session."""
    instants = [name for name, kind in df.dtypes if kind == "timestamp"]
    as_numbers = {name: df[name].cast("double") for name in instants}
    return sorted([str(value) for value in row] for row in df.withColumns(as_numbers).collect())


if __name__ == "__main__":
    print(json.dumps(main(*sys.argv[1:])))
