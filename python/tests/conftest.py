"""A server for the session, a database with pgbaton for every test, sessions for races.

PGBATON_TEST_DB says which server: `dsn` is the one of PGBATON_DSN, `docker` a testcontainer,
`embedded` a throw-away server of our own; `auto`, the default, takes `dsn` if PGBATON_DSN is set,
else `embedded`.
A server that was asked for and is not there is an error, not a skip.
"""

from __future__ import annotations

import gc
import logging
import os
import uuid
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from typing import Any, LiteralString
from unittest.mock import patch

import profiled
import psycopg
import pytest
from invariants import assert_sound, empty, empty_public
from psycopg import sql
from psycopg.conninfo import make_conninfo
from sampling import IS_PROOF
from session_pool import SessionPool
from sessions import Clock, Session, seed_random

from pgbaton.embedded import Server, temporary_server
from pgbaton.install import install

pytest_plugins = ["prerequisites", "pytester", "sampling", "tiers", "usage"]
# Time limits only end tests that hang. The long tests of `make proof` may take this much longer.
PROOF_SLOWDOWN = 5


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Imported modules live until the end, so the garbage collector need not scan them."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


def pytest_itemcollected(item: pytest.Function) -> None:
    if IS_PROOF:
        limit = item.get_closest_marker("timeout")
        seconds = limit.args[0] if limit else float(item.config.getini("timeout"))
        item.add_marker(pytest.mark.timeout(seconds * PROOF_SLOWDOWN), append=False)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Each process of tests must find the same names."""
    names = [item.nodeid for item in items if " at 0x" in item.nodeid]
    if names:
        raise pytest.UsageError(f"the address of an object stands in the name of {names[0]}")


@pytest.fixture(autouse=True)
def own_task_names() -> Iterator[None]:
    """Each test stands for a program of its own, so its tasks may have the names of another's."""
    with patch.dict("pgbaton.tasks._names._DECLARED", clear=True):
        yield


@pytest.fixture(scope="session")
def server_dsn() -> Iterator[str]:
    """A superuser's DSN: the database in it is only used to make others."""
    kind = os.environ.get("PGBATON_TEST_DB", "auto")
    if kind == "auto":
        kind = "dsn" if os.environ.get("PGBATON_DSN") else "embedded"
    if kind == "dsn":
        yield os.environ["PGBATON_DSN"]
    elif kind == "docker":
        with docker_dsn() as dsn:
            yield dsn
    elif kind == "embedded":
        # Autovacuum opens transactions and changes statistics at random moments. Tests of their
        # effects bring them about themselves; only the long runs of `make proof` need it.
        settings = {"autovacuum": "on" if IS_PROOF else "off", **profiled.settings()}
        with temporary_server(settings=settings) as server:
            make_logins_cheap(server)
            yield server.dsn(tcp=True)
    else:
        raise ValueError(f"PGBATON_TEST_DB is {kind}: use auto, dsn, docker or embedded")


def make_logins_cheap(server: Server) -> None:
    """Hashing the password 4,096 times takes most of a login. PostgreSQL 15 has no other way.

    JDBC refuses SCRAM with fewer rounds, so clients send the password and the server hashes it.
    """
    if server.major < 16:
        return
    rules = server.data / "pg_hba.conf"
    with psycopg.connect(server.dsn(tcp=True), autocommit=True) as conn:
        rules.write_text(rules.read_text().replace("scram-sha-256", "password"))
        conn.execute("select pg_reload_conf()")
        conn.execute("set scram_iterations = 1")
        conn.execute(sql.SQL("alter role current_user password {}").format(conn.info.password))


@contextmanager
def docker_dsn() -> Iterator[str]:
    from testcontainers.community.postgres import PostgresContainer

    with PostgresContainer("postgres:18", driver=None) as container:
        yield container.get_connection_url()


def run_as_admin(server: str, statement: LiteralString, *names: str) -> None:
    with psycopg.connect(server, autocommit=True) as conn:
        conn.execute(sql.SQL(statement).format(*map(sql.Identifier, names)))


def drop_database(server: str, name: str) -> None:
    profiled.save(server, name)
    run_as_admin(server, "drop database {} with (force)", name)


@pytest.fixture(scope="session")
def template(server_dsn: str) -> Iterator[str]:
    """The name of a database with pgbaton installed, to be copied."""
    name = f"pgbaton_template_{uuid.uuid4().hex[:8]}"
    run_as_admin(server_dsn, "create database {}", name)
    install(make_conninfo(server_dsn, dbname=name))
    # A connection writes the relation cache file, which every copy would otherwise rebuild.
    psycopg.connect(server_dsn, dbname=name).close()
    yield name
    drop_database(server_dsn, name)


@pytest.fixture(scope="session")
def reused_dsn(server_dsn: str, template: str) -> Iterator[str]:
    """One database with pgbaton for many tests, which empty it before they use it."""
    name = f"{template}_reused"
    run_as_admin(server_dsn, "create database {} template {}", name, template)
    yield make_conninfo(server_dsn, dbname=name)
    drop_database(server_dsn, name)


@pytest.fixture
def make_database(server_dsn: str) -> Iterator[Callable[[str], str]]:
    """Makes a database from a template and returns its DSN; all are dropped after the test."""
    made: list[str] = []

    def make(template: str = "template1") -> str:
        name = f"pgbaton_test_{uuid.uuid4().hex[:12]}"
        run_as_admin(
            server_dsn, "create database {} template {} strategy file_copy", name, template
        )
        made.append(name)
        return make_conninfo(server_dsn, dbname=name)

    yield make
    for name in made:
        drop_database(server_dsn, name)


@pytest.fixture
def empty_dsn(make_database: Callable[..., str]) -> str:
    """A database without pgbaton."""
    return make_database()


@pytest.fixture
def dsn(make_database: Callable[..., str], template: str) -> str:
    """A database with pgbaton."""
    return make_database(template)


@pytest.fixture
def conn(dsn: str, request: pytest.FixtureRequest) -> Iterator[psycopg.Connection[Any]]:
    """A connection to the database of `dsn`, in autocommit mode."""
    with psycopg.connect(dsn, autocommit=True) as connection:
        seed_random(connection, request.node.nodeid)
        yield connection


@pytest.fixture(scope="session")
def races_dsn(server_dsn: str, template: str) -> Iterator[str]:
    """One database for all races: making one takes longer than most of them."""
    name = f"{template}_races"
    run_as_admin(server_dsn, "create database {} template {}", name, template)
    yield make_conninfo(server_dsn, dbname=name)
    drop_database(server_dsn, name)


@pytest.fixture(scope="module")
def session_pool(races_dsn: str) -> Iterator[SessionPool]:
    """`make proof` gives every test new backends."""
    with psycopg.connect(races_dsn, autocommit=True) as observer:
        pool = SessionPool(races_dsn, observer, size=0 if IS_PROOF else 6)
        yield pool
        pool.close()


@pytest.fixture
def open_session(
    session_pool: SessionPool, request: pytest.FixtureRequest
) -> Iterator[Callable[[], Session]]:
    """Opens sessions to a database in which nothing was enqueued yet."""
    opened: list[Session] = []
    empty(session_pool.observer)
    empty_public(session_pool.observer)

    def open_one() -> Session:
        opened.append(session_pool.acquire())
        seed_random(opened[-1].conn, f"{request.node.nodeid} {len(opened)}")
        return opened[-1]

    yield open_one
    for session in opened:
        session_pool.release(session)


@pytest.fixture
def db(open_session: Callable[[], Session]) -> Session:
    """The session that arranges and looks."""
    return open_session()


@pytest.fixture
def sound(db: Session) -> Callable[[], None]:
    """Checks the invariants; call it when all transactions have ended."""
    return lambda: assert_sound(db.conn)


@pytest.fixture
def clock(db: Session) -> Iterator[Clock]:
    """Stops the clock of pgbaton; the test moves it."""
    with Clock(db.conn) as stopped:
        yield stopped


@pytest.fixture(autouse=True)
def worker_log_level() -> Iterator[None]:
    """Undoes what `pgbaton serve` sets, which would hide a worker's lines from later tests."""
    logger = logging.getLogger("pgbaton.worker")
    level = logger.level
    yield
    logger.setLevel(level)
