"""Converts the connection strings of other tools to libpq's format, and back."""

from __future__ import annotations

import os
import re
from urllib.parse import quote, unquote, unquote_plus

import psycopg
from psycopg.conninfo import conninfo_to_dict

_SCHEME = re.compile(r"(?P<jdbc>jdbc:)?postgres(?:ql)?(?P<driver>\+\w+)?:(?P<slashes>//)?", re.I)
_LIBPQ_TARGET = ("PGDATABASE", "PGHOST", "PGHOSTADDR", "PGPORT", "PGSERVICE", "PGUSER")
_RENAMED = {
    "ApplicationName": "application_name",
    "channelBinding": "channel_binding",
    "connectTimeout": "connect_timeout",
    "gssEncMode": "gssencmode",
    "loginTimeout": "connect_timeout",
}
# These tune the other driver and say nothing about the server or its security.
_IGNORED = frozenset({
    "assumeMinServerVersion", "binaryTransfer", "currentSchema", "defaultRowFetchSize",
    "preferQueryMode", "prepareThreshold", "prepared_statement_cache_size",
    "reWriteBatchedInserts", "socketTimeout", "stringtype", "tcpKeepAlive",
})  # fmt: skip
_SERVER_TYPES = {"master": "primary", "secondary": "standby", "preferSecondary": "prefer-standby"}
_MALFORMED = (
    "invalid connection string: use postgresql://user:password@host/database or 'host=..."
    " dbname=...', with libpq's options; in a URL, percent-encode the user name and password"
    " (@ is %40, / is %2F)"
)


def resolve(dsn: str) -> str:
    """The libpq form of a libpq, SQLAlchemy or JDBC connection string.

    An empty one stands for DATABASE_URL, unless libpq's environment names a database.

    Raises:
        psycopg.ProgrammingError: it is malformed. No part of a password is in the error.
    """
    dsn = dsn or _database_url()
    bare = _unquoted(dsn)
    if scheme := _SCHEME.match(bare):
        dsn = _url(scheme, bare[scheme.end() :])
    if _is_malformed(dsn):
        raise psycopg.ProgrammingError(_MALFORMED)
    return dsn


def sqlalchemy_url(dsn: str) -> str:
    """The URL with which SQLAlchemy reaches the same database through psycopg."""
    from sqlalchemy import URL

    query = {name: str(value) for name, value in conninfo_to_dict(dsn).items()}
    user, database = query.pop("user", None), query.pop("dbname", None)
    password = query.pop("password", None) if user else None
    if query.get("port", "").isdecimal():  # SQLAlchemy wants one for each host
        query["port"] = ",".join(query["port"] for _ in query.get("host", "").split(","))
    url = URL.create("postgresql+psycopg", user, password, database=database, query=query)
    return url.render_as_string(hide_password=False)


def _database_url() -> str:
    url = os.environ.get("DATABASE_URL", "")
    is_named = any(os.environ.get(name) for name in _LIBPQ_TARGET)
    return url if not is_named and _SCHEME.match(_unquoted(url)) else ""


def _unquoted(dsn: str) -> str:
    """Without the quotes and line end that an environment file leaves on."""
    dsn = dsn.strip()
    return dsn[1:-1] if dsn[:1] in ("'", '"') and dsn.endswith(dsn[0]) else dsn


def _url(scheme: re.Match[str], rest: str) -> str:
    if not scheme["slashes"]:
        return _url_of_jdbc_database(rest) if scheme["jdbc"] else scheme.string
    if not (scheme["jdbc"] or scheme["driver"]):
        return f"postgresql://{rest}"
    login = ""
    # SQLAlchemy allows anything but @ in a password.
    if scheme["driver"] and (found := re.match(r"([^:/@]*):(?!\d+/[^@]*\?)([^@]*)@", rest)):
        login = ":".join(quote(unquote(part), safe="") for part in found.groups()) + "@"
        rest = rest[found.end() :]
    place, _, query = rest.partition("?")
    query = _libpq_query(query)
    return f"postgresql://{login}{place}" + (f"?{query}" if query else "")


def _url_of_jdbc_database(rest: str) -> str:
    return resolve(f"jdbc:postgresql://localhost/{rest.removeprefix('/')}")


def _libpq_query(query: str) -> str:
    options: dict[str, str] = {}
    for pair in filter(None, query.split("&")):
        name, _, value = map(unquote_plus, pair.partition("="))
        if name == "ssl":
            modes = {"": "verify-full", "true": "verify-full", "false": "prefer"}
            options.setdefault("sslmode", modes.get(value.lower(), value))
        elif name == "targetServerType":
            options["target_session_attrs"] = _SERVER_TYPES.get(value, value)
        elif name == "host" and (address := re.fullmatch(r"([\w.-]+):(\d+)", value)):
            for key, part in zip(("host", "port"), address.groups(), strict=True):
                options[key] = f"{options[key]},{part}" if key in options else part
        elif name == "host" and name in options:
            options[name] += f",{value}"
        elif name not in _IGNORED:
            options[_RENAMED.get(name, name)] = value
    return "&".join(f"{quote(name)}={quote(value, safe='')}" for name, value in options.items())


def _is_malformed(dsn: str) -> bool:
    """Returns instead of raising, so that libpq's error, which quotes the DSN, is not chained."""
    try:
        parts = {name: str(value) for name, value in conninfo_to_dict(dsn).items()}
    except psycopg.ProgrammingError, UnicodeError:
        return True
    # With an unescaped @ or /, or with ; as a separator, libpq takes part of the password for the
    # host, port or database, which connection errors print.
    return bool(
        re.search(r"(^|,)[^/,][^,]*@", parts.get("host", ""))
        or re.match(r"postgresql://[^/@]*:[^/]*/[^?]*@[^?]*[/:]", dsn)
        or re.search(r"[^\d,+\s]", parts.get("port", ""))
        or re.search(r";\s*(password|pwd)=", " ".join(parts.values()), re.I)
    )
