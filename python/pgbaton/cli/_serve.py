"""`pgbaton serve`: the HTTP gateway and the dashboard."""

from __future__ import annotations

import logging
from datetime import timedelta
from pathlib import Path
from typing import Annotated

import typer

from pgbaton._util.extras import extra
from pgbaton._util.text import quoted
from pgbaton.cli._errors import USAGE, fail, listening, say
from pgbaton.cli._io import Dsn


def serve(
    queue: Annotated[
        list[str] | None,
        typer.Option(
            "--queue",
            help="Create this queue if it is missing; repeat the option for several.",
        ),
    ] = None,
    tokens: Annotated[
        Path | None,
        typer.Option(help="File with the SHA-256 and the database role of each token."),
    ] = None,
    host: Annotated[str, typer.Option(help="Address to listen on.")] = "127.0.0.1",
    port: Annotated[int, typer.Option(min=0, max=65535, help="Port to listen on.")] = 8000,
    lock_duration: Annotated[
        int,
        typer.Option(min=1, help="For a new queue: milliseconds for which a message is locked."),
    ] = 30_000,
    backoff_schedule: Annotated[
        str, typer.Option(help="For a new queue: milliseconds before each retry.")
    ] = "1000,5000,10000",
    cleanup_interval: Annotated[
        int, typer.Option(min=0, help="Milliseconds between two runs of maintenance; 0: none.")
    ] = 60_000,
    max_body: Annotated[int, typer.Option(min=1, help="Maximum request size in bytes.")] = 1 << 20,
    request_timeout: Annotated[
        float,
        typer.Option(min=0.1, help="Seconds allowed for receiving a request's headers and body."),
    ] = 30,
    connections: Annotated[
        int,
        typer.Option(min=1, help="Maximum database connections, plus one for notifications."),
    ] = 10,
    ping: Annotated[
        float,
        typer.Option(min=0.1, help="Seconds without a message after which a stream sends a ping."),
    ] = 15,
    refresh: Annotated[
        float, typer.Option(min=0.1, help="Refresh interval of the dashboard in seconds.")
    ] = 2,
    keep_alive: Annotated[
        int,
        typer.Option(
            min=1,
            help="Seconds to keep an idle HTTP connection; more than your load balancer does.",
        ),
    ] = 620,
    dsn: Dsn = "",
) -> None:
    """Serve the HTTP gateway, event streams and the dashboard."""
    with extra("http"):
        from pgbaton.http import Settings, read_tokens
        from pgbaton.http._middleware import is_loopback
        from pgbaton.http._server import prepare
        from pgbaton.http._server import serve as run
        from pgbaton.http._settings import LOOPBACK
    if tokens is None and not is_loopback(host):
        fail(
            f"without --tokens the gateway serves only local callers, not those of {quoted(host)}",
            "Pass --tokens, or listen on 127.0.0.1.",
            USAGE,
        )
    logging.basicConfig(level="INFO", format="%(asctime)s %(levelname)s %(name)s: %(message)s")
    logging.getLogger("pgbaton.worker").setLevel("WARNING")
    settings = Settings(
        dsn,
        read_tokens(tokens) if tokens is not None else None,
        hosts=(*LOOPBACK, host),
        cleanup_interval=timedelta(milliseconds=cleanup_interval),
        max_body=max_body,
        request_timeout=request_timeout,
        connections=connections,
        ping=ping,
        refresh=refresh,
        keep_alive=keep_alive,
    )
    schedule = [milliseconds(part) for part in backoff_schedule.split(",") if part.strip()]
    for name in prepare(settings, queue or [], timedelta(milliseconds=lock_duration), schedule):
        say(f"created queue {name}")
    with listening(host, port):
        run(settings, host, port, say)


def milliseconds(text: str) -> timedelta:
    if not text.strip().isdecimal():
        raise typer.BadParameter(f"{quoted(text.strip())} is not a number of milliseconds")
    return timedelta(milliseconds=int(text))
