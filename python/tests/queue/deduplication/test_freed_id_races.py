"""Producers that race for a deduplication id that a cancelled or late job has freed."""

import internals
import pytest

ONE = "select pgbaton.enqueue_job('q', dedup_id => 'd', on_duplicate => 'skip', job_type => %s)"
WAYS = {
    "one": ONE,
    "list": "select pgbaton.enqueue_jobs('q',"
    " jsonb_build_array(jsonb_build_object('dedup_id', 'd', 'job_type', %s::text)))",
    "beside a replacement": "select pgbaton.enqueue_jobs('q', jsonb_build_array("
    " jsonb_build_object('dedup_id', 'd', 'job_type', %s::text),"
    " jsonb_build_object('dedup_id', 'other', 'on_duplicate', 'replace', 'priority', 1)))",
    "inbox": "insert into pgbaton.enqueue_inbox (queue, payload, dedup_id, job_type)"
    " values ('q', '1', 'd', %s) returning 1",
    "run": "select pgbaton.spark_commit('r', array[md5('r')::uuid], 1) from pgbaton.spark_stage("
    " 'r', md5('r')::uuid, 0, 0, 'q', '{1}', job_types => array[%s], dedup_ids => '{d}')",
}
WAITING = "select count(*) from pgbaton.jobs where state = 'pending' and priority = 100"


@pytest.fixture(autouse=True)
def freed_id(db):
    db.rows("select pgbaton.create_queue('q')")
    db.rows("select pgbaton.cancel_jobs(job_ids => array[%s::bigint])", db.one(ONE, ""))


@pytest.mark.parametrize("way", WAYS)
def test_the_second_producer_adds_no_job(db, open_session, sound, way):
    first = open_session()
    first.begin()
    job = first.one(ONE, "")
    second = db.start(WAYS[way], "").until_blocked(first)
    first.commit()
    second.rows()
    assert (db.one(WAITING), db.one("select pgbaton.job_id_of('q', 'd')")) == (1, job)
    sound()


@pytest.mark.parametrize("way", WAYS)
def test_the_second_producer_is_refused_for_other_work(db, open_session, way):
    first = open_session()
    first.begin()
    first.rows(WAYS[way], "charge")
    second = db.start(WAYS["list"], "ship").until_blocked(first)
    first.commit()
    assert second.refusal() == "PB006"


@pytest.mark.parametrize("way", WAYS)
def test_a_rollback_leaves_the_id_to_the_second_producer(db, open_session, sound, way):
    first = open_session()
    first.begin()
    first.one(ONE, "")
    second = db.start(WAYS[way], "").until_blocked(first)
    first.rollback()
    second.rows()
    assert db.one(WAITING) == 1
    sound()


@pytest.mark.parametrize(
    ("way", "level"),
    [(way, level) for way in WAYS for level in ("repeatable read", "serializable")],
)
def test_a_producer_with_an_older_snapshot_must_retry(db, open_session, way, level):
    late = open_session()
    late.begin_with_snapshot(level)
    db.one(ONE, "")
    assert late.refusal(WAYS[way], "") == "40001"
    late.rollback()
    assert db.one(WAITING) == 1


@pytest.mark.parametrize("way", ["one", "list"])
def test_of_producers_that_have_both_seen_the_id_free_one_gets_it(db, open_session, sound, way):
    holder, other = open_session(), open_session()
    holder.begin()
    internals.lock_each_dedup_id(holder.conn)
    calls = [each.start(WAYS[way], "").until_blocked() for each in (db, other)]
    holder.rollback()
    for call in calls:
        call.rows()
    assert db.one(WAITING) == 1
    sound()


def test_an_older_snapshot_does_not_take_a_completed_job_for_late(db, open_session, clock):
    db.one("select pgbaton.enqueue_job('q', dedup_id => 'd', expires_in => '1 hour')")
    worker, late = open_session(), open_session()
    worker.begin()
    worker.complete(worker.claim("q"))
    clock.advance("2 hours")
    late.begin_with_snapshot("repeatable read")
    worker.commit()
    assert late.refusal(ONE, "") == "40001"


CLAIM = "select id from pgbaton.claim_job_batch('w', '{q}', batch_size => 9)"


@pytest.mark.parametrize("way", WAYS)
def test_a_redo_runs_if_the_cancelled_job_stops_before_it_commits(db, open_session, sound, way):
    first = db.one(ONE, "")
    db.rows(CLAIM)
    db.rows("select pgbaton.cancel_jobs(job_ids => array[%s::bigint])", first)
    producer = open_session()
    producer.begin()
    producer.rows(WAYS[way], "")
    db.rows("select pgbaton.stop_job(%s)", first)
    db.rows(CLAIM)
    producer.commit()
    assert (db.one("select pgbaton.job_id_of('q', 'd')"),) in db.rows(CLAIM)
    sound()


def test_a_child_that_a_claim_is_blocking_follows_the_new_parent(db, open_session, sound):
    old = db.one("select pgbaton.job_id_of('q', 'd')")
    child = db.one("select pgbaton.enqueue_job('q', after => array[%s::bigint])", old)
    worker = open_session()
    worker.begin()
    assert worker.rows(CLAIM) == []
    producer = db.start(ONE, "").until_blocked(worker)
    worker.commit()
    [(parent,)] = producer.rows()
    assert db.rows(CLAIM) == [(parent,)]
    db.rows("select pgbaton.complete_job(%s)", parent)
    assert db.rows(CLAIM) == [(child,)]
    sound()
