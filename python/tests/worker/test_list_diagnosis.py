"""A worker's heartbeats tell the database how long its lists may fill."""

from datetime import timedelta

import pytest
from workers import running, wait_until

from pgbaton import Worker

pytestmark = pytest.mark.slow


def test_a_list_that_is_filling_is_no_finding(dsn, client):
    client.set_setting("longest_wait", "1 ms")
    job_id = client.enqueue_job("mail", job_type="digest")
    worker = Worker(dsn)
    worker.batch_handler("mail", job_type="digest", max_size=5, max_wait=timedelta(hours=1))(
        lambda jobs: None
    )
    worker.handler("mail")(lambda job: None)
    with running(worker):
        wait_until(lambda: "list" in [found.kind for found in client.findings()], "a note")
        [cause] = client.wait_causes(job_id)
        assert (cause.kind, cause.until is not None) == ("list", True)
        statuses = {check.check_name: check.status for check in client.health()}
    assert statuses["waiting jobs"] == "ok"
