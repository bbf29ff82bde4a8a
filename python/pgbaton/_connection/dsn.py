"""Converts the connection strings of other tools to libpq's format, and back."""

from __future__ import annotations

import os
import re
from urllib.parse import quote, unquote, unquote_plus, urlencode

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
_FORMS = "use postgresql://user:password@host/database or 'host=... dbname=...'"
_ESCAPE = "percent-encode special characters in the user name and password (@ is %40, / is %2F)"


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
    if problem := _problem(dsn):
        raise psycopg.ProgrammingError(f"invalid connection string: {problem}")
    return dsn


def sqlalchemy_url(dsn: str) -> str:
    """The URL with which SQLAlchemy reaches the same database through psycopg."""
    parts = {name: str(value) for name, value in conninfo_to_dict(dsn).items()}
    login = address = ""
    if "user" in parts:
        given = [parts.pop(name) for name in ("user", "password") if name in parts]
        login = ":".join(quote(part, safe="") for part in given) + "@"
    host, port = parts.get("host", ""), parts.get("port", "")
    if re.fullmatch(r"[\w.-]+", host, re.ASCII):  # sockets, IPv6 and lists go into the query
        address = parts.pop("host") + (f":{parts.pop('port')}" if port else "")
    elif port.isdecimal():  # SQLAlchemy wants one for each host
        parts["port"] = ",".join([port] * len(host.split(",")))
    database = quote(parts.pop("dbname", ""), safe="")
    query = f"?{urlencode(parts, quote_via=quote)}" if parts else ""
    return f"postgresql+psycopg://{login}{address}/{database}{query}"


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


def _problem(dsn: str) -> str | None:
    """Returned rather than raised, so that libpq's error, which quotes the DSN, is not chained."""
    is_url = dsn.startswith("postgresql://")
    try:
        parts = conninfo_to_dict(dsn)
    except (psycopg.ProgrammingError, UnicodeError) as error:
        unknown = re.search(r'(?:query parameter:|connection option) "(\w+)"', str(error))
        if unknown and not _may_be_password(unknown[1], dsn):
            return f'unknown option "{unknown[1]}"'
        return f"check its options, and {_ESCAPE}" if is_url else _FORMS
    # With an unescaped @ or /, libpq takes part of the password for the host or port, and
    # connection errors would print it.
    hosts = str(parts.get("host", "")).split(",")
    if is_url and any("@" in host[1:] and not host.startswith("/") for host in hosts):
        return _ESCAPE
    if is_url and re.match(r"postgresql://[^/@]*:[^/]*/[^?]*@[^?]*[/:]", dsn):
        return _ESCAPE
    if not re.fullmatch(r"[\d,+\s]*", str(parts.get("port", ""))):
        return "the port is not a number" + (f"; {_ESCAPE}" if is_url else "")
    if re.search(r";\s*(password|pwd)=", " ".join(map(str, parts.values())), re.I):
        return _FORMS
    return None


def _may_be_password(word: str, dsn: str) -> bool:
    before, _, after = dsn.rpartition(word)
    return "password" in before.lower() or "@" in after
