"""One database for all tests of the command line, emptied before each."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from functools import cache

import psycopg
import pytest
from commands import Command
from invariants import empty
from psycopg.conninfo import make_conninfo
from session_pool import WarmConnection
from typer.main import get_command
from typer.testing import CliRunner

from pgbaton import Client

# CliRunner would build the whole command tree again for each invocation.
cached_command = cache(get_command)


@pytest.fixture(scope="session")
def cli_dsn(server_dsn: str, template: str) -> Iterator[str]:
    name = f"{template}_cli"
    with psycopg.connect(server_dsn, autocommit=True) as admin:
        admin.execute(f"create database {name} template {template}".encode())
        yield make_conninfo(server_dsn, dbname=name)
        admin.execute(f"drop database {name} with (force)".encode())


@pytest.fixture(scope="module")
def warm(cli_dsn: str) -> Iterator[WarmConnection]:
    with closing(WarmConnection(cli_dsn)) as connection:
        yield connection


@pytest.fixture
def dsn(cli_dsn: str, warm: WarmConnection, monkeypatch: pytest.MonkeyPatch) -> str:
    """The database, which PGBATON_DSN names too."""
    empty(warm.get())
    monkeypatch.setenv("PGBATON_DSN", cli_dsn)
    return cli_dsn


@pytest.fixture
def client(dsn: str, warm: WarmConnection) -> Iterator[Client]:
    setup = Client(connection=warm.get())
    setup.create_queue("mail", max_attempts=1)
    setup.create_fifo_queue("orders", max_attempts=1)
    with Client(dsn) as client:
        yield client


@pytest.fixture
def run(monkeypatch: pytest.MonkeyPatch) -> Command:
    monkeypatch.delenv("COLUMNS", raising=False)  # which other tests' libraries may set
    # Typer takes the PY_COLORS=0 of pytester as a wish for colours, if it is first imported there.
    monkeypatch.setattr("typer.rich_utils.FORCE_TERMINAL", None)
    monkeypatch.setattr("typer.testing._get_command", cached_command)
    return Command(CliRunner())
