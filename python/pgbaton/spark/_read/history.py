"""Reads a queue's history and its blocked keys as DataFrames."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import astuple
from datetime import datetime
from enum import Enum

from psycopg import sql
from pyspark.sql import DataFrame, SparkSession
from pyspark.sql.types import (
    DataType,
    IntegerType,
    LongType,
    StringType,
    StructField,
    StructType,
    TimestampType,
)

from pgbaton.client import Client
from pgbaton.spark import _databases, _jdbc
from pgbaton.spark._errors import plain_errors
from pgbaton.spark._ranges import DEFAULT_PARTITIONS, IdRange
from pgbaton.spark._read.frames import frame_of, json_types
from pgbaton.spark._read.reader import JobReader
from pgbaton.spark._read.snapshot import Snapshot, snapshot_statement
from pgbaton.spark._views import select_list
from pgbaton.spark._workers import require_workers

BLOCKED = StructType(
    [
        StructField("queue", StringType(), nullable=False),
        StructField("singleton_key", StringType(), nullable=False),
        StructField("job_id", LongType(), nullable=False),
        StructField("state", StringType(), nullable=False),
        StructField("blocked_since", TimestampType()),
        StructField("attempts", IntegerType()),
        StructField("last_error", StringType()),
        StructField("waiting_count", LongType()),
        StructField("next_run_at", TimestampType()),
    ]
)


@plain_errors()
def read_history(
    spark: SparkSession,
    dsn: str | Sequence[str],
    queue: str | None = None,
    *,
    partitions: int = DEFAULT_PARTITIONS,
    snapshot: Snapshot | None = None,
    columns: Sequence[str] | None = None,
    state: str | None = None,
    job_type: str | None = None,
    since: datetime | None = None,
    until: datetime | None = None,
    dsn_read: str | Sequence[str] | None = None,
    payload_schema: str | DataType | None = None,
    result_schema: str | DataType | None = None,
) -> DataFrame:
    """Finished jobs, as in the view finished_jobs.

    Every action on the DataFrame reads again, in ranges of ids with about equally many jobs, which
    this call has measured. Pass filters here to have the database apply them: Spark applies the
    DataFrame's filters itself.

    Rows have no order, and ids do not rise across connections. Sort by claimed_at, finished_at and
    id for the order in which the jobs of a key ran.

    Args:
        spark (SparkSession): the session that reads.
        dsn (str | list[str]): connection string or URL of a role that is in pgbaton_monitor.
            With a list, all are read, and the column `database` has the index of each.
        queue (str): only this queue; default all.
        partitions (int): into how many ranges; each takes a connection while it is read.
        snapshot (Snapshot): the moment to read at, of `snapshot(dsn)`; default when it is read.
        columns (list[str]): only these, in this order; default all. Columns that are left out are
            not fetched.
        state (str): only jobs that finished in this state.
        job_type (str): only jobs of this type.
        since (datetime): only jobs that finished then or later; in UTC if it has no time zone.
        until (datetime): only jobs that finished before that.
        dsn_read (str | list[str]): where to read instead, for example a standby; it may be behind.
        payload_schema (str | DataType): as for `outcomes`; default JSON text.
        result_schema (str | DataType): as for `outcomes`; default JSON text.

    Raises:
        ValueError: no partitions, or a column that is missing.
        UnknownQueue: there is no such queue.
    """
    sources = _databases.read_from(dsn, dsn_read)
    if snapshot is not None and len(sources) > 1:
        raise ValueError("snapshot needs a single dsn: it belongs to one database")
    options = {"partitions": str(partitions)}
    if queue is not None:
        options["queue"] = queue
    if snapshot is not None:
        options["snapshot"] = snapshot.id
    if state is not None:
        options["state"] = json.dumps([state])
    if job_type is not None:
        options["job_type"] = job_type
    if columns is not None:
        options["columns"] = json.dumps(list(columns))
    options |= {n: at.isoformat() for n, at in (("since", since), ("until", until)) if at}
    kinds = json_types(spark, payload=payload_schema, result=result_schema)
    if kinds and columns is not None and not {"id", *kinds} <= set(columns):
        raise ValueError(f"columns must have id and {' and '.join(kinds)}, which has a schema")
    return _databases.combined(dsn, (_history(spark, options | {"dsn": s}, kinds) for s in sources))


def _history(spark: SparkSession, options: dict[str, str], kinds: dict[str, DataType]) -> DataFrame:
    schema = JobReader.default_schema(options)
    reader = JobReader(options, schema)
    ranges = reader.partitions()
    # Only Python matches the names of a schema in any case.
    if not kinds and _jdbc.obstacle(spark, reader.target) is None:
        return _through_jdbc(spark, reader, schema, ranges)
    require_workers(spark)
    return frame_of(spark, reader.read, ranges, schema, len(ranges), kinds)


@plain_errors()
def read_blocked(
    spark: SparkSession,
    dsn: str | Sequence[str],
    queue: str | None = None,
    *,
    dsn_read: str | Sequence[str] | None = None,
) -> DataFrame:
    """The keys held by a job that has failed or waits for a retry, as in blocked_keys.

    Read once, by this call.

    Args:
        spark (SparkSession): the session that reads.
        dsn (str | list[str]): connection string or URL of a role that is in pgbaton_operator.
            With a list, all are read, and the column `database` has the index of each.
        queue (str): only this queue; default all.
        dsn_read (str | list[str]): where to read instead, for example a standby; it may be behind.

    Raises:
        UnknownQueue: there is no such queue.
    """
    sources = _databases.read_from(dsn, dsn_read)
    return _databases.combined(dsn, (_blocked(spark, source, queue) for source in sources))


def _blocked(spark: SparkSession, dsn: str, queue: str | None) -> DataFrame:
    with Client(dsn) as client:
        keys = client.blocked_keys(queue)
    # Without Arrow, rows are pickled for the JVM, which cannot read an enum.
    rows = [[v.value if isinstance(v, Enum) else v for v in astuple(key)] for key in keys]
    return spark.createDataFrame(rows, BLOCKED)


def _through_jdbc(
    spark: SparkSession, reader: JobReader, schema: StructType, ranges: list[IdRange]
) -> DataFrame:
    properties = _jdbc.options(reader.target) | _jdbc.UNPREPARED
    # Pushed-down filters would compare text in the database's collation, and write timestamps in a
    # time zone that is not always the connection's.
    properties["pushDownPredicate"] = "false"
    # The planner overestimates the view, and would JIT-compile the query of every range.
    first = "set jit = off"
    if reader.snapshot is not None:
        first = f"{first}; {snapshot_statement(reader.snapshot)}"
    properties["sessionInitStatement"] = first
    columns = sql.SQL("{}, range_id").format(select_list(schema))
    with reader.target.connect() as connection:
        query = reader.query(columns).as_string(connection)
    return spark.read.jdbc(
        properties.pop("url"),
        f"({query}) as h",
        predicates=[f"range_id between {ids.first} and {ids.last}" for ids in ranges],
        properties=properties,
    ).drop("range_id")
