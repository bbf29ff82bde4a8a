"""A real consumer on one event loop with simulated time, against a FIFO queue in memory."""

from __future__ import annotations

import asyncio
import selectors
from collections import deque
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from random import Random
from typing import Any

import psycopg

from pgbaton import ClaimedJob, Exchange, JobReport, JobState, ReportedJob, Verdict, Worker
from pgbaton._runtime.consumer import Consumer
from pgbaton._runtime.handlers.application import Application
from pgbaton._runtime.shared.context import Context
from pgbaton._runtime.shared.lifecycle import Lifecycle

EPOCH = datetime(2030, 1, 1, tzinfo=UTC)
LEASE = timedelta(seconds=3)
UNSTORABLE = "unstorable"


class Clock(selectors.SelectSelector):
    """Stands in for the module `time`, and jumps ahead whenever its loop would sleep."""

    now = 1.0

    def monotonic(self) -> float:
        return self.now

    process_time = monotonic

    def select(self, timeout: float | None = None) -> list[Any]:
        self.now += (timeout or 0) + 1e-6
        return []

    def new_loop(self) -> asyncio.AbstractEventLoop:
        loop = asyncio.SelectorEventLoop(self)
        loop.time = self.monotonic
        return loop


class Server:
    """Answers the client calls of a consumer, and asserts that they follow the protocol."""

    def __init__(self, clock: Clock, random: Random, jobs: int, keys: int) -> None:
        self.key_of = {job: str(random.randrange(keys)) for job in range(jobs)}
        self.unfinished: dict[str, deque[int]] = {}
        for job, key in self.key_of.items():
            self.unfinished.setdefault(key, deque()).append(job)
        self.held: dict[str, list[ClaimedJob]] = {}
        self.most_held = 0
        self.stored: dict[tuple[int, int], str] = {}
        """The outcome of each job and lease token."""
        self._expiry: dict[int, float] = {}
        self._clock, self._random, self._token = clock, random, 0

    async def report_and_claim(
        self,
        reports: list[JobReport],
        worker_id: str | None = None,
        subscriptions: object = None,
        tags: object = None,
        free: int = 0,
        lease: object = None,
        per_key: int = 1,
        ahead: int | None = None,
        ids: list[int] | None = None,
        tokens: list[int] | None = None,
        completed_results: list[str | None] | None = None,
    ) -> Exchange:
        await asyncio.sleep(self._random.choice([0.0002, 0.001, 0.01]))
        results = [report.result for report in reports] + (completed_results or [])
        if any(UNSTORABLE in (result or "") for result in results):
            raise psycopg.errors.ProgramLimitExceeded("the result is too large")
        reported = [self._store(report) for report in reports]
        for job, token in zip(ids or (), tokens or (), strict=True):
            self._store(JobReport(job, token))
        size = free + (ahead or 0)
        batches = self._claim(size, per_key)
        jobs = [job for batch in batches for job in batch]
        wait = timedelta(seconds=0 if len(batches) == size else 30) if size else None
        return Exchange(reported, jobs, batches, frozenset(job.id for job in jobs), wait, {})

    async def extend_leases(self, ids: list[int], token: int, length: timedelta) -> list[Verdict]:
        held = {job.id for jobs in self.held.values() for job in jobs if job.lease_token == token}
        for job in held.intersection(ids):
            assert self._clock.now < self._expiry[job], "renewed too late"
            self._expiry[job] = self._clock.now + length.total_seconds()
        return [Verdict(0, job, "ok" if job in held else "lease_lost") for job in ids]

    async def worker_heartbeat(self, *_: object) -> list[int]:
        return []

    async def take_lease_failures(self, *_: object) -> list[ClaimedJob]:
        return []

    take_expired_retries = take_lease_failures

    def _store(self, report: JobReport) -> ReportedJob:
        key = self.key_of[report.job_id]
        first, *rest = self.held.pop(key)
        assert (first.id, first.lease_token) == (report.job_id, report.lease_token), "out of order"
        assert self._clock.now < self._expiry[first.id], "the lease has expired"
        self.stored[first.id, first.lease_token] = report.outcome
        if report.outcome != "completed":
            return ReportedJob(first.id, "ok", JobState.PENDING)
        self.unfinished[key].popleft()
        if rest:
            self.held[key] = rest
        return ReportedJob(first.id, "ok", JobState.COMPLETED)

    def _claim(self, size: int, per_key: int) -> list[list[ClaimedJob]]:
        self._token += 1
        keys = [key for key, jobs in self.unfinished.items() if jobs and key not in self.held]
        for key in keys[:size]:
            self.held[key] = [self._lease(job) for job in list(self.unfinished[key])[:per_key]]
        self.most_held = max(self.most_held, len(self.held))
        return [self.held[key] for key in keys[:size]]

    def _lease(self, job: int) -> ClaimedJob:
        self._expiry[job] = self._clock.now + LEASE.total_seconds()
        now = EPOCH + timedelta(seconds=self._clock.now)
        return ClaimedJob(
            id=job,
            queue="orders",
            job_type="",
            tags=[],
            priority=0,
            singleton_key=self.key_of[job],
            attempt=1,
            max_attempts=None,
            payload=None,
            created_at=now,
            run_at=None,
            claimed_at=now,
            lease_until=now + LEASE,
            lease_token=self._token,
            headers=None,
        )


async def run_burst(worker: Worker, server: Server, stop: asyncio.Event) -> None:
    """Runs until the queue is drained, max_jobs is reached or `stop` is set."""
    settings = replace(worker._settings, burst=True)
    lifecycle = Lifecycle(settings)
    context = Context(settings, worker._handlers, Application(worker._hooks), lifecycle)
    consumer_errors = []
    asyncio.get_running_loop().set_exception_handler(lambda _, error: consumer_errors.append(error))
    context.database.client = server
    consumer = Consumer(context, ["orders"])
    consumer.renewer.spare.client = server
    context.spawn(stop.wait()).add_done_callback(lambda _: lifecycle.stop())
    async with asyncio.timeout(3600):
        await consumer.start()
        await lifecycle.stopping.wait()
        await consumer.shut_down()
    if context.error is not None:
        raise context.error
    assert consumer_errors == []
