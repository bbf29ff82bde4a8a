"""The connection that listens: it is up, or it is known to be down and comes back."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any, LiteralString

import psycopg
import pytest
from workers import PATIENCE, terminate_all

from pgbaton._connection import listener as module
from pgbaton._connection.listener import Listener

pytestmark = pytest.mark.slow


execute = module.execute
ERRORS = [
    psycopg.errors.ReadOnlySqlTransaction("cannot execute LISTEN during recovery"),
    psycopg.errors.QueryCanceled("canceling statement due to user request"),
]


async def until(condition: Callable[[], bool]) -> None:
    while not condition():
        await asyncio.sleep(0.005)


async def hears(dsn: str, channel: str, event: asyncio.Event) -> None:
    """Fails unless the event is set by a notification."""
    event.clear()
    async with await psycopg.AsyncConnection.connect(dsn, autocommit=True) as conn:
        await conn.execute("select pg_notify(%s, '')", [channel])
    await event.wait()


def run(dsn: str, story: Callable[[Listener], Awaitable[None]]) -> None:
    async def program() -> None:
        listener = Listener(dsn)
        try:
            async with asyncio.timeout(PATIENCE):
                await story(listener)
        finally:
            await listener.close()

    asyncio.run(program())


def refuse(monkeypatch: pytest.MonkeyPatch, error: psycopg.Error, times: int) -> list[str]:
    """The next statements fail, as on a standby; returns the channels that were asked for."""
    asked: list[str] = []

    async def refused(
        connection: psycopg.AsyncConnection[Any], statement: LiteralString, channel: str
    ) -> None:
        asked.append(channel)
        if len(asked) <= times:
            raise error
        await execute(connection, statement, channel)

    monkeypatch.setattr(module, "execute", refused)
    return asked


@pytest.mark.parametrize("error", ERRORS)
def test_the_listener_reconnects_until_the_server_is_up(
    dsn: str, monkeypatch: pytest.MonkeyPatch, error: psycopg.Error
) -> None:
    async def story(listener: Listener) -> None:
        event = asyncio.Event()
        await listener.listen("a", event)
        asked = refuse(monkeypatch, error, 2)
        await asyncio.to_thread(terminate_all, dsn)
        await until(lambda: len(asked) == 3)
        await hears(dsn, "a", event)

    run(dsn, story)


@pytest.mark.parametrize("error", ERRORS)
@pytest.mark.parametrize("is_up", [False, True])
def test_a_channel_that_is_refused_is_listened_to_later(
    dsn: str, monkeypatch: pytest.MonkeyPatch, error: psycopg.Error, is_up: bool
) -> None:
    async def story(listener: Listener) -> None:
        first, second = asyncio.Event(), asyncio.Event()
        if is_up:
            await listener.listen("a", first)
        refuse(monkeypatch, error, 1)
        await listener.listen("b", second)
        assert not listener.is_up
        await until(lambda: listener.is_up)
        await hears(dsn, "b", second)
        if is_up:
            await hears(dsn, "a", first)

    run(dsn, story)


def test_a_cancelled_subscriber_leaves_the_others_listening(
    dsn: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def story(listener: Listener) -> None:
        first, second = asyncio.Event(), asyncio.Event()
        await listener.listen("a", first)
        has_begun = asyncio.Event()

        async def hang(*_: Any) -> None:
            has_begun.set()
            await asyncio.Event().wait()

        monkeypatch.setattr(module, "execute", hang)
        task = asyncio.create_task(listener.listen("b", second))
        await has_begun.wait()
        task.cancel()
        monkeypatch.setattr(module, "execute", execute)
        await asyncio.wait([task])
        await until(lambda: listener.is_up)
        await hears(dsn, "a", first)

    run(dsn, story)


def prove_often(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "QUIET", 0.01)


def test_the_listener_checks_that_notifications_arrive(
    dsn: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Again and again on one connection; nobody who sleeps is woken by it."""
    prove_often(monkeypatch)

    async def story(listener: Listener) -> None:
        event = asyncio.Event()
        await listener.listen("a", event)
        connection = listener._connection
        for _ in range(3):
            listener._has_proof.clear()
            await listener._has_proof.wait()
        assert not event.is_set()
        assert listener._connection is connection
        await hears(dsn, "a", event)

    run(dsn, story)


def test_a_connection_that_misses_notifications_is_replaced(
    dsn: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As behind a pooler that has given its connection to somebody else."""

    async def story(listener: Listener) -> None:
        event = asyncio.Event()
        await listener.listen("a", event)
        deaf = listener._connection
        assert deaf is not None
        await listener._stop_reading()
        await deaf.execute("unlisten *")
        prove_often(monkeypatch)
        monkeypatch.setattr(module, "ANSWER", 2.0)
        listener._reader = asyncio.create_task(listener._read())
        await until(lambda: listener._connection is not deaf and listener.is_up)
        await hears(dsn, "a", event)

    run(dsn, story)


@pytest.mark.parametrize("is_asleep", [True, False])
def test_a_standby_sleeps_until_the_earliest_check(dsn: str, is_asleep: bool) -> None:
    async def story(listener: Listener) -> None:
        event, last = asyncio.Event(), asyncio.Event()
        await listener.listen("a", event)
        await listener.listen("last", last)
        sleep = listener.sleep(event, 3600)
        sleeping = asyncio.create_task(sleep) if is_asleep else sleep
        async with await psycopg.AsyncConnection.connect(dsn, autocommit=True) as conn:
            await conn.execute("notify a, '3000000'; notify a, '50'; notify a, '2000000'")
        await hears(dsn, "last", last)
        assert await sleeping is False
        assert not event.is_set()

        asyncio.get_running_loop().call_later(0.01, event.set)
        assert await listener.sleep(event, 3600) is True, "the check is due only once"

    run(dsn, story)
