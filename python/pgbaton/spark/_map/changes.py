"""Compares rows with the jobs of their ids, so that none gets the answer to other values."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from decimal import MAX_PREC, Context, Decimal
from typing import Any, NamedTuple

from pyspark.sql.types import ArrayType, DataType, MapType, StructType

from pgbaton import _tenants
from pgbaton._util.text import quoted
from pgbaton.spark._map.known_jobs import Connection

# A key or a tenant counts only if both have one. A full join is never planned as a nested loop.
DIFFERING = """
    with job as materialized (
        select id, payload, singleton_key, tags from pgbaton.jobs
        where id = any(%(jobs)b::bigint[])
    ), pair as materialized (
        select
            r.job, case when j.payload <> r.payload::jsonb then j.payload end as payload,
            j.singleton_key <> r.key as has_other_key, exists (
                select from unnest(j.tags) as t where starts_with(t, %(prefix)s) and t <> r.tag
            ) as has_other_tenant
        from unnest(%(jobs)b::bigint[], %(payload)b::text[], %(key)b::text[], %(tag)b::text[])
            as r (job, payload, key, tag)
        full join job as j on j.id = r.job
    )
    select
        job, has_other_key, has_other_tenant,
        case when payload is not null then payload::text || {earlier_payloads} end
    from pair where payload is not null or has_other_key or has_other_tenant
"""
EARLIER_PAYLOADS = "array(select old_payload::text from pgbaton.payload_changes(job))"
SEES_CORRECTIONS = "select has_function_privilege('pgbaton.payload_changes'::regproc, 'execute')"
BLOCKING = """
    select id from pgbaton.live_jobs where id = any(%b::bigint[]) and state = 'failed' and holds_key
"""
_DECODER = json.JSONDecoder(parse_float=Decimal, parse_int=Decimal)
_EXACT = Context(prec=MAX_PREC)


class Values(NamedTuple):
    """Those of a row."""

    payload: str
    key: str | None
    tag: str | None


@dataclass(frozen=True)
class Changes:
    """A column or field that is null counts as absent, so that tables can gain and lose some."""

    payload_type: StructType
    accepts_uncorrected: bool = True
    """Whether a row that is as it was sent equals its job, although that was corrected since."""

    def find(self, connection: Connection, rows: Mapping[int, Values]) -> dict[int, str]:
        """Says what differs in each row that does. Both are by the id of the row's job."""
        if not rows:
            return {}
        [(sees_corrections,)] = connection.execute(SEES_CORRECTIONS).fetchall()
        has_earlier = sees_corrections and self.accepts_uncorrected
        earlier = EARLIER_PAYLOADS if has_earlier else "'{}'::text[]"
        columns = zip(Values._fields, map(list, zip(*rows.values(), strict=True)), strict=True)
        given = {"jobs": list(rows), "prefix": _tenants.PREFIX, **dict(columns)}
        found = {}
        for job, has_other_key, has_other_tenant, payloads in connection.execute(
            DIFFERING.format(earlier_payloads=earlier), given
        ):
            names = self._columns(rows[job].payload, payloads or ())
            names += ["the key"] * bool(has_other_key) + ["the tenant"] * has_other_tenant
            if names:
                more = f" and {len(names) - 3} more" if len(names) > 3 else ""
                found[job] = ", ".join(names[:3]) + more
        return found

    def text_of(self, values: Values) -> str:
        """Equal for equal values. It must never change, or edited rows would run once more."""
        return json.dumps([self._read(values.payload), values.key, values.tag], sort_keys=True)

    def _columns(self, payload: str, stored: list[str] | tuple[()]) -> list[str]:
        if not stored:
            return []
        new, olds = self._read(payload), list(map(self._read, stored))
        paths = () if new in olds else _paths(olds[0], new, self.payload_type)
        return [f"column {quoted('.'.join(path))}" if path else "the payload" for path in paths]

    def _read(self, payload: str) -> Any:
        return _normal(_DECODER.decode(payload), self.payload_type)


def blocking_jobs(connection: Connection, job_ids: list[int]) -> set[int]:
    """Those that have failed and hold up their key."""
    return {job for (job,) in connection.execute(BLOCKING, [job_ids])} if job_ids else set()


def _normal(value: Any, kind: DataType | None) -> Any:
    """The value without the null fields of its structs, and with one text for each scalar."""
    if isinstance(value, dict) and isinstance(kind, StructType):
        kinds = {field.name: field.dataType for field in kind.fields}
        return {n: _normal(one, kinds.get(n)) for n, one in value.items() if one is not None}
    if isinstance(value, dict):
        of_values = kind.valueType if isinstance(kind, MapType) else None
        return {name: _normal(one, of_values) for name, one in value.items()}
    if isinstance(value, list):
        of_elements = kind.elementType if isinstance(kind, ArrayType) else None
        return [_normal(one, of_elements) for one in value]
    if isinstance(value, Decimal):
        return str(value.normalize(_EXACT) or 0)
    return f'"{value}' if isinstance(value, str) else str(value)


def _paths(old: Any, new: Any, kind: DataType | None) -> Iterator[tuple[str, ...]]:
    """The names that lead to each field that differs."""
    if not (isinstance(kind, StructType) and isinstance(old, dict) and isinstance(new, dict)):
        yield ()
        return
    kinds = {field.name: field.dataType for field in kind.fields}
    for name in new | old:
        if old.get(name) != new.get(name):
            for path in _paths(old.get(name), new.get(name), kinds.get(name)):
                yield name, *path
