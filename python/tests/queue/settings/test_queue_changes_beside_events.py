"""A queue change does not wait for the events and waits that a claim is processing.

The claim may go on to wait for the change: above READ COMMITTED it locks the queue's row next, and
its transaction may enqueue.
"""

import pytest

pytestmark = pytest.mark.slow

DROP = "select pgbaton.drop_queue('q', true)"
CHANGES = [DROP, "select pgbaton.set_fifo_mode('q', false, true)"]
LEFT = """
    select (select count(*) from pgbaton.baton_release),
        (select count(*) from pgbaton.deferred_release), (select count(*) from pgbaton.job_wait)
"""


@pytest.fixture
def operator(db, open_session):
    db.rows("select pgbaton.create_fifo_queue('q'), pgbaton.create_queue('other')")
    session = open_session()
    session.never_waits()
    return session


def leave_events(db, keys):
    db.rows(
        "select pgbaton._add_key_events(array_agg(q.id), array_agg('k' || n))"
        " from pgbaton.queue as q, generate_series(1, %s) as n where q.name = 'q'",
        keys,
    )


def process_events(db):
    for _ in range(3):
        db.claim("other")


@pytest.mark.parametrize("change", CHANGES)
def test_an_old_snapshot_claim_that_waits_for_the_queue(db, operator, sound, change):
    leave_events(db, 1)
    operator.begin()
    operator.rows("select pgbaton._quiesce_queue('q', true)")  # the first step of the change
    db.begin("repeatable read")
    claiming = db.start("select pgbaton.claim_job_batch('w', '{q}')").until_blocked(operator)
    operator.rows(change)
    operator.commit()
    assert claiming.refusal() == "40001"
    db.rollback()
    process_events(db)
    assert db.rows(LEFT) == [(0, 0, 0)]
    sound()


@pytest.mark.parametrize("end", ["commit", "rollback"])
@pytest.mark.parametrize("is_deferred", [False, True])
@pytest.mark.parametrize("change", CHANGES)
def test_an_open_claim_of_another_queue(db, operator, sound, change, is_deferred, end):
    if is_deferred:
        keys = [f"k{n}" for n in range(1, 21)]
        operator.enqueue_batch("q", 20, keys)
        operator.complete(operator.claim("q", 20))
        operator.begin()
        operator.enqueue_batch("q", 20, keys)
    leave_events(db, 20)
    if is_deferred:
        db.claim("other")
        operator.rollback()
        assert db.one("select count(*) from pgbaton.deferred_release") >= 20
    db.begin()
    db.claim("other")
    assert db.rows(LEFT) == [(0, 0, 0)]
    operator.rows(change)
    db.end(end)
    process_events(db)
    assert db.rows(LEFT) == [(0, 0, 0)]
    sound()


@pytest.mark.parametrize("end", ["commit", "rollback"])
@pytest.mark.parametrize("parents", [2, 18])
def test_a_drop_while_a_claim_advances_a_child(db, operator, sound, parents, end):
    """With 18 parents, the child has a tree of groups, of which the claim locks only one."""
    ids = db.enqueue_batch("other", parents)
    db.enqueue("q", "k", after=ids)
    claimed = db.claim("other", parents)
    last = ids[-1]
    db.begin("repeatable read")  # leaves the child to the next claim
    db.complete({last: claimed.pop(last)})
    db.commit()
    db.begin()
    db.claim("other")
    assert db.one("select count(*) from pgbaton.job_wait where parent_id = %s", ids[-2]) == 1
    operator.rows(DROP)
    db.end(end)
    db.complete(claimed)
    process_events(db)
    assert db.rows(LEFT) == [(0, 0, 0)]
    sound()
