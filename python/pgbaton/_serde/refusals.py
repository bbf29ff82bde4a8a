"""Says which part of an argument cannot be stored.

The texts give paths and types but no values, since errors reach logs and arguments hold secrets.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from pgbaton._serde.arguments import json_value
from pgbaton._serde.codec import Codec, fields_of, is_same
from pgbaton._util.text import MAX_QUOTED, quoted

MAX_DEPTH = 50
"""Ends the search in a value that contains itself."""


def difference(value: Any, decoded: Any, path: str = "$") -> str:
    """Describes the first part of a value that the round trip has changed."""
    ours, theirs = _parts(value), _parts(decoded)
    if isinstance(value, Mapping) and isinstance(decoded, Mapping):
        for key in value:
            if key not in decoded:
                return (
                    f"a key of type {type(key).__name__} would come back as another - at `{path}`"
                )
    if isinstance(value, type(decoded)) and ours.keys() == theirs.keys():
        for step, part in ours.items():
            if not is_same(part, theirs[step]):
                return difference(part, theirs[step], path + step)
    kind, other = type(value).__name__, type(decoded).__name__
    if kind == other:
        return f"a value of type {kind} would come back as another - at `{path}`"
    return f"a value of type {kind} would come back as {other} - at `{path}`"


def unencodable_path(codec: Codec, value: Any) -> str:
    """The path of the innermost part of a value that cannot be encoded."""
    path = "$"
    for _ in range(MAX_DEPTH):
        failing = (one for one in _parts(value).items() if not _can_encode(codec, one[1]))
        if (found := next(failing, None)) is None:
            break
        path, value = path + found[0], found[1]
    return path


def _can_encode(codec: Codec, value: Any) -> bool:
    try:
        json_value(codec.encode(value))
    except Exception:
        return False
    return True


def _parts(value: Any) -> dict[str, Any]:
    """The items or fields of a value, by the step of a path that leads to each."""
    if isinstance(value, Mapping):
        return {_step(key): part for key, part in value.items()}
    if isinstance(value, list | tuple):
        return {f"[{index}]": part for index, part in enumerate(value)}
    return {f".{name}": getattr(value, name, None) for name in fields_of(type(value))}


def _step(key: Any) -> str:
    if isinstance(key, str) and key.isidentifier() and len(key) <= MAX_QUOTED:
        return f".{key}"
    return f"[{quoted(key)}]"
