"""Logs the server's notice that schedules displace each other."""

from __future__ import annotations

import logging
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import psycopg

log = logging.getLogger("pgbaton.schedules")

SCHEDULE_CALLS = frozenset({"create_schedule", "declare_schedule"})
_CONFLICT = "01B02"


@contextmanager
def conflicts_logged(
    connection: psycopg.BaseConnection[Any], logged: set[str | None]
) -> Iterator[None]:
    """Logs each conflict that is not yet in `logged`, since declarations are repeated."""

    def on_notice(notice: psycopg.errors.Diagnostic) -> None:
        if notice.sqlstate == _CONFLICT and notice.message_primary not in logged:
            logged.add(notice.message_primary)
            log.warning("%s. %s", notice.message_primary, notice.message_hint)

    connection.add_notice_handler(on_notice)
    try:
        yield
    finally:
        connection.remove_notice_handler(on_notice)
