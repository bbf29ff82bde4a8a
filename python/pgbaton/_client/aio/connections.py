"""Adapters for the caller's connections, which a client never commits, rolls back or closes."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Any

import psycopg

from pgbaton._client import drivers
from pgbaton._client.calls import Required, Rows
from pgbaton._connection.policy import has_unexpected_input

if TYPE_CHECKING:
    from pgbaton._client.drivers import AsyncDriverConnection


class BorrowedConnection:
    """A psycopg connection."""

    def __init__(self, connection: psycopg.AsyncConnection[Any]) -> None:
        self._connection = connection

    @asynccontextmanager
    async def connection(self) -> AsyncIterator[psycopg.AsyncConnection[Any]]:
        yield self._connection


class DriverAdapter:
    """An SQLAlchemy connection or session, or another driver's connection."""

    def __init__(self, lender: Any) -> None:
        self._lender = lender
        self._lock = asyncio.Lock()

    @asynccontextmanager
    async def connection(self) -> AsyncIterator[DriverAdapter]:
        async with self._lock:
            yield self

    async def driver(self) -> object:
        """The driver's connection object, which identifies the server connection."""
        raise NotImplementedError

    async def call(
        self, function: str, given: Required, kind: type[Any] | None
    ) -> tuple[list[str], Rows]:
        try:
            answers = await self._answers(function, given, kind)
        except Exception as error:
            ours = drivers.translated(error)
            if ours is None:
                raise
            raise ours from None
        return drivers.rows(function, kind, answers)

    async def fetch(self, statement: str) -> list[Any]:
        """The rows of a statement without parameters; none if it returns none."""
        raise NotImplementedError

    async def _answers(self, function: str, given: Required, kind: type | None) -> list[str | None]:
        raise NotImplementedError


class SqlAlchemyAdapter(DriverAdapter):
    """Sends calls through SQLAlchemy, which begins a transaction only for its own statements."""

    async def driver(self) -> object:
        connection = await self._connection()
        drivers.check_dialect(connection.dialect.name)
        return drivers.driver_of(connection)

    async def _answers(self, function: str, given: Required, kind: type | None) -> list[str | None]:
        connection = await self._connection()
        if drivers.is_two_phase(connection):  # PostgreSQL cannot prepare a notification
            await connection.execute(drivers.plain("set local pgbaton.notify = off"))
        result = await connection.execute(*drivers.text_clause(function, given, kind))
        return list(result.scalars())

    async def fetch(self, statement: str) -> list[Any]:
        connection = await self._connection()
        result = await connection.execute(drivers.plain(statement))
        return list(result) if result.returns_rows else []

    async def _connection(self) -> Any:
        """The current connection; a session may use another in its next transaction."""
        if not drivers.is_session(self._lender):
            return self._lender
        return await self._lender.connection(bind_arguments=drivers.bind_arguments(self._lender))


class AsyncpgAdapter(DriverAdapter):  # async only
    """asyncpg, without SQLAlchemy between."""  # async only

    async def driver(self) -> object:  # async only
        return getattr(self._lender, "_con", self._lender)  # async only

    async def fetch(self, statement: str) -> list[Any]:  # async only
        return list(await self._lender.fetch(statement))  # async only

    async def _answers(  # async only
        self, function: str, given: Required, kind: type | None  # async only
    ) -> list[str | None]:  # fmt: skip  # async only
        statement = drivers.statement(function, tuple(given), kind, True)  # async only
        rows = await self._lender.fetch(statement, *drivers.texts(given))  # async only
        return [row[0] for row in rows]  # async only


async def was_dropped(connection: object, ping: bool = False) -> bool:
    """Whether it was lost while idle. Without `ping`, a healthy one costs no round trip."""
    if not isinstance(connection, psycopg.AsyncConnection):
        return False
    if not (ping or has_unexpected_input(connection)):
        return False
    try:
        await connection.execute("")  # the input may be only a notification
    except psycopg.Error:
        if not connection.closed:
            raise
    return connection.closed


def joined(
    connection: psycopg.AsyncConnection[Any] | AsyncDriverConnection,
) -> BorrowedConnection | DriverAdapter:
    """The adapter for a connection. Raises a TypeError with advice if it is not supported."""
    if isinstance(connection, psycopg.AsyncConnection):
        return BorrowedConnection(connection)
    if drivers.is_one_of(connection, "sqlalchemy", drivers.SQLALCHEMY["AsyncClient"]):
        return SqlAlchemyAdapter(connection)
    if drivers.is_of_asyncpg(connection):  # async only
        return AsyncpgAdapter(connection)  # async only
    raise TypeError(drivers.refusal("AsyncClient", connection))
