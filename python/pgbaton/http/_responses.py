"""JSON responses, error responses, and size-limited reading of requests."""

from __future__ import annotations

import logging
from typing import Any

import psycopg
from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response

from pgbaton._client.switches import SWITCHES, missing_switch
from pgbaton._connection.loss import is_connection_lost
from pgbaton._serde.json_text import members_of, read, write
from pgbaton._util.text import suggested
from pgbaton.http._deliveries import DeliveryId

log = logging.getLogger("pgbaton.http")

STATUS = {
    "PB001": 404,  # no such queue
    "PB002": 404,  # no such job
    "PB003": 409,  # not allowed in the job's state
    "PB004": 409,  # the lease is lost
    "PB005": 400,  # the queue requires a key
    "PB006": 409,  # a duplicate
    "PB009": 403,  # not granted
    "PB010": 409,  # too many lanes
    "PB011": 413,  # the payload is too large
    "PB012": 409,  # the key is blocked
    "42501": 403,  # the role lacks the privilege
    "25006": 503,  # read-only, as during a failover
    "40001": 503,
    "40P01": 503,
}
MAX_ID = 2**63 - 1


class BodyTooLarge(HTTPException):
    """The body exceeds the limit, whatever its Content-Length said."""

    def __init__(self, limit: int) -> None:
        super().__init__(413, f"the body is above {limit} bytes")


def answer(content: Any, status: int = 200) -> Response:
    """A JSON response."""
    return Response(write(content), status, media_type="application/json")


def refusal(status: int, message: str, **more: Any) -> Response:
    """The JSON response for any error."""
    return answer({"ok": False, "error": message, **more}, status)


def status_of(error: psycopg.Error) -> int:
    """The HTTP status of a database error: 4xx for the caller's mistakes, 503 if transient."""
    if is_connection_lost(error):
        return 503
    code = error.sqlstate
    if code in STATUS:
        return STATUS[code]
    if code is None or code[:2] in ("08", "53", "57") or code == "55P03":
        return 503
    return 400 if code[:2] in ("22", "23") else 500


async def database_error(request: Request, error: Exception) -> Response:
    """An error of the database, with its SQLSTATE and hint."""
    assert isinstance(error, psycopg.Error)
    status = status_of(error)
    if status >= 500:
        log.warning("a call failed: %s", error)
    if error.sqlstate is None:  # the message may name hosts and users
        return refusal(status, "the database is unavailable")
    message = error.diag.message_primary or type(error).__name__
    hint = {"hint": error.diag.message_hint} if error.diag.message_hint else {}
    if function := missing_switch(error):  # no route changes a queue, so name the commands
        queue = queue_of(request)
        on, off = (suggested(SWITCHES[function][enabled], queue) for enabled in (True, False))
        hint = {"hint": f"To give it effect, run {on}. If it is only a label, run {off}."}
    return refusal(status, message, code=error.sqlstate, **hint)


async def http_error(_: Request, error: Exception) -> Response:
    """404, 405 and the like."""
    assert isinstance(error, HTTPException)
    response = refusal(error.status_code, error.detail)
    response.headers.update(error.headers or {})
    return response


async def bad_value(_: Request, error: Exception) -> Response:
    """Handles a value that cannot be sent to the database, such as a NUL character."""
    return refusal(400, str(error))


async def unexpected(_: Request, __: Exception) -> Response:
    """Handles a bug in the gateway; the server logs it."""
    return refusal(500, "internal error")


# What a request says -----------------------------------------------------------------------------


async def read_object(request: Request, *known: str, as_text: str = "") -> dict[str, Any]:
    """Reads a JSON object with only the `known` members. The member `as_text` stays JSON text."""
    kind = request.headers.get("content-type", "").partition(";")[0].strip().lower()
    if kind != "application/json":
        raise HTTPException(415, "send Content-Type: application/json")
    try:
        body = members_of((await read_body(request)).decode())
        if body is None:
            raise HTTPException(400, "the body is not a JSON object")
        members(body, "the body", *known)
        return {name: text if name == as_text else read(text) for name, text in body.items()}
    except (ValueError, RecursionError) as error:
        raise HTTPException(400, f"the body is not JSON: {error}") from error


async def read_body(request: Request) -> bytes:
    """Reads the body up to the size limit, regardless of Content-Length."""
    most = request.app.state.settings.max_body
    body = bytearray()
    try:
        async for part in request.stream():
            body += part
            if len(body) > most:
                raise BodyTooLarge(most)
    except ClientDisconnect as error:  # the client is gone and will not see the response
        raise HTTPException(400, "the body ended early") from error
    return bytes(body)


def members(value: dict[str, Any], what: str, *known: str) -> dict[str, Any]:
    """Returns the object, after rejecting unknown members."""
    unknown = sorted(value.keys() - set(known))
    if unknown:
        raise HTTPException(400, f"{what} has {unknown[0]!r}; it may have {', '.join(known)}")
    return value


def queue_of(request: Request) -> str:
    return str(request.path_params["queue"])


def text(name: str, value: Any) -> str:
    if not isinstance(value, str):
        raise HTTPException(400, f"{name} is not a string")
    return value


def delivery_id(value: Any) -> DeliveryId:
    """Parses an id as the gateway sends it."""
    if not isinstance(value, str):
        raise HTTPException(400, "id is not a string")
    parts = value.split("-", 1)
    if not all(n.isascii() and n.isdigit() and len(n) < 20 and int(n) <= MAX_ID for n in parts):
        raise HTTPException(404, f"there is no message {value[:40]!r}")
    return DeliveryId(*map(int, parts))


def job_id(value: Any) -> int:
    """The job of an id, whichever delivery that names."""
    return delivery_id(value).job_id


def number(request: Request, name: str, default: int, least: int, most: int) -> int:
    """Parses an integer query parameter."""
    text = request.query_params.get(name)
    return default if text is None else whole_number(name, text, least, most)


def whole_number(name: str, text: str, least: int, most: int) -> int:
    if not (text.isascii() and text.isdigit() and len(text) < 10 and least <= int(text) <= most):
        raise HTTPException(400, f"{name} is not a whole number from {least} to {most}")
    return int(text)
