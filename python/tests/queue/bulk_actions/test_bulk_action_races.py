"""Bulk actions beside a worker, a producer or a change of the queue."""

import pytest

ACT = """select done, passed_over from pgbaton.act_on_jobs(%s, '{"queue": "q"}')"""


def fail(db, keys):
    ids = [db.enqueue("q", key) for key in keys]
    while claimed := db.claim("q"):
        for job, token in claimed.items():
            db.rows("select pgbaton.fail_job(%s, 'no', %s, false)", job, token)
    return ids


def states(db, ids):
    return [db.one("select (pgbaton.get_job(%s)).state::text", job) for job in ids]


def test_a_slot_that_a_worker_fills_meanwhile_costs_only_its_own_job(db, open_session, sound):
    db.rows("select pgbaton.create_queue('q', 'stately')")
    failed = fail(db, "abc")
    running = db.enqueue("q", "b")
    token = db.claim("q")[running]
    worker = open_session()
    worker.begin()
    worker.rows("select pgbaton.fail_job(%s, 'no', %s)", running, token)
    retrying = open_session().start(ACT, "retry").until_blocked(worker)
    worker.commit()
    assert retrying.rows() == [(2, 1)]
    assert states(db, failed) == ["retry", "failed", "retry"]
    assert db.rows("select job_id from pgbaton.audit where action = 'retry_job' order by id") == [
        (failed[0],),
        (failed[2],),
    ]
    sound()


def test_copies_follow_the_job_of_an_open_producer(db, open_session, sound):
    db.rows("select pgbaton.create_queue('q', 'fifo', 'continue')")
    fail(db, "aab")
    producer = open_session()
    producer.begin()
    new = producer.enqueue("q", "a")
    requeuing = open_session().start(ACT, "requeue").until_blocked(producer)
    producer.commit()
    assert requeuing.rows() == [(3, 0)]
    assert db.rows("select id from pgbaton.live_jobs where holds_key and singleton_key = 'a'") == [
        (new,)
    ]
    sound()


@pytest.mark.parametrize("action", ["retry", "requeue", "skip", "delete", "erase"])
def test_a_job_that_is_retried_and_claimed_meanwhile_is_passed_over(
    db, open_session, sound, action
):
    db.rows("select pgbaton.create_fifo_queue('q')")
    failed = fail(db, "abc")
    other = open_session()
    other.begin()
    other.rows("select pgbaton.retry_job('q', %s)", failed[1])
    assert list(other.claim("q")) == [failed[1]]
    acting = open_session().start(ACT, action).until_blocked(other)
    other.commit()
    assert acting.rows() == [(2, 1)]
    assert states(db, failed[1:2]) == ["active"]
    sound()


def test_copies_get_the_policy_that_the_requeue_waited_for(db, open_session, sound):
    db.rows("select pgbaton.create_queue('q')")
    fail(db, [None, None])
    changer = open_session()
    changer.begin()
    changer.rows("select pgbaton.set_fifo_mode('q', true)")
    requeuing = open_session().start(ACT, "requeue").until_blocked(changer)
    changer.commit()
    assert requeuing.rows() == [(2, 0)]
    assert len(db.claim("q")) == 1  # the copies share the empty key
    sound()
