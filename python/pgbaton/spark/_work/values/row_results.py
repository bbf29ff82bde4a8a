"""Keeps the field names of each Row in a result. Encoders take a Row for a tuple."""

from __future__ import annotations

import sys
from collections.abc import Collection
from copy import copy
from itertools import zip_longest
from typing import Any

from pyspark.sql.types import Row

from pgbaton._serde.codec import fields_of

_SCALARS = frozenset({str, int, float, bool, type(None)})


def rows_as_dicts(value: Any) -> Any:
    """A copy of the value with a dict for each Row; the value itself if it has none.

    Raises:
        ValueError: a Row has two fields of one name.
    """
    if not _has_row(value):
        return value
    parts = list(map(rows_as_dicts, _parts(value)))
    if _is_row(value):
        names = list(value.__fields__)
        if double := [name for name in names if names.count(name) > 1]:
            raise ValueError(f"a Row has two fields {double[0]!r}, of which JSON keeps one")
        return dict(zip_longest(names, parts))
    if isinstance(value, dict):
        return dict(zip(value, parts, strict=True))
    if isinstance(value, list | tuple | set | frozenset):
        return parts
    return _with_fields(value, parts)


def _is_row(value: Any) -> bool:
    """Row(1, 2) has no names."""
    return isinstance(value, Row) and hasattr(value, "__fields__")


def _has_row(value: Any) -> bool:
    """Without recursion, since a result may be deep or contain itself."""
    pending, seen = [value], {}
    while pending:
        if _is_row(each := pending.pop()):
            return True
        if type(each) not in _SCALARS and id(each) not in seen:
            seen[id(each)] = each
            if not _SCALARS.issuperset(map(type, parts := _parts(each))):
                pending += parts
    return False


def _parts(value: Any) -> Collection[Any]:
    if isinstance(value, dict):
        return value.values()
    if isinstance(value, list | tuple | set | frozenset):
        return value
    return [getattr(value, name, None) for name in fields_of(type(value))]


def _with_fields(original: Any, parts: list[Any]) -> Any:
    """A copy of a dataclass, struct or model, frozen or not, that is not validated again."""
    other = copy(original)
    assign: Any = object.__setattr__
    if hasattr(original, "__struct_fields__"):
        assign = sys.modules["msgspec.structs"].force_setattr
    for name, part in zip(fields_of(type(original)), parts, strict=True):
        if part is not getattr(original, name, None):
            assign(other, "__pydantic_extra__" if name == "model_extra" else name, part)
    return other
