"""Calls the SQL functions on a queue's answers, which make the decisions, for batches of rows."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Literal, NamedTuple

import psycopg
from psycopg import errors
from psycopg.rows import args_row

from pgbaton.errors import InvalidState, NotPermitted, UnknownJob
from pgbaton.spark._dsn import Target

type OnChangedRow = Literal["fail", "keep", "rerun", "sync"]
type Connection = psycopg.Connection[Any]
UNSKIPPED = (errors.InsufficientPrivilege, NotPermitted, InvalidState, UnknownJob)
HASH = """
    select pgbaton.spark_hash_values(%b::text[]::jsonb[], %b::text[], %b::text[], %s::jsonpath[])
"""
LOOK_UP = """
    select
        step, dedup_id, job_id, state::text, nullif(result, 'null')::text, error, live_jobs,
        outdated_jobs, row_id::text, lacks_id
    from pgbaton.spark_answers(
        %s, %s, %s, %b::bytea[], %b::bytea[], %s, %s, %b::text[]::jsonb[], %b::bigint[]
    )
    order by ordinal
"""


class Step(NamedTuple):
    """A row of spark_answers."""

    step: str | None
    dedup_id: str | None
    job_id: int | None
    state: str | None
    result: str | None
    error: str | None
    live_jobs: list[int] | None
    outdated_jobs: list[int] | None
    row_id: str | None
    lacks_id: bool


@dataclass(frozen=True)
class Answers:
    """Those of a queue, as one call sees them."""

    target: Target
    queue: str
    version_tag: str
    tag: str
    on_changed_row: OnChangedRow
    map_paths: Sequence[str] = ()
    retention: timedelta | None = None
    """That which the call is about to set."""

    def hashes(
        self,
        connection: Connection,
        payloads: list[str],
        keys: list[str | None] | None,
        tags: list[str | None] | None,
    ) -> list[bytes]:
        given = [payloads, keys, tags, list(self.map_paths)]
        [(hashes,)] = connection.execute(HASH, given, binary=True).fetchall()
        return list(hashes)

    def look_up(
        self,
        connection: Connection,
        rows: list[bytes],
        values: list[bytes] | None,
        reserves: bool = False,
        row_ids: list[str | None] | None = None,
        rejected_jobs: list[int | None] | None = None,
    ) -> list[Step]:
        """Without values, the rows have left the table."""
        call = [self.queue, self.version_tag, self.on_changed_row]
        given = [*call, rows, values, self.retention, reserves, row_ids, rejected_jobs]
        with connection.cursor(row_factory=args_row(Step)) as cursor:
            return cursor.execute(LOOK_UP, given).fetchall()

    def known(self, connection: Connection, after: bytes, before: bytes) -> Iterator[list[bytes]]:
        """The hashes in this range of the rows whose ids the queue keeps."""
        while after < before:
            query = "select pgbaton.spark_known_rows(%s, %s)"
            [(page,)] = connection.execute(query, [self.queue, after], binary=True).fetchall()
            yield [each for each in page if each < before]
            after = page[-1] if page else before

    def skip(self, connection: Connection, job_ids: Sequence[int]) -> int:
        """Returns how many it could: the role may be no operator, or an operator be quicker."""
        skipped = 0
        for job_id in job_ids:
            with suppress(*UNSKIPPED), connection.transaction():
                given = [self.queue, job_id, "its row has changed"]
                connection.execute("select pgbaton.skip_job(%s, %s, reason => %s)", given)
                skipped += 1
        return skipped
