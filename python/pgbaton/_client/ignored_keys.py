"""The warning about keys in a queue that ignores them."""

from __future__ import annotations

import logging
from typing import Any

import psycopg

from pgbaton._util.text import printable, suggested

_asked: set[tuple[object, ...]] = set()


def warning(queue: str) -> str:
    return (
        f"queue {printable(queue)} ignores keys, so the jobs of a key may run at once and in any"
        f" order. To order them, run {suggested('queue update --fifo', queue)}; if its keys are"
        f" only labels, run {suggested('queue update --no-key-warning', queue)}"
    )


def are_ignored(connection: psycopg.Connection[Any], queue: str) -> bool:
    """False if the role may not ask. A transaction stays usable."""
    try:
        with connection.transaction():
            [(answer,)] = connection.execute("select pgbaton.ignores_keys(%s)", [queue])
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
