"""The OpenAPI document of the message endpoints, from their annotations and docstrings."""

from __future__ import annotations

from functools import cache
from importlib.metadata import version
from typing import Any

from msgspec.json import schema_components

from pgbaton.http import _queue
from pgbaton.http._events import Events
from pgbaton.http._messages import RESULT_TOKEN, Error, Id, Name
from pgbaton.http._routes import Operation
from pgbaton.http._settings import MAX_BODY

Schema = dict[str, Any]

MEANINGS = {
    "400": "A parameter or the body is invalid.",
    "401": "The token is missing or unknown.",
    "403": "The caller may not do this, or the request is cross-origin.",
    "404": "No such queue or message.",
    "405": "The method is not allowed for this path.",
    "409": "The message's state does not allow this, or this delivery is over.",
    "413": f"The body is above the limit; default {MAX_BODY} bytes.",
    "415": "Content-Type is not application/json.",
    "421": "Without tokens: the Host header does not name this gateway.",
    "503": "The database is unavailable; try again.",
}
EVENTS = {
    "type": "string",
    "description": "Events: message and cancel with an object as data, ping without any.",
}
TOKEN = {
    "name": "Result-Token",
    "in": "header",
    "schema": {"type": "string", "pattern": RESULT_TOKEN},
    "description": "The resultToken of these messages; with it, the producer role is enough.",
}


@cache
def document() -> Schema:
    """The complete document."""
    components: Schema = {}

    def schema_of(kind: Any) -> Schema:
        [schema], named = schema_components([kind], ref_template="#/components/schemas/{name}")
        components.update(named)
        return schema

    def content(kind: Any) -> Schema:
        if kind is Events:
            return {"content": {"text/event-stream": {"schema": EVENTS}}}
        return {"content": {"application/json": {"schema": schema_of(kind)}}}

    def describe(path: str, operation: Operation) -> Schema:
        _, queries = schema_components([operation.query])
        parameters = [
            {"name": name, "in": "path", "required": True, "schema": schema_of(kind)}
            for name, kind in (("queue", Name), ("id", Id))
            if f"{{{name}}}" in path
        ] + [
            {"name": name, "in": "query", "schema": schema}
            for name, schema in queries[operation.query.__name__]["properties"].items()
        ]
        body = (
            {"requestBody": {"required": True} | content(operation.body)} if operation.body else {}
        )
        return body | {
            "summary": operation.endpoint.__doc__,
            "parameters": parameters + ([TOKEN] if operation.endpoint is _queue.outcomes else []),
            "responses": {"200": {"description": "Done."} | content(operation.result)}
            | {status: {"description": text} | error for status, text in MEANINGS.items()},
        }

    error = content(Error)
    return {
        "openapi": "3.1.0",
        "info": {
            "title": "pgbaton",
            "version": version("pgbaton"),
            "description": "Queues of pgbaton over HTTP; see docs/http.md.",
        },
        "paths": {
            route.path: {
                method.lower(): describe(route.path, operation)
                for method, operation in route.operations.items()
            }
            for route in _queue.ROUTES
        },
        "security": [{}, {"token": []}],
        "components": {
            "schemas": components,
            "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
        },
    }
