"""Answers what handlers ask of a consumer."""

from __future__ import annotations

import asyncio
import contextvars
from concurrent.futures import Future
from functools import partial

from pgbaton._runtime.handlers.application import post
from pgbaton._runtime.jobs.link import Link
from pgbaton._runtime.outcomes import Cancelled
from pgbaton._runtime.shared.context import Context
from pgbaton.models import ClaimedJob, Progress


class WorkerLink(Link):
    """Created in the control thread, where its work is done."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._loop = asyncio.get_running_loop()
        self._variables = contextvars.copy_context()

    @property
    def is_stopping(self) -> bool:
        return self._context.lifecycle.is_stop_requested

    def read_progress(self, job: ClaimedJob) -> Future[Progress]:
        answer: Future[Progress] = Future()
        answer.set_running_or_notify_cancel()  # a handler must not cancel a call of the worker
        self._loop.call_soon_threadsafe(self._begin_reading, job, answer, context=self._variables)
        return answer

    def decline_type(self, job: ClaimedJob, seconds: float) -> bool:
        if job.job_type in self._context.handlers.by_job_type(job.queue):
            return False
        post(self._loop, self._decline, (job.queue, job.job_type), seconds)
        return True

    def _begin_reading(self, job: ClaimedJob, answer: Future[Progress]) -> None:
        def end(_: object) -> None:
            if not answer.done():  # the worker is closing
                answer.set_exception(Cancelled())

        self._context.spawn(self._read(job, answer)).add_done_callback(end)

    async def _read(self, job: ClaimedJob, answer: Future[Progress]) -> None:
        database = self._context.database
        call = partial(database.client.last_progress, job.id, job.lease_token)
        try:
            answer.set_result(await database.retrying(call))
        except Exception as error:
            answer.set_exception(error)

    def _decline(self, kind: tuple[str, str], seconds: float) -> None:
        if kind not in self._context.declined:
            self._context.declined |= {kind}
            self._loop.call_later(seconds, self._accept, kind)

    def _accept(self, kind: tuple[str, str]) -> None:
        self._context.declined -= {kind}
