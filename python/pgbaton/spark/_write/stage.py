"""How a task of the data source stages its rows."""

from __future__ import annotations

import uuid
from collections.abc import Iterator
from dataclasses import dataclass

import pyarrow as pa
from pyspark import TaskContext

from pgbaton.spark._write.columns import Field, chunks
from pgbaton.spark._write.protocol import QUERY_ID, Staged, Write
from pgbaton.spark._write.transports import send


@dataclass(frozen=True)
class Stage:
    """How the tasks of one write stage their rows."""

    write: Write
    fields: list[Field]

    def run(self, batches: Iterator[pa.RecordBatch]) -> Staged:
        """One attempt at a partition."""
        context = TaskContext.get()
        staged = Staged(str(uuid.uuid4()), query_id=context and context.getLocalProperty(QUERY_ID))
        part = context.partitionId() if context else 0

        def packed() -> Iterator[dict[str, object]]:
            for chunk in chunks(batches):
                place = {"attempt": staged.attempt, "part": part, "first_row": staged.rows + 1}
                columns = {f"packed_{field.name}": field.packed(chunk) for field in self.fields}
                yield {**self.write.header, **place, **columns}
                staged.rows += chunk.num_rows

        staged.refusal = send(self.write.target, packed())
        return staged
