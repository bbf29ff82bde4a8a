"""Seeded runs of a consumer without a database or a clock: capacity, order and outcomes."""

from __future__ import annotations

import asyncio
import sys
import time
from collections import Counter
from random import Random

import pytest
from simulation import UNSTORABLE, Clock, Server, run_burst

from pgbaton import Retry, RunningJob, Snooze, Worker

JOBS = 150
MODES = {
    "plain": {"claim_ahead": 0},
    "ahead": {"claim_ahead": 20},
    "key batches": {"claim_ahead": 0, "key_batch_size": 5},
}


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    clock = Clock()
    for name, module in list(sys.modules.items()):
        if name.startswith("pgbaton._runtime") and getattr(module, "time", None) is time:
            monkeypatch.setattr(module, "time", clock)
    return clock


class Handler:
    """Takes a random time to a random outcome, and records what it did."""

    def __init__(self, random: Random, stop_after: int | None) -> None:
        self.stop = asyncio.Event()
        self.most_running = self.most_of_a_key = 0
        self.outcomes: dict[tuple[int, int], str] = {}
        """What the server should store for each job and lease token, in the order of the ends."""
        self._running: Counter[str | None] = Counter()
        self._random, self._stop_after = random, stop_after

    async def __call__(self, job: RunningJob) -> str | None:
        self._running[job.singleton_key] += 1
        self.most_running = max(self.most_running, self._running.total())
        self.most_of_a_key = max(self.most_of_a_key, self._running[job.singleton_key])
        await asyncio.sleep(*self._random.choices([0, 0.002, 0.3, 5], [100, 100, 2, 1]))
        self._running[job.singleton_key] -= 1
        if len(self.outcomes) == self._stop_after:
            self.stop.set()
        endings = [
            ("completed", None),
            ("completed", "a result"),
            ("failed", UNSTORABLE + "[" * 1000),
            ("failed", Retry()),
            ("deferred", Snooze("1 second")),
        ]
        [(outcome, ending)] = self._random.choices(endings, [30, 10, 1, 1, 1])
        self.outcomes[job.id, job.lease_token] = outcome
        if isinstance(ending, Exception):
            raise ending
        return ending


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("end", ["drained", "stopped", "max_jobs"])
@pytest.mark.parametrize("mode", MODES)
def test_capacity_order_and_outcomes(clock: Clock, mode: str, end: str, seed: int) -> None:
    random = Random(f"{mode} {end} {seed}")  # noqa: S311
    capacity, bound = random.choice([1, 2, 8]), random.randrange(60, JOBS)
    server = Server(clock, random, JOBS, keys=random.choice([3, 30, 100]))
    handler = Handler(random, bound if end == "stopped" else None)
    worker = Worker(capacity=capacity, max_jobs=bound if end == "max_jobs" else None, **MODES[mode])
    worker.handler("orders")(handler)
    with asyncio.Runner(loop_factory=clock.new_loop) as runner:
        runner.run(run_burst(worker, server, handler.stop))

    assert handler.most_running <= capacity
    assert server.most_held <= capacity + MODES[mode]["claim_ahead"]
    assert handler.most_of_a_key == 1
    completed = [job for (job, _), outcome in handler.outcomes.items() if outcome == "completed"]
    by_key = sorted(completed, key=server.key_of.get)
    assert by_key == sorted(set(completed), key=lambda job: (server.key_of[job], job))
    assert {
        run: how for run, how in server.stored.items() if how != "unstarted"
    } == handler.outcomes
    assert server.held == {}
    if end == "drained":
        assert len(completed) == JOBS
    elif end == "max_jobs":
        assert 0 < len(handler.outcomes) <= bound
