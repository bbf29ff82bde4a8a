"""What changed: the dashboard's figures by job type and by worker."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from datetime import timedelta

from starlette.requests import Request
from starlette.responses import Response

from pgbaton.http._responses import answer, number
from pgbaton.http._routes import Route
from pgbaton.http._state import state_of
from pgbaton.http._watch import for_browser

MAX_ROWS = 1000
MAX_SECONDS = 366 * 86400

Stats = Callable[[str | None, timedelta, timedelta, int], Awaitable[Sequence[object]]]


async def job_types(request: Request) -> Response:
    """GET /ui/job_types"""
    return await _compare(request, state_of(request).client.job_type_stats)


async def worker_stats(request: Request) -> Response:
    """GET /ui/worker_stats"""
    return await _compare(request, state_of(request).client.worker_stats)


async def _compare(request: Request, stats: Stats) -> Response:
    """The busiest rows; `is_cut` means that there are others."""
    period = number(request, "period", 3600, 1, MAX_SECONDS)
    earlier_by = number(request, "earlier_by", period, 1, MAX_SECONDS)
    limit = number(request, "limit", MAX_ROWS, 1, MAX_ROWS)
    queue = request.query_params.get("queue") or None
    rows = await stats(queue, timedelta(seconds=period), timedelta(seconds=earlier_by), limit + 1)
    at = await state_of(request).clock()
    times = {"since": at - timedelta(seconds=period), "at": at}
    return answer(for_browser({"rows": rows[:limit], "is_cut": len(rows) > limit, **times}))


ROUTES = [
    Route("/ui/job_types", job_types),
    Route("/ui/worker_stats", worker_stats),
]
