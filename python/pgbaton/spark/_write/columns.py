"""Packs the columns of the data source for the view spark_inbox.

Spark hands a Python data source Arrow batches, so the expressions of packing.py cannot be used.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc
from pyspark.sql.types import (
    ArrayType,
    DataType,
    DayTimeIntervalType,
    IntegralType,
    MapType,
    StringType,
    StructType,
    TimestampType,
    VariantType,
)

from pgbaton.spark._write.json_values import Render, renderer

CHUNK_ROWS = 5000
CHUNK_BYTES = 8 * 2**20
END, NULL, ESCAPED = b"\x01,", b"\x01n", b"\x01e"
# The types of each column; a list stands for an array.
COLUMNS: dict[str, Any] = {
    "payload": StringType | StructType | MapType | ArrayType | VariantType,
    "singleton_key": StringType,
    "priority": IntegralType,
    "job_type": StringType,
    "tags": [StringType],
    "run_at": TimestampType,
    "dedup_id": StringType,
    "order_no": IntegralType,
    "after": [IntegralType],
    "on_failed": StringType,
    "expires_at": TimestampType,
    "expires_in": DayTimeIntervalType,
}


@dataclass(frozen=True)
class Field:
    """One column of the DataFrame."""

    index: int
    name: str
    kind: DataType

    def packed(self, chunk: pa.RecordBatch) -> bytes:
        """Its values in a chunk."""
        texts = pc.replace_substring(self._texts(chunk.column(self.index)), b"\x01", ESCAPED)
        whole = pa.ListArray.from_arrays([0, len(texts)], pc.fill_null(texts, NULL))
        return bytes(pc.binary_join(whole, END)[0].as_py()) + END

    def _texts(self, values: pa.Array) -> pa.Array:
        """As bytes, so that the database decides whether they are text."""
        if isinstance(self.kind, StringType):
            return values.cast(pa.binary())
        if self.name == "payload":
            return _jsons(values.cast(_plain_kind(values.type)), renderer(self.kind))
        if isinstance(self.kind, ArrayType):
            if isinstance(self.kind.elementType, IntegralType):
                values = values.cast(pa.list_(pa.string()))
            lists = values.cast(pa.list_(pa.binary())).to_pylist()
            return pa.array(map(_array_literal, lists), pa.binary())
        numbers = values.cast(pa.int64()).cast(pa.string())
        if self.name == "expires_in":
            numbers = pc.binary_join_element_wise(numbers, "microseconds", " ")
        return numbers.cast(pa.binary())


def fields_of(schema: StructType) -> list[Field]:
    """How each column is sent.

    Raises:
        ValueError: a column that is no column of a job, of the wrong type, there twice, or
            missing.
    """
    fields = [_field(index, column.name, column.dataType) for index, column in enumerate(schema)]
    names = [field.name for field in fields]
    if double := [name for name in schema.names if names.count(name.lower()) > 1]:
        raise ValueError(f'column "{double[-1]}" appears twice')
    if "payload" not in names:
        others = f", only {', '.join(schema.names)}" if schema.names else ""
        raise ValueError(f'there is no column "payload"{others}')
    return fields


def _field(index: int, name: str, kind: DataType) -> Field:
    wanted = COLUMNS.get(name.lower())
    if wanted is None:
        raise ValueError(
            f'column "{name}" is not a job column ({", ".join(COLUMNS)}): put it into the '
            "payload, or drop it"
        )
    if isinstance(wanted, list):
        fits = isinstance(kind, ArrayType) and isinstance(kind.elementType, wanted[0])
    else:
        fits = isinstance(kind, wanted)
    if not fits:
        raise ValueError(f'column "{name}" is of {kind.simpleString()} type: cast it first')
    if name.lower() == "payload":
        try:
            renderer(kind)
        except ValueError as error:
            raise ValueError(
                f'column "payload" holds a {error}, which has no JSON form: pass to_json(payload), '
                "or another type"
            ) from None
    return Field(index, name.lower(), kind)


def chunks(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
    """The same rows, a few megabytes at a time."""
    for batch in batches:
        rows = CHUNK_ROWS
        if batch.nbytes > CHUNK_BYTES:
            rows = max(1, min(rows, batch.num_rows * CHUNK_BYTES // batch.nbytes))
        for start in range(0, batch.num_rows, rows):
            yield batch.slice(start, rows)


def _jsons(values: pa.Array, render: Render) -> pa.Array:
    """A value that Python cannot hold becomes text that is not JSON, and so a bad row."""
    try:
        return pa.array([None if v is None else render(v) for v in values.to_pylist()], pa.binary())
    except (OverflowError, UnicodeDecodeError) as error:
        if len(values) == 1:
            return pa.array([f"unreadable: {error}"], pa.binary())
        return pa.concat_arrays([_jsons(values.slice(n, 1), render) for n in range(len(values))])


def _plain_kind(kind: pa.DataType) -> pa.DataType:
    """Without the session's time zone, which Python may not know."""
    if pa.types.is_timestamp(kind):
        return pa.timestamp(kind.unit)
    if pa.types.is_struct(kind):
        return pa.struct([field.with_type(_plain_kind(field.type)) for field in kind])
    if pa.types.is_list(kind):
        return pa.list_(kind.value_field.with_type(_plain_kind(kind.value_type)))
    if pa.types.is_map(kind):
        fields = (kind.key_field, kind.item_field)
        return pa.map_(*(field.with_type(_plain_kind(field.type)) for field in fields))
    return kind


def _array_literal(values: list[bytes | None] | None) -> bytes | None:
    if values is None:
        return None
    escaped = (v and v.replace(b"\\", b"\\\\").replace(b'"', b'\\"') for v in values)
    return b"{%s}" % b",".join(b"NULL" if v is None else b'"%s"' % v for v in escaped)
