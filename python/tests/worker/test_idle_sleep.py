"""How long a worker sleeps after an empty claim."""

from __future__ import annotations

import asyncio
from datetime import timedelta

import pytest

from pgbaton._connection.idle import LOCKED_POLL, POLL, IdleWaiter
from pgbaton._connection.listener import Listener
from pgbaton.models import Sleep


class Deaf(Listener):
    """Is told to listen, and hears nothing."""

    def __init__(self, is_up: bool = True) -> None:
        super().__init__("")
        self.channels: list[str] = []
        self._seems_up = is_up

    @property
    def is_up(self) -> bool:
        return self._seems_up

    async def listen(self, channel: str, event: asyncio.Event) -> None:
        self.channels.append(channel)

    async def unlisten(self, channel: str, event: asyncio.Event) -> None:
        self.channels.remove(channel)


def waiter_of(waits: list[float], listener: Deaf) -> IdleWaiter:
    """wait_for_jobs is called once more before it listens."""
    answers = iter([waits[0], *waits])

    async def register(take_turns: bool) -> Sleep:
        return Sleep("channel", timedelta(seconds=next(answers)))

    return IdleWaiter(listener, asyncio.Event(), register)


def sleeps(waits: list[float], is_up: bool = True) -> list[float]:
    waiter = waiter_of(waits, Deaf(is_up))

    async def look() -> list[float]:
        return [await waiter.seconds() for _ in waits]

    return asyncio.run(look())


def test_a_worker_sleeps_as_long_as_the_database_says() -> None:
    assert sleeps([30, 4.5]) == [30, 4.5]


def test_without_notifications_a_worker_polls_every_second() -> None:
    assert sleeps([30, 0.2], is_up=False) == [POLL, 0.2]


def test_polling_for_locked_work_backs_off() -> None:
    # After a night without work, too: it looks at once when there is some.
    assert sleeps([30] * 2000 + [0, 0, 0, 0]) == [30] * 2000 + [0, 0.04, 0.08, 0.16]
    assert sleeps([0] * 3000)[-1] == LOCKED_POLL


def test_a_successful_claim_resets_the_backoff() -> None:
    waiter = waiter_of([0, 0, 0], Deaf())

    async def look() -> list[float]:
        seen = [await waiter.seconds(), await waiter.seconds()]
        waiter.found()
        return [*seen, await waiter.seconds()]

    assert asyncio.run(look()) == [0, 0.04, 0]


@pytest.mark.parametrize("times", [1, 2])
def test_a_worker_subscribes_once(times: int) -> None:
    listener = Deaf()
    waiter = waiter_of([30] * (times + 1), listener)  # it registers once more as it ends

    async def live() -> None:
        for _ in range(times):
            await waiter.seconds()
        assert listener.channels == ["channel"]
        await waiter.end()
        await waiter.end()

    asyncio.run(live())
    assert listener.channels == []


@pytest.mark.parametrize(
    ("is_up", "expected"), [(True, [False, True, False]), (False, [False, False])]
)
def test_a_worker_takes_turns_only_while_it_listens(is_up: bool, expected: list[bool]) -> None:
    calls = []

    async def register(take_turns: bool) -> Sleep:
        calls.append(take_turns)
        return Sleep("channel", timedelta(seconds=30))

    async def live() -> None:
        waiter = IdleWaiter(Deaf(is_up), asyncio.Event(), register)
        await waiter.seconds()
        await waiter.end()

    asyncio.run(live())
    assert calls == expected
