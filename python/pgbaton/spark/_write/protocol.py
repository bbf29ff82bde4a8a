"""The write protocol, as the driver sees it.

Tasks stage chunks of rows, through JDBC or psycopg. The driver then turns one copy of each chunk
into jobs in one transaction, which also records the run. So jobs appear together, and once. For a
commit in slices, that transaction only cuts the rows, and slices.py continues.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from typing import Any

import psycopg
from pyspark.sql.datasource import WriterCommitMessage

from pgbaton.errors import TooManyLanes
from pgbaton.spark import _options
from pgbaton.spark._dsn import Target
from pgbaton.spark._errors import is_transient
from pgbaton.spark._write import aside as _aside

LABELS = {"priority", "job_type", "tags"}
COMMIT = (
    "select inserted, deduped, already"
    " from pgbaton.spark_commit(%s, %s::uuid[], %s, %s, %s, %s, %s, %s)"
)

# For one transaction. The time of a commit or an abort grows with the run, so a limit that every
# chunk met would strike only after all the work. lock_timeout still applies.
NO_TIME_LIMITS = """
    select set_config(name, '0', true)
    from (
        values ('statement_timeout'), ('transaction_timeout'),
        ('idle_in_transaction_session_timeout')
    ) as limits (name)
    where current_setting(name, true) <> '0'
"""


def _try_row(
    connection: psycopg.Connection[Any], queue: str, has_key: bool, has_tenant: bool
) -> None:
    """Raises before Spark computes any row if the queue refuses keys or tenants. Stores nothing."""
    with suppress(TooManyLanes), connection.transaction(force_rollback=True):
        connection.execute(
            "select pgbaton.spark_stage(gen_random_uuid()::text, gen_random_uuid(), 0, 1, %s,"
            " array['{}'::jsonb], array[%s::text], tags => array[%s::text])",
            [queue, "key" if has_key else None, "{tenant:default}" if has_tenant else "{}"],
        )


@dataclass
class Staged(WriterCommitMessage):
    """What one attempt at a partition staged, or why it did not."""

    attempt: str
    rows: int = 0
    aside_attempt: str = ""
    aside: int = 0
    aside_rows: list[str] = field(default_factory=list)  # those for a table
    refusal: str | None = None
    query_id: str | None = None  # of the stream that the rows come from


@dataclass(frozen=True)
class Write:
    """One execution of a run, into one queue of one database."""

    target: Target
    queue: str
    run_id: str
    requires_key: bool
    aside_queue: str | None  # where bad rows go
    aside_table: str | None  # or this; with neither they are refused
    write_id: str | None  # None if the rows need not be partitioned by key

    @classmethod
    def prepare(
        cls,
        target: Target,
        options: Mapping[str, str],
        columns: Sequence[str],
        run_id: str,
        write_id: str | None = None,
        has_keys: bool = False,
        has_tenants: bool = False,
    ) -> Write:
        """Raises the errors that do not depend on any row."""
        queue = options["queue"]
        with target.connect() as connection:
            [(requires_key,)] = connection.execute("select pgbaton.requires_key(%s)", [queue])
            if has_tenants or (has_keys and not requires_key):
                _try_row(connection, queue, has_keys or requires_key, has_tenants)
            aside = _aside_place(options, connection)
            if LABELS.isdisjoint(columns):
                # Creates the default lane up front, so that the tasks do not each create one.
                connection.execute("select pgbaton.enqueue_batch(%s, '{}')", [queue])
        return cls(target, queue, run_id, requires_key, *aside, write_id)

    def abort(self) -> None:
        """Drops what is staged. If that fails, run_maintenance does it later."""
        with suppress(psycopg.Error), self.target.connect() as connection:
            connection.execute(NO_TIME_LIMITS)
            for queue in filter(None, (self.queue, self.aside_queue)):
                self.drop_staged(connection, queue)

    def drop_staged(self, connection: psycopg.Connection[Any], queue: str) -> None:
        given = [self.run_id, queue, self.write_id]
        connection.execute("select pgbaton.spark_abort(%s, %s, %s)", given)


@dataclass(frozen=True)
class Counts:
    """What a commit did in one database."""

    inserted: int
    deduped: int
    already: int
    aside: int


@dataclass(frozen=True)
class Commit:
    """A write whose tasks have finished."""

    write: Write
    run_id: str  # the stream writer learns it only now
    staged: Sequence[Staged] | None  # None after JDBC, whose tasks return nothing
    origin: str | None = None
    compare_rows: bool = True
    slice_rows: int | None = None  # if set, the rows are only cut into slices

    def execute(self, connection: psycopg.Connection[Any]) -> Counts:
        write, staged = self.write, self.staged
        connection.execute(NO_TIME_LIMITS)
        attempts = None if staged is None else [task.attempt for task in staged]
        rows = None if staged is None else sum(task.rows for task in staged)
        [(inserted, deduped, already)] = connection.execute(
            COMMIT,
            [
                self.run_id, attempts, rows, self.origin, write.queue, self.compare_rows,
                write.write_id, self.slice_rows,
            ],
        )  # fmt: skip
        aside = 0
        is_repeat = already or (self.slice_rows and rows and not inserted)
        if write.aside_queue and is_repeat:
            write.drop_staged(connection, write.aside_queue)
        elif write.aside_queue:
            aside = self._enqueue_bad_rows(connection, is_new=inserted + deduped > 0)
        elif write.aside_table and not is_repeat:
            bad = [row for task in staged or () for row in task.aside_rows]
            aside = _aside.insert(connection, write.aside_table, write.queue, self.run_id, bad)
        return Counts(inserted, deduped, already, aside)

    def _enqueue_bad_rows(self, connection: psycopg.Connection[Any], is_new: bool) -> int:
        tasks = [task for task in self.staged or () if task.aside]
        run_id = f"{self.run_id} aside"
        taken = "select 1 from pgbaton.spark_run(%s)"
        if is_new and connection.execute(taken, [run_id]).fetchone():
            run_id += f" {self.write.queue}"  # another queue has a run of the same id
        attempts, rows = [task.aside_attempt for task in tasks], sum(task.aside for task in tasks)
        # Rows are not compared in a stream: their payloads hold positions, which a replay changes.
        given = [run_id, attempts, rows, self.origin, self.write.aside_queue, False, None, None]
        [(inserted, _, _)] = connection.execute(COMMIT, given)
        return int(inserted)


def commit_all(commits: Sequence[Commit]) -> list[Counts]:
    """Commits in each database once all have accepted; repeats after a lost connection."""
    counts: dict[int, Counts] = {}
    # One order for all callers, since no server can detect a deadlock that spans several.
    order = sorted(range(len(commits)), key=lambda n: commits[n].write.target.address)

    def attempt() -> None:
        with ExitStack() as transactions:
            for number in order:
                connection = commits[number].write.target.connect()
                transactions.callback(connection.close)  # also if its COMMIT fails
                found = commits[number].execute(transactions.enter_context(connection))
                # If only the reply to COMMIT was lost, the first counts are the true ones.
                if found.inserted or number not in counts:
                    counts[number] = found

    try:
        attempt()
    except psycopg.Error as error:
        if not is_transient(error):
            raise
        attempt()
    return [counts[number] for number in range(len(commits))]


def stream_origin(query_id: str | None, queue: str) -> str:
    """Identifies a stream: the id of its query lasts as long as its checkpoint.

    On Spark Connect foreachBatch writes outside the stream, and has no id.
    """
    return f"stream {query_id or 'of unknown id'} into {queue}"


def batch_run_id(stream_id: str, batch_id: int) -> str:
    """The run id of one micro-batch."""
    return f"{stream_id}:{batch_id}"


def _aside_place(
    options: Mapping[str, str], connection: psycopg.Connection[Any]
) -> tuple[str | None, str | None]:
    """The queue and the table for bad rows; neither if they are refused.

    Raises:
        ValueError: the options contradict each other.
    """
    queue, table = options.get("bad_rows_queue"), options.get("bad_rows_table")
    if _options.one_of(options, "on_bad_rows", ("fail", "aside")) == "fail":
        if queue or table:
            raise ValueError("options bad_rows_queue and bad_rows_table need on_bad_rows=aside")
        return None, None
    if table and not queue:
        _aside.check_table(connection, table)
        return None, table
    if table or not queue or queue == options["queue"]:
        raise ValueError(
            "on_bad_rows=aside needs bad_rows_queue, another queue to put them into, or "
            "bad_rows_table"
        )
    if connection.execute("select pgbaton.requires_key(%s)", [queue]).fetchone() == (True,):
        raise ValueError(f'"{queue}" is a FIFO queue, and bad rows may have no key: name another')
    connection.execute("select pgbaton.enqueue_batch(%s, '{}')", [queue])
    return queue, None
