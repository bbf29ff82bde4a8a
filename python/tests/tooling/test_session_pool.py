"""Nothing of one test reaches the next through a reused backend."""

from contextlib import closing

import pytest
from sampling import seeded
from session_pool import SessionPool


@pytest.fixture
def pool(dsn, conn):
    with closing(SessionPool(dsn, conn, size=2)) as opened:
        yield opened


def test_a_reused_session_has_no_state(pool):
    used = pool.acquire()
    state = """
        select current_user, current_setting('statement_timeout'), to_regclass('scratch'),
            array(select pg_listening_channels()),
            array(select objid from pg_locks where locktype = 'advisory' and pid = pg_backend_pid())
    """
    fresh = used.conn.execute(state, prepare=True).fetchall()
    used.rows("""
        create temporary table scratch (); set statement_timeout = 0; set role pgbaton_worker;
        listen news; notify news; select pg_advisory_lock(1)
    """)
    pool.release(used)
    assert pool.acquire() is used
    assert used.rows(state) == fresh
    assert list(used.conn.notifies(timeout=0)) == []
    pool.release(used)


def test_the_draws_of_a_session_depend_only_on_the_seed_and_the_test(db, conn, request):
    for connection, name in ((db.conn, f"{request.node.nodeid} 1"), (conn, request.node.nodeid)):
        first = connection.execute("select random()").fetchone()
        connection.execute("select setseed(%s)", [seeded(name).random()])
        assert connection.execute("select random()").fetchone() == first


def test_a_busy_or_dead_session_is_not_reused(pool):
    holder, waiter, dead = sessions = [pool.acquire() for _ in range(3)]
    holder.rows("begin; select pg_advisory_xact_lock(1)")
    waiter.start("select pg_advisory_xact_lock(1)").until_blocked(holder)
    holder.rows("select pg_terminate_backend(%s, 30000)", dead.pid)
    for session in reversed(sessions):
        pool.release(session)
    assert all(session.conn.closed for session in sessions)
