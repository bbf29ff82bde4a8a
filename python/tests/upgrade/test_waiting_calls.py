"""A call that waits for the upgrade continues in its old body, and does not fail for that."""

import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import frozen
import psycopg
import pytest
from load import wait_until
from routes import routes
from whole_contract import tables
from writing_calls import SCENE, calls

from pgbaton import _assemble

pytestmark = pytest.mark.timeout(300)

# The calls share their jobs, so they may be refused, or run into each other.
REFUSALS = re.compile("PB...|22...|40001|40P01|55000|55P03")
WAITING = "select count(*) from pg_locks where locktype = 'relation' and not granted"
VIEWS = "select 'pgbaton.' || viewname from pg_views where schemaname = 'pgbaton'"


def failures_of(statements, dsn, change):
    """Starts each call, commits the change while they wait, and returns the failures by name."""
    with ExitStack() as stack:
        threads = stack.enter_context(ThreadPoolExecutor(len(statements)))
        upgrader = stack.enter_context(psycopg.connect(dsn))
        upgrader.execute(SCENE)
        [(scene,)] = upgrader.execute("select public.scene('q', 'fifo', true, 'a full tenant')")
        upgrader.commit()

        def call(statement):
            with psycopg.connect(dsn) as conn:
                conn.execute(statement, {**scene, "n": "5"})
                conn.rollback()

        def running():
            return {name: future for name, future in started.items() if not future.done()}

        # The views too, as the upgrade does: a call that held one would deadlock with it.
        views = [name for (name,) in upgrader.execute(VIEWS)]
        upgrader.execute(f"lock table {', '.join([*tables(upgrader), *views])}")
        started = {name: threads.submit(call, statement) for name, statement in statements.items()}
        wait_until(
            lambda: upgrader.execute(WAITING).fetchone()[0] == len(running()), "the calls to wait"
        )
        waiting = running()  # without the calls that the earlier version lacks
        assert len(waiting) > 0.8 * len(statements)
        upgrader.execute(change)
        upgrader.commit()
    errors = {name: future.exception() for name, future in waiting.items()}
    return {
        name: f"{error.sqlstate} {error}"
        for name, error in errors.items()
        if error and not REFUSALS.fullmatch(error.sqlstate or "")
    }


@routes(f"{frozen.LAST} plain")
def test_every_call_that_writes_outlasts_the_upgrade(route):
    upgrade = _assemble.upgrade_statements(route.tree).encode()
    assert failures_of(dict(calls()), route.install(route.old, "waiting"), upgrade) == {}


def test_a_new_field_of_a_row_that_is_built_by_position_is_noticed(dsn):
    call = {"delayed": "select pgbaton.enqueue_job(%(beside)s, delay => '1 hour')"}
    change = "alter type pgbaton.enqueue_request add attribute jitter interval"
    assert failures_of(call, dsn, change)["delayed"].startswith("42846")
