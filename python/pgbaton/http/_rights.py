"""A caller's privileges, so that the dashboard offers only those. The database enforces them."""

from __future__ import annotations

from typing import Any

import psycopg

from pgbaton.http._state import State

CALLS = (
    "act_on_jobs",
    "blocked_jobs",
    "blocked_keys",
    "cancel_jobs",
    "change_priority",
    "delete_job",
    "delete_jobs",
    "find_jobs",
    "job_type_stats",
    "list_audit",
    "list_dead_jobs",
    "list_schedules",
    "list_workers",
    "live_stats",
    "mark_worker_unresponsive",
    "pause_key",
    "pause_queue",
    "pause_schedule",
    "pause_tenant",
    "requeue_dead_job",
    "reschedule_job",
    "resume_key",
    "resume_queue",
    "resume_tenant",
    "retry_job",
    "retry_with_payload",
    "run_schedule",
    "set_queue_limits",
    "set_tenant_limits",
    "skip_job",
    "stop_waiting",
)
ALLOWED = """
select distinct p.proname::text
from pg_proc as p
where p.pronamespace = 'pgbaton'::regnamespace and p.proname = any (%s::text[])
    and has_function_privilege(p.oid, 'execute')
order by 1
"""


async def rights_of(state: State) -> dict[str, Any]:
    """The functions that the caller may call, its granted queues (None for all), and the time."""
    async with state.connection() as connection:
        cursor = await connection.execute(ALLOWED, [list(CALLS)])
        calls = [name for (name,) in await cursor.fetchall()]
    at = (await state.clock()).isoformat()
    return {"calls": calls, "queues": await granted_queues_of(state), "at": at}


async def granted_queues_of(state: State) -> list[str] | None:
    """The queues that the caller may operate on; None if unrestricted or if it may not ask."""
    try:
        if await state.client.wake_ups() is not None:
            return None  # only unrestricted callers get a count
        return await state.client.granted_queues("operate")
    except psycopg.errors.InsufficientPrivilege:
        return None
