"""Work that cannot proceed hides no other work and does not make claims expensive."""

from __future__ import annotations

import pytest
from cost import measure
from internals import pending_releases

pytestmark = pytest.mark.slow

CLAIM = "select pgbaton.claim_job_batch('w', '{q}')"


def block(db, producer, prefix, count, savepoints=False, queue="q"):
    """Finishes the last job of many keys while the producer's next ones are uncommitted."""
    keys = [f"{prefix} {n}" for n in range(count)]
    db.enqueue_batch(queue, count, keys)
    claimed = db.claim(queue, count)
    producer.begin()
    if savepoints:
        jobs = []
        for key in keys:
            with producer.conn.transaction():
                jobs.append(producer.enqueue(queue, key))
    else:
        jobs = producer.enqueue_batch(queue, count, keys)
    db.complete(claimed)
    return jobs


def cost_of_claim(db):
    db.begin()
    cost = measure(db, CLAIM)
    db.commit()
    return cost


@pytest.mark.parametrize(("count", "savepoints"), [(1100, False), (70, True)])
def test_keys_behind_an_open_import(db, open_session, sound, count, savepoints):
    db.rows("select pgbaton.create_fifo_queue('q'), pgbaton.create_fifo_queue('other')")
    importer = open_session()
    imported = block(db, importer, "k", count, savepoints)
    db.begin("repeatable read")
    parent = db.enqueue("other", "a")
    child = db.enqueue("other", "b", after=[parent])
    db.commit()
    for job in (parent, child):
        claimed = db.claim("other")
        assert list(claimed) == [job]
        db.complete(claimed)
    assert db.one("select count(*) from pgbaton.deferred_release") == count
    assert pending_releases(db.conn) < 9
    importer.commit()
    sound()
    assert sorted(job for _ in range(3) for job in db.claim("q", count)) == imported
    assert db.rows("select from pgbaton.deferred_release") == []
    sound()


def test_a_small_import_does_not_wait_for_another_queues(db, open_session, sound):
    db.rows("select pgbaton.create_fifo_queue('q'), pgbaton.create_fifo_queue('other')")
    large, small = open_session(), open_session()
    block(db, large, "k", 1100)
    jobs = block(db, small, "k", 20, queue="other")
    assert db.claim("other") == {}
    large.commit()
    small.commit()
    assert sorted(db.claim("other", 20)) == jobs
    sound()


def test_an_import_that_commits_between_two_open_ones(db, open_session, sound):
    db.rows("select pgbaton.create_fifo_queue('q')")
    importers = [open_session() for _ in range(3)]
    jobs = [block(db, importer, importer.pid, 20) for importer in importers]
    assert db.claim("q") == {}
    assert not {"baton_lock_pkey", "deferred_release_pkey"} & cost_of_claim(db).reads.keys()
    importers[1].commit()
    assert sorted(db.claim("q", 100)) == jobs[1]
    importers[0].rollback()
    importers[2].rollback()
    db.rows("select pgbaton.drop_queue('q', true)")
    sound()


def test_keys_whose_next_job_is_being_cancelled(db, open_session, sound):
    db.rows("select pgbaton.create_fifo_queue('q')")
    keys = [f"k {n}" for n in range(1001)]
    second = db.enqueue_batch("q", 2002, keys * 2)[1001:]
    claimed = db.claim("q", 1001)
    operator = open_session()
    operator.begin()
    operator.rows("select pgbaton.cancel_jobs(job_ids => %s)", second)
    db.complete(claimed)
    db.begin("repeatable read")
    job = db.enqueue("q", "other")
    db.commit()
    assert [*db.claim("q"), *db.claim("q")] == [job]
    operator.rollback()
    sound()


@pytest.mark.parametrize("run_at", [None, "2100-01-01"])
@pytest.mark.parametrize("route", ["list", "inbox"])
def test_neighbours_of_a_job_that_is_being_replaced(db, open_session, sound, route, run_at):
    db.rows("select pgbaton.create_queue('q')")
    rows = "select n::text as dedup_id, %s::timestamptz as run_at from generate_series(0, 4) as n"
    statement = {
        "list": "select pgbaton.enqueue_jobs('q', jsonb_agg(r))",
        "inbox": "insert into pgbaton.enqueue_inbox (queue, dedup_id, run_at) select 'q', r.*",
    }[route]
    db.rows(f"{statement} from ({rows}) as r", run_at)
    jobs = db.one("select array(select job_id from pgbaton.dedup order by dedup_id)")
    producer = open_session()
    producer.begin()
    producer.enqueue("q", dedup_id="2", on_duplicate="replace")
    db.never_waits()
    assert db.one("select * from pgbaton.cancel_jobs(job_ids => %s)", jobs[:1]) == jobs[:1]
    assert list(db.claim("q")) == ([] if run_at else [jobs[1], *jobs[3:]])
    producer.commit()
    sound()


@pytest.mark.parametrize(("paused_first", "reads_per_key"), [(False, 2), (True, 6)])
def test_a_claim_passes_paused_keys_once(db, sound, paused_first, reads_per_key):
    db.rows("vacuum (index_cleanup on) pgbaton.span")  # dead entries of earlier tests
    db.rows("select pgbaton.create_fifo_queue('q')")
    keys = [f"k {n}" for n in range(300)]
    pause = "select pgbaton.pause_key('q', unnest(%s::text[]))"
    if paused_first:
        db.rows(pause, keys)
    jobs = db.enqueue_batch("q", 301, [*keys, "free"])
    db.rows(pause, keys)
    cost = cost_of_claim(db)
    assert cost.rows == 1
    assert cost.reads["span_ready_idx"] <= reads_per_key * len(jobs)
    db.rows("select pgbaton.resume_key('q', unnest(%s::text[]))", keys)
    assert sorted(db.claim("q", 300)) == jobs[:300]
    sound()


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_an_open_cancellation_hides_at_most_its_span(db, open_session, sound, end):
    db.rows("select pgbaton.create_queue('q')")
    jobs = db.enqueue_batch("q", 200)
    operator = open_session()
    operator.begin()
    operator.rows("select pgbaton.cancel_jobs(job_ids => %s)", [jobs[100]])
    db.never_waits()
    during = db.claim("q", 200)
    assert jobs[100] not in during
    assert len(during) >= 200 - 64
    operator.end(end)
    if end == "commit":
        del jobs[100]
    assert sorted([*during, *db.claim("q", 200)]) == jobs
    sound()


def test_a_shared_baton_lock_is_not_taken_for_an_unrelated_transaction(db, open_session, sound):
    """The lock of a producer and a claim has a multixact id. Here it equals a transaction's."""
    db.rows("select pgbaton.create_fifo_queue('q')")
    keys = [f"k {n}" for n in range(20)]
    db.begin("repeatable read")
    jobs = db.enqueue_batch("q", 20, keys)
    db.commit()
    producer, decider, stranger = open_session(), open_session(), open_session()
    for session in (stranger, producer, decider):
        session.begin()
    xid = stranger.one("select pg_current_xact_id()::text")
    producer.enqueue_batch("q", 20, keys)
    decider.rows("select from pgbaton.baton_lock for no key update")
    original = db.one("select pg_get_functiondef('pgbaton._full_xid'::regproc)")
    db.rows(
        "create or replace function pgbaton._full_xid(short xid, next_xid bigint) returns bigint"
        f" language sql as 'select {xid} where short is not null'"
    )
    try:
        assert db.claim("q") == {}
    finally:
        db.conn.execute(original.encode())
    decider.commit()
    producer.commit()
    assert sorted(db.claim("q", 20)) == jobs
    stranger.rollback()
    sound()
