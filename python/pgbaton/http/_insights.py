"""Data for the dashboard's key view, queue view, sparklines and failure causes."""

from __future__ import annotations

import json
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import Annotated, Any

import psycopg
from msgspec import Meta
from starlette.requests import Request
from starlette.responses import Response

from pgbaton._client.aio.client import AsyncClient
from pgbaton._client.subscribers import with_subscribers
from pgbaton.errors import UnknownJob
from pgbaton.http._requests import Closed, queue_of
from pgbaton.http._responses import answer
from pgbaton.http._routes import Route
from pgbaton.http._search import InQueue
from pgbaton.http._state import state_of
from pgbaton.http._watch import for_browser, rows_or_error
from pgbaton.models import QueueInfo

MAX_ATTEMPTS = 20
MAX_CAUSES = 50
MAX_CHANGES = 50
MAX_KEYS = 10
MAX_TENANTS = 20
PERIODS = {
    "hour": (timedelta(hours=1), timedelta(minutes=1)),
    "day": (timedelta(days=1), timedelta(minutes=10)),
}
# One statement, since there may be thousands of queues.
THROUGHPUT = """
    select q.name, array_agg(
        array[date_part('epoch', h.at), h.enqueue_rate, h.completion_rate, h.oldest_ready_seconds]
        order by h.at
    )
    from pgbaton.granted_queues() as q (name)
    cross join pgbaton.queue_history(q.name) as h
    group by q.name
    having max(h.enqueue_rate + h.completion_rate) > 0 or max(h.oldest_ready_seconds) > 0
"""


async def causes_of(client: AsyncClient, job_id: int) -> list[Any] | None:
    """Why a job waits; None if the role may not ask or the job is gone."""
    try:
        causes = await client.wait_causes(job_id)
    except psycopg.errors.InsufficientPrivilege, UnknownJob:
        return None
    return [
        for_browser(
            replace(one, arguments=_value(one.arguments), alternatives=_value(one.alternatives))
        )
        for one in causes
    ]


def _value(part: Any) -> Any:
    return json.loads(part) if isinstance(part, str) else part


class KeyQuery(Closed):
    key: str
    limit: Annotated[int, Meta(ge=1, le=1000)] = 20


async def key(request: Request, query: KeyQuery) -> Response:
    """GET /ui/queues/{queue}/key?key=: the holder with its attempts, and the jobs behind it."""
    state = state_of(request)
    client = state.client
    info = await client.get_key(queue_of(request), query.key, query.limit)
    line = [*([] if info.holder_id is None else [info.holder_id]), *info.waiting_ids]
    jobs = await client.list_jobs(line, with_preview=True)
    holder = jobs.pop(0) if jobs and jobs[0].id == info.holder_id else None
    attempts = await client.job_attempts(holder.id, MAX_ATTEMPTS) if holder else []
    causes = await causes_of(client, line[0]) if line else None
    return answer(
        {
            "key": for_browser(info),
            "causes": causes or [],
            "holder": for_browser(holder),
            "attempts": for_browser(attempts),
            "waiting": for_browser(jobs),
            "at": (await state.clock()).isoformat(),
        }
    )


class OverviewQuery(Closed):
    period: Annotated[str, Meta(pattern=rf"^({'|'.join(PERIODS)})\Z")] = "hour"
    tenants_after: str | None = None


async def overview(request: Request, query: OverviewQuery) -> Response:
    """GET /ui/queues/{queue}/overview: history, tenants, busiest keys, workers and settings."""
    client = state_of(request).client
    queue = queue_of(request)
    length, step = PERIODS[query.period]
    history = await client.queue_history(queue, length, step)
    info = await client.get_queue(queue)
    changes = await rows_or_error(client.setting_changes(queue, length, MAX_CHANGES + 1))
    found = {
        "period": length,
        "step": step,
        "history": history,
        "changes": changes["rows"][:MAX_CHANGES] if "rows" in changes else None,
        "has_more_changes": changes.get("count", 0) > MAX_CHANGES,
        "tenants": await _tenants(client, info, query.tenants_after),
        "keys": await client.list_keys(queue, "busiest", MAX_KEYS),
        "workers": with_subscribers(
            queue, await client.list_workers(queue), await client.list_workers()
        ),
        "settings": info,
    }
    return answer(for_browser(found))


async def _tenants(client: AsyncClient, info: QueueInfo, after: str | None) -> dict[str, Any]:
    """One page."""
    if not info.has_tenants:
        return {"rows": [], "next": None}
    read = partial(client.list_tenants, info.queue, after, MAX_TENANTS + 1)
    # Counting failures reads jobs and may time out, which should not cost the page its tenants.
    rows = (await rows_or_error(read(with_failures=True))).get("rows") or await read()
    page = rows[:MAX_TENANTS]
    return {"rows": page, "next": page[-1].name if len(rows) > len(page) else None}


async def throughput(request: Request) -> Response:
    """GET /ui/throughput: the last hour's rates and ages of each queue that was not idle."""
    state = state_of(request)
    async with state.gateway.clients.pool_of(state.caller).connection() as connection:
        cursor = await connection.execute(THROUGHPUT)
        return answer({"queues": dict(await cursor.fetchall())})


class CausesQuery(InQueue):
    limit: Annotated[int, Meta(ge=1, le=100_000)] = 100_000


async def causes(request: Request, query: CausesQuery) -> Response:
    """GET /ui/causes: the most frequent causes among the latest `limit` dead letters."""
    rows = await state_of(request).client.failure_causes(query.queue, query.limit)
    jobs = sum(row.jobs for row in rows)
    return answer({"rows": for_browser(rows[:MAX_CAUSES]), "causes": len(rows), "jobs": jobs})


ROUTES = [
    Route("/ui/queues/{queue}/key", key),
    Route("/ui/queues/{queue}/overview", overview),
    Route("/ui/throughput", throughput),
    Route("/ui/causes", causes),
]
