"""One database for the tests of the worker, emptied before each, and a client for it."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from datetime import timedelta
from random import SystemRandom

import psycopg
import pytest
from invariants import empty, empty_public
from polling import poll

from pgbaton import Client, Worker

END_OTHERS = """
    select pg_terminate_backend(pid) from pg_stat_activity
    where datname = current_database() and backend_type = 'client backend'
        and pid <> pg_backend_pid()
"""


@pytest.fixture
def dsn(reused_dsn: str) -> str:
    with psycopg.connect(reused_dsn, autocommit=True) as conn:
        # The backend of a killed or disconnected worker may still be running its last call.
        poll(lambda: not conn.execute(END_OTHERS).rowcount, 60, "for earlier sessions to end")
        empty(conn)
        empty_public(conn)
    return reused_dsn


@pytest.fixture
def own_dsn(make_database: Callable[[str], str], template: str) -> str:
    """A database for one test, which may change its functions."""
    return make_database(template)


@pytest.fixture
def client(dsn: str) -> Iterator[Client]:
    with Client(dsn) as client:
        make_queues(client)
        yield client


@pytest.fixture
def early_renewals(monkeypatch):
    """Long leases, which no pause outlasts, are renewed several times a second."""
    monkeypatch.setattr("pgbaton._client.leases.RENEW_AFTER", 0.001)


def make_queues(client: Client) -> None:
    now = timedelta(0)
    client.create_queue("mail", retry_delay=now, retry_backoff=False)
    client.set_fifo_mode("mail", False)
    client.create_fifo_queue("orders", retry_delay=now, retry_backoff=False)


@pytest.fixture(autouse=True)
def closed_sentry_clients(monkeypatch):
    """Makes sentry_sdk.init close the client that it replaces.

    Its threads would go on drawing from the global random generator, which fails later tests that
    use Hypothesis.
    """
    if sentry_sdk := sys.modules.get("sentry_sdk"):
        init = sentry_sdk.init

        def replace_client(*args, **options):
            sentry_sdk.get_client().close()
            return init(*args, **options)

        monkeypatch.setattr(sentry_sdk, "init", replace_client)


@pytest.fixture(autouse=True)
def own_generator_for_span_ids(monkeypatch):
    """A test's tracer provider outlives it, and would draw its ids from the global generator."""
    if ids := sys.modules.get("opentelemetry.sdk.trace.id_generator"):
        monkeypatch.setattr(ids, "random", SystemRandom())


@pytest.fixture
def worker(dsn: str, client: Client) -> Worker:
    return Worker(dsn, shutdown_timeout=timedelta(0))
