"""Tells the server which runs of periodic tasks this worker's code cannot execute."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass

from psycopg.errors import InvalidParameterValue

from pgbaton._runtime.handlers.coding import Coding
from pgbaton._runtime.handlers.hooks import Timer
from pgbaton._runtime.handlers.routing import Handlers
from pgbaton._runtime.jobs.run import FIELDS, Run, RunningJob
from pgbaton._runtime.outcomes import cleaned
from pgbaton._runtime.shared.context import Context
from pgbaton._serde.arguments import id_as_text
from pgbaton.client import AsyncClient
from pgbaton.errors import KeyRequired, NotPermitted, UnknownQueue
from pgbaton.models import ClaimedJob
from pgbaton.schedules import Declaration
from pgbaton.tasks import BadArguments

CHECK_SECONDS = 20.0
RECHECK_SECONDS = 2.0
"""While a job does not fit."""

type ArgumentCheck = Callable[[RunningJob], object]
"""Raises BadArguments if a job does not fit the task that it names."""


@dataclass(frozen=True)
class Code:
    """What a worker can run."""

    handlers: Handlers
    checks: Mapping[int, ArgumentCheck]
    """By the id of a handler. One without a check takes any payload."""
    coding: Coding
    context: Callable[[], Context]
    """That of the worker's first consumer, once it runs."""

    def misfits(self, jobs: Iterable[ClaimedJob]) -> dict[int, str]:
        """The reasons, by job id, why jobs certainly do not fit."""
        return {job.id: cleaned(reason) for job in jobs if (reason := self._misfit(job))}

    def _misfit(self, job: ClaimedJob) -> str | None:
        job_types = self.handlers.job_types(job.queue)
        if job_types is not None and job.job_type not in job_types:
            return f"no handler or alias for the job type {job.job_type!r}"
        handler = self.handlers.find(job)
        if (check := self.checks.get(id(handler))) is None:
            return None
        context = self.context()
        run = Run(RunningJob(*FIELDS(job)), handler, context.app.state, context.settings.worker_id)
        try:
            with self.coding.decoded(run.job):
                check(run.job)
        except BadArguments as error:
            return str(error)
        except Exception:  # a decode or an import may fail for a passing reason
            return None
        return None


@dataclass
class LeftoverCheck:
    """A worker's timer for the key of a periodic task. The server decides what is removed."""

    queue: str
    key: str | None
    schedules: str
    """The names of the schedules that use the key."""
    code: Code
    has_reported: bool = False
    """From its first report on, the server keeps each job that the worker has not named."""

    async def __call__(self, client: AsyncClient) -> float:
        try:
            jobs = await client.scheduled_jobs(self.queue, self.key)
            if (jobs or not self.has_reported) and await self._report(client, jobs):
                return RECHECK_SECONDS
        except KeyRequired, NotPermitted, UnknownQueue, InvalidParameterValue:
            pass  # claims and the declaration report these
        return CHECK_SECONDS

    async def _report(self, client: AsyncClient, jobs: list[ClaimedJob]) -> bool:
        """Returns whether a job does not fit."""
        # Decoding is application code, which must not delay the renewal of leases.
        reasons = await asyncio.to_thread(self.code.misfits, jobs) if jobs else {}
        messages = {
            job_id: f"it held up the schedule {self.schedules} and no worker could run it: {reason}"
            for job_id, reason in reasons.items()
        }
        context, job_types = self.code.context(), self.code.handlers.job_types(self.queue)
        removed = await client.report_leftovers(
            context.settings.worker_id,
            self.queue,
            messages.keys(),
            messages.values(),
            self.key,
            job_types,
        )
        self.has_reported = True
        for job in jobs:
            if job.id in removed:
                message = f"is now a dead letter that does not hold its key: {messages[job.id]}"
                context.log.job(logging.WARNING, "leftover", job, message)
        return bool(reasons)


def leftover_checks(timers: Iterable[Timer], code: Code) -> list[Timer]:
    """One check for each key that the declared schedules use."""
    names: dict[tuple[str, str | None], list[str]] = {}
    for timer in timers:
        if isinstance(timer, Declaration):
            key = (timer.queue, id_as_text(timer.job.get("singleton_key")))
            names.setdefault(key, []).append(repr(timer.name))
    return [LeftoverCheck(*key, ", ".join(of_key), code) for key, of_key in names.items()]
