"""Reports jobs that failed permanently while no worker was there to say so."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable

import psycopg

from pgbaton._listening.waiting import happens
from pgbaton.models import ClaimedJob

log = logging.getLogger("pgbaton.worker")

NOTICE = "01B01"
"""SQLSTATE of the notice that a call of this session caused such a failure."""
POLL_SECONDS = 60.0
"""For the failures that other sessions caused."""


class LeaseFailures:
    """Passes each job that `take` returns to `report`."""

    def __init__(
        self,
        take: Callable[[], Awaitable[list[ClaimedJob]]],
        report: Callable[[ClaimedJob], None],
    ) -> None:
        self._take = take
        self._report = report
        self._noticed = asyncio.Event()
        self._lock = asyncio.Lock()

    def on_notice(self, notice: psycopg.errors.Diagnostic) -> None:
        if notice.sqlstate == NOTICE:
            self._noticed.set()

    async def serve(self) -> None:
        while True:
            await happens(self._noticed, POLL_SECONDS)
            await self.drain()

    async def drain(self) -> None:
        """Reports all there are. After an error they stay in the database for the next time."""
        async with self._lock:
            self._noticed.clear()
            try:
                while jobs := await self._take():
                    for job in jobs:
                        self._report(job)
            except psycopg.Error as error:  # claims report a missing queue or database
                log.debug("take_lease_failures failed: %s", error)
