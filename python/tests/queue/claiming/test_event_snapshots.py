"""Above READ COMMITTED, a claim keeps an event that its snapshot is too old to decide."""

import pytest

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("level", ["repeatable read", "serializable"]),
]


@pytest.mark.parametrize("policy", ["fifo", "singleton", "stately"])
def test_a_producer_commits_just_before_the_claim_locks_its_key(
    db, open_session, sound, level, policy
):
    producer, worker = open_session(), open_session()
    db.rows("select pgbaton.create_queue('q', %s)", policy)
    db.enqueue("q", "k")
    first = db.claim("q")
    producer.begin()
    second = producer.enqueue("q", "k")
    assert db.complete(first) == ["ok"]
    producer.rows("lock table pgbaton.baton_lock in exclusive mode")
    worker.begin(level)
    # Not through a claim, which would wait only 200 ms for the table.
    events = worker.start("select pgbaton._process_event_batch(0)").until_settled()
    producer.commit()
    events.rows()
    worker.commit()
    sound()
    assert list(db.claim("q")) == [second]


def test_the_holder_in_the_snapshot_has_finished(db, open_session, sound, level):
    finishing, worker = open_session(), open_session()
    db.rows("select pgbaton.create_queue('q', 'fifo'), pgbaton.create_queue('idle')")
    db.enqueue("q", "k")
    first = db.claim("q")
    finishing.begin()
    assert finishing.complete(first) == ["ok"]
    second = db.enqueue("q", "k")
    worker.begin_with_snapshot(level)
    finishing.commit()
    assert worker.claim("idle") == {}
    worker.commit()
    sound()
    assert list(db.claim("q")) == [second]


def test_the_event_of_a_key_that_is_still_held_is_removed(db, open_session, sound, level):
    worker = open_session()
    db.rows("select pgbaton.create_queue('q', 'fifo'), pgbaton.create_queue('idle')")
    db.enqueue("q", "k")
    first = db.claim("q")
    db.begin(level)
    second = db.enqueue("q", "k")
    db.commit()
    worker.begin_with_snapshot(level)
    db.rows("select pg_current_xact_id()")
    assert worker.claim("idle") == {}
    db.never_waits()
    assert db.complete(first) == ["ok"]
    worker.commit()
    assert db.one("select count(*) from pgbaton.baton_release") == 0
    assert list(db.claim("q")) == [second]
    sound()


def test_a_free_key_is_passed_on_despite_an_unrelated_commit(db, open_session, sound, level):
    producer, worker = open_session(), open_session()
    db.rows("select pgbaton.create_queue('q', 'fifo')")
    db.enqueue("q", "k")
    first = db.claim("q")
    producer.begin()
    second = producer.enqueue("q", "k")
    assert db.complete(first) == ["ok"]
    producer.commit()
    worker.begin_with_snapshot(level)
    db.rows("select pg_current_xact_id()")
    assert list(worker.claim("q")) == [second]
    worker.commit()
    sound()


def claim_after_a_write(worker, level, queue):
    """Tries until no event is left, since any commit on the server outdates a snapshot."""
    claimed = {}
    for _ in range(100):
        worker.begin(level)
        worker.rows("select pg_current_xact_id()")
        claimed |= worker.claim(queue)
        worker.commit()
        if not worker.one("select count(*) from pgbaton.baton_release"):
            return claimed
    raise AssertionError("the events are never processed")


def finish_first_job(db, level, policy):
    """Leaves the event of key k: above READ COMMITTED, a completion may have missed a new job."""
    db.rows("select pgbaton.create_queue('q', %s)", policy)
    db.enqueue("q", "k")
    first = db.claim("q")
    db.begin(level)
    assert db.complete(first) == ["ok"]
    db.commit()
    assert db.one("select count(*) from pgbaton.baton_release") == 1


def test_a_claim_after_a_write_removes_the_event_of_an_idle_key(db, sound, level):
    finish_first_job(db, level, "fifo")
    assert claim_after_a_write(db, level, "q") == {}
    sound()


@pytest.mark.parametrize("policy", ["fifo", "singleton", "stately"])
def test_a_claim_after_a_write_passes_a_key_on(db, open_session, sound, level, policy):
    producer = open_session()
    db.rows("select pgbaton.create_queue('q', %s)", policy)
    db.enqueue("q", "k")
    first = db.claim("q")
    producer.begin()
    second = producer.enqueue("q", "k")
    assert db.complete(first) == ["ok"]
    producer.commit()
    assert list(claim_after_a_write(db, level, "q")) == [second]
    sound()


def test_the_event_of_an_idle_key_stays_after_a_later_transaction_commits(db, open_session, level):
    worker = open_session()
    finish_first_job(db, level, "fifo")
    worker.begin(level)
    worker.rows("select pg_current_xact_id()")
    db.rows("select pg_current_xact_id()")
    assert worker.claim("q") == {}
    worker.commit()
    assert db.one("select count(*) from pgbaton.baton_release") == 1


@pytest.mark.parametrize("policy", ["singleton", "stately"])
def test_a_key_that_old_snapshots_cannot_pass_on_is_explained(
    db, open_session, sound, level, policy
):
    producer, worker = open_session(), open_session()
    db.rows("select pgbaton.create_queue('q', %s)", policy)
    db.enqueue("q", "k")
    first = db.claim("q")
    producer.begin()
    second = producer.enqueue("q", "k")
    assert db.complete(first) == ["ok"]
    producer.commit()
    worker.begin_with_snapshot(level)
    db.rows("select pg_current_xact_id()")
    assert worker.claim("q") == {}
    worker.commit()

    assert db.causes(second)[0] == ("key", "run_maintenance")

    db.rows("select pgbaton.run_maintenance()")
    worker.begin_with_snapshot(level)
    db.rows("select pg_current_xact_id()")
    assert list(worker.claim("q")) == [second]
    worker.commit()
    sound()
