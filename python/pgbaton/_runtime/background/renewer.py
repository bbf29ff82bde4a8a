"""Renews leases, and ends the attempts whose leases could not be renewed."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from itertools import groupby
from math import inf

import psycopg

from pgbaton._client.leases import renewal_delay
from pgbaton._connection.waiting import wait_for_event
from pgbaton._runtime import timing
from pgbaton._runtime.jobs.run import Run
from pgbaton._runtime.jobs.slots import Slot
from pgbaton._runtime.shared.context import Context
from pgbaton._runtime.shared.database import Database
from pgbaton._runtime.shared.log import describe
from pgbaton._util.alarm import Alarm
from pgbaton.models import elapsed


@dataclass(eq=False, slots=True)
class Lease:
    """The slots of one claim that expire together."""

    seconds: float
    since: float
    """When the call that granted it was sent, so the local deadline precedes the server's."""
    slots: list[Slot] = field(default_factory=list)
    renew_at: float = inf
    """Infinite during a renewal."""

    @property
    def deadline(self) -> float:
        """The local deadline, with a margin for the handler to stop."""
        return self.since + self.seconds - min(1.0, self.seconds / 20)


class Renewer:
    """Renews after a third of a lease, on a spare connection if the main one does not answer."""

    def __init__(self, context: Context, on_lost: Callable[[Slot], None]) -> None:
        self.spare = Database(context.settings, context.log)
        self._context = context
        self._on_lost = on_lost
        self._loop = asyncio.get_running_loop()
        self._leases: set[Lease] = set()
        self._prune_at = 0
        self._alarm = Alarm(self._renew_due)

    async def hold(self, slots: Sequence[Slot], sent_at: float) -> None:
        """Tracks the leases of a claim. Those of a slow claim are renewed before this returns."""
        self._prune()
        leases: dict[datetime, Lease] = {}
        for until, group in groupby(slots, lambda slot: slot.runs[0].job.lease_until):
            own = list(group)  # comparing datetimes costs less than hashing each
            if until not in leases:
                leases[until] = Lease(elapsed(own[0].claimed_at, until).total_seconds(), sent_at)
            leases[until].slots += own
        for lease in leases.values():
            self._leases.add(lease)
            if self._loop.time() < lease.since + renewal_delay(lease.seconds):
                self._schedule(lease)
            else:
                lease.since = self._loop.time()  # nothing runs yet
                await self._renew(lease)

    def close(self) -> None:
        self._leases.clear()

    def _prune(self) -> None:
        """Most jobs end long before their first renewal."""
        if len(self._leases) >= self._prune_at:
            for lease in list(self._leases):
                if not any(_held(slot) for slot in lease.slots if slot.runs or slot.unreported):
                    self._leases.discard(lease)
            self._prune_at = 2 * len(self._leases)

    def _schedule(self, lease: Lease) -> None:
        has_key_batch = any(len(slot.runs) > 1 for slot in lease.slots)
        longest = timing.KEY_BATCH_RENEWAL if has_key_batch else inf
        lease.renew_at = lease.since + renewal_delay(lease.seconds, longest)
        self._alarm.set_no_later_than(lease.renew_at)

    def _renew_due(self) -> None:
        now = self._loop.time()
        for lease in self._leases:
            if lease.renew_at <= now:
                lease.renew_at = inf
                self._context.spawn(self._renew(lease))
        if (earliest := min((lease.renew_at for lease in self._leases), default=inf)) < inf:
            self._alarm.set(earliest)

    async def _renew(self, lease: Lease) -> None:
        deadline = lease.deadline
        for slot in lease.slots:
            if slot.is_overdue:
                self._loop.call_at(deadline, self._expire, slot)
        lease.slots = [slot for slot in lease.slots if _held(slot) and not slot.is_overdue]
        if lease.slots and await self._extend_before(lease, deadline):
            for slot in lease.slots:
                if slot.runs and slot.runs[0].is_lost:
                    self._on_lost(slot)
            self._schedule(lease)
            return
        self._leases.discard(lease)
        for slot in lease.slots:
            self._expire(slot)

    async def _extend_before(self, lease: Lease, deadline: float) -> bool:
        over = asyncio.Event()
        for database, share in ((self._context.database, 0.5), (self.spare, 1.0)):
            self._context.spawn(self._extend(database, lease, over))
            if await wait_for_event(over, (deadline - self._loop.time()) * share):
                return True
        over.set()
        return False

    async def _extend(self, database: Database, lease: Lease, over: asyncio.Event) -> None:
        async def call() -> None:
            sent_at = self._loop.time()
            runs = [run for slot in lease.slots for run in _held(slot) if not run.is_lost]
            if runs and not over.is_set():
                ids, token = [run.job.id for run in runs], runs[0].job.lease_token
                # The length is explicit, or a change of the queue would outdate the deadline.
                length = timedelta(seconds=lease.seconds)
                verdicts = await database.client.extend_leases(ids, token, length)
                for run, verdict in zip(runs, verdicts, strict=True):
                    run.apply_verdict(verdict.verdict)
            if not over.is_set():
                lease.since = sent_at
                over.set()

        try:
            await database.retrying(call, until=over, max_delay=min(10.0, lease.seconds / 10))
        except psycopg.Error as error:
            if not over.is_set():
                message = f"could not extend a lease: {describe(error)}"
                self._context.log.worker(logging.ERROR, "not extended", message)

    def _expire(self, slot: Slot) -> None:
        if slot.runs:
            slot.expire()
            message = "has an expired lease: interrupted"
            self._context.log.job(logging.WARNING, "lease expired", slot.runs[0].job, message)
            self._on_lost(slot)


def _held(slot: Slot) -> list[Run]:
    return [*slot.unreported, *slot.runs]
