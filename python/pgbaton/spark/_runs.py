"""The progress and outcomes of a run after it was enqueued."""

from __future__ import annotations

import logging
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING, Any

from psycopg import sql
from psycopg.rows import class_row, dict_row
from pyspark.sql import DataFrame, SparkSession
from pyspark.sql import functions as F
from pyspark.sql.types import DataType, StructType

from pgbaton._util.safe_log import SafeLog
from pgbaton.models import JobProgress
from pgbaton.spark import _databases
from pgbaton.spark._dsn import Target
from pgbaton.spark._errors import plain_errors
from pgbaton.spark._field_names import renamer
from pgbaton.spark._ranges import DEFAULT_PARTITIONS, IdRange, check_partitions
from pgbaton.spark._remaining import UNFINISHED, blocked_by, count
from pgbaton.spark._typed import data_type, parsed
from pgbaton.spark._views import OUTCOME, TENANT, csv_list, schema_of
from pgbaton.spark._workers import require_workers
from pgbaton.spark._write.enqueue import Enqueued

if TYPE_CHECKING:
    import pyarrow as pa

# What one statement of a task reads.
MOST_JOBS_AT_ONCE = 50_000
FIRST_PAUSE = 0.05
REPORT = (
    "select queue, enqueued, waiting, running, failed, completed, stopped, gone, p95, errors"
    " from pgbaton.spark_report(%s)"
)
PROGRESS = (
    "select queue, status, cause, jobs, job_id, singleton_key from pgbaton.spark_progress(%s)"
)
LONGEST_PAUSE = 2.0
PAUSE_PER_SECOND_OF_COUNTING = 20
ALL_IDS = IdRange(0, 2**63 - 1)
log = SafeLog(logging.getLogger("pgbaton.spark"))


@dataclass(frozen=True)
class ErrorCount:
    """An error, and how many jobs of a run failed with it."""

    error: str | None
    """Its first 200 characters; None if there was no message."""
    jobs: int


@dataclass(frozen=True)
class RunReport:
    """The progress of a run in one queue."""

    queue: str
    enqueued: int
    waiting: int
    """Jobs that wait, also those that will be tried again."""
    running: int
    failed: int
    """Permanently failed; a job that an operator retries counts as waiting again."""
    completed: int
    stopped: int
    """Cancelled, expired, or ended otherwise."""
    gone: int
    """Deleted, or removed by retention."""
    p95: timedelta | None
    """95th percentile of the time from claim to completion; None if no job has completed."""
    errors: list[ErrorCount]
    """Why jobs failed, the most frequent first, 20 at most."""
    database: int = 0
    """The index of the database in a list of DSNs."""


@plain_errors()
def run_report(dsn: str | Sequence[str], run_id: str | Enqueued) -> list[RunReport]:
    """The progress of a run: jobs by state, errors of those that failed, how long they took.

    Args:
        dsn (str | list[str]): connection string or URL of a role that is in pgbaton_producer.
            With a list, all are read, and `database` has the index of each.
        run_id (str | Enqueued): what `enqueue` returned, or its run_id; of a micro-batch
            "stream_id:number".

    Returns:
        list[RunReport]: one for each queue that got jobs of it.

    Raises:
        psycopg.errors.UndefinedObject: there is no such run.
    """
    run_id = _run_id(run_id)
    dsns = enumerate(_databases.listed(dsn))
    return [report for number, each in dsns for report in _reports(each, run_id, number)]


def _reports(dsn: str, run_id: str, database: int) -> list[RunReport]:
    with (
        Target.resolve(dsn).connect() as connection,
        # The text of an interval depends on IntervalStyle.
        connection.cursor(binary=True, row_factory=dict_row) as cursor,
    ):
        rows = cursor.execute(REPORT, [run_id]).fetchall()
    return [
        RunReport(**{**row, "errors": _errors(row["errors"])}, database=database) for row in rows
    ]


def _errors(found: list[dict[str, Any]]) -> list[ErrorCount]:
    return [ErrorCount(**error) for error in found]


@plain_errors()
def wait(
    spark: SparkSession,
    dsn: str | Sequence[str],
    run_id: str | Enqueued,
    *,
    timeout: timedelta | None = None,
    partitions: int = DEFAULT_PARTITIONS,
    until_resumed: bool = True,
    include_duplicates: bool = False,
    payload_schema: str | DataType | None = None,
    result_schema: str | DataType | None = None,
    include_tenant: bool = False,
) -> DataFrame:
    """Waits until each job of a run has finished or is blocked, and returns their outcomes.

    A permanently failed job counts as finished, until an operator retries it. Jobs that it blocks
    are returned as they are, and a warning says what blocks them. Rows that are not enqueued yet
    are not waited for: let `enqueue` return first. The driver polls at intervals of up to two
    seconds.

    Args:
        spark (SparkSession): the session that reads.
        dsn (str | list[str]): connection string or URL of a role that is in pgbaton_producer.
            With a list, all are read, and `database` has the index of each.
        run_id (str | Enqueued): what `enqueue` returned, or its run_id.
        timeout (timedelta): how long to wait; default as long as it takes. Zero checks once.
        partitions (int): maximum number of tasks that read the outcomes in parallel.
        until_resumed (bool): keep waiting for the jobs of a paused queue or key; default true.
            With false they count as blocked.
        include_duplicates (bool): as for `outcomes`. Those earlier jobs are not waited for.
        payload_schema (str | DataType): as for `outcomes`.
        result_schema (str | DataType): as for `outcomes`.
        include_tenant (bool): as for `outcomes`.

    Returns:
        DataFrame: as that of `outcomes`.

    Raises:
        TimeoutError: some jobs have not finished in that time.
        psycopg.errors.UndefinedObject: there is no such run.
        ImportError: Spark's Python workers have no pgbaton or no psycopg.
    """
    check_partitions(partitions)
    run_id = _run_id(run_id)
    kinds = _kinds(spark, payload=payload_schema, result=result_schema)  # raises before the wait
    deadline = None if timeout is None else time.monotonic() + timeout.total_seconds()
    for target in _targets(dsn):
        for cause in _wait_for(target, run_id, deadline, until_resumed):
            log.warning('pgbaton: run "%s" has jobs that need an operator: %s', run_id, cause)
    return outcomes(
        spark, dsn, run_id, partitions=partitions, include_duplicates=include_duplicates,
        payload_schema=kinds.get("payload"), result_schema=kinds.get("result"),
        include_tenant=include_tenant,
    )  # fmt: skip


@plain_errors()
def outcomes(
    spark: SparkSession,
    dsn: str | Sequence[str],
    run_id: str | Enqueued,
    *,
    partitions: int = DEFAULT_PARTITIONS,
    include_duplicates: bool = False,
    payload_schema: str | DataType | None = None,
    result_schema: str | DataType | None = None,
    include_tenant: bool = False,
) -> DataFrame:
    """The current state of each job of a run, including unfinished ones.

    Args:
        spark (SparkSession): the session that reads.
        dsn (str | list[str]): connection string or URL of a role that is in pgbaton_producer.
            With a list, all are read, and `database` has the index of each.
        run_id (str | Enqueued): what `enqueue` returned, or its run_id.
        partitions (int): maximum number of tasks that read in parallel.
        include_duplicates (bool): add a row for each dedup_id that an earlier job already had,
            with that job's outcome but no key or payload, and the column is_duplicate. Default
            false.
        payload_schema (str | DataType): parse the payloads, such as "name string, age int". Names
            match in any case. A value that does not fit fails the action. Default: JSON text.
        result_schema (str | DataType): the same for the results.
        include_tenant (bool): add the last column `tenant`, which is null for a job without one and
            for a duplicate. Default false.

    Returns:
        DataFrame: one row for each job: id, queue, part (0 unless sent to enqueue_inbox),
        singleton_key, payload, state, resolution, attempt, claimed_at, ended_at, last_error,
        result, dedup_id. Every action reads again. A null state means that the job no longer
        exists.

    Raises:
        psycopg.errors.UndefinedObject: there is no such run.
        ImportError: Spark's Python workers have no pgbaton or no psycopg.
    """
    check_partitions(partitions)
    run_id = _run_id(run_id)
    kinds = _kinds(spark, payload=payload_schema, result=result_schema)
    require_workers(spark)
    schema = schema_of(OUTCOME | TENANT if include_tenant else OUTCOME)
    frames = (
        _outcomes(spark, target, run_id, partitions, include_duplicates, schema, kinds)
        for target in _targets(dsn)
    )
    rows = _databases.combined(dsn, frames)
    # Last, so that `database` keeps its position.
    added = [name for name in ("dedup_id", "is_duplicate", "tenant") if name in rows.columns]
    rows = rows.select(*(name for name in rows.columns if name not in added), *added)
    for name, kind in kinds.items():
        rows = parsed(rows, name, kind)
    return rows


def _run_id(run: str | Enqueued) -> str:
    if not isinstance(run, str | Enqueued):
        raise TypeError(
            f"run_id is of type {type(run).__name__}: pass what enqueue returned, or its run_id"
        )
    return run if isinstance(run, str) else run.run_id


def _kinds(spark: SparkSession, **schemas: str | DataType | None) -> dict[str, DataType]:
    """The types of the columns that have a schema."""
    return {
        name: data_type(spark, schema, f"{name}_schema")
        for name, schema in schemas.items()
        if schema is not None
    }


def _targets(dsn: str | Sequence[str]) -> list[Target]:
    return [Target.resolve(each) for each in _databases.listed(dsn)]


def _outcomes(
    spark: SparkSession,
    target: Target,
    run_id: str,
    partitions: int,
    include_duplicates: bool,
    schema: StructType,
    kinds: dict[str, DataType],
) -> DataFrame:
    def read(ranges: list[IdRange], are_duplicates: bool) -> DataFrame:
        return spark.range(0, len(ranges), 1, max(1, min(partitions, len(ranges)))).mapInArrow(
            partial(_read_outcomes, target, run_id, ranges, are_duplicates, schema, kinds), schema
        )

    own = read(_ranges(target, run_id, partitions), are_duplicates=False)
    if not include_duplicates:
        return own
    earlier = read([ALL_IDS], are_duplicates=True).withColumn("is_duplicate", F.lit(True))
    return own.withColumn("is_duplicate", F.lit(False)).union(earlier)


def _wait_for(
    target: Target, run_id: str, deadline: float | None, until_resumed: bool
) -> list[str]:
    """Returns what blocks the remaining jobs, if there are any."""
    place, pause, has_paused, next_count = 0, FIRST_PAUSE, False, 0.0
    while True:
        found = _unended(target, run_id, place)
        if found is None and not has_paused:
            return []
        if found is None:  # what failed meanwhile may have been retried
            place, has_paused = 0, False
            continue
        if found > place:
            place, pause = found, FIRST_PAUSE
            continue
        started = time.monotonic()
        is_late = deadline is not None and started + pause > deadline
        if is_late or started >= next_count:
            rows = _progress(target, run_id)
            is_paused = any("paused" in (row.cause or "") for row in rows)
            if not count(rows, *UNFINISHED) and not (is_paused and until_resumed):
                return blocked_by(rows)
            if is_late:
                left = count(rows, *UNFINISHED, "blocked")
                said = f'{left} jobs of run "{run_id}" are still waiting or running'
                raise TimeoutError("; ".join([said, *blocked_by(rows)]))
            next_count = started + (time.monotonic() - started) * PAUSE_PER_SECOND_OF_COUNTING
        time.sleep(pause)
        pause, has_paused = min(pause * 1.5, LONGEST_PAUSE), True


def _progress(target: Target, run_id: str) -> list[JobProgress]:
    with target.connect() as connection, connection.cursor(row_factory=class_row(JobProgress)) as c:
        return c.execute(PROGRESS, [run_id]).fetchall()


def _unended(target: Target, run_id: str, place: int) -> int | None:
    with target.connect() as connection:
        [(found,)] = connection.execute(
            "select pgbaton.spark_unended(%s, %s)", [run_id, place]
        ).fetchall()
    return None if found is None else int(found)


def _ranges(target: Target, run_id: str, partitions: int) -> list[IdRange]:
    """Ranges of the run of about as many jobs, at least one for each task."""
    with target.connect() as connection:
        [(jobs,)] = connection.execute(
            "select coalesce(sum(jobs), 0) from pgbaton.spark_run(%s)", [run_id]
        ).fetchall()
        most = min(max(1, -(-int(jobs) // partitions)), MOST_JOBS_AT_ONCE)
        rows = connection.execute(
            "select first_id, last_id from pgbaton.spark_ranges(%s, %s)", [run_id, most]
        ).fetchall()
    return [IdRange(*row) for row in rows]


def _read_outcomes(
    target: Target,
    run_id: str,
    ranges: list[IdRange],
    are_duplicates: bool,
    schema: StructType,
    kinds: dict[str, DataType],
    numbers: Iterator[pa.RecordBatch],
) -> Iterator[pa.RecordBatch]:
    import pyarrow as pa

    from pgbaton.spark._arrow import read_batches

    renamers = {schema.names.index(name): renamer(kind) for name, kind in kinds.items()}
    for number in (n for batch in numbers for n in batch.column(0).to_pylist()):
        query = sql.SQL("select {} from pgbaton.spark_outcomes({}, {}, {}, {})").format(
            csv_list(schema), run_id, ranges[number].first, ranges[number].last, are_duplicates
        )
        with target.connect() as connection:
            for batch in read_batches(connection, query, schema):
                columns = batch.columns
                for at, rename in renamers.items():
                    columns[at] = pa.array(map(rename, columns[at].to_pylist()), columns[at].type)
                yield pa.RecordBatch.from_arrays(columns, schema=batch.schema)
