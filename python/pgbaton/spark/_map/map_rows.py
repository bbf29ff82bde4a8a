"""`map_rows`: calls a function for each row of a DataFrame, and adds the answers to the rows."""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from datetime import timedelta
from functools import partial
from typing import Any, get_args

from pyspark.sql import DataFrame
from pyspark.sql.types import DataType

from pgbaton._serde.arguments import (
    argument,
    boolean,
    check_function,
    interval,
    required_text,
)
from pgbaton._util.safe_log import SafeLog
from pgbaton.models import OnExhausted
from pgbaton.spark._dsn import Target
from pgbaton.spark._errors import plain_errors
from pgbaton.spark._map.answers import Answers, check_names
from pgbaton.spark._map.backlog import Backlog
from pgbaton.spark._map.bad_rows import BadRows
from pgbaton.spark._map.changes import Changes
from pgbaton.spark._map.columns import DEDUP, KEY, PAYLOAD, TAGS
from pgbaton.spark._map.ids import row_id
from pgbaton.spark._map.input_rows import InputRows
from pgbaton.spark._map.known_jobs import KnownJobs
from pgbaton.spark._map.lists import list_size, shortfall
from pgbaton.spark._map.messages import WRONG_SCHEMA, Messages
from pgbaton.spark._map.queue_setup import QueueSetup, rate_limits
from pgbaton.spark._map.steps import OnChangedRow, StepFinder
from pgbaton.spark._map.strict_results import fault_of
from pgbaton.spark._map.survey import Survey
from pgbaton.spark._progress import progress
from pgbaton.spark._ranges import DEFAULT_PARTITIONS, check_partitions
from pgbaton.spark._rows import ColumnOrName, Wanted, existing
from pgbaton.spark._typed import data_type
from pgbaton.spark._work.row_work import RowWork
from pgbaton.spark._workers import require_workers
from pgbaton.spark._write.enqueue import Method, OnBadRows, enqueue
from pgbaton.tasks import Task

log = SafeLog(logging.getLogger("pgbaton.spark"))


@plain_errors()
def map_rows(
    df: DataFrame,
    dsn: str,
    queue: str,
    handler: Callable[..., Any],
    *,
    id: ColumnOrName | Sequence[ColumnOrName],
    result_schema: str | DataType | None = None,
    payload: Sequence[str] | None = None,
    key: ColumnOrName | Sequence[ColumnOrName] | None = None,
    order_by: ColumnOrName | Sequence[ColumnOrName] | None = None,
    tenant: ColumnOrName | None = None,
    rate: int | tuple[int, timedelta] | None = None,
    rate_burst: int | None = None,
    max_attempts: int | None = None,
    on_exhausted: OnExhausted | str | None = None,
    retention: timedelta | None = None,
    retry_failed: bool = False,
    on_changed_row: OnChangedRow = "fail",
    output_prefix: str = "",
    partitions: int = DEFAULT_PARTITIONS,
    method: Method | None = None,
    max_calls: int | None = None,
    strict_results: bool = False,
    on_bad_rows: OnBadRows = "fail",
    **process_options: Any,
) -> DataFrame:
    """Calls the handler for each row on Spark's executors, and returns the rows with the answers.

    The work is done before it returns. The queue remembers each id and its answer, so a repeated
    call runs only the rows that are new or unfinished. It also runs the jobs that earlier calls
    left in the queue. A row that fails does not fail the call. It prints what it is about to run,
    its progress, and what it did to stderr.

    Args:
        df (DataFrame): the rows. They are computed once, and kept on the executors.
        dsn (str): connection string or URL of a role that is in pgbaton_producer, pgbaton_worker
            and pgbaton_monitor. Creating the queue, passing one of its settings, and retry_failed
            need pgbaton_operator.
        queue (str): a queue for this handler alone. It is created if it does not exist. Of an
            existing one, only the settings that are passed change.
        handler (Callable): a plain or async function that takes a RunningJob, whose payload is a
            dict of the row's values, and returns the result.
        id (Column | str | list): the columns that identify a row, in this call and in later ones.
            Rows with the same id and values share one job.
        result_schema (str | DataType): the type of the results, such as "label string, score
            double". A value that does not fit fails the action, unless strict_results is set.
            Default: JSON text.
        payload (list[str]): the columns that the handler gets; default all.
        key (Column | str | list): rows of one key run one at a time, in order; as for `enqueue`.
        order_by (Column | str | list): that order; default the DataFrame's.
        tenant (Column | str): as for `enqueue`. It turns the queue's tenant mode on, unless that
            was turned off.
        rate (int | tuple): sets the queue's rate limit: attempts a second, or a count and a
            timedelta.
        rate_burst (int): as for `Client.set_queue_limits`.
        max_attempts (int): sets that of the queue; 10 for a new one.
        on_exhausted (str): sets that of the queue: the rows behind a failed row of their key wait
            with "block", as in a new queue, and run with "continue".
        retention (timedelta): sets how long the queue remembers an answer; 14 days for a new one.
        retry_failed (bool): first retry each failed job of the queue, with its unused attempts
            and one more, or two more in lists. With strict_results, also run the rows whose stored
            result is missing or does not fit. Default false.
        on_changed_row (str): if the queue knows an id with another payload, key or tenant: "fail"
            (default) raises; "sync", for a handler with effects, runs the row whenever it differs
            from its latest job; "rerun", for a model, runs it once for each new value; "keep" gives
            it the answer to its first values, and needs no pgbaton_monitor. A null column is no
            change.
        output_prefix (str): the start of the names of the three added columns; default none.
        partitions (int): maximum number of connections that write or read rows in parallel.
        method (str): as for `enqueue`.
        max_calls (int): the most calls of the handler, with retries and snoozes; a list is one
            call. The call returns when they are used up, and never makes more. Default: no limit.
        strict_results (bool): a result that is None or only nulls, is left out of a list or does
            not fit result_schema fails its attempt, and is its row's error. Default false.
        on_bad_rows (str): for a row that PostgreSQL cannot store, such as one with a NUL: "fail"
            (default) raises an error that names it; "aside" returns it as failed, with the reason.
        **process_options: other arguments of `process` and `Worker`, such as tasks, capacity,
            lifespan, timeout or max_size.

    Returns:
        DataFrame: every row of df, in its order, with three more columns: state, which is its
        job's, or "gone" if that was deleted since; result; and error, the last one of a row that
        has not completed. Each action reads the answers from the database, and calls no handler.

    Raises:
        ValueError: an id is null or belongs to different values, df has one of the added columns,
            a key is passed for a queue that is not FIFO, or more rows would run than max_calls
            allows. Nothing is enqueued.
        NotPermitted: the role may not do what the call needs.
        psycopg.Error: a row cannot be stored. Nothing is enqueued.
        TooManyFailures: stop_after_failures was reached; the other rows stay queued.
        RuntimeError: an executor was lost, and computing df again gave other rows.
    """
    messages = Messages(queue)
    _check_arguments(df, handler, payload, on_changed_row)
    for name, value in {"dsn": dsn, "queue": queue, "output_prefix": output_prefix}.items():
        with argument(name):
            required_text(value)
    flags = {"retry_failed": retry_failed, "strict_results": strict_results}
    for name, flag in flags.items():
        with argument(name):
            boolean(flag)
    if on_bad_rows not in get_args(OnBadRows.__value__):
        raise ValueError(f'on_bad_rows is "{on_bad_rows}": pass "fail" or "aside"')
    with argument("retention"):
        interval(retention)
    check_partitions(partitions)
    check_names(df.columns, output_prefix)
    spark, limits = df.sparkSession, rate_limits(rate, rate_burst)
    kind = None if result_schema is None else data_type(spark, result_schema, "result_schema")
    wanted = Wanted(payload, key, order_by, tenant=tenant, dedup=row_id(df, id))
    rows = InputRows(df, wanted, BadRows(on_bad_rows == "aside", on_changed_row != "keep"))
    sent = df if payload is None else df.select(*(existing(df, name) for name in payload))
    check = partial(fault_of, kind) if strict_results else None
    work = RowWork(
        spark,
        dsn,
        queue,
        handler,
        caller=map_rows,
        payload_type=sent.schema,
        check_result=check,
        max_calls=max_calls,
        options=process_options,
    )

    target = Target.resolve(dsn)
    given = {"max_attempts": max_attempts, "on_exhausted": on_exhausted, "retention": retention}
    settings = {name: value for name, value in given.items() if value is not None}
    setup = QueueSetup(target, queue, key is not None, tenant is not None, settings, limits)
    exists, jobs = setup.exists(), KnownJobs(target, queue, retention)
    changes = None if on_changed_row == "keep" else Changes(sent.schema, on_changed_row != "sync")
    if exists and changes is not None:
        jobs.require_monitor()
    require_workers(spark)

    finder = StepFinder(jobs, changes, on_changed_row, check, retry_failed)
    survey = Survey(rows, finder, partitions)
    checking = partial(progress, spark, f'checking the rows for "{queue}"')
    with checking():
        counts = survey.take(has_queue=exists)
    if retry_failed and counts.has_wrong_schema:
        raise ValueError(f"{WRONG_SCHEMA}. Nothing was retried")
    horizon = process_options.get("horizon", timedelta(hours=1))
    backlog = Backlog.of(jobs, counts, horizon, retry_failed) if exists else Backlog(rows.ids)
    backlog.check_cap(queue, max_calls, list_size(process_options))
    setup.apply(exists)
    messages.before(counts, backlog, rows, retry_failed, survey.edit())
    if short_lists := shortfall(target, queue, process_options):
        messages.warn(short_lists)

    options: dict[str, Any] = {"partitions": partitions, "method": method}
    if key is not None:
        options |= {"key": KEY, "order_by": rows.order}
    if tenant is not None:
        options["tags"] = TAGS
    send = partial(enqueue, dsn=dsn, queue=queue, payload=PAYLOAD, dedup=DEDUP, **options)
    survey.prepare()
    if retry_failed:
        setup.retry_failed(has_lists=list_size(process_options) > 1)
    while True:  # until the work has left no row that needs a step
        survey.send(send)
        work.run()
        # Sending may have set further rows aside, which the counts still include.
        if work.calls or counts.states["completed"] < rows.ids or rows.set_aside:
            with checking():
                counts = survey.take()
        if work.ended_by:
            break
        has_freed_keys = (counts.sending.total() or counts.outdated) and survey.prepare()
        if not (counts.sending.total() or has_freed_keys):
            break
        messages.again(counts)

    completed = counts.states["completed"]
    messages.after(counts, rows, survey.causes() if completed < rows.ids else [], work)
    expects_results = kind is not None or counts.without_result < completed
    if counts.without_result and expects_results and not strict_results:
        messages.without_results(counts.without_result)
    # A repeated call may have run only the bad rows of an input that is otherwise answered.
    if work.stop is not None and (work.stop.processed.unfinished or not completed):
        raise work.stop
    answers = Answers(jobs, kind, strict_results)
    return rows.use(lambda frame: answers.joined(frame, survey.found(frame), output_prefix))


def _check_arguments(df: DataFrame, handler: object, payload: object, on_changed_row: str) -> None:
    if not hasattr(type(df), "isStreaming"):
        raise TypeError(f"df is of type {type(df).__name__}: pass a Spark DataFrame")
    if df.isStreaming:
        raise ValueError("the DataFrame is a stream: call map_rows on each batch in foreachBatch")
    with argument("handler"):
        check_function(handler, "one that takes a job")
    if isinstance(handler, Task):
        raise TypeError(f"{handler!r} does not take a job: pass a handler that calls it")
    is_names = isinstance(payload, list | tuple) and all(isinstance(n, str) for n in payload)
    if payload is not None and not (is_names and payload):
        raise TypeError(f"payload is {payload!r}: pass a list of one or more column names")
    if on_changed_row not in get_args(OnChangedRow.__value__):
        modes = '"sync", "rerun", "fail" or "keep"'
        raise ValueError(f'on_changed_row is "{on_changed_row}": pass {modes}')
