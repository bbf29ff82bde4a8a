"""`process`: Spark's tasks run Workers until the queues are drained."""

from __future__ import annotations

import time
import uuid
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import partial
from math import inf
from typing import Any

from pyspark.sql import SparkSession
from pyspark.sql.streaming import StreamingQuery
from pyspark.sql.types import DataType

from pgbaton._connection.policy import Dsn
from pgbaton._runtime.outcomes import Rules, check_rules
from pgbaton._serde.arguments import (
    argument,
    boolean,
    check_duration,
    integer,
    required,
    wrong_type,
)
from pgbaton.models import FailedAttempts
from pgbaton.spark._errors import plain_errors
from pgbaton.spark._progress import progress
from pgbaton.spark._remaining import UNFINISHED, count, excerpt, expired_text
from pgbaton.spark._typed import data_type
from pgbaton.spark._work.driver.budget import Budget
from pgbaton.spark._work.driver.database import Database
from pgbaton.spark._work.driver.dispatcher import Dispatcher, task_error
from pgbaton.spark._work.driver.monitor import Monitor
from pgbaton.spark._work.driver.spark_ui import SparkUi
from pgbaton.spark._work.driver.task_pool import TaskPool
from pgbaton.spark._work.shared.plan import STOP_MARGIN, Plan
from pgbaton.spark._work.shared.shipping import Pickled
from pgbaton.spark._work.shared.spec import WorkerSpec, check_option_names
from pgbaton.spark._work.values.worker import ResultCheck, Rows
from pgbaton.spark._workers import require_workers

DEAD_LETTER_ADVICE = "retry or skip each dead letter: `pgbaton job retry`, `pgbaton job skip`"


@dataclass(frozen=True)
class RowHandler:
    """The handler that `map_rows` passes to `process`, with what else it asks of the call."""

    function: Callable[..., Any]
    budget: Budget
    check_result: ResultCheck | None
    rows: Rows | None = None

    def __call__(self, job: Any) -> Any:
        return self.function(job)


@dataclass(frozen=True)
class Processed:
    """What happened in the queues during a call of `process`, and what is left in them."""

    completed: int
    """Jobs that completed during the call, also by other workers of the same queues."""
    failed: int
    """Jobs that failed permanently during the call; see also failed_earlier."""
    blocked: int
    """Jobs that cannot run until an operator acts."""
    scheduled: int
    """Jobs that are due after the horizon, or wait for such a job."""
    unfinished: int
    """Jobs that workers could still run; 0 unless the call timed out."""
    failed_earlier: int
    """Dead letters from before the call."""
    blocked_by: list[str]
    """What blocks the blocked jobs: a sentence for each queue and cause."""
    seconds: float
    retries: int = 0
    """Attempts that failed during the call and were followed by a retry."""
    errors: list[FailedAttempts] = field(default_factory=list)
    """The ten most frequent causes of failed attempts, each with an example and its traceback."""
    waiting_for: list[str] = field(default_factory=list)
    """What the unfinished and scheduled jobs wait for: a sentence for each queue and reason."""
    expired: int = 0
    """Jobs that missed their deadline during the call."""

    @property
    def timed_out(self) -> bool:
        """Whether the call ended at its timeout, with jobs that could still run."""
        return self.unfinished > 0

    def raise_if_incomplete(self) -> None:
        """Fails the program unless the queues are empty, so that its scheduler notices.

        A dead letter counts until an operator retries, skips or deletes it, whichever call it
        failed in. A repeated program therefore fails again.

        Raises:
            RuntimeError: a job is failed, blocked, scheduled or unfinished, or expired during the
                call.
        """
        if remains := _remains(self):
            raise RuntimeError(remains)


class TooManyFailures(RuntimeError):
    """`stop_after_failures` ended a call, since too few jobs completed. The others stay queued.

    Args:
        processed (Processed): the counts and errors of the call; also an attribute.
    """

    _advice = DEAD_LETTER_ADVICE

    def __init__(self, processed: Processed) -> None:
        super().__init__(processed)
        self.processed = processed

    def __str__(self) -> str:
        errors = self.processed.errors[:1]
        completed = f"only {self.processed.completed:,}" if self.processed.completed else "none"
        lines = [
            f"jobs failed and {completed} completed, so the call stopped",
            *(f"commonest error: {each.attempts:,} x {excerpt(each.message)}" for each in errors),
            "correct the cause, or pass a higher stop_after_failures, and repeat the call",
            _remains(replace(self.processed, waiting_for=[]), self._advice),
        ]
        return "\n  ".join(filter(None, lines))


TooManyFailures.__module__ = "pgbaton.spark"  # the public path, for tracebacks


def _remains(done: Processed, advice: str = DEAD_LETTER_ADVICE) -> str:
    """What is left in the queues, and why; empty if nothing is."""
    left = {
        "failed": done.failed,
        "failed earlier": done.failed_earlier,
        "blocked": done.blocked,
        "scheduled": done.scheduled,
        "unfinished": done.unfinished,
    }
    counts = ", ".join(f"{jobs:,} {status}" for status, jobs in left.items() if jobs)
    lines = [f"jobs remain: {counts}", *done.blocked_by, *done.waiting_for] if counts else []
    if done.failed or done.failed_earlier:
        lines.append(advice)
    if done.expired:
        lines.append(expired_text(done.expired))
    return "\n  ".join(lines)


@plain_errors()
def process(
    spark: SparkSession,
    dsn: Dsn | Sequence[Dsn],
    queues: str | Sequence[str],
    handler: Callable[..., Any],
    *,
    tasks: int = 8,
    timeout: timedelta | None = None,
    horizon: timedelta = timedelta(minutes=1),
    lifespan: Callable[[], Any] | None = None,
    job_type: str | None = None,
    job_timeout: timedelta | None = None,
    rules: Rules | None = None,
    batch: bool = False,
    max_size: int | None = None,
    max_wait: timedelta | None = None,
    key_batches: bool = False,
    payload_schema: DataType | str | None = None,
    stream: StreamingQuery | None = None,
    rates_as_delays: bool = False,
    stop_after_failures: int | None = None,
    **worker_options: Any,
) -> Processed:
    """Runs a Worker in each of some Spark tasks, until nothing can run without an operator.

    Order, limits and retries are those of any Worker. A handler that raises or kills its process
    fails its job, not the call, and the driver logs each distinct error. A task ends when it has
    nothing to run, the call is interrupted or the driver dies.

    Args:
        spark (SparkSession): the session that runs the tasks.
        dsn (str | Callable | list): connection string or URL of a role that is in pgbaton_worker,
            or a function that returns one for each new connection, on the driver and in the tasks.
            With a list, each task runs a Worker for each database.
        queues (str | list[str]): the queues to drain.
        handler (Callable): a plain or async function that takes a RunningJob, or with `batch` a
            list of them; or a `@task` of the queue.
        tasks (int): the most Spark tasks at once; each occupies a slot of the cluster. Default 8.
        timeout (timedelta): stop claiming after this time; default never. Running jobs get the
            worker's shutdown_timeout to finish.
        horizon (timedelta): wait for delayed and snoozed jobs that are due within this time;
            default one minute. Retries of failed attempts are always waited for.
        lifespan (Callable): as for `Worker.lifespan`. It runs in each worker, for example to open
            a client, and what it yields is `job.state`. If its start raises Fail, the call ends.
        job_type (str): only jobs of this type; default all.
        job_timeout (timedelta): the `timeout` of `Worker.handler`.
        rules (Mapping): as for `Worker.handler`.
        batch (bool): register the handler with `Worker.batch_handler`. Default false.
        max_size (int): as for `Worker.batch_handler`; implies `batch`.
        max_wait (timedelta): the same.
        key_batches (bool): the same.
        payload_schema (DataType | str): the type of the payloads, so that handlers get decimals,
            dates and bytes as in a Row; default plain JSON values.
        stream (StreamingQuery): a query that feeds the queues. The call continues while it is
            active, and raises its error if it fails. Default none.
        rates_as_delays (bool): leave the jobs that a rate limit holds back until after the horizon,
            and count them as scheduled. Default false: the call waits for the rates of queues and
            tenants, and warns of such a wait.
        stop_after_failures (int): stop if no job has completed, and so many have failed
            permanently, or so many have raised a programming error or an HTTP status 401. Other
            errors do not count while they are retried. Default: never.
        **worker_options: arguments of `Worker`, such as capacity or key_batch_size. A worker_id is
            the prefix of the workers' names.

    Returns:
        Processed: the counts of completed, failed and blocked jobs, with the reasons.

    Raises:
        ValueError: an argument is out of range.
        TypeError: an option is unknown, or the handler cannot be run.
        PicklingError: the handler uses an object that cannot be sent to the executors.
        PythonException: no worker can start at first, or later for an hour; lifespan raised Fail;
            or, when the work is done, lifespan failed at its end.
        TooManyFailures: stop_after_failures was reached.
        UnknownQueue: there is no such queue.
        ImportError: Spark's Python workers have no pgbaton or no psycopg.
    """
    started = time.monotonic()
    names = (queues,) if isinstance(queues, str) else tuple(queues)
    dsns = [dsn] if isinstance(dsn, str) or callable(dsn) else list(dsn)
    _check_arguments(dsns, names, tasks, timeout, horizon, stream)
    check_option_names(process, worker_options)
    check_rules(rules)
    with argument("job_timeout"):
        check_duration(job_timeout)
    with argument("rates_as_delays"):
        boolean(rates_as_delays)
    check_count("stop_after_failures", stop_after_failures, "jobs", least=1)
    options: dict[str, Any] = {"job_type": job_type, "timeout": job_timeout, "rules": rules}
    if batch := batch or key_batches or max_size is not None or max_wait is not None:
        options |= {"max_size": max_size, "max_wait": max_wait, "key_batches": key_batches}
    driver_id = f"{worker_options.pop('worker_id', None) or 'spark'}-{uuid.uuid4().hex[:8]}"
    if isinstance(worker_options.get("tags"), Iterator):  # every worker reads them
        worker_options["tags"] = tuple(worker_options["tags"])
    of_payload = (
        None if payload_schema is None else data_type(spark, payload_schema, "payload_schema")
    )
    spec = WorkerSpec(
        names, handler, batch, lifespan, of_payload, options, worker_options, stop_after_failures
    )
    budget = Budget()
    if isinstance(handler, RowHandler):
        budget, rows_of = handler.budget, handler.rows or Rows(handler.check_result)
        options["job_type"] = ""
        spec = replace(spec, handler=handler.function, rows=rows_of)
    spec.check(driver_id)
    plan = _plan(spark, spec, driver_id)
    deadline = inf if timeout is None else started + timeout.total_seconds()
    with ExitStack() as stack:
        opened = (Database(each, plan, horizon, rates_as_delays) for each in dsns)
        databases = [stack.enter_context(closing(each)) for each in opened]
        require_workers(spark)
        monitor = Monitor(plan, databases)
        pool = TaskPool(spark, plan, [database.dsn for database in databases], budget.grant)
        dispatcher = Dispatcher(
            plan, databases, pool, monitor, tasks, deadline, stream, stop_after_failures, budget
        )
        title = f"processing {', '.join(map(repr, names))}"
        ui = SparkUi(spark, title)
        with progress(spark, title, partial(monitor.line, ui.show)):
            state = dispatcher.drain()
        monitor.conclude(state)
        ui.show(monitor.counts(state), is_last=True)
    rows = state.rows
    done = Processed(
        # Retention may have deleted jobs, and a crashed worker cannot tell its count.
        completed=max(dispatcher.completed, count(rows, "completed")),
        failed=count(rows, "failed"),
        blocked=count(rows, "blocked"),
        scheduled=count(rows, "scheduled"),
        unfinished=count(rows, *UNFINISHED),
        failed_earlier=count(rows, "failed_earlier"),
        blocked_by=state.blocked_by,
        seconds=time.monotonic() - started,
        retries=monitor.failures.retries,
        errors=monitor.failures.causes[:10],
        waiting_for=[reason.sentence for reason in state.waiting_for],
        expired=count(rows, "expired"),
    )
    budget.errors += done.errors
    budget.waiting_for = [each.sentence for each in state.waiting_for if each.outlasts_call]
    if dispatcher.has_only_failed:
        raise TooManyFailures(done)
    if dispatcher.end_error is not None:
        end = "reached its timeout" if done.timed_out else "went on to its end"
        summary = f"The call {end}: {done.completed:,} completed; {_remains(done) or 'none remain'}"
        raise task_error(f"{dispatcher.end_error}\n{summary}")
    return done


def check_count(name: str, value: int | None, unit: str, least: int) -> None:
    """Raises TypeError or ValueError for a limit that is neither None nor such a number."""
    with argument(name):
        if isinstance(value, bool):  # it reads like a switch
            raise wrong_type(value, "an integer", f"a number of {unit}, or None")
        integer(value)
    if value is not None and value < least:
        raise ValueError(f"{name} is {value}: pass at least {least}, or None")


def _plan(spark: SparkSession, spec: WorkerSpec, driver_id: str) -> Plan:
    return Plan(
        spec=Pickled.of(spec).shared(spark),
        driver_id=driver_id,
        queues=spec.queues,
        job_types=spec.job_types,
        tags=tuple(spec.worker_options.get("tags") or ()),
        separate_queues=tuple(spec.worker_options.get("queue_capacity") or ()),
        stop_seconds=spec.shutdown_seconds + STOP_MARGIN,
        lists=tuple(spec.list_subscriptions()),
        capacities=spec.capacities(),
        is_for_rows=spec.rows is not None,
    )


def _check_arguments(
    dsns: Sequence[Dsn],
    queues: Sequence[str],
    tasks: int,
    timeout: timedelta | None,
    horizon: timedelta,
    stream: object,
) -> None:
    if not dsns or not queues:
        raise ValueError(f"{'queues' if dsns else 'dsn'} is an empty list: pass at least one")
    with argument("tasks"):
        integer(required(tasks, "an integer", "an int"))
    if tasks < 1:
        raise ValueError(f"tasks is {tasks}: pass at least 1")
    with argument("timeout"):
        check_duration(timeout)
    with argument("horizon"):
        check_duration(required(horizon, "a duration", "a timedelta"))
    with argument("stream"):
        if stream is not None and not hasattr(type(stream), "isActive"):
            raise wrong_type(stream, "a StreamingQuery", "what writeStream.start() returns")
