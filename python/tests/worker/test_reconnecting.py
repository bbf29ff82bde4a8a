"""Connections that the server closed while they were idle, and DSN functions."""

import asyncio

import psycopg
import pytest
from psycopg_pool import ConnectionPool
from workers import terminate_all

from pgbaton import AsyncClient, Client

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("isolation", [r"read\ committed", "serializable"])
def test_an_idle_connection_is_replaced_with_a_fresh_dsn(dsn, client, isolation):
    asked = []

    def fresh():
        asked.append(True)
        options = f"-c default_transaction_isolation={isolation}"
        return psycopg.conninfo.make_conninfo(dsn, options=options)

    async def enqueue():
        with Client(fresh) as blocking:
            async with AsyncClient(fresh) as awaited:
                for _ in range(2):
                    for _ in range(2):
                        blocking.enqueue_job("mail")
                        await awaited.enqueue_job("mail")
                    terminate_all(dsn)

    asyncio.run(enqueue())
    assert len(asked) == 4
    assert len(client.claim_job_batch("w", batch_size=100)) == 8


def test_closed_connections_of_a_pool_are_skipped(dsn, client):
    with ConnectionPool(dsn, min_size=3, open=False) as pool:
        pool.wait()
        terminate_all(dsn)
        job_id = Client(pool=pool).enqueue_job("mail")
    assert [job.id for job in client.claim_job_batch("w")] == [job_id]


@pytest.mark.parametrize(
    ("function", "says"), [(lambda: 1 / 0, "failed: ZeroDivision"), (lambda: None, "NoneType")]
)
def test_a_broken_dsn_function_is_a_connection_error(function, says):
    with pytest.raises(psycopg.OperationalError, match=says):
        Client(function).version()
