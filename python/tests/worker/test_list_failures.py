"""What happens to a list that fails: it is split only if one of its jobs is the cause."""

import asyncio
import threading
from collections import defaultdict
from datetime import timedelta

import pytest
from invariants import assert_sound
from workers import consumer_of, running, wait_for_state, wait_until

from pgbaton import Retry, Worker
from pgbaton.testing import run_jobs

pytestmark = pytest.mark.slow


SOON = timedelta(seconds=0.05)


def drain(client, worker, ids):
    with running(worker):
        for job_id in ids:
            wait_for_state(client, job_id, "completed", "failed")


@pytest.mark.parametrize("attempts", [2, 3, 8])
@pytest.mark.parametrize("how", ["default", "capacity", "key batches", "run_jobs"])
def test_only_the_job_that_makes_its_list_raise_fails(dsn, client, conn, attempts, how):
    settings = {"capacity": {"capacity": 100}, "key batches": {"key_batch_size": 4}}.get(how, {})
    worker, sizes, busy, most = Worker(dsn, **settings), defaultdict(list), set(), []

    @worker.batch_handler("orders", max_size=50, key_batches=how == "key batches")
    def insert(jobs):
        busy.add(jobs[0].id)
        most.append(len(busy))
        threading.Event().wait(0.002)
        busy.remove(jobs[0].id)
        assert len({job.attempt for job in jobs}) == 1
        if any(job.payload == 111 for job in jobs):
            sizes[jobs[0].attempt].append(len(jobs))
            raise ValueError

    client.update_queue("orders", max_attempts=attempts)
    ids = client.enqueue_batch("orders", range(120), [str(n % 30) for n in range(120)])
    run_jobs(client, worker, raise_errors=False) if how == "run_jobs" else worker.run(burst=True)
    assert [job.id for job in map(client.get_job, ids) if job.state != "completed"] == [ids[111]]
    assert sizes[attempts] == [1]
    assert max(most) <= settings.get("capacity", 10)
    assert_sound(conn)


@pytest.mark.parametrize("answer", ["Retry", "Retry with a delay", "a rule", "an error", "none"])
def test_lists_come_back_whole_after_an_outage(dsn, client, answer):
    client.create_queue("rows", retry_delay=SOON)  # with backoff and jitter
    worker, refused, accepted = Worker(dsn), [], []
    errors = {"Retry": Retry(), "Retry with a delay": Retry(after=SOON)}

    @worker.batch_handler(
        "rows",
        max_size=40,
        rules={ConnectionError: Retry()} if answer == "a rule" else None,
        timeout=timedelta(seconds=0.5) if answer == "none" else None,
    )
    async def insert(jobs):
        if jobs[0].attempt > 3:
            accepted.append(len(jobs))
            return
        refused.append(len(jobs))
        if answer == "none":
            await asyncio.Event().wait()
        raise errors.get(answer, ConnectionError())

    drain(client, worker, client.enqueue_batch("rows", range(80)))
    assert accepted == [40, 40]
    trials = 4 if answer in ("an error", "none") else 0
    assert sorted(refused) == [1] * trials + [40] * 6


@pytest.mark.parametrize("how", ["raises", "hangs", "run_jobs"])
@pytest.mark.parametrize("bad", [{0}, {23}, {99}, set(range(0, 100, 9))], ids=str)
def test_the_other_jobs_complete_long_before_their_last_attempt(dsn, client, how, bad):
    worker = Worker(dsn)

    @worker.batch_handler(
        "mail", max_size=100, timeout=timedelta(seconds=0.2) if how == "hangs" else None
    )
    async def insert(jobs):
        if bad & {job.payload for job in jobs} and jobs[0].attempt < 10:
            if how == "hangs":
                await asyncio.Event().wait()
            raise ValueError

    ids = client.enqueue_batch("mail", range(100))
    good = [job_id for n, job_id in enumerate(ids) if n not in bad]
    run_jobs(client, worker, raise_errors=False) if how == "run_jobs" else drain(
        client, worker, good
    )
    assert max(client.get_job(job_id).attempt for job_id in good) <= 8


def test_a_list_is_split_when_its_thread_returns_long_after_the_timeout(dsn, client, monkeypatch):
    monkeypatch.setattr("pgbaton._runtime.timing.HUNG_AFTER", 0.0)
    worker = Worker(dsn)

    @worker.batch_handler("mail", max_size=4, timeout=timedelta(seconds=0.3))
    def insert(jobs):
        if len(jobs) > 1:
            wait_until(lambda: consumer_of(worker).context.slots.hung)
            raise TimeoutError

    drain(client, worker, ids := client.enqueue_batch("mail", range(4)))
    assert max(client.get_job(job_id).attempt for job_id in ids) < 10


def test_run_jobs_retries_a_list_like_a_worker(client):
    client.create_queue("rows", retry_delay=SOON)  # with backoff and jitter
    worker, sizes = Worker(), []

    @worker.batch_handler("rows", max_size=20)
    def insert(jobs):
        sizes.append(len(jobs))
        if any(job.payload == 0 for job in jobs) and jobs[0].attempt < 3:
            raise ValueError

    client.enqueue_batch("rows", range(20))
    wait_until(lambda: run_jobs(client, worker, raise_errors=False) and len(sizes) >= 13)
    assert sizes == [20, 20, 1, *[2] * 9, 1]


def test_another_worker_continues_the_search(dsn, client):
    sizes = []
    ids = client.enqueue_batch("mail", range(50))
    for _ in range(3):
        worker = Worker(dsn, max_jobs=50)

        @worker.batch_handler("mail", max_size=50)
        def insert(jobs, worker=worker):
            if any(job.payload == 0 for job in jobs):
                sizes.append(len(jobs))
                raise ValueError

        worker.run(burst=True)
    assert sizes[:3] == [50, 50, 5]
    assert client.get_job(ids[0]).state != "completed"


def test_the_trial_gets_the_payload_that_was_enqueued(dsn, client):
    worker, alone = Worker(dsn), []

    @worker.batch_handler("mail", max_size=4)
    def insert(jobs):
        numbers = [job.payload.pop("n") for job in jobs]
        if len(jobs) > 1:
            raise ValueError
        alone.append((numbers[0], jobs[0].attempt))

    client.enqueue_batch("mail", [{"n": n} for n in range(4)])
    assert worker.run(burst=True).completed == 4
    assert sorted(alone) == [(0, 2), (1, 3), (2, 3), (3, 3)]


def test_a_stop_during_a_trial_loses_no_outcome(dsn, client):
    worker, trial = Worker(dsn), []

    @worker.batch_handler("mail", max_size=4)
    async def insert(jobs):
        if len(jobs) > 1:
            raise ValueError
        trial.append(jobs[0].id)
        await asyncio.Event().wait()

    ids = client.enqueue_batch("mail", range(4))
    with running(worker) as it:
        wait_until(lambda: trial)
        it.stop(now=True)
    found = [(job.state, job.attempt) for job in map(client.get_job, ids)]
    assert found == [("retry", 1 if job_id in trial else 2) for job_id in ids]


def test_a_key_has_full_lists_again_after_an_outage(dsn, client, monkeypatch):
    monkeypatch.setattr("pgbaton._runtime.timing.KEY_BATCH_SLICE", 600.0)
    worker, sizes = Worker(dsn, key_batch_size=20), []

    @worker.batch_handler("orders", max_size=20, key_batches=True)
    def insert(jobs):
        sizes.append(len(jobs))
        if len(sizes) <= 3:
            raise ConnectionError

    client.enqueue_batch("orders", range(21), ["a"] * 21)
    assert worker.run(burst=True).completed == 21
    assert sizes == [20, 1, 1, 1, 20]


def test_a_list_is_split_when_the_handler_returns_an_error_for_every_job(dsn, client):
    worker = Worker(dsn)

    @worker.batch_handler("mail", max_size=50)
    def insert(jobs):
        is_bad = any(job.payload == 0 for job in jobs)
        return {job.id: ValueError() for job in jobs if is_bad}

    good = client.enqueue_batch("mail", range(50))[1:]
    drain(client, worker, good)
    assert max(client.get_job(job_id).attempt for job_id in good) <= 8


@pytest.mark.parametrize("rate", ["rate", "key_rate"])
@pytest.mark.parametrize("cause", ["a bad job", "an outage", "Retry"])
def test_under_a_rate_limit_no_job_starts_twice_in_an_attempt(dsn, client, rate, cause):
    limit = {f"{rate}_count": 100, f"{rate}_interval": timedelta(seconds=0.1)}
    client.set_queue_limits("orders", **limit)
    worker, starts, accepted = Worker(dsn), [], []

    @worker.batch_handler("orders", max_size=20)
    def insert(jobs):
        starts.extend((job.id, job.attempt) for job in jobs)
        if any(job.payload == 0 for job in jobs) if cause == "a bad job" else jobs[0].attempt < 4:
            raise Retry() if cause == "Retry" else ValueError()
        accepted.extend(job.id for job in jobs)

    ids = client.enqueue_batch("orders", range(20), [str(n) for n in range(20)])
    drain(client, worker, ids)
    assert len(starts) == len(set(starts))
    assert sorted(accepted) == (ids[1:] if cause == "a bad job" else ids)
    assert max(client.get_job(job_id).attempt for job_id in accepted) <= 8
