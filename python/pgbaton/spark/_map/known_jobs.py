"""What a queue remembers of rows, by their deduplication ids."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, NamedTuple

import psycopg
from psycopg import errors, sql
from psycopg.rows import args_row

from pgbaton.errors import InvalidState, NotPermitted, UnknownJob
from pgbaton.spark._dsn import Target

Connection = psycopg.Connection[Any]
LOOKUP = "pgbaton.spark_lookup({queue}, {ids}::text[], {retention}::interval)"
UNSKIPPED = (errors.InsufficientPrivilege, NotPermitted, InvalidState, UnknownJob)


class Job(NamedTuple):
    """A row of spark_lookup, with the start of its error."""

    id: int | None
    state: str | None
    is_live: bool
    is_old: bool
    error: str | None
    has_result: bool
    """False for an object whose members are all null."""
    result: str | None

    @property
    def is_kept(self) -> bool:
        """Whether it exists, and will still exist when the call's result is read."""
        return self.state is not None and (self.is_live or not self.is_old)

    @property
    def is_erased(self) -> bool:
        return self.id is not None and self.state is None

    @property
    def is_dead_letter(self) -> bool:
        return self.is_live and self.state == "failed"


class Latest(NamedTuple):
    """A row of spark_latest."""

    dedup: str
    is_overtaken: bool
    dead_letters: list[int]


@dataclass(frozen=True)
class KnownJobs:
    target: Target
    queue: str
    retention: timedelta | None
    """That which the call is about to set."""

    def require_monitor(self) -> None:
        """The views would silently hide the jobs of a queue that is not granted."""
        if not self._may_monitor():
            raise NotPermitted(
                f'this role may not read the jobs of queue "{self.queue}" to find changed rows:'
                ' grant it pgbaton_monitor for that queue, or pass on_changed_row="keep"'
            )

    def latest(self, connection: Connection, row_ids: Sequence[str]) -> list[Latest]:
        query = "select latest_id, is_overtaken, dead_letters from pgbaton.spark_latest(%s, %b)"
        with connection.cursor(row_factory=args_row(Latest)) as cursor:
            return cursor.execute(query, [self.queue, row_ids]).fetchall()

    def source(self, ids: Sequence[str]) -> sql.Composed:
        """What to select from, with a row for each id in the given order."""
        given = {"queue": self.queue, "ids": list(ids), "retention": self.retention}
        return sql.SQL(LOOKUP).format(**given)

    def look_up(self, connection: Connection, ids: Sequence[str], with_results: bool) -> list[Job]:
        query = sql.SQL(
            "select job_id, state::text, is_live, is_old, left(last_error, 300),"
            " case when jsonb_typeof(result) = 'object' then jsonb_strip_nulls(result) <> '{{}}'"
            " else coalesce(result <> 'null', false) end,"
            " case when {} then result::text end from {}"
        ).format(with_results, self.source(ids))
        with connection.cursor(row_factory=args_row(Job)) as cursor:
            return cursor.execute(query).fetchall()

    def forget(self, connection: Connection, ids: Sequence[str], jobs: Sequence[int]) -> None:
        if ids:
            forget = "select pgbaton.spark_forget(%s, %b::text[], %b::bigint[])"
            connection.execute(forget, [self.queue, ids, jobs])

    def renew(self, connection: Connection, ids: Sequence[str]) -> None:
        if ids:
            connection.execute("select pgbaton.spark_renew(%s, %b::text[])", [self.queue, ids])

    def skip(self, connection: Connection, job_id: int) -> bool:
        """False if the role is no operator, or an operator has been quicker."""
        with suppress(*UNSKIPPED), connection.transaction():
            given = [self.queue, job_id, "its row was edited"]
            connection.execute("select pgbaton.skip_job(%s, %s, reason => %s)", given)
            return True
        return False

    def _may_monitor(self) -> bool:
        granted = "select %s in (select pgbaton.granted_queues('monitor'))"
        try:
            with self.target.connect() as connection:
                connection.execute("select from pgbaton.jobs limit 0")
                [(may_read,)] = connection.execute(granted, [self.queue]).fetchall()
        except errors.InsufficientPrivilege:
            return False
        return bool(may_read)
