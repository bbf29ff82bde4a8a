"""Pausing a key affects that key alone, and no snapshot misses the pause."""

from __future__ import annotations

import pytest
from cost import measure

pytestmark = pytest.mark.slow

PAUSE = "select pgbaton.pause_key('q', %s)"
RESUME = "select pgbaton.resume_key('q', %s)"
CLAIM = "select pgbaton.claim_job_batch('w', '{q}')"
SNAPSHOTS = ["repeatable read", "serializable"]


@pytest.fixture
def worker(db, open_session):
    db.rows("select pgbaton.create_fifo_queue('q')")
    session = open_session()
    db.never_waits()
    session.never_waits()
    return session


@pytest.mark.parametrize("isolation", ["read committed", *SNAPSHOTS])
def test_an_open_pause_delays_no_other_key(db, worker, sound, isolation):
    _, job = db.enqueue_batch("q", 2, ["a", "b"])
    db.begin()
    db.rows(PAUSE, "a")
    worker.begin(isolation)
    claimed = worker.claim("q")
    assert list(claimed) == [job]
    worker.rows("select pgbaton.fail_job(%s, 'no', lease_token => %s)", job, claimed[job])
    worker.enqueue("q", "c")
    worker.rows(PAUSE, "d")
    db.rows(PAUSE, "e")
    worker.commit()
    db.commit()
    assert db.rows("select singleton_key from pgbaton.paused_key order by 1") == [*zip("ade")]
    sound()


@pytest.mark.parametrize("isolation", SNAPSHOTS)
def test_an_unseen_pause_fails_no_call_on_another_key(db, worker, isolation):
    job = db.enqueue("q", "b")
    worker.begin_with_snapshot(isolation)
    db.rows(PAUSE, "a")
    assert list(worker.claim("q")) == [job]
    worker.enqueue("q", "b")
    worker.rows(RESUME, "b")
    worker.commit()
    assert db.rows("select singleton_key from pgbaton.paused_key") == [("a",)]


@pytest.mark.parametrize("isolation", SNAPSHOTS)
@pytest.mark.parametrize("pause", ["committed", "open", "being resumed"])
@pytest.mark.parametrize("call", [(CLAIM,), (RESUME, "a")], ids=["claim", "resume"])
def test_an_unseen_pause_of_the_same_key_is_40001(db, worker, isolation, pause, call):
    db.enqueue_batch("q", 2, ["a", "a"])
    running = worker.claim("q")
    worker.begin_with_snapshot(isolation)
    if pause == "open":
        db.begin()
    db.rows(PAUSE, "a")
    if pause == "being resumed":
        db.begin()
        db.rows(RESUME, "a")
    assert worker.complete(running) == ["ok"]
    assert worker.refusal(*call) == "40001"
    worker.rollback()
    db.rollback()


def test_an_older_transaction_does_not_hide_a_newer_pause(db, worker, open_session):
    older = open_session()
    older.begin()
    older.rows("select pg_current_xact_id()")
    db.begin()
    db.rows(PAUSE, "a")
    older.rows(PAUSE, "b")
    older.commit()
    worker.begin_with_snapshot("repeatable read")
    db.commit()
    assert worker.refusal(RESUME, "a") == "40001"
    worker.rollback()


@pytest.mark.parametrize("analyzed_with", [0, 1, 1000])
def test_a_claim_reads_only_the_pauses_of_its_keys(db, worker, analyzed_with):
    db.rows("truncate pgbaton.paused_key")  # dead entries of earlier tests would count as reads
    db.rows("select pgbaton.pause_key('q', 'x' || n) from generate_series(1, %s) n", analyzed_with)
    db.rows("analyze pgbaton.paused_key")
    db.rows("select pgbaton.pause_key('q', n::text) from generate_series(1, 100) as n")
    db.enqueue("q", "b")
    worker.begin_with_snapshot("repeatable read")
    db.rows(PAUSE, "a")
    cost = measure(worker, CLAIM)
    worker.commit()
    assert cost.rows == 1
    assert cost.reads.get("paused_key_pkey", 0) < 50


@pytest.mark.parametrize("isolation", SNAPSHOTS)
def test_a_renewal_misses_no_pause_of_its_key_batch(db, worker, isolation):
    jobs = db.enqueue_batch("q", 2, ["a", "a"])
    token = worker.one(
        "select lease_token from pgbaton.report_and_claim(worker_id => 'w', key_batch_size => 2)"
    )
    worker.begin_with_snapshot(isolation)
    db.rows(PAUSE, "a")
    assert worker.refusal("select pgbaton.extend_leases(%s, %s)", jobs, token) == "40001"
    worker.rollback()


@pytest.mark.parametrize(
    "change",
    ["select pgbaton.change_priority('q', %s, 200)", "select pgbaton.reschedule_job('q', %s)"],
)
def test_a_job_that_moves_while_its_key_is_resumed_is_claimed(
    db, worker, open_session, sound, change
):
    job = db.enqueue("q", "a")
    db.rows(PAUSE, "a")
    assert worker.claim("q") == {}
    operator = open_session()
    operator.begin()
    operator.rows(change, job)
    resuming = db.start(RESUME, "a").until_blocked(operator)
    operator.commit()
    assert resuming.refusal() is None
    sound()
    assert list(worker.claim("q")) == [job]
    sound()
