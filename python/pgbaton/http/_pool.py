"""The gateway's connection pool. Its connections follow the same policy as a client's own."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from time import monotonic
from typing import Any, Self

import psycopg

from pgbaton._client.aio.caller import OwnConnection
from pgbaton._connection.policy import Dsn, retry_delays
from pgbaton.http._responses import log

ACQUIRE_TIMEOUT = 5.0
"""Seconds that a request waits for a connection."""
MAX_IDLE = 600.0
"""Seconds after which an unused connection is closed."""


class Pool:
    """Connects while requests are waiting, and serves them in order of arrival.

    psycopg_pool's own pool backs off for minutes, and only 3.3 takes a DSN function.

    When one connection is lost or read-only, the idle ones are closed too, so that no other request
    meets the same fault.
    """

    def __init__(self, dsn: Dsn, max_size: int) -> None:
        self._dsn = dsn
        self._max_size = max_size
        self._size = 0
        self._idle: deque[OwnConnection] = deque()
        self._waiting: deque[asyncio.Future[OwnConnection]] = deque()
        self._growing: asyncio.Task[None] | None = None
        self._is_open = False

    async def open(self) -> None:
        self._is_open = True

    async def close(self) -> None:
        """Connections in use are closed when they come back."""
        self._is_open = False
        if self._growing is not None:
            self._growing.cancel()
            await asyncio.wait([self._growing])
        await self._close_idle()

    async def __aenter__(self) -> Self:
        await self.open()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    @asynccontextmanager
    async def connection(self) -> AsyncIterator[psycopg.AsyncConnection[Any]]:
        end = asyncio.get_running_loop().time() + ACQUIRE_TIMEOUT
        while True:
            own = await self._take(end)
            try:
                if await own.is_usable():
                    async with own.connection() as connection:
                        yield connection
                    return
            finally:
                await self._put(own)

    async def _take(self, end: float) -> OwnConnection:
        if not self._is_open:
            raise psycopg.OperationalError("the gateway is not running")
        if self._idle:
            return self._idle.pop()
        turn: asyncio.Future[OwnConnection] = asyncio.get_running_loop().create_future()
        self._waiting.append(turn)
        self._start_growing()
        try:
            async with asyncio.timeout_at(end):
                return await asyncio.shield(turn)
        except BaseException as error:
            if turn.done():
                await self._put(turn.result())
            else:
                self._waiting.remove(turn)
            if isinstance(error, TimeoutError):
                raise psycopg.OperationalError(
                    f"no connection within {ACQUIRE_TIMEOUT} s"
                ) from None
            raise

    async def _put(self, own: OwnConnection) -> None:
        if not (own.is_open and self._is_open):
            await self._drop(own)
            await self._close_idle()
            self._start_growing()
        elif self._waiting:
            self._waiting.popleft().set_result(own)
        else:
            self._idle.append(own)
            while self._idle and monotonic() - self._idle[0].last_use > MAX_IDLE:
                await self._drop(self._idle.popleft())

    async def _drop(self, own: OwnConnection) -> None:
        self._size -= 1
        await own.close()

    async def _close_idle(self) -> None:
        while self._idle:
            await self._drop(self._idle.pop())

    def _start_growing(self) -> None:
        if self._is_open and (self._growing is None or self._growing.done()):
            self._growing = asyncio.create_task(self._grow())

    async def _grow(self) -> None:
        """In the background, so that a slow login outlasts the request that caused it."""
        delays = retry_delays()
        while self._waiting and self._size < self._max_size:
            own = OwnConnection(self._dsn, "pgbaton serve")
            try:
                await own.open()
            except psycopg.Error as error:
                log.warning("cannot connect to the database: %s", error)
                await asyncio.sleep(next(delays))
            else:
                delays = retry_delays()
                self._size += 1
                await self._put(own)
