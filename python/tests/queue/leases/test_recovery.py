"""Recovery: whatever became of the worker or the server, each job runs, and none twice at once."""

from __future__ import annotations

from collections.abc import Callable

import psycopg
import pytest
from calls import run_all
from servers import installed_server
from sessions import Clock, Session

pytestmark = pytest.mark.slow


Open = Callable[[], Session]
Sound = Callable[[], None]


@pytest.mark.parametrize("by", ["mark_worker_unresponsive", "reset_running_jobs"])
def test_a_worker_cannot_change_a_job_that_was_taken_from_it(
    fifo: Session, by: str, sound: Sound
) -> None:
    job = fifo.enqueue("q", "k")
    claimed = fifo.claim("q")
    if by == "mark_worker_unresponsive":
        fifo.rows("select pgbaton.mark_worker_unresponsive(%s)", f"worker {fifo.pid}")
    else:
        fifo.rows("select pgbaton.reset_running_jobs()")
    assert fifo.complete(claimed) == ["lease_lost"]
    assert list(fifo.claim("q")) == [job]
    sound()


def test_the_first_of_a_late_completion_and_a_claim_wins(
    fifo: Session, open_session: Open, clock: Clock
) -> None:
    """Whoever comes first has it, whichever commits."""
    for end in ("commit", "rollback"):
        job = fifo.enqueue("q", end)
        old = fifo.claim("q", lease="1 minute")
        clock.advance("2 minutes")
        fifo.rows("select pgbaton.recover_stale_jobs()")
        claimer, late = open_session(), open_session()
        claimer.begin()
        assert list(claimer.claim("q")) == [job]
        waiting = late.start(
            "select verdict from pgbaton.complete_jobs(%s, %s)", [job], old[job]
        ).until_blocked(claimer)
        claimer.end(end)
        assert waiting.one() == ("lease_lost" if end == "commit" else "ok")


def test_jobs_survive_a_server_restart() -> None:
    """What was committed is there afterwards, what ran runs on, and what was open is undone."""
    with installed_server() as server:
        with psycopg.connect(server.dsn(), autocommit=True) as conn:
            db = Session(server.dsn(), conn)
            db.rows("select pgbaton.create_fifo_queue('q')")
            jobs = [db.enqueue("q", key) for key in ("a", "a", "b", "b")]
            claimed = db.claim("q", 1)
            open_claim = Session(server.dsn(), conn)
            open_claim.begin()
            assert list(open_claim.claim("q")) == [jobs[2]]
            server.stop()
            open_claim.close()
            db.close()
        server.start()
        with psycopg.connect(server.dsn(), autocommit=True) as conn:
            db = Session(server.dsn(), conn)
            assert list(db.claim("q", 1)) == [jobs[2]]
            assert db.complete(claimed) == ["ok"]
            assert run_all(db) == [jobs[1]]
            late = db.enqueue("q", "c")
            assert late not in jobs
            assert list(db.claim("q")) == [late]
            db.close()


@pytest.mark.parametrize("policy", ["fifo", "singleton", "stately"])
def test_recovery_needs_no_free_slot(db: Session, clock: Clock, policy: str) -> None:
    """Every key has its one running job, all with dead workers: recovery needs no free slot."""
    db.rows("select pgbaton.create_queue('q', %s::text::pgbaton.queue_policy)", policy)
    keys = [f"key {n}" for n in range(20)]
    first = db.enqueue_batch("q", 20, keys)
    assert list(db.claim("q", 100, "1 minute")) == first
    second = db.enqueue_batch("q", 20, keys)
    assert db.claim("q", 100) == {}
    clock.advance("61 seconds")
    claimed = db.claim("q", 100)
    taken = db.rows("select singleton_key from pgbaton.live_jobs where state = 'active'")
    assert sorted(key for (key,) in taken) == sorted(keys)
    assert sorted(claimed) == first
    assert db.complete(claimed) == ["ok"] * 20
    assert sorted(db.claim("q", 100)) == second


def test_ten_thousand_unrecoverable_jobs_before_one_that_can_be_recovered(
    db: Session, open_session: Open, clock: Clock
) -> None:
    """A worker holds the rows of all of them in an open transaction."""
    db.rows("select pgbaton.create_queue('q', 'singleton')")
    db.enqueue_batch("q", 10_000, [f"key {n}" for n in range(10_000)])
    token = db.one(
        "select min(lease_token) from pgbaton.claim_job_batch('w', batch_size => 10000, "
        " lease => '1 minute')"
    )
    clock.advance("1 second")
    job = db.enqueue("q", "last")
    assert list(db.claim("q", lease="1 minute")) == [job]
    clock.advance("2 minutes")
    finishing = open_session()
    finishing.begin()
    assert finishing.one("select pgbaton.complete_claim(%s)", token) == 10_000
    db.never_waits()
    assert list(db.claim("q")) == [job]
    finishing.rollback()
