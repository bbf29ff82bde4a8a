"""Replacing a job while its children arrive, and superseding one while an operator retries it."""

import pytest

REPLACE = "select pgbaton.enqueue_job('q', dedup_id => 'd', on_duplicate => 'replace')"


@pytest.fixture(autouse=True)
def queue(db):
    db.rows("select pgbaton.create_queue('q', max_attempts => 1)")


def drain(db):
    ran = []
    while held := db.claim("q") or db.claim("q"):
        ran.append([*held])
        db.complete(held)
    return ran


def dead_letter(db):
    job = db.one(REPLACE)
    db.rows("select pgbaton.fail_job(id, 'no', lease_token) from pgbaton.claim_job_batch('w')")
    return job


@pytest.mark.parametrize("open_call", ["child", "replacement"])
def test_a_child_and_a_replacement_do_not_see_each_other(db, open_session, sound, open_call):
    parent = db.one(REPLACE)
    other = open_session()
    other.begin()
    db.never_waits()
    if open_call == "child":
        child = other.enqueue("q", after=[parent])
        replacement = db.one(REPLACE)
    else:
        replacement = other.one(REPLACE)
        child = db.enqueue("q", after=[parent])
    db.rows("select pgbaton.run_maintenance()")
    other.commit()
    assert drain(db) == [[replacement], [child]]
    sound()


def test_a_successor_waits_for_an_open_retry(db, open_session, sound):
    earlier = dead_letter(db)
    operator = open_session()
    operator.begin()
    operator.rows("select pgbaton.retry_job('q', %s)", earlier)
    db.never_waits()
    later = db.one(REPLACE)
    assert drain(db) == []
    operator.commit()
    assert drain(db) == [[earlier], [later]]
    sound()


def test_a_retry_waits_for_the_claim_of_the_successor(db, open_session):
    earlier = dead_letter(db)
    later = db.one(REPLACE)
    worker = open_session()
    worker.begin()
    assert [*worker.claim("q")] == [later]
    retry = db.start("select pgbaton.retry_job('q', %s)", earlier).until_blocked(worker)
    worker.commit()
    assert retry.refusal() == "PB006"


def test_a_retry_with_an_older_snapshot_fails(db, open_session):
    earlier = dead_letter(db)
    operator = open_session()
    operator.begin_with_snapshot("repeatable read")
    later = db.one(REPLACE)
    assert drain(db) == [[later]]
    assert operator.refusal("select pgbaton.retry_job('q', %s)", earlier) == "40001"
    operator.rollback()


def test_a_locked_child_follows_the_replacement_later(db, open_session, sound):
    db.rows("select pgbaton.create_queue('later')")
    parent = db.enqueue("later", dedup_id="d")
    child = db.one("select pgbaton.enqueue_job('later', after => array[%s::bigint])", parent)
    replacement = db.enqueue("later", dedup_id="d", on_duplicate="replace")
    operator = open_session()
    operator.begin()
    operator.rows("select pgbaton.stop_waiting('later', %s)", child)
    db.never_waits()
    claimed = db.claim("later")
    assert list(claimed) == [replacement]
    operator.rollback()
    assert not db.claim("later")
    db.complete(claimed)
    assert list(db.claim("later")) == [child]
    sound()


@pytest.mark.parametrize(("end", "refusal"), [("commit", "PB006"), ("rollback", None)])
def test_a_requeue_waits_for_an_open_replacement(db, open_session, sound, end, refusal):
    earlier = dead_letter(db)
    producer = open_session()
    producer.begin()
    later = producer.one(REPLACE)
    requeue = db.start("select pgbaton.requeue_dead_job(%s)", earlier).until_blocked(producer)
    producer.end(end)
    assert requeue.refusal() == refusal
    assert drain(db) == [[later if refusal else requeue.one()]]
    sound()


@pytest.mark.parametrize(
    ("policy", "end", "outcome"),
    [
        ("fifo", "commit", "behind"),
        ("short", "commit", "behind"),
        ("exclusive", "commit", "rejected"),
        ("exclusive", "rollback", "replaced"),
    ],
)
def test_a_list_waits_for_the_open_claim_of_one_of_its_jobs(
    db, open_session, sound, policy, end, outcome
):
    call = """
        select split_part(outcome, ':', 1) from pgbaton.enqueue_jobs('keys', (
            select jsonb_agg(jsonb_build_object(
                'dedup_id', n, 'singleton_key', n, 'priority', n & 1, 'on_duplicate', 'replace'
            ))
            from generate_series(0, 2) as n
        ))
    """
    db.rows("select pgbaton.create_queue('keys', %s)", policy)
    db.rows(call)
    worker = open_session()
    worker.begin()
    assert len(worker.claim("keys", 1)) == 1
    replacing = db.start(call).until_blocked(worker)
    worker.end(end)
    assert replacing.rows() == [("replaced",), (outcome,), ("replaced",)]
    sound()
