"""The client: one method for each public SQL function, with the same names and defaults."""

from __future__ import annotations

import os  # async only
from types import TracebackType
from typing import TYPE_CHECKING, Any

import psycopg

from pgbaton._client import drivers
from pgbaton._client.aio.caller import AsyncPool, OwnConnection
from pgbaton._client.aio.connections import joined
from pgbaton._client.aio.monitor import MonitorCalls
from pgbaton._client.aio.operator import OperatorCalls
from pgbaton._client.aio.outcomes import OutcomeCalls
from pgbaton._client.aio.producer import ProducerCalls
from pgbaton._client.aio.queue import QueueCalls
from pgbaton._client.aio.search import SearchCalls
from pgbaton._client.aio.streams import Streams  # async only
from pgbaton._client.aio.worker import WorkerCalls
from pgbaton._connection.policy import Dsn, check_dsn
from pgbaton._serde.arguments import argument
from pgbaton._serde.codec import Encode

if TYPE_CHECKING:
    from pgbaton._client.drivers import AsyncDriverConnection

__all__ = ["AsyncClient", "AsyncPool"]


class AsyncClient(
    Streams,  # async only
    QueueCalls,
    ProducerCalls,
    WorkerCalls,
    OperatorCalls,
    MonitorCalls,
    OutcomeCalls,
    SearchCalls,
):
    """Calls pgbaton in one database.

    Pass exactly one of these three:

    Args:
        dsn (str | Callable[[], str]): connection string or URL, or a function that returns one
            for each new connection. The client keeps one connection in autocommit mode: each call
            is a transaction of its own. It is opened by the first call, and replaced if it is lost
            or the server refuses writes. A call during which it is lost or falls silent raises,
            and is never sent again.
        connection (psycopg.AsyncConnection): your own, or a connection or session of SQLAlchemy,
            or, where calls are awaited, a connection of asyncpg. Calls join your transaction; the
            client never commits, rolls back or closes it.
        pool (AsyncPool): for example psycopg_pool.AsyncConnectionPool. Each call borrows a
            connection and is a transaction of its own.

    With any of them:

    Args:
        encode (Callable): converts each payload and result that is passed to the client to JSON,
            for example Codec().encode; a failure raises CodecError, and nothing is sent. Returned
            values are the stored JSON. Default: they are JSON already.

    An argument that is left out, or None, leaves the default to the server. Durations are timedelta
    or interval text such as '1 month', timestamps are aware datetimes, durations come back as
    timedelta (a month as 30 days), payloads and results as json.loads returns them.

    In a forked process a client with a DSN reconnects; one with your connection or pool raises
    psycopg.InterfaceError.

    With a DSN or a connection, several tasks may share a client and take turns, since one
    connection does one thing at a time; with a pool they work in parallel.

    Each method names its own errors. A bad argument raises psycopg.errors.InvalidParameterValue,
    NullValueNotAllowed or, for a list, ArraySubscriptError. Any method may raise the following.

    Raises:
        UnknownQueue: a call needs a queue that does not exist.
        NotPermitted: the role is queue-restricted and may not make the call.
        IncompatibleServer: at the first call, if the database is older than the package.
        ValueError: NaN, Infinity, a NUL character or a naive datetime; nothing was sent.
    """

    def __init__(
        self,
        dsn: Dsn | None = None,
        *,
        connection: psycopg.AsyncConnection[Any] | AsyncDriverConnection | None = None,
        pool: AsyncPool | None = None,
        encode: Encode | None = None,
    ) -> None:
        if sum(way is not None for way in (dsn, connection, pool)) != 1:
            raise TypeError("AsyncClient takes exactly one of dsn, connection and pool")
        with argument("dsn"):
            check_dsn(dsn)
        if pool is not None:
            drivers.check_pool("AsyncClient", pool)
        self._own = OwnConnection(dsn) if dsn is not None else None
        borrowed = joined(connection) if connection is not None else None
        # The check above guarantees that one is set, but mypy cannot tell.
        super().__init__(self._own or borrowed or pool, encode)  # type: ignore[arg-type]
        self._dsn = dsn  # async only

    async def close(self) -> None:
        """Closes the client, and its connection if it opened one; never closes yours."""
        if self._pid == os.getpid():  # async only
            await self._end_streams()  # async only
        self._closed = True
        if self._own is not None:
            await self._own.close()

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        await self.close()
