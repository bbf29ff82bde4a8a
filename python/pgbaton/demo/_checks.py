"""The demo's final checks, made against the job history."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import psycopg
from psycopg.rows import class_row

from pgbaton.demo._handler import AIRCRAFT, UNKNOWN_AIRCRAFT

type Legs = dict[str | None, int]

# In the order in which they were claimed, the legs of an aircraft must be 1, 2, 3, ..., and none
# may begin before the one before it has ended.
WALK = """
    with flown as (
        select
            f.singleton_key, f.state, f.claimed_at, (f.payload ->> 'leg')::integer as leg,
            row_number() over in_order as place, lag(f.finished_at) over in_order as previous_end
        from pgbaton.finished_jobs as f
        where f.queue = %(queue)s
        window in_order as (
            partition by f.singleton_key order by f.claimed_at, (f.payload ->> 'leg')::integer
        )
    )
    select
        count(*) filter (where state <> 'completed') as not_completed,
        count(*) filter (where leg <> place) as out_of_order,
        count(*) filter (where claimed_at < previous_end) as overlapping
    from flown
"""
COUNTS = """
    select f.singleton_key, count(*)
    from pgbaton.finished_jobs as f
    where f.queue = any(%(queues)s) and f.state = 'completed'
    group by 1
"""
WAITS = """
    select percentile_disc(array[0.5, 0.99]) within group (
        order by extract(epoch from f.claimed_at - f.created_at)::float
    )
    from pgbaton.finished_jobs as f
    where f.queue = any(%(queues)s)
"""
ATTEMPTS = """
    select
        coalesce(sum(f.attempt), 0), count(f.result -> 'came_after'),
        min(
            f.singleton_key || ': leg ' || (f.payload ->> 'leg')
            || ' after ' || (f.result ->> 'came_after')
        )
    from pgbaton.finished_jobs as f
    where f.queue = any(%(queues)s)
"""
QUEUES = {"queues": [AIRCRAFT, UNKNOWN_AIRCRAFT]}


@dataclass(frozen=True)
class Check:
    """A condition that must hold; `found` describes a violation."""

    what: str
    holds: bool
    found: str = ""


@dataclass(frozen=True)
class Walk:
    """The order violations in the history of the aircraft."""

    not_completed: int
    out_of_order: int
    overlapping: int

    @property
    def violations(self) -> int:
        return self.out_of_order + self.overlapping


def walk(connection: psycopg.Connection[Any]) -> Walk:
    with connection.cursor(row_factory=class_row(Walk)) as cursor:
        [found] = cursor.execute(WALK, {"queue": AIRCRAFT}).fetchall()
    return found


def waits(connection: psycopg.Connection[Any]) -> tuple[float, float]:
    """Seconds from enqueue to claim, p50 and p99."""
    [([p50, p99],)] = connection.execute(WAITS, QUEUES).fetchall()
    return p50, p99


def check_history(connection: psycopg.Connection[Any], found: Walk, expected: Legs) -> list[Check]:
    completed: Legs = dict(connection.execute(COUNTS, QUEUES).fetchall())
    wrong = {k for k in completed.keys() | expected.keys() if completed.get(k) != expected.get(k)}
    return [
        Check(
            "every leg of every aircraft completed exactly once",
            not wrong and not found.not_completed,
            f"{len(wrong)} aircraft with another number of legs, "
            f"{found.not_completed} legs not completed",
        ),
        Check(
            "every aircraft flew its legs in order, one at a time",
            not found.violations,
            f"{found.out_of_order} legs out of order, {found.overlapping} begun too early",
        ),
    ]


def check_workers(connection: psycopg.Connection[Any], completed: int, jobs: int) -> list[Check]:
    """What the workers counted and saw. Only the broken leg may have needed a second attempt."""
    [(attempts, out_of_order, example)] = connection.execute(ATTEMPTS, QUEUES).fetchall()
    return [
        Check(
            "the workers completed every job, and no attempt was lost",
            (completed, attempts) == (jobs, jobs + 1),
            f"{completed} of {jobs} completed in {attempts} attempts",
        ),
        Check(
            "no worker got a leg out of order",
            not out_of_order,
            f"{out_of_order}, such as {example}",
        ),
    ]
