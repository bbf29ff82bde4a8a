"""The findings in the dashboard's live data. They cost more than a snapshot, so they are paced."""

from __future__ import annotations

import json
import time
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any

from pgbaton._client.aio.client import AsyncClient
from pgbaton.models import Finding

USUAL_GAP = 15
"""Refresh intervals between two reads."""
LEAST_GAP = 5
"""The same, once the live data shows a change."""
MAX_INTERVAL = 2.0
"""Seconds. A longer refresh interval does not widen the gaps."""

type Read = Callable[[Awaitable[list[Any]]], Awaitable[dict[str, Any]]]
"""Returns the rows of a call, or its error."""


class Findings:
    """The latest findings of one caller."""

    def __init__(self, client: AsyncClient, every: float, read: Read) -> None:
        self._client = client
        self._interval = min(every, MAX_INTERVAL)
        self._read = read
        self._latest: dict[str, Any] | None = None
        self._read_at = 0.0
        self._signs: object = None
        self._is_outdated = False

    def outdate(self) -> None:
        """Has the next snapshot read them again."""
        self._is_outdated = True

    async def of(self, snapshot: dict[str, Any]) -> dict[str, Any]:
        """The findings to send with this snapshot: `rows`, which are empty beside an `error`."""
        signs = signs_of(snapshot)
        if self._latest is not None and not self._is_outdated:
            is_changed = signs != self._signs or "error" in self._latest
            gap = (LEAST_GAP if is_changed else USUAL_GAP) * self._interval
            if time.monotonic() < self._read_at + gap:
                return self._latest
        self._is_outdated = False  # first, since an action may end during the read
        found = await self._read(self._client.findings())
        self._latest = found | {"rows": [parsed(row) for row in found.get("rows", ())]}
        self._read_at, self._signs = time.monotonic(), signs
        return self._latest


def signs_of(snapshot: dict[str, Any]) -> object:
    """The parts of a snapshot whose change is likely to change the findings."""
    workers, queues, limits = (
        snapshot[part].get("rows", ()) for part in ("workers", "queues", "limits")
    )
    return (
        {worker.worker_id for worker in workers},
        {(queue.queue, queue.is_paused, queue.dlq > 0, queue.blocked_keys > 0) for queue in queues},
        {(one.queue, one.max_running, one.rate_count, one.rate_interval) for one in limits},
        any(usage.is_stalled for usage in snapshot.get("slots", ())),
    )


def parsed(row: Finding) -> Finding:
    """With its JSON as values, so that large ids are sent as strings."""
    return replace(
        row,
        subject=json.loads(str(row.subject or "{}")),
        arguments=json.loads(str(row.arguments or "{}")),
    )
