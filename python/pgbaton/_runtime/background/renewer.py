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

from pgbaton._client.leases import RenewalSchedule, renewal_delay
from pgbaton._connection.waiting import wait_for_event
from pgbaton._runtime import timing
from pgbaton._runtime.decisions.held_jobs import local_deadline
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

    @property
    def is_needed(self) -> bool:
        return any(slot.runs or slot.unreported for slot in self.slots)


class Renewer:
    """Renews after a third of a lease, on a spare connection if the main one does not answer."""

    def __init__(self, context: Context, on_lost: Callable[[Slot], None]) -> None:
        self.spare = Database(context.settings, context.log, context.fail)
        self._context = context
        self._on_lost = on_lost
        self._loop = asyncio.get_running_loop()
        self._leases = RenewalSchedule[Lease]()
        """Without those that are being renewed."""
        self._alarm = Alarm(self._renew_due)
        self._calls = 0
        """Renewals in progress. The spare connection stays open while one of them is stuck."""

    async def hold(self, slots: Sequence[Slot], sent_at: float) -> None:
        """Tracks the leases of a claim. Those of a slow claim are renewed before this returns."""
        if self._leases.needs_pruning:
            self._leases.keep_only({lease for lease in self._leases if lease.is_needed})
        leases: dict[datetime, Lease] = {}
        for until, group in groupby(slots, lambda slot: slot.runs[0].job.lease_until):
            own = list(group)  # comparing datetimes costs less than hashing each
            if until not in leases:
                leases[until] = Lease(elapsed(own[0].claimed_at, until).total_seconds(), sent_at)
            leases[until].slots += own
        for lease in leases.values():
            if self._loop.time() < lease.since + renewal_delay(lease.seconds):
                self._schedule(lease)
            else:
                lease.since = self._loop.time()  # nothing runs yet
                await self._renew(lease)

    def close(self) -> None:
        self._alarm.clear()

    def _schedule(self, lease: Lease) -> None:
        has_key_batch = self._context.settings.key_batch_size > 1 and any(
            len(slot.runs) > 1 for slot in lease.slots
        )
        longest = timing.KEY_BATCH_RENEWAL if has_key_batch else inf
        self._alarm.set_no_later_than(self._leases.add(lease, lease.since, lease.seconds, longest))

    def _renew_due(self) -> None:
        now = self._loop.time()
        for lease in list(self._leases):
            if self._leases.is_due(lease, now):
                self._leases.remove(lease)
                self._context.spawn(self._renew(lease))
        if self._leases:
            self._alarm.set(self._leases.next_at())

    async def _renew(self, lease: Lease) -> None:
        deadline = local_deadline(lease.since, lease.seconds)
        lease.slots = [slot for slot in lease.slots if slot.runs or slot.unreported]
        if lease.slots and await self._extend_before(lease, deadline):
            for slot in lease.slots:
                if slot.runs and slot.runs[0].is_lost:
                    self._on_lost(slot)
            self._schedule(lease)
            return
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

        self._calls += 1
        try:
            await database.retrying(call, until=over, max_delay=min(10.0, lease.seconds / 10))
        except psycopg.Error as error:
            if not over.is_set():
                message = f"could not extend a lease: {describe(error)}"
                self._context.log.worker(logging.ERROR, "not extended", message)
        finally:
            self._calls -= 1
        if not self._calls and self.spare.is_open:
            await self.spare.disconnect()

    def _expire(self, slot: Slot) -> None:
        if slot.runs:
            slot.expire()
            message = f"has an expired lease: {slot.runs[0].effect_of_cancel}"
            self._context.log.job(logging.WARNING, "lease expired", slot.runs[0].job, message)
            self._on_lost(slot)


def _held(slot: Slot) -> list[Run]:
    return [*slot.unreported, *slot.runs]
