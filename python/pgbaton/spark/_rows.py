"""Computes the columns of jobs from a DataFrame and the arguments of `enqueue`."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from pyspark.errors import AnalysisException
from pyspark.sql import Column, DataFrame
from pyspark.sql import functions as F
from pyspark.sql.types import (
    ArrayType,
    BooleanType,
    DataType,
    DayTimeIntervalType,
    IntegralType,
    MapType,
    NullType,
    NumericType,
    StringType,
    StructType,
    TimestampType,
    VariantType,
)

from pgbaton._serde.arguments import argument, instant
from pgbaton._util.text import quoted
from pgbaton.models import _tenants
from pgbaton.spark._input_order import input_order, sorted_by
from pgbaton.spark._order import OrderCheck, SortKey
from pgbaton.spark._row_errors import refusal
from pgbaton.spark._texts import as_text, is_blank, joined

type ColumnOrName = Column | str

# Types that Spark formats the same way as a map key and as a value.
KEYS_OF_JSON = (StringType, NumericType, BooleanType)
ON_FAILED = ("wait", "cancel", "run")
TYPE_NAMES = {"integral": "a whole number", "daytimeinterval": "interval day to second"}
INTEGERS = range(-(2**31), 2**31)
ROW = "__pgbaton_row"
TIE = "__pgbaton_tie"
PREFIX = "__pgbaton_"
ORDER = PREFIX + "order_"
KEY = PREFIX + "singleton_key"
NULL_ID = (
    "the id is null in a row, so a repeated call would not know that row: fill in the columns of"
    " id or dedup, or filter such rows out"
)
JSON_OPTIONS = {
    "ignoreNullFields": "false",
    "timeZone": "UTC",
    "timestampFormat": "yyyy-MM-dd'T'HH:mm:ss.SSSSSSXXX",
    "timestampNTZFormat": "yyyy-MM-dd'T'HH:mm:ss.SSSSSS",
}


@dataclass(frozen=True)
class Wanted:
    """The mapping from a DataFrame's columns to job fields, as passed to `enqueue`."""

    payload: ColumnOrName | Sequence[str] | None = None
    key: ColumnOrName | Sequence[ColumnOrName] | None = None
    order_by: ColumnOrName | Sequence[ColumnOrName] | None = None
    priority: int | ColumnOrName | None = None
    job_type: ColumnOrName | None = None
    tags: Sequence[str] | ColumnOrName | None = None
    run_at: ColumnOrName | None = None
    dedup: ColumnOrName | Sequence[ColumnOrName] | None = None
    after: Sequence[int] | ColumnOrName | None = None
    on_failed: str | Column = "wait"
    tenant: ColumnOrName | None = None
    expires_at: datetime | ColumnOrName | None = None
    expires_in: timedelta | ColumnOrName | None = None


@dataclass(frozen=True)
class JobRows:
    """A DataFrame in which the columns of each job are computed, but not yet partitioned."""

    frame: DataFrame
    names: list[str]
    order: list[Column]  # total within a partition
    check: OrderCheck | None = None  # still to be applied to the frame

    def column(self, name: str) -> Column:
        return F.col(PREFIX + name)


def job_rows(
    df: DataFrame, wanted: Wanted, extra: Sequence[Column] = (), *, defers_check: bool = False
) -> JobRows:
    """Evaluates each of the caller's expressions once, before rows are partitioned and sorted.

    Afterwards, a window function would sort them again, a random key would change, and a row would
    no longer know its file or its partition. The frame also gets the `extra` columns.

    An action on the frame fails with a `refusal` for a row that has no id or no place in its key.
    Some checks of the order need a shuffle, which a caller that has its own can save with
    `defers_check`.
    """
    columns = _columns(df, wanted)
    names = list(columns)
    computed = [*extra, *(column.alias(PREFIX + name) for name, column in columns.items())]
    position = F.monotonically_increasing_id()
    if wanted.key is None:
        if wanted.order_by is not None:
            raise ValueError("order_by needs a key: only jobs of one key have an order")
        return JobRows(df.select(*computed).withColumn(ROW, position), names, [F.col(ROW)])
    is_checked = TIE in df.columns  # the frame of earlier JobRows, to be sorted by their order
    keys = []
    for number, column in enumerate(_order(df, wanted.order_by)):
        key = SortKey.of(column, f"{ORDER}{number}", lambda c: _type_of(df, existing(df, c)))
        computed.append((key.value if is_checked else key.placed_value()).alias(key.name))
        keys.append(key)
    # A sort decides nothing about the rows that it finds equal.
    sorts = [] if is_checked else sorted_by(df)
    for name, is_ascending, has_nulls_first in sorts:
        value, alias = _named(name), f"{ORDER}{len(keys)}"
        keys.append(SortKey(alias, value, _type_of(df, value), is_ascending, has_nulls_first, True))
        computed.append(value.alias(alias))
    of_input = [] if is_checked else None if sorts else input_order(df)
    places = {f"{PREFIX}place_{number}": place for number, place in enumerate(of_input or [])}
    # TIE orders the rows that a generator such as explode makes of one row.
    frame = df.withColumns({**places, ROW: position})
    frame = frame.select(ROW, *places, *computed).withColumn(TIE, position)
    order = [F.col(KEY), *(key.sort_order() for key in keys), *map(F.col, [*places, ROW, TIE])]
    jobs = JobRows(frame, names, order)
    if is_checked or (of_input is not None and not any(key.is_text for key in keys)):
        return jobs
    check = OrderCheck(KEY, keys, [PREFIX + name for name in names], order, of_input is None)
    if defers_check:
        return replace(jobs, check=check)
    return replace(jobs, frame=check.applied(frame, KEY))


def _columns(df: DataFrame, wanted: Wanted) -> dict[str, Column]:
    columns = {"payload": _payload(df, wanted.payload)}
    if isinstance(wanted.priority, int):
        if wanted.priority not in INTEGERS:
            raise ValueError(f"priority is {wanted.priority}, which is out of range for an integer")
        columns["priority"] = F.lit(wanted.priority).cast("bigint")
    elif wanted.priority is not None:
        columns["priority"] = _typed(df, "priority", wanted.priority, IntegralType).cast("bigint")
    if wanted.job_type is not None:
        columns["job_type"] = _typed(df, "job_type", wanted.job_type, StringType)
    if wanted.tags is not None:
        columns["tags"] = _tags(df, wanted.tags)
    if wanted.tenant is not None:
        columns["tags"] = _with_tenant(df, wanted, columns.get("tags"))
    if wanted.run_at is not None:
        columns["run_at"] = _typed(df, "run_at", wanted.run_at, TimestampType)
    if wanted.dedup is not None:
        columns["dedup_id"] = _dedup_id(_texts(df, wanted, "dedup"))
    columns |= _waits(df, wanted.after, wanted.on_failed) | _deadlines(df, wanted)
    if wanted.key is not None:
        columns["singleton_key"] = joined(_texts(df, wanted, "key"))
    return columns


def _texts(df: DataFrame, wanted: Wanted, name: str) -> list[Column]:
    """The columns of the argument `key`, `dedup` or `tenant`, as text."""
    given = getattr(wanted, name)
    listed = given if isinstance(given, Sequence) and not isinstance(given, str) else [given]
    columns = [_typed(df, name, column, None) for column in listed]
    if not columns:
        raise ValueError(f"{name} is an empty list: pass at least one column")
    fields = df.select(*columns).schema
    return [as_text(column, field, name) for column, field in zip(columns, fields, strict=True)]


def _dedup_id(texts: list[Column]) -> Column:
    """Blank if all parts are, so that the database refuses it."""
    whole = F.coalesce(F.concat(*texts), refusal(NULL_ID))
    return whole if len(texts) == 1 else F.when(is_blank(whole), "").otherwise(joined(texts))


def _waits(
    df: DataFrame, after: Sequence[int] | ColumnOrName | None, on_failed: str | Column
) -> dict[str, Column]:
    """The jobs that a row depends on; on_failed is null if there are none."""
    if isinstance(on_failed, str) and on_failed not in ON_FAILED:
        raise ValueError(
            f'on_failed is "{on_failed}": pass {", ".join(ON_FAILED)}, or a column of them'
        )
    if after is None:
        if isinstance(on_failed, str) and on_failed == "wait":
            return {}
        raise ValueError("on_failed needs after: the jobs for which a row waits")
    ids = _ids(df, after)
    if isinstance(on_failed, Column):
        said = _typed(df, "on_failed", on_failed, StringType)
    elif on_failed == "wait":
        return {"after": ids}
    else:
        said = F.lit(on_failed)
    return {"after": ids, "on_failed": F.when(F.size(ids) > 0, said)}


def _deadlines(df: DataFrame, wanted: Wanted) -> dict[str, Column]:
    at, duration, columns = wanted.expires_at, wanted.expires_in, {}
    if isinstance(at, datetime):
        with argument("expires_at"):
            instant(at)
        at = F.lit(at)
    if isinstance(duration, timedelta):
        duration = F.lit(duration)
    elif isinstance(duration, int | float):
        raise ValueError(f"expires_in is {duration}: pass a timedelta, or a column of intervals")
    if at is not None:
        columns["expires_at"] = _typed(df, "expires_at", at, TimestampType)
    if duration is not None:
        given = _typed(df, "expires_in", duration, DayTimeIntervalType)
        columns["expires_in"] = given.cast(DayTimeIntervalType())  # days to seconds
    return columns


def _ids(df: DataFrame, after: Sequence[int] | ColumnOrName) -> Column:
    if not isinstance(after, str | Column):
        return F.array(*map(F.lit, after)).cast("array<bigint>")
    column = existing(df, after)
    kind = _type_of(df, column)
    if isinstance(kind, ArrayType) and isinstance(kind.elementType, IntegralType):
        return column.cast("array<bigint>")
    raise ValueError(
        f"after is a column of {kind.simpleString()}: pass one of array<bigint>, or a list of ids"
    )


def _payload(df: DataFrame, payload: ColumnOrName | Sequence[str] | None) -> Column:
    if payload is None:
        if len(set(df.columns)) < len(df.columns):
            raise ValueError("two columns have the same name: pass payload, a list of columns")
        return _object(df, map(_named, df.columns))
    if not isinstance(payload, str | Column):
        return _object(df, (existing(df, name) for name in payload))
    column = existing(df, payload)
    kind = _type_of(df, column)
    if isinstance(kind, StringType):
        return column
    if isinstance(kind, StructType | MapType | ArrayType | VariantType):
        return as_json(column, kind, "payload")
    raise ValueError(
        f"payload is a column of {kind.simpleString()}: pass one of JSON text, of a struct, map, "
        "array or variant, or a list of columns"
    )


def _object(df: DataFrame, columns: Iterable[Column]) -> Column:
    whole = F.struct(*columns)
    return as_json(whole, _type_of(df, whole), "payload")


def as_json(column: Column, kind: DataType, name: str) -> Column:
    """JSON text of a column of this type.

    Raises:
        ValueError: JSON or Spark would lose something of it.
    """
    _check_json(kind, name)
    return F.to_json(column, JSON_OPTIONS)


def _check_json(kind: DataType, name: str) -> None:
    if isinstance(kind, StructType):
        if double := [field for field in kind.names if kind.names.count(field) > 1]:
            raise ValueError(
                f'{name} has two members "{double[0]}", of which JSON keeps one: rename one'
            )
        for field in kind.fields:
            _check_json(field.dataType, f"{name}.{field.name}")
    elif isinstance(kind, ArrayType):
        _check_json(kind.elementType, name)
    elif isinstance(kind, MapType):
        if not isinstance(kind.keyType, KEYS_OF_JSON):
            raise ValueError(
                f"{name} holds a map whose keys are {kind.keyType.simpleString()}, of which Spark "
                "makes no readable text: cast them to string"
            )
        _check_json(kind.valueType, name)


def _tags(df: DataFrame, tags: Sequence[str] | ColumnOrName) -> Column:
    if not isinstance(tags, str | Column):
        return F.array(*map(F.lit, tags)).cast("array<string>")
    column = existing(df, tags)
    kind = _type_of(df, column)
    if isinstance(kind, ArrayType) and isinstance(kind.elementType, StringType):
        return column
    raise ValueError(
        f"tags is a column of {kind.simpleString()}: pass one of array<string>, or a list of tags"
    )


def _with_tenant(df: DataFrame, wanted: Wanted, tags: Column | None) -> Column:
    """The tags with that of the row's tenant, unless it is null. The server checks the names."""
    if not isinstance(wanted.tenant, str | Column):
        raise ValueError(f"tenant is {quoted(wanted.tenant)}: pass one Column or its name")
    [name] = _texts(df, wanted, "tenant")
    tag = F.concat(F.lit(_tenants.PREFIX), name)
    own = F.array_compact(F.array(tag))
    return own if tags is None else F.concat(tags.cast("array<string>"), own)


def _typed(df: DataFrame, name: str, column: ColumnOrName, wanted: type[DataType] | None) -> Column:
    """The column, of that type, or of any that is one value as text."""
    found = existing(df, column)
    kind = _type_of(df, found)
    if isinstance(kind, NullType):
        return found.cast(wanted() if wanted and wanted is not IntegralType else "string")
    plain = not isinstance(kind, StructType | MapType | ArrayType | VariantType)
    if isinstance(kind, wanted) if wanted else plain:
        return found
    expected = wanted.typeName() if wanted else "one value"
    expected = TYPE_NAMES.get(expected, expected)
    raise ValueError(f"{name} is a column of {kind.simpleString()}: pass one of {expected}")


def _type_of(df: DataFrame, column: Column) -> DataType:
    return df.select(column).schema[0].dataType


def _order(df: DataFrame, order_by: ColumnOrName | Sequence[ColumnOrName] | None) -> list[Column]:
    if order_by is None:
        return []
    given = [order_by] if isinstance(order_by, str | Column) else order_by
    return [_column(df, column) for column in given]


def existing(df: DataFrame, column: ColumnOrName) -> Column:
    found = _column(df, column)
    _or_no_such_column(df, lambda: df.select(found))
    return found


def _column(df: DataFrame, column: ColumnOrName) -> Column:
    if isinstance(column, Column):
        return column
    if not isinstance(column, str):
        raise ValueError(f"{quoted(column)} is not a column: pass a Column or its name")
    if column in df.columns:
        return _named(column)
    # Checked here, because Spark logs a long error for a column that it cannot find.
    if column.isidentifier() and column.lower() not in map(str.lower, df.columns):
        raise _no_such_column(df, column)
    return F.col(column)


def _named(name: str) -> Column:
    """The column with exactly this name, which may contain dots."""
    return F.col(f"`{name.replace('`', '``')}`")


def _or_no_such_column(df: DataFrame, analyse: Callable[[], DataFrame]) -> None:
    try:
        _ = analyse().schema  # Spark Connect analyses nothing before
    except AnalysisException as error:
        if not (error.getCondition() or "").startswith("UNRESOLVED_COLUMN"):
            raise
        name = (error.getMessageParameters() or {})["objectName"]
        raise _no_such_column(df, name.strip("`")) from None


def _no_such_column(df: DataFrame, name: str) -> ValueError:
    return ValueError(
        f'the DataFrame has no column "{name}", only {", ".join(df.columns)}.'
        " For the same value in every row, pass lit(value)"
    )
