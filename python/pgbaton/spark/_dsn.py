"""Resolves a libpq DSN for Spark's executors and the JDBC driver."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote

import psycopg
from psycopg import pq
from psycopg.conninfo import conninfo_to_dict, make_conninfo

from pgbaton._connection import dsn as _dsn
from pgbaton._connection.loss import LOST, is_connection_lost
from pgbaton.client import Client

# What libpq and the JDBC driver both know, by the driver's name.
JDBC_NAMES = {
    "application_name": "ApplicationName",
    "connect_timeout": "connectTimeout",
    "options": "options",
    "sslcert": "sslcert",
    "sslkey": "sslkey",
    "sslmode": "sslmode",
    "sslrootcert": "sslrootcert",
}
# Settled by the connection that resolved the DSN, or without meaning for the driver.
SETTLED = {
    *("host", "port", "dbname", "user", "password", "passfile", "service", "servicefile"),
    *("client_encoding", "fallback_application_name", "load_balance_hosts"),
    *("keepalives", "keepalives_count", "keepalives_idle", "keepalives_interval"),
    *("target_session_attrs", "tcp_user_timeout"),
}
# Security settings that must reach the executors even if they come from the environment or a
# service file, each with the values that demand nothing of the JDBC driver.
SECURITY: dict[str, tuple[str, ...]] = {
    "channel_binding": ("prefer", "disable"),
    "gssencmode": ("prefer", "disable"),
    "require_auth": (),
    "ssl_min_protocol_version": ("TLSv1.2",),
    "sslcrl": (),
    "sslcrldir": (),
    "sslnegotiation": ("postgres",),
    "sslpassword": (),
}


@dataclass(frozen=True)
class Target:
    """One database, with all that libpq took from the environment and service files.

    A password that is not in the DSN is read again for each connection.
    """

    host: str
    port: int
    dbname: str
    user: str
    known_password: str = field(repr=False)  # as the driver last read it
    options: Mapping[str, str] = field(repr=False)
    password_source: Mapping[str, str] | None = None  # None if the password was given

    @classmethod
    def resolve(cls, dsn: str, password: str | None = None) -> Target:
        """Raises IncompatibleServer if the database has no pgbaton, or an older one."""
        dsn = _dsn.resolve(dsn)
        conninfo = make_conninfo(dsn, password=password) if password else dsn
        with connected(conninfo) as connection:
            info = connection.info
            Client(connection=connection).version()
            # From the environment only what matters: libpq lists a dozen more.
            found = {k: v for k, v in info.get_parameters().items() if k in JDBC_NAMES | SECURITY}
            given = {**found, **conninfo_to_dict(dsn)}
            options = {
                k: str(v)
                for k, v in given.items()
                if k not in SETTLED and v not in SECURITY.get(k, ())
            }
            if "hostaddr" in options:
                options["hostaddr"] = info.hostaddr  # of several, the one that belongs to the host
            source = {k: str(v) for k, v in given.items() if k in ("passfile", "service")}
            is_given = password or given.get("password")
            login = (info.host, info.port, info.dbname, info.user, info.password)
            return cls(*login, options, None if is_given else source)

    def __getstate__(self) -> dict[str, Any]:
        """Executors, which may have no password file, get the password that is current now."""
        return vars(self) | {"known_password": self.password}

    @property
    def has_external_password(self) -> bool:
        """Whether the password comes from a file or the environment, and so may change."""
        return self.password_source is not None and bool(self.known_password)

    @property
    def password(self) -> str:
        """What libpq finds for this database now, else the known one; empty for none."""
        if self.password_source is None:
            return self.known_password
        # libpq looks the password up by host, then fails on this address without using the network.
        login = make_conninfo(host=self.host, port=self.port, dbname=self.dbname, user=self.user)
        conninfo = make_conninfo(login, **self.password_source, hostaddr="none")
        lookup = pq.PGconn.connect_start(conninfo.encode())
        try:
            return lookup.password.decode() or self.known_password
        finally:
            lookup.finish()

    @property
    def address(self) -> tuple[str, int, str]:
        return self.host, self.port, self.dbname

    def conninfo(self, password: str | None = None) -> str:
        """With the current password: call it again for each connection."""
        return make_conninfo(
            host=self.host,
            port=self.port,
            dbname=self.dbname,
            user=self.user,
            password=(self.password if password is None else password) or None,
            **self.options,
        )

    def connect(self) -> psycopg.Connection[Any]:
        """Connects under READ COMMITTED whatever the default is; a higher level only fails more."""
        password = self.password
        try:
            connection = connected(self.conninfo(password))
        except psycopg.OperationalError as error:
            if password == self.known_password:
                raise
            # An executor's own file or environment may be stale, or meant for another database.
            try:
                connection = connected(self.conninfo(self.known_password))
            except psycopg.OperationalError:
                raise error from None
        connection.isolation_level = psycopg.IsolationLevel.READ_COMMITTED
        return connection

    def jdbc_obstacle(self) -> str | None:
        """Why JDBC cannot reach this database; None if it can."""
        if self.host.startswith(("/", "@")) or not self.host:
            return "JDBC cannot use a unix socket (pgbaton db dsn --tcp prints another DSN)"
        if strange := sorted(set(self.options) - set(JDBC_NAMES)):
            return f"JDBC does not know {', '.join(strange)} of this DSN"
        if self.options.get("sslrootcert") == "system":
            return "JDBC does not know sslrootcert=system"
        return None

    def jdbc_url(self) -> str:
        """Without user and password, since a URL ends up in logs."""
        host = f"[{self.host}]" if ":" in self.host else self.host
        given = {JDBC_NAMES[name]: value for name, value in self.options.items()}
        # Use multi-row statements, and let the server cast strings to the column's type.
        given |= {"reWriteBatchedInserts": "true", "stringtype": "unspecified"}
        # The server's error detail contains the row, and Spark would log it.
        given |= {"logServerErrorDetail": "false"}
        query = "&".join(f"{name}={quote(value, safe='')}" for name, value in given.items())
        return f"jdbc:postgresql://{host}:{self.port}/{quote(self.dbname, safe='')}?{query}"


class _Connection(psycopg.Connection[Any]):
    """Marks the error that broke it, for is_connection_lost."""

    def wait(self, *arguments: Any, **options: Any) -> Any:
        try:
            return super().wait(*arguments, **options)
        except psycopg.Error as error:
            if self.broken and not is_connection_lost(error):
                error.add_note(LOST)
            raise


def connected(conninfo: str) -> psycopg.Connection[Any]:
    """A connection in UTF-8, like Spark's strings, whatever the role or environment sets."""
    return _Connection.connect(
        conninfo,
        client_encoding="UTF8",
        fallback_application_name="pgbaton",
        prepare_threshold=None,
    )
