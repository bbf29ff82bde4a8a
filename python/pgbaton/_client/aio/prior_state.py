"""What an idempotent call is about to change, so that its caller can say if it changed nothing.

Each function returns None if it cannot tell, for example for lack of a grant. If the reason also
stops the call, the call raises it.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from datetime import datetime, timedelta
from typing import Any

import psycopg

from pgbaton._client.aio.client import AsyncClient
from pgbaton.models import QueueInfo, TenantInfo, TenantMode

type TenantLimits = tuple[int | None, int | None, timedelta | None]
NO_LIMITS: TenantLimits = (None, None, None)


@dataclass(frozen=True)
class TenantState:
    """The settings of one tenant or, without a name, the defaults of a queue."""

    mode: TenantMode
    info: TenantInfo | None
    """None also for a tenant that is unknown."""
    own_limits: TenantLimits
    paused_until: datetime | None


@contextmanager
def _if_readable() -> Iterator[None]:
    try:
        yield
    except psycopg.Error as error:
        if error.sqlstate is None:  # the server is unreachable; do not wait for it twice
            raise


async def queue_settings(client: AsyncClient, queue: str) -> QueueInfo | None:
    with _if_readable():
        return next((one for one in await client.list_queues() if one.queue == queue), None)
    return None


async def queue_limits(client: AsyncClient, queue: str) -> dict[str, Any] | None:
    """The arguments of set_queue_limits that are in force."""
    with _if_readable():
        rows = [asdict(one) for one in await client.list_queue_limits() if one.queue == queue]
        return {
            name: value
            for row in rows
            for name, value in row.items()
            if value is not None and name not in ("queue", "running", "next_start_at")
        }
    return None


async def tenant_state(client: AsyncClient, queue: str, tenant: str | None) -> TenantState | None:
    with _if_readable():
        mode = await client.get_tenant_mode(queue)
        if tenant is None:
            return TenantState(mode, None, _limits(mode), None)
        for info in await client.list_tenants(queue, tenant=tenant):
            own = _limits(info) if info.has_own_limits else NO_LIMITS
            return TenantState(mode, info, own, info.paused_until)
        return TenantState(mode, None, NO_LIMITS, None)
    return None


def _limits(of: TenantInfo | TenantMode) -> TenantLimits:
    return of.max_running, of.rate_count, of.rate_interval


async def is_already(client: AsyncClient, paused: bool, queue: str, key: str | None) -> bool | None:
    """Whether pausing, or resuming, a queue or one of its keys would have no effect."""
    with _if_readable():
        if key is not None:
            return ((await client.get_key(queue, key, 1)).paused_at is not None) == paused
        if info := await queue_settings(client, queue):
            # A resume also ends the timed pause of a handler.
            is_timed = not paused and (await client.get_tenant_mode(queue)).paused_until is not None
            return info.is_paused == paused and not is_timed
    return None


async def cancelling_jobs(client: AsyncClient, job_ids: list[int]) -> list[int] | None:
    """Those of the jobs whose workers were already asked to stop."""
    with _if_readable():
        return [job.id for job in await client.list_jobs(job_ids) if job.state == "cancelling"]
    return None


async def is_schedule_paused(client: AsyncClient, name: str) -> bool | None:
    with _if_readable():
        schedules = await client.list_schedules()
        return next((one.is_paused for one in schedules if one.name == name), None)
    return None
