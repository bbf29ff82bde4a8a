"""A database with many daily partitions keeps all of its jobs, and has no such partition left."""

import psycopg
import pytest
from invariants import assert_sound
from routes import FROM_MAIN, routes

CLOCK = (
    "create or replace function pgbaton._now() returns timestamptz language sql volatile"
    " as $$ select clock_timestamp() + interval '{} hours' $$"
)
QUEUES = """
    select pgbaton.create_queue('mail', retention => '2 years', lease => '1 year'),
        pgbaton.create_fifo_queue('orders', retention => '2 years', lease => '1 year'),
        pgbaton.create_fifo_queue('blocked', retention => '2 years', max_attempts => 1)
"""
A_DAY = """
    select pgbaton.run_maintenance();
    select pgbaton.enqueue_batch('mail', array_fill('{day}'::jsonb, array[30]));
    select pgbaton.complete_job(id, lease_token => lease_token, result => '{day}')
    from pgbaton.claim_job_batch('w', array['mail'], batch_size => 30);
    select pgbaton.enqueue_job('mail', delay => '10 years', dedup_id => '{day}');
    select pgbaton.enqueue_job('blocked', singleton_key => '{day}') from generate_series(1, 2);
    select pgbaton.fail_job(id, 'broke on {day}', lease_token)
    from pgbaton.claim_job_batch('w', array['blocked']);
"""
KNOWN = """
    select j.id, j.queue, j.state::text, j.payload, j.singleton_key, j.created_at, j.last_error,
        j.attempt, j.finished_at, (select r.result from pgbaton.job_report as r where r.job_id = j.id)
    from pgbaton.jobs as j where j.id <= %s order by j.id
"""  # noqa: E501
PARTITIONS = "select count(*) from pg_tables where tablename ~ '^job.*_[0-9]{8}$'"
WRITTEN = "select lo, coalesce(first_xid::xid, {})::text from pgbaton.job_history order by lo"
MOVE = "select pgbaton._move_jobs(now(), pgbaton._day(now()), %s::bigint[])"
TOTALS = "select sum(completed), sum(failed_attempts) from pgbaton.job_totals(max_age => '0')"


@routes(FROM_MAIN[0])
@pytest.mark.parametrize(
    "days", [6, pytest.param(120, marks=[pytest.mark.proof, pytest.mark.timeout(900)])]
)
def test_an_aged_database_upgrades_without_loss(route, days):
    dsn = route.install(route.old, "aged")
    with psycopg.connect(dsn, autocommit=True) as conn:
        conn.execute("set jit = off")
        conn.execute(QUEUES)
        for day in range(-20 - days, -20):
            conn.execute(CLOCK.format(24 * day))
            conn.execute(A_DAY.format(day=day))
        assert conn.execute(TOTALS).fetchone() == (30 * days, days)
        conn.execute(CLOCK.format(0))
        [(last,)] = conn.execute("select max(id) from pgbaton.job")
        known = conn.execute(KNOWN, [last]).fetchall()
        assert len(known) == 33 * days
        assert conn.execute(PARTITIONS).fetchone()[0] > 4 * days
        written = conn.execute(WRITTEN.format("xmin")).fetchall()
        route.upgrade(dsn)
        assert conn.execute(WRITTEN.format("first_xid::xid")).fetchall() == written
        assert conn.execute(PARTITIONS).fetchone() == (0,)
        assert conn.execute(KNOWN, [last]).fetchall() == known
        assert conn.execute(TOTALS).fetchone() == (30 * days, days)
        assert_sound(conn)


@routes("0.8.0 plain")
def test_jobs_that_maintenance_had_moved_get_their_day_back(route):
    dsn = route.install(route.old, "moved")
    today = """select job_ids from pgbaton.find_jobs(
        jsonb_build_object('created_after', now() - interval '1 hour'), 1000
    )"""
    with psycopg.connect(dsn, autocommit=True) as conn:
        conn.execute(QUEUES)
        conn.execute(A_DAY.format(day=0))
        [(ids,)] = conn.execute(today)
        conn.execute(MOVE, [sorted(ids)])
        assert conn.execute("select from pgbaton.job where day < '1500-01-01'").rowcount == 33
        known = conn.execute(KNOWN, [max(ids)]).fetchall()
        route.upgrade(dsn)
        assert conn.execute(today).fetchone() == (ids,)
        assert conn.execute(KNOWN, [max(ids)]).fetchall() == known
        assert_sound(conn)
