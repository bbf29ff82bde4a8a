"""JSON kept as text, so that its numbers never pass through floats."""

from __future__ import annotations

import json
import re
from functools import cache
from typing import Any

_ENCODER = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"))
_TOKEN = re.compile(r'"[^"\\]*(?:\\.[^"\\]*)*"|[\[\]{},:]|[^\s\[\]{},:"]+')


class JsonText(str):
    """JSON text that stands in for its value."""

    __slots__ = ()


def _no_json(constant: str) -> Any:
    raise ValueError(f"{constant} is not JSON")


def _exact_float(number: str) -> float:
    if repr(value := float(number)) == number:
        return value
    raise ValueError("pass a whole number, written without a point or exponent")


SCANNER = json.JSONDecoder(
    parse_int=len, parse_float=len, parse_constant=_no_json, object_pairs_hook=len, array_hook=len
)
"""Finds the end of a value or its error, and builds nothing, so numbers may have any length."""
_READER = json.JSONDecoder(parse_constant=_no_json)
_EXACT_READER = json.JSONDecoder(parse_float=_exact_float, parse_constant=_no_json)


def read(text: str) -> Any:
    """The value, with floats.

    Raises:
        ValueError: it is no JSON, or has an integer of too many digits for Python.
        RecursionError: it is nested too deeply.
    """
    return _READER.decode(text)


def read_exact(text: str) -> Any:
    """Like `read`, but refuses a number that a float would write differently, such as 1.10."""
    return _EXACT_READER.decode(text)


def checked(text: str) -> JsonText:
    """The same text, if it is JSON; raises what `read` does, however long its numbers are."""
    _split(text, is_object=False)
    return JsonText(text)


def members_of(text: str) -> dict[str, JsonText] | None:
    """The members of an object as they are written; None if it is JSON and no object."""
    is_object = text.lstrip().startswith("{")
    found = _split(text, is_object)
    return {name: JsonText(raw, "utf-8") for name, raw in found.items()} if is_object else None


def _split(text: str, is_object: bool) -> Any:
    try:
        return _decoder(is_object).decode(text.encode())
    except ValueError:
        pass
    SCANNER.decode(text)  # unlike msgspec's, its error has the line and column
    raise ValueError("a string holds half a surrogate pair")


@cache
def _decoder(is_object: bool) -> Any:
    import msgspec  # Spark's executors import this module, and may lack msgspec

    return msgspec.json.Decoder(dict[str, msgspec.Raw] if is_object else msgspec.Raw)


def write(value: Any) -> str:
    """JSON without spaces of a value whose parts may be JsonText."""
    if isinstance(value, JsonText):
        return "".join(_TOKEN.findall(value))
    if isinstance(value, dict):
        members = (f"{_ENCODER.encode(str(k))}:{write(part)}" for k, part in value.items())
        return "{" + ",".join(members) + "}"
    if isinstance(value, list | tuple):
        return "[" + ",".join(map(write, value)) + "]"
    return _ENCODER.encode(value)


def pretty(text: str) -> str:
    """The same JSON with a line for each member, as `json.dumps(indent=2)` lays it out."""
    import msgspec

    return msgspec.json.format(text.encode(), indent=2).decode()
