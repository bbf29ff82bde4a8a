"""How a task stages its rows through psycopg."""

from __future__ import annotations

import json
import uuid
from collections.abc import Iterator
from dataclasses import asdict, dataclass, replace
from itertools import chain, count
from typing import Any

import psycopg
import pyarrow as pa
from psycopg import sql
from pyspark import TaskContext

from pgbaton.spark._collector import spare_imports
from pgbaton.spark._errors import (
    BAD_ARGUMENT,
    Place,
    Refusal,
    Refused,
    RowRefused,
    is_transient,
)
from pgbaton.spark._write import aside
from pgbaton.spark._write.columns import (
    TYPES,
    BadColumn,
    Field,
    JsonArray,
    JsonArrayDumper,
    chunks,
    literals,
    shown,
)
from pgbaton.spark._write.protocol import Staged, Write

QUERY_ID = "sql.streaming.queryId"


@dataclass(frozen=True)
class Stage:
    """How the tasks of one write stage their rows."""

    write: Write
    fields: list[Field]

    def as_map(self, batches: Iterator[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
        """`run` for mapInArrow: one row with the result as JSON."""
        result = json.dumps(asdict(self.run(batches)))
        for _ in batches:  # left after a refusal; Spark expects its input to be read
            pass
        yield pa.RecordBatch.from_pydict({"staged": [result]})

    def run(self, batches: Iterator[pa.RecordBatch]) -> Staged:
        """Runs in a task. A refusal is returned, because Spark would retry and log an exception."""
        staged = self._stage(batches)
        spare_imports()
        return staged

    def _stage(self, batches: Iterator[pa.RecordBatch]) -> Staged:
        context = TaskContext.get()
        staged = Staged(str(uuid.uuid4()), aside_attempt=str(uuid.uuid4()))
        if context is not None:
            staged.query_id = context.getLocalProperty(QUERY_ID)
        pending = chunks(batches)
        first = next(pending, None)
        if first is None:
            return staged
        part = context.partitionId() if context else 0
        try:
            with self.write.target.connect() as connection:
                attempt = Attempt(self, connection, staged, part)
                for chunk in chain([first], pending):
                    attempt.add(chunk)
        except RowRefused as error:
            staged.refusal = str(error.refusal)
        except psycopg.Error as error:
            staged.refusal = str(Refusal.of(error))
            if is_transient(error):
                raise Refused(staged.refusal) from None  # Spark tries it again
        return staged

    def statement(self) -> sql.Composed:
        """Stages a chunk; takes run, attempt, part, chunk number, queue, arrays and write id."""
        arguments = [
            sql.SQL("{} => %s::").format(sql.Identifier(f.parameter)) + sql.SQL(TYPES[f.parameter])
            for f in self.fields
        ]
        # The run's commit waits for the WAL flush, which also covers everything staged before it.
        return sql.SQL(
            "select set_config('synchronous_commit', 'off', true), "
            "pgbaton.spark_stage(%s, %s, %s, %s, %s, {}, write_id => %s)"
        ).format(sql.SQL(", ").join(arguments))


class Attempt:
    """One attempt at a partition, in one transaction."""

    def __init__(
        self,
        stage: Stage,
        connection: psycopg.Connection[Any],
        staged: Staged,
        part: int,
    ) -> None:
        connection.adapters.register_dumper(JsonArray, JsonArrayDumper)
        self._write = stage.write
        self._fields = stage.fields
        self._connection = connection
        self._staged = staged
        self._part = part
        self._statement = stage.statement()
        self._begin()
        self._rows = 0  # that were looked at
        self._kept = 0  # characters of bad rows
        self._chunks = count()

    def add(self, chunk: pa.RecordBatch) -> None:
        """Stages the rows. A bad row is quarantined, or raises RowRefused."""
        if self._write.aside_queue or self._write.aside_table:
            self._add_the_good(chunk)
        else:
            try:
                self._send(chunk)
            except (BadColumn, psycopg.DatabaseError) as error:
                refusal = _refusal(error)
                if not refusal.is_of_a_row:
                    raise
                self._connection.rollback()
                self._begin()
                raise RowRefused(self._first_bad(chunk, refusal)) from None
            self._rows += chunk.num_rows

    def _begin(self) -> None:
        """Enables array_nulls, or NULL might be read as text. Only locally, because of poolers."""
        self._connection.execute("set local array_nulls = on")

    def _send(self, chunk: pa.RecordBatch) -> None:
        arrays = literals(self._fields, chunk).values()
        write, which = self._write, (self._staged.attempt, self._part, next(self._chunks))
        given = [write.run_id, *which, write.queue, *arrays, write.write_id]
        self._connection.execute(self._statement, given, prepare=False)
        self._staged.rows += chunk.num_rows

    def _first_bad(self, chunk: pa.RecordBatch, whole: Refusal) -> Refusal:
        """Finds the first bad row by bisection, and returns why it is refused and where it is."""
        start, rows = 0, chunk.num_rows
        while rows > 1:
            half = rows // 2
            if self._try(chunk.slice(start, half)) is None:
                start, half = start + half, rows - half
            rows = half
        refusal = self._try(chunk.slice(start, 1))
        if refusal is None:
            return whole  # every row is valid by itself
        return replace(refusal, place=Place(self._rows + start + 1, self._part))

    def _try(self, chunk: pa.RecordBatch) -> Refusal | None:
        try:
            with self._connection.transaction(force_rollback=True):
                self._send(chunk)
        except (BadColumn, psycopg.DatabaseError) as error:
            return _refusal(error).unnumbered()
        return None

    def _add_the_good(self, chunk: pa.RecordBatch) -> None:
        try:
            with self._connection.transaction():
                self._send(chunk)
        except (BadColumn, psycopg.DatabaseError) as error:
            refusal = _refusal(error)
            if not refusal.is_of_a_row:
                raise
        else:
            self._rows += chunk.num_rows
            return
        if chunk.num_rows > 1:
            half = chunk.num_rows // 2
            self._add_the_good(chunk.slice(0, half))
            self._add_the_good(chunk.slice(half))
        else:
            self._rows += 1
            self._put_aside(chunk, refusal.unnumbered())

    def _put_aside(self, row: pa.RecordBatch, refusal: Refusal) -> None:
        payload = {
            "queue": self._write.queue,
            "run_id": self._write.run_id,
            "reason": refusal.message,
            "sqlstate": refusal.sqlstate,
            "partition": self._part,
            "row": self._rows,
            "columns": {field.column: shown(row.column(field.index)) for field in self._fields},
        }
        self._staged.aside += 1
        if self._write.aside_table:
            self._keep(json.dumps(payload))
            return
        self._connection.execute(
            "select pgbaton.spark_stage(%s, %s, %s, %s, %s, array[%s::jsonb], write_id => %s)",
            [
                self._write.run_id, self._staged.aside_attempt, self._part,
                self._staged.aside, self._write.aside_queue, json.dumps(payload),
                self._write.write_id,
            ],
        )  # fmt: skip

    def _keep(self, row: str) -> None:
        """Keeps a bad row for the commit, which inserts it."""
        self._kept += len(row)
        if self._kept > aside.MOST_CHARACTERS:
            raise RowRefused(aside.too_many())
        self._staged.aside_rows.append(row)


def _refusal(error: BadColumn | psycopg.DatabaseError) -> Refusal:
    if isinstance(error, BadColumn):
        return Refusal(BAD_ARGUMENT, str(error))
    if is_transient(error):
        raise error
    return Refusal.of(error)
