"""Recurring calls of a worker: maintenance, and the timers of periodic tasks."""

from __future__ import annotations

import time
from functools import partial
from typing import Any

import psycopg

from pgbaton._client.aio.client import AsyncClient
from pgbaton._client.maintenance import CATCH_UP, seconds_to_next_call
from pgbaton._connection.transient import is_transient
from pgbaton._connection.waiting import wait_for_event
from pgbaton._runtime.background.timer_connections import TimerConnection
from pgbaton._runtime.handlers.hooks import Timer
from pgbaton._runtime.shared.context import Context
from pgbaton._runtime.shared.log import log
from pgbaton._util.jitter import uniform
from pgbaton.errors import NotPermitted

MINUTE = 60.0


async def start_timers(context: Context) -> None:
    """A burst runs maintenance before its first claim, so that due schedules have their jobs."""
    database, settings = context.database, context.settings
    group = partial(
        TimerConnection, context.log, database, context.timer_database, set[TimerConnection]()
    )
    of_tasks = group(is_rare=False)
    for timer in context.app.hooks.timers:
        try:
            seconds = await database.retrying(partial(timer, database.client))
        except NotPermitted:
            if settings.burst:
                raise
            seconds = 0  # _repeat logs it and keeps trying, while the other queues are served
        context.spawn(_repeat(context, of_tasks, timer, seconds))
    if settings.maintenance:
        seconds = uniform(0, 2)
        if settings.burst:
            seconds = await database.retrying(partial(_run_due_schedules, context))
        context.spawn(_repeat(context, group(is_rare=True), maintain, seconds))


async def _repeat(context: Context, pool: TimerConnection, timer: Timer, seconds: float) -> None:
    while not await wait_for_event(context.lifecycle.stopping, seconds):
        try:
            seconds = await pool.database.retrying(partial(timer, pool.client))
        except psycopg.errors.InvalidParameterValue:
            raise  # a schedule that is not valid stops the worker, as it does at the start
        except Exception:
            log.exception("the timer %r failed", timer, extra={"pgbaton_event": "timer"})
            seconds = MINUTE
        await pool.close_unneeded()


async def maintain(client: AsyncClient) -> float:
    """Runs maintenance, and returns the seconds until the next call."""
    began = time.monotonic()
    done = await _run_maintenance(client, once_a_minute=True)
    return seconds_to_next_call(done, time.monotonic() - began, seconds_to_maintenance(time.time()))


async def _run_due_schedules(context: Context) -> float:
    """Like maintain, but it calls again at once while due schedules are left."""
    until = time.monotonic() + CATCH_UP
    while True:
        done = await _run_maintenance(context.database.client, once_a_minute=False)
        is_over = context.lifecycle.stopping.is_set() or time.monotonic() > until
        if is_over or "run_schedules" not in done.get("unfinished", ()):
            return seconds_to_next_call(done, 0, seconds_to_maintenance(time.time()))


async def _run_maintenance(client: AsyncClient, once_a_minute: bool) -> dict[str, Any]:
    """Jobs go on even if maintenance is refused or broken."""
    extra = {"pgbaton_event": "maintenance"}
    done: dict[str, Any] = {}
    try:
        done = await client.run_maintenance(once_a_minute=once_a_minute)
        if failed := done.get("failed"):
            log.error("run_maintenance failed in part: %s", failed, extra=extra)
    except psycopg.Error as error:
        if is_transient(error):
            raise
        log.error("run_maintenance failed: %s", error, extra=extra)
    return done


def seconds_to_maintenance(now: float) -> float:
    """To just after the next full minute, when schedules are due; jitter spreads the workers."""
    return MINUTE - now % MINUTE + uniform(0, 2)
