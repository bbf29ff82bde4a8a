"""Connection strings in the form that other drivers take."""

from __future__ import annotations

from urllib.parse import quote, urlencode

from psycopg.conninfo import conninfo_to_dict


def url(dsn: str, driver: str = "") -> str:
    """The DSN as a URL. It may lack any part, and its host may be a socket directory."""
    parts = {name: str(value) for name, value in conninfo_to_dict(dsn).items()}
    user, password, dbname = (quote(parts.get(n, ""), "") for n in ("user", "password", "dbname"))
    start = f"postgresql{driver}://{user}{password and ':'}{password}@"
    address = {name: parts[name] for name in ("host", "port") if name in parts}
    if address.get("host", "/").startswith("/"):
        return f"{start}/{dbname}?{urlencode(address)}"
    return f"{start}{':'.join(address.values())}/{dbname}"


def jdbc_url(dsn: str, **more: str) -> str:
    given = conninfo_to_dict(dsn)
    who = {"user": given["user"], "password": given.get("password", "")}
    address = f"jdbc:postgresql://{given['host']}:{given['port']}/{given['dbname']}"
    return f"{address}?{urlencode({**who, **more})}"
