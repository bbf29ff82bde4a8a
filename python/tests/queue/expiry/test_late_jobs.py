"""The client logs a warning for each call that makes a job due at or after its deadline."""

from datetime import UTC, datetime, timedelta

import pytest

from pgbaton import Client

DEADLINE = datetime(2100, 1, 1, tzinfo=UTC)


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
@pytest.mark.parametrize(("seconds_late", "warnings"), [(-1, 0), (0, 1)])
@pytest.mark.parametrize(
    "call",
    [single, batch, listed, rescheduled, replacement, replacement_that_inherits_its_due_time],
)
def test_a_job_that_cannot_start_is_logged(db, caplog, call, policy, seconds_late, warnings):
    client = Client(connection=db.conn)
    client.create_queue("q", policy)
    db.take_keys_as_labels()
    call(client, DEADLINE + timedelta(seconds=seconds_late))
    assert ["will expire without starting" in text for text in caplog.messages] == [True] * warnings
