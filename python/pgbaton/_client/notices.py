"""Logs the server's notices that a call has less effect than its caller may expect."""

from __future__ import annotations

import logging
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from typing import Any, NamedTuple

import psycopg

from pgbaton._util.safe_log import SafeLog

CALLS = frozenset(
    {
        "act_on_jobs",
        "enqueue_jobs",
        "pause_tenant",
        "reschedule_job",
        "retry_with_payload",
        "set_tenant_limits",
    }
)
"""The calls that can send one, besides those with the argument expires_at."""
NO_TENANT = "01B03"
"""A tenant's pause or limit misses jobs, because they have no tenant."""
DUE_AFTER_DEADLINE = "01B06"
OLD_PROGRESS = "01B07"
_LOGGERS: dict[str | None, SafeLog] = {
    NO_TENANT: SafeLog(logging.getLogger("pgbaton.tenants")),
}
_jobs_log = SafeLog(logging.getLogger("pgbaton.jobs"))


class JobWarning(NamedTuple):
    """The server's warning about the jobs of one call."""

    sqlstate: str
    message: str
    hint: str


_collected: ContextVar[list[JobWarning] | None] = ContextVar("job_warnings", default=None)


@contextmanager
def collected() -> Iterator[list[JobWarning]]:
    """Gathers the warnings about jobs, for a caller that shows them. They are then not logged."""
    found: list[JobWarning] = []
    token = _collected.set(found)
    try:
        yield found
    finally:
        _collected.reset(token)


@contextmanager
def logged(connection: object, seen: set[str | None]) -> Iterator[None]:
    """Logs the notices of psycopg or asyncpg.

    Declarations are repeated, so notices about settings are logged only if they are not in `seen`.
    """
    found = _collected.get()

    def note(sqlstate: str | None, message: str | None, hint: str | None) -> None:
        if sqlstate in (DUE_AFTER_DEADLINE, OLD_PROGRESS):
            if found is None:
                _jobs_log.warning("%s. %s", message, hint)
            else:
                found.append(JobWarning(sqlstate, message or "", hint or ""))
        elif sqlstate in _LOGGERS and message not in seen:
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
