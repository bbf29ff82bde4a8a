"""Routing by raw path segments, so that a name may contain any percent-encoded character."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from functools import lru_cache
from typing import Any, get_type_hints
from urllib.parse import quote, unquote

from starlette import routing
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Match
from starlette.types import Scope

from pgbaton.http._requests import Closed, parse_query, read_body
from pgbaton.http._responses import encode

Endpoint = Callable[..., Awaitable[Any]]
FIRST = "{queue}"
"""As the first segment, this parameter absorbs all segments that the rest of the route leaves."""


class Operation:
    """An endpoint, whose annotations say what it takes as `query` and `body`.

    It returns a Response, or else Structs to send as JSON.
    """

    def __init__(self, endpoint: Endpoint) -> None:
        hints = get_type_hints(endpoint)
        self.endpoint = endpoint
        self.query: type[Closed] = hints.get("query", Closed)
        self.body: type[Closed] | None = hints.get("body")
        self.result = hints["return"]

    async def arguments(self, request: Request) -> dict[str, Closed]:
        found = {}
        query = parse_query(request.scope["query_string"].decode(), self.query)
        if self.query is not Closed:
            found["query"] = query
        headers = request.headers
        if self.body is not None:
            found["body"] = await read_body(request, self.body)
        elif headers.get("content-length", "0") != "0" or "transfer-encoding" in headers:
            await read_body(request, Closed, may_be_empty=True)
        return found


class Route(routing.Route):
    """A route that declares whether it needs a token, and whether its GET has side effects.

    Args:
        path (str): segments, of which those in braces are parameters.
        get (Endpoint): answers GET and HEAD.
        is_open (bool): needs no token, takes no input, and is harmless when called from another
            origin.
        acts (bool): its GET claims messages, writes or never ends, so HEAD does not run it.
        others (Endpoint): by their methods.
    """

    def __init__(
        self,
        path: str,
        get: Endpoint | None = None,
        *,
        is_open: bool = False,
        acts: bool = False,
        **others: Endpoint,
    ) -> None:
        endpoints = ({"get": get} if get else {}) | others
        self.operations = {method.upper(): Operation(one) for method, one in endpoints.items()}
        super().__init__(path, self._answer, methods=list(self.operations))
        self.is_open = is_open
        self._acts = acts
        self._wanted = path.split("/")[1:]

    async def _answer(self, request: Request) -> Response:
        if request.method == "HEAD" and self._acts:
            return Response()
        operation = self.operations["GET" if request.method == "HEAD" else request.method]
        arguments = {} if self.is_open else await operation.arguments(request)
        result = await operation.endpoint(request, **arguments)
        if isinstance(result, Response):
            return result
        return Response(encode(result), media_type="application/json")

    def matches(self, scope: Scope) -> tuple[Match, Scope]:
        if scope["type"] != "http":
            return Match.NONE, {}
        parameters = self._parameters(sent(scope))
        if parameters is None:
            return Match.NONE, {}
        is_known = scope["method"] in (self.methods or ())
        return (
            Match.FULL if is_known else Match.PARTIAL,
            {"endpoint": self.endpoint, "path_params": parameters},
        )

    def _parameters(self, segments: Sequence[str]) -> dict[str, Any] | None:
        more = len(segments) - len(self._wanted)
        if more < 0 or (more > 0 and self._wanted[0] != FIRST):
            return None
        found = ["/".join(segments[: more + 1]), *segments[more + 1 :]]
        parameters = {}
        for name, value in zip(self._wanted, found, strict=True):
            if name.startswith("{"):
                parameters[name[1:-1]] = value
            elif name != value:
                return None
        return parameters


def sent(scope: Scope) -> Sequence[str]:
    """The decoded segments below the root path; empty if the path is malformed or not UTF-8."""
    raw = scope.get("raw_path") or quote(scope["path"]).encode()
    return segments_of(raw.partition(b"?")[0], scope.get("root_path", ""))


@lru_cache(1000)
def segments_of(raw: bytes, root: str) -> Sequence[str]:
    try:
        first, *segments = (unquote(part, errors="strict") for part in raw.decode().split("/"))
    except UnicodeDecodeError:
        return ()
    below = root.split("/")[1:]
    if segments[: len(below)] == below:
        segments = segments[len(below) :]
    return segments if first == "" else ()
