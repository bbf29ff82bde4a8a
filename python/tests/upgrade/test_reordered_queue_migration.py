"""A dead letter that its key had passed before the upgrade keeps its position when retried."""

from contextlib import closing

import psycopg
from invariants import assert_sound
from routes import FROM_MAIN, routes
from sessions import Session


@routes(FROM_MAIN[0])
def test_a_retried_job_runs_before_the_rest_of_its_key(route):
    dsn = route.install(route.old, "reordered")
    with psycopg.connect(dsn, autocommit=True) as observer, closing(Session(dsn, observer)) as db:
        db.rows("select pgbaton.create_fifo_queue('q', 'continue', max_attempts => 1)")
        db.rows("select pgbaton.create_fifo_queue('untouched')")
        first, *_ = db.enqueue_batch("q", 3, ["k"] * 3)
        db.rows("select pgbaton.fail_job(%s, 'no', %s)", first, db.claim("q")[first])
        second = db.claim("q")
        db.rows("select pgbaton.update_queue('q', on_exhausted => 'block')")

        route.upgrade(dsn)

        assert db.rows("select name from pgbaton.queue where is_reordered") == [("q",)]
        db.rows("select pgbaton.retry_job('q', %s)", first)
        assert db.complete(second) == ["ok"]
        assert list(db.claim("q")) == [first]
        assert_sound(observer)
