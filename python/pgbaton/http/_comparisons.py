"""What changed: the dashboard's figures by job type and by worker."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from datetime import timedelta
from typing import Annotated

from msgspec import UNSET, Meta, UnsetType
from starlette.requests import Request
from starlette.responses import Response

from pgbaton.http._responses import answer
from pgbaton.http._routes import Route
from pgbaton.http._search import InQueue
from pgbaton.http._state import state_of
from pgbaton.http._watch import for_browser

MAX_ROWS = 1000

Seconds = Annotated[int, Meta(ge=1, le=366 * 86400)]
Stats = Callable[[str | None, timedelta, timedelta, int], Awaitable[Sequence[object]]]


class Periods(InQueue):
    period: Seconds = 3600
    earlier_by: Seconds | UnsetType = UNSET
    limit: Annotated[int, Meta(ge=1, le=MAX_ROWS)] = MAX_ROWS


async def job_types(request: Request, query: Periods) -> Response:
    """GET /ui/job_types"""
    return await _compare(request, query, state_of(request).client.job_type_stats)


async def worker_stats(request: Request, query: Periods) -> Response:
    """GET /ui/worker_stats"""
    return await _compare(request, query, state_of(request).client.worker_stats)


async def _compare(request: Request, query: Periods, stats: Stats) -> Response:
    """The busiest rows; `is_cut` means that there are others."""
    period, limit = timedelta(seconds=query.period), query.limit
    earlier_by = timedelta(seconds=query.earlier_by or query.period)
    rows = await stats(query.queue, period, earlier_by, limit + 1)
    at = await state_of(request).clock()
    times = {"since": at - period, "at": at}
    return answer(for_browser({"rows": rows[:limit], "is_cut": len(rows) > limit, **times}))


ROUTES = [
    Route("/ui/job_types", job_types),
    Route("/ui/worker_stats", worker_stats),
]
