"""The id of a row as text, which must never change, or answered rows would run again."""

from __future__ import annotations

from collections.abc import Sequence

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

from pgbaton.spark._rows import ColumnOrName, existing
from pgbaton.spark._texts import as_text, is_blank, joined

MOST_BYTES = 1024
HASHED = "sha256:"
EXACT_TYPES = (StringType, IntegralType, DecimalType, BooleanType, DateType, TimestampNTZType)


def id_columns(df: DataFrame, given: ColumnOrName | Sequence[ColumnOrName]) -> list[Column]:
    listed = given if isinstance(given, Sequence) and not isinstance(given, str) else [given]
    return [existing(df, column) for column in listed]


def row_id(df: DataFrame, given: ColumnOrName | Sequence[ColumnOrName]) -> Column:
    """Null if a part is null. A long or blank text is replaced by its hash, as in erase_row."""
    columns = id_columns(df, given)
    fields = df.select(*columns).schema.fields
    if not columns or len(fields) != len(columns):
        raise ValueError(f"id is {given!r}: name each column that identifies a row")
    texts = list(map(_text, columns, fields, strict=True))
    text = F.when(F.concat(*texts).isNotNull(), joined(texts))
    fits = (F.octet_length(text) <= MOST_BYTES) & ~is_blank(text) & ~text.startswith(HASHED)
    return F.when(fits, text).otherwise(F.concat(F.lit(HASHED), F.sha2(text, 256)))


def _text(column: Column, field: StructField) -> Column:
    """The same in every time zone, and without a collation."""
    if isinstance(field.dataType, TimestampType):
        return F.unix_micros(column).cast("string")
    if isinstance(field.dataType, BinaryType):
        return F.hex(column)
    if isinstance(field.dataType, EXACT_TYPES):
        return as_text(column, field, "id")
    raise ValueError(
        f'id column "{field.name}" is of type {field.dataType.simpleString()}, which cannot'
        " identify a row: convert it to bigint or string"
    )
