"""A claim fills its batch from later job types when the first ones yield no job."""

import pytest

pytestmark = pytest.mark.parametrize("policy", ["standard", "fifo"])


@pytest.fixture(autouse=True)
def queues(db, policy):
    for name in ("first", "second"):
        db.one("select pgbaton.create_queue(%s, %s::pgbaton.queue_policy)", name, policy)
    db.take_keys_as_labels()


def one_job_per_type(db, queue, types):
    return [db.enqueue(queue, f"key {n}", job_type=f"type {n}") for n in range(types)]


def claim(session, size):
    query = "select id from pgbaton.claim_job_batch('worker', batch_size => %s::integer)"
    return [job for (job,) in session.rows(query, size)]


@pytest.mark.parametrize(("locked", "size"), [(1, 1), (1, 2), (4, 1), (4, 3)])
def test_a_claim_skips_the_job_types_that_an_open_claim_has_emptied(db, open_session, locked, size):
    jobs = one_job_per_type(db, "first", 8)
    other = open_session()
    other.begin()
    assert claim(other, locked) == jobs[:locked]
    db.never_waits()
    assert claim(db, size) == jobs[locked:][:size]


@pytest.mark.parametrize("limit", ["max_running => 1", "rate_count => 1, rate_interval => '1h'"])
@pytest.mark.parametrize("types", [3, 6])
def test_a_claim_goes_on_to_the_next_queue_when_it_reaches_a_limit(db, limit, types):
    db.one(f"select pgbaton.set_queue_limits('first', {limit})")
    limited, others = one_job_per_type(db, "first", types), one_job_per_type(db, "second", 3)
    assert claim(db, 3) == limited[:1] + others[:2]


def test_a_claim_skips_a_queue_whose_last_slot_an_open_claim_has_taken(db, open_session):
    db.one("select pgbaton.set_queue_limits('first', max_running => 1)")
    limited, others = one_job_per_type(db, "first", 3), one_job_per_type(db, "second", 1)
    other = open_session()
    other.begin()
    assert claim(other, 1) == limited[:1]
    db.never_waits()
    assert claim(db, 1) == others
