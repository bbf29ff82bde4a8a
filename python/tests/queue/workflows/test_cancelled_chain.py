"""A failure cancels the next step, and that releases the step which always runs."""

import pytest

from pgbaton import Client

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("idle", ["0 s", "1 s"])
def test_a_claim_follows_a_cancellation_however_long_the_session_was_idle(db, clock, idle):
    client = Client(connection=db.conn)
    client.create_queue("trips", max_attempts=1)
    hotel = client.enqueue_job("trips")
    card = client.enqueue_job("trips", after=[hotel], on_failed="cancel")
    undo = client.enqueue_job("trips", after=[card], on_failed="run")
    [job] = client.claim_job_batch("w", ["trips"])
    client.fail_job(job.id, "full", job.lease_token)
    clock.advance(idle)
    assert [job.id for job in client.claim_job_batch("w", ["trips"])] == [undo]
