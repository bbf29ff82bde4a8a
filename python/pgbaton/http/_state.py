"""The gateway's state between requests."""

from __future__ import annotations

import asyncio
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING, Any

import psycopg
from starlette.requests import Request

from pgbaton._client.aio.client import AsyncClient
from pgbaton._connection.listener import Listener
from pgbaton.http._hub import Hub
from pgbaton.http._roles import Clients
from pgbaton.http._settings import Caller, Settings
from pgbaton.http._watch import BETWEEN, Watch

if TYPE_CHECKING:
    from pgbaton.metrics import JobTypeSeries, _AlarmCache


@dataclass
class Gateway:
    """One running gateway."""

    settings: Settings
    clients: Clients = field(init=False)
    listener: Listener = field(init=False)
    hubs: dict[tuple[Caller, str], Hub] = field(default_factory=dict)
    watches: dict[Caller, Watch] = field(default_factory=dict)
    alarms: dict[Caller, _AlarmCache] = field(default_factory=dict)
    job_types: dict[Caller, JobTypeSeries] = field(default_factory=dict)
    readiness: asyncio.Task[str | None] | None = None
    """The latest check of the database; its result is the problem, if any."""
    asked_at: float = -1e9
    """When a check last ended, on the clock of time.monotonic."""
    stopping: asyncio.Event = field(default_factory=asyncio.Event)

    def __post_init__(self) -> None:
        self.clients = Clients(self.settings)
        self.listener = Listener(self.settings.dsn)
        self._loop = asyncio.get_running_loop()

    def hub(self, caller: Caller, queue: str) -> Hub:
        if (caller, queue) not in self.hubs:
            self._forget_idle_hubs()
            self.hubs[caller, queue] = Hub(
                self.clients.of(caller), self.listener, caller.name, queue
            )
        return self.hubs[caller, queue]

    def _forget_idle_hubs(self) -> None:
        """Drops hubs without streams. Clients choose queue names, so hubs could pile up."""
        self.hubs = {key: hub for key, hub in self.hubs.items() if not hub.is_idle}

    def watch(self, caller: Caller) -> Watch:
        """The source of this caller's live dashboard data."""
        if caller not in self.watches:
            self.watches[caller] = Watch(
                self.clients.of(caller),
                self.settings.refresh,
                lambda: self.clients.clock_of(caller),
            )
        return self.watches[caller]

    async def remember(self) -> None:
        """Samples the queues forever, so that a dashboard opened later has charts to show."""
        callers = [self.settings.anyone]
        if self.settings.callers is not None:
            callers = list(self.settings.callers.values())
        while True:
            for caller in callers:
                await self.watch(caller).look_back()
            await asyncio.sleep(BETWEEN)

    def end_streams(self) -> None:
        """Ends the streams cleanly, so that responses are complete. Safe in a signal handler."""
        self._loop.call_soon_threadsafe(self._end_streams)

    def _end_streams(self) -> None:
        self.stopping.set()
        for hub in self.hubs.values():
            for stream in hub.streams:
                stream.end()
        for watch in self.watches.values():
            watch.end()

    async def close(self) -> None:
        await asyncio.gather(*(hub.finish() for hub in self.hubs.values()))
        if self.readiness is not None:
            self.readiness.cancel()
        await self.listener.close()
        await self.clients.pool.close()


@dataclass(frozen=True)
class State:
    """The gateway as seen by one caller."""

    gateway: Gateway
    caller: Caller

    @property
    def settings(self) -> Settings:
        return self.gateway.settings

    @property
    def client(self) -> AsyncClient:
        return self.gateway.clients.of(self.caller)

    def connection(self) -> AbstractAsyncContextManager[psycopg.AsyncConnection[Any]]:
        return self.gateway.clients.pool_of(self.caller).connection()

    async def clock(self) -> datetime:
        """The database's current time."""
        return await self.gateway.clients.clock_of(self.caller)

    def hub(self, queue: str) -> Hub:
        return self.gateway.hub(self.caller, queue)


def state_of(request: Request) -> State:
    return State(request.app.state.gateway, request.scope["pgbaton.caller"])
