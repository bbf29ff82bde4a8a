"""The connection of a worker: its calls end, whatever the server does."""

from __future__ import annotations

from collections.abc import Callable
from datetime import timedelta
from typing import Any

import psycopg
from psycopg.errors import Diagnostic

from pgbaton._async.caller import OwnConnection
from pgbaton._listening.waiting import break_off


class BoundConnection(OwnConnection):
    """Its calls may take that long, unless the role, the database or the DSN says how long.

    Not through a pooler, which would lend the connection with this setting to others.
    """

    def __init__(
        self,
        dsn: str,
        call_timeout: timedelta,
        on_notice: Callable[[Diagnostic], None] | None = None,
    ) -> None:
        super().__init__(dsn)
        self._on_notice = on_notice
        self._milliseconds = max(1, int(call_timeout.total_seconds() * 1000))

    async def _set_up(self, connection: psycopg.AsyncConnection[Any]) -> None:
        await super()._set_up(connection)
        if self._on_notice:
            connection.add_notice_handler(self._on_notice)
        await connection.execute(
            "select set_config('statement_timeout', %s, false) where pg_backend_pid() = %s"
            " and current_setting('statement_timeout') = '0'",
            [str(self._milliseconds), connection.info.backend_pid],
        )

    def break_off(self) -> None:
        break_off(self._connection)
