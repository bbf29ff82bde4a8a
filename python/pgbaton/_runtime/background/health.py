"""A worker's liveness and readiness probes."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from typing import NamedTuple

from pgbaton._runtime import timing
from pgbaton._util.text import quoted


class Health(NamedTuple):
    is_live: bool
    is_ready: bool


@asynccontextmanager
async def answering(
    address: str | None, check: Callable[[], Awaitable[Health]]
) -> AsyncIterator[None]:
    """Serves the probes over HTTP from the event loop, so a stuck loop fails them.

    Args:
        address (str): host:port; without a host, of all addresses of the machine.
        check: asks the worker.
    """
    if address is None:
        yield
        return

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError, ValueError, TimeoutError):
            async with asyncio.timeout(timing.PROBE_TIMEOUT):
                request = await reader.readline()
                # Replying before the request ends would cause a reset.
                while (await reader.readline()).strip():
                    pass
                writer.write(answer(request, await check()))
                await writer.drain()
        writer.close()

    host, port = parts_of(address)
    try:
        server = await asyncio.start_server(serve, host, port)
    except OSError as error:
        raise OSError(
            error.errno, f"health cannot listen on {address}: {error.strerror}"
        ) from error
    async with server:
        yield


def parts_of(address: str) -> tuple[str | None, int]:
    host, colon, port = address.rpartition(":")
    if not colon or not port.isdecimal() or int(port) > 65535:
        raise ValueError(f"health is {quoted(address)}: pass host:port, or :port for all addresses")
    return host.strip("[]") or None, int(port)


def answer(request: bytes, health: Health) -> bytes:
    method, _, rest = request.partition(b" ")
    path = rest.partition(b" ")[0].partition(b"?")[0]
    if method not in (b"GET", b"HEAD"):
        status, text = "405 Method Not Allowed", "GET"
    elif path == b"/healthz" and health.is_live:
        status, text = "200 OK", "ok"
    elif path == b"/healthz":
        status, text = "503 Service Unavailable", "handlers hang"
    elif path == b"/readyz" and health.is_ready:
        status, text = "200 OK", "ready"
    elif path == b"/readyz":
        status, text = "503 Service Unavailable", "not ready"
    else:
        status, text = "404 Not Found", "/healthz or /readyz"
    body = "" if method == b"HEAD" else text
    return (
        f"HTTP/1.1 {status}\r\nContent-Type: text/plain\r\nContent-Length: {len(text)}\r\n"
        f"Connection: close\r\n\r\n{body}"
    ).encode()
