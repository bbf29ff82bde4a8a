"""Connection strings, and what a connection's socket tells without a round trip."""

from __future__ import annotations

import asyncio
import inspect
import select
from collections.abc import Callable
from typing import Any, TypeAlias

import psycopg
from psycopg.pq import TransactionStatus

from pgbaton import _dsn

Dsn: TypeAlias = str | Callable[[], str]
"""A connection string, or a function that returns one for each new connection."""


def is_dsn_function(dsn: object) -> bool:
    """Whether it can be called without arguments and without an event loop."""
    if not callable(dsn) or isinstance(dsn, type) or inspect.iscoroutinefunction(dsn):
        return False
    try:
        inspect.signature(dsn).bind()
    except (TypeError, ValueError):
        return False
    return True


def resolve(dsn: Dsn) -> str:
    """A function that fails counts as a failed connection attempt, which workers retry."""
    if isinstance(dsn, str):
        return _dsn.resolve(dsn)
    try:
        found = dsn()
    except psycopg.OperationalError:
        raise
    except Exception as error:
        raise psycopg.OperationalError(f"the dsn function failed: {error!r}") from error
    if not isinstance(found, str):
        raise psycopg.OperationalError(
            f"the dsn function returned {type(found).__name__}: return a connection string"
        )
    return _dsn.resolve(found)


async def resolve_async(dsn: Dsn) -> str:
    """Calls a function in a thread, since it may ask a secret store."""
    return resolve(dsn) if isinstance(dsn, str) else await asyncio.to_thread(resolve, dsn)


def has_unexpected_input(connection: psycopg.BaseConnection[Any]) -> bool:
    """Whether an idle connection is readable, as it is after the server closed it."""
    if connection.pgconn.transaction_status != TransactionStatus.IDLE:
        return False
    if not hasattr(select, "poll"):  # Windows, where select takes any descriptor
        return bool(select.select([connection.fileno()], [], [], 0)[0])
    poll = select.poll()
    poll.register(connection.fileno(), select.POLLIN)
    return bool(poll.poll(0))
