"""A job whose last attempt loses its lease reaches the log and the hooks of a later worker."""

import logging
from datetime import timedelta

import pytest

from pgbaton import Client, Worker

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("burst", [False, True])
@pytest.mark.parametrize("recovered_by", ["the worker", "another session"])
def test_a_final_failure_by_lease_expiry_is_reported(dsn, caplog, recovered_by, burst):
    with Client(dsn) as client:
        client.create_fifo_queue("pictures", max_attempts=1)
        job_id = client.enqueue_job("pictures", {"n": 4}, singleton_key="k")
        client.claim_job_batch("crashed", lease=timedelta(milliseconds=1))
        if recovered_by == "another session":
            assert client.mark_worker_unresponsive("crashed") == 1
    worker = Worker(dsn)
    worker.handler("pictures")(lambda job: None)
    failures = []

    @worker.on_failed_for_good
    def note(failure):
        failures.append((failure.job.id, failure.job.payload, failure.is_final))
        worker.stop()

    worker.run(burst=burst)
    assert failures == [(job_id, {"n": 4}, True)]
    errors = [record for record in caplog.records if record.levelno == logging.ERROR]
    assert [(r.pgbaton_event, r.job_id) for r in errors] == [("failed", job_id), ("fifo", job_id)]
