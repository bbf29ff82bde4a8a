"""A call that the driver has prepared goes on when its result gains a column."""

from __future__ import annotations

import asyncio

import asyncpg
import psycopg
import pytest
from dsns import url

from pgbaton import AsyncClient, Client, ListedTenantFailures

GAIN_A_COLUMN = """
    alter function pgbaton.list_tenant_failures rename to _failures;
    create function pgbaton.list_tenant_failures(queue text) returns table (
        name text, retrying bigint, failed bigint, snoozed bigint, lower_bounds text[], news text
    ) language sql as $$select *, 'new' from pgbaton._failures(queue)$$
"""
ALL_COLUMNS = "select * from pgbaton.list_tenant_failures('q')"
TENANTS = [ListedTenantFailures("a", 0, 0, 0, [])]


@pytest.fixture(autouse=True)
def queue(dsn: str) -> None:
    with Client(dsn) as client:
        client.create_queue("q")
        client.set_tenant_mode("q")
        client.set_tenant_limits("q", "a", max_running=2)


def gain_a_column(dsn: str) -> None:
    with psycopg.connect(dsn) as admin:
        admin.execute(GAIN_A_COLUMN)


def test_with_psycopg(dsn: str) -> None:
    with psycopg.connect(dsn, autocommit=True, prepare_threshold=0) as connection:
        client = Client(connection=connection)
        assert client.list_tenant_failures("q") == TENANTS
        connection.execute(ALL_COLUMNS)
        gain_a_column(dsn)
        assert client.list_tenant_failures("q") == TENANTS
        with pytest.raises(psycopg.errors.FeatureNotSupported, match="must not change result"):
            connection.execute(ALL_COLUMNS)


def test_with_asyncpg(dsn: str) -> None:
    async def work() -> None:
        connection = await asyncpg.connect(url(dsn))
        try:
            client = AsyncClient(connection=connection)
            assert await client.list_tenant_failures("q") == TENANTS
            await connection.fetch(ALL_COLUMNS)
            gain_a_column(dsn)
            await connection.execute("begin")  # outside a transaction, asyncpg prepares again
            assert await client.list_tenant_failures("q") == TENANTS
            with pytest.raises(asyncpg.InvalidCachedStatementError):
                await connection.fetch(ALL_COLUMNS)
        finally:
            await connection.close()

    asyncio.run(work())
