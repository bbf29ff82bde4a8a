"""Dashboard actions on jobs, queues, keys, tenants, workers and schedules."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import datetime, timedelta
from functools import wraps
from typing import Any

from starlette.datastructures import QueryParams
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from pgbaton._client.aio.client import AsyncClient
from pgbaton._client.aio.prior_state import is_already, is_schedule_paused, tenant_state
from pgbaton._client.other_actions import other_actions
from pgbaton._serde.arguments import JobSearch
from pgbaton._util.text import plain
from pgbaton.errors import NotPermitted
from pgbaton.http._responses import answer, job_id, queue_of, read_object, text
from pgbaton.http._routes import Endpoint, Route
from pgbaton.http._search import instant_of, search_of
from pgbaton.http._state import State, state_of

STEP = 500
COUNTED = 10_000
MAX_SEARCH_CALLS = 5
MAX_NUMBER = 2**31 - 1
RUNS_AGAIN = ("retry", "requeue")
"""Actions after which a job may fail and match the filter again; see `stopping_at`."""

# One job ---------------------------------------------------------------------------------------


async def act_on_job(request: Request) -> Response:
    """POST /ui/queues/{queue}/jobs/{id}/{action}"""
    wanted = job_id(request.path_params["id"])
    body = await read_object(request, "reason", "run_at", "priority")
    more = await apply_action(
        state_of(request).client, request.path_params["action"], queue_of(request), wanted, body
    )
    return answer({"ok": True, "id": str(wanted)} | more)


async def apply_action(
    client: AsyncClient, action: str, queue: str, wanted: int, body: dict[str, Any]
) -> dict[str, str]:
    """Applies the action and returns any extra fields for the response."""
    match action:
        case "retry":
            await client.retry_job(queue, wanted)
        case "skip":
            await client.skip_job(queue, wanted, reason_of(body))
        case "stop_waiting":
            await client.stop_waiting(queue, wanted, reason_of(body))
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
            return {"said": await client.reschedule_job(queue, wanted, run_at_of(body))}
        case "priority":
            return {"said": await client.change_priority(queue, wanted, priority_of(body))}
        case other:
            raise HTTPException(404, f"there is no action {other!r}")
    return {}


async def retry_with_payload(request: Request) -> Response:
    """POST /ui/queues/{queue}/jobs/{id}/retry_with_payload"""
    wanted = job_id(request.path_params["id"])
    body = await read_object(request, "payload", "reason", "keep_progress", as_text="payload")
    if "payload" not in body:
        raise HTTPException(400, "the body has no payload")
    if not isinstance(keep_progress := body.get("keep_progress"), bool | None):
        raise HTTPException(400, "keep_progress is neither true nor false")
    retried = await state_of(request).client.retry_with_payload(
        queue_of(request), wanted, body["payload"], reason_of(body), bool(keep_progress)
    )
    return answer({"ok": True, "id": str(retried)})


def reason_of(body: dict[str, Any]) -> str | None:
    return text("reason", body.get("reason", "")) or None


def run_at_of(body: dict[str, Any]) -> datetime | None:
    """None means now."""
    given = text("run_at", body.get("run_at", ""))
    return instant_of("run_at", given) if given else None


def priority_of(body: dict[str, Any]) -> int:
    given = text("priority", body.get("priority", ""))
    try:
        return int(given)
    except ValueError as error:
        raise HTTPException(400, "priority is not a whole number") from error


# All jobs that match ---------------------------------------------------------------------------


async def act_on_all(request: Request) -> Response:
    """POST /ui/act: one step of a bulk action, or of its dry run."""
    state = state_of(request)
    body = await read_object(
        request, "action", "search", "after", "before", "dry_run", "reason", "run_at", "priority"
    )
    action = text("action", body.get("action", ""))
    dry_run = body.get("dry_run") is True
    before = await started_at(state, text("before", body.get("before", "")))
    search = search_of(QueryParams(text("search", body.get("search", ""))))
    step = await state.client.act_on_jobs(
        action,
        stopping_at(before, action, search),
        reason_of(body),
        COUNTED if dry_run else STEP,
        text("after", body.get("after", "")) or None,
        dry_run,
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
            after = None
            for _ in range(MAX_SEARCH_CALLS):
                page = await client.find_jobs(narrowed, 1, after)
                if page.job_ids:
                    return plain(other)
                if (after := page.next_after) is None:
                    break
    return None


def move_arguments(action: str, body: dict[str, Any]) -> dict[str, Any]:
    """The extra argument of the actions that move jobs."""
    match action:
        case "reschedule":
            return {"run_at": run_at_of(body)}
        case "prioritize":
            return {"priority": priority_of(body)}
        case _:
            return {}


async def started_at(state: State, before: str) -> datetime:
    """The database time of the first step."""
    return instant_of("before", before) if before else await state.clock()


def stopping_at(before: datetime, action: str, search: JobSearch) -> JobSearch:
    """Excludes jobs that failed after the count that the user confirmed."""
    if action not in RUNS_AGAIN:
        return search
    return search | {"ended_before": min(before, search.get("ended_before", before))}


# Queues, keys, tenants, workers and schedules --------------------------------------------------


async def act_on_queue(request: Request) -> Response:
    """POST /ui/queues/{queue}/{action}"""
    client = state_of(request).client
    await read_object(request)
    acts: dict[str, Callable[[str], Awaitable[None]]] = {
        "pause": client.pause_queue,
        "resume": client.resume_queue,
    }
    act, queue = known(acts, request), queue_of(request)
    was_so = await is_already(client, act == client.pause_queue, queue, None)
    await act(queue)
    return done(was_so)


async def act_on_key(request: Request) -> Response:
    """POST /ui/queues/{queue}/keys/{action}"""
    client = state_of(request).client
    body = await read_object(request, "key")
    acts: dict[str, Callable[[str, str], Awaitable[None]]] = {
        "pause": client.pause_key,
        "resume": client.resume_key,
    }
    act, queue, key = known(acts, request), queue_of(request), text("key", body.get("key", ""))
    was_so = await is_already(client, act == client.pause_key, queue, key)
    await act(queue, key)
    return done(was_so)


async def act_on_tenant(request: Request) -> Response:
    """POST /ui/queues/{queue}/tenants/{action}"""
    client = state_of(request).client
    queue = queue_of(request)
    body = await read_object(
        request, "tenant", "seconds", "max_running", "rate_count", "rate_interval"
    )
    tenant = text("tenant", body.get("tenant", ""))
    before = await tenant_state(client, queue, tenant)
    match request.path_params["action"]:
        case "pause":
            await client.pause_tenant(queue, tenant, seconds_of(body, "seconds") or timedelta(0))
        case "resume":
            await client.resume_tenant(queue, tenant)
        case "limits":
            counts = count_of(body, "max_running"), count_of(body, "rate_count")
            interval = seconds_of(body, "rate_interval")
            await client.set_tenant_limits(queue, tenant, *counts, interval)
        case other:
            raise HTTPException(404, f"there is no action {other!r}")
    now = await tenant_state(client, queue, tenant)
    if before is None or now is None:
        return done(None)
    return done((before.own_limits, before.paused_until) == (now.own_limits, now.paused_until))


def done(is_unchanged: bool | None, **more: Any) -> Response:
    """The answer to an idempotent action. A page may be stale, so it can have had no effect."""
    return answer({"ok": True, **more} | ({"unchanged": True} if is_unchanged else {}))


def count_of(body: dict[str, Any], name: str) -> int | None:
    value = body.get(name)
    if value is not None and not (type(value) is int and 0 < value <= MAX_NUMBER):
        raise HTTPException(400, f"{name} is not a whole number above 0")
    return value


def seconds_of(body: dict[str, Any], name: str) -> timedelta | None:
    value = body.get(name)
    if value is None:
        return None
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise HTTPException(400, f"{name} is not a number of seconds")
    if not 0 < value <= MAX_NUMBER:
        raise HTTPException(400, f"{name} is out of range")
    return timedelta(seconds=value)


async def release_worker(request: Request) -> Response:
    """POST /ui/workers/release"""
    body = await read_object(request, "worker")
    worker_id = text("worker", body.get("worker", ""))
    released = await state_of(request).client.mark_worker_unresponsive(worker_id)
    return answer({"ok": True, "released": released})


async def act_on_schedule(request: Request) -> Response:
    """POST /ui/schedules/{name}/{action}"""
    client = state_of(request).client
    name = str(request.path_params["name"])
    await read_object(request)
    match request.path_params["action"]:
        case "run":
            return answer({"ok": True, "id": str(await client.run_schedule(name))})
        case "pause" | "resume" as action:
            was_paused = await is_schedule_paused(client, name)
            next_run_at = await client.pause_schedule(name, action == "pause")
            return done(was_paused == (action == "pause"), next_run_at=plain(next_run_at))
        case other:
            raise HTTPException(404, f"there is no action {other!r}")


def known(acts: dict[str, Any], request: Request) -> Any:
    action = request.path_params["action"]
    if action not in acts:
        raise HTTPException(404, f"there is no action {action!r}")
    return acts[action]


def action_route(path: str, endpoint: Endpoint) -> Route:
    """A route after which the caller's findings are read again."""

    @wraps(endpoint)
    async def act(request: Request) -> Response:
        response = await endpoint(request)
        state = state_of(request)
        state.gateway.watch(state.caller).findings.outdate()
        return response

    return Route(path, act, ["POST"])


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
