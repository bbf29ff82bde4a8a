"""`enqueue`: turns the rows of a DataFrame into jobs."""

from __future__ import annotations

import sys
import time
import uuid
from collections.abc import Callable, Sequence
from dataclasses import astuple, dataclass, field
from datetime import datetime, timedelta
from typing import Any, Literal

from pyspark.sql import Column, DataFrame, SparkSession

from pgbaton.errors import KeyRequired
from pgbaton.spark import _databases, _jdbc, _options
from pgbaton.spark._dsn import Target
from pgbaton.spark._errors import plain_errors
from pgbaton.spark._progress import progress
from pgbaton.spark._ranges import check_partitions
from pgbaton.spark._rows import ColumnOrName, JobRows, Wanted, job_rows
from pgbaton.spark._write import slices
from pgbaton.spark._write.protocol import (
    QUERY_ID,
    Commit,
    Counts,
    Write,
    batch_run_id,
    commit_all,
    stream_origin,
)
from pgbaton.spark._write.transports import stage

type Method = Literal["jdbc", "datasource"]
type CommitMode = Literal["atomic", "slices"]
type OnBadRows = Literal["fail", "aside"]


@dataclass(frozen=True)
class Enqueued:
    """What `enqueue` did."""

    run_id: str
    inserted: int
    """Jobs that this call added."""
    deduped: int
    """Rows that it left out, because their dedup id already exists in the queue."""
    already: int
    """Jobs that an earlier call had added under this run_id."""
    aside: int
    """Bad rows that it quarantined."""
    seconds: float
    method: Method


@dataclass(frozen=True, kw_only=True)
class _Settings(Wanted):
    """The keyword arguments that `enqueue` and `foreach_batch` share."""

    partitions: int = 8
    method: Method | None = None
    on_bad_rows: OnBadRows = "fail"
    bad_rows_queue: str | None = None
    bad_rows_table: str | None = None
    commit: CommitMode = "atomic"
    obstacles: set[str] = field(default_factory=set, init=False)  # to JDBC, each printed once


def enqueue(
    df: DataFrame,
    dsn: str | Sequence[str],
    queue: str,
    *,
    payload: ColumnOrName | Sequence[str] | None = None,
    key: ColumnOrName | Sequence[ColumnOrName] | None = None,
    order_by: ColumnOrName | Sequence[ColumnOrName] | None = None,
    priority: int | ColumnOrName | None = None,
    job_type: ColumnOrName | None = None,
    tags: Sequence[str] | ColumnOrName | None = None,
    tenant: ColumnOrName | None = None,
    run_at: ColumnOrName | None = None,
    dedup: ColumnOrName | Sequence[ColumnOrName] | None = None,
    after: Sequence[int] | ColumnOrName | None = None,
    on_failed: str | Column = "wait",
    run_id: str | None = None,
    partitions: int = 8,
    method: Method | None = None,
    on_bad_rows: OnBadRows = "fail",
    bad_rows_queue: str | None = None,
    bad_rows_table: str | None = None,
    commit: CommitMode = "atomic",
    expires_at: datetime | ColumnOrName | None = None,
    expires_in: timedelta | ColumnOrName | None = None,
) -> Enqueued:
    """Adds one job for each row, once, however often Spark repeats its tasks.

    Args:
        df (DataFrame): the rows.
        dsn (str | list[str]): connection string or URL, as psycopg takes it. With a list, a hash of
            each row's key chooses its database.
        queue (str): the destination queue.
        payload (Column | str | list[str]): one column: JSON text, or a struct, map, array or
            variant; a list: these columns as one object; left out: all columns as one object.
            Timestamps become ISO 8601 in UTC, nulls stay, NaN becomes the text "NaN".
        key (Column | str | list): the singleton_key; required in a FIFO queue. The text of one
            column, or a JSON array of the texts of several.
        order_by (Column | str | list): order of the jobs of one key; needs a FIFO queue. Nulls must
            be placed, as by `asc_nulls_last`. Rows that are equal in it, or all if it is left out,
            keep the order of a list, a sorted DataFrame, or files by name and position.
        priority (int | Column | str): one for all or a column of whole numbers; default 100.
        job_type (Column | str): a column of text; default "".
        tags (list[str] | Column | str): the same for all, or a column of array<string>.
        tenant (Column | str): a column that names each row's tenant, or `lit("acme")` for all. A
            null is no tenant.
        run_at (Column | str): a column of timestamps before which the jobs do not run; null is at
            once.
        dedup (Column | str | list): the dedup_id, made like the key; a row whose id already exists
            in the queue adds no job. A null in any of these columns is refused.
        after (list[int] | Column | str): ids of the jobs that every row depends on, or a column of
            array<bigint>, in which null and an empty array are none. These jobs must exist already:
            rows of one run cannot wait for each other.
        on_failed (str | Column): what happens to a row when one of its dependencies does not
            complete: "wait" (default), "cancel" or "run", or a column of these.
        run_id (str): name of this run; called again with the same name and data, what is enqueued
            is not enqueued again. Default a new one.
        partitions (int): maximum number of connections that write in parallel, limited by Spark's
            cores. It does not limit the tasks that compute the DataFrame.
        method (str): how rows are sent: "jdbc", through PostgreSQL's JDBC driver; "datasource",
            through psycopg on Spark's workers. Default "jdbc" wherever it can connect.
        on_bad_rows (str): "fail" (default): one bad row refuses them all. "aside": it goes into
            bad_rows_queue, or bad_rows_table, with the reason, and the others are enqueued. A bad
            row with a valid key still fails the run in a FIFO queue whose on_exhausted is "block".
        bad_rows_queue (str): a standard queue, where each bad row becomes a job whose payload has
            queue, run_id, reason, sqlstate, partition, row, and columns with its values as text.
        bad_rows_table (str): instead a table of the same database that has these columns, by its
            name or schema.name; each bad row is inserted in the transaction of the jobs.
        commit (str): "atomic" (default): all jobs appear together, and other producers of their
            keys wait until then. "slices": in short transactions of whole keys; needs a key. If
            that is interrupted, some keys have their jobs, and a call with the same run_id adds
            the others.
        expires_at (datetime | Column | str): the deadline, from which no attempt starts: an aware
            datetime for all, or a column of timestamps in which null is none.
        expires_in (timedelta | Column | str): the deadline counted from the commit or a later
            run_at: one for all, or a column of day-time intervals. A row may have only one of both.

    Returns:
        Enqueued: how many jobs were added, how many rows were not, and why.

    Raises:
        ValueError: a column that is missing or of the wrong type, no partitions, order_by or
            slices without a key, method "jdbc" where there is no driver, a null in order_by or
            dedup, or rows of a key whose order is unknown.
        UnknownQueue: there is no such queue.
        KeyRequired: a FIFO queue and no key, or a row whose key is null or empty; nothing is
            enqueued.
        InvalidState: order_by and no FIFO queue, or a key or tenant that the queue would ignore.
        RunExists: the run_id was used for other data in this queue, or for other databases.
        UnknownJob: a row waits for a job that does not exist; says which row.
        psycopg.Error: the database refused a row; what it said, and which row: its number and
            partition when it was written, its key, and how its payload begins.
        ImportError: Spark's Python workers have no pgbaton or no psycopg.
    """
    settings = _Settings(
        payload=payload, key=key, order_by=order_by, priority=priority, job_type=job_type,
        tags=tags, tenant=tenant, run_at=run_at, dedup=dedup, after=after, on_failed=on_failed,
        partitions=partitions, method=method, on_bad_rows=on_bad_rows,
        bad_rows_queue=bad_rows_queue, bad_rows_table=bad_rows_table, commit=commit,
        expires_at=expires_at, expires_in=expires_in,
    )  # fmt: skip
    return _enqueue(df, dsn, queue, settings, str(uuid.uuid4() if run_id is None else run_id))


def foreach_batch(
    queue: str,
    dsn: str | Sequence[str],
    stream_id: str,
    *,
    on_changed_batch: Literal["fail", "skip"] = "fail",
    **options: Any,
) -> Callable[[DataFrame, int], Any]:  # not Enqueued, which the annotation of foreachBatch refuses
    """For `writeStream.foreachBatch`: each micro-batch is enqueued once, even when it is replayed.

    Args:
        queue (str): the destination queue.
        dsn (str | list[str]): as in `enqueue`.
        stream_id (str): name of the stream. A stream that starts over with a new checkpoint needs a
            new name, since its batches are numbered from the start again; so does a second write of
            its batches.
        on_changed_batch (str): if a batch that is enqueued comes again with other keys or payloads:
            "fail" (default) stops the stream; "skip" keeps the first jobs and drops these rows.
        **options (Any): the keyword arguments of `enqueue`, except run_id.

    Returns:
        Callable: takes the DataFrame and the number of a batch, and returns its Enqueued. Raises
            what `enqueue` raises, and then Spark stops the stream.
    """
    settings = _Settings(**options)
    compare_rows = _options.compares_batches({"on_changed_batch": on_changed_batch})

    def write(df: DataFrame, batch_id: int) -> Enqueued:
        run_id = batch_run_id(stream_id, batch_id)
        return _enqueue(df, dsn, queue, settings, run_id, compare_rows, is_micro_batch=True)

    return write


@plain_errors()
def _enqueue(
    df: DataFrame,
    dsn: str | Sequence[str],
    queue: str,
    settings: _Settings,
    run_id: str,
    compare_rows: bool = True,
    is_micro_batch: bool = False,
) -> Enqueued:
    started = time.monotonic()
    check_partitions(settings.partitions)
    if df.isStreaming:
        raise ValueError("the DataFrame is a stream: pass foreach_batch() to its writeStream")
    slice_rows = _slice_rows(settings.commit, settings)
    spark, jobs = df.sparkSession, job_rows(df, settings, defers_check=True)
    writes = _prepare(dsn, queue, jobs, run_id, settings)
    origins = _origins(spark, writes, is_micro_batch)
    method = _choose_method(spark, writes, settings)

    with progress(spark, f'enqueue run "{run_id}" into "{queue}"'):
        try:
            commits = []
            routed = _databases.routed(jobs, len(writes))
            for rows, write, origin in zip(routed, writes, origins, strict=True):
                stage(rows, write, settings.partitions, method)
                commits.append(Commit(write, run_id, None, origin, compare_rows, slice_rows))
            counts = commit_all(commits)
            if slice_rows:
                counts = _commit_slices(commits, counts)
        finally:
            for write in writes:
                write.abort()
    inserted, deduped, already, aside = map(sum, zip(*map(astuple, counts), strict=True))
    return Enqueued(run_id, inserted, deduped, already, aside, time.monotonic() - started, method)


def _slice_rows(commit: str, wanted: Wanted) -> int | None:
    if commit not in ("atomic", "slices"):
        raise ValueError(f'commit is "{commit}": pass "atomic" or "slices"')
    if commit == "slices" and wanted.key is None:
        raise ValueError('commit="slices" needs a key: a slice consists of whole keys')
    return slices.SLICE_ROWS if commit == "slices" else None


def _commit_slices(commits: list[Commit], cuts: list[Counts]) -> list[Counts]:
    """An error names the run, since the caller may not know its generated id."""
    try:
        return list(map(slices.commit_slices, commits, cuts, strict=True))
    except BaseException as error:
        error.add_note(
            f'Some keys may be enqueued. To add the others, repeat run_id="{commits[0].run_id}".'
        )
        raise


def _prepare(
    dsn: str | Sequence[str], queue: str, jobs: JobRows, run_id: str, settings: _Settings
) -> list[Write]:
    options = {
        "queue": queue,
        "on_bad_rows": settings.on_bad_rows,
        "bad_rows_queue": settings.bad_rows_queue or "",
        "bad_rows_table": settings.bad_rows_table or "",
    }
    named = [given is not None for given in (settings.key, settings.tenant, settings.order_by)]
    writes = [
        Write.prepare(Target.resolve(each), options, jobs.names, run_id, str(uuid.uuid4()), *named)
        for each in _databases.listed(dsn)
    ]
    if "singleton_key" not in jobs.names and any(write.requires_key for write in writes):
        raise KeyRequired(f'queue "{queue}" is a FIFO queue: pass key, the column to keep in order')
    if len(writes) > 1 and "after" in jobs.names:
        raise ValueError("after needs a single dsn: job ids belong to one database")
    return writes


def _origins(spark: SparkSession, writes: list[Write], is_micro_batch: bool) -> list[str | None]:
    """What must be the same when the run comes again: its stream and its list of databases."""
    stream = None
    if is_micro_batch:
        query_id = (
            None if _jdbc.is_connect(spark) else spark.sparkContext.getLocalProperty(QUERY_ID)
        )
        stream = stream_origin(query_id, writes[0].queue)
    if len(writes) == 1:
        return [stream]
    names = " ".join(_databases.identities([write.target for write in writes]))
    return [f"{stream or 'run'}, database {n} of {names}" for n in range(len(writes))]


def _choose_method(spark: SparkSession, writes: list[Write], settings: _Settings) -> Method:
    if settings.method not in (None, "jdbc", "datasource"):
        raise ValueError(f'method is "{settings.method}": pass "jdbc" or "datasource"')
    if settings.method == "datasource":
        return "datasource"
    find = _jdbc.remote_obstacle if _jdbc.is_connect(spark) else _jdbc.obstacle
    obstacle = next(filter(None, (find(spark, write.target) for write in writes)), None)
    if obstacle is None:
        return "jdbc"
    if settings.method == "jdbc":
        raise ValueError(f'method "jdbc" cannot be used: {obstacle}')
    if obstacle not in settings.obstacles:
        settings.obstacles.add(obstacle)
        print(f"pgbaton: enqueuing through psycopg: {obstacle}", file=sys.stderr)
    return "datasource"
