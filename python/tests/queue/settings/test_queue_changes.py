"""Changing a queue deadlocks no worker that finishes a job and enqueues in one transaction."""

from __future__ import annotations

import pytest

pytestmark = pytest.mark.slow

COMPLETE = "select pgbaton.complete_job(%s, null, %s)"
FAIL = "select pgbaton.fail_job(%s, 'no', %s)"


@pytest.mark.parametrize("enqueues_first", [False, True])
@pytest.mark.parametrize(
    ("policy", "finish", "change"),
    [
        ("standard", COMPLETE, "set_fifo_mode('q', true)"),
        ("fifo", COMPLETE, "set_fifo_mode('q', false, true)"),
        ("standard", COMPLETE, "set_queue_limits('q', max_running => 4)"),
        ("singleton", COMPLETE, "set_queue_limits('q', key_limit => 4)"),
        ("fifo", COMPLETE, "drop_queue('q', true)"),
        ("fifo", FAIL, "update_queue('q', 'fifo')"),
    ],
)
def test_a_queue_change_and_an_open_worker_both_commit(
    db, open_session, sound, policy, finish, change, enqueues_first
):
    db.rows("select pgbaton.create_queue('q', %s)", policy)
    db.take_keys_as_labels()
    db.enqueue("q", "k")
    [job] = db.claim("q").items()
    steps = [lambda: db.rows(finish, *job), lambda: db.enqueue("q", "k")]
    first, second = reversed(steps) if enqueues_first else steps
    db.begin()
    first()
    changing = open_session().start(f"select pgbaton.{change}").until_blocked(db)
    second()
    db.commit()
    assert changing.refusal() is None
    sound()


def test_claims_skip_a_queue_whose_change_waits_for_a_worker(db, open_session):
    db.rows("select pgbaton.create_queue('q'), pgbaton.create_queue('other')")
    db.take_keys_as_labels()
    db.enqueue("q")
    worker = open_session()
    claimed = worker.claim("q")
    worker.begin()
    worker.complete(claimed)
    changing = open_session().start("select pgbaton.set_fifo_mode('q', true)").until_blocked(worker)
    job, other = db.enqueue("q", "k"), db.enqueue("other")
    assert db.claim("q") == {}
    assert db.rows("select id from pgbaton.claim_job_batch('w')") == [(other,)]
    worker.commit()
    assert changing.refusal() is None
    assert list(db.claim("q")) == [job]


@pytest.mark.parametrize("call", ["enqueue", "claim"])
def test_a_change_obeys_lock_timeout(db, open_session, call):
    db.rows("select pgbaton.create_queue('q')")
    db.enqueue("q")
    db.begin()
    getattr(db, call)("q")
    operator = open_session()
    operator.rows("set lock_timeout = '10ms'")
    assert operator.refusal("select pgbaton.set_fifo_mode('q', true)") == "55P03"


@pytest.mark.parametrize("counts_first", [True, False])
def test_a_drop_and_a_count_never_wait_for_each_other(db, open_session, clock, counts_first):
    """They lock the rows of job_count in different orders, so waiting could deadlock."""
    count = "select pgbaton.job_totals(max_age => '0')"
    db.rows("select pgbaton.create_queue('q'), pgbaton.create_queue('other')")
    for _ in range(2):
        db.rows(count)
        db.enqueue("q")
        db.complete(db.claim("q"))
        clock.advance("1 minute")
    calls = [count, "select pgbaton.drop_queue('q')"]
    first, second = calls if counts_first else reversed(calls)
    other = open_session()
    other.never_waits()
    db.begin()
    db.rows(first)
    other.rows(second)
    db.commit()
    clock.advance("1 minute")
    db.rows(count)
    assert db.rows("select name from pgbaton.job_count") == []
