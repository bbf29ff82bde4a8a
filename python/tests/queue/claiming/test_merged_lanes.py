"""A claim from many lanes returns what single claims would, and locks no other job."""

from __future__ import annotations

import random
from collections.abc import Callable

import pytest
from psycopg import sql
from psycopg.types.json import Jsonb
from sampling import IS_PROOF, seeded
from sessions import Clock, Session

Open = Callable[[], Session]
CLAIM = "select id from pgbaton.claim_job_batch('w', job_types => %s, batch_size => %s)"


def claim(session: Session, size: int, job_types: list[str] | None = None) -> list[int]:
    return [job for (job,) in session.rows(CLAIM, job_types, size)]


def single_claims(session: Session) -> list[int]:
    """All claimable jobs in the order of single claims, which are rolled back."""
    session.begin()
    jobs = [job for found in iter(lambda: claim(session, 1), []) for job in found]
    session.rollback()
    return jobs


def fill(db: Session, clock: Clock, dice: random.Random) -> None:
    """Up to 36 lanes, with interleaved jobs, long spans, retries and keys that have moved on."""
    db.rows("select pgbaton.create_queue('plain', retry_delay => '1 s')")
    db.rows("select pgbaton.create_fifo_queue('fifo', retry_delay => '1 s')")
    db.rows("select pgbaton.create_queue('single', 'singleton', retry_delay => '1 s')")
    queues = dice.sample(["plain", "fifo", "single"], dice.randint(1, 3))
    types = dice.choice(["ab", "abcdef", "aaaaaaaabc"])
    priorities = dice.choice([[0], [0], [0, 0, 0, 1]])
    for _ in range(8):
        queue = dice.choice(queues)
        has_keys = queue == "fifo" or (queue == "single" and dice.random() < 0.5)
        jobs = [
            {
                "job_type": dice.choice(types),
                "priority": dice.choice(priorities),
                "singleton_key": str(dice.randrange(150)) if has_keys else None,
            }
            for _ in range(dice.randint(1, 35))
        ]
        if not has_keys and dice.random() < 0.4:
            jobs = [jobs[0]] * len(jobs)
        db.rows("select pgbaton.enqueue_jobs(%s, %s)", queue, Jsonb(jobs))
    for job, token in db.claim(dice.choice(queues), 8).items():
        if dice.random() < 0.5:
            db.rows("select pgbaton.fail_job(%s, 'again', %s)", job, token)
        else:
            db.complete({job: token})
    clock.advance("1 minute")
    db.rows("select pgbaton.run_maintenance()")


@pytest.mark.parametrize("case", range(60 if IS_PROOF else 7))
def test_a_large_claim_equals_single_claims(
    db: Session, open_session: Open, clock: Clock, case: int
) -> None:
    dice = seeded(f"merged lanes {case}")
    fill(db, clock, dice)
    line = single_claims(db)
    assert line
    for size in (2, 10, dice.randint(11, 100), 1000):
        db.begin()
        assert claim(db, size) + claim(db, size) == line[: 2 * size]
        db.rollback()

    # An open claim hides its jobs, and the rest of a span that it has cut.
    other = open_session()
    db.never_waits()
    for job_types in (None, ["a"]):
        other.begin()
        taken = claim(other, dice.randint(1, 60), job_types)
        spans = db.rows(
            "select lo, hi from pgbaton.span"
            " except (select * from (select lo, hi from pgbaton.span for update skip locked) as s)"
        )
        assert all(lo in taken for lo, _ in spans)
        locked = {job for lo, hi in spans for job in range(lo, hi + 1)}
        size = dice.randint(36, 100)
        db.begin()
        assert claim(db, size) == [job for job in line if job not in locked][:size]
        db.rollback()
        other.rollback()


@pytest.mark.parametrize("case", range(40 if IS_PROOF else 5))
def test_a_large_claim_equals_single_claims_under_limits(
    db: Session, clock: Clock, case: int
) -> None:
    dice = seeded(f"merged lanes with limits {case}")
    fill(db, clock, dice)
    for queue in dice.sample(["plain", "fifo", "single"], 2):
        db.rows("select pgbaton.set_queue_limits(%s, %s)", queue, dice.randint(1, 60))
    line = single_claims(db)
    assert line
    for size in (36, 1000):
        db.begin()
        assert claim(db, size) == line[:size]
        db.rollback()


@pytest.fixture(params=["standard", "fifo"])
def lanes(request: pytest.FixtureRequest, db: Session) -> Callable[[str], list[int]]:
    """Enqueues a job to queue q for each letter, which is its type."""
    db.rows("select pgbaton.create_queue('q', %s)", request.param)
    has_keys = request.param == "fifo"
    return lambda types: [
        db.enqueue("q", str(n) if has_keys else None, job_type=job_type)
        for n, job_type in enumerate(types)
    ]


@pytest.mark.parametrize("is_locked", [False, True])
def test_a_lane_with_more_than_its_share_is_not_overtaken(
    db: Session, open_session: Open, lanes: Callable[[str], list[int]], is_locked: bool
) -> None:
    jobs = lanes("acdefg" + "b" * 40 + "acdefg" * 4)
    other = open_session()
    other.begin()
    taken = claim(other, 25, ["b"]) if is_locked else []
    db.never_waits()
    assert claim(db, 30) == [job for job in jobs if job not in taken][:30]


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_a_job_that_is_claimed_between_the_read_and_the_lock(
    db: Session, open_session: Open, lanes: Callable[[str], list[int]], end: str
) -> None:
    first, second, third = lanes("aba")
    db.begin()
    cursor = db.one("""
        select pgbaton._open_spans(
            array_agg(l.id), array_agg(q.policy = 'standard'), '{0,0}', 1e18::bigint, 0, 9, null
        )
        from pgbaton.lane as l inner join pgbaton.queue as q on q.id = l.queue_id
    """)
    fetch = sql.SQL("fetch from {}").format(sql.Identifier(cursor))
    assert [row[0] for row in db.conn.execute(fetch)] == [first]
    other = open_session()
    other.begin()
    assert claim(other, 1, ["b"]) == [second]
    other.end(end)
    assert [row[0] for row in db.conn.execute(fetch)] == [third if end == "commit" else second]
