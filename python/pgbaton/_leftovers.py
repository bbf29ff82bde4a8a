"""Tells the server which runs of periodic tasks this worker's code cannot execute."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, TypeAlias

from pgbaton._runtime.coding import Coding
from pgbaton._runtime.events import EventLog
from pgbaton._runtime.handlers import Handlers
from pgbaton._runtime.hooks import Timer
from pgbaton._runtime.outcomes import cleaned
from pgbaton._runtime.running import FIELDS, Run, RunningJob
from pgbaton.client import AsyncClient
from pgbaton.errors import NotPermitted, UnknownQueue
from pgbaton.models import ClaimedJob
from pgbaton.schedules import Declaration
from pgbaton.tasks import BadArguments

CHECK_SECONDS = 20.0

ArgumentCheck: TypeAlias = Callable[[RunningJob], object]
"""Raises BadArguments if a job does not fit the task that it names."""


@dataclass(frozen=True)
class Code:
    """What a worker can run."""

    worker_id: str
    handlers: Handlers
    checks: Mapping[int, ArgumentCheck]
    """By the id of a handler. One without a check takes any payload."""
    coding: Coding
    state: Callable[[], Any]
    """Returns what the lifespan yielded."""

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
        run = Run(RunningJob(*FIELDS(job)), handler, self.state(), self.worker_id)
        try:
            with self.coding.decoded(run.job):
                check(run.job)
        except BadArguments as error:
            return str(error)
        except Exception:  # a decode or an import may fail for a passing reason
            return None
        return None


@dataclass(frozen=True)
class LeftoverCheck:
    """A worker's timer for the key of a periodic task. The server decides what is removed."""

    queue: str
    key: str | None
    schedules: str
    """The names of the schedules that use the key."""
    code: Code

    async def __call__(self, client: AsyncClient) -> float:
        try:
            if jobs := await client.scheduled_jobs(self.queue, self.key):
                await self._report(client, jobs)
        except (NotPermitted, UnknownQueue):  # claims report these
            pass
        return CHECK_SECONDS

    async def _report(self, client: AsyncClient, jobs: list[ClaimedJob]) -> None:
        # Decoding is application code, which must not delay the renewal of leases.
        reasons = await asyncio.to_thread(self.code.misfits, jobs)
        messages = {
            job_id: f"it held up the schedule {self.schedules} and no worker could run it: {reason}"
            for job_id, reason in reasons.items()
        }
        job_types = self.code.handlers.job_types(self.queue)
        removed = await client.report_leftovers(
            self.queue, list(messages), list(messages.values()), self.key, job_types
        )
        for job in jobs:
            if job.id in removed:
                message = f"is now a dead letter that does not hold its key: {messages[job.id]}"
                EventLog(self.code.worker_id).job(logging.WARNING, "leftover", job, message)


def leftover_checks(timers: Iterable[Timer], code: Code) -> list[Timer]:
    """One check for each key that the declared schedules use."""
    names: dict[tuple[str, str | None], list[str]] = {}
    for timer in timers:
        if isinstance(timer, Declaration):
            key = (timer.queue, timer.job.get("singleton_key"))
            names.setdefault(key, []).append(repr(timer.name))
    return [LeftoverCheck(*key, ", ".join(of_key), code) for key, of_key in names.items()]
