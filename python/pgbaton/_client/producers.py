"""What a task can be enqueued through: a client, or a connection or session in a transaction."""

from __future__ import annotations

from collections.abc import Awaitable
from typing import Any, Protocol

from pgbaton._client import drivers
from pgbaton._client.aio.client import AsyncClient
from pgbaton._client.sync.client import Client


class Producer(Protocol):
    """A client, or an adapter for a session."""

    def enqueue_job(self, queue: str, /, *args: Any, **options: Any) -> int:
        """See `Client.enqueue_job`."""
        ...


class AsyncProducer(Protocol):
    """An asynchronous client, or an adapter for a session."""

    def enqueue_job(self, queue: str, /, *args: Any, **options: Any) -> Awaitable[int]:
        """See `AsyncClient.enqueue_job`."""
        ...


class Transaction(Protocol):
    """A connection or session, whose transaction a job becomes part of."""

    def execute(self, statement: Any, /, *args: Any, **options: Any) -> Any:
        """Runs a statement in the transaction."""
        ...


class Asyncpg(Protocol):
    """A connection of asyncpg."""

    def fetch(self, query: str, /, *args: Any) -> Awaitable[Any]:
        """Runs a statement in the transaction."""
        ...


class AsyncTransaction(Protocol):
    """An asynchronous connection or session."""

    def execute(self, statement: Any, /, *args: Any, **options: Any) -> Awaitable[Any]:
        """Runs a statement in the transaction."""
        ...


type Target = Producer | Transaction
type AsyncTarget = AsyncProducer | AsyncTransaction | Asyncpg


def producer_of(target: Any) -> Any:
    """Returns an object with `enqueue_job` for a client, connection or session.

    Raises:
        TypeError: it is none of them.
    """
    if hasattr(target, "enqueue_job"):
        return target
    if drivers.is_joined_by("Client", target):
        return Client(connection=target)
    if drivers.is_joined_by("AsyncClient", target):
        return AsyncClient(connection=target)
    raise TypeError(
        f"a task is enqueued to a client, connection or session, not to a value of type"
        f" {type(target).__name__}: pass it first, as in send.enqueue(connection, ...)"
    )
