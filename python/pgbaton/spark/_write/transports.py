"""Sends packed chunks to the view spark_inbox, through JDBC or through psycopg."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING, NoReturn

import psycopg
from psycopg import sql
from pyspark.sql import DataFrame
from pyspark.sql import functions as F

from pgbaton._util.text import quoted
from pgbaton.spark import _jdbc
from pgbaton.spark._collector import spare_imports
from pgbaton.spark._dsn import Target
from pgbaton.spark._errors import (
    Refusal,
    Refused,
    RefusedRow,
    RowRefused,
    is_transient,
    other_pythons_noted,
)
from pgbaton.spark._rows import JobRows
from pgbaton.spark._workers import require_workers
from pgbaton.spark._write import packing
from pgbaton.spark._write.protocol import Write

if TYPE_CHECKING:
    import pyarrow as pa


def stage(jobs: JobRows, write: Write, partitions: int, method: str) -> None:
    """Stages all rows of a write. The error for a bad row names it."""
    if method == "datasource":
        require_workers(jobs.frame.sparkSession)
    with write.target.connect() as connection:
        # While this empty chunk exists, the commit knows that no crash has removed later ones.
        connection.execute(
            "select pgbaton.spark_stage("
            "%(run_id)s, %(write_id)s, -1, 0, %(queue)s, '{}', write_id => %(write_id)s)",
            write.header,
        )
    rows = packing.numbered(jobs, partitions)
    chunks = packing.packed(rows, jobs.names, partitions)
    chunks = chunks.withColumns({name: F.lit(value) for name, value in write.header.items()})
    try:
        if method == "jdbc":
            _jdbc.write(chunks, write.target, "spark_inbox", batch_size="1")
        else:
            _write_by_psycopg(chunks, write.target)
    except RowRefused as error:
        _raise_with_row(error.refusal, rows)


def send(target: Target, chunks: Iterator[dict[str, object]]) -> str | None:
    """Inserts a task's chunks in one transaction.

    A refusal is returned, because Spark would retry and log an exception.
    """
    chunk = next(chunks, None)
    if chunk is None:
        return None
    statement = sql.SQL("insert into pgbaton.spark_inbox ({}) values ({})").format(
        sql.SQL(", ").join(map(sql.Identifier, chunk)),
        sql.SQL(", ").join(map(sql.Placeholder, chunk)),
    )
    try:
        with target.connect() as connection:
            # The run's commit waits for the WAL flush, which also covers everything staged.
            connection.execute("set local synchronous_commit = off")
            while chunk is not None:
                connection.execute(statement, chunk)
                chunk = next(chunks, None)
    except psycopg.Error as error:
        refusal = Refusal.of(error)
        if is_transient(error) and not refusal.place:
            raise Refused(refusal) from None  # Spark tries it again
        return str(refusal)
    spare_imports()
    return None


def _write_by_psycopg(chunks: DataFrame, target: Target) -> None:
    with other_pythons_noted():
        results = chunks.mapInArrow(partial(_send_batches, target), "refusal string").collect()
    for (text,) in results:
        if refusal := Refusal.in_text(text):
            raise RowRefused(refusal)


def _send_batches(target: Target, batches: Iterator[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
    import pyarrow as pa

    rows = (batch.slice(n, 1).to_pylist()[0] for batch in batches for n in range(len(batch)))
    if refusal := send(target, rows):
        for _ in batches:  # Spark expects its input to be read
            pass
        yield pa.RecordBatch.from_pydict({"refusal": [refusal]})


def _raise_with_row(refusal: Refusal, rows: DataFrame) -> NoReturn:
    """Adds the key and the dedup id, fetched by the driver so that no log has them."""
    shown, refused = "", None
    if place := refusal.place:
        labels = {"singleton_key": "key", "dedup_id": "dedup_id"}
        names = [F.col(c).alias(labels[c]) for c in labels if c in rows.columns]
        found = rows.where((F.col("part") == place.part) & (F.col("row") == place.row))
        for row in found.select(*names).collect() if names else ():
            values = {name: value for name, value in row.asDict().items() if value is not None}
            if "dedup_id" in values:
                refused = RefusedRow(values["dedup_id"], refusal)
            shown = "".join(f", {name} {quoted(value)}" for name, value in values.items())
    try:
        refusal.throw(shown)
    except psycopg.Error as error:
        vars(error)["_refused_row"] = refused
        raise
