"""In format 2 a replaced parent blocked its children. After an upgrade they follow the new job."""

from contextlib import closing

import psycopg
from invariants import assert_sound
from routes import FROM_MAIN, routes
from sessions import Session

REPLACE = "select pgbaton.enqueue_job('q', dedup_id => 'd', on_duplicate => 'replace', delay => %s)"


@routes(FROM_MAIN[0])
def test_a_blocked_child_runs_after_the_replacement(route):
    dsn = route.install(route.old, "replaced_parent")
    with psycopg.connect(dsn, autocommit=True) as observer, closing(Session(dsn, observer)) as db:
        db.rows("select pgbaton.create_queue('q')")
        parent = db.one(REPLACE, "1 hour")
        child = db.one("select pgbaton.enqueue_job('q', after => array[%s::bigint])", parent)
        replacement = db.one(REPLACE, "0")
        claimed = db.claim("q")
        assert list(claimed) == [replacement]
        assert db.rows("select child_id from pgbaton.job_wait where blocked_at is not null") == [
            (child,)
        ]
        assert db.rows("select from pgbaton.baton_release") == []

        route.upgrade(dsn)

        assert not db.claim("q")
        db.complete(claimed)
        assert list(db.claim("q")) == [child]
        assert_sound(observer)
