"""Assembles, starts and shuts down the parts for the queues that share a capacity."""

from __future__ import annotations

import asyncio
import logging
from typing import Any

import psycopg

from pgbaton._runtime import timing
from pgbaton._runtime.background.health import Health
from pgbaton._runtime.background.heartbeat import Heartbeat
from pgbaton._runtime.background.renewer import Renewer
from pgbaton._runtime.claiming.fetcher import Fetcher
from pgbaton._runtime.claiming.queues import Queues
from pgbaton._runtime.claiming.subscriptions import Subscriptions
from pgbaton._runtime.claiming.waiter import Waiter
from pgbaton._runtime.execution.executor import Executor
from pgbaton._runtime.execution.pace import Pace
from pgbaton._runtime.execution.stragglers import Stragglers
from pgbaton._runtime.handlers.threads import Threads
from pgbaton._runtime.reporting.failures import FailureHooks, LeaseFailures
from pgbaton._runtime.reporting.reporter import Reporter
from pgbaton._runtime.shared.context import Context


class Consumer:
    """The database lists each consumer as a worker."""

    def __init__(self, context: Context, queues: list[str]) -> None:
        self.context = context
        self.queues = Queues(context, queues)
        self.failure_hooks = FailureHooks(context)
        self.reporter = Reporter(context, self.failure_hooks)
        self.pace = Pace(context.settings, context.handlers.can_wait(queues))
        self.executor = Executor(context, self.reporter, self.pace)
        self.renewer = Renewer(context, self.executor.expect_end)
        self.subscriptions = Subscriptions(context, self.executor.can_start)
        self.waiter = Waiter(context, self.queues, self.subscriptions)
        if context.settings.listen_dsn not in (None, context.settings.dsn):
            self.waiter.listener.compare_with(context.database.client._first_row)
        handled = Subscriptions(context, can_start=lambda _: True).of_queues(queues)
        self.heartbeat = Heartbeat(context, handled)
        self.lease_failures = LeaseFailures(context, queues, self.failure_hooks)
        self._fetching: asyncio.Task[None] | None = None
        self._beating: asyncio.Task[None] | None = None
        self._may_be_listed = False
        self.stragglers = Stragglers(context, self.executor.pool, self.reporter)
        self.has_stragglers = False
        """Whether `shut_down` has left handlers running, and `see_out` and `close` are due."""

    @property
    def health(self) -> Health:
        context = self.context
        is_live = context.slots.is_live
        is_claiming = self._fetching is not None and context.lifecycle.may_claim
        return Health(is_live, is_live and is_claiming and context.database.is_responsive)

    async def connect(self) -> None:
        """Registers with the database, whose version the first call checks. Safe to repeat."""
        self._may_be_listed = True  # also if the call is cancelled
        try:
            await self.heartbeat.send()
        except Exception:
            self._may_be_listed = False
            raise
        if self.context.settings.create_queues:
            await self.queues.create_missing()
        await self.queues.load()
        await self.queues.check_list_sizes()

    async def start(self) -> None:
        context = self.context
        await self.lease_failures.drain()
        fetcher = Fetcher(
            context,
            self.queues,
            self.subscriptions,
            self.executor,
            self.reporter,
            self.renewer,
            self.waiter,
            self.pace,
            self.heartbeat.claimed.set,
        )
        self._fetching = context.spawn(fetcher.serve())
        self._beating = context.spawn(self.heartbeat.serve())
        context.spawn(self.lease_failures.serve())
        message = (
            f"started on {', '.join(self.queues.names)} with capacity {context.settings.capacity}"
        )
        context.log.worker(logging.INFO, "started", message)

    async def shut_down(self) -> None:
        context = self.context
        message = f"is stopping, {len(context.slots.occupied)} jobs still running"
        try:
            if self._fetching is not None:
                context.log.worker(logging.INFO, "stopping", message)
                await self._drain(self._fetching)
        finally:
            await (self._leave() if self.has_stragglers else self.close())

    async def see_out(self, process_ends: asyncio.Event) -> None:
        """Holds the stragglers' jobs until their handlers have ended, or the process does."""
        context = self.context
        assert self._fetching is not None
        reporting = context.spawn(self.stragglers.report_until_ended(self._fetching))
        ending = context.spawn(process_ends.wait())
        await asyncio.wait([reporting, ending], return_when=asyncio.FIRST_COMPLETED)
        if not reporting.done():
            handing_back = context.spawn(self.stragglers.hand_back())
            await asyncio.wait([handing_back, reporting], timeout=timing.GRACE)
        elif hooks := self.failure_hooks.running:
            finishing = context.spawn(asyncio.wait(hooks, timeout=timing.GRACE))
            await asyncio.wait([finishing, ending], return_when=asyncio.FIRST_COMPLETED)

    async def _drain(self, fetching: asyncio.Task[None]) -> None:
        """Lets handlers end, then interrupts them. Those that run on are stragglers."""
        context, lifecycle = self.context, self.context.lifecycle
        now = context.spawn(lifecycle.stopping_now.wait())
        await asyncio.wait(
            [now, fetching], timeout=lifecycle.grace_period(), return_when=asyncio.FIRST_COMPLETED
        )
        self.executor.interrupt()
        await asyncio.wait([fetching], timeout=timing.GRACE)
        self.executor.abandon()
        self.has_stragglers = bool(self.stragglers.slots)
        if not self.has_stragglers:
            await asyncio.wait([fetching], timeout=timing.GRACE)
        if fetching.done() and self.reporter.pending:  # the fetcher broke
            sending = context.spawn(self.reporter.send_alone(self.reporter.take()))
            await asyncio.wait([sending], timeout=timing.GRACE)
        await asyncio.wait([context.spawn(self.lease_failures.finish())], timeout=timing.GRACE)
        await self.failure_hooks.finish()

    async def _leave(self) -> None:
        """Closes all that stragglers do not need. The worker's name is then free for a new run."""
        context = self.context
        for slot in self.stragglers.slots:
            message = "keeps its lease and its key until its handler or this process ends"
            context.log.job(logging.WARNING, "still running", slot.runs[0].job, message)
        assert self._beating is not None
        self._beating.cancel()
        self.executor.pool.close()
        threads, context.threads = context.threads, Threads(context.app.hooks.at_thread_end)
        threads.close()
        if context.app.hooks.at_thread_end:
            await threads.ended(timing.GRACE)
        self._may_be_listed = False
        leaving = [context.spawn(self._unregister()), context.spawn(self.waiter.listener.close())]
        await asyncio.wait(leaving, timeout=timing.GRACE)

    async def close(self) -> None:
        context = self.context
        self.renewer.close()
        for task in context.tasks:
            task.cancel()
        self.executor.pool.close()
        context.threads.close()
        await self._within_grace(*context.tasks)
        if context.app.hooks.at_thread_end:
            await context.threads.ended(timing.GRACE)
        if self._may_be_listed:
            await self._within_grace(context.spawn(self._unregister()))
        await self._within_grace(context.spawn(self.waiter.listener.close()))
        await self.renewer.spare.close()
        await context.timer_database.close()
        await context.database.close()

    async def _unregister(self) -> None:
        context = self.context
        try:
            await context.database.client.unregister_worker(context.settings.worker_id)
        except psycopg.Error as error:
            context.log.worker(logging.INFO, "not unregistered", f"could not unregister: {error}")

    async def _within_grace(self, *tasks: asyncio.Task[Any]) -> None:
        """Waits for the tasks, then cancels them, then aborts their connections."""
        late, rounds = set(tasks), 0
        while late := late and (await asyncio.wait(late, timeout=timing.GRACE))[1]:
            rounds += 1
            for task in late:
                task.cancel()
            if rounds > 1:
                self.context.log.worker(
                    logging.WARNING, "broken off", "got no response; aborting its connections"
                )
                self.context.database.abort()
                self.context.timer_database.abort()
                self.renewer.spare.abort()
                self.waiter.listener.abort()
