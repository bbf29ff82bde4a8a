"""Passes failures and missed deadlines to the log and to the hooks."""

from __future__ import annotations

import asyncio
import contextvars
import logging
from collections.abc import Callable
from functools import partial

import psycopg

from pgbaton._connection.waiting import wait_for_event
from pgbaton._runtime import timing
from pgbaton._runtime.handlers.application import post
from pgbaton._runtime.handlers.hooks import Failure, Observer, is_asynchronous
from pgbaton._runtime.jobs.run import FIELDS, Run, RunningJob
from pgbaton._runtime.outcomes import Failed
from pgbaton._runtime.reporting.translation import Incident, incident_of_expired
from pgbaton._runtime.shared.context import Context
from pgbaton._runtime.shared.log import log
from pgbaton.models import ClaimedJob

LEASE_FAILURE_NOTICE = "01B01"
"""SQLSTATE of the notice that a call of this session failed a job for its expired lease."""
EXPIRED_RETRY_NOTICE = "01B05"
"""The same for a job that it ended at its deadline, after an attempt."""


class FailureHooks:
    """What a hook raises is only logged: the attempt has failed already."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self.running: set[asyncio.Task[None]] = set()
        self._turns = asyncio.Semaphore(context.settings.capacity)

    def notify(self, run: Run, incident: Incident, in_turn: bool = False) -> None:
        """Hooks do not get the attempt's context, whose sessions and transactions have ended."""
        events, failure = self._context.log, incident.failure(run.job)
        if incident.is_new_error:
            run.in_context(events.failure, run.job, incident.failed, incident.is_final)
        if incident.missed_deadline:
            run.in_context(events.expired, run.job, incident.failed, incident.missed_deadline)
        for observer in self._context.app.hooks.observers_of(failure, incident.is_new_error):
            self.start(observer, failure, in_turn)

    def start(self, observer: Observer, failure: Failure, in_turn: bool) -> None:
        """`in_turn`: at most `capacity` such calls run at once, since hundreds can be due."""
        task = self._context.spawn(
            (self._call_in_turn if in_turn else self._call)(observer, failure)
        )
        self.running.add(task)
        task.add_done_callback(self.running.discard)

    async def finish(self) -> None:
        """Waits for the hooks for the grace period; at the end of a burst, while they get on."""
        lifecycle = self._context.lifecycle
        while self.running:
            done, _ = await asyncio.wait(self.running, timeout=lifecycle.grace_period())
            self.running -= done
            if not (done and self._context.settings.burst) or lifecycle.stopping_now.is_set():
                break
        if self.running:
            message = f"stops before {len(self.running)} calls of its failure hooks have ended"
            self._context.log.worker(logging.WARNING, "hook", message)

    async def _call_in_turn(self, observer: Observer, failure: Failure) -> None:
        async with self._turns:
            await self._call(observer, failure)

    async def _call(self, observer: Observer, failure: Failure) -> None:
        if is_asynchronous(observer):
            await self._context.app.call(_in_loop(observer, failure))
            return
        loop, done = asyncio.get_running_loop(), asyncio.Event()

        def in_thread() -> Callable[[], None]:
            try:
                contextvars.copy_context().run(observer, failure)
            except BaseException:
                _log_error(observer)
            return partial(post, loop, done.set)

        self._context.threads.run(in_thread)
        await done.wait()


async def _in_loop(observer: Observer, failure: Failure) -> None:
    task = asyncio.current_task()
    try:
        await observer(failure)
    except BaseException as error:  # SystemExit would end the loop
        if isinstance(error, asyncio.CancelledError) and task and task.cancelling():
            raise
        _log_error(observer)


def _log_error(observer: Observer) -> None:
    log.exception("the hook %r failed", observer, extra={"pgbaton_event": "hook"})


class LeaseFailures:
    """Fetches the jobs that the server ended on its own, for the log and the hooks.

    They lost the lease of their last attempt, or expired while they waited for the next.
    """

    def __init__(self, context: Context, queues: list[str], failure_hooks: FailureHooks) -> None:
        context.database.on_notice = self.on_notice
        self._context = context
        self._queues = queues
        self._failure_hooks = failure_hooks
        self._noticed = asyncio.Event()
        self._lock = asyncio.Lock()

    def on_notice(self, notice: psycopg.errors.Diagnostic) -> None:
        if notice.sqlstate in (LEASE_FAILURE_NOTICE, EXPIRED_RETRY_NOTICE):
            self._noticed.set()

    async def serve(self) -> None:
        while True:
            await wait_for_event(self._noticed, timing.LEASE_FAILURE_POLL)
            await self.drain()

    async def drain(self) -> None:
        """Reports all pending failures. After an error they stay in the database for later."""
        async with self._lock:
            self._noticed.clear()
            for queue in self._queues:
                try:
                    await self._drain(queue)
                except psycopg.errors.InsufficientPrivilege as error:
                    message = f"cannot tell its hooks of jobs that the server ended: {error}"
                    self._context.log.worker(logging.WARNING, "hook", message)
                except psycopg.Error as error:  # claims report a missing queue or database
                    log.debug("failures could not be taken: %s", error)

    async def finish(self) -> None:
        """Reports those that this worker's calls caused, and takes no more."""
        if self._noticed.is_set() or self._context.settings.burst:
            await self.drain()
        await self._lock.acquire()

    async def _drain(self, queue: str) -> None:
        context, settings = self._context, self._context.settings
        client = context.database.client
        wanted = [queue], context.handlers.job_types(queue), settings.tags
        while jobs := await client.take_lease_failures(*wanted):
            for job in jobs:
                lost = Incident(Failed("its worker lost the lease"), is_final=True)
                self._failure_hooks.notify(self._run_of(job), lost)
        while expired := await client.take_expired_retries(*wanted):
            for job in expired:
                run, incident = self._run_of(job), incident_of_expired(job)
                if not job.was_announced:
                    self._failure_hooks.notify(run, incident, in_turn=True)
                for observer in context.app.hooks.after_expiry:
                    self._failure_hooks.start(observer, incident.failure(run.job), in_turn=True)

    def _run_of(self, job: ClaimedJob) -> Run:
        context = self._context
        handler = context.handlers.find(job)
        return Run(RunningJob(*FIELDS(job)), handler, context.app.state, context.settings.worker_id)
