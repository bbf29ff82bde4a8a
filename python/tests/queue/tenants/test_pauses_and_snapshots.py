"""A claim whose snapshot misses a pause raises 40001, and only if the pause covers its jobs."""

from __future__ import annotations

import pytest
from psycopg.errors import SerializationFailure
from psycopg.types.json import Jsonb

pytestmark = pytest.mark.slow

LEVELS = ["repeatable read", "serializable"]
CLAIMS = {
    "one queue": "select id from pgbaton.claim_job_batch('w', '{q}', '{job}')",
    "all queues": "select id from pgbaton.claim_job_batch('w', null, '{job}', batch_size => 1)",
    "key batches": """
        select id from pgbaton.report_and_claim(
            '[]', 'w', '[{"queue": "q", "job_type": "job"}]', key_batch_size => 5
        ) where kind = 'claimed'""",
}
CLAIM = CLAIMS["one queue"]


@pytest.fixture(autouse=True)
def job(db, sound):
    for name in ("q", "other"):
        db.rows("select pgbaton.create_fifo_queue(%s), pgbaton.set_tenant_mode(%s)", name, name)
    yield db.enqueue("q", "k", tags=["tenant:a"], job_type="job")
    sound()


@pytest.fixture
def worker(open_session):
    session = open_session()
    session.never_waits()
    return session


def snooze(db, pause, queue="q", tenant="a"):
    db.enqueue(queue, "429", tags=[f"tenant:{tenant}"], job_type="429")
    [(job, token)] = db.rows(
        "select id, lease_token from pgbaton.claim_job_batch('h', %s, '{429}')", [queue]
    )
    outcome = {"job_id": job, "lease_token": token, "outcome": "deferred", "run_in": "1 h"}
    return "select pgbaton.report_and_claim(%s)", Jsonb([{**outcome, "pause": pause}])


PAUSES = {
    "pause_tenant": lambda db: ["select pgbaton.pause_tenant('q', 'a', '1 h')"],
    "pause_queue": lambda db: ["select pgbaton.pause_queue('q')"],
    "pause_key": lambda db: ["select pgbaton.pause_key('q', 'k')"],
    "handler's tenant": lambda db: snooze(db, "tenant"),
    "handler's queue": lambda db: snooze(db, "queue"),
}


def take_snapshot(worker, level):
    worker.begin(level)
    worker.rows("select pg_current_xact_id()")  # older than that of the pause


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("pause", PAUSES)
def test_a_pause_after_the_snapshot_is_not_missed(db, worker, pause, level):
    call = PAUSES[pause](db)
    take_snapshot(worker, level)
    db.rows(*call)
    with pytest.raises(SerializationFailure):
        worker.rows(CLAIM)
    worker.rollback()
    take_snapshot(worker, level)
    assert worker.rows(CLAIM) == []
    worker.commit()


@pytest.mark.parametrize("claim", CLAIMS)
def test_a_pause_that_was_open_at_the_snapshot_is_not_missed(db, worker, open_session, claim):
    operator = open_session()
    operator.begin()
    operator.rows("select pgbaton.pause_tenant('q', 'a', '1 h')")
    operator.rows("select pgbaton.pause_tenant('q', 'a', '2 h')")
    db.rows("select pgbaton.pause_tenant('q', 'b', '1 h')")
    take_snapshot(worker, "repeatable read")
    operator.commit()
    with pytest.raises(SerializationFailure):
        worker.rows(CLAIMS[claim])
    worker.rollback()


def test_a_claim_that_skips_maintenance_misses_no_pause(db, worker, clock):
    clock.skip_to_next("day")
    assert not worker.claim("other")
    take_snapshot(worker, "repeatable read")
    db.rows("select pgbaton.pause_tenant('q', 'a', '1 h')")
    assert worker.one("select pgbaton._maintained_recently(pgbaton._now())")
    with pytest.raises(SerializationFailure):
        worker.rows(CLAIM)
    worker.rollback()


def test_a_handler_pauses_a_queue_without_tenants(db, worker):
    db.rows("select pgbaton.create_fifo_queue('plain')")
    db.rows("select pgbaton.set_tenant_mode('plain', false)")
    db.enqueue("plain", "k", job_type="job")
    call = snooze(db, "queue", "plain")
    take_snapshot(worker, "repeatable read")
    db.rows(*call)
    with pytest.raises(SerializationFailure):
        worker.claim("plain")
    worker.rollback()


@pytest.mark.parametrize("level", LEVELS)
def test_other_pauses_do_not_disturb_the_claim(db, worker, open_session, job, level):
    call, operator = snooze(db, "queue", "other"), open_session()
    take_snapshot(worker, level)
    db.rows(*call)
    db.rows("select pgbaton.pause_tenant('q', 'b', '1 h')")
    db.rows("select pgbaton.pause_tenant('other', 'a', '1 h')")
    operator.begin()
    operator.rows("select pgbaton.pause_tenant('q', 'a', '1 h')")
    assert worker.rows(CLAIM) == [(job,)]
    worker.commit()
    operator.rollback()
    assert db.one("select count(*) from pgbaton.timed_pause") == 3


def test_a_limit_without_any_pause_does_not_disturb_the_claim(db, worker, job):
    db.rows("select pgbaton.set_tenant_limits('other', max_running => 1)")
    take_snapshot(worker, "repeatable read")
    assert worker.rows(CLAIM) == [(job,)]
    worker.commit()


def test_a_database_restored_from_an_older_server_works_alike(db, worker, job):
    db.rows("select setval('pgbaton.pause_xid_seq', pg_current_xact_id()::text::int8 + 5000000000)")
    db.rows("select pgbaton.pause_tenant('q', 'b', '1 h')")
    take_snapshot(worker, "repeatable read")
    assert worker.rows(CLAIM) == [(job,)]
    worker.rollback()
    take_snapshot(worker, "repeatable read")
    db.rows("select pgbaton.pause_tenant('q', 'a', '1 h')")
    with pytest.raises(SerializationFailure):
        worker.rows(CLAIM)
    worker.rollback()


def test_a_snapshot_too_old_to_rule_out_a_pause_is_refused(db, worker, job):
    take_snapshot(worker, "repeatable read")
    db.rows("""
        do $$ begin
            for n in 1..10001 loop perform pg_current_xact_id(); rollback; end loop;
        end $$
    """)
    db.rows("select pgbaton.pause_tenant('other', 'b', '1 h')")
    with pytest.raises(SerializationFailure, match="may have been paused"):
        worker.rows(CLAIM)
    worker.rollback()
    take_snapshot(worker, "repeatable read")
    assert worker.rows(CLAIM) == [(job,)]
    worker.commit()
