"""The OpenAPI document of the message endpoints. Requests are defined in `_requests`."""

from __future__ import annotations

from functools import cache
from importlib.metadata import version
from typing import Any

from pgbaton.http import _requests
from pgbaton.http._settings import MAX_BODY
from pgbaton.http._types import Object, Parameter, Schema, array_of, nullable, object_of, ref

ANY = _requests.ANY.schema
STRING = _requests.STRING.schema
ID = _requests.ID.schema
DELIVERY_ID = ID | {
    "description": "Send it back unchanged. A repeated delivery adds a hyphen and a number."
}
COUNT: Schema = {"type": "integer", "minimum": 0}
INSTANT: Schema = {"type": "integer", "description": "Milliseconds since 1970."}
OK: Schema = {"const": True}


def response_schemas() -> dict[str, Schema]:
    limits = _requests.LIMITS.schema["properties"]
    return {
        "Error": object_of(
            {"ok": {"const": False}, "error": STRING}, {"code": STRING, "hint": STRING}
        ),
        "Ok": object_of({"ok": OK}),
        "Enqueued": object_of({"ok": OK, "id": ID}, {"outcome": STRING}),
        "Message": object_of({"id": DELIVERY_ID, "value": ANY, "attempts": COUNT}),
        "Polled": object_of({"message": nullable(ref("Message"))}),
        "Stats": object_of(dict.fromkeys(("pending", "processing", "dlq", "total"), COUNT)),
        "Outcome": object_of(
            {
                "id": ID,
                "state": {"type": ["string", "null"]},
                "resolution": {"type": ["string", "null"]},
                "result": ANY,
                "errorMessage": {"type": ["string", "null"]},
                "endedAt": {"type": ["integer", "null"]},
            }
        ),
        "Limits": object_of(
            limits | {"running": nullable(COUNT), "nextStartAt": nullable(INSTANT)}
        ),
        "DeadMessage": object_of(
            {
                "id": ID,
                "originalId": ID,
                "value": ANY,
                "attempts": COUNT,
                "errorMessage": {"type": ["string", "null"]},
                "originalCreatedAt": INSTANT,
                "failedAt": INSTANT,
            }
        ),
        "Requeued": object_of({"ok": OK, "newId": ID}),
        "Purged": object_of({"deletedCount": COUNT}),
        "KeyValue": object_of({"key": array_of(STRING), "value": ANY, "updatedAt": INSTANT}),
    }


MEANINGS = {
    "400": "A parameter or the body is invalid.",
    "401": "The token is missing or unknown.",
    "403": "The role of the token may not do this, or the request is cross-origin.",
    "404": "No such queue or message.",
    "405": "The method is not allowed for this path.",
    "409": "The message's state does not allow this, or this delivery is over.",
    "413": f"The body is above the limit; default {MAX_BODY} bytes.",
    "415": "Content-Type is not application/json.",
    "421": "Without tokens: the Host header does not name this gateway.",
    "503": "The database is unavailable; try again.",
}
ALWAYS = ("400", "401", "403", "404", "405", "413", "421", "503")


def describe(parameter: Parameter[Any]) -> Schema:
    is_repeated = parameter.schema.get("type") == "array"
    return {
        "name": parameter.name,
        "in": parameter.location,
        "schema": parameter.schema,
        "description": parameter.description,
    } | ({"style": "form", "explode": True} if is_repeated else {})


def operation(
    about: str,
    answer: Schema,
    *more: str,
    body: Object | None = None,
    parameters: list[Parameter[Any]] | None = None,
) -> Schema:
    found: Schema = {"summary": about, "responses": responses(answer, *more)}
    if body is not None:
        content = {"application/json": {"schema": ref(body.name)}}
        found["requestBody"] = {"required": True, "content": content}
        found["responses"] |= responses(answer, "415")
    if parameters:
        found["parameters"] = [describe(parameter) for parameter in parameters]
    return found


def responses(answer: Schema, *more: str) -> Schema:
    """The success response, the errors of every endpoint, and those in `more`."""
    is_stream = answer is EVENTS
    kind = "text/event-stream" if is_stream else "application/json"
    error = {"application/json": {"schema": ref("Error")}}
    return {
        "200": {"description": "Done.", "content": {kind: {"schema": answer}}},
        **{
            status: {"description": MEANINGS[status], "content": error}
            for status in (*ALWAYS, *more)
            if not (is_stream and status == "503")
        },
    }


EVENTS: Schema = {
    "type": "string",
    "description": "Events: message and cancel with an object as data, ping without any.",
}


def paths() -> dict[str, Schema]:
    one = {
        "name": "id",
        "in": "path",
        "required": True,
        "schema": ID,
        "description": "Id of a dead letter.",
    }
    return {
        "/queue/enqueue": {
            "post": operation("Add a message", ref("Enqueued"), "409", body=_requests.ENQUEUE)
        },
        "/queue/listen": {
            "get": operation("Stream messages", EVENTS, parameters=[_requests.CAPACITY])
        },
        "/queue/poll": {"get": operation("Take a message", ref("Polled"))},
        "/queue/ack": {
            "post": operation("Acknowledge a message", ref("Ok"), "409", body=_requests.ACK)
        },
        "/queue/nack": {
            "post": operation("Reject a message for a retry", ref("Ok"), "409", body=_requests.NACK)
        },
        "/queue/stats": {"get": operation("Count messages", ref("Stats"))},
        "/queue/outcomes": {
            "get": operation(
                "Get the outcomes of finished messages",
                array_of(ref("Outcome")),
                parameters=[_requests.OUTCOME_IDS, _requests.OUTCOME_WAIT, _requests.OUTCOME_TOKEN],
            )
        },
        "/queue/limits": {
            "get": operation("Get the concurrency and rate limits", ref("Limits")),
            "put": operation(
                "Set all limits; omitted limits are removed",
                ref("Limits"),
                "409",
                body=_requests.LIMITS,
            ),
        },
        "/queue/dlq": {
            "get": operation(
                "List dead letters, the latest first",
                array_of(ref("DeadMessage")),
                parameters=[_requests.DEAD_LIMIT, _requests.DEAD_OFFSET],
            ),
            "delete": operation("Delete all dead letters that hold no key", ref("Purged")),
        },
        "/queue/dlq/{id}": {
            "parameters": [one],
            "get": operation("Get a dead letter", ref("DeadMessage"), "409"),
            "delete": operation("Delete a dead letter", ref("Ok"), "409"),
        },
        "/queue/dlq/{id}/requeue": {
            "parameters": [one],
            "post": operation("Requeue a dead letter", ref("Requeued"), "409"),
        },
        "/keys": {
            "get": operation(
                "Values stored for messages that were not delivered",
                array_of(ref("KeyValue")),
                parameters=[_requests.KEY_PREFIX],
            )
        },
    }


@cache
def document() -> Schema:
    """The complete document."""
    queue = {
        "name": "queue",
        "in": "path",
        "required": True,
        "schema": _requests.NAME.schema,
        "description": "Name of the queue.",
    }
    return {
        "openapi": "3.1.0",
        "info": {
            "title": "pgbaton",
            "version": version("pgbaton"),
            "description": "Queues of pgbaton over HTTP; see docs/http.md.",
        },
        "paths": {
            "/{queue}/api" + path: {**item, "parameters": [queue, *item.get("parameters", [])]}
            for path, item in paths().items()
        },
        "security": [{}, {"token": []}],
        "components": {
            "schemas": {body.name: body.schema for body in _requests.OBJECTS} | response_schemas(),
            "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
        },
    }
