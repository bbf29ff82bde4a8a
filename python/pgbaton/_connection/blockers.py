"""Names the sessions behind a lock timeout, which PostgreSQL's own error leaves out."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

import psycopg

POLL = 1.0
"""Seconds between two looks, and before the first."""
# As in sql/upgrade/lock.sql.
_BLOCKERS = """
    select distinct case when b.pid = 0 then 'a prepared transaction' else format(
        'session %%s (%%s)', b.pid, concat_ws(
            ', ', 'user ' || a.usename, 'application ' || nullif(a.application_name, ''), a.state,
            'transaction began ' || date_trunc('second', a.xact_start)
        )
    ) end
    from unnest(pg_catalog.pg_blocking_pids(%s)) as b (pid)
    left join pg_catalog.pg_stat_activity as a on a.pid = b.pid
    order by 1
    limit 5
"""


@contextmanager
def naming_blockers(connection: psycopg.Connection[Any]) -> Iterator[None]:
    """Watches the connection's waits from a second one, if that can be opened."""
    dsn, password, pid = connection.info.dsn, connection.info.password, connection.info.backend_pid
    has_ended = threading.Event()
    blockers: list[str] = []

    def watch() -> None:
        while not has_ended.wait(POLL):
            with suppress(psycopg.Error):
                blockers[:] = _blockers_of(pid, dsn, password) or blockers

    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    except psycopg.errors.LockNotAvailable as error:
        if not blockers or error.diag.message_hint:  # with a hint, it is ours and names them
            raise
        raise psycopg.errors.LockNotAvailable(
            f"lock timeout: waited for {', '.join(blockers)}; try again when it has ended"
        ) from error
    finally:
        has_ended.set()
        watcher.join(POLL)


def _blockers_of(pid: int, dsn: str, password: str) -> list[str]:
    with psycopg.connect(dsn, password=password or None, connect_timeout=10) as other:
        return [name for (name,) in other.execute(_BLOCKERS, [pid])]
