"""Every program that runs maintenance calls again soon while work is left."""

import asyncio
import json
from datetime import timedelta
from types import SimpleNamespace

import pytest
from internals import age_schedules, stored_jobs

from pgbaton import AsyncClient, Client, Worker
from pgbaton._client.maintenance import seconds_to_next_call
from pgbaton._runtime.background import timers
from pgbaton.cli import _workers
from pgbaton.http import _app

pytestmark = pytest.mark.slow

HOUR = timedelta(hours=1)
RUNS = 2100
"""A call enqueues at most 1000 runs of one schedule."""


@pytest.fixture
def backlog(client, conn):
    client.create_schedule("s", "mail", "@every 1h", missed_runs="all")
    age_schedules(conn, f"{RUNS} hours")


@pytest.mark.parametrize(
    ("done", "took", "usual", "seconds"),
    [
        ({"scheduled": 1}, 5, 60, 60),
        ({"unfinished": ["sweep"]}, 0.1, 60, 1),
        ({"unfinished": ["sweep"]}, 5, 60, 5),
        ({"unfinished": ["sweep"]}, 5, 2, 2),
    ],
)
def test_the_pause_is_as_long_as_the_call(done, took, usual, seconds):
    assert seconds_to_next_call(done, took, usual) == seconds


@pytest.mark.usefixtures("backlog")
def test_a_worker_continues_within_the_minute(dsn, monkeypatch):
    monkeypatch.setattr(timers, "seconds_to_maintenance", lambda now: 3600)

    async def pauses():
        async with AsyncClient(dsn) as client:
            return [await timers.maintain(client) for _ in range(3)]

    assert [pause < 3600 for pause in asyncio.run(pauses())] == [True, True, False]


@pytest.mark.usefixtures("backlog")
def test_a_burst_gets_the_jobs_of_all_due_schedules(dsn, conn):
    worker = Worker(dsn)
    worker.handler("mail", job_type="another")(lambda job: None)
    worker.run(burst=True)
    assert len(stored_jobs(conn)) >= RUNS


@pytest.mark.usefixtures("backlog")
def test_a_single_maintain_finishes_and_adds_up(dsn, capsys):
    _workers.maintain(dsn=dsn, as_json=True)
    done = json.loads(capsys.readouterr().out)
    assert done["scheduled"] >= RUNS
    assert "unfinished" not in done


@pytest.mark.usefixtures("backlog")
def test_a_repeating_maintain_continues_before_its_interval(dsn, capsys):
    with Client(dsn) as client:
        pauses = [_workers._maintain_and_say(client, 3600) for _ in range(3)]
    assert [pause < 3600 for pause in pauses] == [True, True, False]
    assert "scheduled 1000, run_schedules unfinished" in capsys.readouterr().out


@pytest.mark.usefixtures("backlog")
def test_a_gateway_continues_before_its_interval(dsn, monkeypatch):
    pauses = []

    async def sleep(seconds):
        pauses.append(seconds)
        if len(pauses) == 3:
            raise asyncio.CancelledError

    async def clean_up():
        async with AsyncClient(dsn) as client:
            gateway = SimpleNamespace(
                settings=SimpleNamespace(cleanup_interval=HOUR, anyone=None),
                clients=SimpleNamespace(of=lambda caller: client),
            )
            with pytest.raises(asyncio.CancelledError):
                await _app._clean_up(gateway)

    monkeypatch.setattr(_app, "asyncio", SimpleNamespace(sleep=sleep))
    asyncio.run(clean_up())
    assert [pause < 3600 for pause in pauses] == [True, True, False]
