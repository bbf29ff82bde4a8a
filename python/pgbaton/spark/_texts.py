"""Encodes ids, keys and tenants. Queues store these texts, so they must never change."""

from __future__ import annotations

from pyspark.sql import Column
from pyspark.sql import functions as F
from pyspark.sql.types import (
    DoubleType,
    FloatType,
    StructField,
    TimestampType,
)

EPOCH = "timestamp_ntz '1970-01-01 00:00:00'"
MICROSECOND = "interval '0.000001' second"


def as_text(column: Column, field: StructField, argument: str) -> Column:
    """What a cast gives in a default session in UTC, without a collation.

    Raises:
        ValueError: the column holds floating-point numbers.
    """
    if isinstance(field.dataType, DoubleType | FloatType):
        raise ValueError(
            f'{argument} column "{field.name}" is a {field.dataType.simpleString()}, which cannot'
            ' identify a row. Use cast("bigint") for whole numbers, or cast("string") to match'
            ' jobs that already have texts such as "1.2345678E7"'
        )
    if isinstance(field.dataType, TimestampType):
        column = F.expr(EPOCH) + F.expr(MICROSECOND) * F.unix_micros(column)
    # Outside ANSI mode, a plain cast writes small decimals with an exponent.
    return column.try_cast("string").cast("binary").cast("string")


def joined(texts: list[Column]) -> Column:
    """One text as it is, or a JSON array of several.

    JSON would replace bytes that are not UTF-8. They are kept, so that the database refuses them.
    """
    if len(texts) == 1:
        return texts[0]
    raw = F.concat_ws(" ", *texts)
    return F.when(F.is_valid_utf8(raw), F.to_json(F.array(*texts))).otherwise(raw)


def is_blank(text: Column) -> Column:
    """Whether a queue refuses it as a deduplication id for having only white space."""
    return text.rlike(r"\A\p{IsWhite_Space}*\z")
