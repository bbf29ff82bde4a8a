"""The autoscaling query asks only for workers that would get jobs."""

from pathlib import Path
from uuid import uuid4

import pytest
from psql_pages import steps

from pgbaton import Client

pytestmark = pytest.mark.slow

PAGE = Path(__file__).parents[3] / "docs" / "recipes.md"
QUEUE = "order-events"


def test_it_respects_pauses_and_max_running(conn):
    [query] = (step.statements for step in steps(PAGE) if "as workers" in step.statements)
    role, producer = (f"role_{uuid4().hex}" for _ in range(2))

    def workers():
        with conn.transaction(force_rollback=True):
            conn.execute(f"set local role {role}")
            return conn.execute(query).fetchone()[0]

    with conn.transaction(force_rollback=True):
        client = Client(connection=conn)
        client.create_fifo_queue(QUEUE)
        conn.execute(f"create role {role} in role pgbaton_monitor")
        conn.execute(f"create role {producer}")
        client.grant_queue(producer, QUEUE, "enqueue")  # from now on, calls check their caller
        client.enqueue_batch(QUEUE, range(120), [str(n % 60) for n in range(120)])
        assert workers() == 6
        for key in range(10):
            client.pause_key(QUEUE, str(key))
        assert workers() == 5
        client.set_queue_limits(QUEUE, max_running=25)
        assert workers() == 3
        client.claim_job_batch("w", [QUEUE], batch_size=15)
        client.pause_queue(QUEUE)
        assert workers() == 2
