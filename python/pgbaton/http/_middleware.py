"""Checks the caller, origin and size of every request."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from ipaddress import ip_address
from urllib.parse import urlsplit

from starlette.datastructures import Headers, MutableHeaders
from starlette.responses import Response
from starlette.routing import Match
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from pgbaton.http._requests import BodyTooLarge
from pgbaton.http._responses import refusal
from pgbaton.http._routes import Route
from pgbaton.http._settings import Caller, Settings

POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'"
)
HEADERS = {
    "Content-Security-Policy": POLICY,
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
    "Cache-Control": "no-store",
}
PROXY_HEADERS = {
    b"forwarded",
    b"via",
    b"x-forwarded-for",
    b"x-forwarded-host",
    b"x-forwarded-proto",
    b"x-real-ip",
}
NOT_LOCAL = (
    "without tokens, this gateway serves only callers on its machine, and none through a proxy or"
    " over HTTP/1.0; give it tokens, or set request.state.pgbaton_caller where it is mounted"
)


class Gate:
    """Identifies the caller or rejects the request. Routes, not paths, say what needs no token."""

    def __init__(self, app: ASGIApp, settings: Settings, open_routes: Sequence[Route]) -> None:
        self._app = app
        self._settings = settings
        self._open_routes = open_routes

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http":
            await self._app(scope, receive, send)
            return
        refused = self._refuse(scope, Headers(scope=scope))
        await (refused or self._app)(scope, receive, with_headers(send))

    def _refuse(self, scope: Scope, headers: Headers) -> Response | None:
        settings = self._settings
        is_open = any(route.matches(scope)[0] is Match.FULL for route in self._open_routes)
        caller = scope.get("state", {}).get("pgbaton_caller")  # set by an outer application
        if not isinstance(caller, Caller | None):
            raise TypeError("request.state.pgbaton_caller must be a pgbaton.http.Caller")
        if caller is None and settings.callers is None:
            if not is_local(scope):
                return refusal(403, NOT_LOCAL)
            if not is_one_of(headers.get("host", ""), settings.hosts):
                return refusal(421, "the Host header does not name this gateway")
        if not is_open and is_cross_origin(headers):
            return refusal(403, "cross-origin requests are not allowed")
        if "transfer-encoding" in headers and "content-length" in headers:
            return refusal(400, "send either Content-Length or Transfer-Encoding, not both")
        caller = caller or settings.caller_of(bearer(headers))
        if caller is None and not is_open:
            no = refusal(401, "send Authorization: Bearer with a valid token")
            no.headers["WWW-Authenticate"] = "Bearer"
            return no
        if is_longer(headers.get("content-length", "0"), settings.max_body):
            return refusal(413, BodyTooLarge(settings.max_body).detail)
        scope["pgbaton.caller"] = caller
        return None


def is_local(scope: Scope) -> bool:
    """Whether the caller is on this machine. A proxy's peer is unknown, so it does not count.

    By default, nginx adds no header, and shows itself only by speaking HTTP/1.0.
    """
    if scope.get("http_version") == "1.0" or any(h in PROXY_HEADERS for h, _ in scope["headers"]):
        return False
    if client := scope.get("client"):
        return client[0] == "testclient" or is_loopback(client[0])  # Starlette's, in this process
    server = scope.get("server")
    return server is not None and server[1] is None  # a Unix socket


@lru_cache(100)
def is_loopback(host: str) -> bool:
    try:
        return ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def with_headers(send: Send) -> Send:
    async def send_more(message: Message) -> None:
        if message["type"] == "http.response.start":
            headers = MutableHeaders(scope=message)
            for name, value in HEADERS.items():
                headers.setdefault(name, value)
        await send(message)

    return send_more


def is_longer(length: str, most: int) -> bool:
    """Checks Content-Length. A body without one is measured while it is read."""
    return length.isascii() and length.isdigit() and (len(length) > 20 or int(length) > most)


def is_cross_origin(headers: Headers) -> bool:
    """Whether a page of another origin calls.

    A proxy may rewrite Host, so comparing it with Origin is the last resort. Browsers send
    Sec-Fetch-Site only to HTTPS and loopback addresses. Elsewhere the dashboard's own header shows
    that it is the caller: another origin needs a CORS preflight to send it, which is refused.
    """
    sites = set(headers.getlist("sec-fetch-site"))
    if sites - {"none", "same-origin"}:
        return True
    if sites == {"same-origin"} or headers.get("x-requested-with") == "pgbaton":
        return False
    host = headers.get("host") or None
    return any(host is None or host_of(origin) != host for origin in headers.getlist("origin"))


def host_of(origin: str) -> str | None:
    try:
        return urlsplit(origin).netloc
    except ValueError:  # an incomplete IPv6 address
        return None


def is_one_of(host: str, names: tuple[str, ...]) -> bool:
    return host.lower() in names or host.rpartition(":")[0].lower() in names


def bearer(headers: Headers) -> bytes | None:
    """The bearer token, unless it is missing or ambiguous."""
    given = headers.getlist("authorization")
    scheme, _, token = "".join(given[:1]).partition(" ")
    is_clear = len(given) == 1 and scheme.lower() == "bearer"
    return token.strip().encode("latin-1") or None if is_clear else None
