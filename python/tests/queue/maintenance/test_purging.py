"""Retention: what is dropped is over, and dropping it stops nobody."""

from __future__ import annotations

from collections.abc import Callable

import pytest
from calls import fail, run_all, state
from sessions import Clock, Session

pytestmark = pytest.mark.slow


Open = Callable[[], Session]
Sound = Callable[[], None]


def test_purging_never_frees_a_blocked_key(db: Session, clock: Clock, sound: Sound) -> None:
    """With all that ended around it gone, and every retention at nothing."""
    db.rows(
        "select pgbaton.create_fifo_queue('q', max_attempts => 1, retention => '0',"
        " dead_letter_retention => '0')"
    )
    failed, sibling = db.enqueue("q", "k"), db.enqueue("q", "k")
    others = db.enqueue_batch("q", 30, [f"key {n}" for n in range(30)])
    claimed = db.claim("q", 100)
    assert fail(db, {failed: claimed.pop(failed)}) == "failed"
    assert db.complete(claimed) == ["ok"] * 30
    clock.advance("5 days")
    assert db.one("select pgbaton.run_maintenance()")["jobs_expired"] == 30
    db.rows("select pgbaton.purge_dead_jobs()")
    db.rows("select pgbaton.cleanup_expired_jobs('1 day')")
    assert db.rows("select id from pgbaton.job where id = any (%s)", others) == []
    assert state(db, failed) == "failed"
    assert db.rows("select pgbaton.get_blocked_keys('q')") == [("k",)]
    assert db.claim("q") == {}
    sound()
    db.rows("select pgbaton.skip_job('q', %s)", failed)
    assert run_all(db) == [sibling]


def test_purging_while_somebody_holds_a_lock(
    db: Session, open_session: Open, clock: Clock, sound: Sound
) -> None:
    """It skips the locked job and takes it later; workers and producers go on meanwhile."""
    db.rows("select pgbaton.create_queue('q', retention => '0')")
    db.enqueue("q")
    run_all(db)
    clock.advance("3 days")
    reader, maintainer, worker = open_session(), open_session(), open_session()
    reader.begin()
    reader.rows("select from pgbaton.job_history for update")
    assert maintainer.one("select pgbaton.run_maintenance()")["jobs_expired"] == 0
    worker.never_waits()
    late = worker.enqueue("q")
    assert run_all(worker) == [late]
    reader.commit()
    clock.advance("11 minutes")
    assert maintainer.one("select pgbaton.run_maintenance()")["jobs_expired"] == 1
    sound()


def test_retention_catches_up_after_days_without_maintenance(
    db: Session, clock: Clock, sound: Sound
) -> None:
    """Nobody ran maintenance for days: nothing is lost, and retention catches up."""
    db.rows("select pgbaton.create_fifo_queue('q', max_attempts => 1, retention => '1 day')")
    before = db.enqueue("q", "k")
    clock.advance("20 days")
    jobs = [before, *(db.enqueue("q", "k") for _ in range(3))]
    claimed = db.claim("q")
    assert db.rows("select count(*) from pgbaton.job") == [(4,)]
    assert db.complete(claimed) == ["ok"]
    assert fail(db, db.claim("q")) == "failed"
    assert state(db, jobs[1]) == "failed"
    sound()

    db.rows("select pgbaton.run_maintenance()")
    sound()
    db.rows("select pgbaton.retry_job('q', %s)", jobs[1])
    assert run_all(db) == jobs[1:]
    jobs += [db.enqueue("q", "k")]
    assert run_all(db) == jobs[-1:]
    clock.advance("5 days")
    db.rows("select pgbaton.run_maintenance()")
    assert db.rows("select id from pgbaton.job") == []
    sound()
