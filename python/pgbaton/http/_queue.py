"""The message endpoints, under /{queue}/api. Their docstrings are the summaries in OpenAPI."""

from __future__ import annotations

import re
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import asynccontextmanager
from datetime import datetime, timedelta
from typing import Any

import psycopg
from starlette.exceptions import HTTPException
from starlette.requests import Request

from pgbaton._client.aio.client import AsyncClient
from pgbaton._util.text import quoted
from pgbaton.errors import InvalidState, LeaseLost, UnknownJob
from pgbaton.http import _messages as api
from pgbaton.http._deliveries import Delivery, DeliveryId, deliveries_of
from pgbaton.http._events import Events
from pgbaton.http._hub import worker_name
from pgbaton.http._requests import delivery_id, exact, given, instant_of, job_id, queue_of
from pgbaton.http._responses import encode, status_of
from pgbaton.http._routes import Route
from pgbaton.http._state import State, state_of
from pgbaton.models import DeadJob, JobOutcome, QueueInfo
from pgbaton.results import header_of

OK = api.Ok(True)
MAX_OUTCOMES = 100

# Producing -------------------------------------------------------------------------------------


async def enqueue(request: Request, body: api.Enqueue) -> api.Enqueued:
    """Add a message"""
    client, payload = state_of(request).client, exact(body.value)
    options = enqueue_arguments(body.options) if body.options else {}
    if "on_duplicate" not in options:
        new_id = await client.enqueue_job(queue_of(request), payload, **options)
        return api.Enqueued(True, str(new_id))
    [done] = await client.enqueue_jobs(queue_of(request), [{"payload": payload, **options}])  # type: ignore[typeddict-item]
    if done.job_id is None:
        raise HTTPException(409, done.outcome)
    return api.Enqueued(True, str(done.job_id), done.outcome)


def enqueue_arguments(options: api.Options) -> dict[str, Any]:
    found = given(options)
    for name in found.keys() & {"delay", "debounce", "max_wait", "expires_in"}:
        found[name] = timedelta(milliseconds=found[name])
    if schedule := found.pop("backoff_schedule", None):
        found["backoff_schedule"] = [timedelta(milliseconds=delay) for delay in schedule]
    elif schedule == []:
        found["max_attempts"] = 1
    if "expires_at" in found:
        found["expires_at"] = instant_of("expiresAt", found["expires_at"])
    if "after" in found:
        found["after"] = [job_id(parent) for parent in found["after"]]
    if "result_token" in found:
        found["headers"] = header_of(result_token("resultToken", found.pop("result_token")))
    return found


def result_token(name: str, token: str) -> str:
    if not re.fullmatch(api.RESULT_TOKEN, token):
        raise HTTPException(400, f"{name} is not 16 to 255 ASCII characters without spaces")
    return token


# Consuming -------------------------------------------------------------------------------------


async def poll(request: Request) -> api.Polled:
    """Take a message"""
    state = state_of(request)
    queue = queue_of(request)
    # One id for each queue: while an id holds a suspect job, its claims are restricted.
    worker_id = worker_name(f"{queue}: {state.caller.name}")
    jobs = await state.client.claim_job_batch(worker_id, [queue], batch_size=1)
    deliveries = await deliveries_of(state.client, queue, jobs)
    return api.Polled(message_of(deliveries[0]) if deliveries else None)


def message_of(delivery: Delivery) -> api.Message:
    return api.Message(str(delivery.id), delivery.job.payload, delivery.job.attempt)


PING = b"event: ping\ndata:\n\n"


def event(name: str, message: api.Message | api.Ack) -> bytes:
    # Text from jsonb has no line feed and no lone surrogate, so it is safe on one data line.
    return f"event: {name}\nid: {message.id}\ndata: ".encode() + encode(message) + b"\n\n"


async def listen(request: Request, query: api.Listen) -> Events:
    """Stream messages"""
    state = state_of(request)
    try:
        await state.hub(queue_of(request)).check()
    except psycopg.Error as error:
        # An EventSource never reconnects after an error status, so the stream waits instead.
        if status_of(error) != 503:
            raise
    return Events(events_of(state, queue_of(request), query.capacity), state.gateway.stopping)


async def events_of(state: State, queue: str, capacity: int) -> AsyncGenerator[bytes]:
    if state.gateway.stopping.is_set():
        return
    hub = state.hub(queue)
    stream = hub.open(capacity)
    try:
        while not stream.has_ended:
            item = await stream.next(state.settings.ping)
            if isinstance(item, DeliveryId):
                yield event("cancel", api.Ack(str(item)))
            elif item is None:
                if not stream.has_ended:
                    yield PING
            elif stream.held.get(item.job.id) is item:  # neither lost nor claimed again
                yield event("message", message_of(item))
    finally:
        hub.close(stream)


# Acknowledging ---------------------------------------------------------------------------------


async def ack(request: Request, body: api.Ack) -> api.Ok:
    """Acknowledge a message"""
    wanted = delivery_id(body.id)
    async with finishing(request, wanted) as token:
        await state_of(request).client.complete_job(wanted.job_id, lease_token=token)
    return OK


async def nack(request: Request, body: api.Nack) -> api.Ok:
    """Reject a message for a retry"""
    wanted, message = delivery_id(body.id), body.error_message or "rejected by its consumer"
    client = state_of(request).client
    async with finishing(request, wanted) as token:
        try:
            await client.fail_job(wanted.job_id, message, token)
        except InvalidState as error:  # finished, or being cancelled
            try:
                await client.acknowledge_cancellation(wanted.job_id, True, token)
            except InvalidState:
                raise error from None
    return OK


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
    found = await client.first_deliveries(queue, [wanted.job_id])
    if not found:
        raise HTTPException(404, f"there is no message {wanted} in this queue")
    if wanted.lease_token is not None:
        return wanted.lease_token
    if found[0].lease_token is None:
        raise HTTPException(
            409,
            f"message {wanted} is not in its first delivery; send the id exactly as you received"
            " it, and if you did, discard the result",
        )
    return found[0].lease_token


# Looking and repairing -------------------------------------------------------------------------


async def stats(request: Request) -> api.Stats:
    """Count messages"""
    [found] = await state_of(request).client.live_stats(queue_of(request))
    pending = found.pending + found.scheduled + found.waiting + found.retrying + found.recovered
    return api.Stats(pending, found.processing, found.dlq, pending + found.processing + found.dlq)


async def outcomes(request: Request, query: api.Wait) -> list[api.Outcome]:
    """Get the outcomes of up to 100 finished messages"""
    wanted, wait = list(dict.fromkeys(map(job_id, query.id))), query.wait
    if len(wanted) > MAX_OUTCOMES:
        raise HTTPException(400, f"there are {len(wanted)} ids: {MAX_OUTCOMES} at most")
    client = state_of(request).client
    if tokens := request.headers.getlist("Result-Token"):
        token = result_token("Result-Token", ", ".join(tokens))  # so a second one is refused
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
    return [outcome_message(outcome) for outcome in ended]


def outcome_message(one: JobOutcome) -> api.Outcome:
    at = epoch(one.ended_at) if one.ended_at else None
    return api.Outcome(
        str(one.job_id), one.state, one.resolution, one.result, one.error_message, at
    )


def dead_message(job: DeadJob) -> api.DeadMessage:
    name, times = str(job.id), (epoch(job.created_at), epoch(job.failed_at))
    return api.DeadMessage(name, name, job.payload, job.attempts, job.error_message, *times)


def epoch(instant: datetime) -> int:
    """Milliseconds since 1970."""
    return int(instant.timestamp() * 1000)


async def dead_list(request: Request, query: api.Page) -> list[api.DeadMessage]:
    """List dead letters, the latest first"""
    client = state_of(request).client
    jobs = await client.list_dead_jobs(queue_of(request), query.limit, query.offset)
    return [dead_message(job) for job in jobs]


async def dead_purge(request: Request) -> api.Purged:
    """Delete all dead letters that hold no key"""
    return api.Purged(await state_of(request).client.purge_dead_jobs(queue_of(request)))


async def dead_one(request: Request) -> DeadJob:
    """The dead letter that the path names; 404 if it belongs to another queue."""
    wanted = job_id(request.path_params["id"])
    job = await state_of(request).client.get_dead_job(wanted)
    if job.queue != queue_of(request):
        raise HTTPException(404, f"there is no message {wanted} in this queue")
    return job


async def dead_get(request: Request) -> api.DeadMessage:
    """Get a dead letter"""
    return dead_message(await dead_one(request))


async def dead_delete(request: Request) -> api.Ok:
    """Delete a dead letter"""
    await state_of(request).client.delete_dead_job((await dead_one(request)).id)
    return OK


async def dead_requeue(request: Request) -> api.Requeued:
    """Requeue a dead letter"""
    job = await dead_one(request)
    return api.Requeued(True, str(await state_of(request).client.requeue_dead_job(job.id)))


async def get_limits(request: Request) -> api.Limits:
    """Get the concurrency and rate limits"""
    queue = queue_of(request)
    for info in await state_of(request).client.list_queues():  # which only an operator may call
        if info.queue == queue:
            return limits_of(info)
    raise HTTPException(404, f"there is no queue {quoted(queue)} on which you may operate")


async def put_limits(request: Request, body: api.SetLimits) -> api.Limits:
    """Set all limits; omitted limits are removed"""
    return await set_limits(request, body, ["all"])


async def patch_limits(request: Request, body: api.SetLimits) -> api.Limits:
    """Change the limits that are named; null removes one"""
    nulls = [name for name, value in given(body).items() if value is None]
    return await set_limits(request, body, nulls)


async def set_limits(request: Request, body: api.SetLimits, reset: list[str]) -> api.Limits:
    queue, client = queue_of(request), state_of(request).client
    limits: dict[str, Any] = {
        name: timedelta(milliseconds=value) if name.endswith("interval") else value
        for name, value in given(body).items()
        if value is not None
    }
    await client.set_queue_limits(queue, **limits, reset=reset)
    return limits_of(await client.get_queue(queue))


def limits_of(info: QueueInfo) -> api.Limits:
    names = api.Limits.__struct_fields__
    return api.Limits(*(in_milliseconds(getattr(info, name)) for name in names))


def in_milliseconds(value: Any) -> Any:
    """Converts times and durations, and leaves other values."""
    if isinstance(value, timedelta):
        return value // timedelta(milliseconds=1)
    return epoch(value) if isinstance(value, datetime) else value


async def keys(request: Request, query: api.Prefix) -> list[api.KeyValue]:
    """List the values stored for messages that were not delivered"""
    entries = await state_of(request).client.kv_list(query.prefix)
    return [api.KeyValue(list(one.key), one.value, epoch(one.updated_at)) for one in entries]


API = "/{queue}/api"
ROUTES = [
    Route(API + "/queue/enqueue", post=enqueue),
    Route(API + "/queue/listen", listen, acts=True),
    Route(API + "/queue/poll", poll, acts=True),
    Route(API + "/queue/ack", post=ack),
    Route(API + "/queue/nack", post=nack),
    Route(API + "/queue/stats", stats),
    Route(API + "/queue/outcomes", outcomes, acts=True),
    Route(API + "/queue/limits", get_limits, put=put_limits, patch=patch_limits),
    Route(API + "/queue/dlq", dead_list, delete=dead_purge),
    Route(API + "/queue/dlq/{id}", dead_get, delete=dead_delete),
    Route(API + "/queue/dlq/{id}/requeue", post=dead_requeue),
    Route(API + "/keys", keys),
]
