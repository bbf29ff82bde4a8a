"""The sort keys of `order_by`, and the refusal of rows whose order they leave open."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from pyspark.sql import Column, DataFrame, Window
from pyspark.sql import functions as F
from pyspark.sql.types import DataType, DoubleType, FloatType, StringType

from pgbaton.spark._compat import split_sort_order
from pgbaton.spark._row_errors import refusal

# By whether it ascends, and whether nulls come first.
SORT_ORDERS = {
    (True, True): F.asc_nulls_first,
    (True, False): F.asc_nulls_last,
    (False, True): F.desc_nulls_first,
    (False, False): F.desc_nulls_last,
}
NUMBER = "^-?[0-9]+([.][0-9]+)?$"
THIS, BEFORE = "__pgbaton_this", "__pgbaton_before"
NULL = (
    "order_by is null in a row, which therefore has no place in its key. A cast gives null for"
    " text that it cannot read. Fill it in, or place such rows, as with F.asc_nulls_last(column)"
)
TIED = (
    "different rows have the same key and are equal in order_by, if there is one. The DataFrame has"
    " no order that could decide, as after a join, a shuffle or a sort with ties: add a"
    " column that tells such rows apart to order_by, such as their id"
)
NUMBERS_AS_TEXT = (
    'order_by has numbers as text, which would put "10" before "9": cast the column to a number,'
    " or to binary for the order of the text"
)


@dataclass(frozen=True)
class SortKey:
    """One column of `order_by`, whose value is kept under `name`."""

    name: str
    value: Column
    kind: DataType
    is_ascending: bool
    has_nulls_first: bool
    places_nulls: bool

    @classmethod
    def of(cls, column: Column, name: str, type_of: Callable[[Column], DataType]) -> SortKey:
        value, is_ascending, has_nulls_first = split_sort_order(column)
        places_nulls = is_ascending != has_nulls_first
        if value is not column and not type(column).__module__.startswith("pyspark.sql.connect"):
            # `asc` and `asc_nulls_first` differ only in the call that Spark records for errors.
            calls = column._jc.node().origin().stackTrace()
            places_nulls |= calls.isDefined() and "_nulls_" in calls.get()[0].getMethodName()
        return cls(name, value, type_of(value), is_ascending, has_nulls_first, places_nulls)

    @property
    def is_text(self) -> bool:
        return isinstance(self.kind, StringType)

    def sort_order(self) -> Column:
        return SORT_ORDERS[self.is_ascending, self.has_nulls_first](self.name)

    def placed_value(self) -> Column:
        """The value, or a refusal of a null that the caller has not placed. pandas uses NaN."""
        value = self.value
        if isinstance(self.kind, DoubleType | FloatType):
            value = F.nanvl(value, F.lit(None))
        return value if self.places_nulls else F.coalesce(value, refusal(NULL))


@dataclass(frozen=True)
class OrderCheck:
    """Compares each row with the one before it in its key."""

    key: str
    sort_keys: list[SortKey]
    job_columns: list[str]
    order: list[Column]
    refuses_ties: bool

    def applied(self, rows: DataFrame, partition: str) -> DataFrame:
        """The same rows. Each key must lie within one value of the column `partition`.

        It adds no shuffle and no sort to a window with the same partition and order.
        """
        compared = [self.key, *(key.name for key in self.sort_keys)]
        job = [F.xxhash64(*self.job_columns).alias("job")] if self.refuses_ties else []
        before = F.lag(THIS).over(Window.partitionBy(partition).orderBy(*self.order))
        paired = rows.withColumn(THIS, F.struct(*compared, *job)).withColumn(BEFORE, before)

        def pair(name: str) -> tuple[Column, Column]:
            return F.col(f"{BEFORE}.{name}"), F.col(f"{THIS}.{name}")

        is_tied = F.col(f"{BEFORE}.{self.key}") == F.col(self.key)
        name = self.job_columns[0]  # any that is always read
        checked = F.col(name)
        for key in self.sort_keys:
            first, second = pair(key.name)
            if key.is_text:
                low, high = (first, second) if key.is_ascending else (second, first)
                is_reversed = low.rlike(NUMBER) & high.rlike(NUMBER)
                is_reversed &= low.try_cast("double") > high.try_cast("double")
                checked = F.when(is_tied & is_reversed, refusal(NUMBERS_AS_TEXT)).otherwise(checked)
            is_tied &= first.eqNullSafe(second)
        if self.refuses_ties:
            first, second = pair("job")
            checked = F.when(is_tied & (first != second), refusal(TIED)).otherwise(checked)
        return paired.withColumn(name, checked).drop(THIS, BEFORE)
