"""Key locks are exact, need no room in the lock table, and are cleaned up."""

from __future__ import annotations

import pytest

pytestmark = pytest.mark.slow

ENQUEUE = "select pgbaton.enqueue_job('q', singleton_key => %s)"
BATCH = "select pgbaton.enqueue_batch('q', '{1,2,3}', %s)"
MAINTAIN = "select pgbaton.run_maintenance()"
LEVELS = ["read committed", "repeatable read", "serializable"]


@pytest.fixture(autouse=True)
def _queue(db):
    db.rows("select pgbaton.create_fifo_queue('q')")


def keys(prefix, count):
    return [f"{prefix} {n}" for n in range(count)]


def drain(db):
    done = []
    while claimed := db.claim("q", 1000):
        db.complete(claimed)
        done += claimed
    return done


def lock_rows(db):
    return db.one("select array(select singleton_key from pgbaton.key_lock order by 1)")


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("open_call", ["enqueue", "complete"])
def test_a_transaction_with_many_keys_delays_no_other_key(
    db, open_session, sound, level, open_call
):
    bulk = open_session()
    if open_call == "enqueue":
        bulk.begin()
    bulk.enqueue_batch("q", 300, keys("bulk", 300))
    if open_call == "complete":
        claimed = bulk.claim("q", 300)
        bulk.begin()
        bulk.complete(claimed)
    db.never_waits()
    db.begin(level)
    jobs = [db.enqueue("q", key) for key in keys("single", 10)]
    jobs += db.enqueue_batch("q", 10, keys("batch", 10))
    db.commit()
    assert sorted(drain(db)) == jobs
    bulk.commit()
    sound()


def test_keys_take_no_room_in_the_lock_table(db):
    queues = keys("queue", 100)
    db.rows("select pgbaton.create_fifo_queue(unnest(%s::text[]))", queues)
    db.begin()
    for queue in queues:
        db.enqueue_batch(queue, 10, keys(queue, 10))
    claim = "select id, lease_token from pgbaton.claim_job_batch('w', batch_size => 1000)"
    assert db.complete(dict(db.rows(claim))) == ["ok"] * 1000
    held = (
        "select count(*) from pg_locks where locktype = 'advisory' and pid = pg_backend_pid() "
        "and (classid::integer = pgbaton._advisory_class('silent producer')) = %s"
    )
    assert db.one(held, False) <= len(queues)
    assert db.one(held, True) <= 16 * 6  # stripes of queues, for each second in which it marks


@pytest.mark.parametrize("level", LEVELS)
def test_a_batch_locks_in_the_order_that_python_sorts(db, open_session, level):
    ordered = sorted(["a", "Z", "é"])
    batch = open_session()
    db.begin()
    db.enqueue("q", ordered[0])
    batch.begin(level)
    waiting = batch.start(BATCH, ordered[::-1]).until_blocked(db)
    for key in ordered[1:]:
        db.enqueue("q", key)
    db.commit()
    assert len(waiting.rows()) == 3


@pytest.mark.parametrize("level", LEVELS[:2])
@pytest.mark.parametrize("rows_deleted", [False, True])
def test_a_key_newer_than_the_snapshot_keeps_commit_order(
    db, open_session, sound, level, rows_deleted
):
    old, later = open_session(), open_session()
    old.begin_with_snapshot("repeatable read")
    later.begin_with_snapshot(level)
    jobs = [db.enqueue("q", "k")]
    db.begin()
    jobs.append(db.enqueue("q", "k"))
    waiting = old.start(ENQUEUE, "k").until_blocked(db)
    db.commit()
    jobs.append(waiting.one())
    if rows_deleted:
        db.rows("select pgbaton._delete_key_locks(array(select ctid from pgbaton.baton_lock))")
        assert lock_rows(db) == []
    waiting = later.start(ENQUEUE, "k").until_blocked(old)
    jobs.append(old.enqueue("q", "k"))
    again, unrelated = old.enqueue_batch("q", 2, ["k", "l"])
    old.commit()
    jobs += [again, waiting.one()]
    later.commit()
    assert [job for job in drain(db) if job != unrelated] == jobs
    sound()


def test_keys_newer_than_the_snapshot_are_limited(db, open_session):
    old = open_session()
    old.begin_with_snapshot("repeatable read")
    new = keys("k", 257)
    db.enqueue_batch("q", 257, new)
    assert len(old.enqueue_batch("q", 256, new[:256])) == 256
    assert old.refusal(ENQUEUE, new[256]) == "40001"


def test_maintenance_deletes_the_rows_of_idle_keys(db, open_session, clock, sound):
    db.rows("select pgbaton.create_queue('s', 'singleton')")
    db.enqueue("s", "scheduled", delay="9 days")
    db.enqueue_batch("q", 2, ["idle", "open"])
    drain(db)
    db.enqueue("q", "busy")
    db.rows(MAINTAIN)
    assert lock_rows(db) == ["busy", "idle", "open", "scheduled"]
    clock.advance("61 minutes")
    producer = open_session()
    producer.begin("repeatable read")
    producer.enqueue("q", "open")
    db.rows(MAINTAIN)
    producer.commit()
    assert lock_rows(db) == ["busy", "open", "scheduled"]
    drain(db)
    clock.advance("25 hours")
    db.rows(MAINTAIN)
    assert lock_rows(db) == ["scheduled"]
    db.rows("select pgbaton.drop_queue('s', true)")
    assert lock_rows(db) == []
    sound()


@pytest.mark.parametrize("level", LEVELS[:2])
@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_a_producer_whose_rows_are_being_deleted(db, open_session, sound, level, end):
    db.enqueue("q", "k")
    drain(db)
    producer = open_session()
    db.begin()
    db.rows(
        "select pgbaton._maintain_delete_idle_key_locks(now(), array[id || ' k'])"
        " from pgbaton.queue"
    )
    producer.begin(level)
    waiting = producer.start(ENQUEUE, "k").until_blocked(db)
    db.end(end)
    first = waiting.one()
    second = db.start(ENQUEUE, "k").until_blocked(producer)
    producer.commit()
    assert [first, second.one()] == drain(db)
    sound()


def test_keys_without_rows_lose_no_job(db, open_session, sound):
    db.enqueue_batch("q", 2, ["a", "b"])
    claimed = db.claim("q")
    db.rows("select pgbaton._delete_key_locks(array(select ctid from pgbaton.baton_lock))")
    producer = open_session()
    producer.begin()
    late = producer.enqueue("q", "a")
    db.never_waits()
    db.complete(claimed)
    assert db.claim("q") == {}
    assert db.rows("select singleton_key from pgbaton.baton_release") == [("a",)]
    producer.commit()
    assert drain(db) == [late]
    sound()


def test_a_producer_with_the_row_overtakes_one_that_cannot_see_it(db, open_session, sound):
    holder, unseeing, seeing = open_session(), open_session(), open_session()
    holder.begin_with_snapshot("repeatable read")
    unseeing.begin_with_snapshot("repeatable read")
    jobs = [db.enqueue("q", "a"), holder.enqueue("q", "a")]
    enqueue = "select pgbaton.enqueue_job('q', singleton_key => 'a')"
    last = unseeing.start(enqueue).until_blocked(holder)
    seeing.begin()
    third = seeing.start(enqueue).until_blocked(holder)
    holder.commit()
    jobs.append(third.one())
    last.until_blocked(seeing)
    seeing.commit()
    jobs.append(last.one())
    unseeing.commit()
    for job in jobs:
        claimed = db.claim("q")
        assert list(claimed) == [job]
        db.complete(claimed)
    sound()
