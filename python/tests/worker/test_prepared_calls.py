"""Workers and clients prepare their calls, and an upgrade may add columns to the results."""

import pytest
from workers import running, wait_until

from pgbaton import Client, Worker

pytestmark = pytest.mark.slow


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


def test_a_client_survives_a_new_result_column(conn):
    conn.prepare_threshold = 0
    client = Client(connection=conn)
    client.create_queue("wide")
    job = client.enqueue_job("wide")
    before = client.get_job(job)
    conn.execute("alter type pgbaton.job_info add attribute extra integer")
    assert client.get_job(job) == before
