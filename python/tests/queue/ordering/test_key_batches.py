"""Key batches and mixed outcomes against concurrent transactions."""

import json

import pytest

pytestmark = pytest.mark.slow

REPORT = "select state::text from pgbaton.report_and_claim(%s)"
CANCEL = "select cancelled_job_ids from pgbaton.cancel_jobs(job_ids => %s::bigint[])"
SNAPSHOTS = ["repeatable read", "serializable"]


def claim(session):
    """The lease token of each job, in order."""
    return dict(
        session.rows(
            "select id, lease_token from pgbaton.report_and_claim('[]', 'w', key_batch_size => 4)"
            " where kind = 'claimed'"
        )
    )


def outcomes(held, completed=(), released=()):
    return json.dumps(
        [{"job_id": job, "lease_token": held[job]} for job in completed]
        + [{"job_id": job, "lease_token": held[job], "outcome": "released"} for job in released]
    )


@pytest.fixture
def jobs(db, open_session, sound):
    """Five jobs of one key. The first has the highest id, as happens with several producers."""
    db.rows("select pgbaton.create_fifo_queue('q')")
    db.rows("select nextval('pgbaton.job_id_seq')")
    first = open_session().enqueue("q", "k")
    rest = [db.enqueue("q", "k", dedup_id=str(n)) for n in range(1, 5)]
    assert first > max(rest)
    yield [first, *rest]
    sound()


def test_a_batch_ends_before_a_job_that_is_locked(db, open_session, jobs):
    operator = open_session()
    operator.begin()
    operator.rows(CANCEL, [jobs[2]])
    db.never_waits()
    assert list(claim(db)) == jobs[:2]
    operator.rollback()


def test_a_cancellation_that_waited_for_the_claim_sees_the_batch(db, open_session, jobs):
    db.begin()
    held = claim(db)
    cancelling = open_session().start(CANCEL, [jobs[1]]).until_blocked(db)
    db.commit()
    assert cancelling.one() == [jobs[1]]
    assert db.rows(REPORT, outcomes(held, jobs[:1], jobs[1:2])) == [("completed",), ("stopped",)]


def test_a_deletion_that_waited_for_the_claim_is_refused(db, open_session, jobs):
    db.begin()
    claim(db)
    deleting = open_session().start("select pgbaton.delete_job('q', %s)", jobs[1]).until_blocked(db)
    db.commit()
    assert deleting.refusal() == "PB003"


def test_a_completion_locks_its_batch_in_id_order(db, open_session, jobs):
    held = claim(db)
    operator = open_session()
    operator.begin()
    operator.rows(CANCEL, [jobs[1]])
    completing = db.start(REPORT, outcomes(held, jobs[:1])).until_blocked(operator)
    operator.rows(CANCEL, [jobs[0]])
    operator.commit()
    assert completing.one() == "completed"
    assert db.rows("select lo, state::text from pgbaton.span where held_key = 'k'") == [
        (jobs[1], "cancelling")
    ]


def test_mixed_outcomes_lock_in_id_order(db, open_session):
    db.rows("select pgbaton.create_fifo_queue('q')")
    low, high = db.enqueue("q", "a"), db.enqueue("q", "b")
    held = db.claim("q")
    operator = open_session()
    operator.begin()
    operator.rows(CANCEL, [low])
    reporting = db.start(REPORT, outcomes(held, [high], [low])).until_blocked(operator)
    operator.rows(CANCEL, [high])
    operator.commit()
    assert reporting.rows() == [("completed",), ("stopped",)]


def test_finishing_waits_for_no_producer_and_no_other_key(db, open_session, jobs):
    others = db.enqueue_batch("q", 2, ["other"] * 2)
    held = claim(db)
    producer = open_session()
    producer.begin()
    producer.enqueue("q", "k", dedup_id="2", on_duplicate="replace")
    producer.rows(CANCEL, others)
    db.never_waits()
    assert db.rows(REPORT, outcomes(held, jobs[:4])) == [("completed",)] * 4
    producer.commit()


@pytest.mark.parametrize("level", SNAPSHOTS)
def test_a_snapshot_from_before_the_claim_cannot_cancel(db, open_session, jobs, level):
    operator = open_session()
    operator.begin_with_snapshot(level)
    claim(db)
    assert operator.refusal(CANCEL, [jobs[2]]) == "40001"
    operator.rollback()


@pytest.mark.parametrize("level", SNAPSHOTS)
def test_a_batch_under_a_snapshot_passes_no_job_that_it_cannot_see(db, open_session, jobs, level):
    worker = open_session()
    worker.begin(level)
    held = claim(worker)
    assert worker.rows(REPORT, outcomes(held, jobs[:4])) == [("completed",)] * 4
    db.enqueue("q", "k")
    worker.enqueue("q", "k")
    assert list(claim(worker)) == jobs[4:]
    worker.commit()


def test_a_queue_restricted_role_cannot_advance_the_batch_of_another_queue(db, jobs):
    held = claim(db)
    db.begin()
    db.rows("create role batch_tenant in role pgbaton_worker")
    db.rows(
        "select pgbaton.create_queue('own'), pgbaton.grant_queue('batch_tenant', 'own', 'work')"
    )
    db.rows("set local role batch_tenant")
    assert db.rows(REPORT, outcomes(held, jobs[:2], jobs[2:3])) == [(None,)] * 3
    db.rows("reset role; select pgbaton.grant_queue('batch_tenant', 'q', 'work')")
    db.rows("set local role batch_tenant")
    assert db.rows(REPORT, outcomes(held, jobs[:2])) == [("completed",)] * 2
    db.rollback()
