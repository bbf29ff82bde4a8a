"""The progress and outcomes of a run after it was enqueued."""

from __future__ import annotations

import logging
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING, Any, Literal

from psycopg import sql
from psycopg.rows import class_row, dict_row
from pyspark.sql import DataFrame, SparkSession
from pyspark.sql.types import DataType

from pgbaton._util.safe_log import SafeLog
from pgbaton.models import JobProgress
from pgbaton.spark import _databases
from pgbaton.spark._dsn import Target
from pgbaton.spark._errors import plain_errors
from pgbaton.spark._ranges import DEFAULT_PARTITIONS, check_partitions
from pgbaton.spark._read.frames import frame_of, json_types
from pgbaton.spark._remaining import UNFINISHED, blocked_by, count
from pgbaton.spark._views import OUTCOME, csv_list, schema_of
from pgbaton.spark._workers import require_workers
from pgbaton.spark._write.enqueue import Enqueued

if TYPE_CHECKING:
    import pyarrow as pa

# The first and last id, and whether to read the duplicates instead of the run's own jobs.
type Part = tuple[int, int, bool]

DUPLICATES = (0, 2**63 - 1, True)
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
SCHEMA = schema_of(OUTCOME)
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
    """Its jobs, with the earlier ones that its duplicate rows stand for."""
    waiting: int
    """Jobs that wait, also those that will be tried again."""
    running: int
    failed: int
    """Permanently failed; a job that an operator retries counts as waiting again."""
    completed: int
    stopped: int
    """Cancelled, expired, or ended otherwise."""
    gone: int
    """Deleted, removed by retention, or another producer's that you may not read."""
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
    include_duplicates: Literal[True] = True,
    payload_schema: str | DataType | None = None,
    result_schema: str | DataType | None = None,
) -> DataFrame:
    """Waits until each job of a run has finished or is blocked, and returns their outcomes.

    A permanently failed job counts as finished, until an operator retries it. Jobs that it blocks
    are returned as they are, and a warning says what blocks them. It also waits for paused jobs,
    and for the earlier jobs of duplicate rows. Let `enqueue` return first. The driver polls at
    intervals of up to two seconds.

    Args:
        spark (SparkSession): the session that reads.
        dsn (str | list[str]): connection string or URL of a role that is in pgbaton_producer.
            With a list, all are read, and `database` has the index of each.
        run_id (str | Enqueued): what `enqueue` returned, or its run_id.
        timeout (timedelta): how long to wait; default as long as it takes. Zero checks once.
        partitions (int): maximum number of tasks that read the outcomes in parallel.
        include_duplicates (bool): as for `outcomes`.
        payload_schema (str | DataType): as for `outcomes`.
        result_schema (str | DataType): as for `outcomes`.

    Returns:
        DataFrame: as that of `outcomes`.

    Raises:
        TimeoutError: some jobs have not finished in that time.
        psycopg.errors.UndefinedObject: there is no such run.
        ImportError: Spark's Python workers have no pgbaton or no psycopg.
    """
    deadline = None if timeout is None else time.monotonic() + timeout.total_seconds()
    # Made first, so that a wrong argument raises before the wait.
    rows = outcomes(
        spark, dsn, run_id, partitions=partitions, include_duplicates=include_duplicates,
        payload_schema=payload_schema, result_schema=result_schema,
    )  # fmt: skip
    run_id = _run_id(run_id)
    for target in _targets(dsn):
        for cause in _wait_for(target, run_id, deadline):
            log.warning('pgbaton: run "%s" has jobs that need an operator: %s', run_id, cause)
    return rows


@plain_errors()
def outcomes(
    spark: SparkSession,
    dsn: str | Sequence[str],
    run_id: str | Enqueued,
    *,
    partitions: int = DEFAULT_PARTITIONS,
    include_duplicates: Literal[True] = True,
    payload_schema: str | DataType | None = None,
    result_schema: str | DataType | None = None,
) -> DataFrame:
    """The current state of each job of a run, including unfinished ones.

    A dedup_id that an earlier job already had gets that job's outcome, without key and payload.

    Args:
        spark (SparkSession): the session that reads.
        dsn (str | list[str]): connection string or URL of a role that is in pgbaton_producer.
            With a list, all are read, and `database` has the index of each.
        run_id (str | Enqueued): what `enqueue` returned, or its run_id.
        partitions (int): maximum number of tasks that read in parallel.
        include_duplicates (bool): always true.
        payload_schema (str | DataType): parse the payloads, such as "name string, age int". Names
            match in any case. A value that does not fit fails the action. Default: JSON text.
        result_schema (str | DataType): the same for the results.

    Returns:
        DataFrame: one row for each job: id, queue, part (0 unless sent to enqueue_inbox),
        singleton_key, payload, state, resolution, attempt, claimed_at, ended_at, last_error,
        result, dedup_id, is_duplicate. Every action reads again. A null state means that the job no
        longer exists, or is another producer's.

    Raises:
        psycopg.errors.UndefinedObject: there is no such run.
        ImportError: Spark's Python workers have no pgbaton or no psycopg.
    """
    check_partitions(partitions)
    if include_duplicates is not True:
        raise ValueError('outcomes always include duplicates: filter by "not is_duplicate"')
    run_id = _run_id(run_id)
    kinds = json_types(spark, payload=payload_schema, result=result_schema)
    require_workers(spark)

    def read(target: Target) -> DataFrame:
        parts = _parts(target, run_id, partitions)
        return frame_of(spark, partial(_read, target, run_id), parts, SCHEMA, partitions, kinds)

    rows = _databases.combined(dsn, map(read, _targets(dsn)))
    last = ["dedup_id", "is_duplicate"]  # so that `database` keeps its position
    return rows.select(*(name for name in rows.columns if name not in last), *last)


def _run_id(run: str | Enqueued) -> str:
    if not isinstance(run, str | Enqueued):
        raise TypeError(
            f"run_id is of type {type(run).__name__}: pass what enqueue returned, or its run_id"
        )
    return run if isinstance(run, str) else run.run_id


def _targets(dsn: str | Sequence[str]) -> list[Target]:
    return [Target.resolve(each) for each in _databases.listed(dsn)]


def _wait_for(target: Target, run_id: str, deadline: float | None) -> list[str]:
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
            if not count(rows, *UNFINISHED) and not is_paused:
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


def _parts(target: Target, run_id: str, partitions: int) -> list[Part]:
    """Ranges of the run of about as many jobs, at least one for each task, and its duplicates."""
    with target.connect() as connection:
        [(jobs,)] = connection.execute(
            "select coalesce(sum(jobs), 0) from pgbaton.spark_run(%s)", [run_id]
        ).fetchall()
        most = min(max(1, -(-int(jobs) // partitions)), MOST_JOBS_AT_ONCE)
        own = connection.execute(
            "select first_id, last_id, false from pgbaton.spark_ranges(%s, %s)", [run_id, most]
        ).fetchall()
    return [*own, DUPLICATES]


def _read(target: Target, run_id: str, part: Part) -> Iterator[pa.RecordBatch]:
    from pgbaton.spark._arrow import read_batches

    query = sql.SQL(
        "select {0} from pgbaton.spark_outcomes({1}, {2}, {3}, {4}),"
        " cast({4} as text) as is_duplicate"
    ).format(csv_list(SCHEMA), run_id, *part)
    with target.connect() as connection:
        yield from read_batches(connection, query, SCHEMA)
