"""Heartbeats, which also bring cancellations, and the progress of handlers."""

from __future__ import annotations

import asyncio
import random
from collections.abc import Sequence

import psycopg

from pgbaton._client.protocol import Subscription
from pgbaton._connection.transient import is_transient
from pgbaton._connection.waiting import wait_for_event
from pgbaton._runtime import timing
from pgbaton._runtime.jobs.run import Run
from pgbaton._runtime.shared.context import Context
from pgbaton._runtime.shared.log import log
from pgbaton.errors import InvalidState, LeaseLost, UnknownJob


class Heartbeat:
    def __init__(self, context: Context, subscriptions: Sequence[Subscription]) -> None:
        self.claimed = asyncio.Event()
        self._context = context
        self._client = context.database.client
        self._subscriptions = subscriptions

    async def serve(self) -> None:
        while True:
            if not self._context.slots.occupied:
                jitter = random.uniform(0.7, 0.95)  # noqa: S311
                await wait_for_event(self.claimed, timing.IDLE_HEARTBEAT * jitter)
            await asyncio.sleep(timing.BUSY_HEARTBEAT)
            self.claimed.clear()
            await self._context.database.retrying(self.send)

    async def send(self) -> None:
        settings = self._context.settings
        cancelled = set(
            await self._client.worker_heartbeat(
                settings.worker_id, settings.capacity, settings.tags, self._subscriptions
            )
        )
        runs = list(self._context.slots.runs())
        for run in runs:
            if run.job.id in cancelled:
                run.cancel("cancelled")
        for run in runs:
            if run.progress and not run.is_lost:
                await self._send_progress(run)

    async def _send_progress(self, run: Run) -> None:
        job = run.job
        progress, run.progress = run.progress, {}
        try:
            run.apply_verdict(
                await self._client.report_progress(job.id, job.lease_token, **progress)
            )
        except (InvalidState, LeaseLost, UnknownJob):
            run.apply_verdict("lease_lost")
        except psycopg.Error as error:  # one handler's progress must not end the others
            if is_transient(error):
                raise
            extra = {"pgbaton_event": "progress", "job_id": job.id, "queue": job.queue}
            log.error("the progress of job %s is dropped: %s", job.id, error, extra=extra)
