"""Which connection the calls of timers use: the worker's own, unless they are slow."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from copy import copy
from math import inf
from time import monotonic
from typing import Any

import psycopg

from pgbaton._runtime import timing
from pgbaton._runtime.shared.database import Database
from pgbaton._runtime.shared.log import EventLog


class Detour:
    """Says whether a group of timers keeps off the worker's connection.

    A slow call starts a detour. It ends once each timer that was slow has made a quick call, and no
    call has been slow for a while. That while grows if the timers are soon slow again, so timers
    that are slow now and then do not keep delaying claims.
    """

    def __init__(self) -> None:
        self._slow: set[object] = set()
        self._last_slow_at = -inf
        self._length = timing.TIMER_DETOUR

    def is_on(self, now: float) -> bool:
        return bool(self._slow) or now < self._last_slow_at + self._length

    def note_quick(self, timer: object) -> None:
        self._slow.discard(timer)

    def note_slow(self, timer: object, began: float, ended: float) -> None:
        if began > self._last_slow_at + 2 * timing.LONGEST_TIMER_DETOUR:
            self._length = timing.TIMER_DETOUR
        elif not self.is_on(began):
            self._length = min(4 * self._length, timing.LONGEST_TIMER_DETOUR)
        self._slow.add(timer)
        self._last_slow_at = ended


class TimerConnection:
    """The pool of a group of timers, each of which is a task.

    They take turns, so a claim waits for at most one call of the group.

    Args:
        spare: used during a detour, and closed when no group needs it.
        users: the groups that need the spare connection.
        is_rare: the group calls so seldom that it keeps no connection for a call that stays slow.
    """

    leaves_read_only = True

    def __init__(
        self,
        log: EventLog,
        main: Database,
        spare: Database,
        users: set[TimerConnection],
        is_rare: bool,
    ) -> None:
        self.client = copy(main.client)  # shares the record of what has been logged
        self.client._pool = self
        self._log = log
        self._main = main
        self._spare = spare
        self._users = users
        self._is_rare = is_rare
        self._detour = Detour()
        self._turn = asyncio.Lock()

    @property
    def database(self) -> Database:
        return self._spare if self._detour.is_on(monotonic()) else self._main

    @asynccontextmanager
    async def connection(self) -> AsyncIterator[psycopg.AsyncConnection[Any]]:
        """Only the call is timed, not the login or the wait for its turn."""
        async with self._turn, AsyncExitStack() as stack:
            database = self.database
            # A first call also compiles the functions, so it says little about the next.
            is_cold = not database.is_open
            if database is self._spare:
                self._users.add(self)
            try:
                connection = await stack.enter_async_context(database.connection())
            except psycopg.OperationalError:
                if database is self._main or not self._main.is_responsive:
                    raise
                # The server may have no connection left.
                connection = await stack.enter_async_context(self._main.connection())
            began = monotonic()
            try:
                yield connection
            finally:
                self._note_call(began, is_cold)

    async def close_unneeded(self) -> None:
        if not self._users and self._spare.is_open:
            await self._spare.disconnect()

    def _note_call(self, began: float, is_cold: bool) -> None:
        timer, now = asyncio.current_task(), monotonic()
        if is_slow := now - began > timing.SLOW_TIMER:
            message = f"waited {now - began:.1f} s for a timer, so timers use a spare connection"
            self._log.worker(logging.DEBUG, "slow timer", message)
            self._detour.note_slow(timer, began, now)
        else:
            self._detour.note_quick(timer)
        if not self._detour.is_on(now) or (self._is_rare and is_slow and not is_cold):
            self._users.discard(self)
