"""Reuses backends between tests: compiling PL/pgSQL in a new one costs more than most tests."""

from __future__ import annotations

import psycopg
from sessions import Session


class SessionPool:
    """Keeps at most `size` idle sessions. `observer` is the connection that watches their locks."""

    def __init__(self, dsn: str, observer: psycopg.Connection, size: int) -> None:
        self.observer = observer
        self._dsn = dsn
        self._size = size
        self._idle: list[Session] = []

    def acquire(self) -> Session:
        return self._idle.pop(0) if self._idle else Session(self._dsn, self.observer)

    def release(self, session: Session) -> None:
        if len(self._idle) < self._size and session.reset():
            self._idle.append(session)
        else:
            self.observer.execute("select pg_terminate_backend(%s)", [session.pid])
            session.close()

    def close(self) -> None:
        for session in self._idle:
            session.close()


class WarmConnection:
    """One autocommit connection that prepares many tests. It reconnects if a test ended it."""

    def __init__(self, dsn: str) -> None:
        self._dsn = dsn
        self._conn = psycopg.connect(dsn, autocommit=True)

    def get(self) -> psycopg.Connection:
        try:
            self._conn.execute("select")
        except psycopg.OperationalError:
            self._conn.close()
            self._conn = psycopg.connect(self._dsn, autocommit=True)
        return self._conn

    def close(self) -> None:
        self._conn.close()
