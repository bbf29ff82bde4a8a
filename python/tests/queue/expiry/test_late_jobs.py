"""No call makes a job due at or after its deadline."""

from datetime import UTC, datetime, timedelta

import pytest
from psycopg.errors import InvalidParameterValue

from pgbaton import Client

DEADLINE = datetime(2100, 1, 1, tzinfo=UTC)
SECOND = timedelta(seconds=1)


def replace(client, **options):
    return client.enqueue_job(
        "q", singleton_key="k", dedup_id="d", on_duplicate="replace", **options
    )


def single(client, run_at):
    client.enqueue_job("q", singleton_key="k", run_at=run_at, expires_at=DEADLINE)


def batch(client, run_at):
    client.enqueue_batch("q", [1, 2], ["k", "l"], run_at=run_at, expires_at=DEADLINE)


def listed(client, run_at):
    client.enqueue_jobs("q", [{"singleton_key": "k", "run_at": run_at, "expires_at": DEADLINE}])


def rescheduled(client, run_at):
    client.reschedule_job(
        "q", client.enqueue_job("q", singleton_key="k", expires_at=DEADLINE), run_at
    )


def replacement(client, run_at):
    replace(client)
    replace(client, run_at=run_at, expires_at=DEADLINE)


def replacement_that_inherits_its_due_time(client, run_at):
    replace(client, run_at=run_at)
    replace(client, expires_at=DEADLINE)


@pytest.mark.parametrize("policy", ["standard", "fifo"])
@pytest.mark.parametrize(
    "call",
    [single, batch, listed, rescheduled, replacement, replacement_that_inherits_its_due_time],
)
def test_a_job_that_cannot_start_is_refused(db, call, policy):
    client = Client(connection=db.conn)
    client.create_queue("q", policy)
    db.take_keys_as_labels()
    with db.conn.transaction(force_rollback=True):
        call(client, DEADLINE - SECOND)
    with pytest.raises(InvalidParameterValue, match="deadline"):
        call(client, DEADLINE)


def test_a_child_may_have_a_deadline(db):
    client = Client(connection=db.conn)
    client.create_queue("q")
    child = {"after": [client.enqueue_job("q")], "expires_at": DEADLINE}
    ids = [client.enqueue_job("q", **child), *client.enqueue_jobs("q", [child, child])]
    jobs = client.list_jobs(client.find_jobs({"queue": "q"}).job_ids)
    assert len(ids) == sum(job.expires_at is not None for job in jobs) == 3


def test_a_bulk_action_passes_over_the_jobs_that_could_not_start(db):
    client = Client(connection=db.conn)
    client.create_queue("q")
    deadlines = [None, DEADLINE, DEADLINE + SECOND]
    ids = [client.enqueue_job("q", expires_at=deadline) for deadline in deadlines]
    step = client.act_on_jobs("reschedule", {"queue": "q"}, run_at=DEADLINE)
    assert (step.done, step.passed_over) == (2, 1)
    assert list(db.claim("q", 3)) == [ids[1]]


def test_a_retrying_job_is_not_corrected_after_its_deadline(db, clock):
    client = Client(connection=db.conn)
    client.create_queue("q")
    job = client.enqueue_job("q", "old", expires_in="1 minute")
    client.fail_job(job, "no", db.claim("q")[job])
    clock.advance("1 minute")
    with pytest.raises(InvalidParameterValue, match="deadline"):
        client.retry_with_payload("q", job, "new")
    assert client.get_job(job).payload == "old"
