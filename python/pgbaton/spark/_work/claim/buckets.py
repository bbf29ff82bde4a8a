"""How the tasks of a claim share and read its jobs."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from psycopg import sql
from pyspark.sql.types import (
    StructType,
)

from pgbaton.spark._dsn import Target
from pgbaton.spark._views import csv_list

if TYPE_CHECKING:
    import pyarrow as pa


@dataclass(frozen=True)
class Bucket:
    """What one task reads: a range of ids of one claim."""

    lease_token: int
    first: int
    last: int
    key_batches: Sequence[Sequence[int]] = ()  # if any: only these jobs, in this order


def key_buckets(tokens: dict[int, int], batches: list[list[int]], partitions: int) -> list[Bucket]:
    """About equally many jobs in each, without splitting a key batch."""
    groups, jobs = defaultdict(list), 0
    for batch in sorted(batches):
        groups[tokens[batch[0]], jobs * partitions // len(tokens)].append(batch)
        jobs += len(batch)
    return [
        Bucket(token, min(map(min, group)), max(map(max, group)), group)
        for (token, _), group in groups.items()
    ]


def id_buckets(tokens: dict[int, int], partitions: int) -> list[Bucket]:
    """The jobs of each claim in equal parts, by their ids."""
    by_token = defaultdict(list)
    for job_id in sorted(tokens):
        by_token[tokens[job_id]].append(job_id)
    size = max(1, -(-len(tokens) // partitions))
    return [
        Bucket(token, ids[start], ids[min(start + size, len(ids)) - 1])
        for token, ids in by_token.items()
        for start in range(0, len(ids), size)
    ]


def read_bucket(target: Target, schema: StructType, bucket: Bucket) -> Iterator[pa.RecordBatch]:
    from pgbaton.spark._arrow import read_batches

    query = sql.SQL("select {} from pgbaton.claimed_jobs({}, {}, {})").format(
        csv_list(schema), bucket.lease_token, bucket.first, bucket.last
    )
    if batches := bucket.key_batches:
        query += sql.SQL(
            " join unnest({}::bigint[], {}::integer[]) with ordinality"
            " as b (id, batch_position, ordinal) using (id) order by b.ordinal"
        ).format(
            [job_id for batch in batches for job_id in batch],
            [position for batch in batches for position in range(len(batch))],
        )
    with target.connect() as connection:
        yield from read_batches(connection, query, schema)
