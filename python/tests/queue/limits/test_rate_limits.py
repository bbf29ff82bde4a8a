"""Rate limits of queues and keys: no interval has more starts than the rate allows."""

from __future__ import annotations

from collections.abc import Callable
from datetime import timedelta
from typing import LiteralString

import pytest
from calls import limited
from internals import forget_idle_workers
from sessions import Clock, Session

pytestmark = pytest.mark.slow


Open = Callable[[], Session]


def test_an_exhausted_rate_stops_no_other_queue(db: Session, clock: Clock) -> None:
    clock.skip_midnight()
    limited(db, "rate_count => 1, rate_interval => '1 hour'")
    db.rows("select pgbaton.create_queue('other')")
    db.rows("select pgbaton.enqueue_batch('q', '{1,2,3}', priority => 900)")
    other = set(db.enqueue_batch("other", 3))
    claim = "select id from pgbaton.claim_job_batch('w', batch_size => 3)"
    first, second = ({job for (job,) in db.rows(claim)} for _ in range(2))
    assert len((first | second) & other) == 3
    assert len((first | second) - other) == 1
    for _ in range(3):
        wait = db.one("select wait from pgbaton.wait_for_jobs('w', '{q}', max_wait => '1 hour')")
    assert wait == timedelta(minutes=5), "nobody sleeps longer than a lease"
    clock.advance("56 minutes")
    for _ in range(3):
        wait = db.one("select wait from pgbaton.wait_for_jobs('w', '{q}', max_wait => '1 hour')")
    assert wait == timedelta(minutes=4), "until it opens"


def test_each_queue_has_its_own_rate(db: Session) -> None:
    limited(db, "rate_count => 1, rate_interval => '1 hour'")
    limited(db, "rate_count => 1, rate_interval => '1 hour'", queue="b")
    for queue in ("q", "b"):
        db.enqueue_batch(queue, 2, ["k", None])  # type: ignore[list-item]
        assert len(db.claim(queue)) == 1


def test_each_key_has_its_own_rate(db: Session) -> None:
    """Jobs without a key: the rate of the queue alone."""
    limits: LiteralString = (
        "key_limit => 9, key_rate_count => 1, key_rate_interval => '1 hour',"
        " rate_count => 5, rate_interval => '1 hour'"
    )
    limited(db, limits, "singleton")
    db.enqueue_batch("q", 8, ["a", "a", "b", None, None, None, None, None])  # type: ignore[list-item]
    for _ in range(8):
        db.claim("q")
    started = "select singleton_key, count(*) from pgbaton.held_span group by 1 order by 1"
    assert db.rows(started) == [("", 3), ("a", 1), ("b", 1)]


def test_a_claim_locks_little_more_than_the_rate_allows(db: Session, open_session: Open) -> None:
    limited(db, "rate_count => 3, rate_interval => '1 hour'")
    jobs = [db.enqueue("q") for _ in range(50)]
    other = open_session()
    other.begin()
    other.claim("q", 50)
    db.never_waits()
    [(cancelled, _)] = db.rows("select * from pgbaton.cancel_jobs(job_ids => %s)", jobs[4:])
    assert len(cancelled) == 46
    other.commit()


def test_a_key_rate_allows_concurrent_claims(db: Session, open_session: Open) -> None:
    limited(db, "key_rate_count => 1, key_rate_interval => '10 s'", "fifo")
    for n in range(10):
        db.enqueue("q", f"key {n}")
    workers = [open_session() for _ in range(10)]
    for worker in workers:
        worker.begin()
        worker.never_waits()
    assert [len(worker.claim("q", 1)) for worker in workers] == [1] * 10


def test_a_rate_refills_without_maintenance(db: Session, clock: Clock) -> None:
    """Each claim checks the stored refill time."""
    clock.skip_midnight()
    limited(db, "rate_count => 1, rate_interval => '1 hour'")
    db.enqueue_batch("q", 2)
    db.claim("q")
    forget_idle_workers(db.conn)
    clock.advance("1 hour")
    assert len(db.claim("q")) == 1


def test_a_low_rate_is_exact(db: Session, clock: Clock) -> None:
    clock.skip_midnight()
    for n in range(30):
        limited(db, "rate_count => 1, rate_interval => '1 hour'", queue=f"q{n}")
        db.enqueue_batch(f"q{n}", 3)
    for _ in range(3):
        assert len(db.rows("select id from pgbaton.claim_job_batch('w', batch_size => 100)")) == 30
        clock.advance("59 minutes 59 seconds")
        assert db.rows("select id from pgbaton.claim_job_batch('w', batch_size => 100)") == []
        clock.advance("1 second")


def test_a_rate_of_many_keys_is_exact(db: Session, clock: Clock) -> None:
    """What a key has started is forgotten when all of its rate is free again, and not before."""
    clock.skip_midnight()
    limited(db, "key_rate_count => 1, key_rate_interval => '1 hour'", "fifo")
    keys = [f"key {n}" for n in range(2000)]
    db.enqueue_batch("q", 4000, keys + keys)
    db.complete(db.claim("q", 4000))
    assert db.claim("q", 4000) == {}
    clock.advance("59 minutes 59 seconds")
    db.rows("select pgbaton.run_maintenance()")
    assert db.claim("q", 4000) == {}
    assert db.one("select count(*) from pgbaton.key_start") == 2000
    clock.advance("1 second")
    db.rows("select pgbaton.run_maintenance()")
    assert db.one("select count(*) from pgbaton.key_start") == 0
    started = 0
    for _ in range(20):  # upkeep makes 200 due at a time
        started += len(db.claim("q", 4000))
        clock.advance("0.2 s")
    assert started == 2000
