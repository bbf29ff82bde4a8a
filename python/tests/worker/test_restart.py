"""Restarts after a number of jobs, above a memory bound, and when source files change."""

import subprocess
import sys
from contextlib import contextmanager

import pytest
from workers import PATIENCE, wait_for_state, wait_until

from pgbaton import Counts, Worker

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


@pytest.mark.slow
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
