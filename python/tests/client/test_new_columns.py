"""A call that the driver has prepared goes on when its result gains a column."""

from __future__ import annotations

import asyncio

import asyncpg
import psycopg
import pytest
from dsns import url

from pgbaton import AsyncClient, Client, TenantMode

GAIN_A_COLUMN = """
    alter function pgbaton.get_tenant_mode(text) rename to _get_tenant_mode;
    create function pgbaton.get_tenant_mode(queue text) returns table (
        has_tenants boolean, paused_until timestamptz, max_running integer, rate_count integer,
        rate_interval interval, ignores_tenants boolean, news text
    ) language sql as $$select *, 'new' from pgbaton._get_tenant_mode(queue)$$
"""
ALL_COLUMNS = "select * from pgbaton.get_tenant_mode('q')"
MODE = TenantMode(True, None, None, None, None, False)


@pytest.fixture(autouse=True)
def queue(dsn: str) -> None:
    with Client(dsn) as client:
        client.create_queue("q")
        client.set_tenant_mode("q")


def gain_a_column(dsn: str) -> None:
    with psycopg.connect(dsn) as admin:
        admin.execute(GAIN_A_COLUMN)


def test_with_psycopg(dsn: str) -> None:
    with psycopg.connect(dsn, autocommit=True, prepare_threshold=0) as connection:
        client = Client(connection=connection)
        assert client.get_tenant_mode("q") == MODE
        connection.execute(ALL_COLUMNS)
        gain_a_column(dsn)
        assert client.get_tenant_mode("q") == MODE
        with pytest.raises(psycopg.errors.FeatureNotSupported, match="must not change result"):
            connection.execute(ALL_COLUMNS)


def test_with_asyncpg(dsn: str) -> None:
    async def work() -> None:
        connection = await asyncpg.connect(url(dsn))
        try:
            client = AsyncClient(connection=connection)
            assert await client.get_tenant_mode("q") == MODE
            await connection.fetch(ALL_COLUMNS)
            gain_a_column(dsn)
            await connection.execute("begin")  # outside a transaction, asyncpg prepares again
            assert await client.get_tenant_mode("q") == MODE
            with pytest.raises(asyncpg.InvalidCachedStatementError):
                await connection.fetch(ALL_COLUMNS)
        finally:
            await connection.close()

    asyncio.run(work())
