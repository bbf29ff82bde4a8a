"""The deduplication id of a row. Its text must never change, or answered rows would run again."""

from __future__ import annotations

from collections.abc import Sequence
from hashlib import sha256

from pyspark.sql import Column, DataFrame
from pyspark.sql import functions as F
from pyspark.sql.types import (
    BinaryType,
    BooleanType,
    DateType,
    DecimalType,
    IntegralType,
    StringType,
    StructField,
    TimestampNTZType,
    TimestampType,
)

from pgbaton.spark._rows import ColumnOrName, existing, is_blank

MOST_BYTES = 1024
HASHED = "sha256:"
EXACT_TYPES = (StringType, IntegralType, DecimalType, BooleanType, DateType, TimestampNTZType)


def row_id(df: DataFrame, given: ColumnOrName | Sequence[ColumnOrName]) -> Column:
    """Null if a part is null. A text that a queue would refuse is replaced by its hash."""
    listed = given if isinstance(given, Sequence) and not isinstance(given, str) else [given]
    columns = [existing(df, column) for column in listed]
    fields = df.select(*columns).schema.fields
    if not columns or len(fields) != len(columns):
        raise ValueError(f"id is {given!r}: name each column that identifies a row")
    texts = list(map(_text, columns, fields, strict=True))
    text = texts[0]
    if len(texts) > 1:
        text = F.when(F.concat(*texts).isNotNull(), F.to_json(F.array(*texts)))
    fits = (F.octet_length(text) <= MOST_BYTES) & ~is_blank(text) & ~text.startswith(HASHED)
    return F.when(fits, text).otherwise(F.concat(F.lit(HASHED), F.sha2(text, 256)))


def edited_id(row: str, values: str) -> str:
    """The id under which a row runs again with these values. `row_id` gives no row such an id."""
    return HASHED + ":".join(sha256(text.encode()).hexdigest() for text in (row, values))


def next_id(row: str, values: str, latest_job: int) -> str:
    """A new id for a row whose latest job is this one. `spark_latest` finds it by its start."""
    return edited_id(row, f"{values} after {latest_job}")


def _text(column: Column, field: StructField) -> Column:
    """The same in every time zone, and without a collation."""
    if isinstance(field.dataType, TimestampType):
        return F.unix_micros(column).cast("string")
    if isinstance(field.dataType, BinaryType):
        return F.hex(column)
    if isinstance(field.dataType, EXACT_TYPES):
        return column.cast("string").cast("binary").cast("string")
    raise ValueError(
        f'id column "{field.name}" is of type {field.dataType.simpleString()}, which cannot'
        " identify a row: convert it to bigint or string"
    )
