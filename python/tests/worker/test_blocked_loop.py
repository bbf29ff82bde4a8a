"""A worker whose event loop is blocked leaves async jobs in the queue."""

import asyncio
import threading
import time
from datetime import timedelta

import pytest
from workers import PATIENCE, consumer_of, running, wait_for_state, wait_until

from pgbaton import Counts, Worker

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def impatient(monkeypatch):
    monkeypatch.setattr("pgbaton._runtime.timing.LOOP_PATIENCE", 0.05)


def blocker(worker, queue="mail"):
    """Adds an async handler for the job type `block`; returns the event that ends it."""
    release = threading.Event()

    @worker.handler(queue, "block")
    async def block(job):
        release.wait(PATIENCE)

    return release


async def nothing(job):
    pass


def wait_until_returned(client, worker, ids):
    wait_until(lambda: consumer_of(worker).executor.handover.is_blocked)
    wait_until(lambda: all(client.get_job(job_id).attempt == 0 for job_id in ids))


@pytest.mark.parametrize("kind", ["handler", "batch_handler"])
@pytest.mark.parametrize("types", [("async", "thread"), ("async", None), (None, "thread")])
def test_async_jobs_go_back_and_others_go_on(dsn, client, caplog, kind, types):
    release = blocker(worker := Worker(dsn))
    getattr(worker, kind)("mail", types[0])(nothing)
    worker.handler("mail", types[1])(lambda job: None)
    client.update_queue("mail", max_attempts=1)
    with running(worker):
        first = client.enqueue_job("mail", job_type="block")
        wait_for_state(client, first, "active")
        ids = client.enqueue_batch("mail", range(3), job_type="async")
        wait_until_returned(client, worker, ids)
        wait_for_state(client, client.enqueue_job("mail", job_type="thread"), "completed")
        assert [client.get_job(job_id).state for job_id in ids] == ["pending"] * 3
        release.set()
        for job_id in ids:
            wait_for_state(client, job_id, "completed")
    assert caplog.text.count("has a blocked event loop") == 1


def test_a_job_that_never_started_does_not_time_out(dsn, client, monkeypatch):
    monkeypatch.setattr("pgbaton._runtime.timing.LOOP_PATIENCE", 600.0)
    release = blocker(worker := Worker(dsn))
    worker.handler("mail", timeout=timedelta(seconds=0.5))(nothing)
    ids = [client.enqueue_job("mail", job_type=kind) for kind in ("block", "timed")]
    with running(worker):
        wait_until_returned(client, worker, ids[1:])
        release.set()
        wait_for_state(client, ids[1], "completed")
    assert client.get_job(ids[1]).attempt == 1


def test_the_rest_of_a_key_batch_goes_back_in_order(dsn, client):
    release, seen = blocker(worker := Worker(dsn, key_batch_size=5), "orders"), []

    @worker.handler("orders")
    async def note(job):
        seen.append(job.payload)

    jobs = [{"singleton_key": "a", "payload": n} for n in range(4)]
    jobs.insert(1, {"singleton_key": "b", "job_type": "block"})
    ids = [client.enqueue_job("orders", **job) for job in jobs]
    with running(worker):
        wait_for_state(client, ids[0], "completed")
        wait_until_returned(client, worker, ids[2:])
        release.set()
        wait_for_state(client, ids[-1], "completed")
    assert seen == [0, 1, 2, 3]


def test_jobs_that_go_back_do_not_count_towards_max_jobs(dsn, client):
    release = blocker(worker := Worker(dsn, max_jobs=4))
    worker.handler("mail")(nothing)
    first = client.enqueue_job("mail", job_type="block")
    ids = client.enqueue_batch("mail", range(9))
    with running(worker) as it:
        wait_until_returned(client, worker, ids)
        release.set()
        it.join()
    states = [client.get_job(job_id).state for job_id in (first, *ids)]
    assert states == ["completed"] * 4 + ["pending"] * 6


def test_a_burst_finishes_in_a_loop_that_is_mostly_blocked(dsn, client):
    worker = Worker(dsn)
    worker.handler("mail")(nothing)
    client.enqueue_batch("mail", range(3))

    async def main():
        burst = asyncio.create_task(worker.run_async(burst=True))
        while not burst.done():
            time.sleep(0.1)
            await asyncio.sleep(0)
        return burst.result()

    assert asyncio.run(main()) == Counts(completed=3)
