"""drop_queue lets producers in while it waits for a transaction that holds none of its jobs.

Claims and maintenance lock other rows of a queue too, and their transaction may go on to enqueue.
"""

import pytest

pytestmark = pytest.mark.slow

DROP = "select pgbaton.drop_queue('q', %s)"
LANE = """
    select l.id from pgbaton.lane as l
    inner join pgbaton.queue as q on q.id = l.queue_id and q.name = 'q'
"""
TABLES = ["lane", "rewind", "watermark", "permit", "key_start", "tenant_usage"]


@pytest.fixture
def operator(db, open_session):
    """The queue q is empty, and has a row in each of TABLES."""
    db.rows("select pgbaton.create_fifo_queue('q'), pgbaton.create_queue('other')")
    db.rows(
        "select pgbaton.set_tenant_mode('q'), pgbaton.set_tenant_limits('q', null, 3),"
        " pgbaton.set_queue_limits('q', 2, key_rate_count => 9, key_rate_interval => '1 hour')"
    )
    enqueue(db)
    assert db.complete(db.claim("q")) == ["ok"]
    lane = db.one(f"{LANE} where l.tenant = 'a'")
    add_old_rewind(db, lane)
    db.rows(
        "insert into pgbaton.watermark (kind, lane_id, value, below_xid, recorded_at)"
        " values ('lane', %s, 1, '1', now())",
        lane,
    )
    return open_session()


def enqueue(session):
    return session.enqueue("q", "k", tags=["tenant:a"])


def add_old_rewind(session, lane):
    session.rows("insert into pgbaton.rewind (lane_id, position) values (%s, 1)", lane)
    session.rows("select nextval('pgbaton.baton_release_id_seq') from generate_series(1, 100)")


def rewinds(session):
    return session.one("select count(*) from pgbaton.rewind")


@pytest.mark.parametrize(("force", "refusal"), [(True, None), (False, "PB008")])
def test_a_claim_of_another_queue_sweeps_and_then_enqueues(
    db, operator, clock, sound, force, refusal
):
    clock.advance("1 minute")
    db.begin()
    db.claim("other")
    dropping = operator.start(DROP, force).until_blocked(db)
    enqueue(db)
    db.commit()
    assert dropping.refusal() == refusal
    assert rewinds(db) == (0 if force else 1)
    sound()


@pytest.mark.parametrize("table", TABLES)
def test_the_holder_of_a_row_enqueues(db, operator, sound, table):
    db.begin()
    db.rows(f"select from pgbaton.{table} for update")
    dropping = operator.start(DROP, True).until_blocked(db)
    enqueue(db)
    db.commit()
    assert dropping.refusal() is None
    assert db.rows("select queue from pgbaton.list_queues() where queue = 'q'") == []
    sound()


@pytest.mark.parametrize(
    "blocker",
    [
        "select from pgbaton.rewind for update",
        "select pgbaton.enqueue_job('q', singleton_key => 'k', tags => '{tenant:a}')",
    ],
)
def test_the_lock_timeout_of_the_caller_ends_the_wait(db, operator, blocker):
    db.begin()
    db.rows(blocker)
    operator.rows("set lock_timeout = '100ms'")
    assert operator.refusal(DROP, True) == "55P03"
    db.rollback()
    assert rewinds(db) == 1


def test_a_drop_keeps_the_lock_timeout_of_its_transaction(operator):
    operator.begin()
    operator.rows("set local lock_timeout = '7s'")
    operator.rows(DROP, False)
    assert operator.one("show lock_timeout") == "7s"
    operator.commit()


def test_a_job_enqueued_during_a_refused_drop_is_claimed(db, operator, sound):
    """While it waits for one lane, the drop has locked the others."""
    db.rows("select pgbaton.enqueue_job('q', singleton_key => 'j', tags => '{tenant:b}')")
    assert db.complete(db.claim("q")) == ["ok"]
    db.begin()
    db.rows("select from pgbaton.lane where tenant = 'b' for update")
    dropping = operator.start(DROP, False).until_blocked(db)
    job = enqueue(db)
    db.commit()
    assert dropping.refusal() == "PB008"
    assert list(db.claim("q")) == [job]
    sound()


def test_live_jobs_are_refused_without_waiting_for_their_claim(db, operator):
    enqueue(db)
    db.begin()
    assert db.claim("q")
    operator.never_waits()
    assert operator.refusal(DROP, False) == "PB008"
    db.rollback()


def test_the_sweep_deletes_a_rewind_that_outlived_its_queue(db, operator, clock):
    lane = db.one(LANE)
    operator.rows(DROP, False)
    add_old_rewind(db, lane)
    clock.advance("1 minute")
    db.claim("other")
    assert rewinds(db) == 0
