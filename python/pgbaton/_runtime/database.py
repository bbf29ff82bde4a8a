"""A worker's connection: every call has a deadline, and transient errors are retried."""

from __future__ import annotations

import asyncio
import logging
import random
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from datetime import timedelta
from typing import Any, TypeVar

import psycopg
from psycopg.errors import Diagnostic

from pgbaton._async.caller import OwnConnection
from pgbaton._async.client import AsyncClient
from pgbaton._connecting import resolve_async
from pgbaton._listening.listener import watchful
from pgbaton._listening.waiting import break_off, deadline, happens
from pgbaton._runtime.events import EventLog
from pgbaton._runtime.patience import MOST_TIES, STANDBY, is_tie, passes
from pgbaton._runtime.settings import Settings

T = TypeVar("T")
SLOW_CALL = 5.0
"""Seconds without an answer after which the server is asked whether it is working on the call."""
ANSWER_MARGIN = 2.0
"""Seconds for the error of statement_timeout to arrive."""
IS_WORKING = """
    select from pg_stat_activity
    where pid = %s and (state like 'idle%%' and state_change < now() - %s) is not true
"""


class Database(OwnConnection):
    """One connection, used by one call at a time."""

    def __init__(self, settings: Settings, log: EventLog) -> None:
        super().__init__(watchful(settings.dsn))
        self.client = AsyncClient(pool=self)
        self.address: tuple[object, ...] = ()
        self.on_notice: Callable[[Diagnostic], None] = lambda notice: None
        self._log = log
        self._call_timeout = self._timeout = settings.call_timeout.total_seconds()
        self._in_use = asyncio.Lock()
        self._backend: int | None = None  # unknown behind a pooler
        self._watchdog: asyncio.Task[None] | None = None
        self._is_away = False
        self._has_given_up = False

    @property
    def is_responsive(self) -> bool:
        return not self._is_away and self._watchdog is None

    @asynccontextmanager
    async def connection(self) -> AsyncIterator[psycopg.AsyncConnection[Any]]:
        async with self._in_use:
            loop = asyncio.get_running_loop()
            delay = min(SLOW_CALL, self._timeout + ANSWER_MARGIN)
            timer = loop.call_later(delay, self._start_watchdog, loop.time())
            self._has_given_up = False
            try:
                async with super().connection() as connection:
                    yield connection
            except psycopg.errors.FeatureNotSupported as error:
                if error.diag.source_function != "RevalidateCachedQuery":
                    raise
                await self.close()
                raise psycopg.OperationalError(
                    "an upgrade invalidated a prepared statement"
                ) from error
            except psycopg.OperationalError as error:
                if self._has_given_up:
                    raise psycopg.OperationalError("a call got no response") from error
                raise
            finally:
                timer.cancel()
                if self._watchdog is not None:
                    self._watchdog.cancel()
                    self._watchdog = None

    async def retrying(
        self,
        call: Callable[[], Awaitable[T]],
        until: asyncio.Event | None = None,
        max_delay: float = 10.0,
    ) -> T:
        """Repeats a call after transient errors; once `until` is set, they are raised."""
        delay, ties = 0.1, 0
        while True:
            try:
                result = await call()
            except psycopg.DatabaseError as error:
                if (task := asyncio.current_task()) and task.cancelling():
                    raise asyncio.CancelledError from error  # psycopg failed to cancel the query
                if not passes(error) or (until is not None and until.is_set()):
                    raise
                if is_tie(error) and ties < MOST_TIES:
                    ties += 1
                    await asyncio.sleep(0.01 * ties * random.random())  # noqa: S311
                    continue
                await self._note_outage(error)
                if await happens(until or asyncio.Event(), delay * random.uniform(0.5, 1)):  # noqa: S311
                    raise
                delay = min(delay * 2, max_delay)
            else:
                if self._is_away:
                    self._is_away = False
                    self._log.worker(logging.INFO, "found database", "can use the database again")
                return result

    async def disconnect(self) -> None:
        """Closes the connection between calls; the next one reconnects."""
        async with self._in_use:
            await self.close()

    def break_off(self) -> None:
        self._has_given_up = True
        break_off(self._connection)

    async def _note_outage(self, error: psycopg.Error) -> None:
        self._is_away = True
        reason = str(error).partition("\n")[0]
        what = (
            "is backing off after repeated transaction conflicts"
            if is_tie(error)
            else "cannot use the database"
        )
        self._log.worker(logging.WARNING, "lost database", f"{what}: {reason}")
        if error.sqlstate == STANDBY:
            await self.disconnect()

    async def _set_up(self, connection: psycopg.AsyncConnection[Any]) -> None:
        """Leaves no timeout or prepared statement in a session that a pooler lends to others."""
        info = connection.info
        self._backend = None
        self.address = self.address or (info.host, info.port, info.dbname)
        connection.add_notice_handler(self.on_notice)
        await super()._set_up(connection)
        cursor = await connection.execute(
            "select pg_backend_pid(),"
            " extract(epoch from current_setting('statement_timeout')::interval)::float8"
        )
        [(pid, own_timeout)] = await cursor.fetchall()
        self._timeout = own_timeout or self._call_timeout
        if pid == info.backend_pid:
            self._backend = pid
            connection.prepare_threshold = 5
            milliseconds = str(max(1, round(self._timeout * 1000)))
            await connection.execute(
                "select set_config('statement_timeout', %s, false)", [milliseconds]
            )

    def _start_watchdog(self, began: float) -> None:
        self._watchdog = asyncio.create_task(self._watch(began + self._timeout + ANSWER_MARGIN))

    async def _watch(self, end: float) -> None:
        """Runs until the call has ended; one that is still connecting has connect_timeout."""
        loop = asyncio.get_running_loop()
        while True:
            if loop.time() >= end or await self._is_call_lost():
                if not self._has_given_up:  # the caller may drop the error instead of retrying
                    message = "is closing its connection: a call got no response"
                    self._log.worker(logging.WARNING, "lost database", message)
                self.break_off()
            await asyncio.sleep(max(0.1, min(SLOW_CALL, end - loop.time())))

    async def _is_call_lost(self) -> bool:
        """Whether a second connection sees that the backend is gone, or has long been idle."""
        watched = self._connection
        if self._backend is None or watched is None or watched.closed:
            return False
        try:
            dsn = await resolve_async(self._dsn)
            async with await psycopg.AsyncConnection.connect(dsn, autocommit=True) as other:
                with deadline(other, SLOW_CALL):
                    idle_for = timedelta(seconds=SLOW_CALL / 2)
                    cursor = await other.execute(IS_WORKING, [self._backend, idle_for])
                return cursor.rowcount == 0
        except psycopg.Error:
            return False
