"""Calls that began under the advisory key locks of format 2 keep the order of their keys."""

from contextlib import closing

import psycopg
import pytest
from invariants import assert_sound
from routes import FROM_MAIN, routes
from sessions import Session

from pgbaton import _assemble

pytestmark = pytest.mark.slow


@routes(FROM_MAIN[0])
def test_calls_that_wait_for_the_upgrade_take_the_new_locks(route):
    dsn = route.install(route.old, "key_locks")
    with (
        psycopg.connect(dsn, autocommit=True) as observer,
        closing(Session(dsn, observer)) as db,
        closing(Session(dsn, observer)) as single,
        closing(Session(dsn, observer)) as batch,
        closing(Session(dsn, observer)) as worker,
    ):
        db.rows("select pgbaton.create_fifo_queue('q')")
        db.begin("repeatable read")  # leaves release rows
        first = db.enqueue_batch("q", 3, ["a", "b", "c"])
        db.commit()
        with db.conn.transaction():
            db.conn.execute(_assemble.upgrade_statements(_assemble.source_root()).encode())
            users_of_old_locks = db.rows(
                "select proname from pg_proc where strpos(prosrc, 'pgbaton._stripe(') > 0"
                " and not starts_with(proname, '_obsolete_')"
            )
            # Only bodies that were already running can reach this one.
            assert sorted(users_of_old_locks) == [("_lock_stripes",)]
            single.begin("repeatable read")
            batch.begin()
            calls = [
                single.start("select pgbaton.enqueue_job('q', singleton_key => 'a')"),
                batch.start("select pgbaton.enqueue_batch('q', '{1}', '{b}')"),
                worker.start("select pgbaton._pass_released(0)"),
            ]
            for call in calls:
                call.until_blocked(db)
        *second, _ = (call.one() for call in calls)
        third = []
        for key, producer in (("a", single), ("b", batch)):
            call = db.start("select pgbaton.enqueue_job('q', singleton_key => %s)", key)
            call.until_blocked(producer)
            producer.commit()
            third.append(call.one())
        for expected in (first, second, third):
            claimed = worker.claim("q")
            assert set(claimed) == set(expected)
            worker.complete(claimed)
        assert_sound(observer)
