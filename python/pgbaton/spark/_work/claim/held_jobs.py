"""`claim`: the driver claims jobs, Spark's tasks process them, and the driver reports outcomes."""

from __future__ import annotations

import logging
import threading
import uuid
from collections import Counter, defaultdict
from collections.abc import Container, Iterator, Sequence, Set
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from itertools import pairwise
from types import TracebackType
from typing import Any, NamedTuple

import psycopg
from psycopg.types.json import Jsonb
from pyspark.sql import Column, DataFrame, SparkSession
from pyspark.sql import functions as F
from pyspark.sql.types import (
    ArrayType,
    IntegerType,
    IntegralType,
    MapType,
    NullType,
    StringType,
    StructType,
    VariantType,
)

from pgbaton._client.leases import STILL_HELD, renewal_delay
from pgbaton._client.protocol import MAX_CLAIM
from pgbaton._runtime.outcomes import unstored
from pgbaton._util.bisection import Bisection
from pgbaton._util.safe_log import SafeLog
from pgbaton.spark._dsn import Target
from pgbaton.spark._errors import (
    in_our_words,
    other_pythons_noted,
    plain_errors,
    raise_database_error,
)
from pgbaton.spark._ranges import DEFAULT_PARTITIONS, check_partitions
from pgbaton.spark._read.frames import frame_of
from pgbaton.spark._rows import as_json
from pgbaton.spark._views import CLAIMED, schema_of
from pgbaton.spark._work.claim.buckets import id_buckets, key_buckets, read_bucket
from pgbaton.spark._work.claim.isolation import cohorts_of, one_cohort, task_failure
from pgbaton.spark._workers import require_workers

STATEMENT_JOBS = 5_000
STATEMENT_CHARACTERS = 16 * 2**20
ERROR_CHARACTERS = 2**20  # what the database keeps
CLAIM = """
    select kind, verdict, error, id, lease_token, lease_until - claimed_at, is_reserved,
        is_exclusive
    from pgbaton.report_and_claim('[]', %s, %s, %s, %s, %s, %s)
"""
# The outcomes are built in SQL, so that results stay the JSON text that Spark made.
REPORT = """
    select id, case when verdict = 'invalid_state' and state = 'completed' then 'completed'
        else verdict end
    from pgbaton.report_and_claim((
        select jsonb_agg(jsonb_build_object(
            'job_id', o.id, 'lease_token', %(token)s, 'outcome', o.outcome,
            'retryable', %(retryable)s,
            'rest_started', o.outcome = 'released',  -- tasks may have run them without a report
            'result', case when o.outcome = 'completed' then o.value::jsonb end,
            'error_message', case when o.outcome = 'failed' then o.value end
        ) order by o.ordinal)
        from unnest(%(ids)s::bigint[], %(outcomes)s::text[], %(values)b::text[])
            with ordinality as o (id, outcome, value, ordinal)
    ))
"""
EXTEND = "select job_id, verdict from pgbaton.extend_leases(%(ids)s, %(token)s, %(lease)s)"
SPECULATION = (
    "spark.speculation is on, so two copies of a task could run the jobs of one key at once and out"
    " of order: turn it off, or use process(), which is safe with it"
)
# Classes of SQLSTATEs, and one of our own, with which the database refuses a value.
UNSTORABLE = ("22", "54", "PB011")
log = SafeLog(logging.getLogger("pgbaton.spark"))


class Outcome(NamedTuple):
    """What to report for a job."""

    kind: str
    value: str | None = None  # the result, or the error


@dataclass(frozen=True)
class Settled:
    """What became of the jobs of an `ack`, `fail` or `settle`."""

    done: int
    """Completed or failed by this call."""
    already: int
    """Not running any more: settled before, for example by the same call."""
    lost: int
    """No longer held by this claim, because their lease expired."""
    out_of_order: int = 0
    """Not settled, because an earlier job of their key batch is not completed."""
    unstorable: int = 0
    """Failed instead of completed, because the database cannot store their result."""


@plain_errors()
def claim(
    spark: SparkSession,
    dsn: str,
    queues: str | Sequence[str] | None,
    n: int,
    *,
    job_types: Sequence[str] | None = None,
    tags: Sequence[str] = (),
    lease: timedelta | None = None,
    partitions: int = DEFAULT_PARTITIONS,
    key_batch_size: int = 1,
) -> Claim:
    """Claims up to n jobs for this Spark application, in one transaction of the driver.

    Args:
        spark (SparkSession): the session that processes the jobs.
        dsn (str): connection string or URL of a role that is in pgbaton_worker.
        queues (str | list[str]): the queues to claim from; None is all queues.
        n (int): maximum number of jobs; a key batch counts as one.
        job_types (list[str]): only these job types; default all.
        tags (list[str]): only jobs that carry all of them.
        lease (timedelta): how long the jobs are held, and again with each heartbeat; default the
            queue's.
        partitions (int): how many tasks read the jobs in parallel.
        key_batch_size (int): how many consecutive jobs of each FIFO key to claim, up to 1000. Each
            batch is in one partition, in order; `batch_position` numbers its jobs from 0.

    Returns:
        Claim: the jobs, and how to settle them. Use it as a context manager: jobs that are not
        settled at its end are released. After a task has failed, a claim has only a part of the
        jobs that were in it, until the one at fault is found.

    Raises:
        ValueError: n or partitions is below 1, or spark.speculation is on and a job must run alone
            in its key; nothing is claimed.
        UnknownQueue: there is no such queue.
        ImportError: Spark's Python workers have no pgbaton or no psycopg; nothing is claimed.
    """
    if n < 1:
        raise ValueError(f"n is {n}: pass at least 1")
    check_partitions(partitions)
    require_workers(spark)
    target = Target.resolve(dsn)
    name = f"spark-{uuid.uuid4().hex[:12]}"
    wanted = [queues] if isinstance(queues, str) else queues
    if None in (*(wanted or ()), *(job_types or ())):  # it would match every job
        raise psycopg.errors.InvalidParameterValue("queues or job_types holds None: pass names")
    subscriptions = [
        {"queue": queue, "job_type": job_type}
        for queue in ([None] if wanted is None else list(wanted))
        for job_type in ([None] if job_types is None else list(job_types))
    ]
    is_speculating = str(spark.conf.get("spark.speculation", "false")).strip().lower() == "true"
    tokens: dict[int, int] = {}
    batches: list[list[int]] = []
    periods: set[timedelta] = set()
    with target.connect() as connection:
        before = -1
        while before < len(batches) < n:
            before = len(batches)
            size = min(n - before, MAX_CLAIM)
            given = [name, Jsonb(subscriptions), list(tags), size, lease, key_batch_size]
            # Binary, because the text of an interval depends on IntervalStyle.
            rows = connection.execute(CLAIM, given, binary=True)
            for kind, sqlstate, error, job_id, token, period, is_reserved, is_exclusive in rows:
                if kind == "skipped":
                    raise_database_error(sqlstate, error, None)
                if kind == "claimed":
                    if is_exclusive and is_speculating:
                        raise ValueError(SPECULATION)  # the rollback undoes the claim
                    tokens[job_id] = token
                    periods.add(period)
                    if not is_reserved:
                        batches.append([])
                    batches[-1].append(job_id)
        runnable = one_cohort(batches, cohorts_of(connection, set(tokens.values())))
    shortest = min(periods, default=None)
    has_batches = key_batch_size > 1
    held = Claim(
        spark, target, name, tokens, lease, shortest, partitions, batches if has_batches else None,
        withheld=set(tokens).difference(*runnable),
    )  # fmt: skip
    held._return_withheld()
    return held


class Claim:
    """Jobs that this application holds until they are settled, or their lease expires.

    A thread on the driver extends the lease of jobs that are not settled yet.
    """

    jobs: DataFrame
    """The jobs, payload as JSON text. Every action reads those that are still held."""
    worker_id: str
    """The worker id under which the jobs were claimed."""

    def __init__(
        self,
        spark: SparkSession,
        target: Target,
        worker_id: str,
        tokens: dict[int, int],
        lease: timedelta | None,
        period: timedelta | None,
        partitions: int,
        key_batches: list[list[int]] | None = None,
        withheld: Set[int] = frozenset(),
    ) -> None:
        self.worker_id = worker_id
        self._target = target
        self._tokens = tokens
        self._open = set(tokens)
        self._withheld = withheld  # claimed, but kept from the tasks while suspects run
        self._failure: str | None = None  # of a task in the last action
        self._settled: dict[int, str] = {}  # the outcome of each
        self._previous = {b: a for batch in key_batches or () for a, b in pairwise(batch)}
        self._lease = lease
        self._changing = threading.Lock()
        self._stop = threading.Event()
        schema = schema_of(CLAIMED)
        shown = {job: token for job, token in tokens.items() if job not in withheld}
        if key_batches is None:
            buckets = id_buckets(shown, partitions)
        else:
            leading = ([job for job in batch if job in shown] for batch in key_batches)
            buckets = key_buckets(shown, list(filter(None, leading)), partitions)
            schema.add("batch_position", IntegerType())
        read = partial(read_bucket, target, schema)
        self.jobs = frame_of(spark, read, buckets, schema, len(buckets))
        if period is not None:
            seconds = renewal_delay(period.total_seconds())
            name = f"pgbaton claim {worker_id}"
            threading.Thread(
                target=self._heartbeat, args=(seconds,), name=name, daemon=True
            ).start()

    def __enter__(self) -> Claim:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._failure = task_failure(error) or self._failure
        self.release()

    def __len__(self) -> int:
        """How many jobs were claimed."""
        return len(self._tokens) - len(self._withheld)

    @property
    def open_ids(self) -> frozenset[int]:
        """The jobs that are neither settled nor lost, as far as is known here."""
        return frozenset(self._open - self._withheld)

    def settle(self, df: DataFrame, *, retryable: bool = True) -> Settled:
        """Completes some jobs and fails others, in one action and one transaction.

        Args:
            df (DataFrame): id (bigint) and error (string), and optionally a result as for `ack`. A
                row whose error is null completes its job; any other fails the attempt.
            retryable (bool): whether the failed jobs may be retried; default True.

        Returns:
            Settled: as for ack.

        Raises:
            ValueError: as for `ack` and `fail`; nothing is changed.
            psycopg.Error: the database refused; nothing is changed.
        """
        error = _existing(df, "error").cast("string")
        return self._settle(self._collect(df.select(_ids(df), _result(df), error)), retryable)

    def ack(self, df: DataFrame) -> Settled:
        """Completes the jobs of a DataFrame, once all of it has been computed.

        Nothing is completed when computing it fails. Repeating the call is harmless. A job whose
        result cannot be stored fails permanently instead.

        Args:
            df (DataFrame): id (bigint), and if there is one a result: JSON text, struct, map,
                array or variant. Its ids and results are collected on the driver.

        Returns:
            Settled: done, already settled before, and lost to another worker.

        Raises:
            ValueError: no column id, an id that is null or not part of this claim, or two results
                for one job; nothing is completed.
            psycopg.Error: the database refused; nothing is completed.
        """
        return self._settle(self._collect(df.select(_ids(df), _result(df), _no_text())))

    def fail(self, df: DataFrame, *, retryable: bool = True) -> Settled:
        """Fails the attempt of the jobs of a DataFrame, once all of it has been computed.

        In a key batch, `ack` the earlier jobs first. The later ones return to the queue.

        Args:
            df (DataFrame): id (bigint) and error (string), what went wrong.
            retryable (bool): whether the job may be retried; default True.

        Returns:
            Settled: as for ack.

        Raises:
            ValueError: a column is missing or null, an id is not part of this claim, or there are
                two errors for one job; nothing is changed.
            psycopg.Error: the database refused; nothing is changed.
        """
        error = _existing(df, "error").cast("string")
        found = self._collect(df.select(_ids(df), _no_text(), error))
        if any(outcome.kind != "failed" for outcome in found.values()):
            raise ValueError('column "error" is null in some row: say what went wrong')
        return self._settle(found, retryable)

    def release(self) -> int:
        """Releases all unsettled jobs, without counting the attempt; ends the heartbeat.

        If a task has failed, the jobs become suspects, and a single one fails its attempt.

        Returns:
            int: the number of jobs; those that were lost meanwhile do not count.
        """
        self._stop.set()
        if self._failure is not None:
            self._blame(self._failure)
            self._failure = None
        held = frozenset(self._open)
        # Releasing the first open job of a key batch returns the rest.
        verdicts = self._report(
            {
                job: Outcome("unstarted" if job in self._withheld else "released")
                for job in held
                if self._previous.get(job) not in held
            }
        )
        for job_id, previous in self._previous.items():
            if job_id in held and previous in held:
                verdicts[job_id] = verdicts[previous]
        return sum(verdicts[job] == "ok" for job in held - self._withheld)

    def _return_withheld(self) -> None:
        """Releases withheld jobs, except those that continue a key batch that is still running."""
        heads = (job for job in self._withheld if job not in self._previous)
        self._report(dict.fromkeys(heads, Outcome("unstarted")))

    def _blame(self, failure: str) -> None:
        suspects = self.open_ids
        with self._target.connect() as connection:
            for token, ids in self._by_token(suspects).items():
                connection.execute("select pgbaton.isolate_jobs(%s::bigint[], %s)", [ids, token])
        if len(suspects) == 1:
            self._report(dict.fromkeys(suspects, _failed(failure)))

    def _check_turns(self, outcomes: dict[int, Outcome]) -> None:
        """Refuses a failure that the database would not record, so the job would never give up."""
        failed = {job for job, outcome in outcomes.items() if outcome.kind == "failed"}
        behind_a_failure, behind_a_gap = set(), {}
        for job_id, previous in self._previous.items():
            if previous in failed or previous in behind_a_failure:
                behind_a_failure.add(job_id)
            elif previous in self._open and previous not in outcomes:
                behind_a_gap[job_id] = previous
            elif previous in behind_a_gap:
                behind_a_gap[job_id] = behind_a_gap[previous]
            if job_id in failed and job_id in behind_a_gap:
                gap = behind_a_gap[job_id]
                raise ValueError(f"job {job_id} follows job {gap} of its key: ack that first")

    def _collect(self, rows: DataFrame) -> dict[int, Outcome]:
        """The outcome of each job, from (id, result, error)."""
        found: dict[int, Outcome] = {}
        try:
            with other_pythons_noted():
                collected = rows.collect()
        except Exception as error:
            self._failure = task_failure(error)
            raise
        self._failure = None
        for job_id, result, message in collected:
            if job_id is None:
                raise ValueError('column "id" is null in some row')
            if job_id not in self._tokens:
                raise ValueError(f"job {job_id} is not part of this claim")
            outcome = Outcome("completed", result) if message is None else _failed(message)
            if found.setdefault(job_id, outcome) != outcome:
                raise ValueError(f"job {job_id} appears twice, with different values")
        return found

    def _settle(self, outcomes: dict[int, Outcome], retryable: bool = True) -> Settled:
        self._check_turns(outcomes)
        asked = dict(outcomes)
        verdicts = self._report(outcomes, retryable)
        unstorable = [job for job in asked if outcomes[job] != asked[job] and verdicts[job] == "ok"]
        if unstorable:
            first = min(unstorable)
            message = "pgbaton: %s jobs failed instead of completing, such as job %s: %s"
            log.warning(message, len(unstorable), first, outcomes[first].value)
        counts = Counter(verdicts.values())
        already = counts["invalid_state"] + counts["settled"]
        lost = counts["lease_lost"] + counts["not_found"]
        done = counts["ok"] - len(unstorable)
        return Settled(done, already, lost, counts["out_of_order"], len(unstorable))

    def _report(self, outcomes: dict[int, Outcome], retryable: bool = True) -> dict[int, str]:
        """Reports in one transaction, and returns the verdict of each job.

        An outcome that cannot be stored is replaced by a failure, in `outcomes` too.
        """
        if not outcomes:
            return {}
        verdicts: dict[int, str] = {}
        with self._changing:
            try:
                with self._target.connect() as connection, connection.transaction():
                    for token, held in self._by_token(outcomes).items():
                        for ids in _statements(held, outcomes):
                            verdicts.update(_store(connection, token, ids, outcomes, retryable))
            except psycopg.Error as error:
                # Without the detail, which may quote a result.
                raise_database_error(error.sqlstate, _message(error), error.diag.message_hint)
            for job_id, verdict in verdicts.items():
                if job_id in self._settled:
                    # A failed job may have been claimed by another worker by now.
                    verdicts[job_id] = "settled"
                elif verdict == "completed":  # by a call whose reply was lost
                    verdicts[job_id], self._settled[job_id] = "settled", "completed"
                elif verdict != "ok" and not self._has_turn(job_id):
                    verdicts[job_id] = "out_of_order"
                    continue
                elif verdict == "ok" and outcomes[job_id].kind in ("completed", "failed"):
                    self._settled[job_id] = outcomes[job_id].kind
                self._open.discard(job_id)
            for job_id, previous in self._previous.items():
                if previous not in self._open and not self._has_turn(job_id):
                    self._open.discard(job_id)  # its batch has ended
        return verdicts

    def _has_turn(self, job_id: int) -> bool:
        previous = self._previous.get(job_id)
        return previous is None or self._settled.get(previous) == "completed"

    def _by_token(self, job_ids: Container[int]) -> dict[int, list[int]]:
        """These jobs by their lease, in the order in which they were claimed."""
        by_token = defaultdict(list)
        for job_id, token in self._tokens.items():
            if job_id in job_ids:
                by_token[token].append(job_id)
        return by_token

    def _heartbeat(self, seconds: float) -> None:
        while self._open and not self._stop.wait(seconds):
            try:
                self._extend()
            except psycopg.Error as error:  # a read-only standby's error is not an OperationalError
                # The next round retries. The verdicts of ack report leases lost meanwhile.
                log.warning("pgbaton: leases of %s were not extended: %s", self.worker_id, error)

    def _extend(self) -> None:
        with self._changing:
            if not self._open:
                return
            verdicts: dict[int, str] = {}
            with self._target.connect() as connection:
                for token, held in self._by_token(self._open).items():
                    for ids in _statements(held, {}):
                        given = {"ids": ids, "token": token, "lease": self._lease}
                        verdicts.update(connection.execute(EXTEND, given))
            for job_id, verdict in verdicts.items():
                if verdict not in STILL_HELD:
                    self._open.discard(job_id)


def _statements(job_ids: list[int], outcomes: dict[int, Outcome]) -> Iterator[list[int]]:
    """The ids in groups whose outcomes fit into one jsonb value."""
    start = characters = 0
    for end, job_id in enumerate(job_ids, 1):
        characters += len(outcomes[job_id].value or "") if outcomes else 0
        if end in (start + STATEMENT_JOBS, len(job_ids)) or characters >= STATEMENT_CHARACTERS:
            yield job_ids[start:end]
            start, characters = end, 0


def _store(
    connection: psycopg.Connection[Any],
    token: int,
    ids: list[int],
    outcomes: dict[int, Outcome],
    retryable: bool,
) -> list[tuple[int, str]]:
    """The verdicts. A result that the database refuses is replaced by a failure."""
    verdicts, parts = [], Bisection(ids)
    for part in parts:
        try:
            verdicts += _send(connection, token, part, outcomes, retryable)
        except psycopg.Error as error:
            has_results = any(outcomes[job_id].kind == "completed" for job_id in part)
            if not (has_results and (error.sqlstate or "").startswith(UNSTORABLE)):
                raise
            if not parts.split(part):
                outcomes[part[0]] = _failed(unstored(_message(error)).message)
                verdicts += _send(connection, token, part, outcomes, retryable=False)
    return verdicts


def _send(
    connection: psycopg.Connection[Any],
    token: int,
    ids: list[int],
    outcomes: dict[int, Outcome],
    retryable: bool,
) -> list[tuple[int, str]]:
    """One statement, in a savepoint."""
    kinds, values = zip(*(outcomes[job_id] for job_id in ids), strict=True)
    given = {"ids": ids, "token": token, "outcomes": list(kinds), "retryable": retryable}
    # A list of nulls alone would be a text, which depends on array_nulls.
    given["values"] = list(values) if any(value is not None for value in values) else None
    with connection.transaction():
        return connection.execute(REPORT, given).fetchall()


def _failed(message: str) -> Outcome:
    """A failed outcome, with a message that the database can store."""
    return Outcome("failed", message[:ERROR_CHARACTERS].replace("\0", "\\0") or "no error message")


def _no_text() -> Column:
    return F.lit(None).cast("string")


def _result(df: DataFrame) -> Column:
    return _json(df, "result") if "result" in df.columns else _no_text()


def _ids(df: DataFrame) -> Column:
    column = _existing(df, "id")
    kind = df.schema["id"].dataType
    if not isinstance(kind, IntegralType):
        raise ValueError(f"id is a column of {kind.simpleString()}: pass one of bigint")
    return column


def _json(df: DataFrame, name: str) -> Column:
    kind = df.schema[name].dataType
    if isinstance(kind, StringType | NullType):
        return F.col(name)
    if isinstance(kind, StructType | MapType | ArrayType | VariantType):
        return as_json(F.col(name), kind, name)
    raise ValueError(
        f"{name} is a column of {kind.simpleString()}: pass one of JSON text, of a struct, map, "
        "array or variant"
    )


def _existing(df: DataFrame, name: str) -> Column:
    if name not in df.columns:
        raise ValueError(f'the DataFrame has no column "{name}", only {", ".join(df.columns)}')
    return F.col(name)


def _message(error: psycopg.Error) -> str:
    return in_our_words(error.sqlstate, error.diag.message_primary or str(error), "result")
