"""A worker prepares its calls on a direct connection, and an upgrade may change their columns."""

import pytest
from workers import running, wait_until

from pgbaton import Worker


@pytest.fixture
def dsn(own_dsn):
    return own_dsn


def test_a_worker_survives_a_new_result_column(dsn, client, conn):
    seen = []
    worker = Worker(dsn)
    worker.handler("orders")(lambda job: seen.append(job.id))
    ids = client.enqueue_batch("orders", range(20), ["k"] * 20)
    [(source,)] = conn.execute("select pg_get_functiondef('pgbaton.report_and_claim'::regproc)")
    wider = source.replace("is_reserved boolean)", "is_reserved boolean, extra integer)")
    wider = wider.replace(", c.*", ", c.*, 0")

    with running(worker):
        wait_until(lambda: client.get_job(ids[-1]).state == "completed")
        conn.execute(f"alter function pgbaton.report_and_claim rename to earlier; {wider}")
        ids += client.enqueue_batch("orders", range(2), ["k"] * 2)
        wait_until(lambda: client.get_job(ids[-1]).state == "completed")
    assert seen == ids
