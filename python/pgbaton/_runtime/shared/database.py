"""A worker's connection: every call has a deadline, and transient errors are retried."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from time import monotonic
from typing import Any

import psycopg
from psycopg.errors import Diagnostic

from pgbaton._client.aio.caller import OwnConnection
from pgbaton._client.aio.client import AsyncClient
from pgbaton._client.notices import NO_TENANT
from pgbaton._connection.loss import is_connection_lost
from pgbaton._connection.policy import (
    DSN_FUNCTION,
    MAX_RETRY_DELAY,
    NO_RESPONSE,
    AsyncWatchedConnection,
    abort,
    checked,
    retry_delays,
)
from pgbaton._connection.transient import MAX_CONFLICTS, is_conflict, is_transient
from pgbaton._connection.waiting import wait_for_event
from pgbaton._runtime import timing
from pgbaton._runtime.settings import Settings
from pgbaton._runtime.shared.log import EventLog
from pgbaton._util.alarm import Alarm
from pgbaton._util.jitter import uniform
from pgbaton._util.text import sentence
from pgbaton.errors import IncompatibleServer

DSN_LOG_INTERVAL = 10.0
"""Seconds between two warnings about a dsn function that keeps failing."""
MISSING = (
    psycopg.errors.InvalidSchemaName,
    psycopg.errors.UndefinedColumn,
    psycopg.errors.UndefinedFunction,
)


class Database(OwnConnection):
    """One connection, used by one call at a time."""

    _pings = False

    def __init__(
        self, settings: Settings, log: EventLog, fail: Callable[[Exception], None]
    ) -> None:
        """`fail` stops the worker with an error."""
        super().__init__(checked(settings.dsn))
        self.client = AsyncClient(pool=self)
        self.client._jsonb_loader = settings.jsonb_loader
        self.address: tuple[object, ...] = ()
        self.login = ""
        self.on_notice: Callable[[Diagnostic], None] = lambda notice: None
        self._log = log
        self._fail = fail
        self._warned: set[str] = set()
        self._call_timeout = self._timeout = settings.call_timeout.total_seconds()
        self._in_use = asyncio.Lock()
        self._call_began: float | None = None
        self._is_away = False
        self._quiet_until = 0.0
        self._deadline = Alarm(self._time_out)

    @property
    def is_responsive(self) -> bool:
        began = self._call_began
        return not self._is_away and (began is None or monotonic() - began < timing.SLOW_CALL)

    @asynccontextmanager
    async def connection(self) -> AsyncIterator[psycopg.AsyncConnection[Any]]:
        async with self._in_use:
            self._call_began = monotonic()
            self._start_timer(self._timeout + timing.ANSWER_MARGIN)
            try:
                async with super().connection() as connection:
                    yield connection
            except psycopg.OperationalError as error:
                # The caller may drop the error instead of retrying.
                if str(error) == NO_RESPONSE:
                    message = f"is closing its connection: {error}"
                    self._log.worker(logging.WARNING, "lost database", message)
                raise
            except MISSING as error:
                if error.diag.context is None:  # the call itself, not a statement inside it
                    self._fail(_incompatible(error))
                raise
            finally:
                self._call_began = None
                self._deadline.clear()

    async def retrying[T](
        self,
        call: Callable[[], Awaitable[T]],
        until: asyncio.Event | None = None,
        max_delay: float = MAX_RETRY_DELAY,
    ) -> T:
        """Repeats a call after transient errors; once `until` is set, they are raised."""
        delays, conflicts = retry_delays(max_delay), 0
        while True:
            try:
                result = await call()
            except psycopg.DatabaseError as error:
                if (task := asyncio.current_task()) and task.cancelling():
                    raise asyncio.CancelledError from error  # psycopg failed to cancel the query
                if not is_transient(error) or (until is not None and until.is_set()):
                    raise
                if is_conflict(error) and conflicts < MAX_CONFLICTS:
                    conflicts += 1
                    await asyncio.sleep(0.01 * conflicts * uniform(0, 1))
                    continue
                self._note_outage(error)
                if await wait_for_event(until or asyncio.Event(), next(delays)):
                    raise
            else:
                if self._is_away:
                    self._is_away = False
                    self._log.worker(logging.INFO, "found database", "can use the database again")
                return result

    async def first_call[T](self, call: Callable[[], Awaitable[T]]) -> T:
        """Raises any error as a misconfiguration, unless a server was reached and then lost."""
        try:
            return await call()
        except psycopg.Error as error:
            if (task := asyncio.current_task()) and task.cancelling():
                raise asyncio.CancelledError from error
            if not (self.address and is_connection_lost(error)):
                raise
            self._note_outage(error)
        return await self.retrying(call)

    def abort(self) -> None:
        """Fails the call in progress, without the warning about a lost database."""
        abort(self._connection)

    def _note_outage(self, error: psycopg.Error) -> None:
        was_away, self._is_away = self._is_away, True
        reason = str(error).partition("\n")[0]
        if reason.startswith(DSN_FUNCTION):
            if was_away and monotonic() < self._quiet_until:
                return
            self._quiet_until = monotonic() + DSN_LOG_INTERVAL
        what = (
            "is backing off after repeated transaction conflicts"
            if is_conflict(error)
            else "cannot use the database"
        )
        self._log.worker(logging.WARNING, "lost database", f"{what}: {reason}")

    async def _open(self) -> psycopg.AsyncConnection[Any]:
        if self._connection and self.is_open and monotonic() - self.last_use < timing.JUST_USED:
            return self._connection
        return await super()._open()

    async def _set_up(self, connection: AsyncWatchedConnection) -> None:
        """Leaves no timeout or prepared statement in a session that a pooler lends to others."""
        info = connection.info
        self.address = self.address or (info.host, info.port, info.dbname)
        self.login = info.user
        connection.add_notice_handler(self.on_notice)
        connection.add_notice_handler(self._log_ignored_pause)
        await super()._set_up(connection)
        self._timeout = connection.session.statement_timeout or self._call_timeout
        if connection.session.is_direct:
            connection.prepare_threshold = 5
            milliseconds = str(max(1, round(self._timeout * 1000)))
            await connection.execute(
                "select set_config('statement_timeout', %s, false)", [milliseconds]
            )
        else:  # statement_timeout does not count the time in a pooler's queue
            self._timeout = max(self._timeout, self._call_timeout)

    def _log_ignored_pause(self, notice: Diagnostic) -> None:
        message = f"found that {notice.message_primary}. {notice.message_hint}"
        if notice.sqlstate == NO_TENANT and message not in self._warned:
            self._warned.add(message)
            self._log.worker(logging.WARNING, "ignored pause", message)

    def _start_timer(self, seconds: float) -> None:
        self._deadline.set(asyncio.get_running_loop().time() + seconds)

    def _time_out(self) -> None:
        """Repeats until the call has ended, since it may still be connecting."""
        if self._connection is not None:
            self._connection.give_up()
        self._start_timer(0.1)


def _incompatible(error: psycopg.Error) -> IncompatibleServer:
    problem = IncompatibleServer(
        "the database no longer has a call of this worker, so restart it with the package of the"
        f" database's version: {sentence(error)}"
    )
    problem.__cause__ = error
    return problem
