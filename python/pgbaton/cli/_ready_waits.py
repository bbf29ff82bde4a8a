"""How long each queue's next job has been ready, for stats, top and report."""

from __future__ import annotations

from datetime import timedelta

from pgbaton.client import Client


def ready_waits(client: Client, queue: str | None = None) -> dict[str, timedelta | None]:
    return {row.queue: row.wait for row in client.ready_waits(queue)}
