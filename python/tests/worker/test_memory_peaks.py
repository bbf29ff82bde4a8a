"""A worker claims nothing above max_memory, and claims again once it is back under it."""

import asyncio
import logging
import mmap
import threading
from contextlib import contextmanager

import pytest
from workers import PATIENCE, running, state_of, wait_for_state, wait_until

from pgbaton import Worker
from pgbaton._runtime.shared.lifecycle import Lifecycle
from pgbaton._runtime.system.memory import resident_memory

pytestmark = pytest.mark.slow

LIMIT, HIGH, UNREADABLE = 1000, 1001, 0


class Memory:
    """Stands in for the size of the process."""

    def __init__(self):
        self.used, self.looks = LIMIT, 0

    def read(self):
        self.looks += 1
        return self.used

    def wait_for_looks(self):
        start = self.looks
        wait_until(lambda: self.looks > start + 10, "for looks at the memory")


@pytest.fixture
def memory(monkeypatch, caplog):
    caplog.set_level(logging.INFO, "pgbaton.worker")
    monkeypatch.setattr("pgbaton._runtime.shared.lifecycle.resident_memory", (it := Memory()).read)
    monkeypatch.setattr("pgbaton._runtime.timing.MEMORY_POLL", 0.005)
    return it


def logged(caplog, level=logging.INFO):
    records = [record for record in caplog.records if record.levelno == level]
    return [r for r in records if getattr(r, "pgbaton_event", None) in ("restart", "resumed")]


def events(caplog):
    return [record.pgbaton_event for record in logged(caplog)]


@contextmanager
def beside_a_long_job(worker, client):
    """Runs the worker, and yields it with the event that ends the job."""
    has_begun, may_end = threading.Event(), threading.Event()
    worker.handler("mail", "long")(lambda job: has_begun.set() or may_end.wait(2 * PATIENCE))
    for queue in ("mail", "orders"):
        worker.handler(queue)(lambda job: None)
    client.enqueue_job("mail", job_type="long")
    with running(worker) as it:
        try:
            assert has_begun.wait(PATIENCE)
            yield it, may_end
        finally:
            may_end.set()


def wait_for_bound(worker):
    """Returns when the worker has seen its memory, and no earlier claim is under way."""
    supervisor = worker._supervisor
    supervisor.loop.call_soon_threadsafe(supervisor.consumers[0].context.wake.set)
    wait_until(supervisor.lifecycle.at_bound.is_set)
    databases = [consumer.context.database for consumer in supervisor.consumers]
    wait_until(lambda: not any(database._in_use.locked() for database in databases))


@pytest.mark.parametrize(
    ("queue", "options"),
    [
        ("mail", {}),
        ("mail", {"listen": False}),
        ("orders", {"queue_capacity": {"orders": 1}}),
        ("orders", {"key_batch_size": 5}),
    ],
    ids=str,
)
def test_claims_follow_the_memory_while_no_job_ends(dsn, client, memory, caplog, queue, options):
    worker = Worker(dsn, max_memory=LIMIT, **options)
    with beside_a_long_job(worker, client):
        for _ in range(2):
            memory.used = HIGH
            wait_for_bound(worker)
            jobs = [client.enqueue_job(queue, singleton_key="k") for _ in range(3)]
            memory.wait_for_looks()
            assert {state_of(client, job) for job in jobs} <= {"pending", "waiting"}
            memory.used = LIMIT
            for job in jobs:
                wait_for_state(client, job, "completed")
    assert events(caplog) == ["restart", "resumed"]


def test_memory_that_is_really_freed_ends_the_pause(dsn, client):
    worker = Worker(dsn, max_memory=resident_memory() + (100 << 20))
    with beside_a_long_job(worker, client):
        with mmap.mmap(-1, 200 << 20, mmap.MAP_PRIVATE | mmap.MAP_POPULATE):
            wait_for_bound(worker)
            job = client.enqueue_job("mail")
        wait_for_state(client, job, "completed")


def test_a_peak_causes_no_restart_but_a_later_leak_does(dsn, client, memory, caplog):
    worker = Worker(dsn, max_memory=LIMIT)
    worker.handler("mail", "leak")(lambda job: setattr(memory, "used", HIGH))
    with beside_a_long_job(worker, client) as (it, may_end):
        memory.used = HIGH
        wait_for_bound(worker)
        memory.used = LIMIT
        may_end.set()
        wait_until(lambda: not worker._supervisor.consumers[0].context.slots.occupied)
        leak = client.enqueue_job("mail", job_type="leak")
        it.join()
        assert worker.needs_restart
    assert state_of(client, leak) == "completed"
    assert events(caplog) == ["restart", "resumed", "restart"]


def test_each_job_that_delays_a_restart_is_named_once(dsn, client, memory, caplog, monkeypatch):
    monkeypatch.setattr("pgbaton._runtime.timing.LATE_RESTART", 0.005)
    worker, gates = Worker(dsn, max_memory=LIMIT), [threading.Event(), threading.Event()]
    begun, jobs = threading.Semaphore(0), []
    worker.handler("mail")(lambda job: begun.release() or gates[job.payload].wait(PATIENCE))
    with running(worker):
        for number, gate in enumerate(gates):
            jobs.append(client.enqueue_job("mail", number))
            assert begun.acquire(timeout=PATIENCE)
            for _ in range(2):
                memory.used = HIGH
                wait_for_bound(worker)
                memory.wait_for_looks()
                memory.used = LIMIT
                wait_until(worker._supervisor.lifecycle.within_bounds.is_set)
            gate.set()
            wait_for_state(client, jobs[-1], "completed")
    assert [record.job_id for record in logged(caplog, logging.WARNING)] == jobs


def after(memory, *steps):
    """The lifecycle of a worker after its first claim and the steps: sizes of memory, or calls."""

    async def run():
        lifecycle = Lifecycle(Worker("", max_memory=LIMIT, max_jobs=10)._settings)
        lifecycle.note_claimed(1)
        for step in steps:
            if callable(step):
                step(lifecycle)
            else:
                memory.used = step
                lifecycle.check_memory()
        return lifecycle

    return asyncio.run(run())


def use_up_jobs(lifecycle):
    lifecycle.note_claimed(9)


def give_one_back(lifecycle):
    lifecycle.note_unstarted(1)


def retire(lifecycle):
    lifecycle.retire("has nothing to run")


@pytest.mark.parametrize(
    ("steps", "is_at_bound"),
    [
        ((HIGH, LIMIT), False),
        ((HIGH, UNREADABLE), True),
        ((HIGH, give_one_back), True),
        ((HIGH, use_up_jobs, LIMIT), True),
        ((use_up_jobs, HIGH, LIMIT), True),
        ((use_up_jobs, HIGH, give_one_back, LIMIT), False),
        ((HIGH, retire, LIMIT), True),
        ((retire, HIGH, LIMIT, give_one_back), True),
        ((HIGH, Lifecycle.stop, LIMIT), True),
    ],
)
def test_claims_resume_only_when_no_reason_for_a_restart_is_left(
    memory, caplog, steps, is_at_bound
):
    lifecycle = after(memory, *steps)
    assert (lifecycle.at_bound.is_set(), lifecycle.may_claim) == (is_at_bound, not is_at_bound)
    assert ("resumed" in events(caplog)) is not is_at_bound


def test_jobs_start_ahead_again_unless_a_stop_is_on_its_way(memory):
    def request_stop(lifecycle):
        lifecycle.is_stop_requested = True

    assert not after(memory, HIGH).may_start_ahead
    assert after(memory, HIGH, LIMIT).may_start_ahead
    assert not after(memory, HIGH, request_stop, LIMIT).may_start_ahead


@pytest.mark.parametrize(("interval", "peaks"), [(1e9, 1), (0, 50)])
def test_one_peak_is_logged_in_each_interval(memory, caplog, monkeypatch, interval, peaks):
    monkeypatch.setattr("pgbaton._runtime.timing.MEMORY_LOG_INTERVAL", interval)
    after(memory, *[HIGH, HIGH, LIMIT] * 50)
    assert events(caplog) == ["restart", "resumed"] * peaks
