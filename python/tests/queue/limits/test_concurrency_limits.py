"""max_running and key_limit: a job starts only if a slot is free."""

from __future__ import annotations

from collections.abc import Callable

import pytest
from calls import limited
from sessions import Clock, Session

pytestmark = pytest.mark.slow


Open = Callable[[], Session]


def running(db: Session) -> int:
    return int(db.one("select coalesce(sum(hi - lo + 1), 0) from pgbaton.held_span"))


def used(db: Session) -> int:
    return int(db.one("select coalesce(sum(running), 0) from pgbaton.list_queues()"))


def test_a_job_committed_late_does_not_exceed_max_running(db: Session, open_session: Open) -> None:
    limited(db, "max_running => 2")
    late = open_session()
    late.begin()
    late.enqueue("q")
    db.enqueue_batch("q", 2)
    assert len(db.claim("q")) == 2
    late.commit()
    assert db.claim("q") == {}


@pytest.mark.parametrize("sessions", [1, 2])
def test_an_expired_job_is_reclaimed_into_its_own_slot(
    db: Session, open_session: Open, clock: Clock, sessions: int
) -> None:
    """The claim recovers it without maintenance."""
    clock.skip_midnight()
    limited(db, "max_running => 1")
    db.enqueue_batch("q", 3)
    crashed = db.claim("q", 1, "5 s")
    clock.advance("6 s")
    claimers = [open_session() for _ in range(sessions)]
    for session in claimers:
        session.begin()
    taken = [list(session.claim("q")) for session in claimers]
    assert taken == [list(crashed), []][:sessions]


def test_a_job_enqueued_while_the_slot_is_freed_is_claimed(db: Session, open_session: Open) -> None:
    """The producer saw a full queue, and the worker saw no waiting job."""
    limited(db, "max_running => 1")
    db.enqueue("q")
    held = db.claim("q")
    producer, worker = open_session(), open_session()
    producer.begin()
    worker.begin()
    producer.enqueue("q")
    worker.complete(held)
    worker.commit()
    producer.commit()
    assert len(db.claim("q")) == 1


def test_waiting_for_a_slot_does_not_write_to_the_job(db: Session, clock: Clock) -> None:
    clock.skip_midnight()
    limited(db, "max_running => 1")
    db.enqueue("q")
    jobs = [db.enqueue("q") for _ in range(3)]
    held = db.claim("q", 1)
    rows = "select array_agg(s::text || s.xmin order by s.lo) from pgbaton.ready_span as s"
    before = db.one(rows)
    for _ in range(5):
        assert db.claim("q") == {}
        clock.advance("1 minute")
    assert db.one(rows) == before
    db.complete(held)
    assert list(db.claim("q")) == jobs[:1], "at once"
    assert db.one("select attempt from pgbaton.get_job(%s)", jobs[0]) == 1


def test_permit_rows_do_not_grow_with_jobs(db: Session) -> None:
    """However many jobs run through: no hot row, and nothing that grows."""
    limited(db, "max_running => 5, rate_count => 1000000, rate_interval => '1 hour'")
    for _ in range(20):
        db.enqueue_batch("q", 10)
        for _ in range(2):
            db.complete(db.claim("q"))
    assert db.one("select count(*) from pgbaton.permit") == 5 + 100


def test_interleaved_claims_and_completions_never_wait(db: Session, open_session: Open) -> None:
    limited(db, "max_running => 8, key_limit => 4", "singleton")
    db.enqueue_batch("q", 40, ["a", "b"] * 20)
    sessions = [open_session() for _ in range(4)]
    for session in sessions:
        session.never_waits()
    for turn in range(5):
        taken = []
        for session in sessions:
            session.begin()
            taken.append(session.claim("q"))
        for session, held in zip(sessions, taken, strict=True):
            if held:
                session.complete(dict(reversed(held.items())))
        for session in sessions if turn % 2 else reversed(sessions):
            session.commit()
    assert running(db) == 0


def test_a_job_starts_only_if_all_limits_allow_it(db: Session) -> None:
    limited(db, "max_running => 2, key_limit => 1", "singleton")
    db.enqueue_batch("q", 6, ["a", "a", "a", "b", "c", "d"])
    held = [job for _ in range(4) for job in db.claim("q", 1)]
    assert len(held) == running(db) == used(db) == 2
    keys = db.rows("select distinct singleton_key from pgbaton.held_span")
    assert len(keys) == 2


def test_keys_take_turns_across_workers(db: Session, open_session: Open) -> None:
    """The small tenant waits for one round, whoever claims."""
    limited(db, "key_limit => 2", "singleton")
    db.enqueue_batch("q", 1000, ["big"] * 1000)
    small = db.enqueue("q", "small")
    workers = [open_session() for _ in range(4)]
    taken = [job for worker in workers for job in worker.claim("q", 1)]
    assert small in taken[:2]


@pytest.mark.parametrize("policy", ["standard", "fifo", "singleton"])
def test_a_delayed_retry_uses_no_slot(db: Session, clock: Clock, policy: str) -> None:
    """In a FIFO queue it still holds its key, and wait_causes says so."""
    clock.skip_midnight()
    limited(db, "max_running => 1", policy)
    for key in ("a", "a", "b"):
        db.enqueue("q", key)
    [(job, token)] = db.claim("q").items()
    db.rows("select pgbaton.fail_job(%s, 'broke', %s, true, '1 hour')", job, token)
    held = db.claim("q")
    assert len(held) == 1
    db.complete(held)
    assert len(db.claim("q")) == (0 if policy == "fifo" else 1)
    if policy == "fifo":
        assert db.causes(job)[0][0] == "backoff"


def test_a_claim_does_not_read_the_backlog_of_a_full_queue(db: Session) -> None:
    limited(db, "max_running => 1", "singleton")
    db.enqueue_batch("q", 2000, [f"key {n}" for n in range(2000)])
    db.claim("q")
    db.rows("select pgbaton.create_queue('b')")
    job = db.enqueue("b")
    reads = """
        select coalesce(sum(pg_stat_get_xact_tuples_returned(c.oid)), 0)::int from pg_class as c
        where c.relnamespace = 'pgbaton'::regnamespace
    """
    db.begin()
    before = db.one(reads)
    [found] = db.rows("select id from pgbaton.claim_job_batch('w')")
    assert found == (job,)
    # Once in ten seconds a claim sweeps as well, which is some hundreds; the keys are 2,000.
    assert db.one(reads) - before < 1000
    db.commit()
