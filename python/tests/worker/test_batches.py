"""Batch handlers and key batches."""

import asyncio
from datetime import timedelta

import process_handlers
import pytest
from workers import wait_until

from pgbaton import Counts, Fail, Snooze, Worker
from pgbaton.testing import run_jobs

pytestmark = pytest.mark.slow


def as_kind(kind, function):
    async def awaited(argument):
        return function(argument)

    return awaited if kind == "async" else function


def states(client, ids):
    return [(job.state, job.attempt) for job in map(client.get_job, ids)]


@pytest.mark.parametrize("kind", ["async", "thread", "run_jobs"])
def test_each_job_of_a_batch_has_its_own_outcome(dsn, client, kind):
    worker, calls = Worker(dsn, decode=lambda job: 60 // job.payload), []
    client.update_queue("mail", max_attempts=1)
    ids = client.enqueue_batch("mail", [1, 2, 3, 4, 0, 5, 6])
    outcomes = {60: "sent", 30: Fail(), 20: KeyError(), 15: object()}

    def handle(jobs):
        calls.append([job.payload for job in jobs])
        return {job.id: outcomes[job.payload] for job in jobs if job.payload in outcomes}

    rules = {KeyError: Snooze("1 hour")}
    worker.batch_handler("mail", max_size=6, rules=rules)(as_kind(kind, handle))
    run_jobs(client, worker, raise_errors=False) if kind == "run_jobs" else worker.run(burst=True)
    assert sorted(calls) == [[10], [60, 30, 20, 15, 12]]
    done, failed = ("completed", 1), ("failed", 1)
    assert states(client, ids) == [done, failed, ("retry", 0), failed, failed, done, done]
    assert client.get_job(ids[0]).result == "sent"


@pytest.mark.parametrize(
    ("action", "says"),
    [
        ("raise", "ValueError"),
        ("hang", "ran longer"),
        ([1, 2], "or a dict"),
        ({-1: 1}, "or a dict"),
    ],
)
def test_a_broken_call_fails_the_whole_batch(dsn, client, action, says):
    worker = Worker(dsn)

    @worker.batch_handler("mail", timeout=timedelta(seconds=0.1) if action == "hang" else None)
    async def handle(jobs):
        if action == "raise":
            raise ValueError
        return await asyncio.Event().wait() if action == "hang" else action

    client.update_queue("mail", max_attempts=1)
    ids = client.enqueue_batch("mail", range(2))
    assert worker.run(burst=True) == Counts(failed=2)
    assert all(says in client.get_job(job_id).error_message for job_id in ids)


@pytest.mark.parametrize("raises", [False, True])
def test_a_cancelled_job_costs_the_rest_of_its_batch_nothing(dsn, client, raises):
    worker = Worker(dsn)

    @worker.batch_handler("mail")
    def handle(jobs):
        if len(jobs) == 2:
            client.cancel_jobs(job_ids=[jobs[0].id])
            wait_until(jobs[0].raise_if_cancelled if raises else lambda: jobs[0].cancel_requested)

    ids = client.enqueue_batch("mail", range(2))
    worker.run(burst=True)
    assert states(client, ids) == [("stopped", 1), ("completed", 1)]


def test_a_batch_has_one_job_of_each_key(dsn, client):
    worker, calls = Worker(dsn, key_batch_size=5), []
    worker.batch_handler("orders")(lambda jobs: calls.append({job.payload for job in jobs}))
    client.enqueue_batch("orders", range(6), list("ababab"))
    assert worker.run(burst=True) == Counts(completed=6)
    assert calls == [{0, 1}, {2, 3}, {4, 5}]


def test_a_key_batch_runs_in_order_across_kinds_of_handlers(dsn, client):
    worker, seen = Worker(dsn, key_batch_size=10), []
    for kind in ("async", "thread"):
        worker.handler("orders", kind)(as_kind(kind, lambda job: None))
    worker.handler("orders", "process", process=True)(process_handlers.work)

    @worker.around
    def note(job):
        seen.append(job)
        yield
        assert seen[-1] is job
        assert job.worker_id == worker.worker_id

    kinds = ["async", "async", "thread", "thread", "process", "process", "async"]
    ids = [client.enqueue_job("orders", job_type=kind, singleton_key="a") for kind in kinds]
    assert worker.run(burst=True) == Counts(completed=7)
    assert [job.id for job in seen] == ids
    assert seen[0].lease_token == seen[1].lease_token


def test_completing_a_later_job_of_a_key_batch_in_its_handler_costs_no_attempt(dsn, client):
    worker = Worker(dsn, key_batch_size=10)

    @worker.handler("orders")
    def handle(job):
        if job.payload:
            client.complete_job(job.id, lease_token=job.lease_token)

    ids = client.enqueue_batch("orders", [False, True, True, False], ["a"] * 4)
    assert worker.run(burst=True).completed == 4
    assert states(client, ids) == [("completed", 1)] * 4


def test_a_key_batch_gives_its_slot_to_other_keys(dsn, client, monkeypatch):
    monkeypatch.setattr("pgbaton._runtime.timing.KEY_BATCH_SLICE", 0.0)
    worker, seen = Worker(dsn, capacity=1, key_batch_size=10), []
    worker.handler("orders")(lambda job: seen.append((job.singleton_key, job.attempt)))
    client.set_queue_limits("orders", rate_count=6, rate_interval=timedelta(hours=1))
    client.enqueue_batch("orders", range(6), list("aaabbb"))
    assert worker.run(burst=True) == Counts(completed=6)
    assert seen == [("a", 1), ("b", 1)] * 3


@pytest.mark.parametrize("event", ["stop", "pause", "cancel", "timeout"])
def test_a_key_batch_ends_early(dsn, client, event):
    worker, seen = Worker(dsn, key_batch_size=10), []
    client.update_queue("orders", max_attempts=1)
    ids = client.enqueue_batch("orders", range(4), ["a"] * 4)

    @worker.handler("orders", timeout=timedelta(seconds=1) if event == "timeout" else None)
    def handle(job):
        seen.append(job.payload)
        if job.payload != 1:
            return
        if event == "stop":
            worker.stop()
            wait_until(worker._supervisor.lifecycle.stopping.is_set)
        elif event == "pause":
            client.pause_key("orders", "a")
            wait_until(lambda: job._run.next.is_paused)
        elif event == "cancel":
            client.cancel_jobs(job_ids=[ids[2]])
            wait_until(lambda: job._run.next.cancel_reason)
        else:
            wait_until(job.raise_if_cancelled)

    worker.run(burst=True)
    assert seen == ([0, 1, 3] if event == "cancel" else [0, 1])
    found = states(client, ids)
    assert found[:2] == [("completed", 1), ("failed" if event == "timeout" else "completed", 1)]
    if event != "cancel":
        assert [attempt for _, attempt in found[2:]] == [0, 0]
