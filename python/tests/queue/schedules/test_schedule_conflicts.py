"""Schedules that can displace each other's jobs say so, when declared and in health()."""

import subprocess
import sys

import pytest

from pgbaton import Client, Worker, task

pytestmark = pytest.mark.slow


@pytest.fixture
def client(dsn):
    with Client(dsn) as client:
        yield client


def check(client):
    [found] = (one for one in client.health() if one.check_name == "conflicting schedules")
    return found


@pytest.mark.parametrize("call", ["create_schedule", "declare_schedule"])
def test_policies_that_drop_jobs_report_conflicts(client, caplog, call):
    for policy in ["standard", "fifo", "singleton", "short", "stately", "exclusive"]:
        caplog.clear()
        client.create_queue(policy, policy=policy)
        if policy == "standard":
            client.set_fifo_mode(policy, False)
        for name in "abab":
            getattr(client, call)(name + policy, policy, "@daily", singleton_key="k", job_type=name)
        group = f'"a{policy}", "b{policy}" in the {policy} queue'
        displaces = policy in ("short", "stately", "exclusive")
        assert caplog.text.count(group) == displaces
        assert (group in check(client).detail) == displaces


def test_what_counts_as_a_conflict(client):
    client.create_queue("q", policy="exclusive")
    client.create_schedule("a", "q", "@daily")
    for cron, job, status in [
        ("@daily", {}, "warn"),
        ("@daily", {"singleton_key": "own"}, "ok"),
        ("@hourly", {}, "ok"),
        ("30 * * * *", {"payload": 2}, "ok"),
        ("@hourly", {"payload": 2}, "warn"),
    ]:
        client.create_schedule("b", "q", cron, **job)
        assert check(client).status == status, (cron, job)
    client.pause_schedule("b", True)
    assert check(client).status == "ok"


def test_different_times_conflict_only_once_a_run_is_left_out(client):
    client.create_queue("q", policy="exclusive")
    client.create_schedule("a", "q", "0 1 1 1 *", job_type="a")
    client.create_schedule("b", "q", "0 2 1 1 *", job_type="b")
    slow = client.run_schedule("a")
    assert check(client).status == "ok"
    assert client.run_schedule("b") == slow
    client.cancel_jobs(job_ids=[slow])
    client.cancel_jobs(job_ids=[client.run_schedule("a")])
    assert check(client).status == "warn"
    client.run_schedule("b")
    assert check(client).status == "ok"


def test_a_worker_warns_at_each_start(dsn, client, caplog):
    client.create_queue("q", policy="exclusive")
    tasks = [task("q", name, schedule="@yearly")(lambda: None) for name in ("backup", "invoices")]
    for _ in range(2):
        caplog.clear()
        worker = Worker(dsn)
        for one in tasks:
            worker.add(one)
        worker.run(burst=True)
        assert '"q/backup", "q/invoices" in the exclusive queue "q"' in caplog.text


def test_the_command_warns(dsn, client):
    client.create_queue("q", policy="exclusive")
    client.create_schedule("a", "q", "@daily")
    command = ["schedule", "create", "b", "q", "@daily", "--dsn", dsn]
    done = subprocess.run(
        [sys.executable, "-m", "pgbaton.cli", *command], capture_output=True, text=True, check=True
    )
    assert "Give each its own key" in done.stderr
