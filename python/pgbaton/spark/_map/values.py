"""What the database cannot know of a row's values: which objects are maps, and which columns."""

from __future__ import annotations

import json
from collections.abc import Iterator
from decimal import Decimal
from typing import Any

from pyspark.sql.types import ArrayType, DataType, MapType, StructType, VariantType

from pgbaton._util.text import quoted
from pgbaton.models import _tenants
from pgbaton.spark._map.answers import Connection

JOB = "select payload::text, singleton_key, tags from pgbaton.jobs where id = %s"
_DECODER = json.JSONDecoder(parse_float=Decimal)


def map_paths(kind: DataType, path: str = "$") -> Iterator[str]:
    """The argument of spark_hash_values for payloads of this type."""
    match kind:
        case StructType():
            for field in kind.fields:
                yield from map_paths(field.dataType, f"{path}.{json.dumps(field.name)}")
        case ArrayType():
            yield from map_paths(kind.elementType, f"{path}[*]")
        case MapType():
            yield path
            yield from map_paths(kind.valueType, f"{path}.*")
        case VariantType():
            yield f"{path}.**"


def difference(
    connection: Connection, job_id: int, kind: DataType, payload: str, key: Any, tag: Any
) -> str | None:
    """Names what differs between a row and its job, unless the job is gone."""
    for old_payload, old_key, old_tags in connection.execute(JOB, [job_id]):
        paths = _paths(_DECODER.decode(old_payload), _DECODER.decode(payload), kind)
        names = [f"column {quoted('.'.join(path))}" if path else "the payload" for path in paths]
        if key and old_key and key != old_key:
            names.append("the key")
        if tag and any(old.startswith(_tenants.PREFIX) and old != tag for old in old_tags):
            names.append("the tenant")
        return ", ".join(names[:3]) + f" and {len(names) - 3} more" * (len(names) > 3)
    return None


def _paths(old: Any, new: Any, kind: DataType | None) -> Iterator[tuple[str, ...]]:
    """The names that lead to each field that differs."""
    if isinstance(kind, StructType) and isinstance(old, dict) and isinstance(new, dict):
        kinds = {field.name: field.dataType for field in kind.fields}
        for name in new | old:
            for path in _paths(old.get(name), new.get(name), kinds.get(name)):
                yield name, *path
    elif old != new or isinstance(old, bool) != isinstance(new, bool):
        yield ()
