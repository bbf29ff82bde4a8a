"""Writes the values that data code returns as JSON that Spark reads back as the same type."""

from __future__ import annotations

import base64
import json
import math
import sys
from collections.abc import Collection
from contextlib import suppress
from copy import copy
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Any
from uuid import UUID

from pgbaton._serde.arguments import json_value
from pgbaton._serde.codec import DEFAULT_CODEC, Codec
from pgbaton._serde.json_text import JsonText
from pgbaton.spark._work.values.row_results import rows_as_dicts

JSONB_BYTES = 2**28
PYTHON_NUMBER_BYTES = 8
PLAIN_NUMBERS = frozenset({float, int, bool, type(None)})
_json = json.JSONEncoder(allow_nan=False, ensure_ascii=False, separators=(",", ":")).encode


def result_text(value: Any) -> JsonText:
    """The JSON text of a result.

    Raises:
        TypeError, ValueError: JSON or PostgreSQL has no form for it.
    """
    value = rows_as_dicts(value)
    try:
        text = _json(value)  # much faster, if it is plain JSON
    except TypeError, ValueError:
        try:
            text = _text(value)
        except RecursionError:
            raise ValueError("it contains itself, or is nested too deeply") from None
    if len(text) >= JSONB_BYTES:  # the server may close the connection instead of refusing it
        raise ValueError("it is larger than the 256 MB that jsonb can hold")
    return JsonText(json_value(JsonText(text)))


def encoded(value: Any, codec: Codec = DEFAULT_CODEC) -> Any:
    """As a `@task` stores it."""
    codec = copy(codec)
    codec._fallback = lambda other: rows_as_dicts(builtin(other))
    return codec.encode(rows_as_dicts(value))


def frame_as_dict(value: Any, ids: Collection[int]) -> Any:
    """The results in a pandas DataFrame or Series by job id; any other value unchanged.

    Raises:
        ValueError: its index is not the ids. Positions would mix results up after a sort or join.
    """
    if not (pd := sys.modules.get("pandas")) or not isinstance(value, pd.DataFrame | pd.Series):
        return value
    if len(value) != len(ids) or set(value.index) != set(ids):
        raise ValueError(
            f"a {type(value).__name__} needs one row for each job, with"
            " index=[job.id for job in jobs]"
        )
    # pandas turns None into NaN, and the integers beside it into floats.
    value = value.convert_dtypes()
    if isinstance(value, pd.Series):
        return value.to_dict()
    if not value.columns.is_unique:
        raise ValueError("a DataFrame has two columns of one name, of which JSON keeps one")
    return value.to_dict("index")


def builtin(value: Any) -> Any:
    """The Python value of a numpy, pandas or MLlib one; raises TypeError for all others."""
    # Importing them would slow the start of every worker.
    if (ma := sys.modules.get("numpy.ma")) and value is ma.masked:
        return None
    if np := sys.modules.get("numpy"):
        if isinstance(value, np.ndarray):
            is_plain = value.dtype.kind in "biuf" and value.dtype.itemsize <= PYTHON_NUMBER_BYTES
            # The items of the other two are arrays again.
            if is_plain or isinstance(value, np.matrix) or value.dtype.names:
                return value.tolist()
            return list(value) if value.ndim else value[()]
        if isinstance(value, np.datetime64 | np.timedelta64):
            if isinstance(value.item(), int):  # a unit that Python lacks
                return value.astype(f"{value.dtype.kind}8[us]").item()
            return value.item()
        if isinstance(value, np.floating):
            return float(value)
        if isinstance(value, np.generic) and not isinstance(value, np.complexfloating):
            return value.item()
    if pd := sys.modules.get("pandas"):
        if value is pd.NA or value is pd.NaT:
            return None
        if isinstance(value, pd.Timestamp):
            return value.to_pydatetime(warn=False)
        if isinstance(value, pd.Timedelta):
            return value.to_pytimedelta()
        if isinstance(value, pd.Period | pd.Interval):
            return str(value)
    for linalg in map(sys.modules.get, ("pyspark.ml.linalg", "pyspark.mllib.linalg")):
        if linalg and isinstance(value, linalg.Vector):
            return value.toArray().tolist()
    raise TypeError(f"a value of type {type(value).__name__} has no JSON form")


def _text(value: Any) -> str:
    if value is None or isinstance(value, str | int):
        return _json(value)
    if isinstance(value, Decimal) and value.is_finite():
        return str(value)
    if isinstance(value, float | Decimal):
        text = json.dumps(float(value))
        return text if math.isfinite(value) else f'"{text}"'
    if isinstance(value, dict):
        return "{" + ",".join(f"{_name(key)}:{_text(one)}" for key, one in value.items()) + "}"
    if isinstance(value, list | tuple):
        if PLAIN_NUMBERS.issuperset(map(type, value)):
            with suppress(ValueError):  # NaN
                return _json(value)
        return "[" + ",".join(map(_text, value)) + "]"
    return _text(rows_as_dicts(_simpler(value)))


def _name(key: Any) -> str:
    text = _text(key)
    if text[0] in "[{":
        raise TypeError(f"a key of type {type(key).__name__} has no JSON form")
    return text if text[0] == '"' else f'"{text}"'


def _simpler(value: Any) -> Any:
    if type(value).__module__.partition(".")[0] == "pandas":  # NaT is a datetime
        return builtin(value)
    if isinstance(value, datetime) and value.utcoffset() is not None:
        return value.astimezone(UTC).isoformat()
    if isinstance(value, date | time):
        return value.isoformat()
    if isinstance(value, timedelta):
        sign, length = "-" if value.days < 0 else "", abs(value)
        clock = datetime.min + length % timedelta(days=1)
        return f"INTERVAL '{sign}{length.days} {clock.time()}' DAY TO SECOND"
    if isinstance(value, bytes | bytearray | memoryview):
        return base64.b64encode(value).decode()
    try:
        return str(value) if isinstance(value, UUID) else builtin(value)
    except TypeError:
        return encoded(value)
