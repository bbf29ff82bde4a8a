"""The check of each result of `map_rows`. It accepts no result that Spark could not read."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from datetime import datetime
from decimal import ROUND_HALF_UP, Context, Decimal
from difflib import get_close_matches
from typing import Any

from pyspark.sql.types import ArrayType, DataType, DecimalType, MapType, StructType

from pgbaton._util.text import quoted
from pgbaton.spark._field_names import by_field
from pgbaton.spark._remaining import excerpt
from pgbaton.spark._work.values.payloads import Mismatch, typed

MISSING = "the handler gave no result: it returned None"
ALL_NULL = "the handler gave no result: all of its fields are null"
MISFIT = "the result does not fit result_schema"
MISSPELT = 0.7
"""How like a missing field an unknown one must be to count as its misspelling."""
INTEGER_BITS = {"byte": 8, "short": 16, "integer": 32, "long": 64}
NOT_FINITE = ("NaN", "Infinity", "-Infinity")
ISO_TIME = re.compile(r"\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.\d{1,9})?)?(Z|[+-]\d\d:\d\d)?)?")
_DECODER = json.JSONDecoder(parse_float=Decimal)


def fault_of(kind: DataType | None, result: str | None) -> str | None:
    """Why this JSON text is no answer; None if it is one."""
    if result is None or result == "null":
        return MISSING
    try:
        value: Any = (
            _DECODER.decode(result) if kind is not None or result.startswith("{") else result
        )
        is_object = isinstance(value, dict) and not isinstance(kind, MapType)
        if is_object and all(one is None for one in _wanted(value, kind)):
            return f"{ALL_NULL}. It was {excerpt(result)}"
        fault = None if kind is None else next(_faults(value, kind, "result"), None)
    except RecursionError, ValueError:
        fault = "it is nested too deeply, or has too long a number"
    return fault and f"{MISFIT}: {fault}. It was {excerpt(result)}"


def _wanted(members: dict[str, Any], kind: DataType | None) -> list[Any]:
    """The values of the schema's fields; of all members if it has none of them."""
    if isinstance(kind, StructType):
        named = by_field(members, kind)
        if values := [named[name] for name in kind.names if name in named]:
            return values
    return list(members.values())


def _faults(value: Any, kind: DataType, path: str) -> Iterator[str]:
    if value is None:
        return
    if isinstance(kind, StructType) and isinstance(value, dict):
        members = by_field(value, kind)
        if kind.fields and members.keys().isdisjoint(kind.names):
            yield f"{path} has none of the fields {', '.join(kind.names)}"
        others = {name.lower(): name for name in members if name not in kind.names}
        for field in kind.fields:
            if others and field.name not in members:
                for name in get_close_matches(field.name.lower(), others, 1, MISSPELT):
                    yield f"{path} has {quoted(others[name])} instead of {field.name}"
            if members.get(field.name) is None and not field.nullable:
                yield f"{path}.{field.name} is missing"
            yield from _faults(members.get(field.name), field.dataType, f"{path}.{field.name}")
    elif isinstance(kind, ArrayType) and isinstance(value, list):
        for one in () if _are_readable_numbers(value, kind.elementType) else value:
            yield from _faults(one, kind.elementType, f"{path}[]")
    elif isinstance(kind, MapType) and isinstance(value, dict):
        for one in value.values():
            yield from _faults(one, kind.valueType, f"{path}[]")
    elif not _is_readable(value, kind):
        yield f"{path} cannot be read as {kind.simpleString()}"


def _are_readable_numbers(values: list[Any], kind: DataType) -> bool:
    """Judges a vector in one step. If this is False, its elements are judged one by one."""
    name, types = kind.typeName(), set(map(type, values))
    if name in INTEGER_BITS and types == {int}:
        return _is_readable(min(values), kind) and _is_readable(max(values), kind)
    return name in ("float", "double") and types <= {int, Decimal}


def _is_readable(value: Any, kind: DataType) -> bool:
    name = kind.typeName()
    if bits := INTEGER_BITS.get(name):
        return type(value) is int and -(2 ** (bits - 1)) <= value < 2 ** (bits - 1)
    if name in ("float", "double"):
        return type(value) in (int, Decimal) or value in NOT_FINITE
    with suppress(Mismatch, TypeError, ValueError, ArithmeticError):
        if name in ("date", "timestamp", "timestamp_ntz"):
            has_zone = datetime.fromisoformat(value).tzinfo is not None
            return bool(ISO_TIME.fullmatch(value)) and not (has_zone and name == "timestamp_ntz")
        read = typed(value, kind, "")
        if isinstance(kind, DecimalType):  # raises if it has too many digits
            digits = Context(prec=kind.precision, rounding=ROUND_HALF_UP)
            return bool(read.quantize(Decimal(1).scaleb(-kind.scale), context=digits).is_finite())
        return value != "" or name in ("string", "binary", "variant")
    return False
