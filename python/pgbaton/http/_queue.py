"""The message endpoints, under /{queue}/api."""

from __future__ import annotations

from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import asynccontextmanager
from datetime import datetime, timedelta
from typing import Any

import psycopg
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from pgbaton._client.aio.client import AsyncClient
from pgbaton._serde.json_text import write
from pgbaton.errors import InvalidState, LeaseLost, UnknownJob
from pgbaton.http import _requests
from pgbaton.http._deliveries import Delivery, DeliveryId, deliveries_of
from pgbaton.http._events import Events
from pgbaton.http._hub import worker_name
from pgbaton.http._responses import answer, job_id, queue_of, status_of
from pgbaton.http._routes import Route
from pgbaton.http._state import State, state_of
from pgbaton.models import DeadJob, JobOutcome, QueueLimits
from pgbaton.results import header_of

# Producing -------------------------------------------------------------------------------------


async def enqueue(request: Request) -> Response:
    """POST /queue/enqueue"""
    body = await _requests.ENQUEUE.read(request)
    client = state_of(request).client
    given = enqueue_arguments(body.get("options", {}))
    if "on_duplicate" not in given:
        new_id = await client.enqueue_job(queue_of(request), body["value"], **given)
        return answer({"ok": True, "id": str(new_id)})
    [done] = await client.enqueue_jobs(queue_of(request), [{"payload": body["value"], **given}])  # type: ignore[typeddict-item]
    if done.job_id is None:
        raise HTTPException(409, done.outcome)
    return answer({"ok": True, "id": str(done.job_id), "outcome": done.outcome})


def enqueue_arguments(options: dict[str, Any]) -> dict[str, Any]:
    """Translates the two options that do not map directly to an argument of enqueue_job."""
    given = dict(options)
    if given.get("backoff_schedule") == []:
        del given["backoff_schedule"]
        given["max_attempts"] = 1
    if "result_token" in given:
        given["headers"] = header_of(given.pop("result_token"))
    return given


# Consuming -------------------------------------------------------------------------------------


async def poll(request: Request) -> Response:
    """GET /queue/poll"""
    state = state_of(request)
    queue = queue_of(request)
    # One id for each queue: while an id holds a suspect job, its claims are restricted.
    worker_id = worker_name(f"{queue}: {state.caller.name}")
    jobs = await state.client.claim_job_batch(worker_id, [queue], batch_size=1)
    deliveries = await deliveries_of(state.client, queue, jobs)
    return answer({"message": message_of(deliveries[0]) if deliveries else None})


def message_of(delivery: Delivery) -> dict[str, Any]:
    job = delivery.job
    return {"id": str(delivery.id), "value": job.payload, "attempts": job.attempt}


PING = b"event: ping\ndata:\n\n"


def event(name: str, message: dict[str, Any]) -> bytes:
    # Text from jsonb has no line feed and no lone surrogate, so it is safe on one data line.
    return f"event: {name}\nid: {message['id']}\ndata: {write(message)}\n\n".encode()


async def listen(request: Request) -> Response:
    """GET /queue/listen"""
    state = state_of(request)
    capacity = _requests.CAPACITY.read(request)
    try:
        await state.hub(queue_of(request)).check()
    except psycopg.Error as error:
        # An EventSource never reconnects after an error status, so the stream waits instead.
        if status_of(error) != 503:
            raise
    return Events(events_of(state, queue_of(request), capacity), state.gateway.stopping)


async def events_of(state: State, queue: str, capacity: int) -> AsyncGenerator[bytes]:
    if state.gateway.stopping.is_set():
        return
    hub = state.hub(queue)
    stream = hub.open(capacity)
    try:
        while not stream.has_ended:
            item = await stream.next(state.settings.ping)
            if isinstance(item, DeliveryId):
                yield event("cancel", {"id": str(item)})
            elif item is None:
                if not stream.has_ended:
                    yield PING
            elif stream.held.get(item.job.id) is item:  # neither lost nor claimed again
                yield event("message", message_of(item))
    finally:
        hub.close(stream)


# Acknowledging ---------------------------------------------------------------------------------


async def ack(request: Request) -> Response:
    """POST /queue/ack"""
    wanted = (await _requests.ACK.read(request))["id"]
    async with finishing(request, wanted) as token:
        await state_of(request).client.complete_job(wanted.job_id, lease_token=token)
    return answer({"ok": True})


async def nack(request: Request) -> Response:
    """POST /queue/nack"""
    body = await _requests.NACK.read(request)
    wanted, message = body["id"], body.get("error_message") or "rejected by its consumer"
    client = state_of(request).client
    async with finishing(request, wanted) as token:
        try:
            await client.fail_job(wanted.job_id, message, token)
        except InvalidState as error:  # finished, or being cancelled
            try:
                await client.acknowledge_cancellation(wanted.job_id, True, token)
            except InvalidState:
                raise error from None
    return answer({"ok": True})


@asynccontextmanager
async def finishing(request: Request, wanted: DeliveryId) -> AsyncIterator[int]:
    """Yields the delivery's lease token. Once the delivery is over, its stream has room again."""
    state, queue = state_of(request), queue_of(request)
    hub = state.hub(queue)
    if (found := hub.find(wanted)) is None:
        yield await lease_token_of(state.client, queue, wanted)
        return
    stream, held = found
    try:
        yield held.job.lease_token
    except InvalidState, LeaseLost, UnknownJob:
        hub.ended(stream, wanted.job_id, held.job.lease_token)
        raise
    hub.ended(stream, wanted.job_id, held.job.lease_token)


async def lease_token_of(client: AsyncClient, queue: str, wanted: DeliveryId) -> int:
    if wanted.lease_token is not None:
        return wanted.lease_token
    found = await client.first_deliveries(queue, [wanted.job_id])
    if not found:
        raise HTTPException(404, f"there is no message {wanted} in this queue")
    if found[0].lease_token is None:
        raise HTTPException(
            409,
            f"message {wanted} is not in its first delivery; send the id exactly as you received"
            " it, and if you did, discard the result",
        )
    return found[0].lease_token


# Looking and repairing -------------------------------------------------------------------------


async def stats(request: Request) -> Response:
    """GET /queue/stats"""
    [found] = await state_of(request).client.live_stats(queue_of(request))
    pending = found.pending + found.scheduled + found.waiting + found.retrying + found.recovered
    return answer(
        {
            "pending": pending,
            "processing": found.processing,
            "dlq": found.dlq,
            "total": pending + found.processing + found.dlq,
        }
    )


async def outcomes(request: Request) -> Response:
    """GET /queue/outcomes?id=&wait="""
    wanted = _requests.OUTCOME_IDS.read(request)
    wait = _requests.OUTCOME_WAIT.read(request)
    token = _requests.OUTCOME_TOKEN.read(request)
    client = state_of(request).client
    if token is not None:
        for outcome in await client.wait_for_results(wanted, token, timedelta(0)):
            if outcome.state is None:
                raise HTTPException(404, f"there is no message {outcome.job_id} with this token")
        ended = await client.wait_for_results(wanted, token, timedelta(seconds=wait))
    else:
        here = {job.id for job in await client.list_jobs(wanted) if job.queue == queue_of(request)}
        for one in wanted:
            if one not in here:
                raise HTTPException(404, f"there is no message {one} in this queue")
        ended = await client.wait_for_outcomes(wanted, timedelta(seconds=wait))
    return answer([outcome_message(outcome) for outcome in ended])


def outcome_message(outcome: JobOutcome) -> dict[str, Any]:
    return {
        "id": str(outcome.job_id),
        "state": outcome.state,
        "resolution": outcome.resolution,
        "result": outcome.result,
        "errorMessage": outcome.error_message,
        "endedAt": epoch(outcome.ended_at) if outcome.ended_at else None,
    }


def dead_message(job: DeadJob) -> dict[str, Any]:
    return {
        "id": str(job.id),
        "originalId": str(job.id),
        "value": job.payload,
        "attempts": job.attempts,
        "errorMessage": job.error_message,
        "originalCreatedAt": epoch(job.created_at),
        "failedAt": epoch(job.failed_at),
    }


def epoch(instant: datetime) -> int:
    """Milliseconds since 1970."""
    return int(instant.timestamp() * 1000)


async def dead_all(request: Request) -> Response:
    """GET and DELETE /queue/dlq"""
    if request.method == "DELETE":
        count = await state_of(request).client.purge_dead_jobs(queue_of(request))
        return answer({"deletedCount": count})
    limit = _requests.DEAD_LIMIT.read(request)
    offset = _requests.DEAD_OFFSET.read(request)
    jobs = await state_of(request).client.list_dead_jobs(queue_of(request), limit, offset)
    return answer([dead_message(job) for job in jobs])


async def dead_one(request: Request) -> DeadJob:
    """The dead letter that the path names; 404 if it belongs to another queue."""
    wanted = job_id(request.path_params["id"])
    job = await state_of(request).client.get_dead_job(wanted)
    if job.queue != queue_of(request):
        raise HTTPException(404, f"there is no message {wanted} in this queue")
    return job


async def dead_by_id(request: Request) -> Response:
    """GET and DELETE /queue/dlq/{id}"""
    job = await dead_one(request)
    if request.method == "DELETE":
        await state_of(request).client.delete_dead_job(job.id)
        return answer({"ok": True})
    return answer(dead_message(job))


async def dead_requeue(request: Request) -> Response:
    """POST /queue/dlq/{id}/requeue"""
    job = await dead_one(request)
    new_id = await state_of(request).client.requeue_dead_job(job.id)
    return answer({"ok": True, "newId": str(new_id)})


async def limits(request: Request) -> Response:
    """GET and PUT /queue/limits"""
    queue = queue_of(request)
    client = state_of(request).client
    if request.method == "PUT":
        body = await _requests.LIMITS.read(request)
        given = {name: value for name, value in body.items() if value is not None}
        await client.set_queue_limits(queue, **given)
    elif all(info.queue != queue for info in await client.list_queues()):
        raise HTTPException(404, f"there is no queue {queue!r} on which you may operate")
    found = [one for one in await client.list_queue_limits() if one.queue == queue]
    return answer(limits_message(found[0] if found else None))


def in_milliseconds(interval: timedelta | None) -> int | None:
    return None if interval is None else interval // timedelta(milliseconds=1)


def limits_message(found: QueueLimits | None) -> dict[str, Any]:
    """The limits as JSON, where null means no limit."""
    if found is None:
        return dict.fromkeys((*_requests.LIMITS.optional, "running", "nextStartAt"))
    return {
        "maxRunning": found.max_running,
        "keyLimit": found.key_limit,
        "rateCount": found.rate_count,
        "rateInterval": in_milliseconds(found.rate_interval),
        "rateBurst": found.rate_burst,
        "keyRateCount": found.key_rate_count,
        "keyRateInterval": in_milliseconds(found.key_rate_interval),
        "keyRateBurst": found.key_rate_burst,
        "running": found.running,
        "nextStartAt": epoch(found.next_start_at) if found.next_start_at else None,
    }


async def keys(request: Request) -> Response:
    """GET /keys?prefix="""
    entries = await state_of(request).client.kv_list(_requests.KEY_PREFIX.read(request))
    return answer(
        [
            {"key": entry.key, "value": entry.value, "updatedAt": epoch(entry.updated_at)}
            for entry in entries
        ]
    )


API = "/{queue}/api"
ROUTES = [
    Route(API + "/queue/enqueue", enqueue, ["POST"]),
    Route(API + "/queue/listen", listen, acts=True),
    Route(API + "/queue/poll", poll, acts=True),
    Route(API + "/queue/ack", ack, ["POST"]),
    Route(API + "/queue/nack", nack, ["POST"]),
    Route(API + "/queue/stats", stats),
    Route(API + "/queue/outcomes", outcomes, acts=True),
    Route(API + "/queue/limits", limits, ["GET", "PUT"]),
    Route(API + "/queue/dlq", dead_all, ["GET", "DELETE"]),
    Route(API + "/queue/dlq/{id}", dead_by_id, ["GET", "DELETE"]),
    Route(API + "/queue/dlq/{id}/requeue", dead_requeue, ["POST"]),
    Route(API + "/keys", keys),
]
