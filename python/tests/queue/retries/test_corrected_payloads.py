"""Correcting a dead letter's payload while workers, producers and other operators act on it."""

import internals
import pytest

pytestmark = pytest.mark.slow

CORRECT = "select pgbaton.retry_with_payload('q', %s, '\"good\"')"
CLAIM = "select id, payload from pgbaton.claim_job_batch('w')"
OLD_PAYLOADS = "select old_payload from pgbaton.payload_changes(%s)"
FAIL = "select pgbaton.fail_job(id, 'no', lease_token, false) from pgbaton.claim_job_batch('w')"
CORRECT_OTHERWISE = "select pgbaton.retry_with_payload('q', %s, '\"other\"')"
RETRY = "select pgbaton.retry_job('q', %s)"
REMOVALS = [
    "select pgbaton.skip_job('q', %s)",
    "select pgbaton.requeue_dead_job(%s)",
]


def dead_letter(db, policy="fifo"):
    db.rows("select pgbaton.create_queue('q', %s::pgbaton.queue_policy)", policy)
    db.take_keys_as_labels()
    job = db.one(
        "select pgbaton.enqueue_job('q', '\"bad\"', singleton_key => 'k', dedup_id => 'd')"
    )
    assert db.one(FAIL) == "failed"
    return job


@pytest.fixture
def other(open_session):
    session = open_session()
    session.begin()
    return session


@pytest.mark.parametrize(
    "policy", ["standard", "fifo", "short", "singleton", "stately", "exclusive"]
)
@pytest.mark.parametrize("is_retried", [False, True])
def test_a_worker_gets_the_job_only_with_its_new_payload(db, other, sound, policy, is_retried):
    job = dead_letter(db, policy)
    if is_retried:
        db.rows(RETRY, job)
    other.rows(CORRECT, job)
    db.never_waits()
    assert db.rows(CLAIM) == []
    other.commit()
    assert db.rows(CLAIM) == [(job, "good")]
    sound()


@pytest.mark.parametrize("rival", REMOVALS)
def test_the_correction_of_a_removed_job_is_refused(db, other, sound, rival):
    job = dead_letter(db)
    other.rows(rival, job)
    second = db.start(CORRECT, job).until_blocked(other)
    other.commit()
    assert second.refusal() == "PB003"
    sound()


@pytest.mark.parametrize(
    ("rival", "old"), [(RETRY, ["bad"]), (CORRECT_OTHERWISE, ["bad", "other"])]
)
def test_a_correction_after_a_retry_wins_and_keeps_each_payload(db, other, sound, rival, old):
    job = dead_letter(db)
    other.rows(rival, job)
    second = db.start(CORRECT, job).until_blocked(other)
    other.commit()
    second.rows()
    assert db.rows(CLAIM) == [(job, "good")]
    assert [payload for (payload,) in db.rows(OLD_PAYLOADS, job)] == old
    sound()


def test_it_is_refused_once_an_open_claim_takes_the_retry(db, other, sound):
    job = dead_letter(db)
    db.rows(RETRY, job)
    assert other.rows(CLAIM) == [(job, "bad")]
    correcting = db.start(CORRECT, job).until_blocked(other)
    other.commit()
    assert correcting.refusal() == "PB003"
    sound()


@pytest.mark.parametrize("rival", [RETRY, *REMOVALS])
def test_a_correction_that_comes_first_stands(db, other, sound, rival):
    job = dead_letter(db)
    other.rows(CORRECT, job)
    second = db.start(rival, job).until_blocked(other)
    other.commit()
    assert second.refusal() == "PB003"
    assert db.rows(CLAIM) == [(job, "good")]
    assert db.rows(OLD_PAYLOADS, job) == [("bad",)]
    sound()


def test_erasure_deletes_the_payload_of_an_open_correction(db, other, sound):
    job = dead_letter(db, "standard")
    other.rows(CORRECT, job)
    other.rows(FAIL)
    erase = "select pgbaton.delete_jobs(job_ids => array[%s::bigint])"
    erasing = db.start(erase, job).until_blocked(other)
    other.commit()
    erasing.rows()
    assert db.refusal(OLD_PAYLOADS, job) == "PB002"
    assert internals.old_payloads(db.conn) == []
    sound()


def test_an_open_enqueue_of_a_child_does_not_delay_it(db, other, sound):
    job = dead_letter(db)
    child = other.enqueue("q", "k", after=[job])
    db.never_waits()
    db.rows(CORRECT, job)
    other.commit()
    held = db.claim("q")
    assert [*held] == [job]
    db.complete(held)
    assert [*db.claim("q")] == [child]
    sound()


def test_it_is_refused_once_an_open_enqueue_takes_an_exclusive_key(db, other, sound):
    job = dead_letter(db, "exclusive")
    other.enqueue("q", "k")
    correcting = db.start(CORRECT, job).until_blocked(other)
    other.commit()
    assert correcting.refusal() == "PB006"
    sound()


def test_it_is_refused_once_an_open_claim_takes_the_successor(db, other):
    job = dead_letter(db, "standard")
    later = db.enqueue("q", dedup_id="d", on_duplicate="replace")
    assert [*other.claim("q")] == [later]
    correcting = db.start(CORRECT, job).until_blocked(other)
    other.commit()
    assert correcting.refusal() == "PB006"


def test_an_older_snapshot_cannot_overwrite_a_correction(db, open_session):
    job = dead_letter(db)
    late = open_session()
    late.begin_with_snapshot("repeatable read")
    db.rows(CORRECT, job)
    db.rows(FAIL)
    assert late.refusal(CORRECT, job) == "40001"
    late.rollback()
