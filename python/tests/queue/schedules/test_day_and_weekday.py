"""A worker and the command refuse a new cron expression with both a day and a weekday."""

import subprocess
import sys

import pytest
from psycopg.errors import InvalidParameterValue
from workers import Running, wait_until

from pgbaton import Client, Worker, task

pytestmark = pytest.mark.slow

CRON = "0 9 1-7 * tue"


@pytest.fixture
def client(dsn):
    with Client(dsn) as client:
        yield client


@pytest.fixture
def worker(dsn):
    worker = Worker(dsn)
    worker.add(task("q", "monthly", schedule=CRON)(lambda: None))
    return worker


def test_a_worker_does_not_start(client, worker):
    client.create_queue("q")
    with pytest.raises(InvalidParameterValue, match="day and a weekday") as caught:
        Running(worker).join()
    assert "q/monthly" in caught.value.__notes__[0]


def test_a_worker_that_waited_for_its_queue_stops(client, worker, monkeypatch, caplog):
    monkeypatch.setattr("pgbaton.schedules._QUEUE_POLL", 0.05)
    started = Running(worker)
    wait_until(lambda: "waiting for queue" in caplog.text)
    client.create_queue("q")
    with pytest.raises(InvalidParameterValue, match="day and a weekday"):
        started.join()


def test_the_command_shows_the_other_forms(dsn, client):
    client.create_queue("q")
    command = [sys.executable, "-m", "pgbaton.cli", "schedule", "create", "s", "q", CRON]
    done = subprocess.run([*command, "--dsn", dsn], capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert "TUE#1" in done.stderr
    assert client.list_schedules() == []
