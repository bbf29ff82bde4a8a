"""All differences between versions of PySpark, and between its packages."""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

import pyspark
from pyspark.sql import Column
from pyspark.sql.pandas.types import to_arrow_schema
from pyspark.sql.types import StructType

if TYPE_CHECKING:
    import pyarrow as pa

VERSION = tuple(int(number) for number in pyspark.__version__.split(".")[:2])
# The first version with the API for each kind of stream, and what to use before it.
FORMAT_NEEDS = {
    "writeStream.format": ((4, 1), "writeStream.foreachBatch(foreach_batch(...))"),
    "readStream.format": ((4, 2), "read_history(since=...)"),
}


def _class(module: str, name: str, package: str = "pyspark.sql", base: type = object) -> Any:
    """A class of the package, or an empty one to inherit from and test against."""
    try:
        return getattr(import_module(f"{package}.{module}"), name)
    except ModuleNotFoundError, AttributeError:
        return type(name, (base,), {"__module__": __name__})


# pyspark-client comes without Py4J.
Py4JError: Any = _class("protocol", "Py4JError", "py4j", Exception)
Py4JJavaError: Any = _class("protocol", "Py4JJavaError", "py4j", Exception)
DataSourceStreamArrowWriter: Any = _class("datasource", "DataSourceStreamArrowWriter")
ReadLimit: Any = _class("streaming.datasource", "ReadLimit")
SupportsTriggerAvailableNow: Any = _class("streaming.datasource", "SupportsTriggerAvailableNow")


def require_format(use: str) -> None:
    """Raises NotImplementedError if this PySpark lacks the API for a use of the data source."""
    (major, minor), alternative = FORMAT_NEEDS[use]
    if (major, minor) > VERSION:
        raise NotImplementedError(
            f'{use}("pgbaton") needs PySpark {major}.{minor} or newer, not {pyspark.__version__}: '
            f"use {alternative}"
        )


def arrow_schema_of(schema: StructType) -> pa.Schema:
    """The Arrow schema, with timestamps in UTC."""
    return to_arrow_schema(schema, timezone="UTC") if VERSION >= (4, 2) else to_arrow_schema(schema)


def split_sort_order(column: Column) -> tuple[Column, bool, bool]:
    """What a column such as `F.desc("n")` sorts by, whether ascending, and whether nulls first.

    Spark cannot select such a column, and has no public way to take it apart.
    """
    if type(column).__module__.startswith("pyspark.sql.connect"):
        node = column._expr
        if type(node).__name__ == "SortOrder":
            return type(column)(node._child), node._ascending, node._nullsFirst
        return column, True, True
    node = column._jc.node()
    if node.getClass().getSimpleName() != "SortOrder":
        return column, True, True
    child = pyspark.SparkContext._jvm.org.apache.spark.sql.Column(node.child())
    return (
        Column(child),
        "Ascending" in node.sortDirection().toString(),
        "NullsFirst" in node.nullOrdering().toString(),
    )
