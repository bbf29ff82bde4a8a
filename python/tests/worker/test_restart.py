"""Restarts after a number of jobs, above a memory bound, and when source files change."""

import logging
import subprocess
import sys
import threading
from contextlib import contextmanager

import pytest
from workers import PATIENCE, running, wait_for_state, wait_until

from pgbaton import Counts, Worker

pytestmark = pytest.mark.slow


MODULE = """
import uuid, pgbaton
START = uuid.uuid4().hex
worker = pgbaton.Worker({options})
worker.handler("mail", {job_type!r})(lambda job: START)
"""


@pytest.mark.parametrize(("bound", "jobs"), [({"max_jobs": 3}, 3), ({"max_memory": 1}, 2)])
def test_a_run_ends_at_its_bound(dsn, client, bound, jobs):
    worker = Worker(dsn, capacity=2, queue_capacity={"orders": 1}, **bound)
    for queue in ("mail", "orders"):
        worker.handler(queue)(lambda job: None)
    client.enqueue_batch("mail", range(10))
    for burst in (False, True):
        assert worker.run(burst=burst) == Counts(completed=jobs)
        assert worker.needs_restart is not burst


def events(caplog, event):
    return [r for r in caplog.records if getattr(r, "pgbaton_event", None) == event]


@pytest.mark.parametrize("queue", ["mail", "orders"])
@pytest.mark.parametrize("bound", [{"max_jobs": 1}, {"max_memory": 1}], ids=str)
def test_nothing_is_claimed_beside_a_long_job(dsn, client, monkeypatch, caplog, bound, queue):
    monkeypatch.setattr("pgbaton._runtime.timing.LATE_RESTART", 0.3)
    caplog.set_level(logging.WARNING)
    worker = Worker(dsn, capacity=2, queue_capacity={"orders": 1}, **bound)
    has_begun, may_end = threading.Event(), threading.Event()
    worker.handler("mail", "long")(lambda job: has_begun.set() or may_end.wait(PATIENCE))
    worker.handler(queue)(lambda job: None)
    worker.handler("orders", "unused")(lambda job: None)
    long = client.enqueue_job("mail", job_type="long")
    with running(worker) as it:
        assert has_begun.wait(PATIENCE)
        # A claim that was sent before the bound was reached could still get the next job.
        databases = [consumer.context.database for consumer in worker._supervisor.consumers]
        wait_until(lambda: not any(database._in_use.locked() for database in databases))
        later = client.enqueue_job(queue, singleton_key="k")
        wait_until(lambda: events(caplog, "restart"))
        may_end.set()
        it.join()
    assert worker.needs_restart
    assert [record.job_id for record in events(caplog, "restart")] == [long]
    assert (client.get_job(long).result, client.get_job(later).state) == (True, "pending")


@pytest.mark.parametrize(("max_memory", "warnings"), [(1, 1), (1 << 50, 0)])
def test_a_memory_limit_below_the_size_at_start_is_reported(
    dsn, client, caplog, max_memory, warnings
):
    worker = Worker(dsn, max_memory=max_memory)
    worker.handler("mail")(lambda job: None)
    worker.run(burst=True)
    assert len(events(caplog, "low limit")) == warnings


@pytest.mark.parametrize("keys", [1, 7])
def test_key_batches_stay_within_max_jobs(dsn, client, keys):
    worker = Worker(dsn, key_batch_size=50, max_jobs=33)
    worker.handler("orders")(lambda job: None)
    client.enqueue_batch("orders", range(400), [str(n % keys) for n in range(400)])
    assert worker.run() == Counts(completed=33)


def test_lists_of_key_batches_stay_full_up_to_max_jobs(dsn, client):
    worker, sizes = Worker(dsn, key_batch_size=50, max_jobs=300), []
    worker.batch_handler("orders", max_size=100, key_batches=True)(
        lambda jobs: sizes.append(len(jobs))
    )
    client.enqueue_batch("orders", range(400), list("ab") * 200)
    worker.run()
    assert sizes == [100] * 3


def test_a_key_batch_ends_at_max_memory(dsn, client):
    worker = Worker(dsn, key_batch_size=50, max_memory=1)

    @worker.handler("orders")
    def handle(job):
        if job.payload > 0:
            wait_until(worker._supervisor.lifecycle.at_bound.is_set)

    client.enqueue_batch("orders", range(50), ["a"] * 50)
    assert worker.run().completed in (1, 2)


def test_a_stop_wins_over_a_restart(dsn, client):
    worker = Worker(dsn, max_jobs=1)
    worker.handler("mail")(lambda job: worker.stop())
    client.enqueue_job("mail")
    assert worker.run() == Counts(completed=1)
    assert not worker.needs_restart


@pytest.mark.parametrize("name", ["key_batch_size", "max_jobs", "max_memory", "max_hung_threads"])
def test_bounds_are_checked(name):
    with pytest.raises(ValueError, match=f"{name} is -1: pass at least"):
        Worker(**{name: -1})


@contextmanager
def command(dsn, folder, *options):
    run = [sys.executable, "-m", "pgbaton.cli", "worker", "run", "app:worker", "--dsn", dsn]
    with subprocess.Popen([*run, *options], cwd=folder) as process:
        try:
            yield
        finally:
            process.terminate()
        assert process.wait(PATIENCE) == 0


def start_that_runs(client, job_type):
    job_id = client.enqueue_job("mail", job_type=job_type)
    wait_for_state(client, job_id, "completed")
    return client.get_job(job_id).result


def test_the_command_restarts_itself(dsn, client, tmp_path):
    (tmp_path / "app.py").write_text(MODULE.format(options="max_jobs=2", job_type="a"))
    with command(dsn, tmp_path):
        first, second, third = (start_that_runs(client, "a") for _ in range(3))
    assert first == second != third


def test_reload_follows_changes_and_outlives_a_broken_module(dsn, client, tmp_path):
    module = tmp_path / "app.py"
    module.write_text(MODULE.format(options="", job_type="old"))
    with command(dsn, tmp_path, "--reload"):
        first = start_that_runs(client, "old")
        module.write_text("open('imported', 'w').close(); 1 / 0")
        wait_until((tmp_path / "imported").exists)
        module.write_text(MODULE.format(options="", job_type="newer"))
        assert start_that_runs(client, "newer") != first
    assert client.list_workers() == []
