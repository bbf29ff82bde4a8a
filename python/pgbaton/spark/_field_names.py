"""Matches JSON members to the fields of a schema as Spark matches columns: in any case."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from typing import Any

from pyspark.sql.types import ArrayType, DataType, MapType, StructType

from pgbaton._serde import json_text


def by_field(members: dict[str, Any], kind: StructType) -> dict[str, Any]:
    """Renames members to missing fields that differ from them only in case."""
    missing = {name.lower(): name for name in kind.names if name not in members}
    if not missing:
        return members
    return {
        name if name in kind.names else missing.pop(name.lower(), name): value
        for name, value in members.items()
    }


def renamer(kind: DataType) -> Callable[[str | None], str | None]:
    """A function that applies `by_field` throughout the text of a jsonb value."""
    names = {re.escape(json.dumps(name, ensure_ascii=False)[1:]) for name in _names(kind)}
    # Few texts have such a member, and a search is much faster than parsing.
    other_case = re.compile('"(?:' + "|".join(f"(?!{n})(?i:{n})" for n in names) + "):")

    def rename(text: str | None) -> str | None:
        if text is None or not names or not other_case.search(text):
            return text
        return json_text.write(_renamed(json.loads(text, parse_float=json_text.JsonText), kind))

    return rename


def _names(kind: DataType) -> Iterator[str]:
    if isinstance(kind, StructType):
        for field in kind.fields:
            yield field.name
            yield from _names(field.dataType)
    elif isinstance(kind, ArrayType):
        yield from _names(kind.elementType)
    elif isinstance(kind, MapType):
        yield from _names(kind.valueType)


def _renamed(value: Any, kind: DataType) -> Any:
    if isinstance(kind, StructType) and isinstance(value, dict):
        members = by_field(value, kind)
        return {f.name: _renamed(members[f.name], f.dataType) for f in kind if f.name in members}
    if isinstance(kind, ArrayType) and isinstance(value, list):
        return [_renamed(one, kind.elementType) for one in value]
    if isinstance(kind, MapType) and isinstance(value, dict):
        return {key: _renamed(one, kind.valueType) for key, one in value.items()}
    return value
