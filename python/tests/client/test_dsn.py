"""Connection strings of other tools are converted, and no error shows a password."""

import traceback

import psycopg
import pytest
from psycopg.conninfo import conninfo_to_dict

from pgbaton._connection.dsn import _LIBPQ_TARGET, resolve

SHOP = "host=db dbname=shop user=app"


@pytest.mark.parametrize(
    ("given", "meant"),
    [
        (SHOP, SHOP),
        ("postgres://app@db/shop", SHOP),
        ('"postgresql://app@db/shop"\r\n', SHOP),
        ("postgresql://app:a%40b+c@db/shop", f"{SHOP} password=a@b+c"),
        ("postgresql://db:1/shop?user=app&password=a@b/c", f"{SHOP} port=1 password=a@b/c"),
        ("postgresql+psycopg2://app:a/b?%40@db/shop", f"{SHOP} password=a/b?@"),
        ("postgresql+asyncpg://app@db/shop?ssl=require", f"{SHOP} sslmode=require"),
        ("postgresql+psycopg://app@/shop?host=a:1&host=b:2", f"{SHOP} host=a,b port=1,2"),
        ("postgresql+psycopg://app@/shop?host=/run/pg", f"{SHOP} host=/run/pg"),
        ("jdbc:postgresql://db/shop?user=app&password=a+b%26", f"{SHOP} password='a b&'"),
        ("jdbc:postgresql://db/shop?user=app&ssl=true", f"{SHOP} sslmode=verify-full"),
        ("jdbc:postgresql://db/shop?sslmode=require&ssl&user=app", f"{SHOP} sslmode=require"),
        ("jdbc:postgresql://db?ApplicationName=x&prepareThreshold=0", "host=db application_name=x"),
        ("jdbc:postgresql:shop", "host=localhost dbname=shop"),
    ],
)
def test_connection_string_formats_are_converted(given, meant):
    assert conninfo_to_dict(resolve(given)) == conninfo_to_dict(meant)
    assert resolve(resolve(given)) == resolve(given)


@pytest.mark.parametrize(
    "given",
    [
        "mysql://app:hunter@db/shop",
        '"postgresql://app:hunter@db/shop',
        "postgresql:/app:hunter@db/shop",
        "DATABASE_URL=postgresql://app:hunter@db/shop",
        "postgresql://app:hunter%@db/shop",
        "postgresql://app:hunter two@db/shop",
        "postgresql://app:x@hunter@db/shop",
        "postgresql://app:hunter/x@db/shop",
        "postgresql://app:12/hunter@db/shop",
        "postgresql://app:hunter@[::1/shop",
        "jdbc:postgresql://db/shop?password=x&hunter=y",
        "host=db password=x hunter",
        "host=db;password=hunter",
    ],
)
def test_an_error_shows_no_password(given):
    with pytest.raises(psycopg.ProgrammingError) as refused:
        resolve(given)
    assert "hunter" not in "".join(traceback.format_exception(refused.value))
    assert refused.value.__context__ is None


def test_an_unknown_option_is_refused():
    with pytest.raises(psycopg.ProgrammingError, match="invalid connection string"):
        resolve("jdbc:postgresql://db/shop?sslfactory=x")


def test_database_url_comes_last(monkeypatch):
    for name in _LIBPQ_TARGET:
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("DATABASE_URL", "sqlite:///shop.db")
    assert resolve("") == ""
    monkeypatch.setenv("DATABASE_URL", "postgresql+psycopg://db/other")
    assert (resolve(""), resolve(SHOP)) == ("postgresql://db/other", SHOP)
    monkeypatch.setenv("PGDATABASE", "shop")
    assert resolve("") == ""
