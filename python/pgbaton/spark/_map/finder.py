"""On the executors: asks the queue about rows, and checks the results that it has stored."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from pyspark.sql.types import ArrayType, DataType, LongType, StructType

from pgbaton.spark._collector import spare_imports
from pgbaton.spark._compat import arrow_schema_of
from pgbaton.spark._errors import refusals
from pgbaton.spark._field_names import renamer
from pgbaton.spark._map.answers import Answers, Connection, Step

if TYPE_CHECKING:
    import pyarrow as pa

FOUND = (
    StructType()
    .add("hash", "binary")
    .add("values", "binary")
    .add("is_held", "boolean")
    .add("is_unusable", "boolean")
    .add("step", "string")
    .add("dedup_id", "string")
    .add("job_id", "long")
    .add("state", "string")
    .add("result", "string")
    .add("error", "string")
    .add("live_jobs", ArrayType(LongType()))
    .add("outdated_jobs", ArrayType(LongType()))
    .add("row_id", "string")
    .add("lacks_id", "boolean")
)
"""A row's hashes and its Step. `values` is null for a row that has left the table."""
UNUSABLE = "unusable"
"""The step of a row whose stored result fails the check, in a call that retries."""
MOST_ROWS = 1000
"""At once, since each result may be large."""


@dataclass(frozen=True)
class Finder:
    """Takes the columns of FOUND, and renews those of the rows for which `asks` is true.

    At the first look, a row has only a hash, is_held and row_id, and unless it has left the table a
    payload, key and tag.
    """

    answers: Answers
    kind: DataType | None
    check_result: Callable[[str | None], str | None] | None
    retries: bool = False
    reserves: bool = False

    def __call__(self, batches: Iterator[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
        import pyarrow.compute as pc

        with refusals(), self.answers.target.connect() as connection:
            for batch in batches:
                if "asks" in batch.schema.names:
                    yield batch.filter(pc.invert(batch["asks"])).drop_columns(["asks"])
                    batch = batch.filter(batch["asks"])
                has_left = batch["values" if "asks" in batch.schema.names else "payload"].is_null()
                for rows in (batch.filter(has_left), batch.filter(pc.invert(has_left))):
                    for start in range(0, rows.num_rows, MOST_ROWS):
                        with connection.transaction():
                            found = self._find(connection, rows.slice(start, MOST_ROWS))
                        yield found
        spare_imports()

    def _find(self, connection: Connection, rows: pa.RecordBatch) -> pa.RecordBatch:
        import pyarrow as pa

        def column(name: str) -> Any:
            """None if there are only nulls."""
            is_given = name in rows.schema.names and rows[name].null_count < rows.num_rows
            return rows[name].to_pylist() if is_given else None

        values, rejected = column("values"), None
        if payloads := column("payload"):
            values = self.answers.hashes(connection, payloads, column("key"), column("tag"))
        if self.reserves and UNUSABLE in (asked := column("step") or ()):
            jobs = zip(asked, column("job_id"), strict=True)
            rejected = [job if step == UNUSABLE else None for step, job in jobs]
        row_ids = column("row_id") if self.reserves else None
        steps = self.answers.look_up(
            connection, column("hash"), values, self.reserves, row_ids, rejected
        )
        found: dict[str, Any] = dict(
            zip(Step._fields, map(list, zip(*steps, strict=True)), strict=True)
        )
        found["is_unusable"] = [False] * len(steps)
        if values is not None:
            self._check(found)
            found["row_id"] = rows["row_id"]
        found |= {"hash": rows["hash"], "is_held": rows["is_held"]}
        found["values"] = values or [None] * len(steps)
        schema = arrow_schema_of(FOUND)
        return pa.record_batch([found[name] for name in schema.names], schema=schema)

    def _check(self, found: dict[str, Any]) -> None:
        results, check = found["result"], self.check_result
        for n, state in enumerate(found["state"]):
            if check and state == "completed" and (fault := check(results[n])):
                found["state"][n], found["error"][n], results[n] = "failed", fault, None
                found["is_unusable"][n] = True
                found["step"][n] = UNUSABLE if self.retries else None
        if self.kind is not None:
            found["result"] = list(map(renamer(self.kind), results))
