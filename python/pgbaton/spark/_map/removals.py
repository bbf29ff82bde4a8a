"""The jobs for rows that have left the table, and the limit on their number."""

from __future__ import annotations

from collections.abc import Callable

from pyspark.sql import DataFrame
from pyspark.sql import functions as F

from pgbaton.spark._map import survey
from pgbaton.spark._remaining import excerpt
from pgbaton.spark._work.row_work import REMOVED

FEW = 3
"""So many rows may leave even a small table."""


def check_removals(queue: str, removed: int, known: int, rows: int, limit: int | None) -> None:
    """Raises ValueError if an input of so many rows looks like an accident."""
    usual = max(FEW, known // 2) if rows else 0
    if removed > (usual if limit is None else limit):
        raise ValueError(
            f'the input lacks {removed:,} of the {known:,} rows that queue "{queue}" knows. Nothing'
            f" was sent or removed. If they have left the table, pass max_removed={removed}"
        )


def require_removed(queue: str, seen: survey.Survey) -> None:
    """Raises RuntimeError if a removal has not completed, since the result has no row for it."""
    states = seen.counts.removals
    if left := states.total() - states["completed"] + seen.counts.sending[survey.REMOVED]:
        causes = (f"{n:,} {state}: {excerpt(error)}" for state, error, n in seen.causes(True))
        advice = "Repeat the call, with retry_failed=True if they or jobs ahead of them have failed"
        summary = f'{left:,} of the removals in queue "{queue}" have not completed. {advice}'
        raise RuntimeError("\n  ".join([summary, *causes]))


def send_removals(
    enqueue: Callable[..., object], tag: str, has_key: bool, removals: DataFrame
) -> None:
    """Each has the row's id as its payload, and the key and tenant that the row had last."""
    stored = F.from_json("row_id", "id string, key string, tag string")
    jobs = removals.select("dedup_id", stored.alias("row")).select("dedup_id", "row.*")
    order = {"key": "key", "order_by": F.unhex(F.md5("dedup_id"))} if has_key else {}
    tags = F.array_compact(F.array("tag", F.lit(tag)))
    enqueue(jobs, payload="id", job_type=F.lit(REMOVED), tags=tags, **order)
