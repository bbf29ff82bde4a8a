"""Joins the answers to the rows."""

from __future__ import annotations

from pyspark.sql import DataFrame
from pyspark.sql import functions as F
from pyspark.sql.types import DataType

from pgbaton.spark._input_order import AS_DELIVERED
from pgbaton.spark._map.columns import FAULT, HASH, POSITION, VALUES
from pgbaton.spark._map.strict_results import MISFIT
from pgbaton.spark._typed import value_or_misfit

ADDED = ("state", "result", "error")


def check_names(columns: list[str], prefix: str) -> None:
    """Raises ValueError if the DataFrame has a column that the call adds, in any case."""
    added = {(prefix + name).lower() for name in ADDED}
    for column in columns:
        if column.lower() in added:
            raise ValueError(
                f'the DataFrame already has a column "{column}", which map_rows adds: rename it,'
                f' or pass output_prefix="api_{prefix}"'
            )


def joined(
    rows: DataFrame, answers: DataFrame, kind: DataType | None, prefix: str, has_order: bool
) -> DataFrame:
    """Every row once, in its original order. `answers` has HASH and the added columns.

    `has_order` says whether a later call may rely on that order.
    """
    position = POSITION if has_order else AS_DELIVERED
    # A broadcast would pass through the driver.
    both = rows.withColumnRenamed(POSITION, position).join(answers.hint("merge"), HASH, "left")
    both = both.sort(position)
    state, result, error = map(F.col, ADDED)
    fault = F.col(FAULT) if FAULT in rows.columns else F.lit(None)
    if kind is not None:
        # In case this version of Spark refuses a value that `fault_of` accepts.
        both = both.withColumn("result", value_or_misfit(result, kind))
        fault = F.coalesce(fault, F.when(result["misfit"].isNotNull(), MISFIT))
        result = F.when(fault.isNull(), result["value"])
    added = F.when(fault.isNull(), state).otherwise("failed"), result, F.coalesce(fault, error)
    named = (one.alias(prefix + name) for name, one in zip(ADDED, added, strict=True))
    return both.select(f"{VALUES}.*", *named)
