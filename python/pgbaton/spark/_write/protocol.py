"""The write protocol, as the driver sees it.

Tasks stage chunks of rows, through JDBC or psycopg. The driver then turns one copy of each chunk
into jobs in one transaction, which also records the run. So jobs appear together, and once. For a
commit in slices, that transaction only cuts the rows, and slices.py continues.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from typing import Any

import psycopg
from pyspark.sql.datasource import WriterCommitMessage

from pgbaton._util.text import quoted
from pgbaton.errors import InvalidState, TooManyLanes
from pgbaton.spark._dsn import Target
from pgbaton.spark._errors import is_transient
from pgbaton.spark._write.aside import PAGE_ROWS, Aside
from pgbaton.spark._write.destination import requires_key

QUERY_ID = "sql.streaming.queryId"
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
    """What one attempt at a partition of the data source staged, or why it did not."""

    attempt: str
    rows: int = 0  # including those set aside
    refusal: str | None = None
    query_id: str | None = None  # of the stream that the rows come from


@dataclass(frozen=True)
class Write:
    """One execution of a run, into one queue of one database."""

    target: Target
    queue: str
    run_id: str
    requires_key: bool
    aside: Aside | None  # None if bad rows are refused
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
        has_order: bool = False,
    ) -> Write:
        """Raises the errors that do not depend on any row."""
        queue = options["queue"]
        with target.connect() as connection:
            is_fifo = requires_key(connection, queue)
            if has_order and not is_fifo:
                raise InvalidState(
                    f"order_by needs a FIFO queue, and queue {quoted(queue)} would not keep the"
                    " order: use one from `pgbaton queue create NAME --policy fifo`, or leave"
                    " order_by out"
                )
            if has_tenants or (has_keys and not is_fifo):
                _try_row(connection, queue, has_keys or is_fifo, has_tenants)
            aside = Aside.checked(options, connection)
            if LABELS.isdisjoint(columns):
                # Creates the default lane up front, so that the tasks do not each create one.
                connection.execute("select pgbaton.enqueue_batch(%s, '{}')", [queue])
        return cls(target, queue, run_id, is_fifo, aside, write_id)

    @property
    def header(self) -> dict[str, object]:
        """The columns of spark_inbox that all chunks share."""
        names = {"run_id": self.run_id, "queue": self.queue, "write_id": self.write_id}
        return {**names, "sets_aside": self.aside is not None}

    def abort(self) -> None:
        """Drops what is staged. If that fails, run_maintenance does it later."""
        with suppress(psycopg.Error), self.target.connect() as connection:
            connection.execute(NO_TIME_LIMITS)
            given = [self.run_id, self.queue, self.write_id]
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
    staged: Sequence[Staged] | None  # None if the write_id names the chunks
    origin: str | None = None
    compare_rows: bool = True
    slice_rows: int | None = None  # if set, the rows are only cut into slices

    def execute(self, connection: psycopg.Connection[Any]) -> Counts:
        write, staged = self.write, self.staged
        connection.execute(NO_TIME_LIMITS)
        attempts = None if staged is None else [task.attempt for task in staged]
        rows = None if staged is None else sum(task.rows for task in staged)
        bad_rows, bad = self._bad_rows(connection, attempts) if write.aside else ((), 0)
        [(inserted, deduped, already)] = connection.execute(
            COMMIT,
            [
                self.run_id, attempts, rows and rows - bad, self.origin, write.queue,
                self.compare_rows, write.write_id, self.slice_rows,
            ],
        )  # fmt: skip
        aside, is_new = 0, inserted + deduped > 0
        if write.aside and bad and not already:
            aside = write.aside.store(
                connection, bad_rows, write.queue, self.run_id, self.origin, is_new
            )
        return Counts(inserted, deduped, already, aside)

    def _bad_rows(
        self, connection: psycopg.Connection[Any], attempts: list[str] | None
    ) -> tuple[Iterable[dict[str, Any]], int]:
        """The rows and their number. The cursor keeps them when the commit drops their chunks."""
        connection.execute(
            "declare bad_rows scroll cursor for"
            " select * from pgbaton.spark_bad_rows(%s, %s::uuid[], %s)",
            [self.write.run_id, attempts, self.write.write_id],
        )
        count = connection.execute("move all in bad_rows").rowcount
        connection.execute("move absolute 0 in bad_rows")
        pages = iter(lambda: connection.execute(f"fetch {PAGE_ROWS} from bad_rows").fetchall(), [])
        return (row for page in pages for (row,) in page), count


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
