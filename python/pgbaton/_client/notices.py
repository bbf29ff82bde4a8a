"""Logs the server's notices that a call has less effect than its caller may expect."""

from __future__ import annotations

import logging
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

import psycopg

from pgbaton._util.safe_log import SafeLog

CALLS = frozenset({"declare_schedule", "pause_tenant", "set_tenant_limits"})
"""The calls that can send one."""
NO_TENANT = "01B03"
"""A tenant's pause or limit misses jobs, because they have no tenant."""
STAYS_IN_UTC = "01B09"
"""A stored schedule does not follow its application's time zone."""
_LOGGERS: dict[str | None, SafeLog] = {
    NO_TENANT: SafeLog(logging.getLogger("pgbaton.tenants")),
    STAYS_IN_UTC: SafeLog(logging.getLogger("pgbaton.schedules")),
}


@contextmanager
def logged(connection: object, seen: set[str | None]) -> Iterator[None]:
    """Logs the notices of psycopg or asyncpg, unless they are in `seen`."""

    def note(sqlstate: str | None, message: str | None, hint: str | None) -> None:
        if sqlstate in _LOGGERS and message not in seen:
            seen.add(message)
            _LOGGERS[sqlstate].warning("%s. %s", message, hint)

    def on_notice(notice: psycopg.errors.Diagnostic) -> None:
        note(notice.sqlstate, notice.message_primary, notice.message_hint)

    def on_log_message(_: object, notice: Any) -> None:
        note(notice.sqlstate, notice.message, notice.hint)

    with ExitStack() as stack:
        if isinstance(connection, psycopg.BaseConnection):
            connection.add_notice_handler(on_notice)
            stack.callback(connection.remove_notice_handler, on_notice)
        elif hasattr(connection, "add_log_listener") and hasattr(connection, "remove_log_listener"):
            connection.add_log_listener(on_log_message)
            stack.callback(connection.remove_log_listener, on_log_message)
        yield
