"""Keeps the jobs of handlers that outlast their worker's run, so that their keys do not move on."""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from datetime import timedelta

import psycopg

from pgbaton._runtime import timing
from pgbaton._runtime.execution.pool import HandlerPool
from pgbaton._runtime.jobs.slots import Slot
from pgbaton._runtime.outcomes import BY_SHUTDOWN, Interrupted
from pgbaton._runtime.reporting.reporter import Reporter
from pgbaton._runtime.shared.context import Context


class Stragglers:
    """`Renewer` goes on renewing their leases meanwhile."""

    def __init__(self, context: Context, pool: HandlerPool, reporter: Reporter) -> None:
        self._context = context
        self._pool = pool
        self._reporter = reporter

    @property
    def slots(self) -> list[Slot]:
        return [slot for slot in self._context.slots.occupied if not slot.is_given_up]

    async def report_until_ended(self, fetching: asyncio.Task[None]) -> None:
        """Takes over from the claim loop, which does not wait for stuck handlers."""
        await asyncio.wait([fetching])
        while self.slots or self._reporter.pending:
            self._context.wake.clear()
            if sent := self._reporter.take():
                await self._reporter.send_alone(sent)
            elif self.slots:
                await self._context.wake.wait()

    async def hand_back(self) -> None:
        """Only when the process is about to end. If this fails, the leases expire.

        A handler that exceeded its timeout loses its attempt with its lease, as in a crash: no
        failure hook could run here any more, and the server passes that loss to another worker's.
        """
        context, reporter, overdue = self._context, self._reporter, []
        self._pool.collect()
        for slot in self.slots:
            run = slot.runs[0]
            if slot.is_overdue:
                overdue.append(run.job)
                message = "loses its attempt, since its handler ends with the process"
            else:
                reporter.add(slot, run, Interrupted(is_abandoned=True, reason=BY_SHUTDOWN))
                what = "fails permanently" if run.is_last_attempt else "is released"
                message = f"{what}, since its handler ends with the process"
            context.log.job(logging.WARNING, "abandoned", run.job, message)
            slot.lose()
            context.slots.vacate(slot)
        context.wake.set()
        if sent := reporter.take():
            await reporter.send_alone(sent)
        lease = timedelta(seconds=timing.LAST_LEASE)
        for token in {job.lease_token for job in overdue}:
            ids = [job.id for job in overdue if job.lease_token == token]
            with suppress(psycopg.Error):
                await context.database.client.extend_leases(ids, token, lease)
