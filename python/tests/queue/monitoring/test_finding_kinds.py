"""Every kind of finding has a case that raises it, and every alert one that begins and ends it."""

from __future__ import annotations

import threading
from contextlib import ExitStack, contextmanager

import psycopg
import pytest
from polling import poll
from psycopg import sql
from sessions import Clock

pytestmark = pytest.mark.slow

HELPERS = """
set search_path = public, pgbaton;
create function skip(step interval) returns void language sql as $$
    update public.clock set instant = instant + step $$;
create function elapse(step interval) returns void language sql as $$
    select skip(step); select run_maintenance() $$;
create function add(queue text, jobs integer, type text default 'post') returns void
language sql as $$
    select enqueue_job(queue, to_jsonb(gen_random_uuid()), job_type => type,
        singleton_key => case queue when 'f' then 'k' end)
    from generate_series(1, jobs) $$;
create function work(queue text, outcome jsonb default '{}', worker text default 'w',
    run interval default '0') returns void language plpgsql as $$
declare
    v_outcomes constant jsonb := (
        select jsonb_agg(jsonb_build_object('job_id', id, 'lease_token', lease_token) || outcome)
        from claim_job_batch(worker, array[queue], batch_size => 1000));
begin
    perform skip(run);
    perform from report_and_claim(coalesce(v_outcomes, '[]'));
end $$;
create function fail(queue text, worker text default 'w') returns void language sql as $$
    select work(queue, '{"outcome": "failed", "error_message": "down"}', worker) $$;
create function snooze(queue text) returns void language sql as $$
    select work(queue, '{"outcome": "deferred", "run_in": "9 minutes"}'), elapse('8 minutes') $$;
create function beat() returns void language sql as $$
    select worker_heartbeat('w', 1, '{}', '[{"queue": "q"}, {"queue": "f"}]') $$;
create function hold(queue text) returns void language sql as $$
    select count(*) from claim_job_batch('w', array[queue], batch_size => 1, lease => '1 day') $$;
create function steady() returns void language plpgsql as $$
begin
    for i in 1..20 loop
        perform elapse('2 minutes'), add('q', 1), work('q');
    end loop;
end $$;
create function cancel_all(queue text) returns void language sql as $$
    select cancel_jobs(job_ids => (find_jobs(jsonb_build_object('queue', queue))).job_ids) $$;
select create_queue('q', retry_delay => '1 minute', retry_backoff => false),
    create_fifo_queue('f', retry_delay => '1 hour', retry_backoff => false), run_maintenance();
"""
CRASH = "hold('q'), mark_worker_unresponsive('w'), elapse('1 minute')"
DEAD = "enqueue_job('q', max_attempts => 1), fail('q')"
SNOOZES = "snooze('{0}'), elapse('1 minute'), " * 2 + "snooze('{0}')"

ALERTS = {
    "lost leases": (f"add('q', 1), {CRASH}, {CRASH}", CRASH, "cancel_all('q')"),
    "failures": (
        "add('q', 20), fail('q'), elapse('299 s'), fail('q')",
        "elapse('61 s'), fail('q')",
        "elapse('1 minute'), work('q')",
    ),
    "no worker": ("add('q', 1), elapse('15 minutes')", "elapse('1 s')", "work('q')"),
    "backlog": (
        "add('q', 2), hold('q'), elapse('15 minutes'), beat()",
        "elapse('1 s')",
        "work('q')",
    ),
    "limit": (
        "set_queue_limits('q', rate_count => 1, rate_interval => '1 day'), add('q', 2), work('q'),"
        " elapse('15 minutes'), beat()",
        "elapse('1 s')",
        "set_queue_limits('q', reset => '{all}'), work('q')",
    ),
    "expired after failing": (
        "enqueue_job('q', expires_in => '90 s'), fail('q')",
        "elapse('2 minutes')",
        "elapse('15 minutes')",
    ),
    "snoozes": (
        "add('f', 2), snooze('f'), elapse('1 minute'),"
        """ work('f', '{"outcome": "deferred", "run_in": "1 hour"}'), elapse('6 minutes')""",
        "elapse('1 s')",
        "cancel_all('f')",
    ),
    "paused queue": (
        "add('q', 1), pause_queue('q'), elapse('3599 s')",
        "elapse('2 s')",
        "resume_queue('q'), work('q')",
    ),
    "long job": (
        "add('f', 2), hold('f'), elapse('15 minutes')",
        "elapse('1 s')",
        "mark_worker_unresponsive('w'), work('f'), work('f')",
    ),
    "blocked keys": (
        "add('f', 2), fail('f'), elapse('15 minutes')",
        "elapse('1 s')",
        "elapse('1 hour'), work('f'), work('f')",
    ),
    "blocked jobs": (
        "enqueue_job('f', singleton_key => 'k', after => array[enqueue_job('q')]), add('f', 1)",
        "cancel_all('q'), elapse('1 s')",
        "cancel_all('f')",
    ),
    "schedule": (
        "declare_schedule('often', 'q', '* * * * *'), elapse('2 minutes')",
        "elapse('61 s')",
        "drop_schedule('often'), work('q')",
    ),
    "dead letters": ("1", f"{DEAD}, elapse('3599 s')", "elapse('1 s')"),
    "maintenance": (
        "enqueue_job('q', delay => '1 day'), skip('1 hour')",
        "skip('1 s')",
        "run_maintenance()",
    ),
    "id headroom": (
        "setval('position_seq', 8e18::bigint)",
        "setval('position_seq', 9e18::bigint)",
        "setval('position_seq', 1000)",
    ),
    "sequences": (
        "add('q', 3), work('q')",
        "setval('job_id_seq', 1)",
        "repair_sequences()",
    ),
}
"""By kind: calls that stop just short of the alert, those that begin it, and those that end it."""

NOTES = {
    "silent worker": "add('q', 1), beat(), hold('q'), elapse('3 minutes')",
    "tenant failures": "set_tenant_mode('q'), (select count(enqueue_job('q', tags => '{tenant:a}'))"
    " from generate_series(1, 3)), fail('q'), elapse('16 minutes'), fail('q'), skip('1 s'),"
    " add('q', 1, ''), work('q')",
    "timed pause": """add('q', 1), work('q', '{"outcome": "deferred", "run_in": "1 hour","""
    """ "pause": "queue"}'), add('q', 1)""",
    "paused key": "add('f', 1), pause_key('f', 'k')",
    "delayed keys": "enqueue_job('f', singleton_key => 'k', delay => '1 day'), add('f', 1),"
    " elapse('16 minutes')",
    "snoozing jobs": "add('q', 3), " + SNOOZES.format("q"),
    "skipped runs": "create_queue('one', 'exclusive'), enqueue_job('one'),"
    " create_schedule('often', 'one', '* * * * *'), elapse('16 minutes')",
    "stopped": "steady(), skip('40 minutes')",
    "expired": "enqueue_job('q', expires_in => '1 s'), elapse('1 minute')",
    "ended leases": "add('q', 1), hold('q'), skip('2 days')",
    "clock": "skip('-1 hour')",
    "setting": "set_config('pgbaton.longest_wait', 'soon', false)",
    "retries": "add('q', 1), fail('q')",
    "paused schedule": "create_schedule('often', 'q', '* * * * *'), pause_schedule('often'),"
    " elapse('1 hour')",
    "list": "add('q', 1), elapse('16 minutes'), worker_heartbeat('w', 1, '{}',"
    """ '[{"queue": "q", "job_type": "post", "min_jobs": 3, "max_wait": "3 hours"}]')""",
    "old dead letters": f"{DEAD}, elapse('1 hour')",
}

SERVER = "_server_readings"
READINGS = {
    "transaction ids": (SERVER, "age(d.datfrozenxid)", "1700000001"),
    "notify queue": (SERVER, "pg_notification_queue_usage()", "0.51"),
    "standbys": (SERVER, "age(r.backend_xmin), null\n    from pg_stat_replication as r",
        "100000001, null from (values ('s', 1, '3'::xid))"
        " as r (application_name, pid, backend_xmin)"),
    "replication slots": (SERVER, "age(coalesce(s.xmin, s.catalog_xmin)), null\n"
        "    from pg_replication_slots as s",
        "100000001, null from (values ('s')) as s (slot_name)"),
    "dead rows": (SERVER, "sum(pg_stat_get_dead_tuples(t.id))", "10000001"),
    "prepared transactions": (SERVER, "pg_prepared_xacts as p", "(select 'g' as gid,"
        " at - interval '61 minutes' as prepared, current_database() as database) as p"),
    "broken keys": ("_find_repairs", "'set_aside'", "'pause_queue'"),
}  # fmt: skip
"""States that a test server cannot reach soon: the function, what it reads, and a stand-in."""


def until_waiting(conn, other):
    waits = "select from pg_locks where pid = %s and waitstart is not null"
    poll(lambda: conn.execute(waits, [other.info.backend_pid]).fetchall(), 30)


@contextmanager
def reading(conn, function, text, stand_in):
    [(source,)] = conn.execute("select pg_get_functiondef(%s::regproc)", [function])
    assert text in source
    conn.execute("select pause_queue('q'), resume_queue('q')")
    conn.execute(source.replace(text, stand_in))
    yield
    conn.execute(source)


@contextmanager
def read_only(conn, dsn):
    name = sql.Identifier(conn.info.dbname)
    conn.execute(sql.SQL("alter database {} set default_transaction_read_only = on").format(name))
    yield
    conn.execute(sql.SQL("alter database {} reset default_transaction_read_only").format(name))


@contextmanager
def privileges(conn, dsn):
    """A restore without privileges creates functions anew, which opens them to everybody."""
    [(source,)] = conn.execute("select pg_get_functiondef('pgbaton._quoted'::regproc)")
    conn.execute(f"drop function pgbaton._quoted; {source}")
    yield
    conn.execute("revoke execute on function pgbaton._quoted from public")


@contextmanager
def transaction(conn, dsn, statement, minutes):
    with psycopg.connect(dsn) as other:
        other.execute(statement)
        conn.execute("select skip(%s * interval '1 minute')", [minutes])
        yield
        other.rollback()


@contextmanager
def waiting_producer(conn, dsn):
    enqueue = "select pgbaton.enqueue_job('f', singleton_key => 'k')"
    conn.execute(f"{enqueue}, work('f')")
    with psycopg.connect(dsn) as waiter:
        thread = threading.Thread(target=waiter.execute, args=[enqueue])
        with transaction(conn, dsn, enqueue, 16):
            thread.start()
            until_waiting(conn, waiter)
            yield
        thread.join()
        waiter.rollback()


@contextmanager
def changing_queue(conn, dsn):
    """It waits for an open claim."""
    conn.execute("select add('q', 2), set_queue_limits('q', max_running => 9)")
    with psycopg.connect(dsn) as operator:
        with transaction(conn, dsn, "select pgbaton.claim_job_batch('w', batch_size => 1)", 0):
            operator.pgconn.send_query(b"select pgbaton.set_queue_limits('q', max_running => 1)")
            until_waiting(conn, operator)
            yield
        while operator.pgconn.get_result():
            pass


SESSIONS = {
    "read-only": read_only,
    "privileges": privileges,
    "open transaction": waiting_producer,
    "oldest snapshot": lambda conn, dsn: transaction(conn, dsn, "select pg_current_xact_id()", 61),
    "queue change": changing_queue,
}


@pytest.fixture
def scene(conn):
    with Clock(conn):
        conn.execute(HELPERS)
        yield conn


def harms(conn):
    return dict(conn.execute("select kind, harm from pgbaton._finding_kinds()").fetchall())


def is_alert(conn, kind):
    """None if there is no such finding. The alarms, checks and severities must agree."""
    [(found,)] = conn.execute("select bool_or(is_alert) from findings() where kind = %s", [kind])
    alarms = conn.execute("select distinct harm from alarms() where kind = %s", [kind]).fetchall()
    assert alarms == ([(harms(conn)[kind],)] if found else [])
    [(is_bad, is_critical, has_alarm)] = conn.execute(
        "select bool_or(status = 'bad'), 'critical' in (select severity from findings()),"
        " exists (select from alarms()) from health()"
    )
    assert is_bad == is_critical == has_alarm
    return found


def test_an_alert_of_any_kind_makes_a_check_bad(conn):
    assert not conn.execute(
        "select k.kind from pgbaton._finding_kinds() as k where k.harm is not null and not exists ("
        " select from pgbaton._checks_of(array[pgbaton._finding(k.kind, null, null, '',"
        " is_alert => true)]) where status = 'bad')"
    ).fetchall()


def test_every_kind_has_a_case(conn):
    kinds = harms(conn)
    assert sorted(kinds) == sorted([*ALERTS, *NOTES, *READINGS, *SESSIONS])
    assert [kind for kind in NOTES if kinds[kind]] == []
    assert [kind for kind in ALERTS if not kinds[kind]] == []


@pytest.mark.parametrize("kind", ALERTS)
def test_an_alert_begins_at_its_threshold_and_ends(scene, kind):
    for calls, expected in zip(ALERTS[kind], (False, True, False), strict=True):
        scene.execute(f"select {calls}")
        assert bool(is_alert(scene, kind)) == expected, calls


@pytest.mark.parametrize("kind", NOTES)
def test_a_note_appears_and_is_no_alert(scene, kind):
    assert is_alert(scene, kind) is None
    scene.execute(f"select {NOTES[kind]}")
    assert is_alert(scene, kind) is False


@pytest.mark.parametrize("kind", [*READINGS, *SESSIONS])
def test_a_state_of_the_server_is_reported_while_it_lasts(scene, dsn, kind):
    with ExitStack() as stack:
        state = reading(scene, *READINGS[kind]) if kind in READINGS else SESSIONS[kind](scene, dsn)
        stack.enter_context(state)
        assert is_alert(scene, kind) is (harms(scene)[kind] is not None)
    assert is_alert(scene, kind) is None


def test_a_role_that_only_reads_is_no_outage(scene):
    scene.execute("set default_transaction_read_only = on")
    assert is_alert(scene, "read-only") is None
    scene.execute("reset default_transaction_read_only")


def test_a_vacuum_is_no_long_transaction(scene, dsn):
    scene.execute("create table large as select generate_series(1, 300000) as id")
    with psycopg.connect(dsn, autocommit=True) as other:
        other.execute("set vacuum_cost_delay = 100; set vacuum_cost_limit = 1")
        other.pgconn.send_query(b"vacuum large")
        runs = "select from pg_stat_progress_vacuum where pid = %s"
        poll(lambda: scene.execute(runs, [other.info.backend_pid]).fetchall(), 30)
        scene.execute("select skip('61 minutes')")
        found = is_alert(scene, "oldest snapshot")
        assert scene.execute(runs, [other.info.backend_pid]).fetchall()
        other.cancel()
        while other.pgconn.get_result():
            pass
    assert found is None


def test_handlers_behind_a_lock_are_traced_to_its_holder(scene, dsn):
    scene.execute("select add('q', 2), hold('q')")
    with psycopg.connect(dsn) as report, psycopg.connect(dsn) as handler:
        report.execute("select pg_advisory_xact_lock(1)")
        handler.pgconn.send_query(b"select pg_advisory_xact_lock(1)")
        until_waiting(scene, handler)
        scene.execute("select elapse('20 minutes'), beat()")
        first = scene.execute("select action, arguments from findings()").fetchone()
        assert first == ("pg_terminate_backend", {"pid": report.info.backend_pid})
        report.rollback()
        while handler.pgconn.get_result():
            pass
