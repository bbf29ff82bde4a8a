"""Sessions with `binds`, and errors that SQLAlchemy's users can catch."""

import asyncio

import dsns
import pytest
from servers import installed_server
from sqlalchemy import column, create_engine, exc, make_url, table
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session
from sqlalchemy.pool import NullPool

from pgbaton import AsyncClient, Client, UnknownQueue

pytestmark = pytest.mark.slow

ONE, OTHER = table("one", column("id")), table("other", column("id"))


def url(dsn, driver):
    return make_url(dsns.url(dsn, f"+{driver}"))


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2", "asyncpg"])
def test_an_error_has_both_classes(dsn, driver):
    async def enqueue():
        if driver == "asyncpg":
            engine = create_async_engine(url(dsn, driver), poolclass=NullPool)
            async with AsyncSession(binds={ONE: engine}) as session:
                return await AsyncClient(connection=session).enqueue_job("missing", "private")
        with Session(binds={ONE: create_engine(url(dsn, driver), poolclass=NullPool)}) as session:
            return Client(connection=session).enqueue_job("missing", "private")

    with pytest.raises(exc.DBAPIError) as caught:
        asyncio.run(enqueue())
    assert isinstance(caught.value, UnknownQueue)
    assert caught.value.hint
    assert caught.value.orig is not None
    assert "private" not in str(caught.value)


def test_two_engines_are_ambiguous(dsn):
    binds = {one: create_engine(url(dsn, "psycopg")) for one in (ONE, OTHER)}
    with pytest.raises(exc.UnboundExecutionError, match="2 PostgreSQL engines: pass"):
        Client(connection=Session(binds=binds)).version()


def test_the_url_of_an_engine_is_a_dsn(dsn):
    with Client(url(dsn, "asyncpg").render_as_string(hide_password=False)) as client:
        assert client.list_queues() == []


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2"])
def test_a_two_phase_session_commits_beside_an_idle_worker(driver):
    with installed_server(settings={"max_prepared_transactions": "1"}) as server:
        dsn = server.dsn(tcp=True)
        with Client(dsn) as client:
            client.create_queue("q")
            client.wait_for_jobs("idle")
            engine = create_engine(url(dsn, driver), poolclass=NullPool)
            with Session(engine, twophase=True) as session, session.begin():
                job_id = Client(connection=session).enqueue_job("q")
            assert [job.id for job in client.claim_job_batch("idle")] == [job_id]
