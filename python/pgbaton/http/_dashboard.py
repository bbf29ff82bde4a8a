"""The dashboard's page and read-only endpoints. Its files are in static/."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Any

from msgspec import Meta
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import FileResponse, Response

from pgbaton._serde.json_text import JsonText, pretty
from pgbaton._util.text import plain
from pgbaton.http._events import Events
from pgbaton.http._insights import causes_of
from pgbaton.http._requests import instant_of, job_id
from pgbaton.http._responses import answer
from pgbaton.http._rights import rights_of
from pgbaton.http._routes import Route
from pgbaton.http._search import Filter, InQueue, search_of
from pgbaton.http._state import state_of
from pgbaton.http._watch import for_browser

STATIC = Path(__file__).parent / "static"
KINDS = {".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
FILES = {file.name: KINDS[file.suffix] for file in STATIC.iterdir() if file.suffix in KINDS}
MAX_DEAD = 200
MAX_ATTEMPTS = 100
MAX_DEPENDENCIES = 100
MAX_BLOCKED_JOBS = 100
PAGE = 50
BLOCKED_PAGE = 20
MAX_PAUSED = 1000
PRETTY_PRINTED = ("payload", "old_payload", "result")


async def live(request: Request) -> Response:
    """GET /ui/live"""
    state = state_of(request)
    return Events(state.gateway.watch(state.caller).events(), state.gateway.stopping)


async def job(request: Request) -> Response:
    """GET /ui/jobs/{id}"""
    wanted = job_id(request.path_params["id"])
    client = state_of(request).client
    info = await client.get_job(wanted)
    attempts = await client.job_attempts(wanted, MAX_ATTEMPTS)
    dependencies = await client.job_dependencies(wanted, MAX_DEPENDENCIES)
    changes = await client.payload_changes(wanted)
    key = info.singleton_key and await client.get_key(info.queue, info.singleton_key, 1)
    return answer(
        {
            "job": shown(info),
            "causes": await causes_of(client, wanted),
            "key": for_browser(key),
            "attempts": [plain(attempt) for attempt in attempts],
            "payload_changes": [shown(change) for change in changes],
            "dependencies": [for_browser(dependency) for dependency in dependencies],
            "at": (await state_of(request).clock()).isoformat(),
        }
    )


def shown(row: Any) -> Any:
    """A row with payload and result as formatted text, since a browser would round numbers."""
    return {
        name: str(pretty(part)) if isinstance(part, JsonText) and name in PRETTY_PRINTED else part
        for name, part in for_browser(row).items()
    }


class JobsQuery(Filter):
    limit: Annotated[int, Meta(ge=1, le=PAGE)] = PAGE
    after: str | None = None


async def jobs(request: Request, query: JobsQuery) -> Response:
    """GET /ui/jobs"""
    client = state_of(request).client
    found = await client.find_jobs(search_of(query), query.limit, query.after, max_calls=1)
    rows = await client.list_jobs(found.job_ids, with_preview=True)
    return answer({"jobs": for_browser(rows), "next_after": found.next_after})


class DeadQuery(InQueue):
    limit: Annotated[int, Meta(ge=1, le=MAX_DEAD)] = 50
    offset: Annotated[int, Meta(ge=0, le=999_999_999)] = 0


async def dead(request: Request, query: DeadQuery) -> Response:
    """GET /ui/dead"""
    rows = await state_of(request).client.list_dead_jobs(query.queue, query.limit, query.offset)
    return answer([shown(row) for row in rows])


class BlockedQuery(InQueue):
    key: str | None = None
    since: str | None = None
    job: str | None = None


async def blocked(request: Request, query: BlockedQuery) -> Response:
    """GET /ui/blocked: the page of matching keys after the one that `job` has blocked `since`."""
    rows = await state_of(request).client.blocked_keys(
        query.queue,
        key_part=query.key,
        max_rows=BLOCKED_PAGE + 1,
        after_since=instant_of("since", query.since) if query.since else None,
        after_job_id=job_id(query.job) if query.job else None,
    )
    return answer({"rows": for_browser(rows[:BLOCKED_PAGE]), "has_more": len(rows) > BLOCKED_PAGE})


async def blocked_jobs(request: Request, query: InQueue) -> Response:
    """GET /ui/blocked_jobs"""
    rows = await state_of(request).client.blocked_jobs(query.queue, MAX_BLOCKED_JOBS)
    return answer([for_browser(row) for row in rows])


async def paused(request: Request, query: InQueue) -> Response:
    """GET /ui/paused"""
    rows = await state_of(request).client.list_keys(query.queue, "paused", MAX_PAUSED)
    return answer(for_browser(rows))


async def schedules(request: Request) -> Response:
    """GET /ui/schedules"""
    return answer([shown(row) for row in await state_of(request).client.list_schedules()])


class AuditQuery(InQueue):
    job: str | None = None
    before: str | None = None


async def audit(request: Request, query: AuditQuery) -> Response:
    """GET /ui/audit"""
    rows = await state_of(request).client.list_audit(
        query.queue,
        job_id(query.job) if query.job else None,
        PAGE + 1,
        job_id(query.before) if query.before else None,
    )
    more = rows[PAGE - 1].id if len(rows) > PAGE else None
    return answer(
        {
            "rows": [for_browser(row) for row in rows[:PAGE]],
            "next_before": None if more is None else str(more),
        }
    )


async def me(request: Request) -> Response:
    """GET /ui/me"""
    return answer(await rights_of(state_of(request)))


async def index(_: Request) -> Response:
    """GET /"""
    return FileResponse(STATIC / "index.html", media_type="text/html")


async def static(request: Request) -> Response:
    """GET /static/{name}"""
    name = request.path_params["name"]
    if name not in FILES:
        raise HTTPException(404, "there is no such file")
    return FileResponse(STATIC / name, media_type=FILES[name])


ROUTES = [
    Route("/", index, is_open=True),
    Route("/static/{name}", static, is_open=True),
    Route("/ui/live", live, acts=True),
    Route("/ui/jobs", jobs),
    Route("/ui/jobs/{id}", job),
    Route("/ui/dead", dead),
    Route("/ui/blocked", blocked),
    Route("/ui/blocked_jobs", blocked_jobs),
    Route("/ui/paused", paused),
    Route("/ui/schedules", schedules),
    Route("/ui/audit", audit),
    Route("/ui/me", me),
]
