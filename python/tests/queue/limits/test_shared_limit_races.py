"""A limit's capacity is left to an idle worker, beside transactions that are still open."""

import json

import pytest
from internals import idle_workers

pytestmark = pytest.mark.slow

SCOPES = ["queue", "tenant"]


def claim(session, job_type):
    return dict(
        session.rows(
            "select id, lease_token from pgbaton.claim_job_batch(%s, '{q}', array[%s])",
            job_type,
            job_type,
        )
    )


def register(session):
    return session.rows("select * from pgbaton.wait_for_jobs('mail', '{q}', '{mail}')")[0]


@pytest.fixture(params=SCOPES)
def running(request, db, clock):
    """The import that has the only slot. An urgent mail and its idle worker wait for it."""
    db.rows("select pgbaton.create_queue('q', lease => '1 day')")
    if request.param == "tenant":
        db.rows("select pgbaton.set_tenant_mode('q')")
        db.rows("select pgbaton.set_tenant_limits('q', max_running => 1)")
    else:
        db.rows("select pgbaton.set_queue_limits('q', max_running => 1)")
    db.rows("select pgbaton.enqueue_batch('q', '{1,2,3}', job_type => 'import')")
    jobs = claim(db, "import")
    db.rows(
        "select pgbaton.enqueue_job('q', job_type => 'mail', priority => 200, tags => '{urgent}')"
    )
    register(db)
    register(db)
    return jobs


def finish_and_claim(session, jobs, queue=None):
    [(job_id, token)] = jobs.items()
    return dict(
        session.rows(
            """
            select id, lease_token from pgbaton.report_and_claim(
                '[]', 'import', %s,
                completed_ids => array[%s::bigint], completed_tokens => array[%s::bigint]
            ) where kind = 'claimed'
            """,
            json.dumps([{"queue": queue, "job_type": "import"}]),
            job_id,
            token,
        )
    )


def test_the_worker_is_notified_at_the_commit_and_gets_the_slot(db, open_session, running, sound):
    importer, mailer = open_session(), open_session()
    mailer.never_waits()
    channel, _ = register(mailer)
    mailer.conn.execute(f"listen {channel}")
    importer.begin()
    assert finish_and_claim(importer, running) == {}
    assert claim(mailer, "mail") == {}
    register(mailer)
    importer.commit()
    mailer.rows("select 1")
    assert list(mailer.conn.notifies(timeout=0))
    assert len(claim(mailer, "mail")) == 1
    sound()


def test_no_slot_idles_for_a_worker_that_an_open_transaction_is_waking(
    db, open_session, running, sound
):
    producer = open_session()
    producer.begin()
    producer.rows("select pgbaton.enqueue_job('q', job_type => 'mail', priority => 200)")
    db.never_waits()
    assert len(finish_and_claim(db, running)) == 1
    producer.commit()
    sound()


def test_no_slot_idles_for_a_job_that_an_open_transaction_has_locked(
    db, open_session, running, sound
):
    operator = open_session()
    operator.begin()
    operator.rows("select pgbaton.cancel_jobs('{urgent}')")
    db.never_waits()
    assert finish_and_claim(db, running) == {}
    mails = "select from pgbaton.report_and_claim('[]', 'mail', %s) where kind = 'claimed'"
    assert db.rows(mails, '[{"job_type": "mail"}]') == []
    register(db)
    assert len(claim(db, "import")) == 1
    operator.rollback()
    sound()


@pytest.mark.parametrize(
    ("level", "queue"),
    [
        ("read committed", "q"),
        ("read committed", "other"),
        ("repeatable read", "q"),
        ("serializable", "q"),
    ],
)
def test_a_freed_slot_is_announced_by_a_worker_whose_own_jobs_are_locked(
    db, open_session, running, level, queue, sound
):
    db.rows("select pgbaton.create_queue('other')")
    db.rows("select pgbaton.set_queue_limits('other', max_running => 1)")
    db.rows("select pgbaton.enqueue_job('other', job_type => 'import')")
    importer, mailer, holder = open_session(), open_session(), open_session()
    channel, _ = register(mailer)
    mailer.conn.execute(f"listen {channel}")
    holder.begin()
    holder.rows(
        "select pgbaton.cancel_jobs(job_ids => array_agg(id)) from pgbaton.jobs"
        " where job_type = 'import' and state = 'pending'"
    )
    importer.begin(level)
    assert finish_and_claim(importer, running, queue) == {}
    importer.commit()
    mailer.rows("select 1")
    assert list(mailer.conn.notifies(timeout=0))
    assert len(claim(mailer, "mail")) == 1
    holder.rollback()
    sound()


@pytest.mark.parametrize("level", ["repeatable read", "serializable"])
def test_an_older_snapshot_leaves_no_slot_to_a_worker_that_has_gone(
    db, open_session, running, level
):
    importer = open_session()
    db.complete(running)
    importer.begin_with_snapshot(level)
    db.rows("select pgbaton.unregister_worker('mail')")
    assert len(claim(importer, "import")) == 1
    importer.commit()


def test_a_refill_is_left_to_a_worker_that_is_just_returning_its_lane(
    db, open_session, clock, sound
):
    db.rows("select pgbaton.create_queue('q'), pgbaton.set_tenant_mode('q')")
    db.rows("select pgbaton.set_tenant_limits('q', rate_count => 1, rate_interval => '10 s')")
    db.rows("select pgbaton.enqueue_batch('q', '{1,2}', job_type => 'mail', priority => 200)")
    db.rows("select pgbaton.enqueue_job('q', job_type => 'import')")
    assert len(claim(db, "mail")) == 1
    assert [register(db)[1].total_seconds() for _ in range(3)][-1] == 10
    clock.advance("10 seconds")
    mailer = open_session()
    mailer.begin()
    register(mailer)
    db.never_waits()
    assert claim(db, "import") == {}
    mailer.commit()
    assert len(claim(mailer, "mail")) == 1
    sound()


def test_a_worker_that_its_own_registration_wakes_is_registered_again(db, running, clock):
    """Its maintenance makes a mail due, which still has to wait for the slot."""
    db.rows("select pgbaton.enqueue_job('q', job_type => 'mail', delay => '1 s')")
    register(db)
    clock.advance("1 second")
    register(db)
    assert idle_workers(db.conn) == 1
