"""Outages of a test's own database."""

import select
import socket
import threading
from contextlib import contextmanager, suppress

import psycopg
from psycopg import sql
from psycopg.conninfo import conninfo_to_dict, make_conninfo


@contextmanager
def outage(dsn):
    """Ends pgbaton's own connections to the database, and refuses new ones meanwhile."""
    name = conninfo_to_dict(dsn)["dbname"]
    allow = sql.SQL("alter database {} allow_connections {}")
    with psycopg.connect(dsn, dbname="postgres", autocommit=True) as admin:
        admin.execute(allow.format(sql.Identifier(name), False))
        try:
            admin.execute(
                "select pg_terminate_backend(pid, 60000) from pg_stat_activity"
                " where datname = %s and application_name like 'pgbaton%%'",
                [name],
            )
            yield
        finally:
            admin.execute(allow.format(sql.Identifier(name), True))


class BlackHole:
    """A loopback proxy that can drop the bytes of connections and keep them open."""

    def __init__(self, dsn):
        self.retarget(dsn)
        self._server = socket.create_server(("127.0.0.1", 0))
        self.dsn = make_conninfo(dsn, host="127.0.0.1", port=self._server.getsockname()[1])
        self._passing = set()
        self._swallows_new = False
        threading.Thread(target=self._accept, daemon=True).start()

    def retarget(self, dsn):
        parts = conninfo_to_dict(dsn)
        self._target = (parts["host"], int(parts["port"]))

    def swallow(self, new_too=False):
        """Open connections stay silent for good."""
        self._swallows_new = new_too
        self._passing.clear()

    def close(self):
        self._server.shutdown(socket.SHUT_RDWR)
        self._server.close()

    def _accept(self):
        with suppress(OSError):
            while True:
                near, _ = self._server.accept()
                if not self._swallows_new:
                    self._passing.add(near)
                threading.Thread(target=self._forward, args=[near], daemon=True).start()

    def _forward(self, near):
        with suppress(OSError), near, socket.create_connection(self._target) as far:
            while True:
                for side in select.select([near, far], [], [])[0]:
                    if not (data := side.recv(65536)):
                        return
                    if near in self._passing:
                        (far if side is near else near).sendall(data)
