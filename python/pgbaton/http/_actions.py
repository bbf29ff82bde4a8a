"""Dashboard actions on jobs, queues, keys, tenants, workers and schedules."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import datetime, timedelta
from functools import wraps
from typing import Annotated, Any

from msgspec import UNSET, Meta, Raw, UnsetType
from psycopg.errors import InsufficientPrivilege
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from pgbaton._client.aio.client import AsyncClient
from pgbaton._client.other_actions import other_actions
from pgbaton._serde.arguments import JobSearch
from pgbaton._util.text import plain, quoted
from pgbaton.errors import NotPermitted
from pgbaton.http._requests import (
    MAX_INTEGER,
    Closed,
    exact,
    given,
    instant_of,
    job_id,
    parse_query,
    queue_of,
)
from pgbaton.http._responses import answer
from pgbaton.http._routes import Endpoint, Route
from pgbaton.http._search import Filter, search_of
from pgbaton.http._state import State, state_of

STEP = 500
COUNTED = 10_000
MAX_SEARCH_CALLS = 5
RUNS_AGAIN = ("retry", "requeue")
"""Actions after which a job may fail and match the filter again; see `stopping_at`."""

Count = Annotated[int, Meta(gt=0, le=MAX_INTEGER)]
Seconds = Annotated[float, Meta(gt=0, le=MAX_INTEGER)]


class Nothing(Closed):
    pass


class Form(Closed):
    """What a confirmation asks for, as its fields hold it."""

    reason: str = ""
    run_at: str = ""
    priority: str = ""


# One job ---------------------------------------------------------------------------------------


async def act_on_job(request: Request, body: Form) -> Response:
    """POST /ui/queues/{queue}/jobs/{id}/{action}"""
    wanted = job_id(request.path_params["id"])
    more = await apply_action(
        state_of(request).client, request.path_params["action"], queue_of(request), wanted, body
    )
    return answer({"ok": True, "id": str(wanted)} | more)


async def apply_action(
    client: AsyncClient, action: str, queue: str, wanted: int, body: Form
) -> dict[str, str]:
    """Applies the action and returns any extra fields for the response."""
    move = move_arguments(action, body)
    if action in ("requeue", "cancel", "erase"):  # their functions take no queue
        with suppress(InsufficientPrivilege):
            if any(job.queue != queue for job in await client.list_jobs([wanted])):
                raise HTTPException(404, f"there is no job {wanted} in this queue")
    match action:
        case "retry":
            await client.retry_job(queue, wanted)
        case "skip":
            await client.skip_job(queue, wanted, body.reason or None)
        case "stop_waiting":
            await client.stop_waiting(queue, wanted, body.reason or None)
        case "requeue":
            return {"id": str(await client.requeue_dead_job(wanted))}
        case "delete":
            await client.delete_job(queue, wanted)
        case "cancel":
            outcome = await client.cancel_jobs(job_ids=[wanted])
            if not outcome.cancelled_job_ids:
                raise HTTPException(
                    409,
                    f"job {wanted} has failed or finished, or you may not cancel it. To give up a"
                    " failed job, use Skip.",
                )
        case "erase":
            if await client.delete_jobs(job_ids=[wanted]) == 0:
                raise HTTPException(404, f"there is no job {wanted} that you may erase")
        case "reschedule":
            return {"said": await client.reschedule_job(queue, wanted, **move)}
        case "priority":
            return {"said": await client.change_priority(queue, wanted, **move)}
        case other:
            raise HTTPException(404, f"there is no action {quoted(other)}")
    return {}


class Correction(Closed):
    payload: Raw
    reason: str = ""
    keep_progress: bool = False


async def retry_with_payload(request: Request, body: Correction) -> Response:
    """POST /ui/queues/{queue}/jobs/{id}/retry_with_payload"""
    wanted = job_id(request.path_params["id"])
    retried = await state_of(request).client.retry_with_payload(
        queue_of(request), wanted, exact(body.payload), body.reason or None, body.keep_progress
    )
    return answer({"ok": True, "id": str(retried)})


def move_arguments(action: str, body: Form) -> dict[str, Any]:
    """The extra argument of the actions that move jobs. An empty run_at means now."""
    if action == "reschedule" and not body.priority:
        return {"run_at": instant_of("run_at", body.run_at) if body.run_at else None}
    if action in ("priority", "prioritize") and not body.run_at:
        try:
            return {"priority": int(body.priority)}
        except ValueError:
            raise HTTPException(400, "priority is not a whole number") from None
    if body.run_at or body.priority:
        raise HTTPException(400, "run_at is only for rescheduling, and priority for prioritizing")
    return {}


# All jobs that match ---------------------------------------------------------------------------


class Step(Form, kw_only=True):
    action: str
    search: str
    after: str = ""
    before: str = ""
    dry_run: bool = False


async def act_on_all(request: Request, body: Step) -> Response:
    """POST /ui/act: one step of a bulk action, or of its dry run."""
    state = state_of(request)
    action, dry_run = body.action, body.dry_run
    search = search_of(parse_query(body.search, Filter))
    before = await started_at(state, body.before)
    step = await state.client.act_on_jobs(
        action,
        stopping_at(before, action, search),
        body.reason or None,
        COUNTED if dry_run else STEP,
        body.after or None,
        dry_run,
        max_calls=1,
        **({} if dry_run else move_arguments(action, body)),
    )
    is_empty = dry_run and step.done == 0 and step.next_after is None
    instead = await other_action(state.client, action, search) if is_empty else None
    more = {"before": before.isoformat(), "instead": instead}
    return answer(plain(step) | more)


async def other_action(client: AsyncClient, action: str, search: JobSearch) -> Any:
    """The action that would apply to matching jobs in other states, or None."""
    with suppress(NotPermitted):  # the role may operate the queue, but not monitor it
        for other, narrowed in other_actions(action, search):
            if (await client.find_jobs(narrowed, 1, max_calls=MAX_SEARCH_CALLS)).job_ids:
                return plain(other)
    return None


async def started_at(state: State, before: str) -> datetime:
    """The database time of the first step."""
    return instant_of("before", before) if before else await state.clock()


def stopping_at(before: datetime, action: str, search: JobSearch) -> JobSearch:
    """Excludes jobs that failed after the count that the user confirmed."""
    if action not in RUNS_AGAIN:
        return search
    return search | {"ended_before": min(before, search.get("ended_before", before))}


# Queues, keys, tenants, workers and schedules --------------------------------------------------


async def act_on_queue(request: Request, body: Nothing) -> Response:
    """POST /ui/queues/{queue}/{action}"""
    client = state_of(request).client
    acts: dict[str, Callable[[str], Awaitable[bool]]] = {
        "pause": client.pause_queue,
        "resume": client.resume_queue,
    }
    act, queue = known(acts, request), queue_of(request)
    return done(not await act(queue))


class OfKey(Closed):
    key: str


async def act_on_key(request: Request, body: OfKey) -> Response:
    """POST /ui/queues/{queue}/keys/{action}"""
    client = state_of(request).client
    acts: dict[str, Callable[[str, str], Awaitable[bool]]] = {
        "pause": client.pause_key,
        "resume": client.resume_key,
    }
    act, queue, key = known(acts, request), queue_of(request), body.key
    return done(not await act(queue, key))


class OfTenant(Closed):
    tenant: str
    seconds: Seconds | UnsetType = UNSET
    max_running: Count | UnsetType | None = UNSET
    rate_count: Count | UnsetType | None = UNSET
    rate_interval: Seconds | UnsetType | None = UNSET


async def act_on_tenant(request: Request, body: OfTenant) -> Response:
    """POST /ui/queues/{queue}/tenants/{action}"""
    client = state_of(request).client
    queue, tenant = queue_of(request), body.tenant
    match request.path_params["action"]:
        case "pause":
            duration = timedelta(seconds=body.seconds or 0)
            return done(not await client.pause_tenant(queue, tenant, duration))
        case "resume":
            return done(not await client.resume_tenant(queue, tenant))
        case "limits":
            counts = body.max_running or None, body.rate_count or None
            interval = timedelta(seconds=body.rate_interval) if body.rate_interval else None
            reset = [name for name, value in given(body).items() if value is None]
            return done(not await client.set_tenant_limits(queue, tenant, *counts, interval, reset))
        case other:
            raise HTTPException(404, f"there is no action {quoted(other)}")


def done(is_unchanged: bool | None, **more: Any) -> Response:
    """The answer to an idempotent action. A page may be stale, so it can have had no effect."""
    return answer({"ok": True, **more} | ({"unchanged": True} if is_unchanged else {}))


class OfWorker(Closed):
    worker: str


async def release_worker(request: Request, body: OfWorker) -> Response:
    """POST /ui/workers/release"""
    released = await state_of(request).client.mark_worker_unresponsive(body.worker)
    return answer({"ok": True, "released": released})


async def act_on_schedule(request: Request, body: Nothing) -> Response:
    """POST /ui/schedules/{name}/{action}"""
    client = state_of(request).client
    name = str(request.path_params["name"])
    match request.path_params["action"]:
        case "run":
            return answer({"ok": True, "id": str(await client.run_schedule(name))})
        case "pause" | "resume" as action:
            was_paused = None
            with suppress(InsufficientPrivilege):  # it may have been granted only pause_schedule
                schedules = await client.list_schedules()
                was_paused = any(one.name == name and one.is_paused for one in schedules)
            next_run_at = await client.pause_schedule(name, action == "pause")
            return done(was_paused == (action == "pause"), next_run_at=plain(next_run_at))
        case other:
            raise HTTPException(404, f"there is no action {quoted(other)}")


def known(acts: dict[str, Any], request: Request) -> Any:
    action = request.path_params["action"]
    if action not in acts:
        raise HTTPException(404, f"there is no action {quoted(action)}")
    return acts[action]


def action_route(path: str, endpoint: Endpoint) -> Route:
    """A route after which the caller's findings are read again."""

    @wraps(endpoint)
    async def act(request: Request, body: Closed) -> Any:
        response = await endpoint(request, body)
        state = state_of(request)
        state.gateway.watch(state.caller).findings.outdate()
        return response

    return Route(path, post=act)


ROUTES = [
    action_route("/ui/act", act_on_all),
    action_route("/ui/queues/{queue}/jobs/{id}/retry_with_payload", retry_with_payload),
    action_route("/ui/queues/{queue}/jobs/{id}/{action}", act_on_job),
    action_route("/ui/queues/{queue}/keys/{action}", act_on_key),
    action_route("/ui/queues/{queue}/tenants/{action}", act_on_tenant),
    action_route("/ui/workers/release", release_worker),
    action_route("/ui/queues/{queue}/{action}", act_on_queue),
    action_route("/ui/schedules/{name}/{action}", act_on_schedule),
]
