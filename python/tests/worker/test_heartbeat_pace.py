"""A claim causes a heartbeat only if its job still runs a moment later."""

import asyncio
from types import SimpleNamespace

import pytest

from pgbaton._runtime.background.heartbeat import Heartbeat


async def heartbeats_after_a_claim(still_running):
    sent = []

    async def retrying(send):
        sent.append(send)

    slots = SimpleNamespace(occupied=[], hung=[])
    database = SimpleNamespace(client=None, retrying=retrying)
    heartbeat = Heartbeat(SimpleNamespace(slots=slots, database=database), [])
    serving = asyncio.create_task(heartbeat.serve())
    await asyncio.sleep(0)
    slots.occupied += still_running
    heartbeat.claimed.set()
    for _ in range(50):
        await asyncio.sleep(0)
    serving.cancel()
    await asyncio.gather(serving, return_exceptions=True)
    assert not heartbeat.claimed.is_set(), "it has seen the claim"
    return len(sent)


@pytest.fixture(autouse=True)
def no_pause(monkeypatch):
    monkeypatch.setattr("pgbaton._runtime.timing.BUSY_HEARTBEAT", 0)


def test_a_job_that_has_ended_causes_none():
    assert asyncio.run(heartbeats_after_a_claim([])) == 0


def test_they_repeat_while_a_job_runs():
    assert asyncio.run(heartbeats_after_a_claim(["a job"])) > 1


def test_an_idle_worker_still_sends_them(monkeypatch):
    monkeypatch.setattr("pgbaton._runtime.timing.IDLE_HEARTBEAT", 0)
    assert asyncio.run(heartbeats_after_a_claim([])) > 1
