"""The asynchronous client: its three ways to a connection. The calls are those of Client."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import psycopg
import pytest
from psycopg_pool import AsyncConnectionPool

from pgbaton import AsyncClient, Client, LeaseLost, UnknownQueue


@pytest.fixture
def client(dsn: str) -> Any:
    with Client(dsn) as client:
        client.create_queue("mail")
        yield client


def jobs_of(client: Client) -> int:
    return client.get_job_stats().total_jobs


async def with_dsn(dsn: str) -> None:
    async with AsyncClient(dsn) as client:
        ids = await asyncio.gather(*(client.enqueue_job("mail", n) for n in range(20)))
        assert len(set(ids)) == 20
        [first] = await client.claim_job_batch("w", batch_size=1)
        with pytest.raises(LeaseLost):
            await client.complete_job(first.id, lease_token=first.lease_token + 1)
        await client.complete_job(first.id, lease_token=first.lease_token)
        with pytest.raises(UnknownQueue) as caught:
            await client.enqueue_job("nope")
        assert caught.value.hint
    with pytest.raises(psycopg.InterfaceError, match="closed"):
        await client.version()


async def with_a_connection(dsn: str) -> None:
    async with await psycopg.AsyncConnection.connect(dsn) as own:
        borrower = AsyncClient(connection=own)
        await borrower.enqueue_batch("mail", range(20))
        await own.rollback()
        await borrower.enqueue_batch("mail", range(20))
        await borrower.close()


async def with_a_pool(dsn: str) -> None:
    async with (
        AsyncConnectionPool(dsn, min_size=2, max_size=2) as pool,
        AsyncClient(pool=pool) as client,
    ):
        await asyncio.gather(*(client.enqueue_job("mail", n) for n in range(20)))


@pytest.mark.parametrize("way", [with_dsn, with_a_connection, with_a_pool])
def test_each_connection_source_works(
    client: Client, dsn: str, way: Callable[[str], Awaitable[None]]
) -> None:
    asyncio.run(way(dsn))  # type: ignore[arg-type]
    assert jobs_of(client) == 20


def test_an_async_client_takes_exactly_one_connection_source(dsn: str) -> None:
    with pytest.raises(TypeError, match="AsyncClient takes exactly one"):
        AsyncClient()
