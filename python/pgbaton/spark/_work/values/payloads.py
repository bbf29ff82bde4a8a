"""Converts a payload back to the values of the row that it was made from."""

from __future__ import annotations

import base64
import json
import re
import struct
from collections.abc import Callable
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Any

from psycopg.abc import Buffer
from pyspark.sql.types import ArrayType, BooleanType, DataType, IntegralType, MapType, StructType

from pgbaton._client.calls import JsonbLoader
from pgbaton._serde.digits import SAFE_LENGTH
from pgbaton.spark._field_names import by_field
from pgbaton.spark._work.values.results import result_text

_DECODER = json.JSONDecoder(parse_float=Decimal)
_INTERVAL = re.compile(r"INTERVAL '(-?)([\d :.]+)' (DAY|HOUR|MINUTE|SECOND)( TO \w+)?")
_SECONDS = {"DAY": 86_400, "HOUR": 3600, "MINUTE": 60, "SECOND": 1}
_JSON_TYPES = {
    bool: "a boolean",
    int: "an integer",
    Decimal: "a number",
    str: "a string",
    list: "an array",
    dict: "an object",
}


class DecimalLoader(JsonbLoader):
    """Reads fractions as Decimal, so that they keep their digits."""

    decoder = _DECODER

    def load(self, data: Buffer) -> Any:
        try:
            return self.decoder.raw_decode(str(data[1:], self._encoding))[0]
        except ValueError, RecursionError:
            return super().load(data)


def _exact(text: str) -> float | Decimal:
    number = float(text)
    if len(text) <= SAFE_LENGTH or (short := repr(number)) == text:
        return number
    return number if Decimal(short) == (exact := Decimal(text)) else exact


class ExactLoader(DecimalLoader):
    """Reads a fraction as Decimal only if a float would lose digits."""

    decoder = json.JSONDecoder(parse_float=_exact)


class Mismatch(Exception):
    """A payload does not fit its schema. The message names the field, not the value."""


def typed(value: Any, kind: DataType, path: str) -> Any:
    """Converts what DecimalLoader read. Structs and maps become dicts."""
    if value is None:
        return None
    try:
        if isinstance(kind, StructType):
            return _struct(_of(value, dict), kind, path)
        if isinstance(kind, ArrayType):
            return [typed(one, kind.elementType, f"{path}[]") for one in _of(value, list)]
        if isinstance(kind, MapType):
            return {
                _map_key(key, kind.keyType, path): typed(one, kind.valueType, f"{path}[]")
                for key, one in _of(value, dict).items()
            }
        if isinstance(kind, IntegralType):
            return _integer(value)
        return _SCALARS.get(kind.typeName(), _untyped)(value)
    except TypeError, ValueError, ArithmeticError:
        found = _JSON_TYPES[type(value)]
        raise Mismatch(f"{path} is {found} that cannot be read as {kind.simpleString()}") from None


def _of(value: Any, *kinds: type) -> Any:
    if type(value) not in kinds:
        raise TypeError
    return value


def _struct(value: dict[str, Any], kind: StructType, path: str) -> dict[str, Any]:
    """A missing field is None. Fields that the schema lacks stay plain JSON."""
    value = by_field(value, kind)
    row = {f.name: typed(value.get(f.name), f.dataType, f"{path}.{f.name}") for f in kind.fields}
    return row | {name: _untyped(one) for name, one in value.items() if name not in row}


def _map_key(key: str, kind: DataType, path: str) -> Any:
    is_literal = isinstance(kind, IntegralType | BooleanType)
    return typed(_DECODER.decode(key) if is_literal else key, kind, f"a key of {path}")


def _untyped(value: Any) -> Any:
    """The value as a handler gets it without a schema."""
    if isinstance(value, dict):
        return {name: _untyped(one) for name, one in value.items()}
    if isinstance(value, list):
        return [_untyped(one) for one in value]
    return _exact(f"{value:f}") if isinstance(value, Decimal) else value


def _integer(value: Any) -> int:
    if int(_of(value, int, Decimal)) != value:
        raise ValueError
    return int(value)


def _decimal(value: Any) -> Decimal:
    """NaN, the infinities and the keys of maps are strings."""
    return Decimal(_of(value, int, Decimal, str))


def _timestamp(value: str) -> datetime:
    instant = datetime.fromisoformat(value)
    return instant.astimezone(UTC) if instant.tzinfo else instant


def _interval(value: str) -> timedelta:
    if not (match := _INTERVAL.fullmatch(value)):
        raise ValueError
    units = [seconds for seconds in _SECONDS.values() if seconds <= _SECONDS[match[3]]]
    parts = zip(re.split("[ :]", match[2]), units, strict=False)
    length = timedelta(microseconds=sum(int(Decimal(f"{n}e6")) * unit for n, unit in parts))
    return -length if match[1] else length


_SCALARS: dict[str, Callable[[Any], Any]] = {
    "binary": lambda value: base64.b64decode(value, validate=True),
    "boolean": lambda value: _of(value, bool),
    "date": date.fromisoformat,
    "daytimeinterval": _interval,
    "decimal": _decimal,
    "double": lambda value: float(_decimal(value)),
    "float": lambda value: struct.unpack("f", struct.pack("f", _decimal(value)))[0],
    "string": lambda value: value if isinstance(value, str) else str(result_text(value)),
    "time": time.fromisoformat,
    "timestamp": _timestamp,
    "timestamp_ntz": datetime.fromisoformat,
}
