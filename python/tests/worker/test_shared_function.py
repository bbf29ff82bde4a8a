"""Several tasks may be made from one function."""

import pytest

from pgbaton import task
from pgbaton.testing import run_jobs

pytestmark = pytest.mark.slow


def send() -> None:
    pass


def test_each_task_of_a_function_runs(client):
    client.create_queue("urgent")
    tasks = [task("mail")(send), task("mail", name="resend")(send), task("urgent")(send)]
    ids = {client.enqueue_job(one.queue, job_type=one.name) for one in tasks}
    assert set(run_jobs(client, *tasks, tasks[0].using(priority=1)).completed) == ids
