"""Parses a column of JSON text by the user's schema."""

from __future__ import annotations

from contextlib import suppress

from pyspark.errors import ParseException
from pyspark.sql import DataFrame, SparkSession
from pyspark.sql import functions as F
from pyspark.sql.types import DataType, StructField, StructType


def parsed(df: DataFrame, name: str, schema: str | DataType | None) -> DataFrame:
    """A value that does not fit fails the action, instead of becoming null."""
    if schema is None:
        return df
    # from_json reads no scalars, except as members.
    wrapper = StructType(
        [StructField("value", data_type(df.sparkSession, schema, f"{name}_schema"))]
    )
    text = F.concat(F.lit('{"value":'), F.col(name), F.lit("}"))
    return df.withColumn(name, F.from_json(text, wrapper, {"mode": "FAILFAST"})["value"])


def data_type(spark: SparkSession, schema: str | DataType, argument: str) -> DataType:
    """From a type such as "array<int>", or from fields such as "id int, name string"."""
    if isinstance(schema, DataType):
        return schema
    if not isinstance(schema, str):
        raise TypeError(
            f"{argument} is a {type(schema).__name__}: pass a Spark type such as df.schema, or"
            ' text such as "id int, name string"'
        )
    with suppress(ParseException):
        return spark.range(0).select(F.lit(None).cast(schema)).schema[0].dataType
    return spark.createDataFrame([], schema).schema
