"""The worker's claim loop: report outcomes, claim for free slots, wait as the server advises."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

import psycopg

from pgbaton._client.protocol import Subscription
from pgbaton._connection.idle import LOCKED_POLL, POLL
from pgbaton._connection.transient import is_transient
from pgbaton._connection.waiting import wait_for_event
from pgbaton._runtime import timing
from pgbaton._runtime.background.renewer import Renewer
from pgbaton._runtime.claiming.advice import BusyKeyAdvice, CapacityAdvice, KeyAdvice, TenantAdvice
from pgbaton._runtime.claiming.queues import Queues
from pgbaton._runtime.claiming.subscriptions import Subscriptions
from pgbaton._runtime.claiming.waiter import Waiter
from pgbaton._runtime.execution.executor import Executor
from pgbaton._runtime.execution.pace import Pace
from pgbaton._runtime.handlers.isolation import may_share_retry
from pgbaton._runtime.jobs.pauses import ClaimPauses
from pgbaton._runtime.jobs.slots import Slot
from pgbaton._runtime.reporting.reporter import REFUSALS, Pending, Reporter
from pgbaton._runtime.shared.context import Context
from pgbaton.models import Exchange

BRIEF = 0.05
"""The server's wait when claimable jobs are locked. For due jobs and keys it is LOCKED_POLL."""


@dataclass(eq=False)
class Fetcher:
    """The same loop for listening workers, polling workers and bursts."""

    context: Context
    queues: Queues
    subscriptions: Subscriptions
    executor: Executor
    reporter: Reporter
    renewer: Renewer
    waiter: Waiter
    pace: Pace
    on_claim: Callable[[], None]
    _empty_claims: int = 0
    _waited: float = 0.0

    def __post_init__(self) -> None:
        self._pauses = ClaimPauses()
        self._key_advice = KeyAdvice(self.context)
        self._tenant_advice = TenantAdvice(self.context)
        self._busy_key_advice = BusyKeyAdvice(self.context)
        self._capacity_advice = CapacityAdvice(self.context, self.queues.names)

    async def serve(self) -> None:
        """Returns when the worker is stopping and all outcomes are reported."""
        context, lifecycle, wake = self.context, self.context.lifecycle, self.context.wake
        while True:
            if context.slots.free < 0 and self.pace.is_enabled and await self._holds_enough():
                continue
            await self._linger()
            wake.clear()
            self.executor.start_lists()
            sent, self._pauses = self.reporter.take(), context.pauses.watch()
            lifecycle.check_memory()
            suspect = self.queues.to_retry()
            queues = suspect or self.queues.healthy
            wanted = self.subscriptions.of_queues(queues) or context.handlers.subscriptions(suspect)
            queues = queues if wanted else []
            free = max(0, min(context.slots.free, context.settings.batch_size)) if queues else 0
            ahead = self._ahead() if queues and not suspect else 0
            if sent and suspect:  # a claim along with outcomes would not raise its error
                await self._exchange(sent, [], [], 0)
                sent = []
            if not suspect and (top_up := self.executor.lists.top_up()):
                wanted = self.subscriptions.of_handler(top_up.queue, top_up.handler)
                await self._exchange(sent, [top_up.queue], wanted, top_up.size)
            elif sent or lifecycle.allowance(free) > 0 or (ahead and self.pace.is_flowing):
                exchange = await self._exchange(sent, queues, wanted, free, ahead)
                if exchange is not None and exchange.wait is not None and free:
                    await self._pause(exchange.wait.total_seconds(), bool(exchange.jobs))
            elif wake.is_set():
                continue
            elif context.slots.is_idle and lifecycle.stopping.is_set():
                return
            elif queues and not context.slots.is_idle:
                await wake.wait()
            elif not await self._rest():
                await wait_for_event(wake, POLL)

    def _ahead(self) -> int:
        free = self.context.slots.free
        wanted = self.pace.wanted(free)
        return wanted and self.context.lifecycle.allowance_ahead(max(0, free), wanted)

    async def _holds_enough(self) -> bool:
        """While jobs wait, outcomes are collected until more jobs are wanted."""
        context, pool = self.context, self.executor.pool
        pool.collect()
        if not context.lifecycle.may_start_ahead:
            self.executor.release_waiting()
        if self.reporter.is_urgent:
            return False
        if context.slots.free >= 0 or (self.pace.is_flowing and self._ahead()):
            return False
        pool.announce_at = self.pace.window // 2 if self.pace.is_flowing else 0
        context.wake.clear()
        await context.wake.wait()
        return True

    async def _linger(self) -> None:
        context, pending = self.context, self.reporter.pending
        if self.pace.is_flowing:
            return
        end = time.monotonic() + timing.REPORT_LINGER
        while 0 < len(pending) < context.settings.batch_size and not context.slots.is_idle:
            context.wake.clear()
            if not await self._is_woken_within(end - time.monotonic()):
                return

    async def _is_woken_within(self, seconds: float) -> bool:
        """Cheaper than wait_for_event, since no other task waits for this event."""
        wake = self.context.wake

        def end_wait() -> None:
            if not wake.is_set():
                wake.set()
                wake.clear()

        timer = asyncio.get_running_loop().call_later(seconds, end_wait)
        await wake.wait()
        timer.cancel()
        return wake.is_set()

    async def _exchange(
        self,
        sent: list[Pending],
        queues: list[str],
        subscriptions: Sequence[Subscription],
        free: int,
        ahead: int = 0,
    ) -> Exchange | None:
        """None if the call failed; the outcomes are dealt with either way."""
        context, settings, lifecycle = self.context, self.context.settings, self.context.lifecycle
        sent_at: list[float] = []
        own, plain = self.reporter.split(sent, free)

        async def call() -> Exchange:
            nonlocal free, ahead
            sent_at.append(time.monotonic())
            free, key_batch_size = lifecycle.allowance_of_keys(free)
            ahead = lifecycle.allowance_ahead(free, ahead)
            return await context.database.client.report_and_claim(
                self.reporter.reports(own),
                settings.worker_id,
                subscriptions,
                settings.tags or None,
                free,
                settings.lease,
                key_batch_size,
                ahead or None,
                [run.job.id for _, run, _ in plain] or None,
                [run.job.lease_token for _, run, _ in plain] or None,
            )

        try:
            exchange = await context.database.retrying(call, None if sent else lifecycle.stopping)
        except REFUSALS as error:
            self.pace.note_claim(free, ahead, 0)
            if sent:
                await self.reporter.send_alone(sent)
                lifecycle.note_reported(context.wake)
            elif not (isinstance(error, psycopg.Error) and is_transient(error)):
                await self.queues.note_error(queues, error)
            return None
        self.pace.note_claim(free, ahead, len(exchange.key_batches))
        ended = [run for _, run, _ in sent]
        self._busy_key_advice.note_claim(ended, exchange, free, sent_at[-1])
        self._capacity_advice.note_ended(ended)
        self._capacity_advice.note_claim(exchange, free, sent_at[-1])
        if sent:
            await self.reporter.settle(own, exchange, len(sent_at) > 1, plain)
            lifecycle.note_reported(context.wake)
        await self._admit(exchange, sent_at[-1], free)
        if exchange.wait is not None:
            await self.queues.note_claim(queues, exchange.errors)
        return exchange

    async def _admit(self, exchange: Exchange, sent_at: float, free: int) -> None:
        if exchange.jobs:
            self.context.slots.arriving += len(exchange.key_batches)
            self.context.lifecycle.note_claimed(len(exchange.jobs))
            self._waited = 0.0
            self.waiter.found()
            self.on_claim()
            self._key_advice.note_claim(exchange)
            self._tenant_advice.note_claim(exchange)
            if self.pace.is_flowing:  # send the next call first, since handlers will hold the GIL
                self.context.spawn(self._begin(exchange, self._pauses, sent_at, free))
            else:
                await self._begin(exchange, self._pauses, sent_at, free)

    async def _begin(
        self, exchange: Exchange, pauses: ClaimPauses, sent_at: float, free: int
    ) -> None:
        self.context.slots.arriving -= len(exchange.key_batches)
        slots = self.executor.admit(exchange, pauses)
        await self.renewer.hold(slots, sent_at)
        if not self.pace.is_enabled:  # workers with batch handlers never claim ahead
            await self._read_cohorts(slots)
        self.executor.begin(slots, free)

    async def _read_cohorts(self, slots: list[Slot]) -> None:
        """Finds out which retried jobs belong to a list that was split, and which have a rate."""
        runs = [slot.runs[0] for slot in slots if slot.runs and may_share_retry(slot.runs[0])]
        if not runs:
            return
        database, stopping = self.context.database, self.context.lifecycle.stopping
        client, token = database.client, runs[0].job.lease_token
        cohorts, unlimited = {}, set()
        with suppress(psycopg.Error):  # a culprit still fails alone, on its last attempt
            found = await database.retrying(partial(client.isolated_jobs, token), stopping)
            cohorts = {one.job_id: one.cohort for one in found}
            for queue in {run.job.queue for run in runs}:
                if not await database.retrying(partial(client.has_rate_limit, queue), stopping):
                    unlimited.add(queue)
        for run in runs:
            run.cohort, run.may_start_twice = cohorts.get(run.job.id), run.job.queue in unlimited

    async def _pause(self, seconds: float, has_jobs: bool) -> None:
        slots, wake = self.context.slots, self.context.wake
        self._empty_claims = 0 if has_jobs or seconds else self._empty_claims + 1
        if self._empty_claims > 1:  # other transactions hold the work for a moment
            await wait_for_event(wake, min(0.002 * 2 ** min(self._empty_claims, 10), LOCKED_POLL))
        if not seconds or wake.is_set() or slots.free <= 0:
            return
        if not self._expects_work(seconds) and await self._rest():
            return
        if slots.is_idle or not await self._is_woken_within(timing.REPORT_LINGER):
            await self.waiter.wait(seconds)

    def _expects_work(self, seconds: float) -> bool:
        """Adds up the server's waits, not elapsed time, so a slow call cannot end a burst."""
        if (seconds > BRIEF and seconds != LOCKED_POLL) or self._waited >= timing.BURST_TIMEOUT:
            return False
        if self.context.slots.is_idle:
            self._waited += max(seconds, BRIEF)
        return True

    async def _rest(self) -> bool:
        """With nothing left to do, a burst or a retiring worker waits for its other fetchers."""
        context = self.context
        has_drained = context.settings.burst and not self.executor.handover.is_blocked
        if not context.slots.is_idle or not (has_drained or context.lifecycle.at_bound.is_set()):
            return False
        await context.lifecycle.drained(context.wake)
        return True
