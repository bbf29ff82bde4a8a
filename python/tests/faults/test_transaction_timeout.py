"""Maintenance takes only a share of transaction_timeout, which ends the session when it is spent.

No timeout expires here: _time_left says how much is left.
"""

import pytest

CLOCK = (
    "create or replace function pgbaton._now() returns timestamptz language sql volatile"
    " as $$ select clock_timestamp() + interval '20 days' $$"
)
NO_TIME = (
    "create or replace function pgbaton._time_left() returns interval language sql volatile"
    " as $$ select interval '1 microsecond' $$"
)
JOBS = 100
# What makes a backlog, and the figure of run_maintenance that counts it.
BACKLOGS = {
    "jobs_expired": """
        select pgbaton.enqueue_job('mail');
        select pgbaton.complete_job(id, null, lease_token) from pgbaton.claim_job_batch('w')
    """,
    "dead_letters_expired": """
        select pgbaton.enqueue_job('mail');
        select pgbaton.fail_job(id, 'no', lease_token, false) from pgbaton.claim_job_batch('w')
    """,
    "made_due": "select pgbaton.enqueue_job('mail', delay => '1 day')",
    "recovered": "select pgbaton.enqueue_job('mail'); select pgbaton.claim_job_batch('w')",
}


def maintain(conn):
    done = conn.execute("select pgbaton.run_maintenance()").fetchone()[0]
    assert "failed" not in done
    return done


@pytest.mark.parametrize("figure", BACKLOGS)
def test_each_call_does_a_part_and_reaches_the_schedules(conn, figure):
    conn.execute(
        "select pgbaton.create_queue('mail', dead_letter_retention => '1 day', lease => '1 day')"
    )
    conn.execute("select pgbaton.create_queue('ticks')")
    conn.execute("select pgbaton.create_schedule('tick', queue => 'ticks', cron => '@weekly')")
    for _ in range(JOBS):
        conn.execute(BACKLOGS[figure])
    conn.execute(CLOCK)
    conn.execute(NO_TIME)
    first = maintain(conn)
    assert 0 < first[figure] < JOBS
    assert first["scheduled"] == 1
    assert first[figure] + sum(maintain(conn)[figure] for _ in range(JOBS // 16)) == JOBS


def test_the_time_left_is_that_of_the_transaction(conn):
    left = "select extract(epoch from pgbaton._time_left() + (clock_timestamp() - now()))"
    assert conn.execute(left).fetchone() == (None,)
    setting = (
        "select set_config(name, '1h', false) from pg_settings where name = 'transaction_timeout'"
    )
    if conn.execute(setting).rowcount:  # PostgreSQL 17 and later
        with conn.transaction():
            assert conn.execute(left).fetchone()[0] == pytest.approx(3600, abs=60)
