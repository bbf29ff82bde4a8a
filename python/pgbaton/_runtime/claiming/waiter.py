"""How a consumer waits for work: by notification or by polling."""

from __future__ import annotations

import random
from datetime import timedelta

import psycopg

from pgbaton._connection.idle import LOCKED_POLL, POLL, IdleWaiter
from pgbaton._connection.listener import Listener
from pgbaton._runtime.claiming.queues import Queues
from pgbaton._runtime.claiming.subscriptions import Subscriptions
from pgbaton._runtime.shared.context import Context
from pgbaton.models import Sleep

MAX_SLEEP = timedelta(days=1)
"""The server's limit."""


class Waiter:
    """Polls in a burst, behind a transaction pooler, and when told not to listen."""

    def __init__(self, context: Context, queues: Queues, subscriptions: Subscriptions) -> None:
        settings = context.settings
        self._context = context
        self._queues = queues
        self._subscriptions = subscriptions
        self._may_listen = settings.listen_dsn is not None
        self.listener = Listener(settings.listen_dsn or settings.dsn)
        self._idle = IdleWaiter(self.listener, context.wake, self._register)

    def found(self) -> None:
        self._idle.found()

    async def wait(self, advised: float) -> None:
        """Until a claim or a report is worthwhile; `advised` is the last claim's answer."""
        settings = self._context.settings
        every = settings.poll_every.total_seconds()
        if settings.burst or self.listener.is_pooled:
            every = min(every, POLL)
        elif self._may_listen:
            return await self._listen()
        await self._sleep(min(advised, every * random.uniform(0.5, 1)))  # noqa: S311

    async def _listen(self) -> None:
        try:
            while not await self._sleep(await self._idle.seconds()):
                if self._idle.has_found or self.listener.is_pooled:
                    return
        except psycopg.Error:  # the next claim finds out which queue is at fault
            await self._sleep(LOCKED_POLL)

    async def _sleep(self, seconds: float) -> bool:
        """Returns whether the sleep was cut short."""
        retry = self._queues.seconds_to_retry
        return await self._idle.sleep(min(seconds, retry)) or retry <= seconds

    async def _register(self, take_turns: bool) -> Sleep:
        context, settings = self._context, self._context.settings
        return await context.database.retrying(
            lambda: context.database.client.wait_for_subscriptions(
                settings.worker_id,
                self._subscriptions.of_queues(self._queues.healthy),
                settings.tags,
                min(settings.poll_every, MAX_SLEEP),
                take_turns,
            ),
            until=context.wake,
        )
