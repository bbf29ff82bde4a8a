"""The two ways in which `enqueue` stages rows: JDBC, and psycopg in Spark's Python workers."""

from __future__ import annotations

import json
from typing import NoReturn

import psycopg
from pyspark.sql import DataFrame
from pyspark.sql import functions as F

from pgbaton._util.text import quoted
from pgbaton.spark import _jdbc
from pgbaton.spark._errors import (
    Refusal,
    RefusedRow,
    RowRefused,
    other_pythons_noted,
)
from pgbaton.spark._rows import JobRows
from pgbaton.spark._workers import require_workers
from pgbaton.spark._write import packing
from pgbaton.spark._write.columns import fields_of
from pgbaton.spark._write.partitions import ROW_BITS, has_at_most, partitioned
from pgbaton.spark._write.protocol import Staged, Write
from pgbaton.spark._write.stage import Stage


def stage_by_jdbc(jobs: JobRows, write: Write, partitions: int) -> None:
    """Sends packed chunks to the view spark_inbox."""
    names = {"run_id": write.run_id, "queue": write.queue, "write_id": write.write_id}
    with write.target.connect() as connection:
        # While this empty chunk exists, the commit knows that no crash has removed later ones.
        connection.execute(
            "select pgbaton.spark_stage("
            "%(run_id)s, %(write_id)s, -1, 0, %(queue)s, '{}', write_id => %(write_id)s)",
            names,
        )
    rows = packing.numbered(jobs, partitions)
    chunks = packing.packed(rows, jobs.names, partitions)
    chunks = chunks.withColumns({name: F.lit(value) for name, value in names.items()})
    try:
        _jdbc.write(chunks, write.target, "spark_inbox", batch_size="1")
    except RowRefused as error:
        _raise_with_row(error.refusal, rows)


def stage_by_psycopg(jobs: JobRows, write: Write, partitions: int, shuffle: bool) -> list[Staged]:
    """Returns the attempts that Spark counted. Rows with keys need `shuffle`."""
    require_workers(jobs.frame.sparkSession)
    # Coalescing is faster, but would also merge the tasks that compute the DataFrame.
    if shuffle or not has_at_most(jobs.frame, partitions):
        rows = partitioned(jobs, partitions).sortWithinPartitions(*jobs.order)
    else:
        rows = jobs.frame.coalesce(partitions)
    rows = rows.select(*jobs.columns())
    stage = Stage(write, fields_of(rows.schema))
    with other_pythons_noted():
        results = rows.mapInArrow(stage.as_map, "staged string").collect()
    staged = [Staged(**json.loads(result)) for (result,) in results]
    for task in staged:
        if refusal := Refusal.in_text(task.refusal or ""):
            row = F.monotonically_increasing_id() % 2**ROW_BITS + 1
            _raise_with_row(refusal, rows.withColumns({"part": F.spark_partition_id(), "row": row}))
    return staged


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
