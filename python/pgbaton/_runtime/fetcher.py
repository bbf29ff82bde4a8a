"""The claim loop: report what has ended, claim for the free slots, wait as the server says."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass

import psycopg

from pgbaton._listening.slumber import HELD, POLL
from pgbaton._listening.waiting import happens
from pgbaton._runtime.context import Context
from pgbaton._runtime.executor import Executor
from pgbaton._runtime.patience import passes
from pgbaton._runtime.queues import Queues
from pgbaton._runtime.renewer import Renewer
from pgbaton._runtime.reporter import REFUSALS, Pending, Reporter
from pgbaton._runtime.waiter import Waiter
from pgbaton.models import Exchange

LINGER = 0.003
"""Seconds for which running handlers are awaited, to save a call."""
BRIEF = 0.05
"""The server's wait when others have locked claimable jobs; it is HELD for due jobs and keys."""
BURST_PATIENCE = 5.0
"""Seconds of such waits in a row after which a burst ends."""


@dataclass(eq=False)
class Fetcher:
    """The same loop for listening workers, polling workers and bursts."""

    context: Context
    queues: Queues
    executor: Executor
    reporter: Reporter
    renewer: Renewer
    waiter: Waiter
    on_claim: Callable[[], None]
    _empty_claims: int = 0
    _waited: float = 0.0

    async def serve(self) -> None:
        """Returns when the worker is stopping and all outcomes are reported."""
        context, lifecycle, wake = self.context, self.context.lifecycle, self.context.wake
        while True:
            await self._linger()
            wake.clear()
            if sent := self.reporter.take():
                lifecycle.check_memory()
            suspect = self.queues.to_retry()
            queues = suspect or self.queues.healthy
            free = min(context.slots.free, context.settings.batch_size) if queues else 0
            if sent and suspect:  # a claim along with outcomes would not raise its error
                await self._exchange(sent, [], 0)
                sent = []
            if sent or lifecycle.allowance(free) > 0:
                exchange = await self._exchange(sent, queues, free)
                if exchange is not None and exchange.wait is not None:
                    await self._pause(exchange.wait.total_seconds(), bool(exchange.jobs))
            elif wake.is_set():
                continue
            elif context.slots.is_idle and lifecycle.stopping.is_set():
                return
            elif queues and not context.slots.is_idle:
                await wake.wait()
            elif not await self._rest():
                await happens(wake, POLL)

    async def _linger(self) -> None:
        context, pending = self.context, self.reporter.pending
        end = time.monotonic() + LINGER
        while 0 < len(pending) < context.settings.batch_size and not context.slots.is_idle:
            context.wake.clear()
            if not await happens(context.wake, end - time.monotonic()):
                return

    async def _exchange(self, sent: list[Pending], queues: list[str], free: int) -> Exchange | None:
        """None if the call failed; the outcomes are dealt with either way."""
        context, settings, lifecycle = self.context, self.context.settings, self.context.lifecycle
        sent_at: list[float] = []

        async def call() -> Exchange:
            sent_at.append(time.monotonic())
            return await context.database.client.report_and_claim(
                self.reporter.reports(sent),
                settings.worker_id,
                context.handlers.subscriptions(queues),
                settings.tags,
                max(0, lifecycle.allowance(free)),
                settings.lease,
                settings.key_batch_size,
            )

        try:
            exchange = await context.database.retrying(call, None if sent else lifecycle.stopping)
        except REFUSALS as error:
            if sent:
                await self.reporter.send_alone(sent)
                lifecycle.note_reported(context.wake)
            elif not (isinstance(error, psycopg.Error) and passes(error)):
                await self.queues.note_error(queues, error)
            return None
        await self._apply(exchange, sent, sent_at)
        if exchange.wait is not None:
            await self.queues.note_claim(queues, exchange.errors)
        return exchange

    async def _apply(self, exchange: Exchange, sent: list[Pending], sent_at: list[float]) -> None:
        if sent:
            await self.reporter.settle(sent, exchange, is_repeated=len(sent_at) > 1)
            self.context.lifecycle.note_reported(self.context.wake)
        if exchange.jobs:
            slots = self.executor.admit(exchange)
            await self.renewer.hold(slots, sent_at[-1])
            self.context.lifecycle.note_claimed(len(exchange.jobs))
            self._waited = 0.0
            self.waiter.found()
            self.on_claim()
            self.executor.start(slots)

    async def _pause(self, seconds: float, has_jobs: bool) -> None:
        slots, wake = self.context.slots, self.context.wake
        self._empty_claims = 0 if has_jobs or seconds else self._empty_claims + 1
        if self._empty_claims > 1:  # other transactions hold the work for a moment
            await happens(wake, min(0.002 * 2 ** min(self._empty_claims, 10), HELD))
        if not seconds or wake.is_set() or slots.free <= 0:
            return
        if not self._expects_work(seconds) and await self._rest():
            return
        if slots.is_idle or not await happens(wake, LINGER):
            await self.waiter.wait(seconds)

    def _expects_work(self, seconds: float) -> bool:
        """Adds up the server's waits, not elapsed time, so a slow call cannot end a burst."""
        if (seconds > BRIEF and seconds != HELD) or self._waited >= BURST_PATIENCE:
            return False
        if self.context.slots.is_idle:
            self._waited += max(seconds, BRIEF)
        return True

    async def _rest(self) -> bool:
        """With nothing left to do, a burst or a retiring worker waits for its other fetchers."""
        context = self.context
        if not context.slots.is_idle or not (
            context.settings.burst or context.lifecycle.is_retiring
        ):
            return False
        await context.lifecycle.drained(context.wake)
        return True
