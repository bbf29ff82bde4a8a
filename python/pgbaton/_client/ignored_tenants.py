"""The warning about tenants in a queue that has not opted in."""

from __future__ import annotations

import logging
from typing import Any

import psycopg

from pgbaton._util.text import printable, suggested

_asked: set[tuple[object, ...]] = set()


def warning(queue: str) -> str:
    return (
        f"queue {printable(queue)} ignores tenants, so they take no turns and cannot be paused."
        f" To change that for new jobs, run {suggested('queue tenants --on', queue)}; if its tenant"
        f" tags are only labels, run {suggested('queue tenants --off', queue)}"
    )


def are_ignored(connection: psycopg.Connection[Any], queue: str) -> bool:
    """False if the role may not ask. A transaction stays usable."""
    try:
        with connection.transaction():
            [(answer,)] = connection.execute(
                "select ignores_tenants from pgbaton.get_tenant_mode(%s)", [queue]
            )
    except psycopg.errors.InsufficientPrivilege:
        return False
    return bool(answer)


def warn_once(connection: psycopg.Connection[Any], queue: str, log: logging.Logger) -> None:
    """Asks once in each process for each database and queue."""
    info = connection.info
    if (place := (info.host, info.port, info.dbname, queue)) not in _asked:
        _asked.add(place)
        if are_ignored(connection, queue):
            log.warning("%s", warning(queue))
