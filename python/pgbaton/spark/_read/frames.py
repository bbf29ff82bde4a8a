"""A DataFrame whose tasks read their parts of it from the database."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING

from pyspark.sql import DataFrame, SparkSession
from pyspark.sql.types import DataType, StructType

from pgbaton.spark._field_names import renamer
from pgbaton.spark._typed import data_type, parsed

if TYPE_CHECKING:
    import pyarrow as pa

type Read[Part] = Callable[[Part], Iterator[pa.RecordBatch]]


def json_types(spark: SparkSession, **schemas: str | DataType | None) -> dict[str, DataType]:
    """The types of the JSON columns for which the caller has passed a schema."""
    return {
        name: data_type(spark, schema, f"{name}_schema")
        for name, schema in schemas.items()
        if schema is not None
    }


def frame_of[Part](
    spark: SparkSession,
    read: Read[Part],
    parts: Sequence[Part],
    schema: StructType,
    tasks: int,
    kinds: Mapping[str, DataType] | None = None,
) -> DataFrame:
    """Every action reads again. The JSON columns in `kinds` are parsed as those types."""
    kinds = kinds or {}
    numbers = spark.range(0, len(parts), 1, max(1, min(tasks, len(parts))))
    rows = numbers.mapInArrow(partial(_batches, read, parts, kinds), schema)
    for name, kind in kinds.items():
        rows = parsed(rows, name, kind)
    return rows


def _batches[Part](
    read: Read[Part],
    parts: Sequence[Part],
    kinds: Mapping[str, DataType],
    numbers: Iterator[pa.RecordBatch],
) -> Iterator[pa.RecordBatch]:
    import pyarrow as pa

    renamers = {name: renamer(kind) for name, kind in kinds.items()}
    for number in (n for batch in numbers for n in batch.column(0).to_pylist()):
        for batch in read(parts[number]):
            for name, rename in renamers.items():
                texts = pa.array(map(rename, batch[name].to_pylist()), batch[name].type)
                batch = batch.set_column(batch.schema.get_field_index(name), name, texts)
            yield batch
